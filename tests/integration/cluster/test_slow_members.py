"""A member on a slow disk or a thin link neither stops the others nor passes old data off as current."""

import contextlib
import os
import re
import subprocess

import grpc
import pytest
from harness import wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster, ask_http, metric_total
from harness.logins import Cairn, own_settings
from harness.slow import SlowDisks, ThinLink
from harness.tls import TlsCluster

pytestmark = pytest.mark.default_times

AGE = "cairn_state_age_seconds"


@pytest.fixture(autouse=True)
def _settings(tmp_path):
    with own_settings(tmp_path):
        yield


@contextlib.contextmanager
def on_slow_disks(server, *flags):
    with AuthCluster(server, members=3, flags=flags, start=False) as cluster:
        cluster.disks = SlowDisks(cluster)
        cluster.start()
        cluster.lead_from(0)
        yield cluster


def register(member, name):
    instance = {"Name": "web", "ID": name, "Address": "192.0.2.1", "Port": 80}
    wait_until(
        lambda: ask_http(member.endpoint, "PUT", "/v1/agent/service/register", instance)[0] == 200,
        PATIENCE_SECONDS,
        "a registration",
    )


def read_stale(member, max_age_ms):
    target = f"/v1/registry/discover?service=web&stale=true&max_age_ms={max_age_ms}"
    return ask_http(member.endpoint, "GET", target)[::2]


def test_a_failover_on_slow_disks_needs_few_elections(server):
    """A sync takes longer than the pause between two early campaigns, which follows the heartbeat interval."""
    with on_slow_disks(server, "--election-timeout=8000") as cluster:
        caller = cluster.caller(1)
        cluster.disks.delay(cluster.members, 600)
        caller.KV.Put(key=b"before")
        before = caller.Maintenance.Status().raftTerm
        cluster.members[0].kill()
        wait_until(lambda: caller.KV.Put(key=b"after"), PATIENCE_SECONDS, "a put by the other two")
        assert caller.Maintenance.Status().raftTerm - before <= 3


def test_a_voter_with_a_hung_disk_knows_its_age_and_is_named(server, cli):
    with on_slow_disks(server) as cluster:
        leader, hung = cluster.members[0], cluster.members[2]
        register(leader, "former")
        # The member confirms its age far less often than this reader demands.
        wait_until(lambda: "former" in read_stale(hung, 1)[1], PATIENCE_SECONDS, "a read with a tiny age")
        with cluster.connect(2) as client:
            create = cluster.api.WatchRequest(create_request={"key": b"k"})
            watch = client.Watch.Watch(iter([create]), metadata=[("hasleader", "true")], timeout=PATIENCE_SECONDS)
            assert next(watch).created
            cluster.disks.delay([hung])
            register(leader, "present")
            assert read_stale(hung, 1)[0] == 503
            with pytest.raises(grpc.RpcError, match="no leader"):
                next(watch)

        wait_until(lambda: metric_total(hung, AGE) > 5, PATIENCE_SECONDS, "an age", every=0.2)
        assert read_stale(hung, 5000)[0] == 503
        status, text = read_stale(hung, 3_600_000)
        assert status == 200 and "former" in text and "present" not in text
        report = Cairn(cli, "--endpoints", leader.endpoint, "--timeout=30s")("doctor", code=None)
        assert re.search(r"CRITICAL +stall: .*m2.*stands still", report), report
        assert "this member stands still" in hung.log(1 << 20)
        assert re.search("connected, but stands still.*m2", "".join(each.log(1 << 20) for each in cluster.members[:2]))

        cluster.disks.heal()
        wait_until(lambda: "present" in read_stale(hung, 5000)[1], PATIENCE_SECONDS, "current data")


def test_a_voters_age_survives_a_restart(server):
    with AuthCluster(server, members=3) as cluster:
        member = cluster.members[0]
        record = cluster.directory / "m0" / "OBSERVED"
        wait_until(lambda: int(record.read_text().split()[1]), PATIENCE_SECONDS, "the record of the age")
        for each in cluster.members:
            each.kill()
        incarnation, unix_ms = record.read_text().split()
        record.write_text(f"{incarnation} {int(unix_ms) - 3_600_000}\n")  # The member was down for an hour.
        member.start()
        wait_until(lambda: read_stale(member, 7_200_000)[0] == 200, PATIENCE_SECONDS, "old data")
        assert read_stale(member, 60_000)[0] == 503
        assert 3600 <= metric_total(member, AGE) < 7200


def test_a_snapshot_crosses_a_thin_link_once(server):
    """Each part takes longer than the receiver waits for a silent sender."""
    with AuthCluster(server, observers=1) as cluster:
        voter, observer = cluster.members
        cluster.root.KV.Put(key=b"large", value=os.urandom(600_000))
        observer_id = cluster.caller(1).Maintenance.Status().header.member_id
        observer.terminate()
        cluster.root.Maintenance.Alarm(action="ACTIVATE", alarm="CORRUPT", memberID=observer_id)
        with ThinLink.before(observer, rate=110_000):
            observer.start()
            wait_until(lambda: metric_total(voter, "cairn_snapshots_sent_total"), 2 * PATIENCE_SECONDS, "a snapshot")
            received = metric_total(observer, "cairn_snapshot_received_bytes_total")
            assert 600_000 <= received == metric_total(voter, "cairn_snapshot_sent_bytes_total")


def test_a_follower_on_a_thin_link_keeps_the_quorum(server):
    """The entry takes two election timeouts on the link, and the heartbeats wait behind it."""
    cluster = AuthCluster(server, members=3, flags=["--election-timeout=2000"], start=False)
    with cluster, ThinLink.before(cluster.members[1]) as link:
        cluster.start()
        cluster.lead_from(0)
        cluster.members[2].kill()
        cluster.root.KV.Put(key=b"small")
        before = cluster.root.Maintenance.Status().raftTerm
        link.rate = 100_000
        cluster.root.KV.Put(key=b"large", value=os.urandom(400_000))
        assert cluster.root.Maintenance.Status().raftTerm == before


def test_a_full_observer_does_not_fill_the_leaders_disk(server):
    with AuthCluster(server, observers=1, start=False) as cluster, contextlib.ExitStack() as mounts:
        for member, size in zip(cluster.members, ("size=600m", "size=200m"), strict=True):
            volume = cluster.directory / member.name
            volume.mkdir()
            if subprocess.run(["mount", "-t", "tmpfs", "-o", size, "none", volume], check=False).returncode:
                pytest.skip("cannot mount a small file system")
            mounts.callback(subprocess.run, ["umount", "-l", volume], check=False)
        cluster.start()
        room = os.statvfs(volume)
        with contextlib.suppress(OSError), (volume / "other").open("wb") as other:
            os.posix_fallocate(other.fileno(), 0, room.f_bavail * room.f_frsize)
        value = os.urandom(1_000_000)
        for _ in range(60):
            for _ in range(10):
                revision = cluster.root.KV.Put(key=b"large", value=value).header.revision
            cluster.root.KV.Compact(revision=revision, physical=True)
        assert not cluster.root.Maintenance.Alarm().alarms


@pytest.mark.parametrize(("count", "command"), [(1, "put"), (3, "put"), (2, "snapshot")])
def test_the_command_line_waits_for_a_slow_handshake(server, cli, count, command, tmp_path):
    with TlsCluster(server, members=1) as cluster, contextlib.ExitStack() as stack:
        port = int(cluster.endpoints[0].rpartition(":")[2])
        links = [stack.enter_context(ThinLink(port, hold=3)) for _ in range(count)]
        endpoints = ",".join(f"https://127.0.0.1:{link.port}" for link in links)
        files = ["--cacert", cluster.trusted, "--cert", cluster.root.cert, "--key", cluster.root.key]
        cairn = Cairn(cli, "--endpoints", endpoints, "--timeout=30s", *files)
        cairn(command, *{"put": ["key", "value"], "snapshot": ["save", tmp_path / "backup.db"]}[command])
