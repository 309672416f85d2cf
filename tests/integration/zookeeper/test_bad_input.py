"""Bad frames and greedy clients lose their own connection, and nobody else notices."""

import contextlib
import random
import select

import pytest
from harness import wait_until
from harness import zookeeper as zk
from harness.auth import metric_total
from harness.zookeeper import Code, buffer, int32

MIB = 1 << 20


@pytest.fixture
def cluster(server):
    """Checks that a connection from before the test still works after it.

    Each test has a new member, because a member logs only ten closed connections a second.
    """
    flags = [f"--zookeeper-watch-bytes={32 * MIB}"]
    with zk.ZooKeeperCluster(server, flags=flags) as running, running.session() as bystander:
        yield running
        bystander.do(zk.set_data("/", b""))


def log_of_session(cluster, client):
    def line():
        return next(line for line in cluster.members[0].log(10 * MIB).splitlines() if f"{client.session:#x}" in line)

    return wait_until(line, zk.PATIENCE, "a line in the log")


def frame_of(request):
    return buffer(int32(1) + int32(request.op) + request.body)


MALFORMED = {
    "empty": buffer(b""),
    "negative length": int32(-1),
    "short body": frame_of(zk.Request(4, buffer("/a"))),
    "string beyond the frame": frame_of(zk.Request(4, int32(2**31 - 1) + b"/a\0")),
    "huge list": frame_of(zk.Request(101, bytes(8) + int32(2**31 - 1))),
    "nested multi": frame_of(zk.multi(zk.multi())),
    "write in a multiRead": frame_of(zk.multi_read(zk.delete("/a"))),
}


@pytest.mark.parametrize("frame", MALFORMED.values(), ids=MALFORMED)
def test_a_malformed_frame_closes_the_connection_and_leaves_the_session(cluster, frame):
    with cluster.session() as client:
        client.write(frame + frame_of(zk.create("/behind")))
        assert client.until_closed() == []
    assert "frame" in log_of_session(cluster, client)
    with client.resume(cluster.hosts) as back:
        assert back.call(zk.exists("/behind")).code == Code.NO_NODE


def test_a_frame_of_1_mib_closes_the_connection_and_one_byte_less_is_served(cluster):
    data = bytes(MIB - 1 + 4 - len(frame_of(zk.create("/large"))))
    with cluster.session() as client:
        client.do(zk.create("/large", data))
        assert client.do(zk.get("/large"))[0] == data
        client.write(int32(MIB))
        assert client.until_closed() == []
    line = log_of_session(cluster, client)
    assert str(MIB) in line and "--zookeeper-max-frame-bytes" in line


def test_a_flag_raises_the_limit_of_frames(server):
    flags = [f"--zookeeper-max-frame-bytes={MIB + 200_000}"]
    with zk.ZooKeeperCluster(server, flags=flags) as cluster, cluster.session() as client:
        assert client.do(zk.set_data("/", bytes(MIB + 100_000))).length == MIB + 100_000


def test_an_unknown_opcode_is_unimplemented_and_closes_the_connection(cluster):
    with cluster.session() as client:
        client.send(zk.multi(), zk.Request(77), zk.ping())
        assert [reply.code for reply in client.until_closed()] == [Code.OK, Code.UNIMPLEMENTED]


@pytest.mark.parametrize("first", [buffer(bytes(10)), int32(2**31 - 1), b"\xff\xff\xff\xfe", b"\x16\x03\x01\x02\x00"])
def test_a_malformed_first_frame_gets_no_answer(cluster, first):
    with zk.dial(cluster.hosts) as link:
        link.sendall(first)
        assert zk.read_to_end(link) == b""


def test_a_frame_may_arrive_byte_by_byte(cluster):
    with cluster.session() as client:
        write, client.write = client.write, lambda data: [write(bytes([byte])) for byte in data]
        assert client.do(zk.create("/slow")) == "/slow"


def test_a_client_that_never_reads_is_held_back_and_loses_no_answer(cluster):
    def sent():
        return int(zk.mntr(cluster.hosts)["zk_packets_sent"])

    with cluster.session() as client, cluster.session() as other:
        client.do(zk.create("/unread", bytes(MIB // 2)))
        before = sent()
        xids = client.send(*[zk.get("/unread")] * 400)
        other.pipeline([zk.sync(), zk.multi(), zk.sync()])
        assert sent() - before < 100
        assert [client.reply().xid for _ in xids] == xids


def test_a_connection_closes_at_16_mib_of_unsent_events(cluster):
    path = "/" + "e" * 100_000
    with cluster.session() as watcher, cluster.session() as reader, cluster.session() as writer:
        writer.do(zk.create(path))
        for client in (watcher, reader):
            client.do(zk.add_watch(path))
        for _ in range(40):
            writer.pipeline([zk.set_data(path, b"")] * 10)
            assert len(reader.take_events()) == 10
        assert len(watcher.until_closed()) < 400
    assert "events" in log_of_session(cluster, watcher)


def test_the_largest_backlog_is_closed_when_too_many_answers_are_unsent(cluster, stack):
    greedy, modest = stack.enter_context(cluster.session()), []
    greedy.do(zk.create("/large", bytes(1_000_000)))
    greedy.send(zk.multi_read(*[zk.get("/large")] * 16))
    # The kernel takes an unknown part of each answer, so clients are added until the limit is reached.
    while metric_total(cluster.members[0], "cairn_zookeeper_dropped_connections_total") == 0:
        assert len(modest) < 100
        modest.append(stack.enter_context(cluster.session()))
        modest[-1].send(zk.multi_read(*[zk.get("/large")] * 12))
        assert select.select([modest[-1].socket], [], [], zk.PATIENCE)[0]
    assert "too many answers are unsent" in log_of_session(cluster, greedy)
    assert len(modest) >= 21 and {len(client.reply().value) for client in modest} == {12}


def test_the_largest_holder_is_closed_when_the_watches_take_too_much_memory(cluster):
    def watch(client, numbers):
        for number in numbers:
            client.do(zk.add_watch(f"/{number}" + "w" * (MIB // 2)))

    with cluster.session() as greedy, cluster.session() as modest:
        watch(greedy, range(50))
        watch(modest, range(50, 70))
        assert greedy.until_closed() == []
        assert zk.mntr(cluster.hosts)["zk_watch_count"] == "20"
    assert "--zookeeper-watch-bytes" in log_of_session(cluster, greedy)


def test_the_member_survives_damaged_requests(cluster):
    chance = random.Random(1)
    requests = [
        zk.create("/damaged/a", b"1", zk.EPHEMERAL), zk.multi(zk.create("/damaged"), zk.check("/damaged", 0)),
        zk.exists("/damaged/a", True), zk.children2("/damaged", True), zk.add_watch("/damaged/a", True),
        zk.set_watches(1, ["/damaged"], ["/a"], ["/b"], ["/c"], ["/d"]), zk.remove_watches("/damaged"), zk.auth("a:b"),
        zk.multi_read(zk.get("/damaged")), zk.ephemerals("/damaged"), zk.count_descendants("/damaged"),
    ]  # fmt: skip
    for _ in range(300):
        with cluster.session() as client, contextlib.suppress(zk.Closed):
            for request in chance.choices(requests, k=5):
                body = bytearray(request.body)
                body[chance.randrange(len(body))] = chance.choice(b"\0\1\xff/.")
                client.write(frame_of(request._replace(body=bytes(body))))
            client.write(frame_of(zk.close_session()))
            zk.read_to_end(client.socket)
    assert cluster.members[0].running
