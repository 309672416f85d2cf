#!/usr/bin/env python3
"""Checks that the files of one unity build define different names in their anonymous namespaces.

The compiler rejects most such clashes. But a local function can overload or hide a function that a later file
calls. The call then reaches another function in a unity build than in a build file by file.

usage: local_names.py BUILD_DIRECTORY
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
UNITY_FILE = re.compile(r'"file": "(.*/Unity/.*)"')
INCLUDED = re.compile(r'#include "(.*\.cc)"')
HEADER = re.compile(r'#include "(.*\.h)"')
NAMESPACE = re.compile(r"^namespace ([\w:]+) \{$", re.M)
ANONYMOUS_NAMESPACE = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.M | re.S)
FUNCTION = re.compile(r"^(?!using |template |struct |class )[A-Za-z][^=({\n]*?[ *&](\w+)\(", re.M)


def local_functions(text):
    return {name for block in ANONYMOUS_NAMESPACE.findall(text) for name in FUNCTION.findall(block)}


def called_from_headers(text):
    """Returns the free functions of directly included headers that the text calls without a qualifier."""
    headers = [ROOT / name for name in HEADER.findall(text) if (ROOT / name).exists()]
    declared = {name for header in headers for name in FUNCTION.findall(header.read_text())}
    return declared & set(re.findall(r"(?<![\w.>:])(\w+)\(", text))


def clashes(build):
    for unity_file in UNITY_FILE.findall((build / "compile_commands.json").read_text()):
        owners = {}
        for path in map(ROOT.joinpath, INCLUDED.findall(pathlib.Path(unity_file).read_text())):
            if not path.exists():  # The file is generated.
                continue
            text = path.read_text()
            namespace = "".join(f"{name}::" for name in NAMESPACE.findall(text)[:1])
            local, called = local_functions(text), called_from_headers(text)
            for (outer, name), owner in sorted(owners.items()):
                if (name in local and namespace == outer) or (name in called and namespace.startswith(outer)):
                    yield f"{path}: {name} is also a local function of {owner.name}. Rename that function."
            owners.update({(namespace, name): path for name in local})


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.exit("\n".join(clashes(pathlib.Path(sys.argv[1]).resolve())) or 0)
