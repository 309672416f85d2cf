"""--zookeeper-services-path: instances that ZooKeeper's clients register appear in the registry."""

import json
import subprocess

import pytest
from harness import despite_elections, wait_until
from harness import zookeeper as zk
from harness.auth import ask_http, metric_total
from harness.cluster import free_port
from harness.eureka import Eureka

# The serializers of Curator 5.9.0, Spring Cloud Zookeeper 4.3.0 and Dubbo 3.3.6 write these forms.
CURATOR = {"name": "stock", "id": "11516ce1-defe-48b6-adff-aaf52cb9f1fa", "address": "127.0.0.2", "port": 8081}
CURATOR |= {"sslPort": None, "payload": None, "registrationTimeUTC": 1798381042663, "serviceType": "DYNAMIC"}
SPRING_CLASS = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"
DUBBO_CLASS = "org.apache.dubbo.registry.zookeeper.ZookeeperInstance"
DUBBO_METADATA = {"dubbo.endpoints": '[{"port":20880,"protocol":"dubbo"},{"port":50051,"protocol":"tri"}]'}
PRIVATE = ((zk.ALL, "ip", "127.0.0.1"),)


class MirrorCluster(zk.ZooKeeperCluster):
    def _describe(self, count, flags):
        members = super()._describe(count, [*flags, "--zookeeper-services-path=/services"])
        for member in members:
            member.dns_port = free_port()
            member.set_flags(listen_dns_urls=f"dns://127.0.0.1:{member.dns_port}")
        return members


@pytest.fixture(scope="module")
def cluster(server):
    with MirrorCluster(server, members=3, flags=["--zookeeper-min-session-timeout=1s"]) as running:
        yield running


@pytest.fixture
def client(cluster):
    with cluster.session() as session:
        yield session


def data_of(metadata=None, payload_class=SPRING_CLASS, **fields):
    payload = None if metadata is None else {"@class": payload_class, "metadata": metadata}
    return json.dumps(CURATOR | {"payload": payload} | fields).encode()


def announce(client, service, nodes, acl=zk.OPEN_ACL):
    """Creates an ephemeral node for each id and its data."""
    client.pipeline([zk.create("/services"), zk.create(f"/services/{service}")])
    creates = [zk.create(f"/services/{service}/{name}", data, zk.EPHEMERAL, acl) for name, data in nodes.items()]
    assert not any(reply.code for reply in client.pipeline(creates))


def instances(cluster, service):
    """Returns all instances by id, also those that are not healthy."""
    status, _, text = ask_http(cluster.endpoints[0], "GET", f"/v1/registry/discover?service={service}")
    assert status == 200, text
    return {one["id"]: one for one in json.loads(text).get("instances", [])}


def wait_for(cluster, service, *ids):
    def found():
        listed = instances(cluster, service)
        assert sorted(listed) == sorted(ids)
        return [listed]

    return wait_until(found, zk.PATIENCE, f"the instances of {service}")[0]


def dig(member, name, kind):
    command = ["dig", "@127.0.0.1", "-p", str(member.dns_port), "+short", "+tries=1", "+timeout=20", name, kind]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()


def wait_for_dns(member, service, *addresses):
    name = f"{service}.service.cairn"
    wait_until(lambda: sorted(dig(member, name, "A")) == list(addresses), zk.PATIENCE, f"{name} to be {addresses}")


def ports_of(instance):
    return [(port["protocol"], port["number"]) for port in instance["ports"]]


def test_dns_consul_and_eureka_find_a_spring_service_until_its_session_ends(cluster, client):
    announce(client, "shop", {"a": data_of({"instance_status": "UP", "zone": "eu-1", "colour": "red"})})
    member = cluster.members[1]
    wait_for_dns(member, "shop", "127.0.0.2")
    assert dig(member, "shop.service.cairn", "SRV")[2] == "8081"
    (entry,) = json.loads(ask_http(member.ports["consul"], "GET", "/v1/health/service/shop?passing")[2])
    assert (entry["Service"]["Address"], entry["Service"]["Port"]) == ("127.0.0.2", 8081)
    assert Eureka(member).instance("SHOP", "a")["status"] == "UP"
    instance = instances(cluster, "shop")["a"]
    assert (instance["zone"], ports_of(instance)) == ("eu-1", [("http", 8081)])
    assert instance["metadata"] == {"instance_status": "UP", "colour": "red", "zookeeper-path": "/services/shop/a"}

    client.do(zk.close_session())
    wait_for(cluster, "shop")
    wait_for_dns(member, "shop")


def test_the_forms_of_curator_and_dubbo_are_read(cluster, client):
    nodes = {
        CURATOR["id"]: data_of(),
        "greeter.test:20880": data_of(DUBBO_METADATA, DUBBO_CLASS, address="greeter.test", port=20880),
        "tls": data_of(address="[::1]", port=None, sslPort=8443),
    }
    announce(client, "forms", nodes)
    found = wait_for(cluster, "forms", *nodes)
    assert [(found[name]["address"], ports_of(found[name])) for name in nodes] == [
        ("127.0.0.2", [("tcp", 8081)]),
        ("greeter.test", [("dubbo", 20880), ("tri", 50051)]),
        ("::1", [("https", 8443)]),
    ]


def test_an_instance_follows_its_node(cluster, client):
    member = cluster.members[0]
    announce(client, "moving", {"a": data_of(), "b": data_of(address="127.0.0.9")})
    wait_for_dns(member, "moving", "127.0.0.2", "127.0.0.9")
    for withdrawn in (data_of({"instance_status": "OUT_OF_SERVICE"}), data_of(enabled=False)):
        client.do(zk.set_data("/services/moving/a", withdrawn))
        wait_for_dns(member, "moving", "127.0.0.9")
        client.do(zk.set_data("/services/moving/a", data_of(address="127.0.0.3")))
        wait_for_dns(member, "moving", "127.0.0.3", "127.0.0.9")
    despite_elections(lambda: cluster.root.Registry.Deregister(instances=[{"service": "moving", "id": "b"}]))
    wait_for(cluster, "moving", "a", "b")
    client.do(zk.delete("/services/moving/b"))
    wait_for(cluster, "moving", "a")


def test_an_expired_session_takes_its_instance_along(cluster):
    with cluster.session(timeout_ms=2000) as mortal:
        announce(mortal, "mortal", {"a": data_of()})
        wait_until(lambda: mortal.call(zk.ping()) and instances(cluster, "mortal"), zk.PATIENCE, "the instance")
    wait_for(cluster, "mortal")


def test_other_nodes_and_instances_are_left_alone(cluster, client):
    own = {"service": "mixed", "id": "taken", "address": "127.0.0.7"}
    despite_elections(lambda: cluster.root.Registry.Register(instances=[own]))
    ignored = {
        "taken": data_of(),
        "null": None,
        "text": b"\xff no JSON",
        "list": b"[1]",
        "deep": b"[" * 60_000,
        "huge": data_of(padding="x" * 70_000),
        "no-address": data_of(address=None),
        "bad-address": data_of(address="a b\n"),
        "bad-port": data_of(port=70_000),
    }
    announce(client, "mixed", {"private": data_of()}, acl=PRIVATE)
    metadata = {"zookeeper-path": "/x", "consul-node": "n", "eureka-vip": "shop", "nested": {}, "long": "x" * 60_000}
    announce(client, "mixed", ignored | {"zz-good": data_of(metadata)})
    found = wait_for(cluster, "mixed", "taken", "zz-good")
    assert found["zz-good"]["metadata"] == {"zookeeper-path": "/services/mixed/zz-good"}
    leader = cluster.members[cluster.leader()]
    assert metric_total(leader, "cairn_zookeeper_mirror_ignored_total") >= len(ignored) + 1
    wait_until(lambda: "/services/mixed/private" in leader.log_path.read_text(errors="replace"), zk.PATIENCE, "the log")

    client.do(zk.close_session())
    assert wait_for(cluster, "mixed", "taken")["taken"]["address"] == "127.0.0.7"


def test_a_services_acl_hides_and_shows_its_instances(cluster, client):
    announce(client, "guarded", {"a": data_of()})
    wait_for(cluster, "guarded", "a")
    client.do(zk.set_acl("/services/guarded", PRIVATE))
    wait_for(cluster, "guarded")
    client.do(zk.set_acl("/services/guarded", zk.OPEN_ACL))
    wait_for(cluster, "guarded", "a")


def test_a_new_leader_reconciles_what_the_old_one_missed(cluster, client):
    # The old leader has neither the port nor the path, so it runs no mirror.
    old = cluster.members[2]
    announce(client, "stock", {"same": data_of(), "changed": data_of(), "gone": data_of()})
    before = wait_for(cluster, "stock", "same", "changed", "gone")
    cluster.lead_from(0)
    assert old.terminate() == 0
    old.set_flags(zookeeper_services_path=None, listen_zookeeper_urls=None)
    cluster.start()
    cluster.lead_from(2)

    # The scan reads 1,024 keys at a time.
    added = {f"n{number}": data_of() for number in range(1100)}
    with zk.connect(cluster.members[0].zookeeper, session=client.session, password=client.password) as resumed:
        resumed.do(zk.delete("/services/stock/gone"))
        resumed.do(zk.set_data("/services/stock/changed", data_of(port=9090)))
        announce(resumed, "stock", added)
    assert instances(cluster, "stock") == before
    assert "cairn_zookeeper" not in ask_http(old.endpoint, "GET", "/metrics")[2]

    cluster.lead_from(1)
    after = wait_for(cluster, "stock", "same", "changed", *added)
    assert (after["same"], ports_of(after["changed"])) == (before["same"], [("tcp", 9090)])
    assert [metric_total(member, "cairn_zookeeper_mirror_active") for member in cluster.members[:2]] == [0, 1]


def test_a_leader_without_the_path_only_removes_instances(server):
    with MirrorCluster(server) as alone:
        (member,) = alone.members
        with alone.session() as client:
            announce(client, "old", {"stays": data_of(), "leaves": data_of()})
        wait_for(alone, "old", "stays", "leaves")
        assert member.terminate() == 0
        member.set_flags(zookeeper_services_path=None)
        alone.start()
        wait_until(lambda: "the leader does not mirror" in member.log(), zk.PATIENCE, "the warning")
        with alone.session() as client:
            announce(client, "old", {"added": data_of()})
            client.do(zk.delete("/services/old/leaves"))
        wait_for(alone, "old", "stays")
