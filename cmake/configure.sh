#!/usr/bin/env bash
# Configures a preset for ./run and ./test, and chooses its compiler.
#
# usage: configure.sh PRESET [CMAKE_ARGUMENT...]
#
# The variable CXX names a compiler. Without it, the presets `local` and `local-asan` use clang 19 if it is installed.
# The others use the system's compiler.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
preset=$1
shift

directory=build-$preset
[[ $preset != local && $preset != release ]] || directory=build

suits_clang() {
  command -v clang++-19 >/dev/null || return 1
  [[ $preset = local ]] || [[ $preset = local-asan && -d $(clang++-19 -print-resource-dir)/include/sanitizer ]]
}
chose_clang=OFF
if [ -z "${CXX:-}" ] && suits_clang; then
  CXX=clang++-19
  chose_clang=ON
fi
export CXX=${CXX:-c++}
if ! compiler=$(command -v "${CXX%% *}"); then
  echo "The compiler $CXX is missing. Install it, or name another in the variable CXX." >&2
  exit 1
fi

# CMake cannot change the compiler of a configured folder. So the folder starts again, with these settings.
kept=()
cache=$directory/CMakeCache.txt
if [ -f "$cache" ]; then
  before=$(sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' "$cache")
  if [ ! "$before" -ef "$compiler" ]; then
    echo "$directory/ changes its compiler to $CXX, so everything is compiled again." >&2
    settings='CAIRN_(TESTS|BENCHMARKS|CONSOLE|WERROR)|CMAKE_(INSTALL_PREFIX|PREFIX_PATH|CXX_FLAGS|EXE_LINKER_FLAGS)'
    mapfile -t kept < <(sed -nE "s/^($settings):[A-Z]+=/-D&/p" "$cache")
    kept+=(--fresh)
    ninja -C "$directory" -t clean >/dev/null 2>&1 || true
  fi
fi

# clang rejects a precompiled header after an upgrade of its inputs. Ninja misses that, because dpkg keeps old dates.
if [[ -d $directory && -f /var/lib/dpkg/status ]]; then
  find "$directory" -maxdepth 3 -name '*.pch' ! -newer /var/lib/dpkg/status -delete
fi

cmake --preset "$preset" "${kept[@]}" "-DCAIRN_CHOSE_CLANG:INTERNAL=$chose_clang" "$@" >/dev/null
