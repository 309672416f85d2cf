"""Short runs of the clients for Go, Node and C."""

import pathlib
import shutil
import subprocess

import pytest
from harness import build_go, node
from harness import zookeeper as zk
from zookeeper_programs import SECONDS, SOURCES

C_CLIENT = pathlib.Path("/usr/lib/zookeeper/bin/cli_mt")


def test_go_zookeeper(cluster, build_directory):
    """This client omits the last byte of the connect frame."""
    binary = build_directory / "go_zookeeper"
    build_go(SOURCES / "go", binary)
    output = node.run([binary, *cluster.hosts.split(",")], build_directory)
    assert output.splitlines() == ["holders: 1", "EventNodeChildrenChanged /go/lock", "from Go 1"]


def test_node_zookeeper_client(cluster, tmp_path):
    shutil.copytree(SOURCES / "node", tmp_path, dirs_exist_ok=True)
    node.install_packages(tmp_path)
    output = node.run(["node", "client.js", cluster.hosts], tmp_path)
    assert output.splitlines() == ["NODE_CHILDREN_CHANGED /node/queue", "n-0000000000", "from Node"]


@pytest.mark.skipif(not C_CLIENT.exists(), reason="this test needs Debian's package zookeeper-bin")
def test_the_c_client(cluster):
    def run(command):
        arguments = [C_CLIENT, "--host", cluster.members[0].zookeeper, "--cmd", command]
        done = subprocess.run(arguments, input="", capture_output=True, text=True, timeout=SECONDS, check=True)
        return done.stdout + done.stderr

    run("create /c")
    run("set /c written-in-c")
    assert "written-in-c" in run("get /c")
    assert "\tzookeeper\n" in run("ls /")
    with cluster.session() as client:
        assert client.do(zk.get("/c"))[0] == b"written-in-c"
