"""Streams on members that start, stop, lose their quorum or replace their state."""

import subprocess

import pytest
from assignments import names, ports, shares
from harness import Cluster, despite_elections, find_build_directory, wait_until
from harness.auth import AuthCluster, metric_total
from harness.xds import CDS, EDS, PATIENCE_SECONDS, Ads, configure, instance, register, register_all

pytestmark = pytest.mark.default_times


@pytest.fixture(scope="module")
def running_three(server):
    with AuthCluster(server, 3, ["--snapshot-count=200"]) as running:
        yield running


@pytest.fixture
def three(running_three):
    """Three members that cut their logs often. `follower` is the number of one, and `writer` calls the leader."""
    running_three.start()
    leader = running_three.leader()
    running_three.follower, running_three.writer = (leader + 1) % 3, running_three.caller(leader)
    return running_three


def test_the_status_covers_all_members_and_names_a_silent_one(three, stack, name):
    for number, endpoint in enumerate(three.endpoints):
        stack.enter_context(Ads(endpoint, id=f"client of m{number}")).ask(EDS, [name])
    members = three.writer.Xds.GetXdsStatus(service=name).members
    assert [(member.name, member.clients[0].id) for member in members] == [
        (f"m{i}", f"client of m{i}") for i in range(3)
    ]
    three.members[three.follower].kill()
    members = three.writer.Xds.GetXdsStatus(service=name).members
    assert [member.name for member in members if member.problem] == [f"m{three.follower}"]
    assert sum(member.client_count for member in members) == 2


def test_a_stopping_member_sends_its_streams_elsewhere(three, name):
    with Ads(three.endpoints[three.follower], cluster=name) as stream:
        stream.ask(CDS)
        stream.ask(EDS, [name])
        assert three.members[three.follower].terminate() == 0
        assert stream.end() == ("UNAVAILABLE", "this member stops: use another")


def test_a_member_without_a_quorum_answers_from_its_own_data(three, name):
    register(three.caller(0), name, "a", 1)
    for member in three.members[1:]:
        member.kill()
    wait_until(lambda: metric_total(three.members[0], "etcd_server_has_leader") == 0, PATIENCE_SECONDS, "no leader")
    with Ads(three.endpoints[0]) as stream:
        assert ports(stream.ask(EDS, [name])[0]) == [1]


def test_a_member_sends_nothing_before_it_has_a_catalog(server):
    with Cluster(server, start=False) as cluster:
        cluster.members[0].start()
        with Ads(cluster.endpoints[0]) as stream:
            stream.request(EDS, ["web"])
            assert stream.end()[0] == "UNAVAILABLE"
        assert metric_total(cluster.members[0], "cairn_xds_responses_total") == 0
        cluster.start()
        with Ads(cluster.endpoints[0]) as stream:
            assert names(stream.ask(EDS, ["web"])) == ["web"]


def test_the_first_response_after_a_restart_has_all_instances_and_settings(server):
    with AuthCluster(server) as cluster:
        register_all(cluster.root, [instance("other", f"i{port}", port) for port in range(1, 10_001)])
        register_all(cluster.root, [instance("web", version, int(version), version=version) for version in "12"])
        configure(cluster.root, "web", split={"1": 9, "2": 1})
        assert cluster.members[0].terminate() == 0
        with Ads(cluster.endpoints[0]) as stream:
            stream.request(EDS, ["web"])
            cluster.members[0].start()
            assert shares(stream.receive(EDS)[0]) == [{1: 90, 2: 10}]


def test_a_stream_follows_its_member_through_a_snapshot(three, name):
    member, writer = three.members[three.follower], three.writer
    register(three.caller(three.follower), name, "a", 1, version="1")
    others = [each for each in three.members if each is not member]

    def put(count, value):
        for _ in range(count):
            despite_elections(lambda: writer.KV.Put(key=b"filler", value=value))

    def is_cut_behind(index):
        put(100, b"v")
        return all(metric_total(each, "cairn_raft_first_index") > index for each in others)

    with Ads(member.endpoint) as stream:
        assert ports(stream.ask(EDS, [name])[0]) == [1]
        installed = metric_total(member, "cairn_snapshots_installed_total")
        member.pause()
        put(20, b"v" * 1_000_000)  # The sockets hold less, so the member gets nothing that follows.
        configure(writer, name, split={"1": 3, "2": 1})
        register(writer, name, "b", 2, version="2")
        last = max(metric_total(each, "cairn_raft_last_index") for each in others)
        wait_until(lambda: is_cut_behind(last), 2 * PATIENCE_SECONDS, "the logs to be cut")
        member.resume()
        assert shares(stream.receive(EDS)[0]) == [{1: 75, 2: 25}]
        assert metric_total(member, "cairn_snapshots_installed_total") > installed
        register(writer, name, "b", 3, version="2")
        assert shares(stream.receive(EDS)[0]) == [{1: 75, 3: 25}]


def test_a_member_with_a_wrong_state_ends_its_streams_and_serves_again_after_its_repair(server):
    with AuthCluster(server, 3) as cluster:
        leader = cluster.leader()
        wrong, writer = (leader + 1) % 3, cluster.caller(leader)
        member = cluster.members[wrong]

        def put(count, key=b"filler"):
            for _ in range(count):
                despite_elections(lambda: writer.KV.Put(key=key, value=b"right"))

        register(writer, "web", "a", 1)
        put(1, b"k")
        put(20)
        cluster.wait_until_ready(members=[wrong])
        member.kill()
        subprocess.run([find_build_directory() / "tests/differ", member.flag("data-dir"), "k", "wrong"], check=True)
        cluster.start()
        with Ads(member.endpoint) as stream:
            stream.ask(EDS, ["web"])
            put(70)  # The members compare their states within these writes.
            code, text = stream.end()
            assert code == "UNAVAILABLE" and "another" in text, text

        def served_ports():
            with Ads(member.endpoint) as again:
                return ports(again.ask(EDS, ["web"])[0])

        assert wait_until(served_ports, PATIENCE_SECONDS, "the repair") == [1]
