"""Most tests of ZooKeeper's protocol share three members, and each test has a node of its own."""

import contextlib
import itertools

import pytest
from harness import zookeeper as zk

_numbers = itertools.count()


@pytest.fixture(scope="session")
def trio(server):
    """Three members with authentication off. No test harms them."""
    with zk.ZooKeeperCluster(server, members=3, flags=["--zookeeper-min-session-timeout=1s"]) as running:
        yield running


@pytest.fixture
def stack():
    with contextlib.ExitStack() as entered:
        yield entered


@pytest.fixture
def connect(trio, stack):
    """Opens a session at a shared member. The arguments are the member's number and those of zk.Client."""
    return lambda member=0, **arguments: stack.enter_context(trio.session(member, **arguments))


@pytest.fixture
def client(connect):
    return connect()


@pytest.fixture
def top(client):
    """The path of an empty node that no other test uses."""
    return client.do(zk.create(f"/test-{next(_numbers)}"))


@pytest.fixture(scope="session")
def sweepable(trio):
    """Creates nodes below /sweep for test_sweeps.py. An earlier file asks for them, so the sweep runs meanwhile."""
    requests = [
        zk.create("/sweep"),
        zk.create("/sweep/unused", mode=zk.CONTAINER),
        zk.create("/sweep/young", mode=zk.TTL, ttl_ms=3_600_000),
        zk.multi(zk.create("/sweep/full", mode=zk.CONTAINER), zk.create("/sweep/full/child")),
        zk.multi(zk.create("/sweep/old-parent", mode=zk.TTL, ttl_ms=1), zk.create("/sweep/old-parent/child")),
        zk.create("/sweep/emptied", mode=zk.CONTAINER),
        zk.create("/sweep/emptied/child"),
        zk.delete("/sweep/emptied/child"),
        zk.create("/sweep/old", mode=zk.TTL, ttl_ms=1),
        zk.create("/sweep/old-", mode=zk.TTL_SEQUENTIAL, ttl_ms=1),
    ]
    with trio.session() as client:
        assert not any(reply.code for reply in client.pipeline(requests))
