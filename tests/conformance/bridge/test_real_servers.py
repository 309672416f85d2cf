"""The bridge with two Eureka peers, with Eureka's self-preservation, and with Consul's ACLs and rate limit."""

import contextlib
import socket
import socketserver
import threading

import pytest
from harness import find_build_directory, find_server, wait_until
from harness.auth import AuthCluster, add_user, fixed_token, grant
from harness.bridge import SECONDS, ConsulSide, EurekaSide, Move, real_eureka, skip_without_real_registry
from harness.cluster import free_port
from harness.consul import CONSUL_VERSION, conda_program, real_consul
from harness.logins import Cairn

MASTER = {"X-Consul-Token": "11111111-1111-1111-1111-111111111111"}
# As docs/reference/bridge.md lists them.
RIGHTS = {
    "service": 'service_prefix "" { policy = "write" }',
    "node": 'node_prefix "" { policy = "write" }',
    "key": 'key_prefix "" { policy = "read" }',
    "session": 'session_prefix "" { policy = "read" }',
}


@pytest.fixture
def move_from(request, tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(AuthCluster(find_server(request.config.getoption("--server"))))
        cli = find_build_directory() / "cairn"
        yield lambda protocol, old: stack.enter_context(Move(cli, protocol, old, cluster, tmp_path))


class Link(socketserver.ThreadingTCPServer):
    """Forwards to a port. A cut also ends the connections that are open."""

    daemon_threads = True

    def __init__(self, port):
        super().__init__(("127.0.0.1", 0), None)
        self.port, self.is_cut, self.endpoint = port, False, f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, _address):
        def pump(source, target):
            with contextlib.suppress(OSError):
                while (data := source.recv(65536)) and not self.is_cut:
                    target.sendall(data)
            with contextlib.suppress(OSError):
                target.shutdown(socket.SHUT_RDWR)

        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as far:
            threading.Thread(target=pump, args=(far, request), daemon=True).start()
            pump(request, far)


def test_eureka_peers_that_lose_each_other_keep_no_dead_copy(move_from, tmp_path):
    skip_without_real_registry("eureka")
    ports = free_port(), free_port()
    to_first, to_second, of_bridge = Link(ports[0]), Link(ports[1]), Link(ports[1])
    gives_up_soon = "--eureka.server.max-time-for-replication=1000"
    with (
        real_eureka(tmp_path, False, gives_up_soon, port=ports[0], peer=to_second.endpoint) as first,
        real_eureka(tmp_path, False, gives_up_soon, port=ports[1], peer=to_first.endpoint) as second,
    ):
        move = move_from("eureka", EurekaSide([*first.endpoints, of_bridge.endpoint], None))
        first.put("db", "10.0.0.1")
        second.await_list("db", "10.0.0.1")
        for host in (1, 2, 3):
            move.new.put("web", f"10.0.1.{host}")
        bridge = move.start_bridge()
        second.await_list("web", "copy of 10.0.1.1", "copy of 10.0.1.2", "copy of 10.0.1.3")

        to_first.is_cut = to_second.is_cut = True
        move.new.drop("web", "10.0.1.3")
        second.await_list("web", "copy of 10.0.1.1", "copy of 10.0.1.2")
        of_bridge.is_cut = True
        move.new.drop("web", "10.0.1.2")
        first.await_list("web", "copy of 10.0.1.1")
        assert "one of Eureka's servers" in move.run("status", code=3)
        assert len(second.listed("web")) == 2
        of_bridge.is_cut = False
        second.await_list("web", "copy of 10.0.1.1")

        bridge.terminate()
        first.drop("db", "10.0.0.1")
        assert "only Eureka has healthy instances of db" in move.run("finish", code=1)
        second.drop("db", "10.0.0.1")
        move.run("finish")
        assert first.services() == second.services() == set()


def test_eureka_names_its_empty_start(move_from, tmp_path):
    skip_without_real_registry("eureka")
    waits = ["--eureka.server.wait-time-in-ms-when-sync-empty=300000", "--eureka.server.registry-sync-retries=0"]
    with real_eureka(tmp_path, False, *waits, "--eureka.instance.registry.default-open-for-traffic-count=0") as old:
        refusal = move_from("eureka", old).run("finish", code=1)
        assert "after a start without instances" in refusal and "--" not in refusal


def test_eureka_that_expects_quick_renewals_still_expires_an_original(move_from, tmp_path):
    skip_without_real_registry("eureka")
    settings = {"expected-client-renewal-interval-seconds": 3, "eviction-interval-timer-in-ms": 2000}
    with real_eureka(tmp_path, False, *(f"--eureka.server.{name}={value}" for name, value in settings.items())) as old:
        move = move_from("eureka", old)
        for host in range(30):
            move.new.put("web", f"10.0.1.{host + 1}")
        old.api().register("db", "dies", leaseInfo={"renewalIntervalInSecs": 3, "durationInSecs": 5})
        bridge = move.start_bridge()
        wait_until(lambda: len(old.listed("web")) == 30, SECONDS, "the copies")
        # Eureka counts the renewals of the last whole minute.
        wait_until(lambda: not old.listed("db"), 200, "the expiry", every=1)
        bridge.terminate()


@pytest.fixture
def consul(tmp_path):
    """The server, and an agent that limits the rate."""
    skip_without_real_registry("consul")
    program, token = conda_program("consul", CONSUL_VERSION), MASTER["X-Consul-Token"]
    acl = {"enabled": True, "default_policy": "deny", "tokens": {"master": token, "agent": token}}
    (tmp_path / "agent").mkdir()
    with real_consul(program, tmp_path, MASTER, acl=acl, primary_datacenter="dc1") as server:
        settings = {"server": False, "bootstrap": False, "node_name": "agent", "primary_datacenter": "dc1", "acl": acl}
        settings["retry_join"] = [f"127.0.0.1:{server.settings['ports']['serf_lan']}"]
        with real_consul(
            program, tmp_path / "agent", MASTER, limits={"rpc_rate": 20, "rpc_max_burst": 50}, **settings
        ) as agent:
            yield ConsulSide([server.endpoint], None, MASTER), ConsulSide([agent.endpoint], None, MASTER)


def token_file(server, folder, name, rules):
    """Returns the option for a token with those rules, and the id of its policy."""
    policy = server.api().put("acl/policy", {"Name": name, "Rules": "\n".join(rules)})["ID"]
    (folder / name).write_text(server.api().put("acl/token", {"Policies": [{"ID": policy}]})["SecretID"])
    return f"--from-token-file={folder / name}", policy


def test_consul_with_a_rate_limit_and_the_documented_rights(consul, move_from, tmp_path):
    server, agent = consul
    move, (login, _) = move_from("consul", agent), token_file(server, tmp_path, "bridge", RIGHTS.values())
    for number in range(200):
        server.put(f"s{number}", "10.0.0.1")
    server.api().put("kv/config/a", "1")
    move.run("keys", login)
    root = move.cluster.root
    move.cluster.enable()
    add_user(root, "bridge", ("READ", b"\0", b"\0"))
    for name_space in ("default", "consul-nodes"):
        grant(root, "bridge", "service write", name_space, prefix=True)
    (tmp_path / "cairn.token").write_text(fixed_token(root, "bridge"))
    move.cairn = Cairn(*move.cairn.command, "--token-file", tmp_path / "cairn.token")
    move.new.headers = {"X-Consul-Token": fixed_token(root, "root")}
    move.new.put("web", "10.0.1.1")

    bridge = move.start_bridge(login)
    wait_until(lambda: len(move.new.services()) == 202, SECONDS, "the copies", every=0.5)
    server.await_list("web", "copy of 10.0.1.1")
    server.put("s199", "10.0.0.1", up=False)
    move.new.await_list("s199", "copy of 10.0.0.1, down")
    server.put("s198", "10.0.0.2", up=None)
    move.new.await_list("s198", "copy of 10.0.0.1", "copy of 10.0.0.2")
    assert "The keys are equal" in move.run("status", login)
    assert "cannot read" not in bridge.log()
    bridge.terminate()
    for host in ("10.0.0.1", "10.0.0.2"):
        server.api().put("catalog/deregister", {"Node": f"host-{host}"})
    move.run("finish", login)
    assert (server.services(), move.new.services()) == (set(), {"web"})


def test_consul_hides_nothing_unnoticed(consul, move_from, tmp_path):
    server, _ = consul
    move = move_from("consul", server)
    for service in ("pay", "tool"):
        server.put(service, "10.0.0.1")
    (tmp_path / "unknown").write_text("22222222-2222-2222-2222-222222222222")
    assert "a token that Consul knows" in move.run("status", f"--from-token-file={tmp_path / 'unknown'}", code=1)
    narrow, _ = token_file(
        server, tmp_path, "narrow", (RIGHTS | {"service": 'service "tool" { policy = "write" }'}).values()
    )
    assert "may not read all services" in move.run("finish", narrow, "--except", "tool", code=1)
    assert 'may not read the service "pay"' in move.run("bridge", narrow, "--only", "pay", code=1)
    assert "would write 1 copy" in move.run("bridge", narrow, "--only", "tool", "--dry-run")
    for lacking, code in (("node", 1), ("key", 3)):
        login, _ = token_file(server, tmp_path, lacking, (RIGHTS | {lacking: ""}).values())
        assert f"may not read all {lacking}s" in move.run("status", login, code=code)

    server.api().put("kv/vault/a", "1")
    move.run("keys", token_file(server, tmp_path, "all", RIGHTS.values())[0])
    denied, _ = token_file(server, tmp_path, "denied", [*RIGHTS.values(), 'key_prefix "vault/" { policy = "deny" }'])
    assert "HTTP 403" in move.run("keys", denied, "--yes", code=1)
    move.run("status", denied, "--except-keys", "vault/")

    login, policy = token_file(server, tmp_path, "bridge", RIGHTS.values())
    bridge = move.start_bridge(login, settle="1s")
    move.new.await_list("pay", "copy of 10.0.0.1")
    rules = "\n".join([*RIGHTS.values(), 'service "pay" { policy = "deny" }'])
    server.api().put(f"acl/policy/{policy}", {"ID": policy, "Name": "bridge", "Rules": rules})
    server.put("other", "10.0.0.1")
    bridge.await_log('may not read the service "pay"')
    assert move.new.listed("pay") == ["copy of 10.0.0.1"]
