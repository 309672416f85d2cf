"""The early refusal of a large body reaches a client that is still sending, with and without TLS."""

import contextlib

import pytest
from harness.http_versions import http_connection
from harness.tls import PATIENCE, TlsCluster, exchange

MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster(server, api):
    with TlsCluster(server, members=1, api=api, start=False) as running:
        member = running.members[0]
        for name in ("client", "consul"):
            flag = f"listen-{name}-urls"
            member.set_flags(**{flag: f"http://127.0.0.1:{member.ports[name]},{member.flag(flag)}"})
        running.start()
        yield running


def connect(cluster, scheme, port):
    if scheme == "https":
        return cluster.https(0, port)
    return contextlib.closing(http_connection("127.0.0.1", cluster.members[0].ports[port], timeout=PATIENCE))


@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize("port", ["client", "consul"])
@pytest.mark.parametrize("is_chunked", [False, True])
def test_a_client_that_sends_everything_first_reads_the_refusal_and_its_limit(cluster, scheme, port, is_chunked):
    # The sockets' buffers cannot hold this body, and http.client reads nothing until it has sent all of it.
    pieces = [bytes(MIB)] * 24
    with connect(cluster, scheme, port) as connection:
        status, text = exchange(connection, "PUT", "/v1/txn", iter(pieces) if is_chunked else b"".join(pieces))
    assert status == 413
    assert f"too large: send at most {MIB} bytes" in text.decode()


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_an_endless_body_is_cut_off(cluster, scheme):
    with connect(cluster, scheme, "consul") as connection, pytest.raises(OSError) as failure:
        connection.request("PUT", "/v1/txn", iter(lambda: bytes(MIB), None))
    assert not isinstance(failure.value, TimeoutError)
