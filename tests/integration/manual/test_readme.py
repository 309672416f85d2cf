"""Runs the example of README.md against three members. This is the cluster test of ./test --quick."""

import os
import re
import subprocess

from harness import Cluster
from harness.api import SOURCE_ROOT
from harness.cluster import free_port
from harness.pages import contains, read_steps


def test_the_example_prints_what_the_readme_shows(cli, server, tmp_path):
    (tmp_path / "build").mkdir()
    (tmp_path / "build" / "cairn").symlink_to(os.path.abspath(cli))
    steps = [step for step in read_steps((SOURCE_ROOT / "README.md").read_text()) if step.section == "Try it"]
    # The first member of ./run has these ports.
    ports = {usual: str(free_port()) for usual in ("8500", "8600")}
    with Cluster(server, start=False) as cluster:
        cluster.members[0].set_flags(
            listen_consul_urls=f"http://127.0.0.1:{ports['8500']}",
            listen_dns_urls=f"dns://127.0.0.1:{ports['8600']}",
        )
        cluster.start()
        script = re.sub("|".join(ports), lambda usual: ports[usual[0]], "\n".join(step.text for step in steps))
        output = subprocess.check_output(
            ["timeout", "60", "bash", "-euo", "pipefail", "-c", script],
            cwd=tmp_path,
            env={**os.environ, "CAIRN_ENDPOINTS": cluster.endpoints[0]},
            text=True,
        )
    assert all(step.expected for step in steps)
    assert contains(output, [line for step in steps for line in step.expected]), output
