"""HTTP on the client port: health, version and metrics of real members, and what hostile clients cost there."""

import contextlib
import json
import pathlib
import random
import re
import shutil
import socket
import subprocess
import threading

import grpc
import pytest

from guard import Guard, open_files, open_sockets, resident_bytes
from harness import Cluster, wait_until
from harness.http_versions import http_connection
from harness.prometheus import parse

SEED = 20263
NOSPACE, CORRUPT = 1, 2
ACTIVATE, DEACTIVATE = 1, 2


def get(member, target, method="GET", timeout=10):
    """Status and body."""
    connection = http_connection(member.endpoint, timeout=timeout)
    try:
        connection.request(method, target)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


def scrape(member):
    status, body = get(member, "/metrics")
    assert status == 200
    return parse(body)


def value(samples, name, **labels):
    return samples[name][tuple(sorted(labels.items()))]


@contextlib.contextmanager
def raw(member):
    host, port = member.endpoint.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=60) as connection:
        yield connection


def all_that_comes(connection):
    received = b""
    with contextlib.suppress(ConnectionResetError):
        while piece := connection.recv(1 << 16):
            received += piece
    return received


@pytest.fixture
def member(shared_cluster):
    return shared_cluster.members[0]


def test_a_member_with_a_leader_is_healthy_and_ready(shared_cluster):
    for member in shared_cluster.members:
        assert get(member, "/health") == (200, '{"health":"true","reason":""}')
        assert get(member, "/livez") == (200, "ok\n")
        assert get(member, "/readyz") == (200, "ok\n")
        status, body = get(member, "/readyz?verbose")
        assert status == 200
        assert re.fullmatch(r"(\[\+\]\w+ ok\n){5}ok\n", body), body
        assert get(member, "/readyz/linearizable_read") == (200, "ok\n")


def test_version_is_etcds_with_our_own(member):
    status, body = get(member, "/version")
    assert status == 200
    version = json.loads(body)
    assert re.fullmatch(r"\d+\.\d+\.\d+", version["etcdserver"])
    assert (version["etcdserver"], version["etcdcluster"]) == ("3.7.4", "3.7.0")
    assert version["cairn"]


def test_curl_is_served(member):
    done = subprocess.run(["curl", "-sS", f"http://{member.endpoint}/health"], capture_output=True, text=True, timeout=20)
    assert done.stdout == '{"health":"true","reason":""}', done.stderr


def test_other_paths_and_methods_are_refused_by_name(member):
    assert get(member, "/") == (302, "the console is at /console\n")
    assert get(member, "/unknown")[0] == 404
    assert get(member, "/readyz/unknown")[0] == 404
    assert get(member, "/health", method="POST")[0] == 405
    status, body = get(member, "/health", method="HEAD")
    assert (status, body) == (200, "")


def test_without_a_quorum_the_member_lives_and_is_not_ready(cluster):
    for member in cluster.members[1:]:
        member.kill()
    member = cluster.members[0]
    wait_until(lambda: get(member, "/health")[0] == 503, 20, "the loss of the leader to be noticed")
    status, body = get(member, "/health", timeout=20)
    assert status == 503
    assert json.loads(body)["health"] == "false"
    assert get(member, "/health?serializable=true")[0] == 200
    assert get(member, "/livez")[0] == 200
    status, body = get(member, "/readyz", timeout=20)
    assert status == 503
    assert "[+]serializable_read ok\n" in body
    assert "[-]linearizable_read failed: etcdserver: " in body
    for other in cluster.members[1:]:
        other.start()
    cluster.wait_until_ready()
    assert get(member, "/readyz")[0] == 200


def test_an_alarm_is_unhealthy_until_it_is_disarmed(cluster):
    member = cluster.members[0]
    with cluster.connect(0) as client:
        ids = [found.ID for found in client.Cluster.MemberList(cluster.api.MemberListRequest(), timeout=20).members]
        request = cluster.api.AlarmRequest(action=ACTIVATE, memberID=ids[0], alarm=NOSPACE)
        client.Maintenance.Alarm(request, timeout=20)
        assert get(member, "/health") == (503, '{"health":"false","reason":"ALARM NOSPACE"}')
        assert get(member, "/health?exclude=NOSPACE")[0] == 200
        assert get(member, "/readyz")[0] == 200
        assert value(scrape(member), "cairn_alarms", alarm="NOSPACE") == 1
        client.Maintenance.Alarm(cluster.api.AlarmRequest(action=DEACTIVATE, memberID=ids[0], alarm=NOSPACE), timeout=20)
        assert get(member, "/health")[0] == 200


def test_metrics_follow_the_load(cluster):
    leader = cluster.leader()
    member = cluster.members[leader]
    before = scrape(member)
    count = 200
    with cluster.connect(leader) as client:
        for number in range(count):
            client.KV.Put(cluster.api.PutRequest(key=b"load-%d" % number, value=bytes(100)), timeout=20)
        with pytest.raises(grpc.RpcError):
            client.KV.Put(cluster.api.PutRequest(key=b""), timeout=20)
        client.Lease.LeaseGrant(cluster.api.LeaseGrantRequest(TTL=100), timeout=20)
        after = scrape(member)

    def grown(name, **labels):
        return value(after, name, **labels) - before.get(name, {}).get(tuple(sorted(labels.items())), 0)

    put = {"grpc_type": "unary", "grpc_service": "etcdserverpb.KV", "grpc_method": "Put"}
    assert grown("grpc_server_started_total", **put) == count + 1
    assert grown("grpc_server_handled_total", grpc_code="OK", **put) == count
    assert grown("grpc_server_handled_total", grpc_code="InvalidArgument", **put) == 1
    assert grown("etcd_debugging_mvcc_keys_total") == count
    assert grown("etcd_debugging_mvcc_current_revision") == count
    assert 1 <= grown("etcd_server_proposals_applied_total") <= count + 10
    assert grown("etcd_disk_wal_fsync_duration_seconds_count") >= 1
    assert grown("etcd_disk_backend_commit_duration_seconds_count") >= 1
    assert grown("cairn_apply_duration_seconds_count") >= 1
    assert grown("etcd_debugging_lease_granted_total") == 1
    assert value(after, "cairn_leases") == 1
    assert grown("etcd_network_client_grpc_received_bytes_total") > count * 100
    assert value(after, "etcd_server_has_leader") == 1
    assert value(after, "etcd_server_is_leader") == 1
    assert value(after, "etcd_server_leader_changes_seen_total") >= 1
    assert value(after, "process_resident_memory_bytes") == pytest.approx(resident_bytes(member.pid), rel=0.3)
    assert value(after, "process_open_fds") == pytest.approx(open_files(member.pid), abs=5)
    assert sum(after["etcd_network_active_peers"].values()) == 2
    for direction in ("sent", "received"):
        name = f"etcd_network_peer_{direction}_bytes_total"
        assert len(after[name]) == 2
        assert all(after[name][labels] > before[name][labels] for labels in after[name])
    assert sum(after["etcd_network_peer_received_failures_total"].values()) == 0
    assert all(0 < seconds < 1 for seconds in after["cairn_peer_round_trip_seconds"].values())
    assert len(after["etcd_network_peer_round_trip_time_seconds_count"]) == 2
    assert grown("cairn_http_answers_total", port="client", code="2xx") == 1  # the scrape before
    assert value(after, "cairn_http_requests_total", port="consul") == 0
    followers = [scrape(other) for other in cluster.members if other is not member]
    assert [value(found, "etcd_server_is_leader") for found in followers] == [0, 0]


@pytest.mark.skipif(shutil.which("promtool") is None, reason="Debian's package prometheus is not installed")
def test_promtool_reads_the_metrics(member):
    _, body = get(member, "/metrics")
    done = subprocess.run(["promtool", "check", "metrics"], input=body, capture_output=True, text=True, timeout=30)
    # 3: readable, but promtool's lint would choose other names than etcd did.
    assert done.returncode in (0, 3), done.stdout + done.stderr


def test_both_protocols_are_served_at_once(shared_cluster, member):
    answers = []

    def ask_http():
        connection = http_connection(member.endpoint, timeout=10)
        for number in range(300):  # one connection, kept
            connection.request("GET", "/metrics" if number % 10 == 0 else "/health")
            answer = connection.getresponse()
            answer.read()
            answers.append(answer.status)
        connection.close()

    threads = [threading.Thread(target=ask_http) for _ in range(4)]
    for thread in threads:
        thread.start()
    with shared_cluster.connect(0) as client:
        for number in range(300):
            client.KV.Put(shared_cluster.api.PutRequest(key=b"both", value=b"%d" % number), timeout=20)
    for thread in threads:
        thread.join(60)
    assert answers == [200] * 4 * 300  # a thread whose connection fails ends early


def test_hostile_requests_are_refused_and_harm_nobody(shared_cluster, member):
    guard = Guard(shared_cluster)
    dice = random.Random(SEED)
    cases = [
        b"GET /health HTTP/1.1\r\n\r\n",  # no host
        b"GET /health HTTP/1.1\r\nHost: x\r\nX: " + b"y" * 70_000 + b"\r\n\r\n",
        b"GET /" + b"a" * 70_000,
        b"POST /health HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999999\r\n\r\n",
        b"POST /health HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        b"POST /health HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n",
        b"GET /%00 HTTP/1.1\r\nHost: x\r\n\r\n",
        b"GET http:///health HTTP/1.1\r\nHost: x\r\n\r\n",
        b"PRI * HTTP/1.1\r\n\r\n",
        b"GET \0 HTTP/1.1\r\n\r\n",
    ]
    for _ in range(200):
        cases.append(b"GET /" + dice.randbytes(dice.randrange(1, 300)) + b"\r\n\r\n")
    for case in cases:
        with raw(member) as connection:
            connection.sendall(case)
            connection.shutdown(socket.SHUT_WR)
            answer = all_that_comes(connection)
            assert answer == b"" or re.match(rb"HTTP/1\.1 (400|413|431|505) ", answer), (case, answer)
    guard.check("hostile requests")


@pytest.mark.parametrize("coding", [b"gzip", b"chunked, gzip", b"identity"])
def test_a_body_of_unknown_length_never_runs_as_a_request(member, coding):
    with raw(member) as connection:
        connection.sendall(
            b"PUT /kv/a HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: %s\r\n\r\nGET /version HTTP/1.1\r\nHost: x\r\n\r\n" % coding
        )
        assert re.findall(rb"HTTP/1\.1 (\d+) ", all_that_comes(connection)) == [b"400"]


def test_http_1_0_gets_no_100_continue(member):
    with raw(member) as connection:
        connection.sendall(b"PUT /kv/old HTTP/1.0\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n")
        assert get(member, "/version")  # The member has read the headers by now.
        connection.sendall(b"v")
        assert re.match(rb"HTTP/1\.. 20", all_that_comes(connection))


def test_a_pipeline_that_nobody_reads_is_bounded(shared_cluster, member):
    guard = Guard(shared_cluster)
    request = b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n" * 1000
    with contextlib.ExitStack() as stack:
        for _ in range(20):
            connection = stack.enter_context(raw(member))
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            connection.settimeout(0.2)
            with contextlib.suppress(TimeoutError, ConnectionError):
                for _ in range(100):
                    connection.sendall(request)
        guard.serves()
    guard.check("unread pipelines")


def test_slow_requests_hold_up_nobody(shared_cluster, member):
    guard = Guard(shared_cluster)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(raw(member)) for _ in range(300)]
        for byte in b"GET /health HTTP/1.1\r\nHost":
            for connection in connections:
                connection.sendall(bytes([byte]))
        guard.serves()
        for connection in connections:  # the rest never comes: cut off
            assert all_that_comes(connection) == b""


def test_ten_thousand_connections_leave_nothing_behind(shared_cluster, member):
    guard = Guard(shared_cluster)
    sockets = open_sockets(member.pid)
    for number in range(10_000):
        with raw(member) as connection:
            if number % 10 == 0:  # gone without a word
                continue
            connection.sendall(b"GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
            if number % 10 > 1:  # one in ten goes without waiting
                assert connection.recv(1 << 12).startswith(b"HTTP/1.1 200 ")
    wait_until(lambda: open_sockets(member.pid) <= sockets + 5, 20, "the member to close them", 0.1)
    guard.check("ten thousand connections")


def test_every_metric_in_the_manual_exists(shared_cluster):
    text = (pathlib.Path(__file__).resolve().parents[3] / "docs/operation/metrics.md").read_text()
    documented = set(re.findall(r"`((?:etcd|cairn|grpc_server|process|os)_\w+)`", text))
    names = set()
    for member in shared_cluster.members:
        names |= {re.sub("_(bucket|sum|count)$", "", name) for name in scrape(member)}
    # zookeeper/test_monitoring.py checks the metrics that need ZooKeeper's port.
    assert len(documented) > 10
    assert names >= {name for name in documented if not name.startswith("cairn_zookeeper_")}
