"""A member whose state is wrong, though every checksum of it holds: found, rebuilt without an operator, and sound again."""

import os
import pathlib
import subprocess

import grpc
import pytest

from harness import despite_elections, find_build_directory, wait_until


def differ(directory, key, value):
    program = pathlib.Path(os.environ.get("CAIRN_DIFFER", find_build_directory() / "tests" / "differ"))
    done = subprocess.run([program, directory, key, value], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


def read(client, api, key):
    return client.KV.Range(api.RangeRequest(key=key, serializable=True), timeout=5).kvs[0].value


def test_a_member_whose_state_differs_is_rebuilt_by_itself(cluster):
    api = cluster.api
    leader = cluster.leader()
    wrong = (leader + 1) % 3
    member = cluster.members[wrong]

    def put(count, key=b"filler"):
        with cluster.connect(leader) as client:
            for _ in range(count):
                despite_elections(lambda: client.KV.Put(api.PutRequest(key=key, value=b"right"), timeout=10))

    put(1, b"k")
    put(20)
    cluster.wait_until_ready(members=[wrong])
    member.kill()
    differ(cluster.directory / f"m{wrong}", "k", "wrong")
    member.start()
    cluster.wait_until_ready(members=[wrong])
    with cluster.connect(wrong) as client:
        assert read(client, api, b"k") == b"wrong"  # nobody can know yet
        watch = client.Watch.Watch(iter([api.WatchRequest(create_request={"key": b"k"})]), timeout=60)
        assert next(watch).created
        put(70)  # a comparison is among them
        with pytest.raises(grpc.RpcError) as ended:  # and not a cancelled watch, which clients would take for over
            next(watch)
        assert (ended.value.code(), ended.value.details()) == (grpc.StatusCode.UNAVAILABLE, "etcdserver: corrupt cluster")

        def is_right():
            try:
                return read(client, api, b"k") == b"right"
            except grpc.RpcError as error:
                # Until then it serves nothing, and says why.
                assert (error.code(), error.details()) == (grpc.StatusCode.DATA_LOSS, "etcdserver: corrupt cluster")
                return False

        wait_until(is_right, 30, "the member to be rebuilt")

    def alarms():
        with cluster.connect(leader) as client:
            return client.Maintenance.Alarm(api.AlarmRequest(), timeout=5).alarms

    wait_until(lambda: not alarms(), 30, "the alarm to be cleared")
    put(70)
    cluster.wait_until_ready()
    hashes = set()
    for number in range(3):
        with cluster.connect(number) as client:
            revision = client.KV.Range(api.RangeRequest(key=b"k"), timeout=5).header.revision
            hashes.add((revision, client.Maintenance.HashKV(api.HashKVRequest(), timeout=5).hash))
    assert len(hashes) == 1
    for said in ("serves nothing until its state has been rebuilt", "serves again"):
        wait_until(lambda: said in member.log_path.read_text(errors="replace"), 10, f"'{said}' in its log")
