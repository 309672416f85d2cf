#!/usr/bin/python3
"""Finds the programs of a release, or builds them from its commit.

usage: programs.py [--build] [COMMIT...]

Prints the folder with the programs of each release. With --build, it first builds the programs that it cannot find.

The variable CAIRN_RELEASES names a folder that has COMMIT/programs.tar.xz, or the unpacked programs in COMMIT/.
Unpacked archives and built programs are cached in build/releases/.
"""

import argparse
import contextlib
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Iterator

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CACHE = ROOT / "build" / "releases"
FIRST_RELEASE = "7910003"
PROGRAMS = ("cairnd", "cairn", "simulate", "replay")
SKIPPED = 77  # The exit code that ctest reports as a skipped test.


def releases() -> list[str]:
    """Returns the commits that have a folder here."""
    return sorted(path.parent.name for path in HERE.glob("*/expected.json"))


def level_of(commit: str) -> int:
    """Returns the newest feature level that a release knows. The first release has no list of levels."""
    levels = HERE / commit / "interface" / "levels.txt"
    return len(levels.read_text().splitlines()) if levels.exists() else 1


def newest_release() -> str:
    """Returns the release that knows the most feature levels."""
    return max(releases(), key=level_of)


def released_programs(commit: str = FIRST_RELEASE) -> pathlib.Path | None:
    """Returns a folder with the programs of a release, or None if none can run here.

    Later releases may lack simulate and replay. It never builds them. Several processes may call it at once.
    """
    return next((folder for folder in _candidates(commit) if _problem(folder, commit) is None), None)


def why_unavailable(commit: str = FIRST_RELEASE) -> str:
    """Returns the message for a test that is skipped because released_programs() returned None."""
    problems = [problem for folder in _candidates(commit) if (problem := _problem(folder, commit))]
    reason = problems[0] if problems else "CAIRN_RELEASES names no folder that has them"
    return f"The programs of release {commit} are not available: {reason}. `./test --all` builds them."


def _candidates(commit: str) -> Iterator[pathlib.Path]:
    if given := os.environ.get("CAIRN_RELEASES"):
        folder = pathlib.Path(given).resolve() / commit
        if (folder / "cairnd").exists():
            yield folder
        if (folder / "programs.tar.xz").exists():
            yield _unpack(folder / "programs.tar.xz", commit)
    if (CACHE / commit / "built").exists():
        yield CACHE / commit / "built"


def _programs_of(commit: str) -> tuple[str, ...]:
    return PROGRAMS if commit == FIRST_RELEASE else PROGRAMS[:2]


def _problem(folder: pathlib.Path, commit: str) -> str | None:
    """Returns why the programs in a folder cannot run, or None if they can."""
    for name in _programs_of(commit):
        try:
            done = subprocess.run([folder / name, "--help"], stdin=subprocess.DEVNULL, capture_output=True, check=False)
        except OSError as error:
            return f"{folder / name}: {error.strerror}"
        # The dynamic loader exits with 127 if a library or a symbol is missing, and with 1 for a missing version.
        if done.returncode == 127 or b"not found (required by" in done.stderr:
            return done.stderr.decode(errors="replace").strip()
    return None


@contextlib.contextmanager
def _locked(commit: str) -> Iterator[None]:
    (CACHE / commit).mkdir(parents=True, exist_ok=True)
    with open(CACHE / commit / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _empty_folder(folder: pathlib.Path) -> pathlib.Path:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    return folder


def _unpack(archive: pathlib.Path, commit: str) -> pathlib.Path:
    target = CACHE / commit / f"unpacked-{hashlib.sha256(archive.read_bytes()).hexdigest()[:12]}"
    with _locked(commit):
        if not target.exists():
            partial = _empty_folder(CACHE / commit / "partial")
            with tarfile.open(archive) as opened:  # A minimal Debian has no xz program.
                for name in set(PROGRAMS) & set(opened.getnames()):
                    (partial / name).write_bytes(opened.extractfile(name).read())
                    (partial / name).chmod(0o755)
            partial.rename(target)
    return target


def configure(commit: str) -> pathlib.Path:
    """Exports the sources of a commit and configures them. Returns the build directory."""
    source, binary = CACHE / commit / "source", CACHE / commit / "build"
    if not source.exists():
        partial = _empty_folder(CACHE / commit / "partial")
        archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "--extract", "--no-same-owner"], cwd=partial, input=archive, check=True)
        # The first release has no `replay` in its sources. Its folder has that program as a patch.
        if (patch := HERE / commit / "replay.patch").exists():
            # The ceiling stops git from treating the export as a part of this repository.
            environment = {**os.environ, "GIT_CEILING_DIRECTORIES": str(partial.parent)}
            subprocess.run(["git", "apply", patch], cwd=partial, env=environment, check=True)
        partial.rename(source)
    settings = ["-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_CXX_FLAGS_RELEASE=-O1", "-DCAIRN_BENCHMARKS=OFF"]
    subprocess.run(["cmake", "-G", "Ninja", "-S", source, "-B", binary, *settings], check=True)
    return binary


def build(commit: str) -> None:
    """Builds the programs of a release into the cache. An interrupted build continues where it stopped."""
    with _locked(commit):
        built = CACHE / commit / "built"
        binary = configure(commit)
        jobs = str(len(os.sched_getaffinity(0)))
        subprocess.run(["cmake", "--build", binary, "-j", jobs, "--target", *PROGRAMS], check=True)
        partial = _empty_folder(CACHE / commit / "partial")
        for name in PROGRAMS:
            shutil.copy(binary / name, partial)
        shutil.rmtree(built, ignore_errors=True)
        partial.rename(built)
        shutil.rmtree(binary)
        shutil.rmtree(CACHE / commit / "source")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--build", action="store_true", help="build the programs that are not available")
    parser.add_argument("commits", nargs="*", default=releases() or [FIRST_RELEASE], metavar="COMMIT")
    options = parser.parse_args()
    failed = False
    for commit in options.commits:
        if options.build and released_programs(commit) is None:
            print(f"Building the programs of release {commit}.", flush=True)
            try:
                build(commit)
            except subprocess.CalledProcessError as error:
                print(f"Release {commit} could not be built: {error}", file=sys.stderr)
                failed = True
                continue
        folder = released_programs(commit)
        print(folder or why_unavailable(commit), file=sys.stdout if folder else sys.stderr)
        failed |= folder is None
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
