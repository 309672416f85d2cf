"""Packs client/node and installs it as a user does. Nothing is written into the source tree."""

import json
import shutil
import subprocess

from .api import SOURCE_ROOT
from .cache import LEFTOVERS
from .time_limit import untimed

NPM_FLAGS = ["--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline"]
SOURCES = ("client/node", "proto")
LIBRARY = "checkout/client/node"


def run(command, directory, timeout=600, **options):
    done = subprocess.run(
        command, cwd=directory, capture_output=True, text=True, timeout=timeout, check=False, **options
    )
    assert done.returncode == 0, f"{command} ended with {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


@untimed()
def build(command, directory):
    """Runs a command that downloads or compiles, without a time limit."""
    return run(command, directory, timeout=None)


def install_packages(directory):
    """Installs what the folder's package-lock.json names."""
    build(["npm", "ci", *NPM_FLAGS], directory)


def copy_library(directory):
    """Copies the library below `directory`, installs its tools, and returns the copy."""
    shutil.rmtree(directory / "checkout", ignore_errors=True)
    for name in SOURCES:
        ignored = shutil.ignore_patterns(*LEFTOVERS)
        shutil.copytree(SOURCE_ROOT / name, directory / "checkout" / name, ignore=ignored)
    library = directory / LIBRARY
    install_packages(library)
    return library


def install_library(directory):
    """Makes `directory` a project that has installed the file of `npm pack`. Returns the copy that was packed."""
    library = copy_library(directory)
    packed = library / build(["npm", "pack", "--silent"], library).split()[-1]
    locked = json.loads((library / "package-lock.json").read_text())["packages"]
    pinned = [f"{name}@{locked[f'node_modules/{name}']['version']}" for name in ("@grpc/grpc-js", "@types/node")]
    shutil.rmtree(directory / "node_modules", ignore_errors=True)
    (directory / "package.json").write_text('{"private": true}')
    build(["npm", "install", "--no-package-lock", *NPM_FLAGS, packed, *pinned], directory)
    return library


def lint(library, *files):
    """Runs Biome over a copy of the library and over further files."""
    for file in files:
        shutil.copy(file, library)
    run(["npm", "run", "lint", "--", "--colors=off"], library)


def compile_strictly(library, directory, *files):
    """Type-checks programs in `directory` against the packages installed there, and compiles them into its out/."""
    flags = ["--strict", "--allowJs", "--checkJs", "--module", "node16", "--target", "es2022", "--lib", "es2022"]
    flags += ["--skipDefaultLibCheck", "--types", "node", "--outDir", "out"]
    build([library / "node_modules/.bin/tsc", *flags, *files], directory)
