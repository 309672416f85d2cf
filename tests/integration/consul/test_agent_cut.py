"""Services whose agent cannot tell the cluster the truth for over a minute."""

import contextlib
import socket
import threading

from harness.auth import AuthCluster, add_user, fixed_token, grant
from harness.consul import ConsulApi
from harness.consul_agent import ConsulAgent, eventually, health_page
from harness.peer_relay import copy_both_ways


class Relay:
    """Closes all connections to a member while `is_cut`."""

    def __init__(self, endpoint):
        self.is_cut, self._listener = False, socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, args=(endpoint.split(":"),), daemon=True).start()

    def _accept(self, member):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._carry, args=(self._listener.accept()[0], member), daemon=True).start()

    def _carry(self, near, member):
        def check(_):
            if self.is_cut:
                raise OSError("cut")

        with near, contextlib.suppress(OSError), socket.create_connection(member) as far:
            copy_both_ways(near, far, check)

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()


def test_a_cut_removes_no_running_service_and_no_stale_check_keeps_one_healthy(cli, server):
    with AuthCluster(server, 1) as cluster, contextlib.ExitStack() as stack:
        page, dead_page = stack.enter_context(health_page()), stack.enter_context(health_page())
        relay = stack.enter_context(contextlib.closing(Relay(cluster.endpoints[0])))
        cluster.enable()
        add_user(cluster.root, "program")
        grant(cluster.root, "program", "service write", namespace="default", name="stale")
        tokens = {"lasting": fixed_token(cluster.root, "root"), "revoked": fixed_token(cluster.root, "program")}
        root = ConsulApi(cluster.endpoints[0], headers={"X-Consul-Token": tokens["lasting"]})

        def start(endpoint, **settings):
            agent = ConsulAgent(cli, [endpoint])
            (file := agent.path / "token").write_text(tokens["lasting"])
            agent.set(host_ttl="20s", default_token_file=file, **settings)
            return stack.enter_context(agent)

        cut, connected = start(relay.endpoint), start(cluster.endpoints[0], address="127.0.0.2")
        reaped = {"DeregisterCriticalServiceAfter": "1m", "Status": "critical"}
        dead_page.status = 500
        cut.api.register("reporting", Check={"TTL": "5s", **reaped})
        cut.api.register("recovering", Check=page.check | reaped | {"SuccessBeforePassing": 5})
        for agent, name in ((cut, "dead-in-cut"), (connected, "dead")):
            agent.api.register(name, Check=dead_page.check | reaped)
        relay.is_cut = True

        # The cluster has another version of this service, and the agent's token cannot replace it.
        other = start(cluster.endpoints[0], address="127.0.0.3")
        other.api.register("stale", Check=page.check)
        other.stop()
        older_list = other.list_file.read_bytes()
        other.start()
        other.api.put(f"agent/service/register?token={tokens['revoked']}", {"Name": "stale", "Tags": ["new"]})
        other.stop()
        newer_list = other.list_file.read_bytes()
        other.list_file.write_bytes(older_list)
        other.start()
        eventually(lambda: root.get("health/service/stale?passing")[0]["Service"]["Tags"], [])
        other.stop()
        cluster.root.Auth.UserDelete(name="program")
        other.list_file.write_bytes(newer_list)
        other.start()
        eventually(lambda: cluster.root.Registry.Discover(service="stale").instances[0].expired, True)

        def services():
            cut.api.ask("PUT", "agent/check/pass/service:reporting")
            return set(root.get("catalog/services")) - {"stale", "consul"}

        eventually(services, set())
        relay.is_cut = False
        eventually(services, {"reporting", "recovering"})
        eventually(lambda: [agent.report()["services"] for agent in (cut, connected)], [2, 0])
        eventually(lambda: services() and root.service_ids("recovering?passing"), ["recovering"])
