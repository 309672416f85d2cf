"""A silent instance leaves beside a live sibling, and stays without one."""

import time

import pytest
from harness import wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster

TTL = 4


@pytest.fixture
def registry(server):
    with AuthCluster(server, flags=["--election-timeout=1000", "--max-expiry-delay=1h"]) as cluster:
        yield cluster.root.Registry


def register(registry, service, numbers, ttl_s=TTL):
    common = {"service": service, "ttl_s": ttl_s, "ports": [{"number": 80}]}
    instances = [{**common, "id": str(number), "address": f"10.0.0.{number}"} for number in numbers]
    assert not any(result.error for result in registry.Register(instances=instances).results)


def listed(registry, service="web", beating=()):
    for number in beating:
        registry.Heartbeat(heartbeats=[{"instance": {"service": service, "id": str(number)}}])
    found = registry.Discover(service=service, selector={"only_healthy": True})
    return {int(each.id): each for each in found.instances}


def test_most_of_a_fleet_dies_and_leaves_beside_its_live_siblings(registry):
    register(registry, "web", range(1, 41))
    live = set(range(1, 11))
    wait_until(lambda: set(listed(registry, beating=live)) == live, PATIENCE_SECONDS, "the dead to leave", every=0.2)


def test_a_service_that_is_cut_off_stays_whole_until_its_addresses_are_taken(registry):
    register(registry, "web", range(1, 6))
    for first in range(1, 6):
        listed(registry, beating=range(first, 6))
        time.sleep(0.1)  # allowed-sleep: their TTLs must end one after another
    counts = set()

    def all_are_held():
        instances = listed(registry).values()
        counts.add(len(instances))
        return all(each.held for each in instances)

    wait_until(all_are_held, PATIENCE_SECONDS, "the hold")
    assert counts == {5}
    register(registry, "admin", [1, 2], ttl_s=0)
    wait_until(lambda: set(listed(registry)) == {3, 4, 5}, PATIENCE_SECONDS, "the taken addresses to leave")
    register(registry, "web", [9], ttl_s=0)
    assert set(listed(registry)) == {9}
