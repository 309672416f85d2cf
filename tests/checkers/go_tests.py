"""Builds the Go tests of this folder."""

import os
import pathlib
import subprocess

import pytest
from harness import find_build_directory
from harness.time_limit import untimed
from reference.build import missing_go

HERE = pathlib.Path(__file__).resolve().parent


@untimed()
def go(*arguments):
    environment = {**os.environ, "GOTOOLCHAIN": "local", "GOFLAGS": "-mod=readonly -buildvcs=false"}
    done = subprocess.run(["go", *arguments], cwd=HERE, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"go {' '.join(arguments)} failed:\n{done.stdout}{done.stderr}"
    return done.stdout


def build(package):
    """Returns the test program of a subfolder. The first build downloads the modules, and takes minutes."""
    if problem := missing_go(HERE):
        pytest.skip(f"This test is skipped, because {problem}.", allow_module_level=True)
    program = find_build_directory().resolve() / "checkers" / package
    go("test", "-c", "-vet=all", "-o", str(program), f"./{package}")
    return program
