"""The program and the commands of docs/protocols/xds.md run as they stand."""

import json
import os
import pathlib
import re
import subprocess

import pytest
from harness import Cluster
from harness.api import SOURCE_ROOT
from harness.logins import own_settings
from harness.pages import contains, read_steps
from harness.tls import TlsCluster, enable_auth
from harness.xds import grpc_python

PAGE = (SOURCE_ROOT / "docs/protocols/xds.md").read_text()


@pytest.fixture
def run_step(cli, tmp_path):
    (tmp_path / "cairn").symlink_to(pathlib.Path(cli).resolve())
    (tmp_path / "hello.py").write_text(re.search(r"```python\n(.*?)```", PAGE, re.DOTALL).group(1))

    def run(step, cluster, **variables):
        variables["PATH"] = f"{tmp_path}:{grpc_python().parent}:{os.environ['PATH']}"
        variables["CAIRN_ENDPOINTS"] = ",".join(cluster.endpoints)
        ended = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", step.text],
            cwd=tmp_path,
            env={**os.environ, **variables},
            input="",
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        assert ended.returncode == 0 and contains(ended.stdout, step.expected), f"line {step.line}\n{ended}"

    with own_settings(tmp_path):
        yield run


def test_every_command_of_the_page_works(run_step, server, tmp_path):
    steps = read_steps(PAGE)
    assert steps[0].expected == ["hello world"]
    with Cluster(server, members=1) as cluster:
        for step in steps:
            run_step(step, cluster)
    assert "static_resources" in json.loads((tmp_path / "envoy.json").read_text())


def test_the_program_logs_in_by_certificate_to_a_list_of_members(run_step, server):
    with TlsCluster(server) as cluster:
        enable_auth(cluster.endpoints[0], cluster.credentials())
        files = {"CAIRN_CACERT": cluster.trusted, "CAIRN_CERT": cluster.root.cert, "CAIRN_KEY": cluster.root.key}
        # A program that starts takes the first member that answers.
        cluster.lead_from(1)
        cluster.members[0].kill()
        run_step(read_steps(PAGE)[0], cluster, **files)
