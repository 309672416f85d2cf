"""A disk whose syncs fail: nobody knows what is on it, so the member ends and says why, and the others go on."""

from harness import Cluster, despite_elections, find_build_directory, wait_until

FAILING_SYNCS = find_build_directory() / "tests" / "libfailing_syncs.so"


def test_a_member_whose_sync_fails_ends_with_the_reason(server):
    assert FAILING_SYNCS.is_file(), f"no {FAILING_SYNCS}: build failing_syncs"
    with Cluster(server, start=False) as cluster:
        switches = [cluster.directory / f"{member.name}.fails" for member in cluster.members]
        for member, switch in zip(cluster.members, switches):
            member.command[:0] = ["env", f"LD_PRELOAD={FAILING_SYNCS}", f"FAIL_SYNCS_FILE={switch}"]
        cluster.start()
        api = cluster.api
        leader = cluster.leader()
        broken = cluster.members[leader]
        with cluster.connect((leader + 1) % 3) as client:
            despite_elections(lambda: client.KV.Put(api.PutRequest(key=b"before"), timeout=10))
            switches[leader].touch()
            # The first of them brings it to the disk; its own outcome may be unknown.
            wait_until(lambda: client.KV.Put(api.PutRequest(key=b"after"), timeout=5), 30, "a put by the other two")
            wait_until(lambda: not broken.running, 30, "the member with the broken disk to end")
            assert broken.process.returncode == 1, broken.log()
            assert "writing the Raft log" in broken.log() and "Input/output error" in broken.log(), broken.log()
            assert client.KV.Range(api.RangeRequest(key=b"before"), timeout=5).count == 1
            despite_elections(lambda: client.KV.Put(api.PutRequest(key=b"two of three"), timeout=10))
        switches[leader].unlink()
        broken.start()  # what it had not synced it gets from the others
        cluster.wait_until_ready()
        with cluster.connect(leader) as client:
            assert client.KV.Range(api.RangeRequest(key=b"two of three"), timeout=5).count == 1
