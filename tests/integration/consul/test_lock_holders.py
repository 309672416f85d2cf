"""A holder at a cut-off member learns of it before a rival gets the lock. zookeeper/test_failures.py has the same."""

import concurrent.futures
import contextlib
import time

import grpc
import pytest
from harness import Cluster, despite_elections, wait_until
from harness.auth import metric_total
from harness.consul import WAIT_SECONDS, ConsulApi
from harness.peer_relay import PeerRelay

pytestmark = pytest.mark.default_times


@pytest.fixture(scope="module")
def relayed(server):
    with Cluster(server, start=False) as cluster, contextlib.closing(PeerRelay(cluster)) as relay:
        cluster.start()
        yield cluster, relay


@pytest.fixture(params=["leader", "follower"])
def place(request, relayed):
    """The numbers of the member that the test cuts off, and of another one."""
    cluster, relay = relayed
    cut = (cluster.leader() + (request.param == "follower")) % 3
    yield cut, (cut + 1) % 3
    relay.heal()
    cluster.wait_until_ready()


def test_consuls_reads_of_a_lock_fail_before_a_rival_wins(relayed, place):
    cluster, relay = relayed
    holder, rival = (ConsulApi(cluster.endpoints[member]) for member in place)
    lock = f"job-{time.monotonic_ns()}"
    session = wait_until(lambda: holder.session(TTL="15s", LockDelay="0s"), WAIT_SECONDS, "a session")
    wait_until(lambda: holder.acquire(lock, session) and holder.put("kv/setting", "1"), WAIT_SECONDS, "the lock")
    paths = [f"kv/{lock}?consistent", f"kv/{lock}?", f"kv/{lock}?recurse", f"session/info/{session}?"]
    with concurrent.futures.ThreadPoolExecutor(len(paths) + 1) as pool:
        waiting = [
            pool.submit(holder.ask, "GET", f"{path}&index={holder.ask('GET', path).index}")
            for path in ["health/service/web?consistent", *paths]
        ]
        member = cluster.members[place[0]]
        wait_until(lambda: metric_total(member, "cairn_consul_held_reads") == len(paths), WAIT_SECONDS, "the reads")
        relay.cut_off(member)
        assert [read.result().status for read in waiting] == [500] * len(waiting)
    for path in paths:
        answer = holder.ask("GET", path)
        assert answer.status == 500 and "No cluster leader" in answer.text
    assert wait_until(lambda: rival.get(f"kv/{lock}"), WAIT_SECONDS, "a leader")[0]["Session"] == session
    assert holder.ask("GET", "kv/setting").status == 500
    # Stale reads and lookups of services stay available.
    assert holder.get(f"kv/{lock}?stale")[0]["Session"] == session
    assert holder.get("kv/setting?raw&stale") == 1
    assert holder.get("health/service/web") == []


def test_a_holders_retries_fail_in_time_with_a_long_election_timeout(server):
    flags = ["--election-timeout=30000", "--heartbeat-interval=100"]
    with Cluster(server, flags=flags, start=False) as cluster, contextlib.closing(PeerRelay(cluster)) as relay:
        cluster.start()
        leader = cluster.leader()
        holder, rival = ConsulApi(cluster.endpoints[(leader + 1) % 3]), ConsulApi(cluster.endpoints[leader])
        assert holder.acquire("job", holder.session(TTL="15s", LockDelay="0s"))
        relay.cut_off(cluster.members[(leader + 1) % 3])
        # `consul lock` gives up after its fourth failed read.
        assert [holder.ask("GET", "kv/job?consistent").status for _ in range(4)] == [500] * 4
        assert not rival.acquire("job", rival.session())


def test_etcds_keep_alives_promise_no_time_in_which_a_rival_wins(relayed, place):
    cluster, relay = relayed
    api, ttl_s = cluster.api, 2
    with cluster.connect(place[0]) as holder, cluster.connect(place[1]) as rival:
        promised = time.monotonic() + ttl_s
        lease = despite_elections(lambda: holder.Lease.LeaseGrant(api.LeaseGrantRequest(TTL=ttl_s), timeout=10)).ID

        def is_free():
            """Asks for one more renewal first. Clients count its TTL from their request."""
            nonlocal promised
            asked = time.monotonic()
            with contextlib.suppress(grpc.RpcError):
                renewal = next(holder.Lease.LeaseKeepAlive(iter([api.LeaseKeepAliveRequest(ID=lease)]), timeout=0.2))
                promised = max(promised, asked + renewal.TTL) if renewal.TTL > 0 else promised
            return rival.Lease.LeaseTimeToLive(api.LeaseTimeToLiveRequest(ID=lease), timeout=1).TTL < 0

        relay.cut_off(cluster.members[place[0]])
        wait_until(is_free, WAIT_SECONDS, "the lease to end")
        assert promised <= time.monotonic()
