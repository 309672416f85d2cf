"""The commands of the guides on rights, limits, protections and testing a program."""

import os
import pathlib
import socket

from harness.api import SOURCE_ROOT
from harness.auth import password_of, secured
from harness.cluster import free_port
from harness.logins import Cairn, own_settings
from harness.pages import contains, read_steps


def test_the_guides_run_one_after_another(server, cli, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with own_settings(tmp_path), secured(server) as cluster:
        shell = Cairn(
            "bash", "-euc",
            PATH=f"{pathlib.Path(cli).parent}:{pathlib.Path(server).parent}:{os.environ['PATH']}",
            CAIRN_ENDPOINTS=cluster.endpoints[0], CAIRN_USER="root", CAIRN_PASSWORD=password_of("root"),
        )  # fmt: skip
        for page in ("operation/rights.md", "operation/limits.md", "guides/protection.md"):
            steps = read_steps((SOURCE_ROOT / "docs" / page).read_text())
            assert steps and all(step.expected for step in steps)
            for step in steps:
                printed = shell(f"exec 2>&1\n{step.text}")
                assert contains(printed, step.expected), f"docs/{page}:{step.line}\n{printed}"


def test_the_script_for_a_programs_tests_starts_and_stops_a_member(server, cli):
    page = (SOURCE_ROOT / "docs/guides/test-your-program.md").read_text()
    client, peer = free_port(), free_port()
    (step,) = read_steps(page.replace(":12379", f":{client}").replace(":12380", f":{peer}"))
    shell = Cairn("bash", "-euc", PATH=f"{pathlib.Path(cli).parent}:{pathlib.Path(server).parent}:{os.environ['PATH']}")
    assert contains(printed := shell(step.text), step.expected), printed
    with socket.socket() as probe:
        assert probe.connect_ex(("127.0.0.1", client)) != 0
