"""The faults under which the checkers' traffic runs. Each function returns when the cluster is whole again.

Some need the cluster's attributes `relay` (PeerRelay), `syncs` (SlowDisks), `clocks` (Clocks) or `power` (power.py).
"""

import os
import pathlib
import random
import signal
import time

import grpc
import pytest
from harness import despite_elections, wait_until
from log_copy import wait_until_log_is_cut

PATIENCE = 60
WRITES = 100
EXIT_REMOVED = 3  # of a member that has been removed from its cluster
BALLAST_MIB = 70  # A compaction rewrites tables only if they are much larger than the live data.


def status(cluster, index):
    with cluster.connect(index) as client:
        return client.Maintenance.Status(cluster.api.StatusRequest(), timeout=PATIENCE, wait_for_ready=True)


def wait_for_writes(cluster, at=0):
    wanted = status(cluster, at).header.revision + WRITES
    wait_until(lambda: status(cluster, at).header.revision >= wanted, PATIENCE, "more writes", every=0.1)


def outlast_sessions(cluster, at):
    """Waits until a lease has expired that is longer than the traffic's leases and ZooKeeper's sessions."""
    api = cluster.api
    with cluster.connect(at) as client:
        lease = despite_elections(lambda: client.Lease.LeaseGrant(api.LeaseGrantRequest(TTL=5), timeout=PATIENCE))
        question = api.LeaseTimeToLiveRequest(ID=lease.ID)
        wait_until(lambda: client.Lease.LeaseTimeToLive(question, timeout=5).TTL < 0, PATIENCE, "an expiry", every=0.2)


def assert_no_crash(cluster):
    """A later fault restarts all members that are down, and would hide one that has ended by itself."""
    for member in cluster.members:
        assert member.running, f"{member.name} has ended with {member.process.returncode}:\n{member.log()}"
        crashes = [code for code in member.earlier_exit_codes if code not in (EXIT_REMOVED, -signal.SIGKILL)]
        assert not crashes, f"{member.name} has ended by itself, with {crashes}"


def after(index):
    return (index + 1) % 3


def leader_first(cluster):
    """Returns the members' numbers: the leader's, and then the others in a random order."""
    leader = cluster.leader()
    others = [number for number in range(len(cluster.members)) if number != leader]
    return [leader, *random.sample(others, len(others))]


def split(cluster, one_side, other_side):
    cluster.relay.split(*([cluster.members[number] for number in side] for side in (one_side, other_side)))


def heal_after_a_while(cluster, at):
    """The member `at` must go on writing. The wait is longer than a call, so blocked clients read again meanwhile."""
    wait_for_writes(cluster, at)
    outlast_sessions(cluster, at)
    cluster.relay.heal()
    cluster.wait_until_ready()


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


def cut_off_the_leader_beyond_its_sessions(cluster):
    leader = cluster.leader()
    cluster.relay.cut_off(cluster.members[leader])
    heal_after_a_while(cluster, at=after(leader))


def deafen_the_leader(cluster):
    """The leader's messages still arrive, so its followers have no reason to elect another."""
    leader, follower, *_ = leader_first(cluster)
    cluster.relay.cut((sender, cluster.members[leader]) for sender in cluster.members)
    heal_after_a_while(cluster, at=follower)


def mute_the_leader(cluster):
    leader, follower, *_ = leader_first(cluster)
    cluster.relay.cut((cluster.members[leader], receiver) for receiver in cluster.members)
    heal_after_a_while(cluster, at=follower)


def deafen_a_follower(cluster):
    """The follower asks for votes again and again, and never hears an answer."""
    leader, follower, *_ = leader_first(cluster)
    cluster.relay.cut((sender, cluster.members[follower]) for sender in cluster.members)
    heal_after_a_while(cluster, at=leader)


def cut_off_two_of_five(cluster):
    """The leader keeps one follower."""
    leader, partner, *majority = leader_first(cluster)
    split(cluster, [leader, partner], majority)
    heal_after_a_while(cluster, at=majority[0])


def bridge_two_halves(cluster):
    """For five members. Each half has a majority together with the one member that reaches both."""
    leader, partner, bridge, *other_half = leader_first(cluster)
    split(cluster, [leader, partner], other_half)
    heal_after_a_while(cluster, at=bridge)


def bridge_two_leaders(cluster):
    """As bridge_two_halves, but each half has a leader. The old one has slept through the election of the new one."""
    old, partner, *majority = leader_first(cluster)
    cluster.members[old].pause()
    split(cluster, [old, partner], majority)
    wait_for_writes(cluster, at=majority[0])
    answers = {number: status(cluster, number) for number in majority}
    bridge = next(number for number, answer in answers.items() if answer.leader != answer.header.member_id)
    split(cluster, [old, partner], set(majority) - {bridge})
    cluster.members[old].resume()
    heal_after_a_while(cluster, at=bridge)


def jump_the_clocks(cluster):
    """Each wall clock jumps by up to a year, then as far in the other direction, and then back to the true time."""
    offsets = [random.choice([-1, 1]) * random.choice([60, 3600, 365 * 86400]) for _ in cluster.members]
    for factor in (1, -1, 0):
        cluster.clocks.set(*(factor * offset for offset in offsets))
        wait_for_writes(cluster)


def stall_the_leaders_disk(cluster):
    leader = cluster.leader()
    cluster.syncs.delay([cluster.members[leader]])
    wait_for_writes(cluster, at=after(leader))
    outlast_sessions(cluster, at=after(leader))
    cluster.syncs.heal()
    cluster.wait_until_ready()


def slow_down_a_followers_disk(cluster):
    leader = cluster.leader()
    cluster.syncs.delay([cluster.members[after(leader)]], 100)
    wait_for_writes(cluster, at=leader)
    cluster.syncs.heal()


def cut_the_power_of_the_leader(cluster):
    leader = cluster.leader()
    cluster.power.cut([cluster.members[leader]])
    wait_for_writes(cluster, at=after(leader))
    cluster.start()


def cut_the_power_of_a_majority(cluster):
    cluster.power.cut(random.sample(cluster.members, len(cluster.members) // 2 + 1))
    cluster.start()


def cut_the_power_of_all_who_have_a_write(cluster):
    """For three members. Only one follower's disk then carries the newest writes into the next term."""
    leader = cluster.leader()
    ahead, behind = cluster.members[after(leader)], cluster.members[after(after(leader))]
    behind.kill()
    wait_for_writes(cluster, at=leader)
    cluster.power.cut([cluster.members[leader], ahead])
    behind.start()
    ahead.start()
    wait_for_writes(cluster, at=after(leader))
    cluster.start()


def cut_the_power_of_all(cluster):
    cluster.power.cut(cluster.members)
    cluster.start()


def cut_the_power_soon(cluster, members, **harms):
    time.sleep(random.uniform(0, 0.3))  # allowed-sleep: each run hits another step of the slowed work
    cluster.power.cut(members, **harms)
    cluster.syncs.heal()


def tear_sectors(cluster):
    """Cuts the power of all while each waits for a sync. Values of several sectors are among the unsynced writes."""
    api = cluster.api
    with cluster.connect(cluster.leader()) as client:
        cluster.syncs.delay(cluster.members, 100)
        despite_elections(lambda: client.KV.Put(api.PutRequest(key=b"ballast"), timeout=PATIENCE))
        puts = []  # gRPC cancels a call whose future is dropped.
        for _ in range(30):
            puts.append(client.KV.Put.future(api.PutRequest(key=b"ballast", value=os.urandom(random.randrange(3000)))))
            time.sleep(0.01)  # allowed-sleep: every batch of the log gets some of these values
        cluster.power.cut(cluster.members, tears=True)
    cluster.syncs.heal()
    cluster.start()


def forget_unsynced_names(cluster):
    cluster.power.cut(cluster.members, forgets_names=True)
    cluster.start()


def cut_the_power_in_a_start(cluster, **harms):
    """A start creates, renames and removes files, and repairs what the previous cut has left."""
    cluster.power.cut(cluster.members, **harms)
    cluster.syncs.delay(cluster.members, 20)
    for member in cluster.members:
        member.start()
    cut_the_power_soon(cluster, cluster.members, **harms)
    cluster.start()


def cut_the_power_in_a_compaction(cluster, **harms):
    """The cut comes while the leader rewrites its tables without the compacted history."""
    api, leader = cluster.api, cluster.leader()
    folder = pathlib.Path(cluster.members[leader].flag("data-dir"))

    def tables():
        return set(folder.glob("state.*/db/*.sst"))

    with cluster.connect(leader) as client:
        ballast = api.PutRequest(key=b"ballast", value=os.urandom(1 << 20))
        for _ in range(BALLAST_MIB):
            revision = despite_elections(lambda: client.KV.Put(ballast, timeout=PATIENCE)).header.revision
        cluster.syncs.delay(cluster.members, 150)
        compaction = api.CompactionRequest(revision=revision)
        despite_elections(lambda: client.KV.Compact(compaction, timeout=PATIENCE), done="has been compacted")
    before = tables()
    wait_until(lambda: tables() - before, PATIENCE, "a new table")
    cut_the_power_soon(cluster, cluster.members, **harms)
    is_complete = sum(table.stat().st_size for table in tables()) < BALLAST_MIB << 18
    print("the compaction was", "already complete" if is_complete else "interrupted")
    cluster.start()


def cut_the_power_in_a_snapshots_installation(cluster, **harms):
    leader = cluster.leader()
    follower = cluster.members[after(leader)]
    follower.kill()  # The relay would only hold the entries back, and they might be enough to catch up.
    wait_for_writes(cluster, at=leader)
    for member in cluster.members:
        if member is not follower:
            wait_until_log_is_cut(member.endpoint)
    known = len(follower.log(1 << 24))
    cluster.syncs.delay([follower], 20)
    follower.start()
    wait_until(lambda: "receiving a snapshot" in follower.log(1 << 24)[known:], PATIENCE, "the snapshot")
    cut_the_power_soon(cluster, [follower], **harms)
    is_complete = "the state is that of the snapshot" in follower.log(1 << 24)[known:]
    print("the installation was", "already complete" if is_complete else "interrupted")
    cluster.start()
