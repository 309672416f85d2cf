#!/usr/bin/python3
"""Real members under load are killed, paused, stopped and restarted; the history of what clients saw is checked.

    faults.py [--members 3] [--seconds 60 | --minutes 30] [--seed N] [--faults KIND] [--server PROGRAM]

`network` (root only) gives each member a network namespace of its own: partitions, also of one direction, of the leader, of
a follower, of halves; loss; delay. `disk` (root only) gives each a small file system that is
filled up and emptied again. `replace` loses members with their disks and puts new ones in their place. `everything` has all of it.

Prints the seed, the faults with the longest time without an acknowledged write, and counts. The seed fixes the order of
faults and what each client does; processes and threads keep their own timing, so a run is alike, not the same.
Exit code 1 when a rule of history.py is broken, when the cluster does not recover, or when the members differ at the end.
"""

import argparse
import contextlib
import os
import pathlib
import random
import re
import subprocess
import sys
import threading
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent), str(pathlib.Path(__file__).resolve().parents[1])]

import grpc  # noqa: E402

from harness import Cluster, despite_elections, find_build_directory, find_server, namespaces, wait_until  # noqa: E402
from history import History, Read  # noqa: E402
from workload import ALL, Actor, LeaseHolder, Progress, Watcher, Worker, key_state  # noqa: E402

RECOVERY_SECONDS = 30
LEASE_TTL_SECONDS = 3
COMPACT_EVERY_SECONDS = 2.0
KEPT_REVISIONS = 200
DISK_MIB = 160
SKIPPED = 77  # as ctest is told


class Compactor(Actor):
    """Compacts behind the watches of everything, which need all revisions."""

    def __init__(self, cluster, history, seed, watchers):
        super().__init__("compactor", cluster, history, seed)
        self.watchers = watchers
        self.compacted = 0

    def step(self):
        self.stopping.wait(COMPACT_EVERY_SECONDS)
        revision = min(watcher.next_revision for watcher in self.watchers) - KEPT_REVISIONS
        if revision < 2:
            return
        request = self.api.CompactionRequest(revision=revision, physical=self.dice.random() < 0.2)
        try:
            self.client.KV.Compact(request, timeout=5)
            self.compacted += 1
        except grpc.RpcError:
            self.move_on()


class Faults:
    """What happens to the members. Each fault holds for a moment under load, then is healed."""

    def __init__(self, cluster, dice, progress):
        self.cluster = cluster
        self.dice = dice
        self.progress = progress
        self.index_of = {}  # member id -> number
        self.gaps = {}  # fault -> seconds without an acknowledged write
        self.skipped = {}  # fault -> why it cannot be had here
        self.cairn = find_build_directory() / "cairn"
        for index, client in self._clients(range(len(cluster.members))):
            status = client.Maintenance.Status(cluster.api.StatusRequest(), timeout=5)
            self.index_of[status.header.member_id] = index

    def _clients(self, indexes):
        for index in indexes:
            with self.cluster.connect(index) as client:
                yield index, client

    def leader(self):
        """The member that most of those that answer call their leader."""

        def ask():
            votes = {}
            for _, client in self._clients(range(len(self.cluster.members))):
                with contextlib.suppress(grpc.RpcError):
                    status = client.Maintenance.Status(self.cluster.api.StatusRequest(), timeout=1)
                    votes[status.leader] = votes.get(status.leader, 0) + 1
            votes.pop(0, None)
            return (max(votes, key=votes.get),) if votes else None

        return self.index_of[wait_until(ask, RECOVERY_SECONDS, "a member that knows its leader")[0]]

    def pick(self, whom):
        count = len(self.cluster.members)
        if whom == "all":
            return list(range(count))
        leader = self.leader()
        others = [index for index in range(count) if index != leader]
        self.dice.shuffle(others)
        return {"leader": [leader], "follower": others[:1], "leader-and-follower": [leader, *others[:1]],
                "two-followers": others[:2]}[whom]

    def strike(self, how, whom):
        """One fault from its begin to the recovery."""
        members = [self.cluster.members[index] for index in self.pick(whom)]
        self.progress.take_longest()
        hold = threading.Event().wait
        if how == "kill":
            for member in members:
                member.process.kill()
            for member in members:
                member.kill()
            hold(self.dice.choice([0, self.dice.uniform(0, 1.5)]))
            self.restart(members)
        elif how in NETWORK:
            hindrance = self.disturb_network(how, members)
            if hindrance is not None:
                self.skipped[f"{how} {whom}"] = hindrance
                return
        elif how == "fill":
            self.fill_disks(members)
        elif how == "replace":
            for member in members:
                self.replace(member)
        elif how == "pause":
            for member in members:
                member.pause()
            # Longer than the election timeout of a second, so that others lead when it goes on.
            hold(self.dice.uniform(1.3, 3.0))
            for member in members:
                member.resume()
        else:
            for member in members:
                code = member.terminate()
                assert code == 0, f"{member.name} ended with {code} on SIGTERM"
            hold(self.dice.uniform(0, 0.5))
            self.restart(members)
        assert self.progress.wait_for_more(RECOVERY_SECONDS), f"no write after {how} {whom}"
        gap = self.progress.take_longest()
        self.gaps.setdefault(f"{how} {whom}", []).append(gap)
        for member in self.cluster.members:
            assert member.running, f"{member.name} ended by itself after {how} {whom}"
        # Some calm, so that clients and watches are not always in recovery.
        hold(self.dice.uniform(0, 0.8))

    def disturb_network(self, how, members):
        """Why that is not possible here; None: done."""
        cluster = self.cluster
        if how == "cut off":
            for member in members:
                cluster.cut_off(member)
        elif how == "deafen":
            for member in members:
                cluster.cut_off(member, outgoing=False)
        elif how == "mute":
            for member in members:
                cluster.cut_off(member, incoming=False)
        elif how == "split":
            cluster.split(members)
        elif how == "lose packets":
            cluster.lose(self.dice.choice([10, 50, 150]))
        elif how == "delay":
            if not cluster.delay([self.dice.choice([5, 50, 200]) for _ in members], jitter=20):
                return "there is no /dev/net/tun"
        # Longer than the election timeout of a second, so that another leads when it heals.
        threading.Event().wait(self.dice.uniform(1.5, 4.0))
        cluster.heal()
        return None

    def fill_disks(self, members):
        """Nothing is left of the file system for a while; then there is room again."""
        fillers = [self.cluster.data_of(member) / "somebody-else's-file" for member in members]
        for filler in fillers:
            with contextlib.suppress(OSError), open(filler, "wb", buffering=0) as file:
                while True:
                    file.write(bytes(1 << 16))
        threading.Event().wait(self.dice.uniform(2.0, 4.0))
        for filler in fillers:
            filler.unlink(missing_ok=True)

    def replace(self, member):
        """The machine is lost with its disk; another takes its place, at another peer address."""
        index = self.cluster.members.index(member)
        old_id = next(id for id, at in self.index_of.items() if at == index)
        member.kill()
        self.cluster.wipe(member)
        peer_url = self.cluster.give_new_identity(member)  # member.name is the new one's now
        others = [other.endpoint for other in self.cluster.members if other is not member]

        def accepted():
            """Refused while too few of the others have just been heard. Of an earlier try the answer may have been lost."""
            done = subprocess.run(
                [self.cairn, "--endpoints", ",".join(others), "member", "replace", f"{old_id:x}", member.name, "--peer-urls",
                 peer_url, "--yes"], capture_output=True, text=True, timeout=RECOVERY_SECONDS)  # fmt: skip
            assert done.returncode == 0 or "Peer URLs already exists" in done.stderr, f"{done.stdout}{done.stderr}"
            return True

        wait_until(accepted, RECOVERY_SECONDS, "`cairn member replace` to be accepted", every=0.2)
        member.start()

        def replaced():
            """The old one has left, which happens in the change in which the new one begins to vote.

            Linearizable: the new one itself replays what the table of members was before the old one joined.
            """
            for _, client in self._clients([index]):
                with contextlib.suppress(grpc.RpcError):
                    request = self.cluster.api.MemberListRequest(linearizable=True)
                    ids = [listed.ID for listed in client.Cluster.MemberList(request, timeout=2).members]
                    status = client.Maintenance.Status(self.cluster.api.StatusRequest(), timeout=1)
                    if old_id in ids:
                        return None
                    # Behind the entry that leaves the joint configuration: from here on the old one is not needed.
                    client.Lease.LeaseGrant(self.cluster.api.LeaseGrantRequest(TTL=60), timeout=2)
                    return (status.header.member_id,)

        del self.index_of[old_id]
        self.index_of[wait_until(replaced, RECOVERY_SECONDS, "the new member to vote")[0]] = index

    def restart(self, members):
        self.dice.shuffle(members)
        for member in members:
            member.start()


NETWORK = ("cut off", "deafen", "mute", "split", "lose packets", "delay")


def plan(kind, members):
    network = [("cut off", "leader"), ("cut off", "follower"), ("deafen", "leader"), ("mute", "leader"),
               ("deafen", "follower"), ("mute", "follower"), ("lose packets", "all"), ("delay", "all"), ("cut off", "all")]
    if members >= 5:
        network += [("split", "leader-and-follower"), ("split", "two-followers")]
    disk = [("fill", "follower"), ("fill", "leader"), ("fill", "all")]
    if kind == "network":
        return network
    if kind == "disk":
        return disk
    replace = [("replace", "follower"), ("replace", "leader"), ("kill", "all")]
    if members >= 5:
        replace += [("replace", "two-followers")]
    if kind == "replace":
        return replace
    kill = [("kill", "leader"), ("kill", "follower"), ("kill", "all")]
    pause = [("pause", "leader"), ("pause", "follower"), ("pause", "all")]
    if members == 1:
        kill, pause = [("kill", "leader")], [("pause", "leader")]
    if members >= 5:
        kill += [("kill", "leader-and-follower"), ("kill", "two-followers")]
        pause += [("pause", "leader-and-follower")]
    if kind == "kill":
        return kill
    if kind == "pause":
        return pause[:1]
    if kind == "everything":
        return kill + pause + network + disk + replace + [("terminate", "leader"), ("terminate", "follower")]
    return kill + pause + [("terminate", "leader"), ("terminate", "follower")][: members]


def settle(cluster, faults, history, watchers):
    """Leases run out, every member shows the same, every watch is at the head."""
    api = cluster.api
    cluster.wait_until_ready(timeout=RECOVERY_SECONDS)
    with cluster.connect(0) as client:
        request = api.RangeRequest(key=b"lease-", range_end=b"lease.", count_only=True)
        wait_until(lambda: client.KV.Range(request, timeout=10).count == 0, LEASE_TTL_SECONDS + RECOVERY_SECONDS,
                   "leases that nobody keeps alive to run out")
    everything = api.RangeRequest(key=ALL, range_end=ALL)
    hashes = {}
    for index, client in faults._clients(range(len(cluster.members))):
        answer = despite_elections(lambda client=client: client.KV.Range(everything, timeout=10))
        history.saw(answer.header.revision)
        history.add(Read(ALL, ALL, revision=answer.header.revision, floor=history.seen,
                         result={kv.key: key_state(kv) for kv in answer.kvs}))
        state = client.Maintenance.HashKV(api.HashKVRequest(revision=answer.header.revision), timeout=30)
        hashes[cluster.members[index].name] = (answer.header.revision, state.hash, state.compact_revision)
    assert len(set(hashes.values())) == 1, f"the members differ: {hashes}"

    def at_the_head():
        behind = [watcher for watcher in watchers if watcher.next_revision <= history.seen and watcher.is_alive()]
        for watcher in behind:
            watcher.ask_progress()
        return not behind

    wait_until(at_the_head, RECOVERY_SECONDS, "watches to reach the head", every=0.1)


def run(arguments, cluster):
    seconds = arguments.minutes * 60 if arguments.minutes else arguments.seconds
    history, progress = History(), Progress()
    seed = arguments.seed
    watchers = [Watcher(f"whole{i}", cluster, history, seed) for i in range(3)]
    watchers += [Watcher("low", cluster, history, seed, b"k00", b"k06"), Watcher("one", cluster, history, seed, b"k07", b"")]
    workers = [Worker(f"w{i}", cluster, history, seed, progress, rate=100) for i in range(10)]
    holders = [LeaseHolder(f"h{i}", cluster, history, seed, LEASE_TTL_SECONDS) for i in range(2)]
    compactor = Compactor(cluster, history, seed, watchers[:3])
    actors = [*watchers, *workers, *holders, compactor]
    dice = random.Random(seed)
    faults = Faults(cluster, dice, progress)
    for actor in actors:
        actor.start()
    assert progress.wait_for_more(RECOVERY_SECONDS), "no write at all"
    deadline = time.monotonic() + seconds
    todo = []
    while time.monotonic() < deadline:
        if not todo:
            todo = plan(arguments.faults, len(cluster.members))
            dice.shuffle(todo)
        try:
            faults.strike(*todo.pop())
        finally:
            check_actors(actors)
    for actor in [*workers, *holders, compactor]:
        actor.stopping.set()
    for actor in [*workers, *holders, compactor]:
        actor.join(60)
    settle(cluster, faults, history, watchers)
    for watcher in watchers:
        watcher.stop()
    for watcher in watchers:
        watcher.join(30)
    check_actors(actors)
    report(faults, history, workers, holders, watchers, compactor)
    broken = history.check()
    assert broken is None, broken
    counts = history.counts()
    assert counts["writes acknowledged"] > 5 * seconds, "too few writes for a test"
    assert counts["leases gone"] > 0 and sum(holder.kept_alive for holder in holders) > seconds, "too few keep-alives"
    if f"kill {'all' if len(cluster.members) > 1 else 'leader'}" in faults.gaps:
        assert all(watcher.resumed > 0 for watcher in watchers), "a watch was never resumed"


def check_actors(actors):
    for actor in actors:
        if actor.failure is not None:
            raise AssertionError(f"client {actor.name} failed: {actor.failure!r}") from actor.failure


def report(faults, history, workers, holders, watchers, compactor):
    print("fault, how often, longest time without an acknowledged write (what the fault itself holds included), median [s]")
    for name, gaps in sorted(faults.gaps.items()):
        print(f"  {name:28} {len(gaps):4} {max(gaps):8.2f} {sorted(gaps)[len(gaps) // 2]:8.2f}")
    for name, why in sorted(faults.skipped.items()):
        print(f"Skipped: the fault {name}: {why}")
    for name, count in history.counts().items():
        print(f"  {name:28} {count}")
    print(f"  {'keep-alives acknowledged':28} {sum(holder.kept_alive for holder in holders)}")
    print(f"  {'watches resumed':28} {sum(watcher.resumed for watcher in watchers)}")
    print(f"  {'compactions':28} {compactor.compacted}")
    errors = {}
    for worker in workers:
        for text, count in worker.codes.items():
            text = re.sub(r"127\.0\.0\.1:\d+", "MEMBER", text)[:110]
            errors[text] = errors.get(text, 0) + count
    for text, count in sorted(errors.items(), key=lambda item: -item[1])[:12]:
        print(f"  {count:6} x {text}")


def make_cluster(arguments):
    program = find_server(arguments.server)
    if arguments.faults not in ("network", "disk", "everything"):
        return Cluster(program, members=arguments.members)
    disk_mib = 0 if arguments.faults == "network" else DISK_MIB
    return namespaces.NamespacedCluster(program, members=arguments.members, disk_mib=disk_mib)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--members", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--minutes", type=float, default=0)
    parser.add_argument("--seed", type=int, default=int.from_bytes(os.urandom(4), "big"))
    parser.add_argument("--faults", choices=["all", "kill", "pause", "network", "disk", "replace", "everything"],
                        default="all")
    parser.add_argument("--server")
    arguments = parser.parse_args()
    if arguments.faults in ("network", "disk", "everything"):
        hindrance = namespaces.available()
        if hindrance is not None:
            print(f"SKIPPED: {hindrance}")
            return SKIPPED
        namespaces.enter_own_namespace()
    print(f"seed {arguments.seed}", flush=True)
    with make_cluster(arguments) as cluster:
        try:
            run(arguments, cluster)
        except BaseException as error:
            print(f"{cluster.logs()}\nFAILED with seed {arguments.seed}: {error!r}", flush=True)
            raise
    print("no rule broken")
    return 0


if __name__ == "__main__":
    sys.exit(main())
