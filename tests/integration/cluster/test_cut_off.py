"""A member that is cut off from the others while its clients still reach it. Needs root."""

import json
import urllib.request

import grpc
import pytest

from harness import Api, Client, wait_until
from harness.agent import SECONDS, Agent
from harness.namespaces import NamespacedCluster

pytestmark = pytest.mark.default_times


@pytest.fixture(scope="module")
def cluster(server, own_network):
    with NamespacedCluster(server) as running:
        yield running


def call(member, method, path, body=""):
    request = urllib.request.Request(f"http://{member.endpoint}{path}", method=method, data=body.encode())
    with urllib.request.urlopen(request, timeout=SECONDS) as answer:
        return json.load(answer)


def test_the_clients_watch_goes_on_at_another_member(cluster, cli):
    cut_off, *others = cluster.members
    for address in ("10.0.0.1", "10.0.0.2"):
        call(others[0], "POST", "/register", json.dumps({"name": "web", "address": address}))
    agent = Agent(cli, [member.endpoint for member in cluster.members])
    try:
        agent.write("watch: [web]\n")
        agent.start()
        wait_until(lambda: agent.ids("web") == ["10.0.0.1", "10.0.0.2"], SECONDS, "the agent to know both")
        cluster.cut_off(cut_off)
        call(others[0], "DELETE", "/unregister/web?address=10.0.0.1")
        wait_until(lambda: agent.ids("web", "&max_age_ms=1") == ["10.0.0.2"], SECONDS, "the agent to hear of it")
    finally:
        cluster.heal()
        agent.close()


def test_a_watch_that_needs_a_leader_is_ended_and_refused_and_others_hear_how_old_it_is(cluster):
    registry = Api("proto/cairn/v1/registry.proto")
    cut_off = cluster.members[0]
    cluster.wait_until_ready()
    request = registry.WatchRequest(service="none")
    needs_leader = [("hasleader", "true")]
    try:
        with Client(registry, cut_off.endpoint) as client:
            watch = client.Registry.Watch(request, metadata=needs_leader, timeout=SECONDS)
            assert next(watch).header.age_ms == 0
            cluster.cut_off(cut_off)
            for _ in range(2):
                with pytest.raises(grpc.RpcError) as ended:
                    for update in watch:  # it may still hear that the member has a leader again
                        assert not update.changes
                assert ended.value.code() == grpc.StatusCode.UNAVAILABLE
                assert "no leader" in ended.value.details()
                watch = client.Registry.Watch(request, metadata=needs_leader, timeout=SECONDS)
            assert next(client.Registry.Watch(request, timeout=SECONDS)).header.age_ms >= 3000
    finally:
        cluster.heal()
