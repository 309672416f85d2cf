"""Health checks on real members against real backends: who runs them, what they decide, who takes over."""

import contextlib
import http.client
import http.server
import json
import socket
import socketserver
import ssl
import subprocess
import threading
from concurrent import futures

import grpc
import pytest

from harness import Api, Client, Cluster, despite_elections, wait_until
from harness.cluster import free_port
from harness.prometheus import parse

PASSING, WARNING, CRITICAL = 2, 3, 4  # InstanceState
SERVING, NOT_SERVING = 1, 2  # HealthCheckResponse.ServingStatus


@pytest.fixture(scope="session")
def registry():
    return Api("proto/cairn/v1/registry.proto")


class HttpBackend:
    """Answers each path with its status, 200 unless told otherwise; remembers who was asked for."""

    def __init__(self, tls=None):
        self.statuses, self.asked = {}, []
        self.requests = {}  # the last method, headers and body, by path
        self.default_status = 200
        self.location = "/elsewhere"
        backend = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                backend.requests[self.path] = (self.command, self.headers, body)
                backend.asked.append(self.path)
                self.send_response(backend.statuses.get(self.path, backend.default_status))
                self.send_header("Location", backend.location)
                self.send_header("Content-Length", "0")
                self.end_headers()

            do_HEAD = do_POST = do_GET

            def log_message(self, *_):
                pass

        class Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
            daemon_threads = True
            request_queue_size = 128

            def handle_error(self, *_):
                pass  # a client that does not like the certificate

        self.server = Server(("127.0.0.1", 0), Handler)
        if tls is not None:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        self.port = self.server.server_address[1]
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()


class GrpcBackend:
    def __init__(self):
        self.status = SERVING
        check = grpc.unary_unary_rpc_method_handler(lambda request, context: bytes([8, self.status]))
        self.server = grpc.server(futures.ThreadPoolExecutor(2))
        self.server.add_generic_rpc_handlers(
            [grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": check})]
        )
        self.port = self.server.add_insecure_port("127.0.0.1:0")
        self.server.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.stop(0)


@contextlib.contextmanager
def connect(registry, member):
    with Client(registry, member.endpoint) as client:
        yield client.Registry


def a_check(registry, id="alive", **kind):
    """Decides soon, and not by what a machine that stands still for some seconds makes of it."""
    return registry.Check(id=id, interval_ms=2000, timeout_ms=2000, failing_after=2, **kind)


def http_check(registry, path="/", **fields):
    return a_check(registry, http=registry.HttpCheck(path=path, **fields))


def an_instance(registry, service, id, port, *checks, address="127.0.0.1"):
    return registry.Instance(
        service=service, id=id, address=address, ports=[registry.Port(number=port)], checks=checks
    )


def register(registry, calls, *instances):
    request = registry.RegisterRequest(instances=instances)
    results = despite_elections(lambda: calls.Register(request, timeout=10)).results
    assert [result.error for result in results] == [""] * len(instances)


def discover(registry, calls, service):
    request = registry.DiscoverRequest(service=service)
    return despite_elections(lambda: calls.Discover(request, timeout=10))


def wait_for_state(registry, calls, service, state, timeout=60):
    def shown():
        found = discover(registry, calls, service).instances
        return found if found and all(each.state == state for each in found) else None

    return wait_until(shown, timeout, f"{service} in state {state}")


def metric(member, name):
    host, _, port = member.endpoint.partition(":")
    connection = http.client.HTTPConnection(host, int(port), timeout=10)
    connection.request("GET", "/metrics")
    samples = parse(connection.getresponse().read().decode())
    connection.close()
    return sum(samples[name].values())


def checks_run_by(cluster):
    return [metric(member, "cairn_health_checks") for member in cluster.members if member.running]


def test_http_tcp_and_grpc_checks_decide(shared_cluster, registry):
    with contextlib.ExitStack() as stack:
        web, rpc = stack.enter_context(HttpBackend()), stack.enter_context(GrpcBackend())
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        members = [stack.enter_context(connect(registry, member)) for member in shared_cluster.members]
        register(
            registry,
            members[0],
            an_instance(registry, "http", "1", web.port, http_check(registry, "/alive")),
            an_instance(registry, "tcp", "1", listener.getsockname()[1], a_check(registry, tcp=registry.TcpCheck())),
            an_instance(registry, "grpc", "1", rpc.port, a_check(registry, grpc=registry.GrpcCheck(service="db"))),
        )
        for service in ("http", "tcp", "grpc"):
            for calls in members:
                wait_for_state(registry, calls, service, PASSING)
        web.statuses["/alive"] = 503
        rpc.status = NOT_SERVING
        listener.close()
        notes = {
            service: wait_for_state(registry, members[1], service, CRITICAL)[0].check_status[0].note
            for service in ("http", "tcp", "grpc")
        }
        assert notes["http"] == "HTTP 503 Service Unavailable"
        assert notes["grpc"] == "NOT_SERVING"
        assert notes["tcp"].startswith("connecting: ")


def ask(member, method, path, body=None):
    """Returns the status and the text of an HTTP request to the client port."""
    with contextlib.closing(http.client.HTTPConnection(member.endpoint, timeout=30)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body))
        response = connection.getresponse()
        return response.status, response.read().decode()


def register_with_consul(member, service):
    wait_until(lambda: ask(member, "PUT", "/v1/agent/service/register", service) == (200, ""), 30, "the registration")


def test_a_check_may_read_the_health_page_of_a_member(shared_cluster, registry):
    own = int(shared_cluster.members[1].endpoint.rpartition(":")[2])
    with connect(registry, shared_cluster.members[0]) as calls:
        register(registry, calls, an_instance(registry, "cairn", "1", own, http_check(registry, "/health", method="HEAD")))
        wait_for_state(registry, calls, "cairn", PASSING)


def test_redirects_are_followed_where_checks_may_go(shared_cluster, registry):
    with HttpBackend() as web, HttpBackend() as sly, connect(registry, shared_cluster.members[0]) as calls:
        web.statuses["/here"] = sly.default_status = 302
        sly.location = f"http://{shared_cluster.members[1].endpoint}/health"
        register(
            registry,
            calls,
            an_instance(registry, "moved", "1", web.port, http_check(registry, "/here")),
            an_instance(registry, "fixed", "1", web.port, http_check(registry, "/here", disable_redirects=True)),
            an_instance(registry, "sly", "1", sly.port, http_check(registry)),
        )
        wait_for_state(registry, calls, "moved", PASSING)
        fixed, refused = (wait_for_state(registry, calls, name, CRITICAL)[0] for name in ("fixed", "sly"))
        assert fixed.check_status[0].note == "HTTP 302 Found: redirects are not followed"
        assert "is the cluster's own" in refused.check_status[0].note


def test_consuls_checks_send_what_they_were_given_and_no_reader_sees_it(shared_cluster, registry):
    member = shared_cluster.members[0]
    with HttpBackend() as web, HttpBackend() as other, connect(registry, member) as calls:
        web.statuses["/away"] = 307
        web.location = f"http://127.0.0.1:{other.port}/there"
        login = {"Header": {"Authorization": ["Bearer secret"]}}
        parts = {
            "/host": {"Header": {"Host": ["shop.example"]}},
            "/login": login,
            "/head": {"Method": "HEAD"},
            "/away": {"Method": "POST", "Body": "secret", **login},
        }
        url = f"http://127.0.0.1:{web.port}"
        checks = [{"HTTP": url + path, "Interval": 2 * 10**9, **more} for path, more in parts.items()]
        register_with_consul(member, {"Name": "shop", "Checks": checks})
        register_with_consul(member, {"Name": "shop", "Port": web.port})  # keeps the checks with their headers
        web.requests.clear()
        wait_until(lambda: web.requests.keys() == parts.keys(), 30, "a run of each check")
        shown = wait_for_state(registry, calls, "shop", PASSING)[0]
        assert web.requests["/host"][1].get_all("Host") == ["shop.example"]
        assert web.requests["/login"][1]["Authorization"] == "Bearer secret"
        assert web.requests["/head"][0] == "HEAD"
        assert web.requests["/away"][::2] == ("POST", b"secret")
        assert "secret" not in "".join(map(str, other.requests["/there"]))

        assert [check.http.redacted for check in shown.checks] == [True, True, False, True]
        drain = registry.DrainRequest(instance=registry.InstanceId(service="shop", id=shown.id), cancel=True)
        watch = calls.Watch(registry.WatchRequest(service="shop"), timeout=30)
        answers = [shown, next(watch), despite_elections(lambda: calls.Drain(drain, timeout=10))]
        watch.cancel()
        for path in ("health/service/shop", "agent/checks", "registry/pick?service=shop"):
            answers.append(ask(member, "GET", f"/v1/{path}")[1])
        for answer in map(str, answers):
            assert "shop" in answer
            assert "secret" not in answer

        torn = {"Name": "torn", "Check": {"HTTP": url, "Interval": "2s", "Header": {"A": ["b\r\nC: d"]}}}
        status, text = ask(member, "PUT", "/v1/agent/service/register", torn)
        assert (status, "has a line break" in text) == (400, True)


def test_a_check_goes_to_its_own_address(shared_cluster, registry):
    with HttpBackend() as web, connect(registry, shared_cluster.members[0]) as calls:
        check = http_check(registry)
        check.address = "127.0.0.1"
        register(registry, calls, an_instance(registry, "proxied", "1", web.port, check, address="127.0.0.2"))
        wait_for_state(registry, calls, "proxied", PASSING)


def test_unknown_fields_are_logged_once(shared_cluster):
    member = shared_cluster.members[0]
    for field in ("Owner", "Owner", "Owner", "line\nbreak"):
        register_with_consul(member, {"Name": "wordy", field: "ann"})
    wait_until(lambda: r"line\nbreak" in member.log(), 30, "the second warning")
    assert member.log().count("fields=Owner") == 1


def test_https_wants_a_certificate_unless_told_otherwise(shared_cluster, registry, tmp_path):
    key, certificate = tmp_path / "key.pem", tmp_path / "cert.pem"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=nobody", "-days", "2",
         "-keyout", key, "-out", certificate],
        check=True, capture_output=True,
    )  # fmt: skip
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    server_names = set()
    tls.sni_callback = lambda _socket, name, _context: server_names.add(name)
    named = http_check(registry, tls=True, tls_skip_verify=True)
    named.tls_server_name = "shop.example"
    with HttpBackend(tls) as web, connect(registry, shared_cluster.members[0]) as calls:
        register(
            registry,
            calls,
            an_instance(registry, "trusting", "1", web.port, http_check(registry, tls=True, tls_skip_verify=True)),
            an_instance(registry, "strict", "1", web.port, http_check(registry, tls=True)),
            an_instance(registry, "named", "1", web.port, named),
        )
        wait_for_state(registry, calls, "trusting", PASSING)
        wait_for_state(registry, calls, "named", PASSING)
        assert "shop.example" in server_names
        assert wait_for_state(registry, calls, "strict", CRITICAL)[0].check_status[0].note.startswith("TLS: ")


def test_targets_that_are_not_allowed_are_refused(shared_cluster, registry):
    own = int(shared_cluster.members[1].endpoint.rpartition(":")[2])
    with connect(registry, shared_cluster.members[0]) as calls:
        for address, port, text in (
            ("169.254.0.9", 80, "checks[0]: 169.254.0.9 is link-local"),
            ("127.0.0.1", own, f"checks[0]: port {own} of 127.0.0.1 is the cluster's own"),
            ("0.0.0.0", 80, "checks[0]: 0.0.0.0 names no host"),
        ):
            bad = an_instance(registry, "bad", "1", port, http_check(registry), address=address)
            result = calls.Register(registry.RegisterRequest(instances=[bad]), timeout=10).results[0]
            assert result.code == grpc.StatusCode.INVALID_ARGUMENT.value[0]
            assert result.error.startswith(text)


def test_loopback_is_refused_by_members_that_listen_beyond_it_unless_allowed(server, registry):
    flags = ["--insecure-listen", f"--listen-registry-urls=http://0.0.0.0:{free_port()}"]
    with HttpBackend() as web:
        local = an_instance(registry, "local", "1", web.port, http_check(registry))
        with Cluster(server, members=1, flags=flags) as beyond, connect(registry, beyond.members[0]) as calls:
            result = calls.Register(registry.RegisterRequest(instances=[local]), timeout=10).results[0]
            assert "is loopback" in result.error and "--check-allow-cidr=127.0.0.1/32" in result.error
        flags.append("--check-allow-cidr=127.0.0.0/8")
        with Cluster(server, members=1, flags=flags) as beyond, connect(registry, beyond.members[0]) as calls:
            register(registry, calls, local)
            wait_for_state(registry, calls, "local", PASSING)


@pytest.mark.default_times
def test_when_members_die_or_stand_still_others_take_over(server, registry):
    """Each member runs a share; nobody's results of an earlier plan count."""
    with Cluster(server) as cluster, HttpBackend() as web:
        count = 36  # so many that nobody's share is empty by chance
        with connect(registry, cluster.members[0]) as calls:
            instances = [an_instance(registry, "many", f"i{i}", web.port, http_check(registry, f"/{i}")) for i in range(count)]
            register(registry, calls, *instances)
            wait_for_state(registry, calls, "many", PASSING)

        def is_shared():
            shares = checks_run_by(cluster)
            return sum(shares) == count and all(shares)

        wait_until(is_shared, 30, "each check to have one owner, and each member a share")
        leader = cluster.leader()
        survivor, paused = (i for i in range(3) if i != leader)

        # One that stands still: its share moves; once it goes on, nothing that it found meanwhile counts.
        cluster.members[paused].pause()
        others = [cluster.members[leader], cluster.members[survivor]]
        wait_until(lambda: sum(metric(m, "cairn_health_checks") for m in others) == count, 40, "its share to move")
        everything = {f"/{i}" for i in range(count)}
        before = len(web.asked)
        wait_until(lambda: set(web.asked[before:]) == everything, 40, "all checks to be run by the others")
        with connect(registry, others[0]) as calls:
            revision = discover(registry, calls, "many").header.revision
            cluster.members[paused].resume()
            wait_until(lambda: all(checks_run_by(cluster)), 60, "it to take part again")
            after = discover(registry, calls, "many")
            assert max(each.mod_revision for each in after.instances) <= revision
            assert all(each.state == PASSING for each in after.instances)

        # The leader dies, and then what it watched over.
        cluster.members[leader].kill()
        web.default_status = 500
        with connect(registry, cluster.members[survivor]) as calls:

            def all_failed():
                found = discover(registry, calls, "many")
                return found if all(each.check_status[0].state == CRITICAL for each in found.instances) else None

            found = wait_until(all_failed, 60, "the failures to be seen by those who are left")
            # All have failed at once, so all are served as the last resort.
            assert found.degraded
            assert [(each.state, each.held) for each in found.instances] == [(PASSING, True)] * count
            # Who leaves in good order is never hidden.
            held = next(each for each in found.instances if each.held)
            names = [registry.InstanceId(service="many", id=held.id)]
            calls.Deregister(registry.DeregisterRequest(instances=names), timeout=10)
            assert held.id not in [each.id for each in discover(registry, calls, "many").instances]


def held_ids(registry, calls, service):
    return [each.id for each in discover(registry, calls, service).instances if each.held]


def test_an_instance_with_a_closed_port_is_not_held(shared_cluster, registry):
    member = shared_cluster.members[0]
    with HttpBackend() as stays, connect(registry, member) as calls:
        check = http_check(registry)
        with HttpBackend() as closes_later:
            with HttpBackend() as closes_first:
                ports = {"first": closes_first.port, "later": closes_later.port, "stays": stays.port}
                register(registry, calls, *(an_instance(registry, "ports", *one, check) for one in ports.items()))
                wait_for_state(registry, calls, "ports", PASSING)
            stays.default_status = closes_later.default_status = 500
            wait_until(lambda: held_ids(registry, calls, "ports") == ["later", "stays"], 60, "the open ports' hold")
        wait_until(lambda: held_ids(registry, calls, "ports") == ["stays"], 60, "the second closed port")
        assert [each.state for each in discover(registry, calls, "ports").instances] == [CRITICAL, CRITICAL, PASSING]


def test_an_explicit_floor_holds_a_closed_port_beside_a_healthy_instance(server, registry):
    with (
        Cluster(server, members=1, flags=["--health-floor-percent=50"]) as cluster,
        connect(registry, cluster.members[0]) as calls,
    ):
        with HttpBackend() as web:
            dying = [an_instance(registry, "floor", name, web.port, http_check(registry)) for name in "abc"]
            register(registry, calls, an_instance(registry, "floor", "live", web.port), *dying)
            wait_for_state(registry, calls, "floor", PASSING)
        assert len(wait_until(lambda: held_ids(registry, calls, "floor"), 60, "the hold")) == 1
        states = [each.state for each in discover(registry, calls, "floor").instances]
        assert sorted(states) == [PASSING, PASSING, CRITICAL, CRITICAL]


def test_recovery_is_shown_at_once_and_only_flapping_is_damped(shared_cluster, registry):
    with HttpBackend() as web, connect(registry, shared_cluster.members[0]) as calls:
        check = registry.Check(id="alive", interval_ms=1000, failing_after=2, http=registry.HttpCheck())
        register(registry, calls, an_instance(registry, "flaps", "1", web.port, check))
        wait_for_state(registry, calls, "flaps", PASSING)
        # The last instance of a service is never delayed. A held change would take a minute.
        for status, state in ((500, CRITICAL), (200, PASSING)) * 3 + ((500, CRITICAL),):
            web.default_status = status
            shown = wait_for_state(registry, calls, "flaps", state, timeout=30)[0]
        register(registry, calls, an_instance(registry, "flaps", "2", web.port))
        for status in (200, 500, 200):
            web.default_status = status
            before = len(web.asked)
            # The first may have begun before; two decide.
            wait_until(lambda: len(web.asked) >= before + 3, 30, "three more runs")
        assert discover(registry, calls, "flaps").instances[0].mod_revision == shown.mod_revision


def test_a_check_that_stays_critical_takes_its_instance_along(shared_cluster, registry):
    with HttpBackend() as web, connect(registry, shared_cluster.members[0]) as calls:
        goes, stays = (http_check(registry, path) for path in ("/goes", "/stays"))
        goes.remove_after_s = 2
        stays.begin_state = PASSING
        web.statuses["/goes"] = 500
        register(
            registry,
            calls,
            an_instance(registry, "leaves", "goes", web.port, goes),
            an_instance(registry, "leaves", "stays", web.port, stays),
        )
        states = {each.id: each.state for each in discover(registry, calls, "leaves").instances}
        assert states["stays"] == PASSING
        wait_until(lambda: len(discover(registry, calls, "leaves").instances) == 1, 60, "it to be removed")
        assert discover(registry, calls, "leaves").instances[0].id == "stays"


def test_the_command_line_registers_checks_and_shows_them(shared_cluster, registry, cli):
    with HttpBackend() as web, connect(registry, shared_cluster.members[0]) as calls:
        run = [cli, "--endpoints", shared_cluster.members[0].endpoint]
        address = f"127.0.0.1:{web.port}"
        options = ["--check", "http/alive", "--check-interval", "1s", "--id", "a"]
        subprocess.run([*run, "service", "register", "shown", address, *options], check=True, timeout=30)
        wait_for_state(registry, calls, "shown", PASSING)
        printed = subprocess.run([*run, "-o", "json", "service", "discover", "shown"], check=True, timeout=30, capture_output=True)
        answer = json.loads(printed.stdout)
        assert not answer["degraded"]
        assert answer["instances"][0]["checks"] == [{"id": "http", "state": "passing", "note": "HTTP 200 OK"}]
