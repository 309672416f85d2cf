#!/usr/bin/env python3
"""Lints every file that lint_exempt.txt does not list.

usage: lint.py clang-tidy|ruff|shellcheck|mypy|gofmt|console BUILD_DIRECTORY

With CAIRN_LINT=changed, it lints only the files that differ from the last commit, and those that may use them.
With CAIRN_LINT=own, it lints only the files that this clone has changed, in commits or not.
With CAIRN_LINT=unreleased, it lints only the files that differ from the newest release, if git has that commit.
clang-tidy needs a configured build in which the target cairn_proto_headers is up to date.
"""

import fcntl
import os
import pathlib
import platform
import shutil
import subprocess
import sys
import tempfile

import lint_cache
import tidy

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXEMPT = pathlib.Path(__file__).with_name("lint_exempt.txt")
RUFF_VERSION = "0.14.0"  # Debian has no package of ruff.
SKIPPED = 77
SUFFIXES = {".cc": "c++", ".h": "c++", ".py": "python", ".sh": "shell", ".go": "go"}
LANGUAGES = {"clang-tidy": "c++", "ruff": "python", "shellcheck": "shell", "mypy": "python", "gofmt": "go"}
# A change of a tool's settings affects every file.
SETTINGS = {"clang-tidy": ".clang-tidy", "ruff": "ruff.toml"}
# These tools follow includes or imports, so a change of such a file can cause a finding in another file.
IMPORTED = {"clang-tidy": (".cc", ".h", ".def", ".proto"), "mypy": (".py",)}


def run(*command: str | pathlib.Path) -> int:
    return subprocess.run(command, cwd=ROOT, check=False).returncode


def git_files(command: str, *arguments: str) -> set[str]:
    listed = subprocess.run(["git", command, "-z", *arguments], cwd=ROOT, check=True, stdout=subprocess.PIPE)
    return set(listed.stdout.decode().split("\0")) - {""}


def language(name: str) -> str | None:
    path = ROOT / name
    if path.suffix:
        return SUFFIXES.get(path.suffix)
    first_line = path.read_bytes().partition(b"\n")[0]
    if not first_line.startswith(b"#!"):
        return None
    return "python" if b"python" in first_line else "shell"


def new_files(wanted: str) -> list[str]:
    """Returns the files of one language that are not exempt, also those that git does not track yet."""
    listed = git_files("ls-files", "--cached", "--others", "--exclude-standard")
    names = {name for name in listed if (ROOT / name).is_file()}
    exempt = {line for line in EXEMPT.read_text().splitlines() if not line.startswith("#")}
    if gone := sorted(exempt - names):
        sys.exit(f"{EXEMPT.name} lists files that were moved or deleted. Update these lines: {' '.join(gone)}")
    return [name for name in sorted(names - exempt) if not (ROOT / name).is_symlink() and language(name) == wanted]


def git_line(*arguments: str) -> str | None:
    done = subprocess.run(["git", *arguments], cwd=ROOT, check=False, capture_output=True, text=True)
    return done.stdout.strip() or None


def newest_release() -> str | None:
    """Returns the newest commit that has a folder in tests/released, or None in a copy without history."""
    names = [path.parent.name for path in ROOT.glob("tests/released/*/SHA256SUMS")]
    return git_line("rev-list", "--ignore-missing", "--topo-order", "--max-count=1", *names, "--")


def start_of_own_changes() -> str | None:
    """Returns the newest commit that this clone shares with its origin. Without an origin, all new code counts."""
    shared = git_line("merge-base", "HEAD", "origin/HEAD") or git_line("merge-base", "HEAD", "@{upstream}")
    return shared or newest_release()


def changed_files(tool: str, mode: str | None) -> set[str] | None:
    """Returns the files that differ from the mode's commit, or None if the tool must check all files."""
    bases = {"changed": lambda: "HEAD", "own": start_of_own_changes, "unreleased": newest_release}
    commit = bases[mode]() if mode in bases else None
    if commit is None:
        return None
    changed = git_files("diff", "--name-only", "--no-renames", commit, "--")
    changed |= git_files("ls-files", "--others", "--exclude-standard")
    # A file also counts as changed when it is no longer exempt.
    listing = subprocess.run(["git", "diff", commit, "--", EXEMPT], cwd=ROOT, check=True, stdout=subprocess.PIPE)
    changed |= {line[1:] for line in listing.stdout.decode().splitlines() if line.startswith("-")}
    return None if SETTINGS.get(tool) in changed else changed


def ruff(files: list[str], build: pathlib.Path) -> int:
    program = lint_cache.folder("ruff", build) / f"ruff-{RUFF_VERSION}-{platform.machine()}"
    if not program.exists():
        # The program needs nothing else from its environment. The rename is atomic, so concurrent runs are safe.
        with tempfile.TemporaryDirectory(dir=program.parent) as environment:
            untimed = ["flock", "--shared", "--close", os.environ.get("CAIRN_UNTIMED", os.devnull)]
            install = [*untimed, f"{environment}/bin/pip", "install", "--quiet", f"ruff=={RUFF_VERSION}"]
            if failure := run(sys.executable, "-m", "venv", environment) or run(*install):
                return failure
            pathlib.Path(environment, "bin", "ruff").replace(program)
    return run(program, "check", "--no-cache", *files) or run(program, "format", "--no-cache", "--diff", *files)


def shellcheck(files: list[str], _build: pathlib.Path) -> int:
    return run("shellcheck", *files)


def gofmt(files: list[str], _build: pathlib.Path) -> int:
    if shutil.which("gofmt") is None:
        print("gofmt is not installed. ./test --rest installs it.")
        return SKIPPED
    # gofmt also exits with 0 if it prints differences.
    done = subprocess.run(["gofmt", "-d", *files], cwd=ROOT, check=False, stdout=subprocess.PIPE, text=True)
    print(done.stdout, end="")
    return done.returncode or int(bool(done.stdout))


def mypy(files: list[str], build: pathlib.Path) -> int:
    # Exempt modules have no annotations, so mypy neither checks them nor objects to calls into them.
    options = ["--strict", "--follow-imports=silent", "--allow-untyped-calls", "--ignore-missing-imports"]
    cache = lint_cache.folder("mypy", build)
    # mypy stores a module in two files, which two clones must not write at the same time.
    with (cache / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return run("mypy", *options, "--scripts-are-modules", f"--cache-dir={cache}", *files)


def console(changed: set[str] | None, build: pathlib.Path) -> int:
    script = "tests/console/lint.sh"
    if changed is not None and not any(name.startswith(("server/api/console/web/", script)) for name in changed):
        print("The console has not changed.")
        return 0
    return run(script, build / "lint/console")


def main(arguments: list[str]) -> int:
    if len(arguments) != 2 or arguments[0] not in (*LANGUAGES, "console"):
        sys.exit(__doc__)
    tool, build = arguments[0], pathlib.Path(arguments[1]).resolve()
    mode = os.environ.get("CAIRN_LINT")
    changed = changed_files(tool, mode)
    if tool == "console":
        return console(changed, build)
    files = [name for name in new_files(LANGUAGES[tool]) if tool != "mypy" or not name.startswith("tests/")]
    if changed is not None and not any(name.endswith(IMPORTED.get(tool, ())) for name in changed):
        files = [name for name in files if name in changed]
    if tool == "clang-tidy" and files:
        return tidy.check(files, changed, ROOT, build, with_users=mode == "changed")
    print(f"{tool} checks {len(files)} files: {' '.join(files)}", flush=True)
    return {"ruff": ruff, "shellcheck": shellcheck, "mypy": mypy, "gofmt": gofmt}[tool](files, build) if files else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
