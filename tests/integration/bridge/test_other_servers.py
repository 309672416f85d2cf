"""Answers that the real servers of the other tests do not give: those of newer versions, peers and proxies."""

import collections
import contextlib
import gzip
import http.server
import json
import re
import threading
import types

import pytest
from harness import wait_until
from harness.auth import AuthCluster
from harness.bridge import SECONDS, ConsulSide, EurekaSide, Move
from harness.cluster import free_port


@contextlib.contextmanager
def serving(answer):
    """`answer` takes the method, the path and the JSON body. It returns a status, a body and more headers."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version, wbufsize = "HTTP/1.1", -1

        def serve(self):
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, body, *headers = answer(self.command, self.path, json.loads(sent or "null"))
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
            self.send_response(status)
            for name, value in [("Content-Length", len(body)), ("X-Consul-Index", 7), *headers]:
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_PUT = do_POST = do_DELETE = serve  # noqa: N815

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def move_from(cli, server, tmp_path):
    """Takes a function for each of the old registry's servers."""
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(AuthCluster(server))

        def begin(protocol, *answers):
            endpoints = [stack.enter_context(serving(answer)) for answer in answers]
            old = (ConsulSide if protocol == "consul" else EurekaSide)(endpoints, None)
            return stack.enter_context(Move(cli, protocol, old, cluster, tmp_path))

        yield begin


class NetflixEureka:
    """It replicates nothing, and compresses each list."""

    def __init__(self):
        self.instances, self.renewals, self.refusal = {}, collections.Counter(), None

    def add(self, name, **fields):
        self.instances[name] = {"app": "DB", "instanceId": name, "ipAddr": "10.0.0.1", "status": "UP"}
        self.instances[name] |= {"dataCenterInfo": {"name": "MyOwn"}, **fields}

    def copies(self):
        return sorted(one["ipAddr"] for name, one in dict(self.instances).items() if name.startswith("copy-"))

    def __call__(self, method, path, body):
        name = path.rpartition("/")[2]
        if self.refusal:
            return self.refusal, b""
        if method == "GET":
            whole = {"applications": {"application": [{"instance": list(self.instances.values())}]}}
            return 200, gzip.compress(json.dumps(whole).encode()), ("Content-Encoding", "gzip")
        if method == "POST":
            self.instances[body["instance"]["instanceId"]] = body["instance"]
        elif method == "DELETE":
            self.instances.pop(name, None)
        else:
            self.renewals[name] += 1
        return 200, b""


def test_each_eureka_server_gets_the_copies_also_after_it_was_away(move_from):
    first, second = NetflixEureka(), NetflixEureka()
    move = move_from("eureka", first, second)
    for host in (1, 2):
        move.new.put("web", f"10.0.1.{host}")
    bridge = move.start_bridge()
    wait_until(lambda: first.copies() == second.copies() == ["10.0.1.1", "10.0.1.2"], SECONDS, "the copies")
    bridge.terminate()
    second.refusal = 503
    move.new.drop("web", "10.0.1.2")
    move.new.put("web", "10.0.1.3")
    bridge = move.start_bridge()
    wait_until(lambda: first.copies() == ["10.0.1.1", "10.0.1.3"], SECONDS, "the changes")
    assert second.copies() == ["10.0.1.1", "10.0.1.2"] and "one of Eureka's servers" in move.run("status", code=3)
    bridge.terminate()
    refusal = move.run("finish", code=1)
    assert move.old.endpoints[1] in refusal and "--force" not in refusal

    second.refusal = None
    bridge = move.start_bridge()
    wait_until(lambda: second.copies() == first.copies(), SECONDS, "the repair")
    bridge.terminate()
    second.add("copy-forgotten", app="WEB", metadata={"cairn-bridge": "eureka"})
    second.add("only-here")
    assert ("db", "not moved") in [(one["service"], one["state"]) for one in move.status()["services"]]
    assert "only Eureka has healthy instances of db" in move.run("finish", code=1)
    del second.instances["only-here"]
    move.run("finish")
    assert first.instances == second.instances == {}


def test_copies_renew_as_often_as_the_originals(move_from):
    eureka = NetflixEureka()
    eureka.add("quick", leaseInfo={"renewalIntervalInSecs": 1})
    move = move_from("eureka", eureka)
    move.start_bridge()
    # At the usual period, these would take longer than the test waits.
    wait_until(lambda: eureka.renewals["anchor-old-eureka"] >= 5, SECONDS, "the renewals")


@pytest.mark.parametrize(
    ("protocol", "status", "body", "advice", "option"),
    [
        ("eureka", 403, b"", "wait-time-in-ms-when-sync-empty", []),
        ("eureka", 401, b"", "CAIRN_FROM_PASSWORD", ["--from-user"]),
        ("eureka", 404, b"", "end with /eureka", []),
        ("consul", 403, b"ACL not found", "a token that Consul knows", ["--from-token-file"]),
        ("consul", 403, b"Permission denied", "write on all services", ["--from-token-file"]),
        ("consul", 403, b"Endpoint is blocked by agent configuration", "blocked", []),
        ("consul", 500, b"No cluster leader", "No cluster leader", []),
    ],
)
def test_a_refusal_has_its_own_cause_and_no_force_ends_a_living_side(move_from, protocol, status, body, advice, option):
    move = move_from(protocol, lambda *_: (status, body))
    move.old.endpoints.insert(0, f"127.0.0.1:{free_port()}")
    for options in ([], ["--force"]):
        refusal = move.run("finish", *options, code=1)
        assert advice in refusal and "Connection refused" in refusal
        assert re.findall(r"--[a-z-]+", refusal) == option


def test_the_next_server_is_tried_after_a_refusal_and_csrf_is_named(move_from):
    empty, eureka = NetflixEureka(), NetflixEureka()
    empty.refusal = 403
    eureka.add("db")
    assert "would write 1 copy" in move_from("eureka", empty, eureka).run("bridge", "--dry-run")
    protected = move_from("eureka", lambda method, *rest: eureka(method, *rest) if method == "GET" else (401, b""))
    assert "CSRF" in protected.run("bridge", code=1)


def consul_with(services, asked=None, other_routes=types.MappingProxyType({})):
    def answer(method, path, _body):
        path = path.removeprefix("/v1/")
        route, name = path.partition("?")[0], path.rpartition("/")[2]
        if asked is not None:
            asked.append(route)
        if path in other_routes:
            return 200, other_routes[path]
        if route == "catalog/services":
            return 200, {each: [] for each in services}
        if route.startswith("health/service/") and name in services:
            fields = {"Service": name, "ID": name, **services[name]}
            return 200, [{"Node": {"Node": "n1", "Address": "10.0.0.1"}, "Service": fields, "Checks": []}]
        return (200, []) if method == "PUT" or route.startswith("health/") else (404, b"")

    return answer


def test_what_a_newer_consul_has_crosses_or_is_named(move_from):
    ports = [{"Name": "grpc", "Port": 9090}, {"Name": "http", "Port": 8080, "Default": True}]
    routes = {
        "namespaces": [{"Name": name} for name in ("default", "unused", "team")],
        "catalog/services?ns=unused": {},
        "catalog/services?ns=team": {"pay": []},
    }
    services = {"api": {"Ports": ports}, "local": {"SocketPath": "/run/local.sock"}}
    move = move_from("consul", consul_with(services, other_routes=routes))
    move.start_bridge()
    move.new.await_list("local", "copy of 10.0.0.1")
    move.new.await_list("api", "copy of 10.0.0.1")
    assert move.new.instances("api")[0]["port"] == 8080
    assert move.new.api().get("health/service/local")[0]["Service"]["SocketPath"] == "/run/local.sock"
    lacks_port, lacks_namespace = move.status()["left_out"]
    assert lacks_port.endswith('lack "grpc"') and lacks_namespace.endswith('of the namespace "team"')


def test_a_rate_limit_loses_nothing_that_was_read(move_from):
    asked, lock, count = [], threading.Lock(), iter(range(10**6))
    consul = consul_with({f"s{number}": {"Port": 80} for number in range(60)}, asked)

    def limited(*request):
        with lock:
            return (429, b"rate limit exceeded") if next(count) in range(30, 45) else consul(*request)

    assert "would write 60 copies" in move_from("consul", limited).run("bridge", "--dry-run")
    assert len([route for route in asked if route.startswith("health/service/")]) == 60
