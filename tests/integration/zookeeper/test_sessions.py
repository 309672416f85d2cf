"""Sessions: the handshake, moves between members, and expiry."""

import contextlib
import signal
import socket
import struct
import time

import pytest
from harness import wait_until
from harness import zookeeper as zk
from harness.zookeeper import Code


def test_the_timeout_stays_within_the_members_limits(connect):
    assert [connect(timeout_ms=asked).timeout_ms for asked in (7500, 10**6, 1, -1)] == [7500, 40000, 1000, 1000]


def test_sessions_have_distinct_ids_and_passwords(connect):
    sessions = [connect(member) for member in (0, 0, 1, 2)]
    assert len({one.session for one in sessions}) == len({one.password for one in sessions}) == 4
    assert {len(one.password) for one in sessions} == {16}


@pytest.mark.parametrize(("sent", "answered"), [(b"", b""), (b"\0", b"\0"), (b"\1", b"\0")])
def test_the_read_only_flag_is_optional_and_never_granted(connect, sent, answered):
    client = connect(last_byte=sent)
    assert client.last_byte == answered
    assert client.call(zk.ping()).code == Code.OK


def test_a_moved_session_keeps_its_nodes_and_fences_its_old_connection(trio, client, top, stack):
    client.do(zk.create(f"{top}/mine", mode=zk.EPHEMERAL))
    for member in (1, 1, 2):
        moved = stack.enter_context(client.resume(trio.members[member].zookeeper))
        assert (moved.session, moved.password, moved.timeout_ms) == (client.session, client.password, 40000)
        with contextlib.suppress(zk.Closed):
            client.send(zk.create(f"{top}/late"), zk.close_session())
        assert all(reply.code == Code.SESSION_MOVED for reply in client.until_closed())
        assert moved.pipeline([zk.sync(), zk.children(top)])[1].value == ["mine"]
        client = moved


@pytest.mark.parametrize("wrong", [{"password": bytes(16)}, {"password": b""}, {"session": 2**60}, {"session": -1}])
def test_an_unknown_session_or_a_wrong_password_gets_timeout_0_and_harms_nobody(trio, client, wrong):
    with client.resume(trio.members[1].zookeeper, **wrong) as refused:
        assert (refused.timeout_ms, refused.session) == (0, 0)
        assert refused.until_closed() == []
    assert client.call(zk.multi()).code == Code.OK


def test_a_client_from_the_future_is_closed_without_an_answer(trio, client):
    with pytest.raises(zk.Closed):
        zk.Client(trio.members[1].zookeeper, zxid=2**50)
    with pytest.raises(zk.Closed):
        client.resume(trio.members[1].zookeeper, zxid=2**50)


def test_close_session_deletes_the_ephemeral_nodes_before_its_answer(trio, connect, client, top):
    owner = connect()
    owner.send(zk.create(f"{top}/a", mode=zk.EPHEMERAL), zk.close_session(), zk.create(f"{top}/late"))
    assert [reply.code for reply in owner.until_closed()] == [Code.OK, Code.OK]
    assert client.do(zk.children(top)) == []
    with owner.resume(trio.members[2].zookeeper) as refused:
        assert refused.timeout_ms == 0


class TestExpiry:
    """One session falls silent. Another has half of its timeout, and only reads from a follower meanwhile."""

    PARENTS = ("/expiry-a", "/expiry-b")

    @pytest.fixture(scope="class")
    def sessions(self, trio):
        follower = (trio.leader() + 1) % 3
        with trio.session(0) as watcher, trio.session(follower, timeout_ms=2000) as reader:
            reader.do(zk.create("/expiry-reader", mode=zk.EPHEMERAL))
            with trio.session(1, timeout_ms=4000) as silent:
                nodes = [zk.create(f"{parent}/{n}", mode=zk.EPHEMERAL) for parent in self.PARENTS for n in range(2)]
                silent.do(zk.multi(*map(zk.create, self.PARENTS), *nodes))
                watches = [zk.children(parent, watch=True) for parent in self.PARENTS]
                watcher.pipeline([zk.sync(), *watches, zk.exists("/expiry-a/0", watch=True)])
                reader.do(zk.sync())
                wait_until(lambda: not reader.do(zk.children("/expiry-a")), zk.PATIENCE, "the expiry", every=0.1)
                survived = reader.pipeline([zk.sync(), zk.exists("/expiry-reader")])[1].code == Code.OK
                yield silent, watcher, survived

    def test_reads_keep_a_session_alive(self, sessions):
        assert sessions[2]

    def test_expiry_deletes_all_ephemeral_nodes_in_one_zxid(self, sessions):
        watcher = sessions[1]
        watcher.do(zk.sync())
        (zxid,) = {event.zxid for event in watcher.events}
        parents = [(zk.CHILDREN_CHANGED, parent) for parent in self.PARENTS]
        assert sorted(watcher.take_events()) == [(zk.DELETED, "/expiry-a/0"), *parents]
        stats = [watcher.do(zk.exists(parent)) for parent in self.PARENTS]
        assert [(stat.children, stat.cversion, stat.pzxid) for stat in stats] == [(0, 4, zxid)] * 2

    def test_the_connection_of_an_expired_session_is_closed(self, sessions):
        assert sessions[0].until_closed() == []

    @pytest.mark.parametrize("zxid", [0, 2**50])
    def test_an_expired_session_gets_timeout_0_with_any_last_zxid(self, trio, sessions, zxid):
        with sessions[0].resume(trio.members[2].zookeeper, zxid=zxid) as refused:
            assert refused.timeout_ms == 0


def test_an_event_reaches_a_silent_client_and_does_not_extend_its_session(connect, client, top):
    silent = connect(1, timeout_ms=6000)
    client.do(zk.add_watch(top, recursive=True))
    silent.pipeline([zk.sync(), zk.create(f"{top}/lock", mode=zk.EPHEMERAL), zk.get(top, watch=True)])
    # The witness falls silent later than the client, but before the event.
    time.sleep(1.8)  # allowed-sleep: the client's silence
    connect(1, timeout_ms=6000).do(zk.create(f"{top}/witness", mode=zk.EPHEMERAL))
    time.sleep(1.4)  # allowed-sleep: more than half of its timeout in all
    client.do(zk.set_data(top, b"1"))
    assert silent.next_event() == (zk.CHANGED, top)
    silent.close()
    wait_until(lambda: not client.do(zk.children(top)), zk.PATIENCE, "the end of both sessions")
    deleted = [path for kind, path in client.take_events() if kind == zk.DELETED]
    assert deleted == [f"{top}/lock", f"{top}/witness"]


@pytest.mark.parametrize("end", ["close", "reset", "half"])
def test_requests_before_the_end_of_a_connection_take_effect(connect, client, top, end):
    owner = connect(1)
    owner.pipeline([zk.sync(), zk.create(f"{top}/lock", mode=zk.EPHEMERAL)])
    # Each sync ends a command, so the member writes answers while further requests wait.
    writes = [request for number in range(5) for request in (zk.set_data(top, b"%d" % number), zk.sync())]
    owner.send(*writes, zk.close_session())
    if end == "half":
        owner.socket.shutdown(socket.SHUT_WR)
        assert [reply.code for reply in owner.until_closed()] == [Code.OK] * 11
    if end == "reset":
        owner.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    owner.close()
    client.do(zk.sync())
    wait_until(lambda: not client.do(zk.children(top)), zk.PATIENCE, "the end of the session")
    assert client.do(zk.get(top))[0] == b"4"


def test_a_connection_that_ends_without_close_session_leaves_its_session(trio, connect, top, stack):
    owner = connect()
    owner.send(zk.create(f"{top}/mine", mode=zk.EPHEMERAL))
    owner.socket.shutdown(socket.SHUT_WR)
    assert [reply.code for reply in owner.until_closed()] == [Code.OK]
    assert stack.enter_context(owner.resume(trio.members[1].zookeeper)).do(zk.ephemerals()) == [f"{top}/mine"]


def test_a_paused_member_ends_no_session(server, stack):
    cluster = stack.enter_context(zk.ZooKeeperCluster(server))
    (member,) = cluster.members
    clients = [stack.enter_context(cluster.session(timeout_ms=4000)) for _ in range(5)]
    for client in clients:
        client.pipeline([zk.ping(), zk.ping()])  # The renewal for these pings still waits when the pause begins.
    member.process.send_signal(signal.SIGSTOP)
    time.sleep(4.1)  # allowed-sleep: the pause outlasts the timeout
    member.process.send_signal(signal.SIGCONT)
    for client in clients:
        client.until_closed()
        assert stack.enter_context(client.resume(member.zookeeper)).timeout_ms == 4000
