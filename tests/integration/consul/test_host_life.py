"""What depends on a host's heartbeat, and what does not. Each host has a network namespace."""

import contextlib
import socket
import subprocess
import threading

import pytest
from harness import wait_until
from harness.auth import AuthCluster, Caller, add_user, fixed_token
from harness.consul import WAIT_SECONDS, ConsulApi
from harness.consul_agent import ConsulAgent, host_with_agent
from harness.namespaces import SUBNET, NamespacedCluster
from harness.peer_relay import copy_both_ways


def test_a_dead_host_loses_its_lock_and_service_and_a_short_fault_loses_nothing(own_network, cli, server):
    with NamespacedCluster(server, 3) as cluster, contextlib.ExitStack() as stack:
        dead, cut, restarted = hosts = [host_with_agent(cli, cluster, number) for number in (11, 12, 13)]
        rival, sessions = ConsulApi(cluster.endpoints[0]), {}
        native = stack.enter_context(Caller(cluster.endpoints[0])).Registry
        for host in hosts:
            stack.callback(lambda one=host: (one.kill(), print(one.log())))
            host.start_and_wait()
            host.ask("PUT", "agent/service/register", {"Name": "web", "Port": 80})
            sessions[host] = host.take_lock(host.name)

        # All of these have another sign of life, or have asked for none.
        check = {"TTL": "1h", "Status": "passing"}
        dead.ask("PUT", "agent/service/register", {"Name": "checked", "Check": check})
        dead.ask("PUT", "agent/service/register", {"Name": "checked"})
        dead.ask("PUT", "agent/service/register", {"Name": "late"})
        dead.ask("PUT", "agent/check/register", {"Name": "late", "ServiceID": "late", **check})
        bodies = ({"TTL": "1h"}, {"Checks": []}, {"Node": cut.address})
        lasting = {dead.ask("PUT", "session/create", body)["ID"] for body in bodies}
        index = rival.ask("GET", "health/service/web").index
        dead.ask("PUT", "agent/service/register", {"Name": "web", "Port": 80})
        assert rival.ask("GET", "health/service/web").index == index
        assert rival.get(f"session/info/{sessions[dead]}")[0]["TTL"] == ""

        reading = dead.begin_read(f"kv/{dead.name}?index={rival.ask('GET', f'kv/{dead.name}').index}")
        dead.unplug()
        cut.unplug()
        mending = threading.Timer(15, cut.unplug, [False])
        mending.start()
        assert restarted.terminate() == 0
        # What is bound keeps its TTL, so a longer one must not slow the heartbeat.
        (cluster.directory / "agent.yaml").write_text("consul: {config-dir: none, host-ttl: 10m}\n")
        restarted.start_and_wait()
        # The holder learns of the cut while it still has the lock.
        assert reading.communicate()[0].endswith("500")
        assert rival.get(f"kv/{dead.name}")[0]["Session"] == sessions[dead]

        def healthy():
            found = native.Discover(service="web", selector={"only_healthy": True}).instances
            entries = rival.get("health/service/web?passing")
            assert {one.address for one in found} == {entry["Node"]["Node"] for entry in entries}
            return {one.address for one in found}

        wait_until(lambda: dead.address not in healthy(), WAIT_SECONDS, "the service to leave", every=0.2)
        wait_until(lambda: "Session" not in rival.get(f"kv/{dead.name}")[0], WAIT_SECONDS, "the lock", every=0.2)
        mending.join()
        assert healthy() == {cut.address, restarted.address}
        assert {one["ID"] for one in rival.get("session/list")} == {sessions[cut], sessions[restarted], *lasting}
        assert rival.service_ids("checked?passing") + rival.service_ids("late?passing") == ["checked", "late"]
        entry = next(one for one in rival.get("health/service/web") if one["Node"]["Node"] == dead.address)
        statuses = {check["CheckID"]: check["Status"] for check in entry["Checks"]}
        assert statuses == {"serfHealth": "critical", "_host:web": "critical"}
        assert [check["CheckID"] for check in rival.get("health/state/critical")] == ["_host:web"]

        dead.unplug(False)
        wait_until(lambda: len(healthy()) == 3, WAIT_SECONDS, "the host to return")


@contextlib.contextmanager
def nat(endpoint, source):
    """Yields an endpoint whose connections reach `endpoint` from `source`."""

    def carry(near):
        host, port = endpoint.split(":")
        with near, contextlib.suppress(OSError), socket.create_connection((host, port), None, (source, 0)) as far:
            copy_both_ways(near, far, lambda _: None, lambda _: None)

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=carry, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server((f"{SUBNET}.200", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        yield f"{SUBNET}.200:{listener.getsockname()[1]}"
        listener.shutdown(socket.SHUT_RDWR)


@pytest.mark.parametrize("day", ["unknown NAT", "own public address", "known proxy"])
def test_a_shared_address_is_refused_unless_somebody_vouches_for_it(own_network, cli, server, day):
    outside = f"{SUBNET}.201"
    for address in (f"{SUBNET}.200", outside):
        subprocess.run(["ip", "address", "replace", f"{address}/32", "dev", "lo"], check=True)
    flags = [f"--consul-proxies={outside}"] if day == "known proxy" else []
    settings = {"address": outside} if day == "own public address" else {}
    with (
        AuthCluster(server, 1, flags=flags) as cluster,
        nat(cluster.endpoints[0], outside) as endpoint,
        ConsulAgent(cli, [endpoint], **settings) as agent,
    ):
        answer = agent.api.ask("PUT", "agent/service/register", {"Name": "web", "Address": "10.0.0.1"})
        if day == "unknown NAT":
            assert answer.status == 500 and f"see this host as {outside}" in answer.text
            return
        (instance,) = cluster.root.Registry.Discover(service="web").instances
        assert instance.ttl_s == (0 if day == "known proxy" else 30)
        assert ("a proxy hides the host" in agent.log()) == (day == "known proxy")


def test_the_node_does_not_depend_on_the_member_that_answers(own_network, cli, server):
    first = f"{SUBNET}.210"
    subprocess.run(["ip", "address", "replace", f"{first}/32", "dev", "lo"], check=True)
    # Nothing listens at the first endpoint, and the route to each endpoint has its own source.
    with AuthCluster(server, 1) as cluster, ConsulAgent(cli, [f"{first}:2379", *cluster.endpoints]) as agent:
        assert agent.api.get("agent/self")["Config"]["NodeName"] == first


def test_any_login_renews_and_a_refused_heartbeat_binds_nothing(cli, server, tmp_path):
    with AuthCluster(server, 1) as cluster:
        cluster.enable()
        add_user(cluster.root, "nobody")
        (own := tmp_path / "agent.token").write_text("00000000-0000-4000-8000-000000000000")
        (default := tmp_path / "default.token").write_text(fixed_token(cluster.root, "root"))
        with ConsulAgent(cli, cluster.endpoints, "--token-file", own, default_token_file=default) as agent:

            def ttl_after_registration(api):
                api.register("web")
                return cluster.root.Registry.Discover(service="web").instances[0].ttl_s

            assert ttl_after_registration(agent.api) == 0
            assert "refuses the agent's login" in agent.log()
            own.write_text(fixed_token(cluster.root, "nobody"))
            agent.member_in_use(cluster)
            assert ttl_after_registration(agent.api) == 30
            agent.api.session()
            direct = ConsulApi(cluster.endpoints[0], headers={"X-Consul-Token": own.read_text()})
            before = cluster.root.KV.Range(key=b"a").header.revision
            assert direct.put("agent/host/renew") == {"Node": "127.0.0.1"}
            assert cluster.root.KV.Range(key=b"a").header.revision == before
            # A program that calls a member itself is on its own again.
            as_root = ConsulApi(cluster.endpoints[0], headers={"X-Consul-Token": default.read_text()})
            assert ttl_after_registration(as_root) == 0
