#!/usr/bin/env python3
"""Lints every file that lint_exempt.txt does not list.

usage: lint.py clang-tidy|ruff|shellcheck|mypy BUILD_DIRECTORY
"""

import collections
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
AREAS = ["server/api/", "server/services/", "server/", "client/", "tests/", "benchmarks/"]
Target = collections.namedtuple("Target", ["name", "entry", "files"])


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


def files_by_target(files, database):
    """Returns the compile command and the files of each target that has new files."""
    commands = json.loads((database / "compile_commands.json").read_text())
    commands = [each for each in commands if pathlib.Path(each["file"]).is_relative_to(ROOT)]
    by_name = {str(pathlib.Path(each["file"]).relative_to(ROOT)): each for each in reversed(commands)}
    targets = {}
    for name in files:
        # A header takes the command of its source file, or else that of the closest source file.
        stem = str(pathlib.Path(name).with_suffix(""))
        closest = max(by_name, key=lambda other: len(os.path.commonprefix([f"{stem}.cc", other])))
        entry = by_name[closest]
        target = re.search(r"CMakeFiles/(\S+)\.dir/", entry["command"])[1]
        targets.setdefault(target, Target(target, entry, [])).files.append(name)
    return list(targets.values())


def group(targets):
    """The system's headers take most of clang-tidy's time, so the targets of one area are checked as one source."""
    groups = {}
    for target in targets:
        has_main = any(re.search(r"^int main\(", (ROOT / name).read_text(), re.MULTILINE) for name in target.files)
        area = next((area for area in AREAS if target.files[0].startswith(area)), "rest")
        groups.setdefault(target.name if has_main else area, []).append(target)
    return sorted(groups.values(), key=lambda members: -sum(len(target.files) for target in members))


def write_unit(targets, folder):
    """Writes the compile command of one source that has all the targets' files. Returns that source."""
    folder.mkdir(parents=True, exist_ok=True)
    names = [name for target in targets for name in target.files]
    source = ROOT / names[0]
    if len(names) > 1:
        source = folder / "unit.cc"
        source.write_text("".join(f'#include "{name}"  // NOLINT(bugprone-suspicious-include)\n' for name in names))
    entry = targets[0].entry
    all_commands = " ".join(target.entry["command"] for target in targets)
    flags = dict.fromkeys(re.findall(r" (?:-D|-I|-isystem )\S+", all_commands))
    command = entry["command"].replace(entry["file"], str(source)) + "".join(flags)
    (folder / "compile_commands.json").write_text(json.dumps([{**entry, "file": str(source), "command": command}]))
    return source


def clang_tidy(files, build):
    # clang-tidy needs the commands of the files. The unity build has none, so this configures the `dev` preset.
    database = build / "lint" / "commands"
    # The build type None leaves out the optimisation flags that only GCC knows.
    run("cmake", "--preset", "dev", "-B", database, "-DCMAKE_BUILD_TYPE=None", check=True, stdout=subprocess.DEVNULL)
    run("ninja", "-C", database, "cairn_proto_headers", check=True, stdout=subprocess.DEVNULL)
    options = ["--quiet", "--warnings-as-errors=*", f"--config-file={ROOT}/.clang-tidy"]
    options += [f"--extra-arg=-I{build}", "--extra-arg=-Qunused-arguments"]
    options.append(f"--header-filter=^{re.escape(str(ROOT))}/({'|'.join(map(re.escape, files))})$")

    def worst(results):
        return max(results, key=lambda done: abs(done.returncode))

    def check(targets):
        folder = build / "lint" / "units" / targets[0].name
        source = write_unit(targets, folder)
        done = run("clang-tidy-19", "-p", folder, *options, source, capture_output=True, text=True)
        errors = [line for line in done.stdout.splitlines() if "[clang-diagnostic-error]" in line]
        if errors and len(targets) > 1:
            print("These targets are checked one by one, which is slow. Equal local names?", *errors, sep="\n")
            return worst([check([target]) for target in targets])
        if done.returncode:
            print(done.stdout + done.stderr, flush=True)
        return done

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return worst(list(pool.map(check, group(files_by_target(files, database)))))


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
