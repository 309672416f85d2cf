"""External nodes and checks in a datacenter with its own name, through python-consul."""

import consul
import pytest
import requests
from harness import Cluster, find_server


@pytest.fixture(scope="module")
def member(request):
    with Cluster(find_server(request.config.getoption("--server")), members=1, flags=["--datacenter=eu-1"]) as running:
        yield running


@pytest.fixture
def client(member):
    return consul.Consul(port=int(member.endpoints[0].rpartition(":")[2]), dc="eu-1")


def test_the_datacenter_has_its_name_on_every_route(client):
    assert client.catalog.datacenters() == ["eu-1"]
    assert client.agent.self()["Config"]["Datacenter"] == "eu-1"
    assert client.kv.put("here", "1")
    assert client.session.destroy(client.session.create())
    assert client.catalog.nodes()[1][0]["Datacenter"] == "eu-1"
    for path in ("catalog/nodes", "kv/here"):
        assert requests.get(f"{client.http.base_uri}/v1/{path}?dc=dc1", timeout=20).status_code == 500


def test_an_external_check_survives_a_restart_and_ends_its_session(member, client):
    def report(status):
        check = {"CheckID": "up", "ServiceID": "db", "Status": status, "Output": f"seen {status}"}
        assert client.catalog.register("db1", "10.5.5.5", check=check)

    assert client.catalog.register("db1", "10.5.5.5")
    assert client.catalog.node("db1")[1]["Services"] == {}
    assert client.catalog.register("db1", "10.5.5.5", service={"Service": "db", "Port": 5432})
    report("passing")
    session = client.session.create(node="db1", checks=["serfHealth", "up"])
    member.members[0].kill()
    member.start()

    index, (entry,) = client.health.service("db", passing=True)
    assert [(check["CheckID"], check["Status"]) for check in entry["Checks"]] == [
        ("up", "passing"),
        ("serfHealth", "passing"),
    ]
    report("passing")
    assert client.health.service("db")[0] == index
    report("critical")
    assert client.health.service("db", passing=True)[1] == []
    assert client.health.checks("db")[1][0]["Output"] == "seen critical"
    assert client.session.info(session)[1] is None
    assert client.catalog.deregister("db1")
    assert client.catalog.node("db1")[1] is None


def test_a_query_for_a_missing_prefix_returns_when_another_key_changes(client):
    client.kv.put("config/shop/data", "1")
    index, missing = client.kv.get("config/shop,default/", recurse=True)
    assert (int(index), missing) == (client.kv.get("config/shop/data")[1]["ModifyIndex"], None)
    client.kv.put("config/shop/data", "2")
    query = {"recurse": "", "index": index, "wait": "10m"}
    answer = requests.get(f"{client.http.base_uri}/v1/kv/config/shop,default/", query, timeout=60)
    assert answer.status_code == 404
    assert int(answer.headers["X-Consul-Index"]) > int(index)
