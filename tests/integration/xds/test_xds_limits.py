"""The limits of docs/limits.md, and streams that do not read."""

import struct

import http2
import pytest
from assignments import names, ports, shares
from harness import wait_until
from harness.auth import AuthCluster, metric_total
from harness.xds import ADS, CDS, EDS, PATIENCE_SECONDS, Ads, decode, discovery_request, instance, register, register_all


@pytest.fixture(scope="module")
def single(server):
    """A member without the streams of other files."""
    with AuthCluster(server) as running:
        yield running


@pytest.fixture(autouse=True)
def idle_afterwards(single):
    """A member without streams holds nothing for xDS."""
    yield
    for gauge in ("xds_streams", "xds_services", "xds_held_bytes", "config_watches", "registry_held_reads"):
        wait_for_gauge(single, f"cairn_{gauge}", 0)


def wait_for_gauge(cluster, gauge, value):
    wait_until(lambda: metric_total(cluster.members[0], gauge) == value, PATIENCE_SECONDS, f"{gauge} to be {value}")


def numbered(prefix, count):
    return [f"{prefix}{number:05}" for number in range(count)]


def unread_streams(endpoint, requests):
    """Returns a connection with one stream for each request. The member may send nothing until a WINDOW_UPDATE."""
    initial_window_size = 4
    connection = http2.Connection(endpoint)
    connection.send(http2.frame(http2.SETTINGS, payload=struct.pack(">HI", initial_window_size, 0)))
    for number, request in enumerate(requests):
        headers = http2.frame(http2.HEADERS, http2.END_HEADERS, 2 * number + 1, http2.call_headers(ADS.encode()))
        connection.send(headers + http2.frame(http2.DATA, 0, 2 * number + 1, http2.message(request)))
    return connection


def responses_of(connection):
    """Lets the member send on the first stream, and yields its responses."""
    for stream in (0, 1):
        connection.send(http2.frame(http2.WINDOW_UPDATE, 0, stream, struct.pack(">I", 1 << 30)))
    data = b""
    for kind, _, _, payload in connection.frames(PATIENCE_SECONDS):
        data += payload if kind == http2.DATA else b""
        while len(data) >= 5 and len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
            yield data[5:end]
            data = data[end:]


def test_a_stream_may_have_10000_names_of_a_type(connect):
    stream = connect()
    assert names(stream.ask(CDS, numbered("s", 10_000))) == numbered("s", 10_000)
    stream.request(CDS, numbered("s", 10_001))
    code, text = stream.end()
    assert code == "RESOURCE_EXHAUSTED" and "10000 names of one type" in text


def test_a_million_empty_names_are_refused(connect):
    stream = connect()
    stream.send(discovery_request(type_url=CDS) + b"\x1a\x00" * 1_000_000)
    assert stream.end()[0] == "RESOURCE_EXHAUSTED"


def test_a_wildcard_may_have_10000_services(root, connect, name):
    register_all(root, [instance(service, "a", 1, namespace=name) for service in numbered("s", 10_001)])
    stream = connect(user_agent_name="envoy", cluster=name)
    stream.request(CDS)
    code, text = stream.end()
    assert code == "RESOURCE_EXHAUSTED" and "10000 names of one type" in text


def test_a_member_follows_25000_services(single, connect):
    first, second, third, late = (connect() for _ in range(4))
    for stream, prefix, count in ((first, "a", 10_000), (second, "b", 10_000), (third, "c", 5000)):
        stream.request(EDS, numbered(prefix, count))
    wait_for_gauge(single, "cairn_xds_services", 25_000)
    assert names(late.ask(EDS, ["a00000"])) == ["a00000"]
    late.request(EDS, ["one more"])
    code, text = late.end()
    assert code == "RESOURCE_EXHAUSTED" and "25000 services" in text
    third.close()
    wait_for_gauge(single, "cairn_xds_services", 20_000)
    assert names(connect().ask(EDS, ["one more"])) == ["one more"]


def test_streams_and_names_hold_256_mib_at_most(single, connect):
    long_names = numbered("x" * 252, 7500)
    cost = 2048 + len(long_names) * (500 + 5 * 257)
    for count in range(1, (256 << 20) // cost + 1):
        holder = connect()
        holder.request(EDS, long_names)
        wait_for_gauge(single, "cairn_xds_held_bytes", count * cost)
    late = connect()
    late.request(EDS, long_names)
    code, text = late.end()
    assert code == "RESOURCE_EXHAUSTED" and "256 MiB" in text
    holder.request(EDS, [])
    wait_for_gauge(single, "cairn_xds_held_bytes", (count - 1) * cost + 2048)
    assert names(connect().ask(EDS, ["web"])) == ["web"]


def test_endpoints_of_many_names_come_in_responses_of_about_1_mib(single):
    request = discovery_request(type_url=EDS, resource_names=numbered("x" * 252, 7500))
    with Ads(single.endpoints[0]) as stream:
        stream.send(request)
        counts = []
        while sum(counts) < 7500:
            counts.append(len(stream.receive(EDS)))
    assert sum(counts) == 7500 and (max(counts) - 1) * 257 <= 1 << 20


def test_zones_beyond_the_64_kept_encodings_are_still_preferred(single, root, connect, name):
    zones = range(1, 67)
    register_all(root, [instance(name, f"i{port}", port, zone=f"z{port}") for port in zones])
    for port in zones:
        assert shares(connect(zone=f"z{port}").ask(EDS, [name])[0])[0] == {port: 100}
    for port, encodings in ((64, 0), (65, 1)):
        before = metric_total(single.members[0], "cairn_xds_encodings_total")
        connect(zone=f"z{port}").ask(EDS, [name])
        assert metric_total(single.members[0], "cairn_xds_encodings_total") == before + encodings


def test_a_stream_that_does_not_read_skips_states_and_delays_nobody(single, root, connect, name):
    # Each response has 90 KB, so three of them fill the stream's buffer.
    register_all(root, [instance(name, f"i{port}", port) for port in range(1, 4001)])
    with unread_streams(single.endpoints[0], [discovery_request(type_url=EDS, resource_names=[name])]) as slow:
        wait_for_gauge(single, "cairn_xds_services", 1)
        for port in range(4001, 4021):
            register(root, name, f"i{port}", port)
        assert len(ports(connect().ask(EDS, [name])[0])) == 4020
        counts = []
        for data in responses_of(slow):
            (resource,) = decode("envoy.service.discovery.v3.DiscoveryResponse", data).resources
            counts.append(len(ports(decode(EDS, resource.value))))
            if counts[-1] == 4020:
                break
    assert counts[-1] == 4020 and len(counts) <= 5


def test_the_status_lists_100_clients_by_default_and_1000_or_256_kib_at_most(single, root):
    short = discovery_request(type_url=EDS, resource_names=["short"])
    long = discovery_request(type_url=EDS, resource_names=["long"], error_detail={"message": "x" * 1024})
    with unread_streams(single.endpoints[0], [short] * 1100 + [long] * 300):
        wait_until(lambda: root.Xds.GetXdsStatus(service="long").members[0].client_count == 300, PATIENCE_SECONDS, "all")
        listed = [root.Xds.GetXdsStatus(service="short", limit=limit).members[0] for limit in (0, 5000)]
        assert [(len(member.clients), member.client_count) for member in listed] == [(100, 1100), (1000, 1100)]
        sizes = [client.ByteSize() for client in root.Xds.GetXdsStatus(service="long", limit=1000).members[0].clients]
        assert sum(sizes[:-1]) < 256 << 10 <= sum(sizes)
