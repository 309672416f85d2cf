#!/usr/bin/env bash
# Configures a preset for ./run and ./test, and chooses its compiler.
#
# usage: configure.sh PRESET [CMAKE_ARGUMENT...]
#
# The variable CXX names a compiler. Without it, the presets `local` and `asan` use clang 19 if it is installed, and
# the others use the system's compiler.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/.."
preset=$1
shift

directory=build-$preset
[[ $preset != local && $preset != release ]] || directory=build

suits_clang() {
  command -v clang++-19 >/dev/null || return 1
  [[ $preset = local ]] || [[ $preset = asan && -d $(clang++-19 -print-resource-dir)/include/sanitizer ]]
}
if [ -z "${CXX:-}" ]; then
  CXX=c++
  ! suits_clang || CXX=clang++-19
fi
export CXX

# CMake cannot change the compiler of a configured folder. The folder's other settings are kept.
kept=()
cache=$directory/CMakeCache.txt
if [ -f "$cache" ]; then
  before=$(sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' "$cache")
  if [ ! "$before" -ef "$(command -v "${CXX%% *}")" ]; then
    echo "$directory/ changes its compiler to $CXX, so everything is compiled again." >&2
    settings='CAIRN_(TESTS|BENCHMARKS|CONSOLE|WERROR)|CMAKE_(INSTALL_PREFIX|PREFIX_PATH)'
    mapfile -t kept < <(sed -nE "s/^($settings):[A-Z]+=/-D&/p" "$cache")
    kept+=(--fresh)
    ninja -C "$directory" -t clean >/dev/null 2>&1 || true
  fi
fi
cmake --preset "$preset" "${kept[@]}" "$@" >/dev/null
