#!/usr/bin/python3
"""Puts the etcd that cairn is compared with into FOLDER/etcd.

That is the version which go.mod pins. If Go cannot build it, FOLDER/etcd is a link to the installed etcd.

usage: tests/reference/build.py FOLDER [etcdutl]

With `etcdutl`, it builds FOLDER/etcdutl instead, and exits with 77 if Go is too old.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent


def pinned(pattern, module=HERE):
    return re.search(pattern, (module / "go.mod").read_text(), flags=re.M)[1]


def go(*arguments):
    environment = {**os.environ, "GOTOOLCHAIN": "local"}
    return subprocess.run(["go", *arguments], cwd=HERE, env=environment, capture_output=True, text=True, check=False)


def numbers(version):
    return [int(number) for number in re.findall(r"\d+", version)[:2]]


def missing_go(module: pathlib.Path = HERE) -> str | None:
    needed = pinned(r"^go (\S+)", module)
    if shutil.which("go") is None or numbers(go("version").stdout) < numbers(needed):
        return f"it needs Go {needed} or later in PATH"
    return None


def build(program, package="."):
    """Returns why the program could not be built, or None."""
    if problem := missing_go():
        return problem
    built = go("build", "-mod=readonly", "-buildvcs=false", "-o", program, package)
    return f"go build failed:\n{built.stderr}" if built.returncode else None


def build_etcdutl(folder: str) -> int:
    problem = build(pathlib.Path(folder).resolve() / "etcdutl", "./etcdutl")
    if problem is None:
        return 0
    print(f"There is no etcdutl, because {problem}.", file=sys.stderr)
    return 77 if missing_go() else 1


def main(folder):
    program = pathlib.Path(folder).resolve() / "etcd"
    program.parent.mkdir(parents=True, exist_ok=True)
    if program.is_symlink():
        program.unlink()
    problem = build(program)
    if problem is None:
        return 0
    print(f"etcd {pinned(r'etcd/server/v3 v([0-9.]+)')} is not the reference, because {problem}.", file=sys.stderr)
    program.unlink(missing_ok=True)
    installed = shutil.which("etcd")
    if installed is None:
        print("No etcd is installed either. Install the package etcd-server.", file=sys.stderr)
        return 1
    print(f"The reference is {installed} instead.", file=sys.stderr)
    program.symlink_to(installed)
    return 0


if __name__ == "__main__":
    if sys.argv[2:] == ["etcdutl"]:
        sys.exit(build_etcdutl(sys.argv[1]))
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
