"""The port's metrics, the numbers in the four-letter words, and what a closed cluster tells a stranger."""

import re

import pytest
from harness import prometheus, wait_until
from harness import zookeeper as zk
from harness.api import SOURCE_ROOT
from harness.auth import Caller, add_user, ask_http, change, grant
from harness.logins import client_of


@pytest.fixture(scope="module")
def alone(server):
    with zk.ZooKeeperCluster(server, flags=["--zookeeper-services-path=/services"]) as cluster:
        yield cluster


def scrape(member):
    """Returns ZooKeeper's metrics without their common prefix."""
    samples = prometheus.parse(ask_http(member.endpoint, "GET", "/metrics")[2])
    prefix = "cairn_zookeeper_"
    return {name.removeprefix(prefix): series[()] for name, series in samples.items() if name.startswith(prefix)}


def test_the_port_has_exactly_these_metrics(alone):
    documented = re.findall(r"`cairn_zookeeper_(\w+)`", (SOURCE_ROOT / "docs/operation/metrics.md").read_text())
    expected = """
        command_seconds_total commands_total connections dropped_connections_total events_total mirror_active
        mirror_changes_total mirror_failures_total mirror_ignored_total nodes received_frames_total
        sent_frames_total serving sessions watch_bytes watches
    """
    assert set(scrape(alone.members[0])) == set(expected.split()) >= set(documented)


def test_metrics_and_words_count_what_a_client_does(alone):
    (member,) = alone.members
    with alone.session() as client:
        before = scrape(member)
        client.do(zk.multi(zk.create("/counted"), zk.create("/counted/e", mode=zk.EPHEMERAL)))
        client.pipeline([zk.get("/counted", watch=True), zk.get("/counted/e", watch=True)])
        client.do(zk.set_data("/counted", b"new"))
        after = scrape(member)
        assert (after["serving"], after["sessions"], after["connections"]) == (1, 1, 1)
        grown = {"nodes": 2, "watches": 1, "received_frames_total": 4, "sent_frames_total": 5, "events_total": 1}
        grown |= {"commands_total": 2, "dropped_connections_total": 0}
        assert {name: after[name] - before[name] for name in grown} == grown
        assert after["watch_bytes"] > 0 and after["command_seconds_total"] > before["command_seconds_total"]

        # The six nodes include the root and the three nodes of /zookeeper.
        counts = {"znode_count": "6", "ephemerals_count": "1", "watch_count": "1", "global_sessions": "1"}
        counts |= {"num_alive_connections": "1", "server_state": "standalone"}
        shown = zk.mntr(member.zookeeper)
        assert {name: shown[f"zk_{name}"] for name in counts} == counts
        stat = zk.four_letters(member.zookeeper, "stat")
        assert f" /127.0.0.1:{client.socket.getsockname()[1]}[1](queued=0," in stat
        assert f"Zxid: {client.zxid:#x}\nMode: standalone\nNode count: 6\n" in stat

        client.write(zk.int32(2 << 20))
        client.until_closed()
    after = scrape(member)
    assert (after["connections"], after["watches"], after["watch_bytes"]) == (0, 0, 0)
    assert after["dropped_connections_total"] == before["dropped_connections_total"] + 1


def test_cons_dump_wchs_and_mntr_describe_the_clients(alone):
    endpoint = alone.members[0].zookeeper
    with alone.session(timeout_ms=30000) as client, alone.session() as other:
        before = int(zk.mntr(endpoint)["zk_approximate_data_size"])
        client.do(zk.create("/described", bytes(50_000), mode=zk.EPHEMERAL))
        other.pipeline([zk.get("/described", watch=True), zk.exists("/a", watch=True), zk.exists("/b", watch=True)])
        other.do(zk.remove_watches("/b"))
        client.do(zk.get("/described", watch=True))

        start = re.escape(f" /127.0.0.1:{client.socket.getsockname()[1]}[1](queued=0,recved=3,sent=3,")
        fields = rf"sid={client.session:#x},lop=GETD,est=(\d+),to=30000,lcxid=0x2,lzxid={client.zxid:#x},lresp=(\d+),"
        latencies = r"llat=\d+,minlat=\d+,avglat=\d+,maxlat=\d+\)\n"
        established, answered = re.search(start + fields + latencies, zk.four_letters(endpoint, "cons")).groups()
        assert 0 <= int(answered) - int(established) < zk.PATIENCE * 1000
        dump = zk.four_letters(endpoint, "dump")
        assert f"\n{client.session:#x}\t30000ms\n" in dump and f"\n{client.session:#x}:\n\t/described\n" in dump
        assert zk.four_letters(endpoint, "wchs") == "2 connections watching 2 paths\nTotal watches:3\n"
        shown = zk.mntr(endpoint)
        assert 50_000 <= int(shown["zk_approximate_data_size"]) - before < 51_000
        assert 0 < int(shown["zk_open_file_descriptor_count"]) < int(shown["zk_max_file_descriptor_count"])
        for one in (client, other):
            one.do(zk.close_session())


def test_the_leader_counts_its_followers(trio):
    def counts():
        shown = zk.mntr(trio.members[trio.leader()].zookeeper)
        return shown["zk_quorum_size"], shown["zk_learners"], shown["zk_synced_followers"]

    wait_until(lambda: counts() == ("3", "2", "2"), zk.PATIENCE, "two followers")


def test_a_closed_cluster_shows_addresses_and_settings_only_with_cluster_read(server):
    with zk.TlsZooKeeperCluster(server, members=1, flags=["--client-cert-optional"]) as cluster:
        with Caller(cluster.endpoints[0], credentials=cluster.credentials()) as root:
            for user in ("root", "monitor", "ann"):
                add_user(root, user)
                grant(root, user, "zookeeper read", path="/")
            grant(root, "monitor", "cluster read")
            change(root.Auth.AuthEnable)
        (member,) = cluster.members

        def answers(identity):
            context = cluster.context(identity)
            words = ("ruok", "isro", "srvr", "mntr", "envi", "stat", "conf", "cons", "dump", "wchs")
            return {word: zk.four_letters(member.zookeeper, word, context) for word in words}

        for stranger in (answers(None), answers(cluster.ca.issue("ann"))):
            assert (stranger["ruok"], stranger["isro"]) == ("imok", "rw")
            assert "Mode: standalone" in stranger["srvr"] and "zk_znode_count" in stranger["mntr"]
            assert stranger["envi"] == "Environment:\nzookeeper.version=3.9.0-cairn\n"
            for word in ("stat", "conf", "cons", "dump", "wchs"):
                assert stranger[word].startswith(f"{word} is not executed")
            assert "file_descriptor" not in stranger["mntr"]
        monitor = answers(cluster.ca.issue("monitor"))
        assert not any("is not executed" in text for text in monitor.values())
        assert "Clients:" in monitor["stat"] and "host.name=" in monitor["envi"]
        assert f"secureClientPort={member.zookeeper.rpartition(':')[2]}\n" in monitor["conf"]
        assert f"dataDir={member.flag('data-dir')}\n" in monitor["conf"]


def test_doctor_warns_if_only_some_members_compact_and_mirror(trio, server, cli):
    def warnings_of(cluster):
        findings = client_of(cli, cluster).json("doctor", code=None)["findings"]
        return [one["text"] for one in findings if one["check"] == "settings"]

    assert warnings_of(trio) == []
    with zk.ZooKeeperCluster(server, members=2) as cluster:
        for member in cluster.members:
            member.terminate()
        cluster.members[0].set_flags(zookeeper_services_path="/services")
        cluster.members[1].set_flags(listen_zookeeper_urls=None)
        cluster.start()
        (text,) = wait_until(lambda: warnings_of(cluster), zk.PATIENCE, "the warning")
        assert "m0 has compaction after 100000 revisions and --zookeeper-services-path /services" in text
        assert "m1 has no compaction" in text
