"""Curator's recipes and service discovery. Recipes.java has the checks."""

import pytest
from harness.auth import change, fixed_token
from harness.flood import FLOODED_KEYS, hard_times
from harness.java import needs_maven
from zookeeper_programs import dig, java_command, running, wait_for_dns

pytestmark = needs_maven


def curator(cluster, folder, *login):
    return running(*java_command("java", folder), "clients.Recipes", cluster.hosts, *login)


def lose_the_lock_holders_member(cluster, step):
    """That member also leads when it is killed."""
    port = step("start")
    (number,) = [n for n, member in enumerate(cluster.members) if member.zookeeper.endswith(f":{port}")]
    cluster.lead_from(number)
    cluster.members[number].kill()
    cluster.wait_until_ready()
    step("everythingIsStillHeld")
    step("handOver")
    step("containersAndTtlNodesExpire")


def test_recipes_survive_the_loss_of_a_member(cluster, tmp_path):
    with curator(cluster, tmp_path) as step:
        lose_the_lock_holders_member(cluster, step)


def test_recipes_need_only_their_own_path_on_a_closed_cluster(cluster, tmp_path):
    cluster.enable()
    cluster.user("app")
    grant = {"kind": "KIND_ZOOKEEPER", "action": "ACTION_WRITE", "path": "/app"}
    change(cluster.root.Access.AddGrant, role="app", grant=grant)
    with curator(cluster, tmp_path, f"app:{fixed_token(cluster.root, 'app')}") as step:
        step("otherPathsAreRefused")
        lose_the_lock_holders_member(cluster, step)


def test_recipes_survive_a_flood_and_a_limit(cluster, tmp_path):
    cluster.enable()
    cluster.user("app", FLOODED_KEYS)
    grant = {"kind": "KIND_ZOOKEEPER", "action": "ACTION_WRITE", "path": "/app"}
    change(cluster.root.Access.AddGrant, role="app", grant=grant)
    with curator(cluster, tmp_path, f"app:{fixed_token(cluster.root, 'app')}") as step:
        times = hard_times(cluster.root, cluster.endpoints, "app", rate=20, outstanding=60)
        for steps, _ in zip((["start"], ["everythingIsStillHeld", "handOver"]), times, strict=True):
            for name in steps:
                step(name)


@pytest.mark.mirror
def test_curator_and_dns_find_a_registered_instance(cluster, tmp_path):
    with curator(cluster, tmp_path) as step:
        step("register")
        wait_for_dns(cluster, "stock", 8081)
        assert dig(cluster, "stock", "A") == ["127.0.0.2"]
        step("deregister")
        wait_for_dns(cluster, "stock")
