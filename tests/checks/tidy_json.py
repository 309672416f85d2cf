"""Finds braces around a single JSON value. GCC makes an array of it, and clang copies it.

./test builds with clang and the packages with GCC, so no test would notice the difference.
"""

import pathlib
import re
import subprocess

QUERY = "clang-query-19"
JSON = 'hasType(hasUnqualifiedDesugaredType(recordType(hasDeclaration(cxxRecordDecl(hasName("basic_json"))))))'
COPY = "hasDeclaration(cxxConstructorDecl(anyOf(isCopyConstructor(), isMoveConstructor())))"
MATCHERS = [f"cxxConstructExpr({JSON}, {COPY}, isListInitialization())", f"initListExpr({JSON})"]
MATCH = re.compile(r'^(.+?):(\d+:\d+): note: "root" binds here$', re.MULTILINE)
ADVICE = "GCC makes an array of a JSON value in braces, and clang copies it. Use array({value}), or no braces."


def findings(source: pathlib.Path, flags: list[str], names: list[str], root: pathlib.Path) -> str:
    """Returns a line in clang-tidy's form for each finding in the files `names`, which `source` includes."""
    if not any(b"json" in (root / name).read_bytes().lower() for name in names):
        return ""
    command = [QUERY, *(f"-c=match {matcher}" for matcher in MATCHERS), str(source), "--", "-w", "-x", "c++", *flags]
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, errors="replace", check=True)
    wanted = {(root / name).resolve() for name in names}
    places = sorted({(path, place) for path, place in MATCH.findall(done.stdout) if (root / path).resolve() in wanted})
    return "".join(f"{path}:{place}: error: {ADVICE}\n" for path, place in places)
