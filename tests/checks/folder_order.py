#!/usr/bin/env python3
"""Checks every include of the product against folders.toml, and the graph in docs/internals/architecture.md too.

usage: folder_order.py           prints each violation and exits with 1 if there is any
       folder_order.py --draw    writes the graph into docs/internals/architecture.md
"""

import graphlib
import pathlib
import re
import sys
import tomllib

from check_tree import includes, tracked

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/internals/architecture.md"
PRODUCT = ("common", "proto", "raft", "storage", "server", "client")
OURS = (*PRODUCT, "tests", "benchmarks")
GRAPH = re.compile(r"(?<=<!-- tests/checks/folder_order.py --draw -->\n```mermaid\n).*?```", re.S)


def read_rules():
    """Maps each folder to the folders in its list, with group names expanded."""
    rules = tomllib.loads(pathlib.Path(__file__).with_name("folders.toml").read_text())
    for pattern in [name for name in rules if name.endswith("/*")]:
        default = rules.pop(pattern)
        for build_file in sorted(ROOT.glob(f"{pattern}/CMakeLists.txt")):
            rules.setdefault(build_file.parent.relative_to(ROOT).as_posix(), default)

    def expand(name):
        folders = [name] if name in rules else [each for each in rules if each.startswith(name + "/")]
        if not folders:
            sys.exit(f"folders.toml: there is no folder {name}")
        return folders

    return {folder: {each for name in names for each in expand(name)} for folder, names in rules.items()}


def reachable(rules):
    """Maps each folder to all folders that it may include. Raises graphlib.CycleError for a loop."""
    below = {}
    for folder in graphlib.TopologicalSorter(rules).static_order():
        below[folder] = rules[folder].union(*(below[each] for each in rules[folder]))
    return below


def folder_of(path):
    if path == "storage/levels.def":
        return "storage/ports"
    return "proto" if path.startswith("proto/") else path.rpartition("/")[0]


def forbidden_includes(below):
    for path in tracked(ROOT, *(f"{top}/*.{kind}" for top in PRODUCT for kind in ("h", "cc"))):
        name = path.relative_to(ROOT).as_posix()
        folder = folder_of(name)
        if folder not in below:
            yield f"{name}: add {folder} to tests/checks/folders.toml"
            continue
        for number, _, target in includes(path):
            if target.split("/")[0] in OURS and folder_of(target) not in below[folder] | {folder}:
                yield f"{name}:{number}: {folder}/ may not include {target} (tests/checks/folders.toml)"


def draw(rules):
    """Returns a Mermaid graph. Sibling folders such as server/api/* share a box, and implied arrows are left out."""
    boxes = {folder: "/".join(folder.split("/")[:2]) for folder in rules}
    arrows = {box: set() for box in boxes.values()}
    for folder, targets in rules.items():
        arrows[boxes[folder]] |= {boxes[target] for target in targets} - {boxes[folder]}
    below = reachable(arrows)
    lines = ["flowchart TD"]
    for box, targets in reversed(arrows.items()):
        parts = " ".join(folder.removeprefix(box + "/") for folder in rules if boxes[folder] == box != folder)
        label = f"{box}<br>{parts}" if parts else box
        direct = sorted(target for target in targets if not any(target in below[other] for other in targets))
        heads = " & ".join(target.replace("/", "_") for target in direct)
        lines.append(f'  {box.replace("/", "_")}["{label}"]' + (f" --> {heads}" if heads else ""))
    return "\n".join([*lines, "```"])


def main(arguments):
    if arguments not in ([], ["--draw"]):
        sys.exit(__doc__)
    rules = read_rules()
    try:
        violations = list(forbidden_includes(reachable(rules)))
        graph = draw(rules)
    except graphlib.CycleError as error:
        sys.exit("folders.toml has a loop: " + " <- ".join(error.args[1]))
    if arguments:
        PAGE.write_text(GRAPH.sub(graph, PAGE.read_text()))
    if GRAPH.findall(PAGE.read_text()) != [graph]:
        violations.append("docs/internals/architecture.md shows another graph: run tests/checks/folder_order.py --draw")
    for violation in violations:
        print(violation)
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
