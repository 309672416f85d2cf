"""Runs the commands that ./run --gossip suggests, and those of docs/guides/gossip.md."""

import pathlib
import re
import shutil
import subprocess

from harness.api import SOURCE_ROOT
from harness.pages import contains, read_steps
from harness.waiting import wait_until

PATIENCE = 60
# The ports then lie between those of the other local clusters and those of free_port.
OFFSET = 2100


def test_the_suggested_commands_find_the_service_on_other_agents(cli, tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "deploy").mkdir()
    (tmp_path / "build" / "cairn").symlink_to(pathlib.Path(cli).resolve())
    script = shutil.copy(SOURCE_ROOT / "deploy" / "local-gossip.sh", tmp_path / "deploy")
    output = tmp_path / "output"

    def run(command):
        shell = ["timeout", str(PATIENCE), "bash", "-c", command]
        return subprocess.run(shell, cwd=tmp_path, capture_output=True, text=True, check=True).stdout

    with output.open("w") as file:
        agents = subprocess.Popen([script, "--port-offset", str(OFFSET)], stdout=file, stderr=file)
    try:
        wait_until(lambda: " SRV" in output.read_text() or agents.poll() is not None, PATIENCE, "./run --gossip")
        assert agents.poll() is None, output.read_text()
        register, members, discover, dig = output.read_text().partition("another terminal:\n")[2].splitlines()
        run(register)
        wait_until(lambda: run(members).count("alive") == 3, PATIENCE, "three agents")
        wait_until(lambda: "10.0.0.7:8080" in run(discover), PATIENCE, "the address by HTTP")
        wait_until(lambda: " 8080 " in run(dig), PATIENCE, "the port by DNS")

        page = (SOURCE_ROOT / "docs/guides/gossip.md").read_text()
        page = page.replace("web", "shop").replace("10.0.0.7", "10.0.0.8")
        for step in read_steps(re.sub(r"\b(738|8[56]0)\d\b", lambda port: str(int(port[0]) + OFFSET), page)):
            assert contains(printed := run(step.text), step.expected), printed
    finally:
        agents.terminate()
        assert agents.wait(PATIENCE) == 0
    assert [log.read_text().count("agent stopped") for log in tmp_path.glob("data/*/*.log")] == [1, 1, 1]
