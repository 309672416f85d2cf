"""One program cannot take the port or fill the store, and the log names each limit that refuses something."""

import os
import resource

import pytest
from harness import wait_until
from harness import zookeeper as zk
from harness.zookeeper import Code


def log_of(cluster):
    return cluster.members[0].log(last_bytes=1 << 20)


@pytest.fixture
def many_files():
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < 12_000:
        pytest.skip("this test needs 12,000 open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def test_an_address_with_10000_connections_leaves_room_for_others(server, stack, many_files):
    # These sessions send no pings, and none may expire before the last one is open.
    cluster = stack.enter_context(zk.ZooKeeperCluster(server, flags=["--zookeeper-max-session-timeout=10m"]))
    cluster.session().close()
    endpoint = cluster.members[0].zookeeper
    hello = zk.buffer(bytes(12) + zk.int32(600_000) + bytes(8) + zk.buffer(bytes(16)))
    for _ in range(100):
        links = [stack.enter_context(zk.dial(endpoint, source="127.0.0.2")) for _ in range(100)]
        for link in links:
            link.sendall(hello)
        assert all(link.recv(64) for link in links)
    with pytest.raises(zk.Closed):
        zk.Client(endpoint, source="127.0.0.2")
    for _ in range(100):
        stack.enter_context(zk.Client(endpoint, source="127.0.0.3")).do(zk.ping())
    wait_until(lambda: "127.0.0.2 has 10000 of them" in log_of(cluster), zk.PATIENCE, "the line in the log")


def test_a_flag_raises_the_limit_on_ephemeral_nodes_for_all_members(server):
    with zk.ZooKeeperCluster(server, members=3) as cluster:
        cluster.members[0].terminate()
        cluster.members[0].set_flags(zookeeper_max_ephemeral_nodes=11_000)
        cluster.start()
        with cluster.session(0) as owner, cluster.session(1) as other:
            for batch in range(11):
                made = owner.do(zk.multi(*(zk.create(f"/{batch}-{n}", mode=zk.EPHEMERAL) for n in range(1000))))
                assert made[-1] == f"/{batch}-999"
            assert owner.call(zk.create("/more", mode=zk.EPHEMERAL)).code == Code.QUOTA_EXCEEDED
            assert other.pipeline([zk.sync(), zk.exists("/10-999")])[1].code == Code.OK
        wait_until(lambda: "--zookeeper-max-ephemeral-nodes" in log_of(cluster), zk.PATIENCE, "the line in the log")


def test_the_log_names_the_limits_of_requests(server):
    with zk.ZooKeeperCluster(server) as cluster, cluster.session() as client:
        client.call(zk.multi(*[zk.check("/", -1)] * 10_001))
        client.call(zk.multi_read(*[zk.get("/")] * 10_001))
        client.do(zk.auth("a" * 900 + ":password"))
        client.call(zk.create("/a", acl=[(permissions, "auth", "") for permissions in range(100)]))
        limits = ("a multi has over", "a multiRead has over", "the scheme auth adds too many")
        wait_until(lambda: all(limit in log_of(cluster) for limit in limits), zk.PATIENCE, "the lines in the log")


def test_a_long_acl_decides_for_each_of_many_watchers(connect, client, top):
    hosts = [(zk.ALL, "ip", f"10.0.{number >> 8}.{number & 255}") for number in range(30_000)]
    client.do(zk.set_acl(top, [*hosts, (zk.ALL, "ip", "127.0.0.1"), (zk.READ, "ip", "127.0.1.0/24")]))
    watchers = [connect(source=f"127.0.{1 + number % 2}.{1 + number}") for number in range(50)]
    for watcher in watchers:
        watcher.do(zk.add_watch(top))
    client.do(zk.set_data(top, b"1"))
    assert [len(watcher.take_events()) for watcher in watchers] == [1, 0] * 25


def test_a_node_can_be_rewritten_beyond_the_quota(server):
    quota, data = 64 << 20, os.urandom(500_000)
    flags = [f"--quota-backend-bytes={quota}"]
    with zk.ZooKeeperCluster(server, members=3, flags=flags) as cluster:
        with cluster.session((cluster.leader() + 1) % 3) as client:
            client.do(zk.create("/state"))
            # A burst can outrun the compaction. The alarm must then end by itself.
            for _ in range(2 * quota // len(data)):
                wait_until(lambda: client.call(zk.set_data("/state", data)).code == Code.OK, zk.PATIENCE, "a write")
        assert any("compacted early" in member.log(last_bytes=1 << 20) for member in cluster.members)
