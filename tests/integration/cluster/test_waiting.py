"""A command that waits for the cluster says so on a terminal, and only there."""

import os
import pty
import subprocess

import pytest
from harness import Cluster
from harness.logins import SECONDS


@pytest.mark.parametrize("words", [["status"], ["watch", "key"], ["service", "watch", "web"]])
def test_a_frozen_member_leaves_no_command_silent(server, cli, words):
    with Cluster(server, members=1) as cluster:
        cluster.members[0].pause()
        screen, terminal = pty.openpty()
        command = [cli, "--endpoints", cluster.endpoints[0], "--timeout", f"{SECONDS}s", *words]
        with open(screen, "rb", buffering=0) as shown, subprocess.Popen(command, stderr=terminal) as process:
            os.close(terminal)
            first = shown.read(4096)
            while first == b"\r\x1b[K":
                first += shown.read(4096)
            process.kill()
        cluster.members[0].resume()
        assert b"waiting for the cluster" in first


def test_a_long_wait_shows_its_time_and_leaves_the_output_alone(server, cli):
    with Cluster(server, members=1) as cluster:
        command = [cli, "--endpoints", cluster.endpoints[0], "--timeout", f"{SECONDS}s"]
        subprocess.run([*command, "put", "key", "value"], check=True, capture_output=True)
        command += ["get", "--value-only", "key"]
        screen, terminal = pty.openpty()
        cluster.members[0].pause()
        with (
            open(screen, "rb", buffering=0) as shown,
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as in_script,
            subprocess.Popen(command, stdout=subprocess.PIPE, stderr=terminal) as at_terminal,
        ):
            os.close(terminal)
            text = b""
            while b"waiting for the cluster: 2 s" not in text:
                text += shown.read(4096)
            cluster.members[0].resume()
            assert at_terminal.communicate()[0] == b"value\n"
            assert in_script.communicate() == (b"value\n", b"")
            assert shown.read(4096).endswith(b"\r\x1b[K")
