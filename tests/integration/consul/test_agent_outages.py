"""The agent's port and DNS while a member hangs, or all are away."""

import concurrent.futures
import contextlib
import subprocess

import grpc
import pytest
from harness import Cluster, wait_until
from harness.auth import READWRITE, AuthCluster, add_user, fixed_token, grant, send_http
from harness.cluster import free_port
from harness.consul import WAIT_SECONDS, ConsulApi
from harness.consul_agent import ConsulAgent
from harness.peer_relay import PeerRelay


def test_a_write_that_the_agent_gave_up_never_undoes_a_later_one(cli, server):
    with (
        Cluster(server) as cluster,
        ConsulAgent(cli, cluster.endpoints) as agent,
        concurrent.futures.ThreadPoolExecutor(8) as pool,
    ):
        api = agent.api
        wait_until(lambda: api.put("kv/deleted", "0"), WAIT_SECONDS, "a write")
        api.register("web")
        session = api.session(TTL="1h")
        assert api.acquire("lock", session)
        paused = agent.member_in_use(cluster)
        other = next(member for member in cluster.members if member is not paused)
        cluster.lead_from(cluster.members.index(other))
        paused = agent.member_in_use(cluster)
        paused.pause()
        old = [("PUT", "kv/a", "old"), ("DELETE", "kv/deleted"), ("PUT", f"kv/lock?release={session}")]
        old += [("PUT", "agent/service/deregister/web")]
        assert {answer.status for answer in pool.map(lambda call: api.ask(*call), old)} == {500}
        wait_until(lambda: api.put("kv/a", "1") and api.put("kv/deleted", "1"), WAIT_SECONDS, "later writes")
        api.register("web")
        assert api.acquire("lock", session)
        created = api.get("health/service/web")[0]["Service"]["CreateIndex"]

        paused.resume()
        woken = ConsulApi(paused.endpoint)
        for _ in range(3):  # The member has read its old requests before these.
            wait_until(lambda: woken.put("kv/after", "1"), WAIT_SECONDS, "the member")
        assert [woken.get(f"kv/{key}?raw") for key in ("a", "deleted")] == [1, 1]
        assert woken.get("kv/lock")[0]["Session"] == session
        assert woken.get("health/service/web")[0]["Service"]["CreateIndex"] == created


def test_the_log_takes_only_the_newest_fence_of_each_agent(cli, server):
    with AuthCluster(server, 1) as cluster, ConsulAgent(cli, cluster.endpoints) as agent:
        direct = ConsulApi(cluster.endpoints[0])

        def new_fence(slot):
            return direct.ask("PUT", f"agent/host/fence?slot={slot}").text

        def write(fence, method="PUT", path="kv/a", body=None):
            return ConsulApi(direct.endpoint, headers={"X-Cairn-Fence": fence}).ask(method, path, body).status

        old, of_other, new = new_fence(1), new_fence(11), new_fence(1)
        assert [write(fence) for fence in (old, of_other, new, "nonsense")] == [412, 200, 200, 412]
        assert write(old, "DELETE") == write(old, path="session/create") == 412
        assert write(old, path="agent/service/register", body={"Name": "web"}) == 412
        cluster.members[0].kill()
        cluster.start()
        assert [write(fence) for fence in (old, new)] == [412, 200]
        # An agent whose fence has ended gets another, and its program notices nothing.
        wait_until(lambda: agent.api.put("kv/a", "1"), WAIT_SECONDS, "a write")
        new_fence(agent.endpoint.split(":")[1])
        assert agent.api.put("kv/a", "2")
        assert agent.api.ask("PUT", "agent/host/fence?slot=1").status == 404


@pytest.mark.default_times
def test_the_agent_does_not_repeat_what_a_program_has_given_up(cli, server):
    with Cluster(server, start=False) as cluster, contextlib.closing(PeerRelay(cluster)) as relay:
        cluster.start()
        with ConsulAgent(cli, cluster.endpoints) as agent:
            wait_until(lambda: agent.api.put("kv/a", "0"), WAIT_SECONDS, "a write")
            lost = agent.member_in_use(cluster)
            cluster.lead_from(next(i for i, member in enumerate(cluster.members) if member is not lost))
            lost = agent.member_in_use(cluster)
            relay.cut_off(lost)
            with contextlib.closing(send_http(agent.endpoint, "PUT", "/v1/kv/a", "1")) as given_up:
                wait_until(lambda: agent.member_in_use(cluster) is not lost, WAIT_SECONDS, "another member")
                wait_until(lambda: agent.api.put("kv/a", "2"), WAIT_SECONDS, "a write")
                relay.heal()
                assert given_up.getresponse().status == 500
            assert agent.api.get("kv/a?raw") == 2


def test_a_fence_needs_neither_a_login_nor_a_rate_and_outlasts_a_refusal(cli, server, tmp_path):
    with AuthCluster(server, 1) as cluster:
        cluster.enable()
        add_user(cluster.root, "limited")
        cluster.root.Access.SetLimits(user="limited", limits={"rate": 1})
        (own := tmp_path / "token").write_text(fixed_token(cluster.root, "limited"))
        limited = ConsulApi(cluster.endpoints[0], headers={"X-Consul-Token": own.read_text()})
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            assert set(pool.map(lambda _: limited.ask("PUT", "agent/host/fence?slot=1").status, range(20))) == {200}
        assert ConsulApi(cluster.endpoints[0]).ask("PUT", "agent/host/fence/keys?slot=1").status == 403

        with contextlib.suppress(grpc.RpcError):  # The role may exist.
            cluster.root.Auth.RoleAdd(name="anonymous")
        cluster.root.Auth.RoleGrantPermission(name="anonymous", perm={"permType": READWRITE, "key": b"a"})

        def revision():
            return cluster.root.KV.Range(key=b"a").header.revision

        with ConsulAgent(cli, cluster.endpoints) as agent:
            before = revision()
            assert agent.api.put("kv/a", "1") and revision() == before + 2
            root = ConsulApi(agent.endpoint, headers={"X-Consul-Token": fixed_token(cluster.root, "root")})
            before = revision()
            assert root.ask("PUT", "kv/a?acquire=00000000-0000-4000-8000-000000000000").status == 500
            assert root.put("kv/a", "3") and revision() == before + 1


def test_lookups_and_dns_outlast_the_cluster_for_their_token_and_keys_do_not(cli, server, tmp_path):
    port = free_port()

    def dig(name):
        command = ["dig", "@127.0.0.1", "-p", str(port), "+tries=1", "+noall", "+comments", "+answer", name]
        text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        addresses = sorted(line.split()[-1] for line in text.splitlines() if "\tA\t" in line or " A " in line)
        return addresses or text.split("status: ")[1].split(",")[0]

    with AuthCluster(server, 1, flags=["--datacenter=north"]) as cluster:
        cluster.enable()
        add_user(cluster.root, "reader")
        for name in ("web", "Mixed"):
            grant(cluster.root, "reader", "service read", namespace="default", name=name)
        (default := tmp_path / "token").write_text(fixed_token(cluster.root, "reader"))
        as_root = {"X-Consul-Token": fixed_token(cluster.root, "root")}
        direct = ConsulApi(cluster.endpoints[0], headers=as_root)
        for name in ("web", "hidden", "Mixed"):
            direct.register(name, Address="10.0.0.1")
        direct.put("kv/a", "1")
        dns = f"dns: 127.0.0.1:{port}\ndns-domain: consul\n"
        with ConsulAgent(cli, cluster.endpoints, other_settings=dns, default_token_file=default) as agent:
            root = ConsulApi(agent.endpoint, headers=as_root)
            assert dig("web.service.consul") == dig("WeB.service.consul") == dig("Mixed.service.consul") == ["10.0.0.1"]
            assert dig("hidden.service.consul") == dig("missing.service.consul") == "NXDOMAIN"
            direct.register("web", ID="second", Address="10.0.0.2")
            both = ["10.0.0.1", "10.0.0.2"]
            wait_until(lambda: dig("web.service.north.consul") == both, WAIT_SECONDS, "the change", every=0.1)
            current = agent.api.ask("GET", "health/service/web?passing")
            assert "Age" not in current.headers
            hidden = root.get("health/service/hidden")
            assert root.get("kv/a?raw") == 1 and root.get("health/service/hidden?consistent") == hidden

            cluster.members[0].kill()
            old = agent.api.ask("GET", "health/service/web?stale&passing")
            assert (old.status, old.text, old.index) == (200, current.text, current.index)
            assert old.headers["X-Consul-KnownLeader"] == "false"
            # A blocking query waits as usual, so that its program does not spin.
            later = agent.api.ask("GET", f"health/service/web?passing&index={old.index}&wait=1s")
            assert later.text == current.text and int(later.headers["Age"]) >= 1
            assert agent.api.get("health/service/web?passing&index=1&wait=10m") == current.json
            assert root.get("health/service/hidden") == hidden
            assert agent.api.ask("GET", "health/service/hidden").status == 500
            assert {root.ask("GET", path).status for path in ("kv/a?raw", "health/service/hidden?consistent")} == {500}
            assert (dig("web.service.consul"), dig("unasked.service.consul")) == (both, "SERVFAIL")

            with concurrent.futures.ThreadPoolExecutor() as pool:
                waiting = pool.submit(agent.api.ask, "GET", f"health/service/web?passing&index={old.index}&wait=80s")
                cluster.start()
                direct.put("agent/service/deregister/second")
                assert len(waiting.result().json) == 1 and "Age" not in waiting.result().headers
