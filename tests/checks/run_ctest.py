#!/usr/bin/python3 -B
"""Runs ctest for ./test, and prints the longest steps and the skipped and failed cases before ctest's summary.

usage: run_ctest.py STEPS_FILE CTEST_COMMAND...

It exits with ctest's code. With CAIRN_CHECK_SKIPS, it also fails if expected_skips.toml does not list a skip.
"""

import os
import pathlib
import re
import signal
import subprocess
import sys
from collections.abc import Iterable

import skips
from longest_steps import print_longest

RESULT = re.compile(rb" *\d+/\d+ +Test +#\d+: ")
SUMMARY = re.compile(rb"\d+% tests passed, \d+ tests failed out of \d+$")
FAILED_CASE = re.compile(rb"(FAILED|ERROR) \S+\.py::|\[  FAILED  \] \S+\..* ms\)$")  # of pytest and GoogleTest


def write(lines: list[bytes]) -> None:
    sys.stdout.buffer.writelines(lines)
    sys.stdout.buffer.flush()


def relay(output: Iterable[bytes]) -> list[bytes]:
    """Prints ctest's output as it arrives, except for the summary. Returns the failed cases and the summary."""
    held: list[bytes] = []
    failed: list[bytes] = []
    for line in output:
        # ctest colours the summary if CLICOLOR_FORCE is set.
        plain = re.sub(rb"\x1b\[[0-9;]*m", b"", line)
        summary = SUMMARY.match(plain)
        if FAILED_CASE.match(plain):
            failed.append(b"  " + line)
        if summary or RESULT.match(plain):
            # Any held lines came from a failed test that ran ctest itself.
            write(held)
            held = []
        if summary or held:
            held.append(line)
        else:
            write([line])
    return [b"Failed cases:\n", *failed[-10:], b"\n", *held] if failed and held else held


def print_skips(heading: str, skipped: list[skips.Skip]) -> None:
    if skipped:
        print(heading, *(f"  {skip.test}: {skip.message}" for skip in skipped), "", sep="\n", flush=True)


def results_file(steps: pathlib.Path, command: list[str]) -> pathlib.Path:
    """ctest writes only one such file, so this returns the caller's own if the command names one."""
    name = command[command.index("--output-junit") + 1] if "--output-junit" in command[:-1] else "results.xml"
    return steps.parent / name


def main(steps: pathlib.Path, command: list[str]) -> int:
    results = results_file(steps, command)
    results.unlink(missing_ok=True)
    command = [*command, *skips.ctest_options(results)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as ctest:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda received, _frame: ctest.send_signal(received))
        summary = relay(ctest.stdout or [])
    try:
        print_longest(steps)
    except OSError as error:
        print(f"The times of the steps cannot be read: {error}", flush=True)
    # ctest writes no results if it was interrupted, or has only listed the tests.
    skipped = list(skips.read(results)) if results.exists() else []
    print_skips("Skipped:", skipped)
    write(summary)
    unexpected = [skip for skip in skipped if os.environ.get("CAIRN_CHECK_SKIPS") and not skips.is_expected(skip)]
    advice = f"Provide what they need, or give their reason in tests/checks/{skips.EXPECTED.name}."
    print_skips(f"\nFAILED: CI does not accept these skips. {advice}", unexpected)
    return (ctest.returncode if ctest.returncode >= 0 else 128 - ctest.returncode) or int(bool(unexpected))


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]), sys.argv[2:]) if len(sys.argv) > 2 else __doc__)
