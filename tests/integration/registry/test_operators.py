"""An operator's decisions on bad days. instances/test_decisions.py crosses them with each API."""

import concurrent.futures
import json
import socket

import pytest
from harness import wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster, basic, grant, password_of, secured
from harness.consul import ConsulApi
from harness.consul_agent import ConsulAgent
from harness.eureka import Eureka
from harness.logins import client_of, own_settings

CRITICAL = "INSTANCE_STATE_CRITICAL"
PASSING_TTL = {"TTL": "1h", "Status": "passing"}


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server, members=3) as running:
        yield running


@pytest.fixture
def registry(cluster):
    return cluster.root.Registry


@pytest.fixture
def cairn(cli, cluster, tmp_path):
    with own_settings(tmp_path):
        yield client_of(cli, cluster)


def host(cluster, number, **headers):
    return ConsulApi(cluster.endpoints[number % len(cluster.endpoints)], f"127.0.1.{number}", headers)


def healthy(registry, service, **fields):
    return [one.id for one in registry.Discover(service=service, selector={"only_healthy": True}, **fields).instances]


def register(registry, service, **fields):
    (result,) = registry.Register(instances=[{"service": service, "id": "a", "address": "10.0.0.1"} | fields]).results
    assert not result.error


@pytest.mark.parametrize("count", [1, 2, 3, 8])
def test_a_deployment_whose_restarts_no_check_notices_does_not_empty_the_service(cluster, registry, count):
    service, hosts = f"deployed-{count}", range(1, count + 1)
    for number in hosts:
        host(cluster, number).register(service, Check=PASSING_TTL)
    for number in [*hosts, *hosts]:
        registry.Drain(instance={"service": service, "id": f"127.0.1.{number}/{service}"})
        assert len(healthy(registry, service)) >= count // 2
        host(cluster, number).register(service, Check=PASSING_TTL)
        assert 2 * len(healthy(registry, service)) >= count


def test_a_failure_or_a_change_lets_a_registration_end_a_drain_and_an_edit(cluster, registry):
    consul, name = host(cluster, 1), {"service": "shop", "id": "127.0.1.1/shop"}
    host(cluster, 2).register("shop")

    def decide():
        registry.Drain(instance=name)
        registry.Edit(instance=name, weight=5, set_metadata={"canary": "yes"})

    def shown():
        service = consul.get("agent/service/shop")
        return name["id"] in healthy(registry, "shop"), service["Weights"]["Passing"], service["Meta"]

    decided, fields = (False, 5, {"canary": "yes", "weight": "5"}), {"Check": PASSING_TTL, "Meta": {"weight": "2"}}
    consul.register("shop", **fields)
    decide()
    consul.put("agent/check/register", {"Name": "later", "ServiceID": "shop"} | PASSING_TTL)
    consul.put("agent/check/warn/later")
    consul.register("shop", **fields)
    assert shown() == decided
    consul.put("agent/check/fail/later")
    consul.put("agent/check/pass/later")
    assert shown() == decided
    consul.register("shop", **fields)
    assert shown() == (True, 1, {"weight": "2"})
    decide()
    consul.register("shop", Port=81, **fields)
    assert shown() == (True, 1, {"weight": "2"})


def test_a_new_run_of_a_eureka_client_ends_a_drain_but_not_an_override(cluster, registry):
    eureka = Eureka(cluster.members[0])
    eureka.register("cart", "a", status="UP", lastDirtyTimestamp="1")
    eureka.register("cart", "b", status="UP")
    registry.Drain(instance={"service": "cart", "id": "a"})
    assert eureka.status("PUT", "apps/CART/a/metadata?rack=7") == 200
    eureka.register("cart", "a", status="UP", lastDirtyTimestamp="1")
    assert (healthy(registry, "cart"), eureka.instance("CART", "a")["metadata"]) == (["b"], {"rack": "7"})
    eureka.register("cart", "a", status="UP", lastDirtyTimestamp="2")
    assert (healthy(registry, "cart"), eureka.instance("CART", "a")["metadata"]) == (["a", "b"], {})
    registry.Drain(instance={"service": "cart", "id": "a"})
    assert eureka.status("PUT", "apps/CART/a/status?value=OUT_OF_SERVICE") == 200
    registry.Drain(instance={"service": "cart", "id": "a"}, note="deployment")
    eureka.register("cart", "a", status="UP", lastDirtyTimestamp="3")
    assert healthy(registry, "cart") == ["b"]


@pytest.mark.parametrize("is_first", [True, False])
def test_a_sibling_whose_host_is_out_does_not_keep_a_repeated_drain(cluster, registry, is_first):
    service, drained, maintained = f"pair-{is_first}", host(cluster, 10), host(cluster, 11)
    for each in (drained, maintained):
        each.register(service)
    if is_first:
        maintained.put("agent/maintenance?enable=true")
    registry.Drain(instance={"service": service, "id": f"127.0.1.10/{service}"})
    drained.register(service)
    maintained.put("agent/maintenance?enable=true")
    wait_until(lambda: healthy(registry, service) == [f"127.0.1.10/{service}"], PATIENCE_SECONDS, "the drain's end")
    assert any("too few other" in event.cause for event in registry.History(service=service).events)
    maintained.put("agent/maintenance?enable=false")


def test_without_a_right_on_the_node_both_kinds_of_maintenance_are_independent_too(server):
    with secured(server) as cluster:
        cluster.user("ann")
        grant(cluster.root, "ann", "service write", "default", "web")
        consul = host(cluster, 12, **basic("ann"))
        consul.register("web")
        for first, second in (("", "service/"), ("service/", "")):
            paths = [f"agent/{kind}maintenance{'/web' if kind else ''}?enable=" for kind in (first, second)]
            for path in (paths[0] + "true", paths[1] + "true", paths[1] + "false"):
                consul.put(path)
            assert healthy(cluster.root.Registry, "web") == []
            consul.put(paths[0] + "false")
            assert healthy(cluster.root.Registry, "web") == ["127.0.1.12/web"]
        consul.put("agent/maintenance?enable=true")
        consul.put("agent/service/deregister/web")
        consul.register("web")
        assert healthy(cluster.root.Registry, "web") == [], "a reboot ends nothing"


def test_one_holder_remains_of_an_id_that_several_requests_claim_at_once(cluster):
    members = [ConsulApi(endpoint, "127.0.1.13") for endpoint in cluster.endpoints]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        for turn in range(10):
            check = {"CheckID": f"check-{turn}", "TTL": "1h"}
            calls = [pool.submit(api.register, f"named-{at}", ID=f"id-{turn}") for at, api in enumerate(members)]
            calls += [pool.submit(api.register, f"s-{turn}-{at}", Check=check) for at, api in enumerate(members)]
            assert [call.result() for call in calls] == [None] * 6
    checks = [each["CheckID"] for each in members[0].get("health/node/127.0.1.13")]
    assert [checks.count(f"check-{turn}") for turn in range(10)] == [1] * 10
    ids = [each["ServiceID"] for at in range(3) for each in members[0].get(f"catalog/service/named-{at}")]
    assert sorted(ids) == [f"id-{turn}" for turn in range(10)]


def test_the_last_of_two_external_checks_with_one_id_counts(cluster):
    consul, node = host(cluster, 14), {"Node": "external", "Address": "10.0.0.9"}
    for name in "ab":
        consul.put("catalog/register", node | {"Service": {"Service": name}})
    for _ in range(3):
        consul.put("catalog/register", node | {"Checks": [{"Name": "up", "ServiceID": name} for name in "ab"]})
        assert [each["ServiceID"] for each in consul.get("health/node/external") if each["CheckID"] == "up"] == ["b"]


def test_deploy_tools_end_only_their_own_decisions(cluster, registry):
    consul, eureka = host(cluster, 3), Eureka(cluster.members[0])
    name = {"service": "wrong", "id": "127.0.1.3/wrong"}
    consul.register("wrong")
    registry.SetStatus(instance=name, state=CRITICAL, note="wrong data")
    assert registry.Drain(instance=name, note="deployment").instance.note == "deployment"
    assert registry.Drain(instance=name).instance.note == "deployment"
    registry.Drain(instance=name, cancel=True)
    for enable in ("true", "false"):
        consul.put(f"agent/service/maintenance/wrong?enable={enable}")
        consul.put(f"agent/maintenance?enable={enable}")
    for value in ("OUT_OF_SERVICE", "STARTING", "UP"):
        assert eureka.status("PUT", f"apps/WRONG/{name['id']}/status?value={value}") == 200
    (instance,) = registry.Discover(service="wrong").instances
    assert (healthy(registry, "wrong"), instance.note, len(instance.decisions)) == ([], "wrong data", 1)


def test_a_removed_instance_keeps_its_state_only_at_its_address_and_until_it_is_cleared(registry, cairn):
    name = {"service": "away", "id": "a"}
    register(registry, "away")
    registry.SetStatus(instance=name, state=CRITICAL)
    for address, expected in (("10.0.0.2", ["a"]), ("10.0.0.1", [])):
        registry.Deregister(instances=[name])
        register(registry, "away", address=address)
        assert healthy(registry, "away") == expected
    registry.Deregister(instances=[name])
    assert "is not registered" in cairn("service", "status", "away", "a", "--clear")
    cairn("service", "status", "away", "a", "--clear", code=3)
    register(registry, "away")
    assert healthy(registry, "away") == ["a"]

    registry.SetStatus(instance=name, state="INSTANCE_STATE_PASSING")
    registry.Deregister(instances=[name])
    register(registry, "away", state=CRITICAL)
    assert healthy(registry, "away") == [], "a healthy state would hide the failures of the next run"


def test_decisions_outlast_a_kill_of_the_member_and_name_their_authors(server, cli, tmp_path):
    with secured(server) as cluster, own_settings(tmp_path):
        cluster.user("ann")
        grant(cluster.root, "ann", "service write", "default", prefix=True)
        cairn = client_of(cli, cluster).using(CAIRN_USER="ann", CAIRN_PASSWORD=password_of("ann"))
        consul, name = host(cluster, 4, **basic("root")), ("web", "127.0.1.4/web")
        consul.register("web")
        cairn("service", "status", *name, "critical", "--note", "wrong data")
        cairn("service", "deregister", *name)
        consul.put("agent/maintenance?enable=true&reason=kernel")
        cluster.members[0].kill()
        cluster.start()
        consul.register("web")
        cairn("service", "drain", *name, "--note", "moves")
        cairn("service", "edit", *name, "--weight", "3", "--meta", "a=b", "--note", "slow disk")
        consul.put("agent/service/maintenance/web?enable=true&reason=update")
        lines = [line.split(maxsplit=1) for line in cairn("service", "status", *name).splitlines()]
        assert [text for kind, text in lines if kind == "decision"] == [
            "drained, by ann: moves",
            "in maintenance, by root: update",
            "set to critical, by ann: wrong data",
            "edited (weight 3, a=b), by ann: slow disk",
            "host 127.0.1.4 in maintenance, by root: kernel",
        ]
        first = cairn.json("service", "status", *name)["instance"]["decisions"][0]
        assert first == {"kind": "drain", "summary": "drained", "author": "ann", "reason": "moves"}


def test_a_hosts_maintenance_covers_its_agents_services_in_all_namespaces_and_no_others(cluster, registry, cli):
    register(registry, "db", namespace="staging", id="stranger", address="127.0.1.5")
    agent = ConsulAgent(cli, cluster.endpoints, address="127.0.1.5")
    services = [{"service": "db", "id": "own", "address": "db.test:5432", "namespace": "staging"}]
    agent.file.write_text(agent.file.read_text() + f"services: {json.dumps(services)}\n")
    with agent:
        wait_until(lambda: len(healthy(registry, "db", namespace="staging")) == 2, PATIENCE_SECONDS, "the service")
        agent.api.put("agent/maintenance?enable=true")
        assert healthy(registry, "db", namespace="staging") == ["stranger"]
        agent.api.put("agent/maintenance?enable=false")
        assert healthy(registry, "db", namespace="staging") == ["own", "stranger"]
    causes = [event.cause for event in registry.History(namespace="staging", service="db", id="own").events]
    assert causes[1:3] == ["Maintenance mode is enabled for this node", "the maintenance of its host has ended"]


def test_hosts_behind_an_unknown_proxy_do_not_replace_each_other(cluster):
    def status(api, name, **fields):
        return api.ask("PUT", "agent/service/register", {"Name": name, **fields}).status

    first, second = (host(cluster, 6, **{"X-Forwarded-For": client}) for client in ("10.0.0.1", "10.0.0.2"))
    assert [status(first, "named"), status(second, "named"), status(second, "named", Address="b")] == [200, 400, 400]
    first.put("agent/service/maintenance/named?enable=true")
    assert (status(second, "named"), second.ask("PUT", "agent/service/deregister/named").status) == (400, 400)
    assert [status(first, "named", Address="a"), status(second, "named", Address="a")] == [200, 200], "one host"
    second.put("agent/service/deregister/named")

    plain = host(cluster, 7)
    with socket.create_server(("127.0.0.2", 0)) as program:
        check = {"TCP": f"localhost:{program.getsockname()[1]}", "Interval": "1s"}
        assert status(plain, "checked", Address="127.0.0.2", Check=check) == 200
        wait_until(lambda: plain.service_ids("checked?passing"), PATIENCE_SECONDS, "its check")
        assert status(plain, "checked", Address="127.0.0.3", Check=check) == 400
    wait_until(lambda: status(plain, "checked", Address="127.0.0.3", Check=check) == 200, PATIENCE_SECONDS, "the move")
    for name, fields in (("renewed", {"Check": PASSING_TTL}), ("unchecked", {})):
        assert [status(plain, name, Address=address, **fields) for address in "ab"] == [200, 200], "it has moved"


def test_an_index_from_another_cluster_is_answered_at_once(cluster):
    consul = host(cluster, 8)
    consul.put("kv/known", "1")
    paths = ["kv/known?", "kv/missing?stale", "health/service/web?", "catalog/services?stale", "session/list?"]
    for path in paths:
        # The client's time limit is shorter than this wait.
        assert consul.ask("GET", f"{path}&index={10**12}&wait=10m").index < 10**12, path
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        index = consul.ask("GET", "kv/known").index
        waiting = pool.submit(host(cluster, 9).ask, "GET", f"kv/known?raw&index={index}")
        consul.put("kv/known", "2")
        assert waiting.result().text == "2"
