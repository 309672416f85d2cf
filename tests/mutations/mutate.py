#!/usr/bin/env python3
"""Writes copies of production sources with planted bugs that are chosen at run time.

    mutate.py CATALOGUE --root SOURCES --files          names the sources that the catalogue changes
    mutate.py CATALOGUE --root SOURCES --out DIRECTORY  writes the copies and the list of mutations

Each edit's `original` must occur exactly once in its file (white space does not matter), so that a bug cannot get
lost when the code around it changes: the build fails and names the entry. README.md describes the catalogue.
"""
import argparse
import pathlib
import re
import sys
import tomllib

AREAS = ("raft", "storage", "node", "watch", "lease", "membership", "snapshot", "integrity",
         "space", "registry", "config", "health", "consul", "levels", "zookeeper", "member-set", "rollout",
         "listing", "protection", "disk")
KINDS = {
    "expression": "({on} ? ({mutated}) : ({original}))",
    "statement": "if ({on}) {{ {mutated} }} else {{ {original} }}",
    "raw": None,  # `mutated` is the whole replacement, with @on where the choice is made
}


def fail(message):
    sys.exit(f"mutations: {message}")


def load(catalogue):
    with open(catalogue, "rb") as file:
        mutations = tomllib.load(file).get("mutation", [])
    names = set()
    for number, mutation in enumerate(mutations, start=1):
        name = mutation.get("name", f"entry {number}")
        if name in names:
            fail(f"{name} occurs twice")
        names.add(name)
        for field in ("name", "area", "scenario", "edit"):
            if not mutation.get(field):
                fail(f"{name} has no `{field}`")
        if mutation["area"] not in AREAS:
            fail(f"{name}: area {mutation['area']} is none of {', '.join(AREAS)}")
        for edit in mutation["edit"]:
            for field in ("file", "original", "mutated"):
                if field not in edit:
                    fail(f"{name}: an edit has no `{field}`")
            if edit.get("kind", "expression") not in KINDS:
                fail(f"{name}: unknown kind {edit['kind']}")
            if not edit["file"].endswith(".cc"):
                fail(f"{name}: {edit['file']} is no .cc file (only those are compiled again)")
        mutation["number"] = number
    return mutations


def pattern_of(text):
    """Matches the text whatever the white space between its words."""
    return re.compile(r"\s+".join(re.escape(word) for word in text.split()))


class OutOfLine(Exception):
    """An entry that does not fit the code any more."""


def find_once(name, what, text, source, file):
    found = list(pattern_of(what).finditer(source, *text))
    if len(found) != 1:
        place = "in the function named by `inside`" if text != (0, len(source)) else "in"
        raise OutOfLine(f"{name}: the text below occurs {len(found)} times {place} {file}, expected once; "
                        f"bring the entry in line with the code\n{what.strip()}")
    return found[0].span()


def locate(name, edit, source):
    region = (0, len(source))
    if "inside" in edit:
        start = find_once(name, edit["inside"], region, source, edit["file"])[1]
        end = source.find("\n}\n", start)
        region = (start, len(source) if end < 0 else end)
    return find_once(name, edit["original"], region, source, edit["file"])


def mutate_file(path, edits, source):
    spans, problems = [], []
    for mutation, edit in edits:
        try:
            begin, end = locate(mutation["name"], edit, source)
        except OutOfLine as problem:
            problems.append(str(problem))
            continue
        original = source[begin:end]
        on = f"::cairn::mutations::active.test({mutation['number']})"
        shape = KINDS[edit.get("kind", "expression")]
        if shape is None:
            text = edit["mutated"].replace("@on", on).replace("@original", original)
        else:
            text = shape.format(on=on, mutated=edit["mutated"].strip(), original=original)
        spans.append((begin, end, text, mutation["name"]))
    if problems:
        raise OutOfLine("\n".join(problems))
    spans.sort()
    out, at = [], 0
    for (begin, end, text, name), following in zip(spans, spans[1:] + [None]):
        if following is not None and following[0] < end:
            fail(f"{name} and {following[3]} change the same place of {path}")
        out += [source[at:begin], text]
        at = end
    out.append(source[at:])
    return f'#include "tests/mutations/active.h"\n#line 1 "{path}"\n' + "".join(out)


def c_string(text):
    return '"' + " ".join(text.split()).replace("\\", "\\\\").replace('"', '\\"') + '"'


def list_of(mutations):
    lines = ['#include "tests/mutations/active.h"', "", "namespace cairn::mutations {", "",
             "constinit decltype(active) active;", "",
             "const std::vector<Mutation>& All() {", "  static const std::vector<Mutation> all = {"]
    for mutation in mutations:
        lines.append(f"      {{{mutation['number']}, {c_string(mutation['name'])}, {c_string(mutation['area'])}, "
                     f"{c_string(mutation['scenario'])}, "
                     f"{'true' if mutation.get('wrong_states') else 'false'}}},")
    return "\n".join(lines + ["  };", "  return all;", "}", "", "}  // namespace cairn::mutations", ""])


def write_if_changed(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("catalogue", type=pathlib.Path)
    arguments.add_argument("--root", type=pathlib.Path, required=True)
    arguments.add_argument("--out", type=pathlib.Path)
    arguments.add_argument("--files", action="store_true")
    options = arguments.parse_args()
    mutations = load(options.catalogue)
    edits = {}
    for mutation in mutations:
        for edit in mutation["edit"]:
            edits.setdefault(edit["file"], []).append((mutation, edit))
    if options.files:
        print(";".join(sorted(edits)))
        return
    if options.out is None:
        arguments.error("--out or --files")
    problems = []
    for file, of_file in sorted(edits.items()):
        path = options.root / file
        if not path.exists():
            fail(f"{of_file[0][0]['name']}: there is no {file}")
        try:
            write_if_changed(options.out / file, mutate_file(file, of_file, path.read_text()))
        except OutOfLine as problem:
            problems.append(str(problem))
    if problems:
        fail("\n".join(problems))
    write_if_changed(options.out / "mutation_list.cc", list_of(mutations))


main()
