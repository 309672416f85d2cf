"""Edits of an instance's weight and metadata, and the filters of the list of services."""

import concurrent.futures
import json

import grpc
import pytest
from harness.auth import AuthCluster, ask_http
from harness.cluster import free_port
from harness.logins import client_of, own_settings
from harness.waiting import wait_until


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server, members=3) as running:
        yield running


@pytest.fixture
def registry(cluster):
    return cluster.caller().Registry


@pytest.fixture
def cairn(cli, cluster, tmp_path):
    with own_settings(tmp_path):
        yield client_of(cli, cluster)


def register(registry, service, **fields):
    (result,) = registry.Register(instances=[{"service": service, "id": "a", "address": "10.0.0.1", **fields}]).results
    assert not result.error
    return result.generation


def shown(registry, service):
    return registry.Discover(service=service).instances[0]


def test_an_edit_keeps_the_life_of_an_instance_until_it_registers_again(registry, cairn):
    fields = {"ttl_s": 3600, "metadata": {"rack": "12", "team": "shop"}}
    generation = register(registry, "life", **fields)
    name = {"service": "life", "id": "a", "generation": generation}
    registry.Drain(instance=name)
    cairn("service", "edit", "life", "a", "--weight", "0", "--meta", "canary=yes", "--remove-meta", "rack")
    edited = shown(registry, "life")
    assert (edited.HasField("weight"), edited.weight, edited.metadata) == (True, 0, {"team": "shop", "canary": "yes"})
    assert (edited.generation, edited.draining, edited.ttl_s) == (generation, True, 3600)
    assert registry.Edit(instance=name, weight=0).instance.mod_revision == edited.mod_revision

    registry.Drain(instance=name, cancel=True)
    assert not registry.Heartbeat(heartbeats=[{"instance": name, "state": "INSTANCE_STATE_WARNING"}]).not_found
    assert cairn.json("service", "status", "life", "a")["instance"]["state"] == "warning"
    register(registry, "life", **fields)
    assert shown(registry, "life").metadata == fields["metadata"]
    with pytest.raises(grpc.RpcError, match="registered again"):
        registry.Edit(instance=name, weight=2)


def test_an_edit_does_not_revive_an_expired_instance(registry):
    register(registry, "dead", ttl_s=2, remove_after_s=3600)
    wait_until(lambda: shown(registry, "dead").expired, 60, "the end of the TTL")
    assert registry.Edit(instance={"service": "dead", "id": "a"}, weight=3).instance.expired


def test_edits_at_different_members_do_not_overwrite_each_other(cluster, registry):
    register(registry, "raced")
    members = [cluster.caller(member).Registry for member in range(3)]
    name = {"service": "raced", "id": "a"}
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for turn in range(10):
            edits = [
                pool.submit(members[at].Edit, instance=name, set_metadata={f"{turn}-{at}": "1"}) for at in range(3)
            ]
            assert all(edit.result() for edit in edits)
    assert len(shown(registry, "raced").metadata) == 30


def test_wrong_edits_are_refused(registry, cairn):
    register(registry, "wrong", metadata={f"k{number}": "" for number in range(512)})
    before = shown(registry, "wrong")
    for fields, cause in (
        ({"weight": 65536}, "out of range"),
        ({"set_metadata": {"one-more": ""}}, "at most 512"),
        ({"set_metadata": {"eureka-vip": "bank"}}, "belong to that API"),
        ({"remove_metadata": ["consul-node-address"]}, "belong to that API"),
    ):
        with pytest.raises(grpc.RpcError, match=cause):
            registry.Edit(instance={"service": "wrong", "id": "a"}, **fields)
    cairn("service", "edit", "wrong", "a", code=2)
    cairn("service", "edit", "wrong", "missing", "--weight", "2", code=3)
    assert shown(registry, "wrong") == before


def test_consul_sees_an_edit_and_checks_keep_their_headers(cluster, registry):
    def service():
        return json.loads(ask_http(cluster.endpoints[0], "GET", "/v1/agent/service/seen")[2])

    check = {"HTTP": f"http://127.0.0.1:{free_port()}/", "Interval": "1h", "Header": {"Authorization": ["planted"]}}
    body = {"Name": "seen", "Address": "127.0.0.1", "Check": check}
    assert ask_http(cluster.endpoints[0], "PUT", "/v1/agent/service/register", body)[0] == 200
    before = service()
    name = {"service": "seen", "id": shown(registry, "seen").id}
    answer = registry.Edit(instance=name, weight=7, set_metadata={"canary": "yes"})
    assert answer.instance.checks[0].http.redacted
    assert "planted" not in str(answer)
    after = service()
    assert (after["Weights"]["Passing"], after["Meta"]) == (7, {"canary": "yes", "weight": "7"})
    assert after["ContentHash"] != before["ContentHash"]


def test_the_list_of_services_is_filtered(registry, cairn):
    def names(**filters):
        return [each.service for each in registry.ListServices(**filters).services]

    for namespace, service in (("one", "bag"), ("one", "cart"), ("one", "till"), ("two", "Old-Cart"), ("two", "carts")):
        register(registry, service, namespace=namespace)
    registry.Drain(instance={"namespace": "two", "service": "carts", "id": "a"})
    assert names(namespace="one", prefix="ca") == ["cart"]
    assert names(all_namespaces=True, prefix="ca") == ["cart", "carts"]
    assert names(all_namespaces=True, search="CART") == ["cart", "Old-Cart", "carts"]
    assert names(all_namespaces=True, search="CART", only_unhealthy=True) == ["carts"]
    assert names(namespace="two", search="cart", after_service="Old-Cart") == ["carts"]
    listed = cairn.json("service", "list", "--all-namespaces", "--search", "old-c")["services"]
    assert [each["service"] for each in listed] == ["Old-Cart"]
