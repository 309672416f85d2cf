#!/usr/bin/env python3
"""Lints every file that lint_exempt.txt does not list.

usage: lint.py clang-tidy|ruff|shellcheck|mypy BUILD_DIRECTORY
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXEMPT = pathlib.Path(__file__).with_name("lint_exempt.txt")
RUFF_VERSION = "0.14.0"  # Debian has no package of ruff.
SUFFIXES = {".cc": "c++", ".h": "c++", ".py": "python", ".sh": "shell"}


def run(*command, **options):
    return subprocess.run(command, cwd=ROOT, check=options.pop("check", False), **options)


def language(name):
    path = ROOT / name
    if path.suffix:
        return SUFFIXES.get(path.suffix)
    first_line = path.read_bytes().partition(b"\n")[0]
    if not first_line.startswith(b"#!"):
        return None
    return "python" if b"python" in first_line else "shell"


def new_files(wanted):
    """Returns the files of one language that are not exempt, also those that git does not track yet."""
    listed = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", check=True, capture_output=True)
    names = {name for name in listed.stdout.decode().split("\0") if (ROOT / name).is_file()}
    exempt = {line for line in EXEMPT.read_text().splitlines() if not line.startswith("#")}
    if gone := sorted(exempt - names):
        sys.exit(f"{EXEMPT.name} lists files that were moved or deleted. Update these lines: {' '.join(gone)}")
    return [name for name in sorted(names - exempt) if not (ROOT / name).is_symlink() and language(name) == wanted]


def clang_tidy(files, build):
    # clang-tidy needs one command for each file. The unity build has none, so this configures the `dev` preset.
    database = build / "lint" / "commands"
    # The build type None leaves out the optimisation flags that only GCC knows.
    run("cmake", "--preset", "dev", "-B", database, "-DCMAKE_BUILD_TYPE=None", check=True, stdout=subprocess.DEVNULL)
    run("ninja", "-C", database, "cairn_proto_headers", check=True, stdout=subprocess.DEVNULL)
    options = ["-p", database, "--quiet", "--warnings-as-errors=*", f"--extra-arg=-I{build}"]
    options.append("--extra-arg=-Qunused-arguments")
    # Parsing takes most of the time, so a header is checked together with its source file if that file is new too.
    headers = {name: header for name in files if (header := name.removesuffix(".cc") + ".h") in files}

    def check(name):
        header_filter = f"/{re.escape(headers[name])}$" if name in headers else "^$"
        done = run("clang-tidy-19", *options, f"--header-filter={header_filter}", name, capture_output=True, text=True)
        if done.returncode:
            print(done.stdout + done.stderr, flush=True)
        return done

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(check, [name for name in files if name not in headers.values()]))
    return max(results, key=lambda done: abs(done.returncode))


def ruff(files, build):
    environment = build / "lint" / f"ruff-{RUFF_VERSION}"
    program = environment / "bin" / "ruff"
    if not program.exists():
        run(sys.executable, "-m", "venv", environment, check=True)
        run(environment / "bin" / "pip", "install", "--quiet", f"ruff=={RUFF_VERSION}", check=True)
    checked = run(program, "check", "--no-cache", *files)
    return checked if checked.returncode else run(program, "format", "--no-cache", "--diff", *files)


def shellcheck(files, _build):
    return run("shellcheck", *files)


def mypy(files, build):
    # Exempt modules have no annotations, so mypy neither checks them nor objects to calls into them.
    options = ["--strict", "--follow-imports=silent", "--allow-untyped-calls", "--ignore-missing-imports"]
    return run("mypy", *options, "--scripts-are-modules", f"--cache-dir={build}/lint/mypy", *files)


TOOLS = {
    "clang-tidy": ("c++", clang_tidy),
    "ruff": ("python", ruff),
    "shellcheck": ("shell", shellcheck),
    "mypy": ("python", mypy),
}


def main(arguments):
    if len(arguments) != 2 or arguments[0] not in TOOLS:
        sys.exit(__doc__)
    wanted, tool = TOOLS[arguments[0]]
    files = [name for name in new_files(wanted) if tool is not mypy or not name.startswith("tests/")]
    print(f"{arguments[0]} checks {len(files)} files: {' '.join(files)}", flush=True)
    return tool(files, pathlib.Path(arguments[1]).resolve()).returncode if files else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
