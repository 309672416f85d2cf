"""What a stream gets for its requests, and what it does not get."""

import pytest
from assignments import names, ports, route_of
from harness import Api
from harness.auth import metric_total
from harness.xds import CDS, EDS, LDS, configure, discovery_request, register, unpack


@pytest.mark.parametrize("form", ["{}", "default/{}"])
def test_a_listener_leads_to_a_cluster_and_its_endpoints(root, connect, name, form):
    register(root, name, "a", 1)
    stream = connect()
    (listener,) = stream.ask(LDS, [form.format(name)])
    manager = unpack(listener.api_listener.api_listener)
    assert listener.name == form.format(name)
    assert [unpack(each.typed_config).DESCRIPTOR.name for each in manager.http_filters] == ["Router"]
    assert list(manager.route_config.virtual_hosts[0].domains) == ["*"]
    route = route_of(listener)
    assert (route.match.WhichOneof("path_specifier"), route.match.prefix) == ("prefix", "")

    (cluster,) = stream.ask(CDS, [route.route.cluster])
    assert (cluster.name, cluster.type) == (f"default/{name}", cluster.EDS)
    assert cluster.eds_cluster_config.eds_config.HasField("ads")
    (assignment,) = stream.ask(EDS, [form.format(name)])
    assert (assignment.cluster_name, ports(assignment)) == (form.format(name), [1])


def test_a_name_is_split_at_its_first_slash(root, connect, name):
    register(root, "a/b c", "a", 1, namespace=name)
    assert ports(connect().ask(EDS, [f"{name}/a/b c"])[0]) == [1]


@pytest.mark.parametrize("asked", ["nobody", "/nobody", "no body/web", "default/", "a\nb", "x" * 257])
def test_an_unknown_or_impossible_service_exists_without_endpoints(connect, asked):
    stream = connect()
    cluster = route_of(stream.ask(LDS, [asked])[0]).route.cluster
    assert names(stream.ask(CDS, [cluster])) == [cluster]
    assert ports(stream.ask(EDS, [cluster])[0]) == []


def test_neither_an_ack_nor_a_nack_is_answered(root, connect, name):
    register(root, name, "a", 1)
    stream = connect()
    for type_url in (LDS, CDS, EDS):
        stream.ask(type_url, [name])
        stream.request(type_url)
        stream.reject(type_url, "no")
        stream.request(type_url, [name, name])
    assert stream.pending() == []
    register(root, name, "b", 2)
    assert ports(stream.receive(EDS)[0]) == [1, 2]


def test_a_change_that_leaves_the_bytes_equal_is_not_sent(root, connect, name):
    register(root, name, "a", 1)
    stream = connect()
    for type_url in (LDS, CDS, EDS):
        stream.ask(type_url, [name])
    register(root, name, "a", 1, tags=["new"], state="INSTANCE_STATE_WARNING")
    register(root, name, "b", 2, state="INSTANCE_STATE_CRITICAL")
    configure(root, name, policy="weighted-random")
    assert stream.pending() == []


def test_a_request_with_a_stale_nonce_adds_names(connect, name):
    stream = connect()
    stream.ask(EDS, [name])
    stream.request(EDS, [name, "second"], response_nonce="stale")
    assert names(stream.receive(EDS)) == ["second"]


def test_a_new_stream_gets_everything_and_only_its_first_request_has_the_node(root, connect, name):
    register(root, name, "a", 1, zone="north")
    register(root, name, "b", 2, zone="south")
    first, second = connect(zone="south"), connect(zone="south")
    for type_url in (LDS, CDS, EDS):
        resources = first.ask(type_url, [name])
        second.request(type_url, [name], version_info=first.versions[type_url], response_nonce=first.nonces[type_url])
        assert second.receive(type_url) == resources
    assert [group.locality.zone for group in resources[0].endpoints] == ["south", "north"]


@pytest.mark.parametrize("type_url", [LDS, CDS])
def test_listeners_and_clusters_come_as_whole_lists(root, connect, name, type_url):
    stream = connect()
    stream.ask(type_url, [name])
    assert names(stream.ask(type_url, [name, "second"])) == [name, "second"]
    configure(root, name, policy="ring-hash", hash_header="user")
    assert names(stream.receive(type_url)) == [name, "second"]


@pytest.mark.parametrize("type_url", [LDS, CDS, EDS])
def test_dropping_the_last_name_is_no_wildcard(root, connect, name, type_url):
    stream = connect()
    stream.ask(type_url, [name])
    stream.request(type_url, [])
    assert stream.pending() == []
    register(root, name, "a", 1)
    configure(root, name, policy="ring-hash", hash_header="user")
    assert stream.pending() == []
    assert names(stream.ask(type_url, [name])) == [name]


def test_a_change_is_encoded_once_for_all_zones_without_instances(single, root, connect, name):
    streams = [connect(zone=f"zone-{number}") for number in range(10)]
    for stream in streams:
        stream.ask(EDS, [name])
    before = {what: metric_total(single.members[0], f"cairn_xds_{what}_total") for what in ("encodings", "responses")}
    register(root, name, "a", 1, zone="north")
    assert [ports(stream.receive(EDS)[0]) for stream in streams] == [[1]] * 10
    grown = {what: metric_total(single.members[0], f"cairn_xds_{what}_total") - count for what, count in before.items()}
    assert grown == {"encodings": 1, "responses": 10}


def test_a_client_that_closes_its_side_gets_its_answers_and_then_the_end(connect, name):
    stream = connect()
    stream.request(EDS, [name])
    stream.send(None)
    assert names(stream.receive(EDS)) == [name]
    assert stream.end() == ("OK", "")


def test_an_unknown_type_leaves_the_stream_open(connect):
    stream = connect()
    stream.request("type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret", ["key"])
    assert stream.pending() == []


@pytest.mark.parametrize(
    ("data", "code", "text"),
    [
        (b"\xff\xff\xff", "INTERNAL", "no valid cairn.xds.DiscoveryRequest"),
        (b"\x12\x7f", "INTERNAL", "no valid cairn.xds.DiscoveryRequest"),
        (b"\x7b" * 1000, "INTERNAL", "nest more than 50 levels"),
        (b"\x12\xff\xff\x7f" + b"x" * 100_000, "INTERNAL", "no valid cairn.xds.DiscoveryRequest"),
        (b"", "INVALID_ARGUMENT", "no type_url"),
    ],
    ids=["no tag", "cut", "deep", "large and cut", "empty"],
)
def test_a_malformed_request_ends_only_its_stream(connect, name, data, code, text):
    other, stream = connect(), connect()
    other.ask(EDS, [name])
    stream.send(data)
    ended = stream.end()
    assert ended[0] == code and text in ended[1], ended
    assert other.pending() == []


@pytest.mark.parametrize("field", [b"\x1a\x00", b"\x1a\x01\xff", b"\x1a\x82\x02" + b"x" * 258], ids=len)
def test_a_name_must_be_short_text(connect, field):
    stream = connect()
    stream.send(discovery_request(type_url=LDS) + field)
    code, text = stream.end()
    assert code == "INVALID_ARGUMENT" and "1 to 257 bytes of UTF-8" in text


def test_reflection_describes_every_service_that_it_lists(root):
    api = Api("proto/grpc/reflection_v1.proto")

    def ask(**fields):
        request = api.ServerReflectionRequest(**fields).SerializeToString()
        path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
        (response,) = root.send(path, request, api.ServerReflectionResponse.FromString)
        return response

    listed = [service.name for service in ask(list_services="").list_services_response.service]
    assert {"cairn.v1.Xds", "etcdserverpb.KV", "grpc.health.v1.Health"} <= set(listed)
    assert [name for name in listed if ask(file_containing_symbol=name).HasField("error_response")] == []
