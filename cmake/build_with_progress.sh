#!/usr/bin/env bash
# Runs ninja, and shows how much of the build is done. Ninja's own count says little, because a few of its steps
# take nearly all the time.
#
# usage: build_with_progress.sh BUILD_DIRECTORY TARGET...
set -euo pipefail
cd "$1"
shift
build=(ninja -j "$(nproc)" "$@")

# A missing object weighs as much as its unity file has lines, and a little more for the headers.
declare -A weights
total=0
while read -r object source; do
  [ ! -e "$object" ] || continue
  weights[$object]=3
  [[ $source != */Unity/* ]] || weights[$object]=$(($(wc -l <"$source") + 3))
  total=$((total + ${weights[$object]}))
done < <(ninja -t commands "$@" | sed -nE 's/.* -o ([^ ]+) -c "?([^"]+)"?$/\1 \2/p')
[ "$total" -gt 0 ] || exec "${build[@]}"

show_progress() {
  local line object percent left finished=0 shown=-1
  while IFS= read -r line; do
    if [[ $line != "step: "* ]]; then
      printf '%s\n' "$line"
      continue
    fi
    object=${line##* }
    if [ -z "${weights[$object]:-}" ]; then
      [[ $line != "step: Building "* ]] || echo "Compiled ${object##*/} again."
      continue
    fi
    finished=$((finished + ${weights[$object]}))
    percent=$((100 * finished / total))
    [ "$percent" -gt "$shown" ] || continue
    shown=$percent
    left=
    if [[ $percent -ge 25 && $percent -lt 100 && $SECONDS -ge 30 ]]; then
      left=", about $((SECONDS * (100 - percent) / percent / 60 + 1)) min left"
    fi
    printf '%3d%% compiled after %d:%02d%s\n' "$percent" $((SECONDS / 60)) $((SECONDS % 60)) "$left"
  done
}
NINJA_STATUS="step: " exec "${build[@]}" > >(show_progress)
