#!/usr/bin/env python3
"""Lints every file that lint_exempt.txt does not list.

usage: lint.py clang-tidy|ruff|shellcheck|mypy BUILD_DIRECTORY
"""

import concurrent.futures
import json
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


def write_units(files, database, folder):
    """Returns one source file for each target. If a target has several new files, that source includes them.

    The system's headers take most of clang-tidy's time, so they are read once for a target and not once for a file.
    """
    commands = json.loads((database / "compile_commands.json").read_text())
    commands = [each for each in commands if pathlib.Path(each["file"]).is_relative_to(ROOT)]
    by_name = {str(pathlib.Path(each["file"]).relative_to(ROOT)): each for each in reversed(commands)}
    units = {}
    for name in files:
        # A header takes the command of its source file, or else that of the closest source file.
        stem = str(pathlib.Path(name).with_suffix(""))
        closest = max(by_name, key=lambda other: len(os.path.commonprefix([f"{stem}.cc", other])))
        entry = by_name[closest]
        target = re.search(r"CMakeFiles/(\S+)\.dir/", entry["command"])[1]
        units.setdefault(target, (entry, []))[1].append(name)

    folder.mkdir(parents=True, exist_ok=True)
    written = []
    for target, (entry, names) in units.items():
        source = ROOT / names[0]
        if len(names) > 1:
            source = folder / f"{target}.cc"
            source.write_text("".join(f'#include "{name}"  // NOLINT(bugprone-suspicious-include)\n' for name in names))
        written.append({**entry, "file": str(source), "command": entry["command"].replace(entry["file"], str(source))})
    (folder / "compile_commands.json").write_text(json.dumps(written))
    return [each["file"] for each in written]


def clang_tidy(files, build):
    # clang-tidy needs the commands of the files. The unity build has none, so this configures the `dev` preset.
    database = build / "lint" / "commands"
    # The build type None leaves out the optimisation flags that only GCC knows.
    run("cmake", "--preset", "dev", "-B", database, "-DCMAKE_BUILD_TYPE=None", check=True, stdout=subprocess.DEVNULL)
    run("ninja", "-C", database, "cairn_proto_headers", check=True, stdout=subprocess.DEVNULL)
    units = build / "lint" / "units"
    options = ["-p", units, "--quiet", "--warnings-as-errors=*", f"--config-file={ROOT}/.clang-tidy"]
    options += [f"--extra-arg=-I{build}", "--extra-arg=-Qunused-arguments"]
    options.append(f"--header-filter=^{re.escape(str(ROOT))}/({'|'.join(map(re.escape, files))})$")

    def check(source):
        done = run("clang-tidy-19", *options, source, capture_output=True, text=True)
        if done.returncode:
            print(done.stdout + done.stderr, flush=True)
        return done

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(check, write_units(files, database, units)))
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
