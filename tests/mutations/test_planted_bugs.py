"""Each planted bug must fail its scripted test, or else one seed within the simulator's budget."""

import os
import pathlib
import subprocess
import tomllib

import pytest

HERE = pathlib.Path(__file__).resolve().parent
BUILD = pathlib.Path(os.environ.get("CAIRN_BUILD_DIR", HERE.parents[1] / "build"))
BUGS = tomllib.loads((HERE / "mutations.toml").read_text())["mutation"]


def run(*command, **variables):
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)
    print(done.stdout + done.stderr)
    return done


@pytest.mark.parametrize("bug", [bug for bug in BUGS if "script" in bug], ids=lambda bug: bug["name"])
def test_its_script_finds(bug):
    command = [BUILD / "tests/scripts_mutated", f"--gtest_filter={bug['script']}"]
    assert run(*command).returncode == 0
    planted = run(*command, CAIRN_PLANTED_BUG=bug["name"])
    assert planted.returncode != 0 and "[ RUN      ]" in planted.stdout


@pytest.mark.parametrize("name", [bug["name"] for bug in BUGS if "script" not in bug and "fault" not in bug])
def test_a_seed_finds(name):
    assert run(BUILD / "simulate_mutated", "--mutation", name).returncode == 0
