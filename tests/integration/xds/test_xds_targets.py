"""Targets with a port, the port of an endpoint, and the thresholds of a cluster."""

import pytest
from assignments import ports, route_of
from harness.auth import add_user, fixed_token, grant, secured
from harness.xds import CDS, EDS, LDS, Ads, configure, register


def cluster_of(listeners):
    (listener,) = listeners
    return route_of(listener).route.cluster


@pytest.mark.parametrize("agent", ["gRPC Go", "envoy"])
def test_a_cluster_allows_any_number_of_calls(connect, name, agent):
    (cluster,) = connect(user_agent_name=agent).ask(CDS, [name])
    (limits,) = cluster.circuit_breakers.thresholds
    assert {limits.max_requests.value, limits.max_connections.value, limits.max_pending_requests.value} == {2**31 - 1}


def test_the_port_of_a_target_is_ignored_until_a_service_has_that_whole_name(root, connect, name):
    configure(root, name, hash_header="user")
    stream = connect()
    (listener,) = stream.ask(LDS, [f"{name}:50051"])
    assert (listener.name, cluster_of([listener])) == (f"{name}:50051", f"default/{name}")
    assert route_of(listener).route.hash_policy[0].header.header_name == "user"
    assert connect().ask(LDS, [f"default/{name}"])[0].name == f"default/{name}"
    register(root, f"{name}:50051", "a", 1)
    assert cluster_of(stream.receive(LDS)) == f"default/{name}:50051"
    assert cluster_of(connect().ask(LDS, [f"{name}:50051"])) == f"default/{name}:50051"


def test_a_target_with_a_port_needs_only_the_right_on_its_service(server):
    with secured(server) as cluster:
        add_user(cluster.root, "ann")
        grant(cluster.root, "ann", "service read", "default", "web")
        register(cluster.root, "web:80", "a", 1)
        with Ads(cluster.endpoints[0], token=fixed_token(cluster.root, "ann")) as stream:
            assert cluster_of(stream.ask(LDS, ["web:80"])) == "default/web"
            assert not cluster.root.Xds.GetXdsStatus().members[0].clients[0].forbidden


def test_grpc_reaches_the_port_that_spring_names_and_envoy_the_first(root, connect, name):
    register(root, name, "a", 8080, metadata={"gRPC_port": "9090"})
    register(root, name, "b", 8081, metadata={"gRPC.port": "9091"})
    register(root, name, "off", 8082, metadata={"gRPC_port": "-1"})
    register(root, name, "twin", 8083, metadata={"gRPC_port": "9090"})
    assert ports(*connect().ask(EDS, [name])) == [8082, 9090, 9091]
    envoy = connect(user_agent_name="envoy")
    assert ports(*envoy.ask(EDS, [name])) == [8080, 8081, 8082, 8083]
    configure(root, name, port="gRPC_port")
    assert ports(*envoy.receive(EDS)) == [9090]
