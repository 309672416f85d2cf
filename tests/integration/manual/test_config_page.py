"""The commands of docs/guides/configuration.md, run as they stand, in order, in an empty directory, against three members."""

import os
import pathlib
import subprocess

from harness.api import SOURCE_ROOT
from harness.pages import contains, read_steps

DOCUMENT = SOURCE_ROOT / "docs/guides/configuration.md"


def test_every_command_of_the_page_does_what_it_says(cli, cluster, tmp_path):
    programs, work = tmp_path / "programs", tmp_path / "work"
    programs.mkdir()
    work.mkdir()
    (programs / "cairn").symlink_to(pathlib.Path(cli).resolve())
    environment = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}", "CAIRN_ENDPOINTS": ",".join(cluster.endpoints)}
    steps = read_steps(DOCUMENT.read_text())
    assert len(steps) >= 8
    for step in steps:
        ended = subprocess.run(["bash", "-euo", "pipefail", "-c", step.text], env=environment, cwd=work,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                               timeout=60, check=False)
        where = f"docs/guides/configuration.md:{step.line}\n$ {step.text}\n{ended.stdout}"
        assert ended.returncode == 0, f"{where}ended with {ended.returncode}"
        assert contains(ended.stdout, step.expected), f"{where}does not contain\n" + "\n".join(step.expected)
        print(where)
