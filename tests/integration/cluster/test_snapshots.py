"""Members that fell behind what the others' logs hold: they get a snapshot, and nobody notices. Real processes."""

import re
import threading
import time

import grpc
import pytest
from harness import Cluster
from harness.waiting import despite_elections, wait_until

pytestmark = pytest.mark.default_times

VALUE = b"v" * 2000
BEHIND = 3000  # puts that the stopped member misses
WATCH_SECONDS = 240


@pytest.fixture
def cutting(server):
    """Three members that cut their logs all the time."""
    with Cluster(server, flags=["--snapshot-count=200"]) as running:
        yield running


def put(cluster, member, first, count, value=VALUE):
    with cluster.connect(member) as client:
        for i in range(first, first + count):
            request = cluster.api.PutRequest(key=b"k%06d" % i, value=value)
            despite_elections(lambda request=request: client.KV.Put(request, timeout=10))


def key_count(cluster, member):
    """From the member's own state; None while it does not answer."""
    request = cluster.api.RangeRequest(key=b"k", range_end=b"l", count_only=True, serializable=True)
    try:
        with cluster.connect(member) as client:
            return client.KV.Range(request, timeout=2).count
    except grpc.RpcError:
        return None


def hash_of(cluster, member):
    with cluster.connect(member) as client:
        answer = client.Maintenance.HashKV(cluster.api.HashKVRequest(revision=0), timeout=5)
        return answer.header.revision, answer.hash


def wait_until_equal(cluster, member, count):
    wait_until(lambda: key_count(cluster, member) == count, 60, f"member {member} has {count} keys")
    wait_until(
        lambda: len({hash_of(cluster, i) for i in range(3)}) == 1, 30, "all members have the same at the same revision"
    )


def installed(member):
    return len(re.findall("the state is that of the snapshot", member.log(last_bytes=1 << 24)))


def fall_behind(cluster):
    """Stops a follower, and writes what it misses; who it is."""
    leader = cluster.leader()
    behind = (leader + 1) % 3
    put(cluster, leader, 0, 50)
    cluster.members[behind].kill()
    # A member that was heard a moment ago still holds the log: writes go on until it counts as gone, then some more.
    gone_at = time.monotonic() + 2
    while time.monotonic() < gone_at:
        put(cluster, leader, 50, 100)
    put(cluster, leader, 50, BEHIND)
    return behind


def test_a_member_that_was_away_for_long_catches_up_by_a_snapshot(cutting):
    behind = fall_behind(cutting)
    cutting.members[behind].start()
    wait_until_equal(cutting, behind, 50 + BEHIND)
    wait_until(lambda: installed(cutting.members[behind]) == 1, 10, "one snapshot in its log")
    put(cutting, behind, 50 + BEHIND, 20)
    wait_until_equal(cutting, behind, 70 + BEHIND)
    cutting.members[behind].kill()
    cutting.members[behind].start()
    wait_until_equal(cutting, behind, 70 + BEHIND)


def test_the_receiver_is_killed_again_and_again(cutting):
    behind = fall_behind(cutting)
    member = cutting.members[behind]
    for _ in range(8):
        before = member.log(last_bytes=1 << 24).count("receiving a snapshot")
        done = installed(member)
        member.start()
        wait_until(
            lambda b=before, d=done: member.log(last_bytes=1 << 24).count("receiving a snapshot") > b
            or installed(member) > d
            or key_count(cutting, behind) == 50 + BEHIND,
            30,
            "the snapshot is on its way",
            every=0.002,
        )
        member.kill()
    member.start()
    wait_until_equal(cutting, behind, 50 + BEHIND)


def test_the_sender_is_killed_half_way(cutting):
    behind = fall_behind(cutting)
    sender = cutting.leader()
    member = cutting.members[behind]
    member.start()
    wait_until(
        lambda: "receiving a snapshot" in member.log(last_bytes=1 << 24), 30, "the snapshot is on its way", every=0.002
    )
    cutting.members[sender].kill()
    wait_until(lambda: key_count(cutting, behind) == 50 + BEHIND, 60, "the other one sends it")
    cutting.members[sender].start()
    wait_until_equal(cutting, behind, 50 + BEHIND)


def test_a_watch_on_the_member_sees_every_event_once(cutting):
    leader = cutting.leader()
    paused = (leader + 1) % 3
    with cutting.connect(paused) as client:
        create = cutting.api.WatchRequest()
        create.create_request.key = b"k"
        create.create_request.range_end = b"l"
        requests = iter_forever(create)
        responses = client.Watch.Watch(requests, timeout=WATCH_SECONDS)
        created = next(responses)
        assert created.created
        put(cutting, leader, 0, 10)
        # More than the sockets hold for it; the client's connection stands.
        cutting.members[paused].pause()
        put(cutting, leader, 10, BEHIND, value=VALUE * 10)
        cutting.members[paused].resume()
        seen = []
        for response in responses:
            assert not response.canceled, response.cancel_reason
            seen += [(event.kv.mod_revision, event.kv.key) for event in response.events]
            if seen and seen[-1][1] == b"k%06d" % (10 + BEHIND - 1):
                break
        responses.cancel()
    # Nothing else is written, so each revision is an event. A put that had to be made again is two of them.
    first = created.header.revision + 1
    assert [revision for revision, _ in seen] == list(range(first, first + len(seen)))
    assert list(dict.fromkeys(key for _, key in seen)) == [b"k%06d" % i for i in range(10 + BEHIND)]
    wait_until(lambda: installed(cutting.members[paused]) >= 1, 10, "a snapshot in its log")


def iter_forever(first):
    """A stream of requests that stays open."""
    yield first
    threading.Event().wait(WATCH_SECONDS)
