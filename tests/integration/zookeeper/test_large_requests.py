"""A request that names a large node many times cannot exhaust the member."""

import pathlib
import random
import re

from harness import zookeeper as zk


def peak_bytes(member):
    status = pathlib.Path(f"/proc/{member.process.pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+) kB", status)[1]) << 10


def test_set_watches_keeps_no_copies_of_acls(server):
    acl = [*zk.OPEN_ACL, (zk.READ, "digest", "a:" + "b" * 500_000)]
    with zk.ZooKeeperCluster(server) as cluster, cluster.session() as client:
        client.do(zk.create("/a", acl=acl))
        before = peak_bytes(cluster.members[0])
        client.do(zk.set_watches(0, data=["/a"] * 1000))
        assert peak_bytes(cluster.members[0]) - before < 100 << 20
        assert client.take_events() == [(zk.CHANGED, "/a")]


def test_a_multi_uses_at_most_256_mib_of_nodes(client, top):
    client.do(zk.set_data(top, bytes(1_000_000)))
    change, checks = zk.create(f"{top}/a"), [zk.check(top, 1)]
    refused = client.do(zk.multi(change, *checks * 300))
    assert refused.count(zk.Code.BAD_ARGUMENTS) == 1
    assert client.do(zk.children(top)) == []
    client.do(zk.multi(change, *checks * 200))
    assert client.do(zk.children(top)) == ["a"]


def test_a_multi_read_uses_at_most_256_mib_of_nodes(client, top):
    client.do(zk.set_data(top, bytes(1_000_000)))
    assert client.call(zk.multi_read(*[zk.children(top)] * 300)).code == zk.Code.BAD_ARGUMENTS
    assert client.do(zk.multi_read(*[zk.children(top)] * 200)) == [[]] * 200


def test_short_writes_that_copy_a_large_node_are_spread_over_commands(server):
    with zk.ZooKeeperCluster(server) as cluster, cluster.session() as client:
        client.do(zk.create("/a", bytes(1_000_000)))
        before = cluster.root.Maintenance.Status().raftIndex
        replies = client.pipeline([zk.set_acl("/a", zk.OPEN_ACL), zk.exists("/a")] * 40)
        assert [reply.value.aversion for reply in replies] == [n for n in range(1, 41) for _ in range(2)]
        assert cluster.root.Maintenance.Status().raftIndex - before >= 40 // 5


def test_a_multi_copies_at_most_16_mib_of_acls(client, top):
    client.do(zk.set_acl(top, [*zk.OPEN_ACL, (zk.READ, "digest", "a:" + "b" * 1_000_000)]))
    assert client.do(zk.multi(*[zk.set_data(top, b"")] * 20)).count(zk.Code.BAD_ARGUMENTS) == 1
    assert client.do(zk.multi(*[zk.set_data(top, b"")] * 2))[1].version == 2


def test_the_scheme_auth_adds_at_most_64_kib_to_an_acl(client, top):
    client.do(zk.auth("a" * 900 + ":secret"))
    acl = [(zk.ALL, "auth", str(number)) for number in range(80)]
    assert client.call(zk.set_acl(top, acl)).code == zk.Code.INVALID_ACL
    client.do(zk.set_acl(top, acl[:60]))


def test_a_multi_read_loads_few_copies_of_a_node_from_the_disk(server):
    with zk.ZooKeeperCluster(server) as cluster:
        with cluster.session() as client:
            client.do(zk.create("/a", random.Random(1).randbytes(1_000_000)))
        cluster.members[0].terminate()
        cluster.start()
        with cluster.session() as client:
            before = peak_bytes(cluster.members[0])
            assert client.call(zk.multi_read(*[zk.children("/a")] * 1000)).code == zk.Code.BAD_ARGUMENTS
            assert peak_bytes(cluster.members[0]) - before < 200 << 20


def test_a_session_owns_at_most_10000_ephemeral_nodes(connect, client, top):
    owner = connect()

    def ephemerals(numbers):
        return zk.multi(*[zk.create(f"{top}/{number}", mode=zk.EPHEMERAL) for number in numbers])

    for first in range(0, 9000, 1000):
        owner.do(ephemerals(range(first, first + 1000)))
    assert owner.do(ephemerals(range(9000, 10_001)))[-1] == zk.Code.QUOTA_EXCEEDED
    owner.do(ephemerals(range(9000, 10_000)))
    assert owner.call(zk.create(f"{top}/more", mode=zk.EPHEMERAL)).code == zk.Code.QUOTA_EXCEEDED
    owner.do(zk.create(f"{top}/persistent"))
    owner.do(zk.delete(f"{top}/0"))
    owner.do(zk.create(f"{top}/more", mode=zk.EPHEMERAL))
    owner.call(zk.close_session())
    assert client.do(zk.children(top)) == ["persistent"]


def test_the_paths_of_a_sessions_ephemeral_nodes_have_at_most_8_mib(client, top):
    codes = [client.call(zk.create(f"{top}/{n}{'x' * 1_000_000}", mode=zk.EPHEMERAL)).code for n in range(9)]
    assert codes == [zk.Code.OK] * 8 + [zk.Code.QUOTA_EXCEEDED]


def test_a_multi_read_counts_the_children_that_it_lists(client, top):
    client.do(zk.multi(*[zk.create(f"{top}/{number}") for number in range(1000)]))
    assert client.call(zk.multi_read(*[zk.children(top)] * 300)).code == zk.Code.BAD_ARGUMENTS
    assert len(client.do(zk.multi_read(*[zk.children(top)] * 20))) == 20


def test_a_multi_has_at_most_10000_parts(client, top):
    assert len(client.do(zk.multi(*[zk.set_data(top, b"")] * 10_000))) == 10_000
    assert client.do(zk.multi(*[zk.set_data(top, b"")] * 10_001))[0] == zk.Code.BAD_ARGUMENTS
    assert client.do(zk.exists(top)).version == 10_000
    assert client.call(zk.multi_read(*[zk.get(top)] * 10_001)).code == zk.Code.BAD_ARGUMENTS


def test_a_long_set_watches_restores_each_watch_once(client, top):
    gone, awaited = ([f"{top}/{kind}{number}" for number in range(7000)] for kind in "ab")
    client.do(zk.set_watches(0, data=gone, exist=awaited, persistent=[top]))
    assert client.take_events() == [(zk.DELETED, path) for path in gone]
    client.pipeline([zk.create(awaited[0]), zk.create(awaited[-1])])
    changed = (zk.CHILDREN_CHANGED, top)
    assert client.take_events() == [(zk.CREATED, awaited[0]), changed, (zk.CREATED, awaited[-1]), changed]
