#!/usr/bin/env bash
# Runs a command, and appends "WALL USER SYSTEM NAME" to the file CAIRN_STEP_TIMES. ./test prints the longest steps.
#
# usage: timed.sh NAME COMMAND...
[ -n "${CAIRN_STEP_TIMES:-}" ] || exec "${@:2}"
TIMEFORMAT="%R %U %S ${1//%/%%}"
{ time "${@:2}" 2>&3 3>&-; } 3>&2 2>>"$CAIRN_STEP_TIMES"
status=$?

# ctest must see a crash as a crash, because a test that is expected to fail would otherwise pass.
if [[ $status -gt 128 && $status -lt 144 ]]; then
  ulimit -c 0
  kill "-$((status - 128))" $$
fi
exit "$status"
