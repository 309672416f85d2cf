"""A protocol in one file gets its settings, TLS, logins, audit, metrics and shutdown from the member."""

import contextlib
import os
import re
import signal
import socket
import subprocess

import pytest
from harness import find_build_directory, wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster, ask_http, change, grant, metric_total, revoke, secured
from harness.cluster import free_port
from harness.tls import Authority, client_context, open_tls

TOY = str(find_build_directory() / "tests" / "cairnd_with_toy")


class Session:
    def __init__(self, connection):
        self.connection = connection
        self.lines = connection.makefile()

    def ask(self, line):
        self.connection.sendall(line.encode() + b"\n")
        return self.lines.readline().strip()

    def has_ended(self):
        return self.lines.readline() == ""

    def close(self):
        self.lines.close()
        self.connection.close()


def session(port):
    return contextlib.closing(Session(socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)))


def register(cluster, service, count):
    instances = [{"service": service, "id": f"i{n}", "address": f"10.0.0.{n + 1}"} for n in range(count)]
    change(cluster.root.Registry.Register, instances=instances)


def start_alone(tmp_path, *flags, **variables):
    """Runs a member that is expected to exit at once."""
    ports = [f"--listen-{side}-urls=http://127.0.0.1:{free_port()}" for side in ("client", "peer")]
    command = [TOY, f"--data-dir={tmp_path}/data", *ports, *flags]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, env=os.environ | variables, check=False)


@pytest.fixture(scope="module")
def port():
    return free_port()


@pytest.fixture(scope="module")
def cluster(port):
    with secured(TOY, flags=[f"--listen-toy-urls=toy://127.0.0.1:{port}", "--toy-limit=3"]) as running:
        register(running, "web", 2)
        register(running, "db", 5)
        yield running


def reader(cluster, name, *services):
    """Adds a user who may read the services, and returns the user's token."""
    token = cluster.user(name).token
    for service in services:
        grant(cluster.root, name, "service read", "default", service)
    return token


def test_help_lists_the_settings(tmp_path):
    text = start_alone(tmp_path, "--help").stdout
    assert re.search(r"Toy:\n +--listen-toy-urls URLS .*--toy-limit COUNT .*\[100\]", text, re.S)


def test_a_value_out_of_range_stops_the_start_from_every_source(tmp_path):
    (tmp_path / "settings.yaml").write_text("toy-limit: 0\n")
    for ended, origin in (
        (start_alone(tmp_path, "--toy-limit=0"), "--toy-limit"),
        (start_alone(tmp_path, CAIRN_TOY_LIMIT="0"), "CAIRN_TOY_LIMIT"),
        (start_alone(tmp_path, f"--config-file={tmp_path}/settings.yaml"), "settings.yaml"),
    ):
        assert ended.returncode == 2
        assert f'{origin}: "0" is not a whole number from 1 to 1000' in ended.stderr


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--listen-toy-urls=toy://0.0.0.0:7000"], "other machines could reach this address, and there is no TLS"),
        (["--listen-toy-urls=toys://127.0.0.1:7000"], "needs --cert-file and --key-file"),
        (["--listen-toy-urls=http://127.0.0.1:7000"], "use toy://HOST:PORT"),
        (["--listen-toy-urls=toy://127.0.0.1:7000", "--listen-consul-urls=http://127.0.0.1:7000"], "a port of its own"),
    ],
)
def test_the_port_cannot_escape_the_checks_of_addresses(tmp_path, flags, message):
    ended = start_alone(tmp_path, *flags)
    assert ended.returncode == 2
    assert "--listen-toy-urls" in ended.stderr and message in ended.stderr


@pytest.mark.parametrize(("name", "kind"), [("toy", socket.SOCK_STREAM), ("dns", socket.SOCK_DGRAM)])
def test_a_taken_address_is_named(tmp_path, name, kind):
    url = f"{name}://127.0.0.1:{(taken := free_port())}"
    with socket.socket(type=kind) as holder:
        holder.bind(("127.0.0.1", taken))
        ended = start_alone(tmp_path, f"--listen-{name}-urls={url}")
    assert ended.returncode == 1
    assert f"{url} (check --listen-{name}-urls)" in ended.stderr


def test_both_transports_answer_and_are_counted(cluster, port):
    token = reader(cluster, "ann", "web", "db")
    before = metric_total(cluster.members[0], "cairn_toy_questions_total")
    assert ask_http(cluster.endpoints[0], "GET", f"/toy/count/web?key={token}")[::2] == (200, "count 2")
    with session(port) as toy:
        assert [toy.ask(token), toy.ask("web"), toy.ask("db")] == ["welcome", "count 2", "count 3"]
    assert metric_total(cluster.members[0], "cairn_toy_questions_total") == before + 3


def test_the_rule_refuses_strangers_and_the_audit_log_names_the_protocol(cluster, port):
    without_grant = reader(cluster, "bob")
    assert ask_http(cluster.endpoints[0], "GET", "/toy/count/web")[0] == 401
    assert ask_http(cluster.endpoints[0], "GET", f"/toy/count/web?key={without_grant}")[0] == 403
    for token, why in (("", "user name is empty"), ("x.1", "invalid auth token"), (without_grant, "service read")):
        with session(port) as toy:
            answer = toy.ask(token)
            assert answer.startswith("error") and why in answer
            assert toy.has_ended()

    def audited():
        return {(event.api, event.call) for event in cluster.root.Access.ListAuditEvents().events}

    wait_until(lambda: audited() >= {("toy", "TCP toy"), ("toy", "GET /toy/count/*")}, 60, "both refusals are audited")


def test_a_refusal_below_the_handler_replaces_its_http_answer(cluster):
    token = reader(cluster, "cay", "web")
    assert ask_http(cluster.endpoints[0], "GET", f"/toy/count/db?key={token}")[0] == 403


def test_a_connection_ends_with_a_right_by_which_it_has_read(cluster, port):
    token = reader(cluster, "dan", "web", "db")
    with session(port) as of_web, session(port) as of_db:
        assert [of_web.ask(token), of_web.ask("web")] == ["welcome", "count 2"]
        assert [of_db.ask(token), of_db.ask("db")] == ["welcome", "count 3"]
        revoke(cluster.root, "dan", "service read", "default", "web")
        assert of_web.has_ended()
        assert of_db.ask("db") == "count 3"
        change(cluster.root.Auth.UserDelete, name="dan")
        assert of_db.has_ended()


def test_a_connection_that_has_read_very_much_ends_when_anybody_loses_a_right(cluster, port):
    token = reader(cluster, "eve")
    grant(cluster.root, "eve", "service read", "default", "s", prefix=True)
    reader(cluster, "fay", "web")
    with session(port) as toy:
        assert toy.ask(token) == "welcome"
        assert {toy.ask(f"s{number}") for number in range(10_001)} == {"count 0"}
        revoke(cluster.root, "fay", "service read", "default", "web")
        assert toy.has_ended()


def test_a_connection_that_never_logs_in_is_closed(cluster, port):
    with session(port) as admitted, session(port) as silent:
        assert admitted.ask(cluster.root.token) == "welcome"
        assert silent.has_ended()
        assert admitted.ask("web") == "count 2"


def test_tls_serves_the_port_and_a_stop_ends_its_connections(tmp_path):
    authority = Authority(tmp_path / "authority")
    identity = authority.issue("member", ["127.0.0.1"])
    port = free_port()
    flags = [f"--listen-toy-urls=toys://127.0.0.1:{port}", f"--cert-file={identity.cert}", f"--key-file={identity.key}"]
    context = client_context(authority.cert)
    with AuthCluster(TOY, flags=flags) as cluster, contextlib.closing(Session(open_tls(port, context))) as toy:
        assert [toy.ask(""), toy.ask("web")] == ["welcome", "count 0"]
        member = cluster.members[0]
        member.process.send_signal(signal.SIGTERM)
        assert toy.has_ended()
        assert member.process.wait(PATIENCE_SECONDS) == 0
