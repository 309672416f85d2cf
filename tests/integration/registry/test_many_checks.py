"""More instances fall silent at once than a member has places for checks."""

import contextlib
import os
import resource
import socket

import pytest
from harness import prometheus, wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster
from harness.consul import ConsulApi
from harness.logins import Cairn

SILENT = 1500


@pytest.fixture
def black_hole():
    """The port of a listener whose full queue drops the packets of further connections."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        yield full.getsockname()[1]


def register_silent(cluster, port, timeout_ms, services=50):
    check = {"id": "open", "tcp": {}, "port": port, "interval_ms": timeout_ms, "timeout_ms": timeout_ms}
    for first in range(0, SILENT, 500):
        instances = [
            {"service": f"s{number % services}", "id": str(number), "address": "127.0.0.1", "checks": [check]}
            for number in range(first, first + 500)
        ]
        cluster.root.Registry.Register(instances=instances)


def metric(member, name):
    return sum(prometheus.parse(ConsulApi(member.endpoint).ask("GET", "metrics", base="/").text)[name].values())


def open_files(member):
    return len(os.listdir(f"/proc/{member.pid}/fd"))


def limit_files(member, count):
    resource.prlimit(member.pid, resource.RLIMIT_NOFILE, (count, count))


def test_all_silent_checks_wait_together(server, cli, black_hole):
    if resource.getrlimit(resource.RLIMIT_NOFILE)[1] < 4096:
        pytest.skip("this test needs 4,096 open files")
    with AuthCluster(server) as cluster:
        register_silent(cluster, black_hole, 60_000)
        wait_until(lambda: open_files(cluster.members[0]) > SILENT, PATIENCE_SECONDS, "a socket for each check")
        assert "health checks" not in Cairn(cli, "--endpoints", cluster.endpoints[0])("doctor", code=None)


def test_clients_get_the_descriptors_of_checks(server, black_hole):
    with AuthCluster(server) as cluster, contextlib.ExitStack() as stack:
        member = cluster.members[0]
        limit_files(member, 2024)  # 1,012 for clients
        register_silent(cluster, black_hole, 60_000)
        wait_until(lambda: open_files(member) > 700, PATIENCE_SECONDS, "the checks to borrow descriptors")
        host, _, port = member.endpoint.rpartition(":")
        for _ in range(600):
            client = stack.enter_context(socket.create_connection((host, int(port)), PATIENCE_SECONDS))
            client.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
            assert client.recv(4096).startswith(b"HTTP/1.1 200")
        assert metric(member, "cairn_health_reports_total") == 0, "a check that gave way has not failed"


def test_other_services_are_checked_while_silent_ones_take_all_descriptors(server, black_hole):
    with AuthCluster(server) as cluster, socket.create_server(("127.0.0.1", 0)) as live:
        member = cluster.members[0]
        limit_files(member, 2024)
        register_silent(cluster, black_hole, 60_000, services=1)
        wait_until(lambda: metric(member, "cairn_health_checks_behind_seconds") > 2, PATIENCE_SECONDS, "the queue")
        check = {"id": "open", "tcp": {}, "port": live.getsockname()[1], "interval_ms": 1000}
        instance = {"service": "live", "id": "1", "address": "127.0.0.1", "checks": [check]}
        cluster.root.Registry.Register(instances=[instance])
        wait_until(lambda: metric(member, "cairn_health_check_runs_total") >= 2, PATIENCE_SECONDS, "two runs")
        assert metric(member, "cairn_health_reports_total") == 1, "they came before the first timeout"


def test_a_member_says_how_far_it_is_behind(server, cli, black_hole):
    with AuthCluster(server) as cluster:
        member = cluster.members[0]
        limit_files(member, 1024)
        register_silent(cluster, black_hole, 3000)
        wait_until(lambda: metric(member, "cairn_health_checks_behind_seconds") > 6, 60, "the delay", every=0.2)
        report = Cairn(cli, "--endpoints", member.endpoint)("doctor", code=None)
        assert "starts some of its 1500 health checks up to" in report
        assert "raise its limit on open files" in report
