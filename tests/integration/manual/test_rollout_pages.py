"""The commands of the pages on rollouts, git and troubleshooting run as they stand."""

import contextlib
import os
import pathlib
import signal
import subprocess

import pytest
from harness.api import SOURCE_ROOT
from harness.pages import contains, read_steps


@pytest.mark.parametrize("page", ["rollouts.md", "git.md", "not-listed.md", "not-arrived.md"])
def test_every_command_prints_what_the_page_shows(cli, cluster, tmp_path, page):
    (tmp_path / "cairn").symlink_to(pathlib.Path(cli).resolve())
    variables = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "CAIRN_ENDPOINTS": ",".join(cluster.endpoints)}
    variables["GIT_CONFIG_GLOBAL"] = os.devnull
    steps = read_steps((SOURCE_ROOT / "docs/guides" / page).read_text())
    assert len(steps) >= 3
    with contextlib.ExitStack() as stack:
        for step in steps:
            # The clients of the first step live on, so they must not hold a pipe.
            with (tmp_path / "printed").open("w") as output:
                shell = subprocess.Popen(
                    ["bash", "-euo", "pipefail", "-c", step.text],
                    env=os.environ | variables,
                    cwd=tmp_path,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                    start_new_session=True,
                )
            stack.callback(kill_group, shell.pid)
            code, printed = shell.wait(180), (tmp_path / "printed").read_text()
            assert code == 0 and contains(printed, step.expected), f"{page}:{step.line}\n{printed}"


def kill_group(pid):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(pid, signal.SIGKILL)
