#!/usr/bin/env python3
"""Prints the ten longest steps of ./test.

usage: longest_steps.py FILE

FILE has a line "WALL USER SYSTEM NAME" for each step, with the times in seconds (cmake/timed.sh).
"""

import pathlib
import re
import sys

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


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print_longest(pathlib.Path(sys.argv[1]))
