"""Eureka's API on three members that stop, start and lose their quorum."""

import contextlib

import pytest
from harness import wait_until
from harness.auth import AuthCluster, ask_http, metric_total
from harness.cluster import free_port
from harness.eureka import ClientCache, Eureka, statuses_of

pytestmark = pytest.mark.default_times


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server, members=3) as running:
        yield running


@pytest.fixture
def ports(cluster):
    cluster.start()
    return [Eureka(member) for member in cluster.members]


def served(call):
    """Returns the status of a request. Like a client, it repeats the request after 503, which an election causes."""
    return wait_until(lambda: (status := call()) != 503 and status, 60, "an answer other than 503")


def test_another_member_knows_a_registration_at_its_first_heartbeat(ports):
    for n in range(1, 21):
        assert served(lambda n=n: ports[0].post("FRESH", f"i{n % 5}", lastDirtyTimestamp=n).status) == 204
        assert served(lambda n=n: ports[1].status("PUT", f"apps/FRESH/i{n % 5}?lastDirtyTimestamp={n}")) == 200


def test_a_member_that_nobody_has_read_from_knows_a_recent_removal(cluster, ports):
    def tracked():
        return metric_total(cluster.members[2], "cairn_eureka_view_instances")

    assert served(lambda: ports[0].post("MOVED", "a").status) == 204
    cache = ClientCache(ports[0])
    wait_until(lambda: tracked() == len(cache.statuses), 60, "the third member to track all instances")
    assert served(lambda: ports[0].status("DELETE", "apps/MOVED/a")) in (200, 404)
    # This heartbeat makes the third member apply the removal.
    assert served(lambda: ports[2].status("PUT", "apps/MOVED/b")) == 404
    assert cache.merge_delta(ports[2]) and ("MOVED", "a") not in cache.statuses


def test_a_swap_while_a_member_is_down_does_not_hide_behind_the_hash_code(cluster, ports):
    assert served(lambda: ports[0].post("SWAP", "old").status) == 204
    wait_until(lambda: ("SWAP", "old") in ports[2].listed()[0], 60, "the third member to list the instance")
    cache = ClientCache(ports[2])
    cluster.members[2].kill()
    assert served(lambda: ports[0].status("DELETE", "apps/SWAP/old")) in (200, 404)
    assert served(lambda: ports[0].post("SWAP", "new").status) == 204
    cluster.start()
    assert served(lambda: ports[2].status("GET", "apps/SWAP/new")) == 200
    matches = cache.merge_delta(ports[2])
    assert ("SWAP", "new") in cache.statuses
    assert not matches or cache.statuses == statuses_of(ports[2].listed()[0])


def test_without_a_quorum_reads_work_and_writes_get_503(cluster, ports):
    assert served(lambda: ports[0].post("ALONE", "a").status) == 204
    for member in cluster.members[1:]:
        member.kill()
    wait_until(lambda: ports[0].status("PUT", "apps/ALONE/a") == 503, 60, "the member to miss its quorum")
    assert ports[0].status("PUT", "apps/ALONE/unknown") == ports[0].post("ALONE", "b").status == 503
    assert ports[0].status("DELETE", "apps/ALONE/a") == 503
    for path in ("apps", "apps/delta"):
        assert ports[0].listed(path)[0]["ALONE", "a"]["status"] == "UP"
        assert int(ports[0].ask("GET", path).headers["x-cairn-stale-ms"]) > 0


def test_a_starting_member_never_shows_a_part_of_the_list(cluster, ports):
    instances = [{"service": "whole", "id": f"i{n}", "address": "127.0.0.8"} for n in range(1000)]
    wait_until(lambda: not any(r.code for r in cluster.root.Registry.Register(instances=instances).results), 60, "all")
    wait_until(lambda: len(ports[1].listed("vips/whole")[0]) == 1000, 60, "the second member to list them")
    cluster.members[1].terminate()
    cluster.members[1].start()

    def first_list():
        with contextlib.suppress(ConnectionError):
            answer = ports[1].ask("GET", "apps")
            return answer.status != 503 and answer

    answer = wait_until(first_list, 60, "the first list", every=0.001)
    assert (answer.status, answer.body.count(b"<app>WHOLE</app>")) == (200, 1000)


def test_a_member_without_data_answers_503_and_not_an_empty_list(server):
    with AuthCluster(server, members=1) as cluster:
        member = cluster.members[0]
        member.kill()
        cluster.wipe(member)
        # The second founder never starts.
        member.set_flags(initial_cluster=f"{member.flag('initial-cluster')},absent=http://127.0.0.1:{free_port()}")
        member.start()
        answer = wait_until(lambda: Eureka(member).ask("GET", "apps"), 60, "the port to open")
        assert answer.status == Eureka(member).status("GET", "apps/delta") == 503
        for port in ("eureka", "spring-config"):
            paths = ("/actuator/health", "/actuator/health/liveness")
            assert [ask_http(member.ports[port], "GET", path)[0] for path in paths] == [503, 200]
