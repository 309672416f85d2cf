"""Runs clang-tidy on the files that have no recorded pass."""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import tempfile
import time

import lint_cache
import tidy_json
import tidy_units
from tidy_inputs import TIDY, Inputs, real_path
from tidy_units import Unit

Result = subprocess.CompletedProcess[str]
COMPILE_ERROR = re.compile(r"^.*\[clang-diagnostic-error\]$", re.MULTILINE)
LOCATION = re.compile(r"^(.+?):\d+:\d+: (error|note): ", re.MULTILINE)


class Checker:
    def __init__(self, files: list[str], root: pathlib.Path, inputs: Inputs, passes: lint_cache.Passes) -> None:
        self.root = root
        self.inputs = inputs
        self.passes = passes
        self.options = ["--quiet", "--warnings-as-errors=*", f"--config-file={root}/.clang-tidy"]
        # A source can cause a finding in a header's template, so the filter also has the headers that have passed.
        self.options.append(f"--header-filter=^{re.escape(str(root))}/({'|'.join(map(re.escape, files))})$")

    def run(self, unit: Unit, names: list[str]) -> Result:
        started = time.monotonic()
        with tempfile.TemporaryDirectory() as folder:
            source = pathlib.Path(folder, "unit.cc")
            source.write_text("".join(f'#include "{name}"  // NOLINT(bugprone-suspicious-include)\n' for name in names))
            # Some checks treat the main file differently. The whole unit decides, so that the cache has no influence.
            main = self.root / names[0] if len(unit.files) == 1 else source
            command = [TIDY, *self.options, str(main), "--", "-x", "c++", *unit.flags]
            done = subprocess.run(command, cwd=self.root, capture_output=True, text=True, errors="replace", check=False)
            if done.returncode in (0, 1) and not COMPILE_ERROR.search(done.stdout):
                found = tidy_json.findings(main, unit.flags, names, self.root)
                done.stdout += found
                done.returncode |= bool(found)
        print(f"{unit.name}: {len(names)} of {len(unit.files)} files in {time.monotonic() - started:.0f} s", flush=True)
        return done

    def without_findings(self, names: list[str], done: Result) -> list[str]:
        """Returns the files of a failed run that include no file with a finding or with a finding's note."""
        locations = [(real_path(self.root / path), kind) for path, kind in LOCATION.findall(done.stdout)]
        if done.returncode != 1 or not locations or COMPILE_ERROR.search(done.stdout):
            return []
        includes = {name: self.inputs.includes.get(name, set()) for name in names}
        if not {path for path, kind in locations if kind == "error"} <= set().union(*includes.values()):
            return []
        return [name for name in names if all(path not in includes[name] for path, _ in locations)]

    def conclude(self, names: list[str], done: Result) -> bool:
        """Prints the findings and records the passes. Returns true if there is no finding."""
        if done.returncode:
            print(done.stdout + done.stderr, flush=True)
            names = self.without_findings(names, done)
        self.passes.add(self.inputs.keys[name] for name in self.inputs.unchanged(names))
        return done.returncode == 0

    def check(self, unit: Unit, stale: list[str]) -> bool:
        names = stale
        done = self.run(unit, names)
        if COMPILE_ERROR.search(done.stdout) and names != unit.files:
            # A file may rely on an include of an earlier file. It would then pass with a cold cache.
            print("These files do not compile alone, so their whole unit is checked, which is slow.")
            print(*COMPILE_ERROR.findall(done.stdout), sep="\n")
            names = unit.files
            done = self.run(unit, names)
        if COMPILE_ERROR.search(done.stdout) and len(unit.folders) > 1:
            print("These folders are checked one by one, which is slow. Two files may have equal local names.")
            print(*COMPILE_ERROR.findall(done.stdout), sep="\n")
            parts = [part for part in unit.folders if set(part) & set(stale)]
            verdicts = [self.conclude(part, self.run(unit, part)) for part in parts]
            return all(verdicts)
        return self.conclude(names, done)


def affected(files: list[str], changed: set[str], inputs: Inputs) -> list[str]:
    """Returns the files that have changed or include a changed file, which may be generated from a changed .proto."""
    paths = {real_path(inputs.root / name) for name in changed}
    for stem in (name.removesuffix(".proto") for name in changed if name.endswith(".proto")):
        paths.add(real_path(inputs.build / f"{stem}.pb.h"))
    return [name for name in files if name not in inputs.includes or inputs.includes[name] & paths]


def check(files: list[str], changed: set[str] | None, root: pathlib.Path, build: pathlib.Path, with_users: bool) -> int:
    """Checks all files, or only the changed ones and perhaps those that include them. Returns the exit code."""
    units = tidy_units.units(files, root, build)
    inputs = Inputs(units, root, build)
    passes = lint_cache.Passes(lint_cache.folder("clang-tidy", build))
    wanted = files
    if changed is not None:
        wanted = affected(files, changed, inputs) if with_users else [name for name in files if name in changed]
    stale = [name for name in wanted if name not in inputs.keys or not passes.use(inputs.keys[name])]
    print(f"{len(wanted) - len(stale)} files have passed before.")
    print(f"clang-tidy checks {len(stale)} files: {' '.join(stale)}", flush=True)

    checker = Checker(files, root, inputs, passes)
    jobs = [(unit, names) for unit in units if (names := [name for name in unit.files if name in stale])]
    jobs.sort(key=lambda job: -len(job[1]))
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        verdicts = list(pool.map(lambda job: checker.check(*job), jobs))
    passes.trim()
    return 0 if all(verdicts) else 1
