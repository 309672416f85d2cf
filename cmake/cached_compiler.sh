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

# Huge pages for malloc save the compiler some misses of the TLB. Longer free lists save another 3%.
tunables=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=2000:glibc.malloc.top_pad=67108864
export GLIBC_TUNABLES="${GLIBC_TUNABLES:-$tunables}"

# clang's precompiled header holds absolute paths, so each clone needs its own. Its users are still shared: ccache knows
# the header by the file HEADER.sum, which covers the command and the contents of the inputs.
export CCACHE_PCH_EXTSUM=1
precompile_with_clang() {
  rm -f "$output.sum"
  "$timed" "$step" "$@"
  # The file of dependencies escapes spaces as xargs does.
  { echo "$@"; sed -e '1s/^[^:]*://' -e 's/\\$//' -e "s/['\"]/\\\\&/g" "$dependencies" | xargs sha256sum; } |
    BUILD=$PWD perl -pe 's/\Q$ENV{BUILD}\E|\Q$ENV{CCACHE_BASEDIR}\E//g' | sha256sum >"$output.sum"
  exit
}

# A read-only home folder must not stop the build.
if ! mkdir -p "$CCACHE_DIR" 2>/dev/null || [ ! -w "$CCACHE_DIR" ]; then exec "$@"; fi

output=
dependencies=
previous=
for argument; do
  [ "$previous" != -o ] || output=$argument
  [ "$previous" != -MF ] || dependencies=$argument
  previous=$argument
  # ccache does not make this path relative, because CMake hands it to clang through -Xclang.
  case $argument in "$PWD"/*/cmake_pch.hxx) argument=${argument#"$PWD"/} ;; esac
  shift
  set -- "$@" "$argument"
done
timed=$CCACHE_BASEDIR/cmake/timed.sh
step="compile ${PWD##*/}/$output"

case $output in
  # ccache would take an outdated precompiled header for an input of its successor.
  *.gch) rm -f "$output" ;;
  *.pch) precompile_with_clang "$@" ;;
esac
exec "$timed" "$step" ccache "$@"
