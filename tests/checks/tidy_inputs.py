"""Finds everything that clang-tidy's verdict on a file depends on, and turns it into a cache key."""

import functools
import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

from tidy_units import Unit

TIDY = "clang-tidy-19"
SCANNER = "clang-scan-deps-19"
COMPILER = "clang++-19"


@functools.cache
def real_path(path: str | pathlib.Path) -> str:
    return os.path.realpath(path)


def program(name: str) -> str:
    path = shutil.which(name)
    if not path:
        raise SystemExit(f"{name} is missing. deploy/install-dependencies.sh test installs it.")
    return path


def digest(path: str) -> str:
    try:
        return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()
    except OSError:
        return "unreadable"


def included_files(units: list[Unit], root: pathlib.Path) -> dict[str, set[str]]:
    """Returns the real paths of each file and of all its headers. A file that cannot be preprocessed is left out."""
    compiler = [program(COMPILER), "-c", "-x", "c++"]
    entries = [
        {"directory": str(root), "file": str(root / name), "arguments": [*compiler, *unit.flags, str(root / name)]}
        for unit in units
        for name in unit.files
    ]
    with tempfile.NamedTemporaryFile("w", suffix=".json") as database:
        json.dump(entries, database)
        database.flush()
        command = [program(SCANNER), "-format=experimental-full", f"-compilation-database={database.name}"]
        scan = subprocess.run(command, capture_output=True, check=False)
    if not scan.stdout:
        raise SystemExit(f"{SCANNER} failed: {scan.stderr.decode(errors='replace')}")
    return {
        os.path.relpath(each["input-file"], root): set(map(real_path, each["file-deps"]))
        for scanned in json.loads(scan.stdout)["translation-units"]
        for each in scanned["commands"]
    }


class Inputs:
    """The inputs of every file, as they were when this object was made."""

    def __init__(self, units: list[Unit], root: pathlib.Path, build: pathlib.Path) -> None:
        self.root = root
        self.build = build
        self.includes = included_files(units, root)
        # A distribution can patch the tool without changing its version. Each build has other bytes.
        scripts = map(str, sorted(pathlib.Path(__file__).parent.glob("tidy*.py")))
        self.common = [program(TIDY), str(root / ".clang-tidy"), *scripts]
        self.digests = {path: digest(path) for path in set(self.common).union(*self.includes.values())}
        # clang-tidy reports findings only in the files that are linted, so the key says which those are.
        linted = {str(root / name) for unit in units for name in unit.files}
        lines = {path: f"{self.portable(path)} {each} {path in linted}" for path, each in self.digests.items()}
        self.keys: dict[str, str] = {}
        for unit in units:
            settings = [self.digests[path] for path in self.common] + sorted(map(self.portable, unit.flags))
            settings.append("main file" if len(unit.files) == 1 else "included file")
            for name in self.includes.keys() & unit.files:
                parts = [name, *settings, *sorted(lines[path] for path in self.includes[name])]
                self.keys[name] = hashlib.sha256("\n".join(parts).encode()).hexdigest()

    def portable(self, text: str) -> str:
        """Removes the place of the clone from a path or a flag."""
        if text.startswith("-D"):
            return text.replace(str(self.build), "<build>").replace(str(self.root), "<root>")
        path = pathlib.PurePath(text.removeprefix("-I"))
        for folder, label in ((self.build, "<build>"), (self.root, "<root>")):
            if path.is_relative_to(folder):
                return f"{label}/{path.relative_to(folder)}"
        return text

    def unchanged(self, names: list[str]) -> list[str]:
        """Returns the files whose keys are still true. Someone may edit a file while clang-tidy runs."""
        inputs = {name: self.includes[name].union(self.common) for name in names if name in self.keys}
        edited = {path for path in set().union(*inputs.values()) if digest(path) != self.digests[path]}
        return [name for name, paths in inputs.items() if paths.isdisjoint(edited)]
