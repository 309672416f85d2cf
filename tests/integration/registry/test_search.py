"""The search for instances, and the lists that put failures first."""

import concurrent.futures
import itertools
import random

import grpc
import pytest
from harness.auth import OK, AuthCluster, add_user, grant, outcome
from harness.logins import client_of, own_settings

WORST_FIRST = ["CRITICAL", "STARTING", "WARNING", "PASSING"]


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server) as running:
        yield running


@pytest.fixture
def registry(cluster):
    return cluster.caller().Registry


@pytest.fixture
def cairn(cli, cluster, tmp_path):
    with own_settings(tmp_path):
        yield client_of(cli, cluster)


def instance(service, name, address="10.0.0.1", state="PASSING", **fields):
    return {"service": service, "id": name, "address": address, "state": f"INSTANCE_STATE_{state}", **fields}


def register(registry, *instances):
    assert not any(result.error for result in registry.Register(instances=instances).results)


@pytest.mark.parametrize("seed", range(3))
def test_the_pages_of_a_search_have_each_match_once_and_the_worst_first(registry, seed):
    chance, namespace = random.Random(seed), f"random-{seed}"
    rows = [(chance.choice(WORST_FIRST), chance.choice("abc"), f"Pod-{n}", chance.choice("xy")) for n in range(300)]
    register(registry, *(instance(row[1], row[2], state=row[0], zone=row[3], namespace=namespace) for row in rows))
    rows.sort(key=lambda row: (WORST_FIRST.index(row[0]), row))
    for service, text, only_unhealthy in (("", "", False), ("b", "pod-1", False), ("", "7", True)):
        matches = [row for row in rows if service in row[1] and text in row[2].lower() and row[3] == "x"]
        unhealthy = [row for row in matches if row[0] in WORST_FIRST[:2]]
        request = {"namespace": namespace, "service": service, "search": [text], "selector": {"zone": "x"}}
        listed, more = [], True
        while more:
            page = registry.ListInstances(**request, only_unhealthy=only_unhealthy, offset=len(listed), limit=7)
            assert (page.total, page.healthy) == (len(matches), len(matches) - len(unhealthy))
            listed, more = listed + [each.id for each in page.instances], page.more
        assert listed == [row[2] for row in (unhealthy if only_unhealthy else matches)]


def test_a_search_reads_ids_and_targets_and_sees_each_change(registry):
    def found(*texts):
        return [each.id for each in registry.ListInstances(service="moving", search=texts).instances]

    register(registry, instance("moving", "One", "FD00::1", ports=[{"number": 80}]), instance("moving", "two"))
    assert (found("[fd00::1]:80"), found("oNE", ":80"), found("0.0.1")) == (["One"], ["One"], ["two"])
    assert found("one", "two") == found("two10") == found("80two") == []
    register(registry, instance("moving", "a", "10.0.0.9"), instance("moving", "two", "10.0.0.9"))
    assert (found("0.0.1"), found("0.0.9")) == ([], ["a", "two"])
    registry.Deregister(instances=[{"service": "moving", "id": "a"}])
    assert found("0.0.9") == ["two"]


def test_an_address_finds_its_host_in_all_namespaces_and_no_longer_address(registry, cairn):
    two_ports = [{"name": "admin", "number": 1}, {"name": "sql", "number": 5432}]
    register(
        registry,
        instance("web", "here", "10.9.0.7", ports=[{"number": 80}]),
        instance("db", "failed", "10.9.0.7", "CRITICAL", namespace="data", ports=two_ports),
        instance("web", "neighbour", "10.9.0.70"),
        instance("web", "six", "2001:db8::7", ports=[{"number": 80}]),
        instance("web", "named", "Web-7.example.com"),
    )

    def found(*arguments):
        return [each["id"] for each in cairn.json("service", "find", *arguments)["instances"]]

    assert found("10.9.0.7") == ["failed", "here"]
    assert found("10.9.0.7:5432") == found("10.9.0.7", "--namespace", "data") == ["failed"]
    assert found("2001:DB8:0:0::7") == found("[2001:db8::7]:80") == ["six"]
    assert found("web-7.example.com") == ["named"]
    first_row = cairn("service", "find", "10.9.0.7").splitlines()[1]
    assert first_row.split()[:5] == ["data", "db", "failed", "10.9.0.7:1", "critical"]
    assert "has an instance at 10.9.0." in cairn("service", "find", "10.9.0.", code=3)
    cairn("service", "find", "", code=2)
    for slip in ("http://10.9.0.7:80", "10.9.0.0/24", "10.9.0.*", " 10.9.0.7"):
        assert "give one host name or IP address" in cairn("service", "find", slip, code=2)


def test_large_instances_end_an_answer_early_unless_it_is_brief(registry, cairn):
    metadata = {"a": "x" * 30_000, "b": "x" * 30_000}
    for number in range(40):
        register(registry, instance("large", f"{number:02}", "10.8.0.1", metadata=metadata))
    whole, brief = (registry.ListInstances(service="large", brief=is_brief) for is_brief in (False, True))
    assert whole.more and whole.ByteSize() < 1_200_000
    assert (len(brief.instances), brief.more) == (40, False)
    assert len(cairn.json("service", "find", "10.8.0.1")["instances"]) == 40


def test_a_change_of_state_between_two_pages_loses_no_instance(registry, cairn):
    names = [f"{number:04}" for number in range(1100)]
    for part in (names[:1000], names[1000:]):
        register(registry, *(instance("dense", name, "10.8.0.2") for name in part))
    states = itertools.cycle(("CRITICAL", "PASSING"))
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        for _ in range(8):
            search = thread.submit(cairn, "service", "find", "10.8.0.2", code=None)
            while not search.done():
                register(registry, instance("dense", names[-1], "10.8.0.2", next(states)))
            if "faster than they can be listed" not in search.result():
                assert sorted(row.split()[2] for row in search.result().splitlines()[1:]) == names
    assert len(cairn.json("service", "find", "10.8.0.2")["instances"]) == len(names)


def test_services_are_ordered_by_their_healthy_share_and_counted(registry):
    for service, healthy in (("a-well", 4), ("b-most", 3), ("c-few", 1), ("d-none", 0)):
        states = ["PASSING"] * healthy + ["CRITICAL"] * (4 - healthy)
        fields = [{"state": state, "namespace": "ordered", "tags": [f"pod-{n}"]} for n, state in enumerate(states)]
        register(registry, *(instance(service, each["tags"][0], **each) for each in fields))
    page = registry.ListServices(namespace="ordered", worst_first=True, offset=1, limit=2, tag_limit=1)
    assert [(each.service, *each.tags, each.more_tags) for each in page.services] == [
        ("c-few", "pod-0", 3),
        ("b-most", "pod-0", 3),
    ]
    assert (page.more, page.counts.total, page.counts.failing, page.counts.partly_healthy) == (True, 4, 1, 2)


@pytest.mark.parametrize(
    ("method", "fields", "advice"),
    [
        ("ListServices", {"offset": 1}, "go on with offset if worst_first"),
        ("ListServices", {"worst_first": True, "after_service": "a"}, "go on with offset if worst_first"),
        ("ListInstances", {"limit": 1001}, "use 0 to 1000"),
        ("ListInstances", {"search": ["a"] * 9}, "give 8 at most"),
    ],
)
def test_a_wrong_request_gets_advice(registry, method, fields, advice):
    with pytest.raises(grpc.RpcError, match=advice):
        getattr(registry, method)(**fields)


def test_a_search_and_the_list_of_leases_need_rights(server):
    with AuthCluster(server) as cluster:
        cluster.enable()
        root = cluster.root
        register(root.Registry, instance("own", "a"), instance("hidden", "b"))
        add_user(root, "team")
        grant(root, "team", "service read", "default", "own")
        team = cluster.caller().log_in("team")
        found = team.Registry.ListInstances(address="10.0.0.1", all_namespaces=True)
        assert ([each.id for each in found.instances], found.total) == (["a"], 1)
        assert outcome(team.Registry.ListInstances, service="hidden") != OK
        assert not team.Registry.ListInstances(service="hidden", all_namespaces=True).total
        assert outcome(cluster.caller().Registry.ListInstances) != OK

        for lease in (30, 10, 20):
            root.Lease.LeaseGrant(ID=lease, TTL=3600)
        page = team.Admin.ListLeases(offset=1, limit=1)
        assert (list(page.ids), page.total) == ([20], 3)
        root.KV.Put(key=b"hidden", lease=10)
        assert outcome(team.Lease.LeaseLeases) != OK
        assert (list(team.Admin.ListLeases().ids), root.Admin.ListLeases().total) == ([20, 30], 3)
        assert outcome(cluster.caller().Admin.ListLeases) != OK
        for key in (b"z", b"a"):
            root.KV.Put(key=key, lease=10)
        page = root.Admin.ListLeaseKeys(id=10, offset=1, limit=1)
        assert (list(page.keys), page.total) == ([b"hidden"], 3)
        assert not root.Admin.ListLeaseKeys(id=10, offset=4).keys and not root.Admin.ListLeaseKeys(id=11).total
        assert outcome(team.Admin.ListLeaseKeys, id=10) == outcome(team.Lease.LeaseTimeToLive, ID=10, keys=True) != OK


def test_a_search_by_port_finds_each_port_of_an_instance(registry):
    ports = {"one": [80], "two": [81, 82]}
    register(
        registry,
        *(instance("ported", name, ports=[{"name": f"p{n}", "number": n} for n in own]) for name, own in ports.items()),
    )
    for port, names in ((80, ["one"]), (82, ["two"]), (83, []), (0, ["one", "two"])):
        assert [each.id for each in registry.ListInstances(service="ported", port=port).instances] == names


def test_a_new_registration_replaces_nothing(cairn, registry):
    cairn("service", "register", "fresh", "10.0.0.1:80", "--id=a", "--new")
    assert "exists already" in cairn("service", "register", "fresh", "10.0.0.2:80", "--id=a", "--new", code=1)
    assert [each.address for each in registry.Discover(service="fresh").instances] == ["10.0.0.1"]
