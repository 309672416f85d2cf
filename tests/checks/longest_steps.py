#!/usr/bin/env python3
"""Prints the ten longest steps of ./test.

usage: longest_steps.py FOLDER [CTEST_COMMAND...]

FOLDER has the file `timed`, with a line "SECONDS NAME" for each step of the script. For each build directory, it has
DIRECTORY.ninja_log, which is a copy of ninja's log from before the build.

With a command, this script runs it, prints the steps before ctest's summary, and exits with the command's code.
"""

import pathlib
import re
import signal
import subprocess
import sys
from collections.abc import Iterable

Step = tuple[float, str]
RESULT = re.compile(rb" *\d+/\d+ +Test +#\d+: (\S+) .* (\d+\.\d+) sec$")
SUMMARY = re.compile(rb"\d+% tests passed, \d+ tests failed out of \d+$")


def lines_of(path: pathlib.Path) -> list[str]:
    return path.read_text(errors="replace").splitlines() if path.exists() else []


def script_steps(folder: pathlib.Path) -> list[Step]:
    return [(float(seconds), name) for seconds, name in (line.split(" ", 1) for line in lines_of(folder / "timed"))]


def ninja_entries(log: pathlib.Path) -> list[tuple[int, int, str, str]]:
    """Returns the start and end in milliseconds, the command's hash and the output of each entry."""
    rows = [line.split("\t") for line in lines_of(log)]
    return [(int(row[0]), int(row[1]), row[4], row[3]) for row in rows if len(row) == 5]


def describe(output: str) -> str:
    if match := re.search(r"CMakeFiles/([^/]+)\.dir/(?:.*/)?([^/]+)\.(?:o|gch)$", output):
        return f"compile {match[2]} of {match[1]}"
    is_linked = pathlib.PurePath(output).suffix in ("", ".a", ".so")
    return f"{'link' if is_linked else 'generate'} {output}"


def build_steps(earlier_log: pathlib.Path) -> list[Step]:
    directory = earlier_log.stem
    # Ninja may reorder its log, and it writes one entry for each output of a command.
    earlier = {entry[:3] for entry in ninja_entries(earlier_log)}
    outputs: dict[tuple[int, int, str], str] = {}
    for entry in ninja_entries(pathlib.Path(directory, ".ninja_log")):
        if entry[:3] not in earlier:
            outputs.setdefault(entry[:3], entry[3])
    return [((end - start) / 1000, f"{directory}: {describe(output)}") for (start, end, _), output in outputs.items()]


def print_longest(folder: pathlib.Path, tests: list[Step]) -> None:
    steps = script_steps(folder) + tests + [step for log in folder.glob("*.ninja_log") for step in build_steps(log)]
    print("\nThe longest steps, some of which overlap:")
    for seconds, name in sorted(steps, reverse=True)[:10]:
        print(f"{seconds:8.1f} s  {name}")
    print(flush=True)


def write(lines: list[bytes]) -> None:
    sys.stdout.buffer.writelines(lines)
    sys.stdout.buffer.flush()


def relay(output: Iterable[bytes]) -> tuple[list[Step], list[bytes]]:
    """Prints ctest's output as it arrives, except for the summary. Returns the tests and the summary."""
    tests: list[Step] = []
    held: list[bytes] = []
    for line in output:
        # ctest colours the summary if CLICOLOR_FORCE is set.
        plain = re.sub(rb"\x1b\[[0-9;]*m", b"", line)
        result, summary = RESULT.match(plain), SUMMARY.match(plain)
        if result or summary:
            # Any held lines came from a failed test that ran ctest itself.
            write(held)
            held = []
        if result:
            tests.append((float(result[2]), f"test {result[1].decode(errors='replace')}"))
        if summary or held:
            held.append(line)
        else:
            write([line])
    return tests, held


def main(arguments: list[str]) -> int:
    if not arguments:
        sys.exit(__doc__)
    folder, command = pathlib.Path(arguments[0]), arguments[1:]
    if not command:
        print_longest(folder, [])
        return 0
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as ctest:
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda received, _frame: ctest.send_signal(received))
        tests, summary = relay(ctest.stdout or [])
    try:
        print_longest(folder, tests)
    except (OSError, ValueError) as error:
        print(f"The times of the steps cannot be read: {error}", flush=True)
    write(summary)
    return ctest.returncode if ctest.returncode >= 0 else 128 - ctest.returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
