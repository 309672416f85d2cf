"""Groups C++ files into the units that clang-tidy checks, with the flags of a configured build."""

import dataclasses
import itertools
import json
import os
import pathlib
import re
import shlex

AREAS = ["server/api/", "server/services/", "server/", "client/", "tests/", "benchmarks/"]
Flag = tuple[str, ...]


@dataclasses.dataclass
class Unit:
    """Files that are checked as one source, because the system's headers take most of clang-tidy's time."""

    name: str
    flags: list[str]
    files: list[str]

    @property
    def folders(self) -> list[list[str]]:
        """Returns the files of each folder."""
        folders: dict[str, list[str]] = {}
        for name in self.files:
            folders.setdefault(os.path.dirname(name), []).append(name)
        return list(folders.values())


def language_flags(command: str) -> list[Flag]:
    """Returns the flags that decide what the source means. The other flags are for GCC or for code generation."""
    words = iter(shlex.split(command))
    flags: list[Flag] = []
    for word in words:
        if word == "-isystem":
            flags.append((word, next(words)))
        elif word.startswith(("-D", "-U", "-I", "-std=", "-pthread")):
            flags.append((word,))
    return flags


def commands_by_source(root: pathlib.Path, build: pathlib.Path) -> dict[str, str]:
    """Returns the first compile command of each source. The files of a unity build share its command."""
    commands: dict[str, str] = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        path = pathlib.Path(entry["file"]).resolve()
        if path.parent.name == "Unity":
            names = re.findall(r'#include "(?:isolated/)?(.*)"', path.read_text())
        else:
            names = [os.path.relpath(path, root)]
        for name in names:
            commands.setdefault(name, entry["command"])
    return commands


def units(files: list[str], root: pathlib.Path, build: pathlib.Path) -> list[Unit]:
    """Returns one unit for each area, and one for each target with a main function."""
    commands = commands_by_source(root, build)
    sources = sorted(commands)
    targets: dict[str, list[str]] = {}
    flags: dict[str, list[Flag]] = {}
    for name in files:
        # A header takes the command of its source file, or else that of the closest source file.
        source = str(pathlib.Path(name).with_suffix(".cc"))
        if source not in commands:
            shared = [len(os.path.commonprefix([source, other])) for other in sources]
            source = sources[shared.index(max(shared))]
        target = re.findall(r"-o \S*CMakeFiles/(\S+?)\.dir/", commands[source])[0]
        if target not in targets:
            flags[target] = language_flags(commands[source])
        targets.setdefault(target, []).append(name)

    groups: dict[str, dict[str, list[str]]] = {}
    for target, names in targets.items():
        has_main = any(re.search(rb"^int main\(", (root / name).read_bytes(), re.MULTILINE) for name in names)
        for name in names:
            area = next((area for area in AREAS if name.startswith(area)), "rest")
            groups.setdefault(target if has_main else area, {}).setdefault(target, []).append(name)

    def merged_flags(group: dict[str, list[str]]) -> list[str]:
        return [word for flag in dict.fromkeys(flag for target in group for flag in flags[target]) for word in flag]

    return [Unit(name, merged_flags(group), [*itertools.chain(*group.values())]) for name, group in groups.items()]
