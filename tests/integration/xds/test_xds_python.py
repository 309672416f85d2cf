"""PyPI's grpcio dials xds:///SERVICE."""

import contextlib

import pytest
from grpc_program import Program
from harness.auth import AuthCluster, Caller, add_user, change, grant, metric_total
from harness.tls import TlsCluster
from harness.xds import PATIENCE_SECONDS, Backend, configure, register


@pytest.fixture(scope="module")
def port():
    """The ports of the backends a, b and c."""
    with Backend("a") as a, Backend("b") as b, Backend("c") as c:
        yield {backend.name: backend.port for backend in (a, b, c)}


@pytest.fixture(scope="module")
def running_program(single):
    with contextlib.closing(Program(single.endpoints[0], zone="north")) as running:
        yield running


@pytest.fixture
def program(single, running_program):
    """A client in the zone north, which must reject nothing."""
    nacks = metric_total(single.members[0], "cairn_xds_nacks_total")
    yield running_program
    assert metric_total(single.members[0], "cairn_xds_nacks_total") == nacks, single.root.Xds.GetXdsStatus()


def test_an_unknown_service_is_answered_without_endpoints_and_works_after_a_registration(root, program, port, name):
    assert program.calls(name, 1) == {"UNAVAILABLE": 1}
    # A client whose 15 seconds for the listener had run out would not have asked for endpoints.
    (client,) = root.Xds.GetXdsStatus(service=name).members[0].clients
    assert [each.type for each in client.subscriptions if f"default/{name}" in each.names] == ["CDS", "EDS"]
    assert client.agent.startswith("gRPC C-core")
    register(root, name, "a", port["a"])
    program.wait_for(name, "a")


def test_a_target_with_a_port_reaches_the_grpc_port_of_a_spring_service(root, program, port, name):
    register(root, name, "a", port["a"], metadata={"gRPC_port": str(port["b"])})
    program.wait_for(f"{name}:50051", "b")


def test_1500_calls_can_be_open_together(root, program, name):
    with Backend("slow") as backend:
        register(root, name, "a", backend.port)
        program.wait_for(name, "slow")
        program.do("hold", service=name, count=1500)
        backend.release.set()
        assert program.do("stop") == {"OK": 1500}


def test_weights_4_and_1_give_80_and_20_percent(root, program, port, name):
    register(root, name, "a", port["a"], weight=4)
    register(root, name, "b", port["b"], weight=1)
    program.wait_for(name, "a", "b")
    outcomes = program.calls(name, 1000)
    # The standard deviation is 13 calls.
    assert outcomes["a"] + outcomes["b"] == 1000 and 720 <= outcomes["a"] <= 880


def test_an_instance_without_zone_and_with_weight_0_is_reached(root, program, port, name):
    register(root, name, "a", port["a"], weight=0)
    assert program.calls(name) == {"a": 50}


def test_only_the_better_of_two_priorities_in_one_zone_gets_calls(root, program, port, name):
    register(root, name, "a", port["a"], zone="south", priority=7)
    register(root, name, "b", port["b"], zone="south", priority=0)
    assert program.calls(name) == {"b": 50}
    root.Registry.SetStatus(instance={"service": name, "id": "b"}, state="INSTANCE_STATE_CRITICAL")
    program.wait_for(name, "a")


def test_calls_stay_in_the_zone_until_it_loses_too_much(root, program, port, name):
    register(root, name, "a", port["a"], zone="north")
    register(root, name, "b", port["b"], zone="north")
    register(root, name, "c", port["c"], zone="south")
    program.wait_for(name, "a", "b")
    root.Registry.Drain(instance={"service": name, "id": "b"})
    program.wait_for(name, "a", "c")


def test_a_gap_a_duplicate_and_a_host_name_do_not_stop_updates(root, program, port, name):
    register(root, name, "a", port["a"])
    program.wait_for(name, "a")
    register(root, name, "gap", port["c"], priority=9)
    register(root, name, "duplicate", port["a"], zone="south")
    register(root, name, "host", port["c"], address="localhost")
    register(root, name, "b", port["b"])
    program.wait_for(name, "a", "b")


def test_no_call_fails_while_the_split_changes_50_times(root, program, port, name):
    register(root, name, "a", port["a"], version="1")
    register(root, name, "b", port["b"], version="2")
    program.wait_for(name, "a", "b")
    splits = [{"1": 90, "2": 10}, {"2": 1}, {"1": 1}, {"1": 1, "empty": 9}, {"empty": 1}]
    program.do("start", service=name)
    for number in range(50):
        configure(root, name, split=splits[number % len(splits)])
        assert set(program.calls(name, 5)) <= {"a", "b"}
    assert set(program.do("stop")) == {"a", "b"}
    configure(root, name, split={"2": 100})
    program.wait_for(name, "b")


def test_a_drain_lets_a_running_call_finish(root, program, name):
    with Backend("slow") as slow, Backend("other") as other:
        register(root, name, "slow", slow.port)
        program.do("start", service=name, method="Hold")
        assert slow.holding.wait(PATIENCE_SECONDS)
        other.release.set()
        register(root, name, "other", other.port)
        root.Registry.Drain(instance={"service": name, "id": "slow"})
        program.wait_for(name, "other")
        slow.release.set()
        outcomes = program.do("stop")
    assert outcomes.pop("slow") == 1 and set(outcomes) <= {"other"}


@pytest.mark.parametrize("policy", ["smooth-weighted", "weighted-random", "round-robin", "least-request"])
def test_a_policy_spreads_the_calls(root, program, port, name, policy):
    configure(root, name, policy=policy)
    for backend, number in port.items():
        register(root, name, backend, number)
    program.wait_for(name, "a", "b", "c")


@pytest.mark.parametrize(("policy", "header"), [("ring-hash", None), ("maglev", "user")])
def test_a_hash_policy_sends_equal_keys_to_one_instance(root, program, port, name, policy, header):
    configure(root, name, policy=policy, **({"hash_header": header} if header else {}))
    for backend, number in port.items():
        register(root, name, backend, number)
    reached = [program.calls(name, 3, metadata={header or "cairn-key": f"key-{key}"}) for key in range(60)]
    assert {tuple(outcomes.items()) for outcomes in reached} == {((backend, 3),) for backend in port}


def test_updates_continue_when_the_clients_member_is_killed(server, port):
    with (
        AuthCluster(server, 3) as cluster,
        contextlib.closing(Program("ipv4:" + ",".join(cluster.endpoints))) as program,
    ):
        register(cluster.root, "web", "a", port["a"])
        program.wait_for("web", "a")
        (serving,) = (i for i, member in enumerate(cluster.root.Xds.GetXdsStatus().members) if member.clients)
        cluster.members[serving].kill()
        assert program.calls("web") == {"a": 50}
        register(cluster.caller((serving + 1) % 3), "web", "a", port["b"])
        program.wait_for("web", "b")


def test_a_client_logs_in_by_certificate_and_a_forbidden_service_breaks_no_other_channel(server, port):
    with TlsCluster(server, 1) as cluster, Caller(cluster.endpoints[0], credentials=cluster.credentials()) as root:
        for user in ("root", "shop"):
            add_user(root, user)
        grant(root, "shop", "service read", "default", "web")
        change(root.Auth.AuthEnable)
        identity = cluster.ca.issue("shop", usage="clientAuth")
        register(root, "web", "a", port["a"])
        register(root, "secret", "b", port["b"])
        files = {
            "ca_certificate_file": cluster.trusted,
            "certificate_file": identity.cert,
            "private_key_file": identity.key,
        }
        credentials = {"type": "tls", "config": {key: str(path) for key, path in files.items()}}
        with contextlib.closing(Program(cluster.endpoints[0], credentials)) as program:
            assert program.calls("secret", 1) == {"UNAVAILABLE": 1}
            assert program.calls("web") == {"a": 50}
            (client,) = root.Xds.GetXdsStatus(service="secret").members[0].clients
            assert (client.user, list(client.forbidden)) == ("shop", ["default/secret"])
