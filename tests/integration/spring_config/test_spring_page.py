"""Runs the commands of docs/protocols/spring-config.md in their order."""

import os
import pathlib
import subprocess

from harness.api import SOURCE_ROOT
from harness.pages import contains, read_steps


def test_every_command_of_the_page_prints_what_the_page_shows(one_member, cli, tmp_path):
    member = one_member.members[0]
    (tmp_path / "cairn").symlink_to(pathlib.Path(cli).resolve())
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "CAIRN_ENDPOINTS": member.endpoint}
    page = (SOURCE_ROOT / "docs/protocols/spring-config.md").read_text()
    steps = read_steps(page.replace("127.0.0.1:8888", member.ports["spring-config"]))
    assert len(steps) >= 4
    for step in steps:
        command = ["bash", "-euo", "pipefail", "-c", step.text]
        done = subprocess.run(
            command, env=environment, cwd=tmp_path, input="", capture_output=True, text=True, timeout=120, check=False
        )
        assert done.returncode == 0 and contains(done.stdout, step.expected), (step.line, done)
