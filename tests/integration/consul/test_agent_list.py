"""The agent's list of its host's services: what it restores, removes, adopts and leaves alone."""

import contextlib
import itertools
import stat

import pytest
from harness import Cluster
from harness.auth import AuthCluster, add_user, fixed_token, grant
from harness.consul import ConsulApi
from harness.consul_agent import ConsulAgent, eventually, health_page

ADDRESSES = (f"127.0.1.{number}" for number in itertools.count(1))
TTL = {"TTL": "1h", "Status": "passing"}


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server, 1) as running:
        yield running


class OnHost:
    """What a member shows of one address. Members name a caller on loopback after its own address."""

    def __init__(self, cluster, token=""):
        self.address = next(ADDRESSES)
        self.api = ConsulApi(cluster.endpoints[0], source=self.address, headers={"X-Consul-Token": token})

    def services(self):
        return set(self.api.get("agent/services"))

    def checks(self):
        return {name: check["Status"] for name, check in self.api.get("agent/checks").items()}

    def passing(self):
        answers = {name: self.api.ask("GET", f"agent/health/service/id/{name}") for name in self.services()}
        return {name for name, answer in answers.items() if answer.status == 200}


def test_the_agent_runs_the_checks_and_an_idle_host_writes_nothing(cli, cluster):
    host = OnHost(cluster)
    with health_page() as page, ConsulAgent(cli, cluster.endpoints, address=host.address) as agent:
        tcp = {"TCP": f"0.0.0.0:{page.server_port}", "Interval": "1s", "CheckID": "port"}
        secret = page.check | {"Header": {"X-Key": ["sesame"]}, "CheckID": "page"}
        assert agent.api.ask("PUT", "agent/service/register", {"Name": "web", "Checks": [secret, tcp]}).text == ""
        agent.api.put("agent/check/register", {"Name": "node", **tcp, "CheckID": "node"})
        eventually(host.checks, {"page": "passing", "port": "passing", "node": "passing"})
        assert page.headers["X-Key"] == "sesame"
        assert "sesame" not in str(cluster.root.Registry.Discover(service="web"))
        assert [host.api.get("agent/checks")[name]["Type"] for name in ("page", "port")] == ["http", "tcp"]
        assert agent.api.ask("PUT", "agent/check/fail/page").status == 404
        assert stat.S_IMODE(agent.list_file.stat().st_mode) == 0o600
        for status, state in ((429, "warning"), (500, "critical"), (200, "passing")):
            page.status = status
            eventually(lambda: host.checks()["page"], state)

        before = cluster.root.KV.Range(key=b"a").header.revision
        agent.api.register("web", Checks=[secret, tcp])
        agent.await_heartbeats()
        assert cluster.root.KV.Range(key=b"a").header.revision == before
        # The checks outlast a restart, and a program that calls a member cannot leave them without their agent.
        agent.restart()
        host.api.register("web", Port=81)
        page.status = 500
        eventually(lambda: host.checks()["page"], "critical")
        for refused in ({"Args": ["true"]}, {"HTTP": "http://localhost:1/", "Header": {"a b": ["c"]}}):
            body = {"Name": "other", "Check": refused | {"Interval": "1s"}}
            assert agent.api.ask("PUT", "agent/service/register", body).status == 400


def test_services_return_to_an_empty_cluster_and_removed_ones_stay_removed(cli, server):
    with Cluster(server, 1) as cluster, health_page() as page:
        host = OnHost(cluster)
        with ConsulAgent(cli, cluster.endpoints, address=host.address) as agent:
            for name in ("plain", "ended", "ended-in-outage"):
                agent.api.register(name)
            agent.api.register("web", Checks=[page.check, TTL], Tags=["a"])
            agent.api.put("agent/check/register", {"Name": "extra", "ServiceID": "web", **page.check})
            agent.api.put("agent/check/deregister/service:web:2")
            agent.api.put("agent/check/register", {"Name": "node", **page.check})
            agent.api.put("agent/service/deregister/ended")
            cluster.members[0].kill()
            assert agent.api.ask("PUT", "agent/service/deregister/ended-in-outage").status == 500
            assert agent.api.ask("PUT", "agent/service/register", {"Name": "refused"}).status == 500
            agent.restart()
            cluster.wipe(cluster.members[0])
            cluster.start()
            eventually(host.checks, dict.fromkeys(("service:web:1", "extra", "node"), "passing"))
            assert host.services() == {"plain", "web"}
            assert host.api.get("agent/service/web")["Tags"] == ["a"]


def test_a_restored_ttl_check_has_its_last_report_and_not_its_first_status(cli, cluster):
    host = OnHost(cluster)
    with ConsulAgent(cli, cluster.endpoints, address=host.address) as agent:
        for name, check in (("failed", TTL), ("passed", {"TTL": "1h"}), ("unreported", TTL)):
            agent.api.register(name, Check=check | {"CheckID": name})
        agent.api.put("agent/check/fail/failed")
        agent.api.put("agent/check/update/passed", {"status": "passing", "Output": "well"})
        host.api.put("catalog/deregister", {"Node": host.address})
        eventually(host.checks, {"failed": "critical", "passed": "passing", "unreported": "passing"})
        # After a restart, the agent cannot know.
        agent.stop()
        host.api.put("catalog/deregister", {"Node": host.address})
        agent.start()
        eventually(host.checks, dict.fromkeys(("failed", "passed", "unreported"), "critical"))


def test_only_consuls_own_removal_is_undone_and_direct_callers_are_left_alone(cli, cluster):
    host = OnHost(cluster)
    with ConsulAgent(cli, cluster.endpoints, address=host.address) as agent:
        for name in ("by-operator", "by-catalog", "taken-over"):
            agent.api.register(name, Port=1)
        host.api.register("direct")
        host.api.register("taken-over", Port=2)
        cluster.root.Registry.Deregister(instances=[{"service": "by-operator", "id": f"{host.address}/by-operator"}])
        host.api.put("catalog/deregister", {"Node": host.address, "ServiceID": "by-catalog"})
        agent.restart()
        eventually(lambda: agent.report()["services"], 1)
        eventually(host.services, {"by-catalog", "direct", "taken-over"})
        assert host.api.get("agent/service/taken-over")["Port"] == 2
        agent.api.register("by-operator", Address="10.0.0.1")
        host.api.put("agent/service/deregister/by-operator")
        agent.restart()
        eventually(lambda: "by-operator" in host.services(), True)


def test_a_reused_address_revives_nothing_and_a_lost_list_loses_nothing(cli, cluster):
    with contextlib.ExitStack() as stack:
        page = stack.enter_context(health_page())

        def start(host):
            return stack.enter_context(ConsulAgent(cli, cluster.endpoints, address=host.address, host_ttl="20s"))

        # "fresh" and "used" die, and an agent without a list or with one gets the address. "shared" has two agents.
        hosts = {name: OnHost(cluster) for name in ("fresh", "used", "forgetful", "returning", "shared", "elsewhere")}
        agents = {name: start(host) for name, host in hosts.items()}
        for name, agent in agents.items():
            if name == "elsewhere":
                agent.api.register("newcomer")
                continue
            # Each has its own name, so that the health floor holds none for its siblings.
            agent.api.register(f"{name}-plain", ID="plain")
            agent.api.register(f"{name}-checked", ID="checked", Check=page.check)
            agent.api.register(f"{name}-unchecked", ID="unchecked", Check=TTL)
            agent.api.put("agent/check/deregister/service:unchecked")
        everything = {"plain", "checked", "unchecked"}
        for name in ("fresh", "forgetful"):
            agents[name].api.put("agent/check/register", {"Name": "node", **page.check})
        for name in ("fresh", "forgetful", "returning"):
            eventually(hosts[name].passing, everything)
        session = agents["fresh"].api.session(Checks=["service:checked"])
        second = start(hosts["shared"])
        second.api.register("of-second")
        agents["shared"].api.register("of-first")
        agents["shared"].api.register("silent", Check=TTL | {"TTL": "2s"})
        agents["shared"].api.put("agent/check/register", {"Name": "node", **page.check})
        agents["forgetful"].restart(keeps_list=False)
        for name in ("fresh", "used", "returning", "elsewhere"):
            agents[name].stop()

        for name in ("fresh", "used", "returning"):
            eventually(lambda name=name: cluster_expired(cluster, name), 3)
        eventually(lambda: hosts["fresh"].api.get(f"session/info/{session}"), [])
        newcomer = start(hosts["fresh"])
        newcomer.api.register("newcomer")
        agents["elsewhere"].set(address=hosts["used"].address, host_ttl="20s")
        for name in ("elsewhere", "returning"):
            agents[name].start()
        eventually(hosts["used"].services, {"newcomer"})
        eventually(lambda: cluster_expired(cluster, "returning"), 0)
        newcomer.await_heartbeats()
        assert hosts["fresh"].services() == everything | {"newcomer"} and cluster_expired(cluster, "fresh") == 3
        assert "node" not in hosts["fresh"].checks()
        assert cluster_expired(cluster, "forgetful") == cluster_expired(cluster, "shared") == 0
        assert hosts["shared"].passing() == everything | {"of-first", "of-second"}
        assert "registered again" not in agents["shared"].log() + second.log()
        # An agent without a list runs no checks, so its heartbeat revives only the other two.
        hosts["fresh"].api.put("agent/host/renew")
        assert cluster_expired(cluster, "fresh") == 1
        page.status = 500
        eventually(hosts["forgetful"].checks, {"service:checked": "critical", "node": "critical"})


def cluster_expired(cluster, host):
    found = [cluster.root.Registry.Discover(service=f"{host}-{kind}") for kind in ("plain", "checked", "unchecked")]
    return sum(instance.expired for answer in found for instance in answer.instances)


def test_each_service_keeps_its_token_and_no_other_user_can_remove_it(cli, server, tmp_path):
    with AuthCluster(server, 1) as cluster, health_page() as page:
        cluster.enable()
        tokens = {}
        for user in ("web", "other", "nobody"):
            add_user(cluster.root, user)
            tokens[user] = fixed_token(cluster.root, user)
            if user != "nobody":
                grant(cluster.root, user, "service write", namespace="default", name=user)
        (own := tmp_path / "agent.token").write_text(tokens["nobody"])
        host = OnHost(cluster, fixed_token(cluster.root, "root"))
        with ConsulAgent(cli, cluster.endpoints, "--token-file", own, address=host.address) as agent:
            other = ConsulApi(agent.endpoint, headers={"X-Consul-Token": tokens["other"]})
            agent.api.put(f"agent/service/register?token={tokens['web']}", {"Name": "web", "Check": page.check})
            eventually(host.passing, {"web"})
            assert other.ask("PUT", "agent/service/deregister/web").status == 404
            cluster.members[0].kill()
            assert other.ask("PUT", "agent/service/deregister/web").status == 500
            cluster.start()
            page.status = 500
            eventually(host.checks, {"service:web": "critical"})
            host.api.put("catalog/deregister", {"Node": host.address})
            agent.restart()
            eventually(host.services, {"web"})
            assert tokens["web"] not in agent.log() + str(agent.report())


def test_a_deregistration_is_repeated_in_its_order_also_behind_a_proxy(cli, server):
    address = next(ADDRESSES)
    with (
        AuthCluster(server, 1, flags=[f"--consul-proxies={address}"]) as cluster,
        ConsulAgent(cli, cluster.endpoints, address=address) as agent,
    ):
        for name in ("ended", "restarted"):
            agent.api.register(name, Address="10.0.0.1")
        cluster.members[0].kill()
        for name in ("ended", "restarted"):
            assert agent.api.ask("PUT", f"agent/service/deregister/{name}").status == 500
        cluster.start()
        eventually(lambda: agent.api.register("restarted", Address="10.0.0.1"), None)
        agent.restart()
        agent.api.put("agent/reload")
        assert set(agent.api.get("agent/services")) == {"restarted"}


def test_a_list_that_cannot_be_used_costs_no_service(cli, cluster):
    host = OnHost(cluster)
    with ConsulAgent(cli, cluster.endpoints, address=host.address) as agent:
        agent.api.register("first")
        # The new file cannot be made, as on a full disk.
        blocked = agent.list_file.with_name("consul.services.new")

        def takes_the_name():
            with contextlib.suppress(FileExistsError):
                blocked.mkdir()
            return blocked.is_dir()

        eventually(takes_the_name, True)  # The agent's own write may be under way.
        agent.api.register("second")
        assert "only in memory" in agent.log() and not agent.list_file.exists()
        blocked.rmdir()
        agent.stop()
        agent.list_file.write_text("damaged")
        agent.start()
        agent.await_heartbeats()
        assert "cannot be read" in agent.log() and host.passing() == {"first", "second"}
