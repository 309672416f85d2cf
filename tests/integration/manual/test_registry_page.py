"""The commands of the registry's pages, run as they stand, in order, against three members."""

import os
import pathlib
import subprocess

import pytest
from harness.api import SOURCE_ROOT
from harness.pages import contains, read_steps


@pytest.mark.parametrize(("page", "fewest_steps"), [("registry.md", 4), ("health-checks.md", 2), ("service-history.md", 3)])
def test_every_command_of_the_page_does_what_it_says(cli, cluster, tmp_path, page, fewest_steps):
    (tmp_path / "cairn").symlink_to(pathlib.Path(cli).resolve())
    environment = {**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}", "CAIRN_ENDPOINTS": ",".join(cluster.endpoints)}
    steps = read_steps((SOURCE_ROOT / "docs/guides" / page).read_text())
    assert len(steps) >= fewest_steps
    for step in steps:
        ended = subprocess.run(["bash", "-euo", "pipefail", "-c", step.text], env=environment, stdin=subprocess.DEVNULL,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
        where = f"docs/guides/{page}:{step.line}\n$ {step.text}\n{ended.stdout}"
        assert ended.returncode == 0, f"{where}ended with {ended.returncode}"
        assert contains(ended.stdout, step.expected), f"{where}does not contain\n" + "\n".join(step.expected)
        print(where)
