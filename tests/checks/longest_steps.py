#!/usr/bin/env python3
"""Prints the ten longest steps of ./test.

usage: longest_steps.py FILE [CTEST_COMMAND...]

FILE has a line "WALL USER SYSTEM NAME" for each step, with the times in seconds (cmake/timed.sh).

With a command, this script runs it, prints the steps before ctest's summary, and exits with the command's code.
"""

import pathlib
import re
import signal
import subprocess
import sys
from collections.abc import Iterable

RESULT = re.compile(rb" *\d+/\d+ +Test +#\d+: ")
SUMMARY = re.compile(rb"\d+% tests passed, \d+ tests failed out of \d+$")
STEP = re.compile(r"^(\d+[.,]\d+) (\d+[.,]\d+) (\d+[.,]\d+) (.*)", re.MULTILINE)
OBJECT = re.compile(r"compile ([^/]+)/.*/([^/]+)\.(?:o|gch)")


def read_steps(path: pathlib.Path) -> list[tuple[float, float, str]]:
    """Returns the wall time, the processor time and the name of each step."""
    steps = []
    for *times, name in STEP.findall(path.read_text(errors="replace")):
        wall, user, system = (float(time.replace(",", ".")) for time in times)
        steps.append((wall, user + system, OBJECT.sub(r"compile \2 in \1", name)))
    return steps


def print_longest(path: pathlib.Path) -> None:
    steps = read_steps(path)
    print("\nThe longest steps, some of which overlap:\n      wall   processor")
    for wall, processor, name in sorted(steps, reverse=True)[:10]:
        print(f"{wall:8.1f} s  {processor:8.1f} s  {name}")
    tests = sum(processor for _, processor, name in steps if name.startswith("test "))
    print(f"All tests took {tests:.0f} s of processor time. {path} lists every step.\n", flush=True)


def write(lines: list[bytes]) -> None:
    sys.stdout.buffer.writelines(lines)
    sys.stdout.buffer.flush()


def relay(output: Iterable[bytes]) -> list[bytes]:
    """Prints ctest's output as it arrives, except for the summary. Returns the summary."""
    held: list[bytes] = []
    for line in output:
        # ctest colours the summary if CLICOLOR_FORCE is set.
        plain = re.sub(rb"\x1b\[[0-9;]*m", b"", line)
        summary = SUMMARY.match(plain)
        if summary or RESULT.match(plain):
            # Any held lines came from a failed test that ran ctest itself.
            write(held)
            held = []
        if summary or held:
            held.append(line)
        else:
            write([line])
    return held


def main(arguments: list[str]) -> int:
    if not arguments:
        sys.exit(__doc__)
    path, command = pathlib.Path(arguments[0]), arguments[1:]
    if not command:
        print_longest(path)
        return 0
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as ctest:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda received, _frame: ctest.send_signal(received))
        summary = relay(ctest.stdout or [])
    try:
        print_longest(path)
    except OSError as error:
        print(f"The times of the steps cannot be read: {error}", flush=True)
    write(summary)
    return ctest.returncode if ctest.returncode >= 0 else 128 - ctest.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
