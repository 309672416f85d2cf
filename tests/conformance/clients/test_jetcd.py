"""jetcd logs in, and uses the Lock and Election services. jetcd/ has the programs, and Maven builds them."""

import pathlib

import pytest
from harness import Conversation
from harness.java import build_java, needs_maven
from login_clusters import login_cluster


@pytest.fixture(scope="module")
def java(build_directory):
    return build_java(pathlib.Path(__file__).parent / "jetcd", build_directory)


@needs_maven
def test_a_lock_passes_to_the_next_client_when_the_leader_is_killed(cluster, java):
    cluster.lead_from(0)
    Conversation(cluster).run([*java, "locks.Locks", *(f"http://{endpoint}" for endpoint in cluster.endpoints)])


@needs_maven
def test_logins_by_password_and_certificate_survive_fail_over_restarts_and_expiry(cluster, java):
    with (
        login_cluster(cluster.program) as secured,
        login_cluster(cluster.program, members=1, flags=["--auth-token-ttl=3"]) as short,
    ):
        ann = secured.ca.issue("ann")
        urls = ",".join(f"https://{endpoint}" for endpoint in secured.endpoints)
        metrics = f"http://127.0.0.1:{short.members[0].ports['probes']}/metrics"
        arguments = [urls, secured.trusted, ann.cert, ann.key, f"https://{short.endpoints[0]}", short.trusted, metrics]
        print(Conversation(secured).run([*java, "logins.Logins", *arguments]))
