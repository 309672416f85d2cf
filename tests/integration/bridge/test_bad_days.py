"""The bridge with wrong addresses, missing rights, TLS and a lost quorum."""

import http.server
import threading

import pytest
from harness import Member, wait_until
from harness.auth import AuthCluster, add_user, fixed_token, grant, password_of
from harness.bridge import SECONDS, Move, old_registry, side_of
from harness.cluster import free_port
from harness.logins import Cairn
from harness.tls import TlsCluster


def test_wrong_addresses_stop_the_start_and_change_nothing(move):
    option, path = move.old.option, "/eureka" if move.protocol == "eureka" else ""
    nowhere = f"http://user:hidden@127.0.0.1:{free_port()}{path}"

    def refusal(old, new, code=1):
        printed = move.cairn("migrate", "bridge", option, old, "--to", new, code=code)
        assert "hidden" not in printed
        return printed

    assert "Connection refused" in refusal(nowhere, move.new.urls)
    assert "cannot read cairn" in refusal(move.old.urls, nowhere)
    assert "cannot read" in refusal(move.old.urls + "/wrong", move.new.urls)
    assert "percent-encode" in refusal("ftp://user:hidden@host", move.new.urls, code=2)
    assert "one registry" in refusal(move.new.urls, move.new.urls)
    assert not move.old.services() and not move.new.services()
    move.start_bridge().terminate()
    assert "swapped" in refusal(move.new.urls, move.old.urls)


def test_a_second_registry_needs_its_own_name(move, cli, server):
    move.old.put("db", "10.0.0.1")
    move.start_bridge()
    move.new.await_list("db", "copy of 10.0.0.1")
    (folder := move.folder / "other").mkdir()
    with (
        old_registry(move.protocol, folder, server) as other,
        Move(cli, move.protocol, other, move.cluster, folder) as second,
    ):
        other.put("db", "10.0.9.1")
        assert "already bridged" in second.run("bridge", code=1)
        with AuthCluster(server) as own, Move(cli, move.protocol, other, own, folder) as third:
            third.start_bridge().terminate()
            assert "already bridged" in second.run("bridge", code=1)
            third.run("finish", "--force")
        bridge = second.start_bridge("--name", "staging")
        move.new.await_list("db", "copy of 10.0.0.1", "copy of 10.0.9.1")
        bridge.terminate()
        second.run("finish", "--name", "staging", "--force")
        assert (move.new.listed("db"), other.listed("db")) == (["copy of 10.0.0.1"], ["10.0.9.1"])


def test_a_missing_right_stops_the_start_and_a_refused_instance_holds_up_no_other(move):
    root = move.cluster.root
    move.cluster.enable()
    add_user(root, "bridge")
    grant(root, "bridge", "service read", "default", prefix=True)
    (token := move.folder / "token").write_text(fixed_token(root, "bridge") + "\r\n")
    assert "--token-file" in move.run("bridge", code=1)
    move.cairn = Cairn(*move.cairn.command, "--token-file", token)
    assert "cannot write to cairn" in move.run("bridge", code=1)
    assert not move.old.services()
    add_user(root, "narrow")
    grant(root, "narrow", "service write", "default", "web")
    narrow = Cairn(move.cairn.command[0], CAIRN_USER="narrow", CAIRN_PASSWORD=password_of("narrow"))
    assert "may not read all services" in narrow("migrate", "finish", *move.options, code=1)
    assert "HTTP 403" in narrow("migrate", "status", *move.options, "--only", "db", code=1)
    narrow("migrate", "status", *move.options, "--only", "web")

    grant(root, "bridge", "service write", "consul-nodes", prefix=True)
    for service in ("cairn-bridge", "web"):
        grant(root, "bridge", "service write", "default", service)
    for service in ("db", "web"):
        move.old.put(service, "10.0.0.1")
    bridge = move.start_bridge()
    wait_until(lambda: root.Registry.Discover(service="web").instances, SECONDS, "the allowed copy")
    (problem,) = wait_until(lambda: move.status()["problems"], SECONDS, "the refusal in status")
    assert "refuses 1 copy, that of db at 10.0.0.1:80".lower() in problem.lower()
    grant(root, "bridge", "service write", "default", "db")
    wait_until(lambda: root.Registry.Discover(service="db").instances, SECONDS, "the refused copy")
    wait_until(lambda: not move.status()["problems"], SECONDS, "the problem to end")
    assert bridge.log().count("refuses the copy") == 1
    # A password works too.
    Cairn(move.cairn.command[0], CAIRN_USER="bridge", CAIRN_PASSWORD=password_of("bridge"))(
        "migrate", "status", *move.options
    )


def test_tls_with_a_client_certificate_on_each_side(cli, server, protocol, tmp_path):
    with TlsCluster(server, members=1) as old, TlsCluster(server, members=1) as new:

        def tls_of(cluster, prefix="--"):
            files = {"cacert": cluster.ca.cert, "cert": cluster.root.cert, "key": cluster.root.key}
            return [f"{prefix}{name}={path}" for name, path in files.items()]

        def url_of(cluster):
            return f"https://127.0.0.1:{cluster.members[0].ports[protocol]}{'/eureka' if protocol == 'eureka' else ''}"

        in_old, in_new = (Cairn(cli, "--endpoints", one.endpoints[0], *tls_of(one)) for one in (old, new))
        in_old("service", "register", "db", "10.0.0.1:80")
        command = ["migrate", "bridge", f"--{protocol}", url_of(old), "--to", url_of(new)]
        refusal = in_new(*command, *tls_of(new, "--from-"), code=1)
        assert "TLS" in refusal and "--from-cacert" in refusal
        bridge = Member("bridge", [*in_new.command, *command, *tls_of(old, "--from-")], 0, tmp_path / "log")
        bridge.start()
        try:
            wait_until(lambda: "db " in in_new("service", "list"), SECONDS, "the copy", every=0.1)
        finally:
            bridge.kill()


@pytest.mark.default_times
def test_a_lost_member_is_replaced_and_a_lost_quorum_freezes_both_lists(cli, server, protocol, tmp_path):
    with (
        old_registry(protocol, tmp_path, server) as old,
        AuthCluster(server, members=3) as cluster,
        Move(cli, protocol, old, cluster, tmp_path) as move,
    ):
        wait_until(lambda: move.new.put("web", "10.0.1.1") is None, SECONDS, "a registration")
        bridge = move.start_bridge()
        old.await_list("web", "copy of 10.0.1.1")
        last = side_of(cluster, protocol)
        last.endpoints = last.endpoints[2:]
        cluster.members[0].kill()
        old.put("db", "10.0.0.1")
        last.await_list("db", "copy of 10.0.0.1")
        cluster.members[1].kill()
        bridge.await_log("(?s)cannot read cairn[^\n]*no leader(?!.*answers again)")
        old.put("db", "10.0.0.2")
        assert old.listed("web") == ["copy of 10.0.1.1"]
        cluster.members[0].start()
        last.await_list("db", "copy of 10.0.0.1", "copy of 10.0.0.2")


class FilteredConsul(http.server.BaseHTTPRequestHandler):
    """Answers as Consul 1.11 does for a token that may read only some services, no node and no key."""

    def do_GET(self):
        is_catalog = "catalog" in self.path
        self.send_response(403 if "/kv/" in self.path else 200)
        self.send_header("X-Consul-Index", 1)
        self.send_header("X-Consul-Results-Filtered-By-ACLs", str(is_catalog).lower())
        self.end_headers()
        self.wfile.write(b'{"db": []}' if is_catalog else b"[]")


@pytest.mark.parametrize("protocol", ["consul"])
def test_a_token_that_sees_only_a_part_is_noticed(move):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), FilteredConsul) as mock:
        threading.Thread(target=mock.serve_forever, daemon=True).start()
        command = ["migrate", "bridge", "--consul", f"127.0.0.1:{mock.server_port}"]
        assert "may not read all services" in move.cairn(*command, code=1)
        assert "may not read all services" in move.cairn(*command, "--except", "db", code=1)
        assert 'may not read the nodes of the service "db"' in move.cairn(*command, "--only", "db", code=1)
        assert "cannot list the locks" in move.cairn(*command, "--only", "web", code=1)
        move.cairn(*command, "--only", "web", "--dry-run")
        mock.shutdown()
