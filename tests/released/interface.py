#!/usr/bin/python3
"""Compares this build's interface with the recorded one: flags, commands, messages, routes, errors and so on.

usage: interface.py            fails if something is missing, or if an addition is not recorded
       interface.py --record   records the additions in tests/released/added/, unless something is missing
"""

import sys

import interface_lists
import level_fields
import recorded


def main(arguments):
    if arguments not in ([], ["--record"]):
        sys.exit(__doc__)
    lists = interface_lists.all_lists()
    names = sorted({path.stem for folder in recorded.folders() for path in folder.glob("*.txt")} | set(lists))
    broken = [line for name in names for line in recorded.breaks(name, recorded.lines(name), lists.get(name, set()))]
    broken += level_fields.gate_problems()
    if broken:
        print(*broken, "Programs that use an earlier build rely on these. See tests/released/README.md.", sep="\n")
        return 1

    additions = {name: new for name, now in lists.items() if (new := now - recorded.lines(name))}
    for name, new in additions.items():
        print(*(f"{name}: added: {line}" for line in sorted(new)), sep="\n")
        if arguments:
            recorded.write(recorded.ADDED, name, recorded.read(recorded.ADDED, name) | new)
    if additions and not arguments:
        print(f"Everything on main counts as released. Record these additions: {recorded.RECORD_COMMAND}")
        return 1
    print(f"Nothing is missing, and all {sum(map(len, lists.values()))} lines are recorded.")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
