"""The faults under which etcd's traffic runs. Each function returns when the cluster is whole again."""

import grpc
import pytest
from harness import despite_elections, wait_until
from log_copy import wait_until_log_is_cut

PATIENCE = 60
WRITES = 100


def status(cluster, index):
    with cluster.connect(index) as client:
        return client.Maintenance.Status(cluster.api.StatusRequest(), timeout=PATIENCE, wait_for_ready=True)


def wait_for_writes(cluster, at=0):
    wanted = status(cluster, at).header.revision + WRITES
    wait_until(lambda: status(cluster, at).header.revision >= wanted, PATIENCE, "more writes", every=0.1)


def after(index):
    return (index + 1) % 3


def kill_all(cluster):
    for member in cluster.members:
        member.process.kill()
    for member in cluster.members:
        member.kill()
    cluster.start()


def pause_the_only_member(cluster):
    with cluster.connect(0) as client:
        cluster.members[0].pause()
        # This call waits longer than the traffic's calls do.
        with pytest.raises(grpc.RpcError, match="DEADLINE_EXCEEDED"):
            client.Maintenance.Status(cluster.api.StatusRequest(), timeout=1, wait_for_ready=True)
        cluster.members[0].resume()


def kill_the_leader(cluster):
    leader = cluster.leader()
    cluster.members[leader].kill()
    wait_for_writes(cluster, at=after(leader))
    cluster.start()


def pause_the_leader(cluster):
    leader = cluster.leader()
    cluster.members[leader].pause()
    wait_for_writes(cluster, at=after(leader))
    cluster.members[leader].resume()
    cluster.wait_until_ready()


def cut_off_the_leader(cluster):
    leader = cluster.leader()
    cluster.relay.cut_off(cluster.members[leader])
    wait_for_writes(cluster, at=after(leader))
    cluster.relay.heal()
    cluster.wait_until_ready()


def cut_off_the_observer(cluster):
    cluster.relay.cut_off(cluster.members[-1])
    wait_for_writes(cluster)
    cluster.relay.heal()
    cluster.wait_until_ready()


def depose_the_leader_unnoticed(cluster):
    """The leader wakes up cut off, so it still takes itself for the leader while another one writes."""
    leader = cluster.leader()
    cluster.members[leader].pause()
    cluster.relay.cut_off(cluster.members[leader])
    wait_for_writes(cluster, at=after(leader))
    cluster.members[leader].resume()
    wait_for_writes(cluster, at=after(leader))
    cluster.relay.heal()
    cluster.wait_until_ready()


def cut_off_a_follower_until_it_needs_a_snapshot(cluster):
    """The follower keeps running, so its watches are open while it installs the snapshot."""
    leader = cluster.leader()
    follower = cluster.members[after(leader)]
    cluster.relay.cut_off(follower)
    wait_for_writes(cluster, at=leader)
    # Either of the two may lead when the follower returns.
    for member in cluster.members:
        if member is not follower:
            wait_until_log_is_cut(member.endpoint)
    cluster.relay.heal()
    wait_until(lambda: "the state is that of the snapshot" in follower.log(1 << 24), PATIENCE, "the snapshot")
    cluster.wait_until_ready()


def replace_the_leader(cluster):
    """The leader is removed while it runs. A new member then joins with an empty disk, at the same client port."""
    api, leader = cluster.api, cluster.leader()
    member, removal = cluster.members[leader], api.MemberRemoveRequest(ID=status(cluster, leader).header.member_id)
    with cluster.connect(after(leader)) as client:
        despite_elections(lambda: client.Cluster.MemberRemove(removal, timeout=10), done="member not found")
        member.process.wait(PATIENCE)
        wait_for_writes(cluster, at=after(leader))
        cluster.wipe(member)
        addition = api.MemberAddRequest(peerURLs=[cluster.give_new_identity(member)])
        despite_elections(lambda: client.Cluster.MemberAdd(addition, timeout=10), done="Peer URLs already exists")
    cluster.start()
