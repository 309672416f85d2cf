"""`cairn top` names the busiest callers, and a flood does not keep the others out."""

import contextlib
import itertools
import json
import os
import pty
import resource
import select
import signal
import socket
import subprocess

import pytest
from harness import find_build_directory, wait_until
from harness import zookeeper as zk
from harness.auth import (
    PATIENCE_SECONDS,
    READWRITE,
    AuthCluster,
    ask_http,
    grant,
    metric_total,
    password_of,
    secured,
    send_http,
)
from harness.cluster import free_port

HANDLED = "grpc_server_handled_total"
HTTP_REQUESTS = "cairn_http_requests_total"
QUEUED = "cairn_grpc_queued_bytes"
RECEIVED = "grpc_server_msg_received_total"
WIDEST_WINDOW = 8000
PATIENT = ["--election-timeout=30000"]


def cairn(cli, cluster, *arguments, member=0):
    command = [cli, "--endpoints", cluster.endpoints[member], "--timeout=60s", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def top(cli, cluster, *arguments):
    """Returns the callers by name, the busiest first."""
    done = cairn(cli, cluster, "-o", "json", "top", *arguments)
    assert done.returncode == 0, done.stderr
    return {row.get("user") or row["address"]: row for row in json.loads(done.stdout)["callers"]}


def wait_for_calls(member, method, count):
    """The number of pending proposals cannot show this, because a member proposes commands of its own."""
    wait_until(lambda: metric_total(member, RECEIVED, grpc_method=method) == count, PATIENCE_SECONDS, f"{count} calls")


@contextlib.contextmanager
def flood(endpoints, *arguments, workload="put"):
    """Calls from 127.0.0.2."""
    command = [find_build_directory() / "cairn-load", workload, "--endpoints", ",".join(endpoints), "--from=127.0.0.2"]
    with subprocess.Popen([*command, *arguments], stdout=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize("place", ["leader", "follower"])
def test_a_quiet_write_and_a_revocation_overtake_a_flood(server, cli, place):
    with AuthCluster(server, 3, PATIENT) as cluster:
        leader = cluster.leader()
        target = leader if place == "leader" else (leader + 1) % 3
        member, quiet = cluster.members[target], cluster.caller(target)
        others = [other for other in cluster.members if other is not member]
        lease = quiet.Lease.LeaseGrant(TTL=600).ID
        before = quiet.KV.Put(key=b"leased", lease=lease).header.revision
        for other in others:
            other.pause()  # Nothing commits, so the whole flood waits.
        with flood([member.endpoint], "--operations=12000", "--outstanding=12000") as load:
            wait_for_calls(member, "Put", 1 + 12_000)
            put, revocation = quiet.KV.Put.future(key=b"quiet"), quiet.Lease.LeaseRevoke.future(ID=lease)
            wait_for_calls(member, "Put", 1 + 12_000 + 1)
            wait_for_calls(member, "LeaseRevoke", 1)
            shown = cairn(cli, cluster, "top", member=target)
            for other in others:
                other.resume()
            assert put.result().header.revision - before <= WIDEST_WINDOW + 3
            assert revocation.result().header.revision - before <= WIDEST_WINDOW + 1
            assert load.wait(PATIENCE_SECONDS) == 0
        assert "127.0.0.2" in shown.stdout and shown.stderr.count("are missing") == 2, shown


def test_a_full_queue_refuses_the_flood_and_not_the_quiet_caller(server):
    with AuthCluster(server, 3, PATIENT) as cluster:
        member, quiet = cluster.members[cluster.leader()], cluster.caller(cluster.leader())
        others = [other for other in cluster.members if other is not member]
        for other in others:
            other.pause()
        with flood([member.endpoint], "--operations=90", "--outstanding=90", "--value-bytes=1000000") as load:
            wait_for_calls(member, "Put", 90)
            wait_until(lambda: metric_total(member, HANDLED, grpc_code="ResourceExhausted"), 60, "a full queue")
            put = quiet.KV.Put.future(key=b"quiet", value=bytes(1_200_000))
            wait_for_calls(member, "Put", 91)
            for other in others:
                other.resume()
            assert put.result().header.revision > 0
            assert load.wait(PATIENCE_SECONDS) == 1


def test_a_flood_of_heartbeats_leaves_room_for_keep_alives(server):
    with AuthCluster(server, 3, PATIENT) as cluster:
        follower = (cluster.leader() + 1) % 3
        quiet = cluster.caller(follower)
        lease = quiet.Lease.LeaseGrant(TTL=600).ID
        member = cluster.members[follower]
        arguments = ["--batch=1000", "--keys=1000", "--outstanding=400", "--seconds=300", "--tolerate-errors"]
        with flood([member.endpoint], *arguments, workload="registry-heartbeat"):
            wait_until(lambda: metric_total(member, "cairn_registry_heartbeats_total") > 500_000, 120, "the flood")
            assert [quiet.Lease.LeaseKeepAlive(ID=lease).TTL for _ in range(10)] == [600] * 10


def test_a_quiet_write_overtakes_transactions_with_large_ranges(server, cli):
    with AuthCluster(server, 3, PATIENT) as cluster:
        leader = cluster.leader()
        member, others = cluster.members[leader], cluster.members[:leader] + cluster.members[leader + 1 :]
        caller = cluster.caller(leader)
        for first in range(0, 20_000, 125):
            caller.KV.Txn(success=[{"request_put": {"key": b"k%d" % key}} for key in range(first, first + 125)])
        before = caller.KV.Put(key=b"a").header.revision
        for other in others:
            other.pause()
        compare = [{"key": b"k", "range_end": b"l", "target": "MOD", "result": "GREATER", "mod_revision": 0}]
        txns = [caller.KV.Txn.future(compare=compare, success=[{"request_put": {"key": b"a"}}]) for _ in range(200)]
        wait_for_calls(member, "Txn", 160 + 200)
        # Each look at the metrics is a request too.
        without_put = itertools.count(metric_total(member, HTTP_REQUESTS) + 1)
        with contextlib.closing(send_http(member.endpoint, "PUT", "/kv/quiet", source=3)) as quiet:
            wait_until(lambda: metric_total(member, HTTP_REQUESTS) > next(without_put), 60, "the quiet put")
            for other in others:
                other.resume()
            assert int(quiet.getresponse().headers["X-Cairn-Revision"]) - before < 20
        assert all(txn.result().succeeded for txn in txns)
        assert top(cli, cluster)["127.0.0.1"]["reading"] > 0


def test_a_frozen_client_gets_few_of_its_lists_built_and_holds_nobody_up(server):
    with AuthCluster(server) as cluster:
        member = cluster.members[0]
        with flood([member.endpoint], "--keys=300", "--value-bytes=10000", "--connections=1", workload="fill") as fill:
            assert fill.wait(PATIENCE_SECONDS) == 0
        lists = ["--keys=300", "--value-bytes=10000", "--connections=2"]
        before = metric_total(member, RECEIVED, grpc_method="Range")
        with flood([member.endpoint], *lists, "--operations=150", "--outstanding=150", workload="list") as frozen:
            wait_for_calls(member, "Range", before + 150)
            frozen.send_signal(signal.SIGSTOP)
            with flood([member.endpoint], *lists, "--operations=20", "--outstanding=10", workload="list") as other:
                assert other.wait(PATIENCE_SECONDS) == 0
            assert metric_total(member, QUEUED) < 150 << 20, "all its answers would take 450 MB"
            frozen.send_signal(signal.SIGCONT)
            assert frozen.wait(PATIENCE_SECONDS) == 0


def test_top_adds_up_all_members_and_doctor_names_the_caller(server, cli):
    with AuthCluster(server, 3, PATIENT) as cluster:
        assert "load:" not in cairn(cli, cluster, "doctor").stdout
        with flood(cluster.endpoints, "--seconds=300", "--connections=6", "--outstanding=2000"):
            wait_until(lambda: "address 127.0.0.2 causes" in cairn(cli, cluster, "doctor").stdout, 120, "the note")
            name, row = next(iter(top(cli, cluster).items()))
            assert (name, row["connections"]) == ("127.0.0.2", 6)
            assert row["written_bytes_per_s"] > 100 * row["calls_per_s"] > 0
            lines = cairn(cli, cluster, "top", "--limit=1").stdout.splitlines()
            assert [line.split()[0] for line in lines] == ["CALLER", "127.0.0.2", "all"]
        wait_until(lambda: "127.0.0.2" not in top(cli, cluster), PATIENCE_SECONDS, "the end of the row", every=0.5)


def test_top_counts_each_protocol_and_forgets_ended_watches(server, cli):
    with zk.ZooKeeperCluster(server) as cluster, contextlib.ExitStack() as stack:
        member, dns_port = cluster.members[0], free_port()
        member.terminate()
        member.set_flags(listen_dns_urls=f"dns://127.0.0.1:{dns_port}")
        cluster.start()
        cluster.root.KV.Put(key=b"large", value=bytes(100_000))
        session = stack.enter_context(cluster.session(source="127.0.0.3"))
        session.pipeline([zk.exists(f"/{number}", watch=True) for number in range(3)])
        index = cluster.root.KV.Put(key=b"a").header.revision
        waits = {4: f"/v1/kv/a?index={index}", 5: "/v2/keys/a?wait=true", 6: f"/v1/health/service/a?index={index}"}
        for source, target in waits.items():
            stack.enter_context(contextlib.closing(send_http(member.endpoint, "GET", target, source=source)))
        stream = cluster.root.Watch.Watch.stream(create_request={"key": b"a"})
        next(stream)
        resolver = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        resolver.bind(("127.0.0.7", 0))

        def watches():
            return {name[-1]: row["watches"] for name, row in top(cli, cluster).items() if row["watches"]}

        def counts_rates():
            session.do(zk.create("/node", bytes(50_000), mode=zk.SEQUENTIAL))
            resolver.sendto(b"\0\1\0\0\0\1" + bytes(6) + b"\5cairn\0\0\6\0\1", ("127.0.0.1", dns_port))
            ask_http(member.endpoint, "GET", "/kv/large", source=8)
            by_sent, by_written = top(cli, cluster, "--sort=sent"), top(cli, cluster, "--sort=written")
            firsts = next(iter(by_sent)), next(iter(by_written))
            return firsts == ("127.0.0.8", "127.0.0.3") and by_sent.get("127.0.0.7", {}).get("sent_bytes_per_s")

        wait_until(lambda: watches() == {"1": 1, "3": 3, "4": 1, "5": 1, "6": 1}, PATIENCE_SECONDS, "the watches")
        wait_until(counts_rates, PATIENCE_SECONDS, "the rates")
        stream.cancel()
        stack.close()
        wait_until(lambda: not watches(), PATIENCE_SECONDS, "the end of the watches")


def test_top_needs_a_right_and_names_users(server, cli):
    with secured(server) as cluster:
        ann = cluster.user("ann", (READWRITE, b"a"))
        login = f"--user=ann:{password_of('ann')}"
        refused = cairn(cli, cluster, login, "top")
        assert refused.returncode == 1 and "cluster read" in refused.stderr
        grant(cluster.root, "ann", "cluster read")
        ann.KV.Put(key=b"a")
        assert "user ann" in cairn(cli, cluster, login, "top").stdout


def test_top_redraws_on_a_terminal(server, cli):
    with AuthCluster(server) as cluster:
        ours, theirs = pty.openpty()
        with subprocess.Popen([cli, "--endpoints", cluster.endpoints[0], "top"], stdout=theirs, stderr=theirs) as shown:
            os.close(theirs)
            screen = b""
            while screen.count(b"all callers") < 2 and select.select([ours], [], [], PATIENCE_SECONDS)[0]:
                screen += os.read(ours, 4096)
            shown.kill()
        os.close(ours)
        assert screen.count(b"\x1b[2J") >= 2


def test_blocking_queries_of_one_address_leave_room_for_others(server, cli):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < 6000:
        pytest.skip("this test needs 6,000 open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with AuthCluster(server) as cluster, contextlib.ExitStack() as stack:
        endpoint, target = cluster.endpoints[0], "/v1/kv/awaited?index=1"

        def wait_from(source):
            return stack.enter_context(contextlib.closing(send_http(endpoint, "GET", target, source=source)))

        for _ in range(4000):
            wait_from(2)
        wait_until(lambda: top(cli, cluster)["127.0.0.2"]["watches"] == 4000, PATIENCE_SECONDS, "the queries")
        assert ask_http(endpoint, "GET", target, source=2)[0] == 429
        quiet = wait_from(3)
        wait_until(lambda: top(cli, cluster).get("127.0.0.3", {}).get("watches"), PATIENCE_SECONDS, "the quiet query")
        cluster.root.KV.Put(key=b"awaited")
        assert quiet.getresponse().status == 200
