"""HTTP requests and gRPC calls share one HTTP/2 connection, as they do behind a proxy.

The other tests of HTTP routes run over HTTP/2 with CAIRN_HTTP=2.
"""

import contextlib
import json
import subprocess

import pytest
from harness import wait_until
from harness.auth import (
    EVERYTHING,
    PATIENCE_SECONDS,
    READ,
    AuthCluster,
    add_user,
    basic,
    change,
    fixed_token,
    metric_total,
    secured,
)
from harness.http2_client import Http2Connection
from http2 import message

OK, UNIMPLEMENTED, UNAUTHENTICATED = "0", "12", "16"
ROOT = basic("root")


@pytest.fixture(scope="module")
def cluster(server):
    with secured(server) as running:
        yield running


def connect(endpoint):
    return contextlib.closing(Http2Connection(endpoint, timeout=PATIENCE_SECONDS))


@pytest.fixture
def connection(cluster):
    with connect(cluster.endpoints[0]) as opened:
        yield opened


def ask(connection, *request):
    response = connection.start(*request).wait()
    return response.status, response.read()


def start_call(connection, path, request, token):
    headers = {"content-type": "application/grpc", "te": "trailers", "token": token}
    return connection.start("POST", path, message(request.SerializeToString()), headers)


def put(connection, api, key, value, token):
    """Returns the status of a gRPC put."""
    response = start_call(connection, "/etcdserverpb.KV/Put", api.PutRequest(key=key, value=value), token).wait()
    response.read()
    return response.headers["grpc-status"]


def next_watch_response(api, watch):
    return api.WatchResponse.FromString(watch.read(int.from_bytes(watch.read(5)[1:], "big")))


def reports(events, key):
    """Reads a stream until it names `key` or ends."""
    return any(f'"{key}"'.encode() in line for line in events)


def start_blocking_query(connection, key, headers):
    index = connection.start("GET", f"/v1/kv/{key}", None, headers).wait().headers["x-consul-index"]
    return connection.start("GET", f"/v1/kv/{key}?index={index}&wait=5m", None, headers)


def wait_for_blocking_queries(cluster, count):
    def is_reached():
        return metric_total(cluster.members[0], "cairn_consul_held_reads") == count

    wait_until(is_reached, PATIENCE_SECONDS, f"{count} blocking queries")


def test_a_watch_a_stream_and_writes_of_both_kinds_share_a_connection(cluster, connection, api):
    token = cluster.root.token
    request = api.WatchRequest(create_request={"key": b"mixed"})
    watch = start_call(connection, "/etcdserverpb.Watch/Watch", request, token).wait()
    assert next_watch_response(api, watch).created
    events = connection.start("GET", "/kv/mixed?watch", None, ROOT).wait()
    assert events.status == 200

    assert put(connection, api, b"mixed", b"by-grpc", token) == OK
    assert ask(connection, "PUT", "/kv/mixed", b"by-http", ROOT)[0] == 200
    values = []
    while len(values) < 2:
        values += [event.kv.value for event in next_watch_response(api, watch).events]
    assert values == [b"by-grpc", b"by-http"]
    assert reports(events, "mixed")
    assert ask(connection, "GET", "/kv/mixed", None, ROOT) == (200, b"by-http")


def test_the_content_type_tells_grpc_from_http(cluster, connection, api):
    unknown = start_call(connection, "/etcdserverpb.KV/Nothing", api.PutRequest(), cluster.root.token).wait()
    assert (unknown.status, unknown.headers["grpc-status"]) == (200, UNIMPLEMENTED)
    assert "unknown method Nothing" in unknown.headers["grpc-message"]
    assert ask(connection, "POST", "/etcdserverpb.KV/Nothing") == (404, b"404 page not found\n")

    # This path names both a gRPC method and a route. The other headers count before and after the content type.
    path, as_json = "/cairn.v1.Admin/ListMembers", {"content-type": "application/json"}
    for headers in (ROOT, {**ROOT, **as_json}, {**as_json, **ROOT}, {"padding": "a" * 40_000, **ROOT, **as_json}):
        status, text = ask(connection, "POST", path, b"{}", headers)
        assert status == 200 and json.loads(text)["members"]
    assert ask(connection, "POST", path, b"{}", as_json)[0] == 401
    late = {"token": cluster.root.token, "te": "trailers", "content-type": "application/grpc"}
    call = connection.start("POST", path, message(b""), late).wait()
    assert call.read() and call.headers["grpc-status"] == OK


def test_a_page_of_another_site_cannot_call_a_route_that_has_the_path_of_a_grpc_method(connection):
    headers = {"user-agent": "Mozilla/5.0", "host": "evil.example", **ROOT, "content-type": "text/plain"}
    status, text = ask(connection, "POST", "/cairn.v1.Admin/ListMembers", b"{}", headers)
    assert status == 403 and b"--host-whitelist" in text


def test_each_request_has_its_own_login_and_only_its_own_stream_ends_with_a_right(cluster, connection):
    add_user(cluster.root, "ann", (READ, b"shared"))
    ann = {"authorization": f"Bearer {fixed_token(cluster.root, 'ann')}"}
    of_ann = connection.start("GET", "/kv/shared?watch", None, ann).wait()
    of_root = connection.start("GET", "/kv/shared?watch", None, ROOT).wait()
    assert (of_ann.status, of_root.status) == (200, 200)
    assert ask(connection, "GET", "/kv/shared")[0] == 401
    assert ask(connection, "PUT", "/kv/shared", b"v", ann)[0] == 403

    change(cluster.root.Auth.RoleRevokePermission, role="ann", key=b"shared")
    assert ask(connection, "PUT", "/kv/shared", b"v", ROOT)[0] == 201
    assert not reports(of_ann, "shared")
    assert reports(of_root, "shared")


def test_a_token_that_http_ignores_is_still_refused_for_grpc(server, api):
    with AuthCluster(server) as cluster, connect(cluster.endpoints[0]) as connection:
        cluster.root.Auth.RoleAdd(name="anonymous")
        cluster.root.Access.AddGrant(**EVERYTHING)
        cluster.enable()
        assert ask(connection, "PUT", "/v1/kv/key", b"v", {"x-consul-token": "foreign"})[0] == 200
        assert put(connection, api, b"key", b"v", "foreign") == UNAUTHENTICATED


@pytest.mark.parametrize("port", ["client", "consul"])
def test_a_cancelled_blocking_query_ends_alone(cluster, port):
    with connect(cluster.members[0].ports[port]) as connection:
        cancelled, kept = (start_blocking_query(connection, port, ROOT) for _ in range(2))
        wait_for_blocking_queries(cluster, 2)
        cancelled.cancel()
        wait_for_blocking_queries(cluster, 1)
        assert ask(connection, "PUT", f"/v1/kv/{port}", b"v", ROOT)[0] == 200
        assert kept.wait().status == 200


def test_the_metrics_of_grpc_leave_http_out(cluster, connection):
    def measure():
        names = {
            "requests": "cairn_http_requests_total",
            "calls": "cairn_grpc_calls",
            "received": "etcd_network_client_grpc_received_bytes_total",
            "sent": "etcd_network_client_grpc_sent_bytes_total",
        }
        return {key: metric_total(cluster.members[0], name) for key, name in names.items()}

    value, before = bytes(500_000), measure()
    assert connection.start("GET", "/kv/quiet?watch", None, ROOT).wait().status == 200
    assert ask(connection, "PUT", "/kv/large", value, ROOT)[0] == 201
    assert ask(connection, "GET", "/kv/large", None, ROOT) == (200, value)
    after = measure()
    assert after["requests"] - before["requests"] == 3 + len(before)  # Each metric takes one request.
    assert after["calls"] == 0
    assert 0 <= after["received"] - before["received"] < len(value) / 10
    assert 0 <= after["sent"] - before["sent"] < len(value) / 10


def test_curl_reads_the_refusal_of_a_body_that_it_is_still_sending(cluster, tmp_path):
    (tmp_path / "body").write_bytes(bytes(8 << 20))
    command = ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", "-w", "%{http_code} %{http_version}"]
    command += ["-T", tmp_path / "body", f"http://{cluster.endpoints[0]}/v1/txn"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout == "the request's body is too large: send at most 1048576 bytes\n413 2"


def test_a_stopping_member_answers_blocking_queries_and_ends_streams(server):
    with AuthCluster(server) as cluster, contextlib.ExitStack() as stack:
        member = cluster.members[0]
        client, consul = (stack.enter_context(connect(member.ports[name])) for name in ("client", "consul"))
        events = client.start("GET", "/kv/key?watch").wait()
        queries = [start_blocking_query(connection, "key", {}) for connection in (client, consul)]
        wait_for_blocking_queries(cluster, 2)
        member.process.terminate()
        for query in queries:
            assert query.wait().status == 503
            assert b"this member stops" in query.read()
        events.read()
        assert events.ended
        stack.close()
        assert member.process.wait(PATIENCE_SECONDS) == 0
