"""A disk without space: the member says so, refuses writes and lives; nothing acknowledged is lost when there is space again."""

import os
import shutil
import subprocess

import grpc
import pytest

from harness import Cluster, wait_until

TINY, SMALL, LARGE = "size=24m", "size=200m", "size=500m"
VALUE = bytes(20_000)


@pytest.fixture
def mounted(request):
    """mount(cluster, member): a small file system for the member's data, or a part of it."""
    paths = []

    def mount(cluster, index, below="", size=SMALL):
        path = cluster.directory / f"m{index}" / below
        path.mkdir(exist_ok=True)
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", size, "cairn-test", str(path)], capture_output=True, text=True)
        if done.returncode != 0:
            pytest.skip(f"cannot mount a small file system: {done.stderr.strip()}")
        paths.append(path)
        return path

    yield mount
    for path in paths:
        subprocess.run(["umount", "-l", str(path)], check=False, capture_output=True)


def leave_free(path, free_bytes):
    """So much room is left on the file system from now on."""
    volume = os.statvfs(path)
    size = (volume.f_blocks - volume.f_bfree) * volume.f_frsize + free_bytes
    subprocess.run(["mount", "-o", f"remount,size={size}", str(path)], check=True)


def remount_larger(path):
    subprocess.run(["mount", "-o", f"remount,{LARGE}", str(path)], check=True)


def fill(cluster, client, most):
    """Puts until one fails or `most`; the keys acknowledged, and the error."""
    acknowledged = []
    for number in range(most):
        key = b"full-%05d" % number
        try:
            client.KV.Put(cluster.api.PutRequest(key=key, value=VALUE), timeout=10)
        except grpc.RpcError as error:
            return acknowledged, error
        acknowledged.append(key)
    return acknowledged, None


def all_there(cluster, client, keys):
    request = cluster.api.RangeRequest(key=b"full-", range_end=b"full.", keys_only=True)
    found = {kv.key for kv in client.KV.Range(request, timeout=30).kvs}
    assert set(keys) <= found, f"lost: {sorted(set(keys) - found)[:5]} of {len(keys)}"


def test_single_member_says_why_and_keeps_what_it_acknowledged(server, mounted):
    with Cluster(server, members=1, start=False) as cluster:
        path = mounted(cluster, 0)
        cluster.start()
        member = cluster.members[0]
        with cluster.connect(0) as client:
            acknowledged, error = fill(cluster, client, 20_000)
            assert error is not None, "the disk never filled up"
            print(f"{len(acknowledged)} puts, then {error.code().name} {error.details()!r}")
            assert len(acknowledged) > 100
            assert error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED, error.details()
            wait_until(lambda: "the disk is nearly full" in member.log(1 << 20), 20, "the reason in the log")
            assert client.KV.Range(cluster.api.RangeRequest(key=b"full-00000"), timeout=5).count == 1
            client.KV.DeleteRange(cluster.api.DeleteRangeRequest(key=b"full-00000"), timeout=5)
            del acknowledged[0]
        assert member.running, member.log()
        remount_larger(path)
        with cluster.connect(0) as client:
            all_there(cluster, client, acknowledged)
            wait_until(lambda: client.KV.Put(cluster.api.PutRequest(key=b"again"), timeout=10), 30, "a put with room")
        assert member.running, "there was room, and it ended"
        member.kill()
        member.start()
        cluster.wait_until_ready()
        with cluster.connect(0) as client:
            all_there(cluster, client, acknowledged)


def test_member_without_room_to_start_gives_up_its_reserve(server, mounted):
    with Cluster(server, members=1, start=False) as cluster:
        path = mounted(cluster, 0, size="size=2g")
        cluster.start()
        member = cluster.members[0]
        with cluster.connect(0) as client:
            acknowledged, _ = fill(cluster, client, 20)
        wait_until(lambda: (path / "reserve").stat().st_size, 20, "the reserve")
        assert member.terminate() == 0
        leave_free(path, 0)
        member.start()
        cluster.wait_until_ready()
        assert "once more without the reserve" in member.log(1 << 20)
        with cluster.connect(0) as client:
            all_there(cluster, client, acknowledged)


def test_member_that_can_create_no_file_waits_for_room(server, mounted):
    """A full XFS refuses new files, as a volume without free inodes does."""
    with Cluster(server, members=1, start=False) as cluster:
        path = mounted(cluster, 0, size=f"{LARGE},nr_inodes=200")
        cluster.start()
        member = cluster.members[0]
        with cluster.connect(0) as client:
            acknowledged, _ = fill(cluster, client, 20)
            others = [path / f"other-{number}" for number in range(os.statvfs(path).f_ffree)]
            for other in others:
                other.touch()
            request = cluster.api.PutRequest(key=b"large", value=bytes(1_000_000))
            with pytest.raises(grpc.RpcError):
                for _ in range(30):
                    client.KV.Put(request, timeout=3)
            wait_until(lambda: "the log takes no writes" in member.log(1 << 20), 10, "the reason in the log")
            for other in others:
                other.unlink()
            wait_until(lambda: client.KV.Put(cluster.api.PutRequest(key=b"again"), timeout=10), 30, "a put with room")
        assert member.running, member.log()
        member.kill()
        member.start()
        cluster.wait_until_ready()
        with cluster.connect(0) as client:
            all_there(cluster, client, acknowledged)


def test_member_whose_log_finds_no_room_waits_for_it(server, mounted):
    """On a small volume the guard comes too late."""
    with Cluster(server, members=1, start=False) as cluster:
        path = mounted(cluster, 0)
        cluster.start()
        member = cluster.members[0]
        with cluster.connect(0) as client:
            acknowledged, _ = fill(cluster, client, 20)
        assert member.terminate() == 0
        (path / "reserve").unlink(missing_ok=True)
        leave_free(path, 16 << 20)
        member.start()
        cluster.wait_until_ready()
        with cluster.connect(0) as client:
            # Deletes are still taken, and their keys stand in the log.
            request = cluster.api.DeleteRangeRequest(key=bytes(1_000_000))
            with pytest.raises(grpc.RpcError):
                for _ in range(30):
                    client.KV.DeleteRange(request, timeout=10)
        wait_until(lambda: "the log takes no writes" in member.log(1 << 20), 10, "the member to say that its disk is full")
        assert member.running, member.log()
        remount_larger(path)
        with cluster.connect(0) as client:
            wait_until(lambda: client.KV.Put(cluster.api.PutRequest(key=b"again"), timeout=10), 30, "a put with room")
        assert member.running, member.log()
        member.kill()
        member.start()
        cluster.wait_until_ready()
        with cluster.connect(0) as client:
            all_there(cluster, client, acknowledged)


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_full_disk_of_one_of_three_loses_nothing(server, mounted, role):
    """It raises NOSPACE before its disk is full and lives; all take puts again as soon as it has room."""
    with Cluster(server, members=3, start=False) as cluster:
        path = mounted(cluster, 2)
        cluster.start()
        full = cluster.members[2]
        cluster.lead_from(2 if role == "leader" else 0)
        acknowledged = []
        with cluster.connect(0) as client:

            def raised():
                alarms = client.Maintenance.Alarm(cluster.api.AlarmRequest(), timeout=5).alarms
                return len(alarms) > 0

            for number in range(20_000):
                key = b"full-%05d" % number

                def put():
                    try:
                        client.KV.Put(cluster.api.PutRequest(key=key, value=VALUE), timeout=10)
                    except grpc.RpcError as error:
                        if error.code() == grpc.StatusCode.RESOURCE_EXHAUSTED and raised():
                            return "refused"
                        raise
                    return "done"

                if wait_until(put, 20, "a put that two of three can acknowledge, or NOSPACE") == "refused":
                    break
                acknowledged.append(key)
            else:
                raise AssertionError("the disk never filled up")
            print(f"{len(acknowledged)} puts; last line of its log: {full.log().strip().splitlines()[-1]}")
            assert len(acknowledged) > 100
            assert full.running, full.log()
            remount_larger(path)
            cluster.wait_until_ready(timeout=60)
            wait_until(lambda: not raised(), 30, "the alarm to be cleared")
            wait_until(lambda: client.KV.Put(cluster.api.PutRequest(key=b"again"), timeout=10), 30, "a put with room")
        with cluster.connect(2) as client:
            all_there(cluster, client, acknowledged)


@pytest.mark.default_times
def test_leader_whose_state_has_no_room_lets_another_lead(server, mounted):
    """Its log has room: without a hand-over it would go on leading, and answer nobody."""
    with Cluster(server, members=3) as cluster:
        full = cluster.members[2]
        assert full.terminate() == 0
        state = cluster.directory / "m2" / "state.1"
        aside = cluster.directory / "aside"
        state.rename(aside)
        mounted(cluster, 2, "state.1", TINY)
        shutil.copytree(aside, state, dirs_exist_ok=True)
        full.start()
        cluster.wait_until_ready()
        cluster.lead_from(2)
        acknowledged = []
        with cluster.connect(0) as client:
            for number in range(3000):
                key = b"full-%05d" % number
                try:
                    client.KV.Put(cluster.api.PutRequest(key=key, value=VALUE), timeout=10)
                    acknowledged.append(key)
                except grpc.RpcError as error:
                    print(f"put {number}: {error.code().name} {error.details()}")
        print(f"{len(acknowledged)} puts; {full.log().strip().splitlines()[-1]}")
        wait_until(lambda: "make room on the disk" in full.log(1 << 20), 10, "the member to say that its disk is full")
        wait_until(lambda: cluster.leader() != 2, 20, "another to lead")
        assert len(acknowledged) > 2950
        remount_larger(state)
        cluster.wait_until_ready(timeout=60)
        with cluster.connect(2) as client:
            all_there(cluster, client, acknowledged)
