"""A stream that asks as Envoy does."""

import pytest
from assignments import names, ports
from harness.xds import CDS, EDS, LDS, RDS, configure, register


@pytest.fixture
def envoy(root, connect, name):
    """A stream with the clusters, endpoints and routes of the namespace `name`, which has the service web."""
    register(root, "web", "a", 1, namespace=name)
    stream = connect(user_agent_name="envoy", cluster=name)
    assert names(stream.ask(CDS)) == [f"{name}/web"]
    assert ports(stream.ask(EDS, [f"{name}/web"])[0]) == [1]
    (stream.routes,) = stream.ask(RDS, [name])
    return stream


def brief(responses):
    return [(kind, names(resources[0].virtual_hosts if kind == RDS else resources)) for kind, resources in responses]


def test_each_service_has_a_virtual_host_without_a_timeout(envoy, name):
    (host,) = envoy.routes.virtual_hosts
    (route,) = host.routes
    assert (list(host.domains), route.route.cluster) == (["web", "web:*"], f"{name}/web")
    assert route.route.HasField("timeout") and route.route.timeout.ToNanoseconds() == 0


def test_wildcard_listeners_are_empty(envoy):
    assert envoy.ask(LDS) == []


def test_routes_of_another_namespace_are_empty(root, envoy, name):
    register(root, name, "a", 1)
    assert brief([(RDS, envoy.ask(RDS, [name, "default"]))]) == [(RDS, [])]


def test_a_new_cluster_comes_before_its_route_and_a_removed_one_goes_after_it(root, envoy, name):
    api, web = f"{name}/api", f"{name}/web"
    register(root, "api", "a", 2, namespace=name)
    assert brief([envoy.next(), envoy.next()]) == [(CDS, [api, web]), (RDS, ["api", "web"])]
    root.Registry.Deregister(instances=[{"namespace": name, "service": "web", "id": "a"}])
    responses = brief([envoy.next() for _ in range(3)])
    assert [each for each in responses if each[0] != EDS] == [(RDS, ["api"]), (CDS, [api])]
    assert envoy.pending() == []


def test_an_instance_of_a_known_service_changes_only_endpoints(root, envoy, name):
    register(root, "web", "b", 2, namespace=name)
    assert brief(envoy.pending()) == [(EDS, [f"{name}/web"])]


def test_a_changed_cluster_is_followed_by_its_unchanged_endpoints(root, envoy, name):
    configure(root, "web", name, policy="least-request", hash_header="user")
    assert brief([envoy.next() for _ in range(3)]) == [(CDS, [f"{name}/web"]), (EDS, [f"{name}/web"]), (RDS, ["web"])]


def test_a_reconnecting_envoy_gets_endpoints_after_clusters_even_if_it_asks_for_them_first(envoy, connect, name):
    stream = connect(user_agent_name="envoy", cluster=name)
    stream.ask(EDS, [f"{name}/web"])
    stream.ask(CDS)
    assert names(stream.receive(EDS)) == [f"{name}/web"]


def test_only_lower_case_dns_names_get_a_virtual_host(root, connect, name):
    services = ["*", "Web", "a b", "web", "web.v2", "web:80"]
    for service in services:
        register(root, service, "a", 1, namespace=name)
    stream = connect(user_agent_name="envoy", cluster=name)
    assert names(stream.ask(RDS, [name])[0].virtual_hosts) == ["web", "web.v2"]
    assert names(stream.ask(CDS)) == [f"{name}/{service}" for service in services]


def test_a_star_keeps_the_wildcard_beside_names(root, envoy, name):
    assert names(envoy.ask(CDS, ["*", "extra", f"{name}/web"])) == ["extra", f"{name}/web"]
    envoy.request(CDS, ["extra"])
    envoy.pending()
    register(root, "api", "a", 2, namespace=name)
    assert brief([envoy.next()]) == [(RDS, ["api", "web"])]
    assert names(envoy.ask(CDS, ["*"])) == [f"{name}/api", f"{name}/web"]


@pytest.mark.parametrize("cluster", ["no namespace", "x" * 100_000], ids=len)
def test_envoy_must_name_a_valid_namespace(connect, cluster):
    stream = connect(user_agent_name="envoy", cluster=cluster)
    stream.request(CDS)
    code, text = stream.end()
    assert code == "INVALID_ARGUMENT" and text.startswith("node.cluster must name a namespace")
    assert connect(cluster=cluster).ask(CDS) == []
