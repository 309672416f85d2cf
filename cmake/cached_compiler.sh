#!/bin/sh
# Runs a compiler through ccache, so that all clones on a machine share their results.
#
# usage: cached_compiler.sh SOURCE_DIRECTORY COMPILER ARGUMENT...
set -eu
export CCACHE_DIR="${CCACHE_DIR:-${CAIRN_CACHE:-${XDG_CACHE_HOME:-${HOME:-}/.cache}/cairn}/compiler}"
# Paths below the source directory become relative, so the place of a clone is no part of a key.
export CCACHE_BASEDIR="$1" CCACHE_NOHASHDIR=1
shift
# A miss takes the list of headers from the compiler, and needs no separate run of the preprocessor.
export CCACHE_DEPEND=1
# Precompiled headers need these two settings. No source uses __DATE__ or __TIME__.
export CCACHE_SLOPPINESS=pch_defines,time_macros

# Huge pages for malloc save the compiler some misses of the TLB.
export GLIBC_TUNABLES="${GLIBC_TUNABLES:-glibc.malloc.hugetlb=1}"

# A read-only home folder must not stop the build.
if ! mkdir -p "$CCACHE_DIR" 2>/dev/null || [ ! -w "$CCACHE_DIR" ]; then exec "$@"; fi

# ccache would take an outdated precompiled header for an input of its successor.
output=
previous=
for argument; do
  [ "$previous" != -o ] || output=$argument
  previous=$argument
done
case $output in *.gch) rm -f "$output" ;; esac
exec "$CCACHE_BASEDIR/cmake/timed.sh" "compile ${PWD##*/}/$output" ccache "$@"
