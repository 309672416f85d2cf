"""The program of docs/protocols/zookeeper.md."""

import re
import subprocess
import sys

from harness import zookeeper as zk
from harness.api import SOURCE_ROOT


def test_the_program_of_the_page_prints_what_the_page_says(server):
    page = (SOURCE_ROOT / "docs/protocols/zookeeper.md").read_text()
    program, expected = (re.search(rf"```{kind}\n(.*?)```", page, re.DOTALL)[1] for kind in ("python", "text"))
    with zk.ZooKeeperCluster(server) as cluster:
        command = [sys.executable, "-c", program.replace("127.0.0.1:2181", cluster.hosts)]
        assert subprocess.check_output(command, text=True, timeout=zk.PATIENCE) == expected
