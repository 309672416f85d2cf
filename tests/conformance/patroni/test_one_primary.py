"""Patroni with its default times never has two primaries that both commit."""

import concurrent.futures
import contextlib
import socket
import threading
import time

import pytest
from harness import Cluster, find_server, wait_until
from harness import zookeeper as zk
from harness.cluster import free_port
from harness.patroni import SECONDS, needs_postgresql, psycopg2, start_with_a_table, two_nodes
from harness.peer_relay import PeerRelay, copy_both_ways

pytestmark = needs_postgresql


@pytest.fixture
def relayed(request):
    with Cluster(find_server(request.config.getoption("--server")), start=False) as cluster:
        for member in cluster.members:
            zk.open_port(member)
        with contextlib.closing(PeerRelay(cluster)) as relay:
            cluster.start()
            yield cluster, relay


@contextlib.contextmanager
def cable(endpoint):
    """Yields another endpoint for this one, and an event. While the event is clear, all bytes are held back."""
    is_plugged, (host, port) = threading.Event(), endpoint.split(":")
    is_plugged.set()

    def carry(near):
        with near, contextlib.suppress(OSError), socket.create_connection((host, port)) as far:
            copy_both_ways(near, far, lambda _: is_plugged.wait(), lambda _: is_plugged.wait())

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=carry, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", free_port())) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}", is_plugged
        is_plugged.set()
        listener.shutdown(socket.SHUT_RDWR)


def renewals_of(node):
    return node.log(1 << 20).count("the leader with the lock")


def insert_until(node, stop, commits):
    """Notes when each committed insert began and ended."""
    while not stop.wait(0.1):
        began = time.monotonic()
        with contextlib.suppress(psycopg2.Error):
            node.sql("INSERT INTO orders VALUES (2)")
            commits.append((began, time.monotonic()))


@pytest.mark.parametrize("cut", ["link", "member"])
@pytest.mark.parametrize("back_end", ["etcd3", "consul", "zookeeper"])
def test_a_cut_off_primary_stops_before_its_standby_commits(relayed, back_end, cut):
    cluster, relay = relayed
    cluster.lead_from(0)
    endpoints = [member.zookeeper if back_end == "zookeeper" else member.endpoint for member in cluster.members]

    def store(endpoint):
        # Patroni would otherwise find etcd's other members.
        settings = {"consul": {"host": endpoint}, "etcd3": {"hosts": [endpoint], "use_proxies": True}}
        return {back_end: settings.get(back_end, {"hosts": [endpoint]})}

    with (
        cable(endpoints[0]) as (near, is_plugged),
        two_nodes([store(near), store(endpoints[1])], loop_wait=10) as (first, second),
        concurrent.futures.ThreadPoolExecutor() as pool,
    ):
        start_with_a_table(first, second)
        stop, old, new = threading.Event(), [], []
        writers = [pool.submit(insert_until, node, stop, commits) for node, commits in ((first, old), (second, new))]
        try:
            # The old primary lasts longest if the cut follows a renewal.
            before = renewals_of(first)
            wait_until(lambda: old and renewals_of(first) > before, SECONDS, "a renewal")
            is_plugged.clear() if cut == "link" else relay.cut_off(cluster.members[0])
            wait_until(lambda: new, SECONDS, "the new primary", every=0.5)
            first.wait_for("SELECT pg_is_in_recovery()", [(True,)])
        finally:
            stop.set()
        for writer in writers:
            writer.result()
        print(f"{back_end}, {cut}: {new[0][0] - old[-1][1]:.1f} s without a primary")
        assert old[-1][0] < new[0][1], f"both primaries committed for {old[-1][0] - new[0][1]:.1f} s"
