"""Crowds from several loopback addresses reach each limit on handshakes, while the member's memory is capped."""

import asyncio
import contextlib
import resource
import socket
import ssl

import pytest
from harness import wait_until
from harness.auth import cap_memory
from harness.tls import PATIENCE, TlsCluster, client_context, client_hello, whole_log

MEMBER_FILES = 4096
# By port: running handshakes of one address, all running handshakes, all unfinished handshakes.
LIMITS = {"client": (64, 1000, MEMBER_FILES // 2), "peer": (16, 64, 256)}
SET_ASIDE = 256
SPARE_MEMORY = 160 << 20
PORTS = pytest.mark.parametrize("port", LIMITS)


@pytest.fixture(scope="module")
def cluster(server, api):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < MEMBER_FILES:
        pytest.skip(f"the limit of {hard} open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with TlsCluster(server, members=1, api=api, start=False) as running:
        member = running.members[0]
        member.command = ["prlimit", f"--nofile={MEMBER_FILES}", *member.command]
        running.start()
        cap_memory(member, SPARE_MEMORY)
        yield running


@pytest.fixture
def connect(cluster):
    """Opens a connection from 127.0.0.`source` and sends `data`. The connections close after the test."""
    with contextlib.ExitStack() as stack:

        def open_one(port, source, data=b""):
            target = ("127.0.0.1", cluster.members[0].ports[port])
            connection = stack.enter_context(socket.create_connection(target, PATIENCE, (f"127.0.0.{source}", 0)))
            connection.sendall(data)
            return connection

        yield open_one
    for port in LIMITS:
        wait_until(lambda port=port: handshakes(cluster, "open", port) == 0, PATIENCE, "no handshakes")


def handshakes(cluster, state, port):
    return cluster.metric(0, f"cairn_tls_handshakes_{state}", port=port)


def wait_for_limit(cluster, state, port, limit):
    count = wait_until(lambda: (now := handshakes(cluster, state, port)) >= limit and now, PATIENCE, "the limit")
    assert count == limit


def shake_hands(cluster, port, connection):
    """In TLS 1.2, the client's handshake ends after the member's."""
    authority = cluster.peer_ca if port == "peer" else cluster.ca
    identity = cluster.members[0].peer_identity if port == "peer" else cluster.root
    context = client_context(authority.cert, identity, ssl.TLSVersion.TLSv1_2)
    context.wrap_socket(connection, server_hostname="127.0.0.1").close()


class SlowClient:
    """Sends its first message at once, and the rest only in finish()."""

    def __init__(self, context, connection):
        self.connection, self.incoming, self.outgoing = connection, ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname="127.0.0.1")
        assert not self.step()

    def step(self):
        try:
            self.tls.do_handshake()
        except ssl.SSLWantReadError:
            return False
        finally:
            self.connection.sendall(self.outgoing.read())
        return True

    def finish(self):
        while not self.step():
            received = self.connection.recv(1 << 16)
            assert received, "the member closed the connection"
            self.incoming.write(received)


def slow_clients(cluster, connect, source, count):
    context = client_context(cluster.ca.cert, cluster.root, ssl.TLSVersion.TLSv1_2)
    return [SlowClient(context, connect("client", source)) for _ in range(count)]


def failures(cluster, port):
    return cluster.metric(0, "cairn_tls_handshake_failures_total", port=port)


def was_answered(connection):
    connection.setblocking(False)
    with contextlib.suppress(BlockingIOError, ConnectionError):
        return connection.recv(1) != b""
    return False


@PORTS
def test_another_address_overtakes_a_crowd_from_one_address(cluster, connect, port):
    of_one_address, _, unfinished = LIMITS[port]
    hello = client_hello(cluster.context())
    crowd = [connect(port, 2, hello) for _ in range(unfinished - 10)]
    wait_for_limit(cluster, "running", port, of_one_address)
    shake_hands(cluster, port, connect(port, 3))
    assert sum(map(was_answered, crowd)) < len(crowd) / 2


def test_a_long_queue_serves_the_newest_client_of_an_address_first(cluster, connect):
    """The crowd stalls, so its places become free every two seconds, and its oldest waiters have then waited long."""
    of_one_address, hello = LIMITS["client"][0], client_hello(cluster.context())
    for _ in range(of_one_address):
        connect("client", 2, hello)
    wait_for_limit(cluster, "running", "client", of_one_address)
    crowd = [connect("client", 2, hello) for _ in range(1000)]
    shake_hands(cluster, "client", connect("client", 2))
    assert sum(map(was_answered, crowd)) < len(crowd) / 2


def test_slow_clients_give_up_their_places_and_can_still_finish(cluster, connect):
    of_one_address = LIMITS["client"][0]
    slow = slow_clients(cluster, connect, 2, of_one_address)
    wait_for_limit(cluster, "running", "client", of_one_address)
    queued = slow_clients(cluster, connect, 2, of_one_address)
    for client in queued:
        client.connection.recv(1, socket.MSG_PEEK)  # It has taken the place of a slow one.
    for client in slow + queued:
        client.finish()


def test_stalled_handshakes_close_when_too_many_are_set_aside(cluster, connect):
    of_one_address, hello = LIMITS["client"][0], client_hello(cluster.context())
    before = failures(cluster, "client")
    (oldest,) = slow_clients(cluster, connect, 10, 1)
    wait_for_limit(cluster, "running", "client", 1)
    for source in range(10, 11 + SET_ASIDE // of_one_address):
        for _ in range(2 * of_one_address):
            connect("client", source, hello)
    wait_until(lambda: failures(cluster, "client") > before, PATIENCE, "a closed connection")
    oldest.finish()  # The time limit would have closed this one first.


def test_silent_connections_close_before_a_handshake_that_is_set_aside(cluster, connect):
    of_one_address, _, unfinished = LIMITS["client"]
    before = failures(cluster, "client")
    oldest, *_ = slow_clients(cluster, connect, 2, of_one_address)
    wait_for_limit(cluster, "running", "client", of_one_address)
    shake_hands(cluster, "client", connect("client", 2))  # It takes the place of the oldest.
    for _ in range(unfinished - of_one_address + 10):
        connect("client", 2)
    wait_until(lambda: failures(cluster, "client") > before, PATIENCE, "a closed connection")
    oldest.finish()


@PORTS
def test_many_addresses_fill_all_places_and_a_new_address_gets_one(cluster, connect, port):
    of_one_address, running, _ = LIMITS[port]
    hello = client_hello(cluster.context())
    for source in range(10, 12 + running // of_one_address):
        for _ in range(of_one_address):
            connect(port, source, hello)
    wait_for_limit(cluster, "running", port, running)
    shake_hands(cluster, port, connect(port, 3))


@PORTS
def test_the_address_with_the_most_connections_loses_the_excess(cluster, connect, port):
    unfinished, before = LIMITS[port][2], failures(cluster, port)
    oldest = connect(port, 3)
    for _ in range(unfinished + 99):
        connect(port, 2)
    wait_until(lambda: failures(cluster, port) >= before + 100, PATIENCE, "100 closed connections")
    wait_for_limit(cluster, "open", port, unfinished)
    shake_hands(cluster, port, oldest)
    lines = [line for line in whole_log(cluster.members[0]).splitlines() if "this address has the most" in line]
    (line,) = (line for line in lines if f"port={port}" in line)
    assert "127.0.0.2" in line


def test_all_honest_clients_behind_one_address_are_served(cluster):
    member, context = cluster.members[0], cluster.context()

    async def ask():
        reader, writer = await asyncio.open_connection("127.0.0.1", member.ports["client"], ssl=context)
        writer.write(b"GET /version HTTP/1.1\r\nhost: a\r\n\r\n")
        with contextlib.closing(writer):
            return await reader.readline()

    async def ask_together():
        return await asyncio.wait_for(asyncio.gather(*(ask() for _ in range(150))), PATIENCE)

    assert set(asyncio.run(ask_together())) == {b"HTTP/1.1 200 OK\r\n"}
