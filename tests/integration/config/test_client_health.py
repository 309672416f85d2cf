"""What the guard learns of a client's health: from its own reports, and from its instance in Consul's API."""

import json
import os
import subprocess

import pytest
from harness import wait_until
from harness.agent import Agent
from harness.auth import AuthCluster, change
from harness.consul import ConsulApi
from harness.logins import Cairn

SECONDS = 60


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server) as running:
        yield running


@pytest.fixture
def cairn(cluster, cli):
    return Cairn(cli, "--endpoints", cluster.endpoints[0], "--timeout", "20s")


@pytest.fixture
def agent(cluster, cli):
    running = Agent(cli, cluster.endpoints)
    yield running
    running.close()


def start_agent(agent, name, services=(), **settings):
    (agent.path / "template").write_text("{{pool}}")
    file = {"config": name, "template": f"{agent.path}/template", "target": f"{agent.path}/target", "debounce": "10ms"}
    agent.write(f"services: {json.dumps(list(services))}\nfiles: {json.dumps([file | settings])}\n")
    agent.start()


def roll_out(cairn, name, *options, code=0):
    cairn("config", "set", name, "pool", "6", "--draft", "next")
    return cairn("config", "rollout", "start", name, "next", "--step", "100%", *options, code=code)


def wait_for_text(cairn, text, *command):
    def has_text():
        assert text in cairn("config", *command)
        return True

    wait_until(has_text, SECONDS, text, 0.1)


def test_an_unhealthy_client_holds_a_step_until_it_recovers(cairn, agent):
    name, sick = "acme/prod/sick", agent.path / "sick"
    cairn("config", "set", name, "pool", "5")
    check = {"command": ["test", "!", "-e", str(sick)], "interval": "1s", "failing-after": 1}
    services = [{"service": "shop", "address": "127.0.0.1:80", "checks": [check]}]
    services.append({"service": "other", "address": "127.0.0.1:81", "checks": [{"command": ["false"]}]})
    sick.touch()
    start_agent(agent, name, services, **{"health-of": "shop"})
    wait_for_text(cairn, "applied, unhealthy: instance 127.0.0.1:80 of shop warns", "clients", name)
    assert "1 running (1 unhealthy)" in cairn("config", "describe", name)
    roll_out(cairn, name, "--bake", "2s")
    wait_for_text(cairn, "waits for evidence", "rollout", "status", name)
    sick.unlink()
    assert "completed" in cairn("config", "rollout", "watch", name)
    assert "unhealthy" not in cairn("config", "clients", name)


def test_a_file_needs_a_restart_until_its_program_has_started_on_that_text(cairn, agent):
    name, marker, target = "acme/prod/restarts", agent.path / "pid", agent.path / "target"

    def expect(text, needs_restart):
        def is_reported():
            (client,) = cairn.json("config", "clients", name)["clients"]
            assert (target.read_text(), client["state"], client.get("needs_restart", False)) == (
                text,
                "applied",
                needs_restart,
            )
            return True

        wait_until(is_reported, SECONDS, f"the report on {text}", 0.1)

    def restart():
        marker.touch()
        os.utime(marker, ns=(0, target.stat().st_ctime_ns))

    cairn("config", "set", name, "pool", "5")
    start_agent(agent, name, **{"start-marker": str(marker)})
    expect("5", True)
    restart()
    expect("5", False)
    roll_out(cairn, name)
    expect("6", True)
    assert f"needs a restart: {target} is read only at a start" in cairn("config", "clients", name)
    cairn("config", "rollout", "watch", name, "--until-applied")
    cairn("config", "rollout", "abort", name)
    expect("5", False)
    # The program starts on a release that is withdrawn before the agent looks again.
    roll_out(cairn, name)
    expect("6", True)
    restart()
    cairn("config", "rollout", "abort", name)
    expect("5", True)
    assert "1 running (1 needing a restart)" in cairn("config", "describe", name)


def test_a_plan_that_requires_a_restart_waits_if_its_client_stops_right_after_the_first_count(cairn, agent):
    name = "acme/prod/stops"

    def status():
        return cairn.json("config", "rollout", "status", name)["rollout"]

    cairn("config", "set", name, "pool", "5")
    start_agent(agent, name, **{"start-marker": str(agent.path / "pid")})
    wait_until(lambda: cairn.json("config", "clients", name)["clients"][0]["watching_ms"] > 2000, SECONDS, "a bake")
    roll_out(cairn, name, "--bake", "2s", "--require-restart")
    wait_until(lambda: status()["applied"] == 1, SECONDS, "the first count")
    agent.stop()
    wait_until(lambda: status()["state"] != "running" or "have left" in status()["concern"], SECONDS, "a verdict", 0.2)
    assert status()["state"] == "running"


def test_an_unproven_release_waits_and_its_watch_ends_so_that_a_pipeline_can_restart(cairn, agent):
    name, marker = "acme/prod/unproven", agent.path / "pid"
    cairn("config", "set", name, "pool", "5")
    start_agent(agent, name, **{"start-marker": str(marker)})
    wait_until(lambda: cairn.json("config", "clients", name)["clients"][0]["watching_ms"] > 2000, SECONDS, "a bake")
    printed = roll_out(cairn, name, "--bake", "2s", "--watch", code=5)
    assert printed.count("waits for a restart") == 1 and "next: restart the canaries" in printed
    status = cairn.json("config", "rollout", "status", name)["rollout"]
    assert status["awaits_restart"] and "deadline_in_s" not in status
    assert cairn("config", "get", name, "pool", "--value-only").strip() == "5"
    marker.touch()
    wait_until(
        lambda: "awaits_restart" not in cairn.json("config", "rollout", "status", name)["rollout"], SECONDS, "it"
    )
    printed = cairn("config", "rollout", "watch", name)
    assert "completed" in printed and "unproven" not in printed


def test_one_of_two_files_with_one_id_rejects_a_release(cairn, agent):
    name = "acme/prod/twins"
    cairn("config", "set", name, "pool", "5")
    (agent.path / "template").write_text("{{pool}}")
    shared = {"config": name, "template": f"{agent.path}/template", "client-id": "shop-1"}
    strict = shared | {"target": f"{agent.path}/strict", "check": ["grep", "-q", "5", "{}"], "debounce": "10ms"}
    agent.write(f"files: {json.dumps([strict, shared | {'target': f'{agent.path}/late', 'debounce': '1s'}])}\n")
    agent.start()
    wait_for_text(cairn, "2 running", "describe", name)
    roll_out(cairn, name, "--max-rejected", "1")

    def states():
        return sorted(each["state"] for each in cairn.json("config", "clients", name)["clients"])

    wait_until(
        lambda: states() == ["applied", "rejected"] and (agent.path / "late").read_text() == "6", SECONDS, "both"
    )
    wait_for_text(cairn, "1 rejected", "rollout", "status", name)
    assert "1 of 1 clients reject the release" in cairn("config", "rollout", "promote", name, code=1)
    assert "promoted by hand, although clients rejected it" in cairn("config", "rollout", "promote", name, "--force")


def test_the_agent_refuses_the_health_of_a_service_that_it_lacks(agent, cli):
    (agent.path / "template").write_text("text")
    agent.write(f"files: [{{config: a/b/c, template: {agent.path}/template, target: /target, health-of: shop}}]\n")
    done = subprocess.run(
        [cli, "agent", "--config", agent.file, "--check"], capture_output=True, text=True, check=False
    )
    assert done.returncode != 0 and "'shop' is not under services" in done.stderr


def test_the_guard_finds_a_service_by_its_id_in_consul(cairn, agent, cluster):
    name = "acme/prod/consul"
    consul = ConsulApi(cluster.endpoints[0])
    node = {"Node": "old", "Address": "10.0.0.1", "Service": {"Service": "web", "ID": "web-1"}}

    def set_old_node(status):
        consul.put("catalog/register", node | {"Check": {"CheckID": "up", "ServiceID": "web-1", "Status": status}})

    set_old_node("passing")
    consul.register("web", ID="web-1", Check={"TTL": "1h", "Status": "passing"})
    cairn("config", "set", name, "pool", "5")
    start_agent(agent, name, **{"client-id": "web-1"})
    wait_for_text(cairn, "1 running", "describe", name)
    guard = ("--bake", "10m", "--service", "web", "--max-unhealthy", "0")
    # Two hosts share the ID, so the guard cannot tell which of them the client is.
    assert "the guard would see nothing" in roll_out(cairn, name, *guard, code=1)
    set_old_node("critical")
    roll_out(cairn, name, *guard)
    cairn("config", "rollout", "watch", name, "--until-applied")
    consul.put("agent/check/fail/service:web-1")
    assert "1 of 1 instances of web became unhealthy" in cairn("config", "rollout", "watch", name, code=3)


def start_beside_instance(cairn, agent, name, service, its_id):
    """Starts a file and an instance with one id. The instance fails once the file `sick` exists."""
    cairn("config", "set", name, "pool", "5")
    check = {"command": ["test", "!", "-e", str(agent.path / "sick")], "interval": "1s", "failing-after": 1}
    instance = {"service": service, "id": its_id, "address": "127.0.0.1:80", "checks": [check]}
    start_agent(agent, name, [instance], **{"client-id": its_id})
    wait_for_text(cairn, "applied", "clients", name)
    wait_until(lambda: "passing" in cairn("service", "discover", service), SECONDS, "the instance")


@pytest.mark.parametrize(("service", "its_id"), [("cart", "host-1"), ("nginx", "nginx-1")])
def test_the_guard_finds_the_service_of_its_clients(cairn, agent, service, its_id):
    name = f"acme/{service}/cart"
    start_beside_instance(cairn, agent, name, service, its_id)
    assert f"the guard watches the instances of {service}\n" in roll_out(cairn, name, "--bake", "10m")
    cairn("config", "rollout", "watch", name, "--until-applied")
    (agent.path / "sick").touch()
    wait_for_text(cairn, "1 of 1 canaries are unhealthy", "rollout", "status", name)
    cairn("config", "rollout", "abort", name)


def test_a_file_without_an_id_belongs_to_the_service_of_its_application(cairn, agent):
    name = "acme/prod/wiki"
    cairn("config", "set", name, "pool", "5")
    check = {"command": ["test", "!", "-e", str(agent.path / "sick")], "interval": "1s", "failing-after": 1}
    start_agent(agent, name, [{"service": "wiki", "address": "127.0.0.1:80", "checks": [check]}])
    wait_for_text(cairn, "applied", "clients", name)
    wait_until(lambda: "passing" in cairn("service", "discover", "wiki"), SECONDS, "the instance")
    assert "the guard watches the instances of wiki\n" in roll_out(cairn, name)
    cairn("config", "rollout", "watch", name, "--until-applied")
    (agent.path / "sick").touch()
    wait_for_text(cairn, "1 of 1 canaries are unhealthy", "rollout", "status", name)
    cairn("config", "rollout", "abort", name)


def test_another_service_of_the_same_host_does_not_hold_a_release(cairn, agent):
    name = "acme/prod/billing"
    start_beside_instance(cairn, agent, name, "exporter", "host-1")
    (agent.path / "sick").touch()
    assert "the guard watches" not in roll_out(cairn, name, "--bake", "2s")
    assert "completed" in cairn("config", "rollout", "watch", name)


def test_the_guard_prefers_the_instances_of_its_environment(cairn, agent):
    name = "acme/staging/search"
    start_beside_instance(cairn, agent, name, "search", "host-1")
    cairn("service", "register", "search", "127.0.0.1:81", "--id", "host-1", "--namespace", "staging")
    assert "the guard watches the instances of search in staging" in roll_out(cairn, name, "--bake", "10m")
    cairn("config", "rollout", "abort", name)


def test_the_guard_finds_the_service_while_the_member_of_its_clients_is_away(server, cli):
    with AuthCluster(server, members=3) as three:
        cairn = Cairn(cli, "--endpoints", three.endpoints[0], "--timeout", "20s")
        cairn("service", "register", "shop", "127.0.0.1:80", "--id", "host-1")
        for application in ("shop", "batch"):
            cairn("config", "set", f"acme/prod/{application}", "pool", "5")
        assert "the guard" not in roll_out(cairn, "acme/prod/shop", "--bake", "10m", "--dry-run")
        three.members[2].terminate()
        assert "the guard watches the instances of shop" in roll_out(cairn, "acme/prod/shop", "--bake", "10m")
        assert "the guard watches" not in roll_out(cairn, "acme/prod/batch", "--bake", "10m")


def test_a_report_passes_the_lingering_watch_of_an_earlier_run(server):
    name = "lingers/prod/shop"
    with AuthCluster(server, members=2) as two:
        config = two.caller(0).Config
        change(config.Publish, namespace=name, edit={"set": [{"key": "pool", "value": "5"}]})
        version = config.GetConfig(namespace=name).version
        watches = [
            two.caller(member).Config.WatchConfig.stream(namespace=name, client={"id": "a", "run_id": run})
            for member, run in enumerate(["earlier", "later"])
        ]

        def members_with_report():
            config.ReportConfig(namespace=name, client_id="a", run_id="later", version=version)
            return [each.member_id for each in config.ListConfigClients(namespace=name).clients if each.state]

        for watch in watches:
            next(watch)
        later = two.caller(1).Registry.ListServices().header.member_id
        assert wait_until(members_with_report, SECONDS, "the report") == [later]
