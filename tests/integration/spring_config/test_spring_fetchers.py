"""Rollouts to applications with Spring's own client, which fetch from any of three members."""

import pytest
from harness import wait_until
from harness.auth import AuthCluster
from harness.eureka import STEADY, Eureka
from harness.spring_streams import Events, Team
from spring_tenant import Tenant

HOSTS = (11, 12, 13)


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server, members=3, flags=STEADY) as running:
        yield running


class Fleet(Team):
    """Its service has the name of its tenant."""

    def __init__(self, cluster, cli):
        super().__init__(cluster.root)
        self.api, self.eureka = Tenant(cluster, self.tenant, cli), Eureka(cluster.members[0])

    def refresh(self):
        return {
            self.api.text("shop-prod.properties", member=member, source=host) for host in HOSTS for member in (1, 2)
        }

    def register(self, status, hosts=HOSTS):
        for host in hosts:
            self.eureka.register(self.tenant, f"pod-{host}", ipAddr=f"127.0.0.{host}", status=status)


@pytest.fixture
def fleet(cluster, cli):
    fleet = Fleet(cluster, cli)
    fleet.publish({"a": 1})
    fleet.register("UP")
    fleet.refresh()
    return fleet


def test_an_instance_that_goes_down_aborts(fleet):
    (warning,) = fleet.roll_out({"a": 2}, bake_s=0, service=fleet.tenant, max_unhealthy=0).warnings
    assert "judges the 3 of them" in warning
    assert fleet.refresh() == {"a: 2\n"}
    fleet.await_applied(3)
    fleet.register("DOWN", [12])
    assert ": pod-12; refresh" in fleet.await_end()
    assert fleet.refresh() == {"a: 1\n"}


def test_a_good_release_completes_with_one_canary_first(fleet):
    # Register them without a TTL, because each step would wait for it.
    for host in HOSTS:
        instance = {"service": f"{fleet.tenant}-plain", "id": str(host), "address": f"127.0.0.{host}"}
        fleet.caller.Registry.Register(instances=[instance])
    fleet.roll_out({"a": 2}, bake_s=2, selector={"percent": 0.01}, service=f"{fleet.tenant}-plain")
    wait_until(lambda: fleet.refresh() == {"a: 1\n", "a: 2\n"}, 60, "the canary", 0.5)
    wait_until(lambda: fleet.refresh() == {"a: 2\n"}, 60, "the last step", 0.5)
    assert fleet.await_end() == "completed"


def test_without_a_service_they_are_named_and_no_other_client_completes_the_rollout(cluster, fleet):
    named = "(127.0.0.11, 127.0.0.12, 127.0.0.13)"
    assert fleet.api.config("clients", "prod/shop").count("fetched") == 3
    fleet.api.config("set", "prod/shop", "a", "2", "--draft", "next")
    started = fleet.api.config("rollout start", "prod/shop", "next", "--step", "100%", "--bake", "1s")
    assert named in started and "--service" in started
    fleet.refresh()
    with Events(cluster.members[0].ports["spring-config"], f"/{fleet.tenant}/shop/prod?id=other") as events:
        events.report(id="other", versions=events.next()["versions"])
        wait_until(lambda: "cannot see how 3 of 4" in fleet.rollout().concern, 60, "the concern")
        assert f"{named}: 3 on the release and unguarded" in fleet.api.config("rollout status", "prod/shop")


def test_a_start_takes_the_place_of_a_canary_that_has_not_refreshed(fleet):
    fleet.roll_out({"a": 2}, selector={"percent": 10}, service=fleet.tenant)
    hosts = iter(range(20, 250))

    def starts_on_the_release():
        return fleet.api.text("shop-prod.properties", member=1, source=next(hosts)) == "a: 2\n"

    wait_until(starts_on_the_release, 60, "a free place", 0.5)
    assert not any(starts_on_the_release() for _ in range(5))
