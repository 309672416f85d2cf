"""Callers that stall a handshake or speak the wrong protocol harm nobody else."""

import contextlib
import random
import resource
import socket
import ssl
import struct

import grpc
import pytest
from guard import open_sockets
from harness import Client, Cluster, wait_until
from harness.tls import (
    HTTPS_PORTS,
    PATIENCE,
    TlsCluster,
    client_context,
    client_hello,
    open_tls,
    read_until_closed,
    whole_log,
)


@pytest.fixture(scope="module")
def cluster(server, api):
    # The term must not change, so a busy machine must not cause an election.
    with TlsCluster(server, flags=["--election-timeout=3000"], api=api) as running:
        yield running


@pytest.fixture(autouse=True)
def harmless(cluster):
    terms = cluster.terms()
    yield
    for index in range(3):
        assert_serves(cluster, index)
    assert cluster.terms() == terms


def assert_serves(cluster, index):
    """A new gRPC connection and a new HTTP connection both work."""
    with cluster.connect(index) as client:
        client.KV.Put(cluster.api.PutRequest(key=b"a", value=b"1"), timeout=PATIENCE, wait_for_ready=True)
    assert cluster.ask(index, "GET", "/kv/a") == (200, b"1")


def connect_and_send(port, data, source="127.0.0.1"):
    connection = socket.create_connection(("127.0.0.1", port), PATIENCE, (source, 0))
    with contextlib.suppress(ConnectionError):
        connection.sendall(data)
    return connection


def wait_for_log(member, text):
    wait_until(lambda: text in whole_log(member), PATIENCE, f"the log line {text!r}")


def test_silent_and_stalled_callers_are_closed_on_every_port(cluster):
    member, hello = cluster.members[0], client_hello(cluster.context())
    with contextlib.ExitStack() as stack:
        stalled = [
            stack.enter_context(connect_and_send(member.ports[port], data))
            for port in (*HTTPS_PORTS, "peer")
            for data in (b"", hello[:1], hello[:100], hello)
        ]
        assert_serves(cluster, 0)
        for connection in stalled:
            read_until_closed(connection)
    wait_for_log(member, "the handshake did not finish in time")
    assert cluster.metric(0, "cairn_tls_handshakes_open", port="client") == 0


@pytest.mark.parametrize(
    "port, crowd, whole_hello", [("client", 5000, False), ("client", 5000, True), ("peer", 5000, False)]
)
def test_a_crowd_of_half_handshakes_causes_no_election_and_leaves_nothing(cluster, port, crowd, whole_hello):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard < crowd + 2000:
        pytest.skip(f"the limit of {hard} open files is too low")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    leader, hello = cluster.leader(), client_hello(cluster.context())
    member = cluster.members[leader]
    sockets = open_sockets(member.pid)
    failures = cluster.metric(leader, "cairn_tls_handshake_failures_total", port=port)
    with contextlib.ExitStack() as stack:
        client = stack.enter_context(cluster.connect(leader))
        for number in range(crowd):
            if number % 100 == 0:
                client.KV.Put(cluster.api.PutRequest(key=b"during"), timeout=PATIENCE)
            stack.enter_context(
                connect_and_send(member.ports[port], hello if whole_hello else hello[:100], "127.0.0.2")
            )
        # The crowd has another address, so a new caller is served at its first attempt.
        assert cluster.ask(leader, "GET", "/kv/during")[0] == 200
    wait_until(lambda: cluster.metric(leader, "cairn_tls_handshakes_open", port=port) == 0, PATIENCE, "no handshakes")
    wait_until(lambda: open_sockets(member.pid) < sockets + 20, PATIENCE, "closed sockets")
    assert cluster.metric(leader, "cairn_tls_handshake_failures_total", port=port) > failures
    assert whole_log(member).count("a TLS handshake failed") < 50


def test_plain_callers_of_a_tls_port_are_told_and_closed(cluster):
    member = cluster.members[1]
    for port in HTTPS_PORTS:
        with connect_and_send(member.ports[port], b"GET /health HTTP/1.1\r\nhost: a\r\n\r\n") as connection:
            answer = read_until_closed(connection)
        assert answer.startswith(b"HTTP/1.0 400") and b"use https://" in answer, port
    with Client(cluster.api, member.endpoint) as client, pytest.raises(grpc.RpcError) as refused:
        client.KV.Put(cluster.api.PutRequest(key=b"plain"), timeout=PATIENCE)
    assert refused.value.code() == grpc.StatusCode.UNAVAILABLE
    wait_for_log(member, "the other side does not speak TLS")


def test_a_plain_caller_of_a_tls_port_can_finish_its_body_and_read_the_answer(cluster):
    body = bytes(16 << 20)  # The sockets' buffers hold less.
    request = b"PUT /kv/a HTTP/1.1\r\nhost: a\r\ncontent-length: %d\r\n\r\n" % len(body)
    with socket.create_connection(("127.0.0.1", cluster.members[1].ports[HTTPS_PORTS[0]]), PATIENCE) as connection:
        connection.sendall(request + body)
        with connection.makefile("rb") as answer:
            assert answer.read().endswith(b"use https://\n")


def test_tls_callers_of_a_plain_port_are_closed(cluster, server):
    with Cluster(server, members=1, api=cluster.api) as plain:
        ports = [int(plain.members[0].flag(f"listen-{name}-urls").rpartition(":")[2]) for name in ("client", "peer")]
        for port in (*ports, cluster.members[0].ports["probes"]):
            with pytest.raises((ssl.SSLError, ConnectionError)):
                open_tls(port, cluster.context())
        plain.wait_until_ready()


def test_damaged_handshakes_and_records_end_only_their_connection(cluster):
    member, hello, chance = cluster.members[2], client_hello(cluster.context()), random.Random(3)
    for port in ("client", "consul", "peer"):
        for _ in range(50):
            damaged = bytearray(hello)
            damaged[chance.randrange(len(hello))] ^= 1 << chance.randrange(8)
            with connect_and_send(member.ports[port], damaged + chance.randbytes(100)) as connection:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_WR)
                read_until_closed(connection)
    for start in (b"", b"GET /kv/a HTTP/1.1\r\n", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"):
        with open_tls(member.ports["client"], cluster.context()) as connection:
            connection.sendall(start)
            socket.socket.sendall(connection, b"\x17\x03\x03\x00\x20" + bytes(32))  # This record bypasses TLS.
            assert b"200" not in read_until_closed(connection)


def test_an_oversized_frame_on_the_peer_port_is_refused(cluster):
    member = cluster.members[0]
    before = cluster.metric(0, "cairn_peer_refusals_total", reason="no_hello")
    context = client_context(cluster.peer_ca.cert, cluster.members[1].peer_identity)
    with open_tls(member.ports["peer"], context) as connection:
        connection.sendall(struct.pack("<IIQ", 0xFFFFFFFF, 1, 0))  # length, type "hello", checksum
        assert read_until_closed(connection) == b""
    assert cluster.metric(0, "cairn_peer_refusals_total", reason="no_hello") > before
    wait_for_log(member, "4294967295")
