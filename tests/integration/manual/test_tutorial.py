"""Runs the commands of docs/guides/tutorial.md in order, against the cluster that ./run starts.

The page's ports move by an offset, so that the test leaves a developer's own cluster alone.
"""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest
from harness.api import SOURCE_ROOT
from harness.cluster import claim_port
from harness.pages import contains, read_steps
from harness.waiting import wait_until

PATIENCE = 120
USUAL_PORTS = (2379, 2380, 22379, 22380, 32379, 32380, 2181, 8080, 8500, 8600, 8761, 8888)
OFFSET = next(offset for offset in range(110, 400, 2) if all(claim_port(port + offset) for port in USUAL_PORTS))


def moved(page):
    page = re.sub(r"\b(2379|22379|32379|8600|(?<=127\.0\.0\.1:)8080)\b", lambda port: str(int(port[0]) + OFFSET), page)
    return page.replace("data/3-members/", f"data/3-members-{OFFSET}/")


@pytest.fixture
def clone(cli, server, own_ports, tmp_path):
    """A folder in which the last step of ./run is running."""
    (tmp_path / "build").mkdir()
    (tmp_path / "deploy").mkdir()
    (tmp_path / "build" / "cairn").symlink_to(pathlib.Path(cli).resolve())
    (tmp_path / "build" / "cairnd").symlink_to(pathlib.Path(server).resolve())
    script = shutil.copy(SOURCE_ROOT / "deploy" / "local-cluster.sh", tmp_path / "deploy")
    output = tmp_path / "output"
    with output.open("w") as file:
        cluster = subprocess.Popen([script, "--port-offset", str(OFFSET)], stdout=file, stderr=file)
    try:
        wait_until(lambda: "Try, in" in output.read_text() or cluster.poll() is not None, PATIENCE, "the cluster")
        assert cluster.poll() is None and "is taken" not in output.read_text(), output.read_text()
        yield tmp_path
    finally:
        cluster.terminate()
        cluster.wait(PATIENCE)
        print(output.read_text())


@pytest.fixture
def environment(clone):
    """The variables of the reader's terminal. After a failure, it stops the program that the page has started."""
    variables = {"PATH": os.environ["PATH"], "HOME": str(clone), "LANG": "C.UTF-8"}
    yield variables
    with contextlib.suppress(KeyError, ProcessLookupError):
        os.kill(int(variables["PROGRAM"]), signal.SIGKILL)


def test_every_command_prints_what_the_tutorial_shows(clone, environment):
    steps = read_steps(moved((SOURCE_ROOT / "docs/guides/tutorial.md").read_text()))
    assert len(steps) >= 8 and all(step.expected for step in steps)
    for step in steps:
        done = subprocess.run(
            ["timeout", str(PATIENCE), "bash", "-euo", "pipefail", "-c", step.text + "\nenv -0 > variables"],
            cwd=clone,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        where = f"docs/guides/tutorial.md:{step.line}\n$ {step.text}\n{done.stdout}"
        assert done.returncode == 0, f"{where}ended with {done.returncode}"
        assert contains(done.stdout, step.expected), f"{where}lacks {step.expected}"
        # The reader's terminal keeps its exported variables.
        environment.update(each.split("=", 1) for each in (clone / "variables").read_text().split("\0")[:-1])
    del environment["PROGRAM"]
    assert "rollback" not in done.stdout, "the last doctor advises against the good release"
