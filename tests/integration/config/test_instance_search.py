"""The guard looks for the instance of each client, for as long as the rollout runs."""

import contextlib

import pytest
from harness import wait_until
from harness.auth import AuthCluster, add_user, grant, password_of
from harness.consul import ConsulApi
from harness.logins import client_of
from harness.spring_streams import Events, Team

SECONDS = 60


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server) as running:
        yield running


@pytest.fixture
def cairn(cli, cluster):
    return client_of(cli, cluster)


@pytest.fixture
def team(cluster):
    owner = Team(cluster.root)
    owner.publish({"pool": 5})
    return owner


@contextlib.contextmanager
def program(cluster, namespace, its_id, name=""):
    """Yields a function that takes the next release, and reports it as applied."""
    config = cluster.root.Config
    watch = config.WatchConfig.stream(namespace=namespace, client={"id": its_id, "run_id": "1"}, client_name=name)

    def apply():
        version = next(each.version for each in watch if each.version)
        config.ReportConfig(namespace=namespace, client_id=its_id, run_id="1", version=version)

    apply()
    yield apply
    watch.cancel()


def await_concern(team, text):
    wait_until(lambda: text in team.rollout().concern, SECONDS, text, 0.1)


def services(rollout):
    return sorted(each.service for each in rollout.services)


def test_the_clients_of_children_have_services_of_their_own(server, cli):
    with AuthCluster(server) as own, contextlib.ExitStack() as stack:
        own.enable()
        team, cairn = Team(own.root), client_of(cli, own).using(CAIRN_USER="root", CAIRN_PASSWORD=password_of("root"))
        team.publish({"pool": 5})
        programs = []
        for application in ("cart", "billing"):
            child = f"{team.tenant}/prod/{application}"
            cairn("config", "parents", child, team.namespace)
            cairn("service", "register", application, "127.0.0.1:80", "--id", "host-1")
            programs.append(stack.enter_context(program(own, child, "host-1")))
        # It has the parent's name and the clients' host, but no client.
        cairn("service", "register", "shop", "127.0.0.1:80", "--id", "host-1", "--state", "critical")
        assert services(team.roll_out({"pool": 6}).rollout) == ["billing", "cart"]
        for apply in programs:
            apply()
        team.await_applied(2)
        assert not team.rollout().concern
        cairn("service", "register", "billing", "127.0.0.1:80", "--id", "host-1", "--state", "critical")
        await_concern(team, "1 of 1 canaries are unhealthy")
        assert team.rollout().concerned_child == f"{team.tenant}/prod/billing"
        assert "services   billing, cart" in cairn("config", "rollout", "status", team.namespace)

        add_user(own.root, "reader")
        for name in (team.namespace, f"{team.tenant}/prod/cart"):
            grant(own.root, "reader", "config read", name)
        reader = own.caller().log_in("reader").Config
        assert services(reader.GetRollout(namespace=team.namespace).rollout) == ["cart"]


def test_a_clients_own_service_comes_before_that_of_the_application(cluster, cairn, team):
    for service in ("shop", "worker"):
        cairn("service", "register", service, "127.0.0.1:80", "--id", "shared-host")
    with program(cluster, team.namespace, "shared-host", "worker"):
        assert services(team.roll_out({"pool": 6}).rollout) == ["worker"]


def test_a_client_cannot_probe_a_service_on_which_it_has_no_right(server, cli):
    with AuthCluster(server) as own:
        own.enable()
        team, cairn = Team(own.root), client_of(cli, own).using(CAIRN_USER="root", CAIRN_PASSWORD=password_of("root"))
        team.publish({"pool": 5})
        cairn("service", "register", "payments", "10.9.8.7:5432", "--id", "p1")
        add_user(own.root, "dev")
        grant(own.root, "dev", "config read", team.namespace)
        dev = own.caller().log_in("dev").Config
        watch = dev.WatchConfig.stream(namespace=team.namespace, client={"id": "p1"}, client_name="payments")
        next(watch)
        assert services(team.roll_out({"pool": 6}).rollout) == []
        grant(own.root, "dev", "service write", "default", "payments")
        wait_until(lambda: services(team.rollout()) == ["payments"], SECONDS, "the service", 0.1)
        watch.cancel()


def test_a_starter_is_not_another_application_at_its_address(cluster, cairn, team):
    cairn("service", "register", "shop", "127.0.0.1:8080", "--id", "shop-8080", "--namespace", "prod")
    with program(cluster, team.namespace, "pod-9:reports:pid-7", "spring"):
        assert services(team.roll_out({"pool": 6}).rollout) == []


def test_services_that_appear_after_the_start_are_watched(cluster, cairn, team):
    with program(cluster, team.namespace, "a", "api") as first, program(cluster, team.namespace, "b", "jobs") as second:
        assert not team.roll_out({"pool": 6}, bake_s=0).rollout.services
        first()
        second()
        assert "no client has an instance so far" in cairn("config", "rollout", "status", team.namespace)
        for service, its_id in (("api", "a"), ("jobs", "b")):
            cairn("service", "register", service, "127.0.0.1:80", "--id", its_id)
        wait_until(lambda: services(team.rollout()) == ["api", "jobs"], SECONDS, "both services", 0.1)
        cairn("service", "register", "jobs", "127.0.0.1:80", "--id", "b", "--state", "critical")
        await_concern(team, "1 of 2 canaries are unhealthy, silent, starting or draining: b")


@pytest.mark.parametrize(
    ("name", "client_id", "address"),
    [
        ("by-host", "web-1:by-host:8080", "web-1"),
        ("by-peer", "web-1:by-peer:8080", "127.0.0.1"),
        ("any-port", "web-1:any-port:pid-7", "web-1"),
    ],
)
def test_the_starter_is_found_beside_spring_cloud_consul(cluster, cairn, team, name, client_id, address):
    consul = ConsulApi(cluster.endpoints[0])

    def register(node, host, status):
        service = {"Service": name, "ID": f"{name}-8080", "Address": host, "Port": 8080}
        check = {"CheckID": name, "ServiceID": service["ID"], "Status": status}
        consul.put("catalog/register", {"Node": node, "Address": "10.0.0.1", "Service": service, "Check": check})

    register("one", address, "passing")
    register("two", "web-2", "passing")
    with Events(
        cluster.members[0].ports["spring-config"], f"/{team.tenant}/shop/prod?id={client_id}&run_id=1"
    ) as events:

        def apply():
            assert events.report(id=client_id, runId="1", versions=events.next()["versions"])[0] == 200

        apply()
        assert services(team.roll_out({"pool": 6}).rollout) == [name]
        apply()
        register("two", "web-2", "critical")
        # A neighbour must not make the match ambiguous.
        team.await_applied(1)
        cairn("service", "register", name, f"{address}:8081", "--id", "neighbour")
        wait_until(lambda: team.rollout().next_step_in_s <= 594, SECONDS, "some looks", 0.2)
        assert not team.rollout().concern
        register("one", address, "critical")
        await_concern(team, "1 of 1 canaries are unhealthy")
