"""A large deletion and a catch-up take little memory beyond that of the keys."""

import pathlib

import pytest
from harness.auth import AuthCluster, outcome
from harness.memory import ALL_KEYS, FLAGS, MIB, leave_behind, peak_memory, put_keys, used_memory


def restart(cluster, number=0, **flags):
    """Returns the member's memory afterwards, which includes no buffers of earlier writes."""
    member = cluster.members[number]
    member.terminate()
    member.set_flags(**flags)
    member.start()
    cluster.wait_until_ready()
    return used_memory(member)


@pytest.mark.parametrize("way", ["delete", "lease"])
def test_a_large_deletion_and_its_replay_take_little_memory(server, way):
    with AuthCluster(server, flags=FLAGS) as cluster:
        member, root = cluster.members[0], cluster.root
        lease = root.Lease.LeaseGrant(TTL=3600).ID
        put_keys(root, 150_000, key_bytes=300, lease=lease)
        most = 1.25 * restart(cluster) + 64 * MIB
        ways = {"delete": lambda: root.KV.DeleteRange(**ALL_KEYS), "lease": lambda: root.Lease.LeaseRevoke(ID=lease)}
        assert peak_memory(member, ways[way]) < most
        member.kill()
        member.start()
        assert peak_memory(member, cluster.wait_until_ready) < most
        assert root.KV.Range(**ALL_KEYS).count == 0


def test_a_delete_returns_all_previous_values_if_the_memory_allows_it(server):
    with AuthCluster(server, flags=FLAGS) as cluster:
        kv = cluster.root.KV
        put_keys(cluster.root, 200_000, key_bytes=20, value=bytes(200))
        restart(cluster, memory_limit_bytes=160 * MIB)
        code, text = outcome(kv.DeleteRange, **ALL_KEYS, prev_kv=True)
        assert code == "RESOURCE_EXHAUSTED" and "lacks the memory" in text
        restart(cluster, memory_limit_bytes=None)
        assert len(kv.DeleteRange(**ALL_KEYS, prev_kv=True).prev_kvs) == 200_000


def test_a_member_without_a_warning_catches_up_within_its_limit(server):
    with AuthCluster(server, members=3, flags=FLAGS) as cluster:
        member = cluster.members[2]
        put_keys(cluster.root, 10_000, key_bytes=8000)
        cluster.wait_until_ready()
        limit = int(restart(cluster, 2) / 0.7)
        leave_behind(cluster, 2)
        member.set_flags(memory_limit_bytes=limit)
        member.start()
        assert peak_memory(member, cluster.wait_until_ready) < limit
        member.await_log("frees its old index")
        assert cluster.caller(2).KV.Range(**ALL_KEYS, count_only=True).count == 10_000
        assert "alarm raised" not in member.log()


def test_a_member_opens_its_old_state_again_if_the_snapshot_cannot_be_loaded(server):
    with AuthCluster(server, members=3, flags=FLAGS) as cluster:
        *others, member = cluster.members
        put_keys(cluster.root, 6000, key_bytes=8000)
        leave_behind(cluster, 2)
        for other in others:
            other.kill()
        member.start()
        assert cluster.caller(2).KV.Range(**ALL_KEYS, count_only=True, serializable=True).count > 0
        (state,) = pathlib.Path(member.flag("data-dir")).glob("state.*")
        # The member cannot make the next state's directory behind this link.
        state.with_suffix(f".{int(state.suffix[1:]) + 1}").symlink_to(cluster.directory / "missing" / "folder")
        for other in others:
            other.start()
        member.await_log("opens its own data again")
        cluster.wait_until_ready()
        assert cluster.caller(2).KV.Range(**ALL_KEYS, count_only=True).count == 6000
