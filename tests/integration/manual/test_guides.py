"""The commands of the guides on rights, quotas, limits and protections, as root of a secured cluster."""

import os
import pathlib

from harness.api import SOURCE_ROOT
from harness.auth import password_of, secured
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
        for page in ("rights.md", "quotas.md", "limits.md", "protection.md"):
            steps = read_steps((SOURCE_ROOT / "docs" / page).read_text())
            assert steps and all(step.expected for step in steps)
            for step in steps:
                printed = shell(f"exec 2>&1\n{step.text}")
                assert contains(printed, step.expected), f"docs/{page}:{step.line}\n{printed}"
