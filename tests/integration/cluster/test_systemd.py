"""The programs under the shipped systemd units: their system calls are allowed, and SIGHUP does not end them."""

import functools
import pathlib
import re
import shutil
import signal
import socket
import subprocess

import pytest
from harness import Cluster, wait_until
from harness.agent import Agent
from harness.logins import SECONDS, as_root, client_of, own_settings, set_up

DEPLOY = pathlib.Path(__file__).resolve().parents[3] / "deploy"

needs_tools = pytest.mark.skipif(
    not (shutil.which("systemd-analyze") and shutil.which("strace")), reason="needs systemd-analyze and strace"
)


@pytest.fixture(autouse=True)
def without_outside_settings(tmp_path):
    with own_settings(tmp_path):
        yield


def values_of(unit, setting):
    return re.findall(rf"^{setting}=(.*)$", (DEPLOY / unit).read_text(), flags=re.MULTILINE)


@functools.cache
def calls_in(name):
    """Expands a set such as @resources."""
    if not name.startswith("@"):
        return frozenset([name])
    listed = subprocess.run(["systemd-analyze", "syscall-filter", name], check=True, capture_output=True, text=True)
    members = re.findall(r"^ +([@\w-]+)$", listed.stdout, flags=re.MULTILINE)
    return frozenset().union(*map(calls_in, members))


def allowed_calls(unit):
    allowed = set()
    for value in values_of(unit, "SystemCallFilter"):
        named = set().union(*map(calls_in, value.removeprefix("~").split()))
        allowed = allowed - named if value.startswith("~") else allowed | named
    return allowed


def finished_trace(path, pid):
    """strace writes its last line after the program has ended."""
    wait_until(lambda: re.search(rf"^{pid} +\+\+\+ exited", path.read_text(), flags=re.MULTILINE), SECONDS, "strace")
    return path.read_text()


def forbidden_families(unit, trace):
    (allowed,) = values_of(unit, "RestrictAddressFamilies")
    return set(re.findall(r" socket\((AF_\w+)", trace)) - set(allowed.split())


@needs_tools
def test_the_unit_allows_every_system_call_of_a_member(server, cli, tmp_path):
    with (
        Cluster(server, members=1, flags=["--bcrypt-cost=4"], start=False) as cluster,
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd,
    ):
        member, notify = cluster.members[0], f"{cluster.directory}/notify"
        systemd.bind(notify)
        strace = ["strace", "-D", "-f", "-o", str(tmp_path / "trace"), "-E", f"NOTIFY_SOCKET={notify}"]
        member.command = [*strace, *member.command]
        cluster.start()
        set_up(client_of(cli, cluster))
        as_root(client_of(cli, cluster))("snapshot", "save", tmp_path / "backup")
        assert member.terminate() == 0
        trace = finished_trace(tmp_path / "trace", member.pid)
    calls = set(re.findall(r"^\d+ +(\w+)\(", trace, flags=re.MULTILINE))
    assert "setpriority" in calls
    assert "socket(AF_UNIX" in trace
    assert calls - allowed_calls("cairnd.service") == set()
    assert forbidden_families("cairnd.service", trace) == set()


@needs_tools
def test_the_unit_allows_every_socket_of_an_agent(server, cli, tmp_path):
    traced = tmp_path / "cairn"
    traced.write_text(f'#!/bin/sh\nexec strace -D -f -e trace=socket -o {tmp_path}/trace {cli} "$@"\n')
    traced.chmod(0o700)
    with Cluster(server, members=1) as cluster:
        agent = Agent(str(traced), [cluster.endpoints[0].replace("127.0.0.1", "localhost")])
        try:
            agent.write("services:\n  - {service: web, id: a, address: '127.0.0.1:80'}\nwatch: [web]\n")
            agent.file.write_text(agent.file.read_text() + "mdns: {interface: none-such}\n")
            agent.start()
            wait_until(lambda: agent.ids("web") == ["a"], SECONDS, "the agent to register its service")
            assert agent.stop() == 0
            trace = finished_trace(tmp_path / "trace", agent.process.pid)
        finally:
            agent.close()
    assert "socket(AF_INET" in trace
    assert "socket(AF_NETLINK" in trace
    assert forbidden_families("cairn-agent.service", trace) == set()


def has_sighup_in(process, mask):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(rf"^{mask}:\s*(\w+)", status, flags=re.MULTILINE)[1], 16) >> (signal.SIGHUP - 1) & 1


def test_sighup_does_not_end_a_member_without_tls(server, cli):
    with Cluster(server, members=1) as cluster:
        member = cluster.members[0]
        for _ in range(2):
            member.process.send_signal(signal.SIGHUP)
            wait_until(lambda: not has_sighup_in(member.process, "ShdPnd"), SECONDS, "the member to take the signal")
            client_of(cli, cluster)("put", "key", "value")

        # The signals go on while the member stops.
        def has_ended():
            member.process.send_signal(signal.SIGHUP)
            return not member.running

        member.process.terminate()
        wait_until(has_ended, SECONDS, "the member to stop", every=0.0005)
        assert member.process.returncode == 0


def test_sighup_during_the_start_does_not_end_an_agent(server, cli):
    with Cluster(server, members=1) as cluster:
        agent = Agent(cli, cluster.endpoints)
        try:
            agent.write("watch: [web]\n")
            command = [cli, "agent", "--config", agent.file, "--endpoints", cluster.endpoints[0]]
            agent.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            with agent.process.stdout as log:
                assert "agent started" not in log.readline()
                agent.process.send_signal(signal.SIGHUP)
                assert any("configuration reloaded" in line for line in log)
                assert agent.stop() == 0
        finally:
            agent.close()
