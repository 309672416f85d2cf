"""A seeded operator moves, copies, deletes, links and mounts the directories of members under writes.

The members then get SIGTERM or SIGKILL. A directory that a member has not opened must stay byte for byte as it was.
One that the operator has not damaged must start with every acknowledged write.

CAIRN_OPERATOR_SEEDS sets the number of seeds, and CAIRN_OPERATOR_FIRST_SEED the first one.
"""

import concurrent.futures
import contextlib
import ctypes
import itertools
import os
import pathlib
import random
import subprocess
import threading

import grpc
import pytest
from harness import wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster
from harness.fingerprints import fingerprint
from harness.logins import Cairn

FIRST_SEED = int(os.environ.get("CAIRN_OPERATOR_FIRST_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("CAIRN_OPERATOR_SEEDS", "16")))
SEEDS_AT_ONCE = 4
# The members flush often, and one that was held for a moment needs a snapshot.
FLAGS = ["--snapshot-count=20", "--quota-backend-bytes=33554432", "--election-timeout=1000"]
CLONE_NEWNS = 0x20000


def run(*command):
    subprocess.run(command, check=True, capture_output=True)


def parts_of(folder):
    return sorted(path for path in folder.iterdir() if path.name == "raft" or path.name.startswith("state."))


class Writer(threading.Thread):
    """Puts new keys through all members in turn."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.callers = [cluster.caller(number) for number in range(len(cluster.members))]
        self.acknowledged, self.attempts, self.ends = set(), 0, threading.Event()
        self.start()

    def run(self):
        for caller in itertools.cycle(self.callers):
            if self.ends.is_set():
                return
            self.attempts += 1
            key = b"key/%06d" % self.attempts
            put = caller.KV.Put.future(key=key, value=key * 20)
            with contextlib.suppress(grpc.RpcError, grpc.FutureTimeoutError):
                put.result(timeout=0.3)
                self.acknowledged.add(key)
            put.cancel()
            self.ends.wait(0.005)

    def await_acknowledged(self, count):
        goal = len(self.acknowledged) + count
        wait_until(lambda: len(self.acknowledged) >= goal, PATIENCE_SECONDS, "acknowledged writes")


class Operator:
    """Plays one seed. Each deed registers its own undoing, so that the members' directories can be put back."""

    def __init__(self, seed, cluster, cli):
        self.draw, self.cluster, self.cairn = random.Random(seed), cluster, Cairn(cli)
        self.numbers = itertools.count()
        self.story = []
        self.undoings = {member: contextlib.ExitStack() for member in cluster.members}
        self.displaced, self.damaged = set(), set()
        self.foreign = []  # pairs of a descriptor and the fingerprint of its directory
        self.older, self.backup = {}, self.new_path()

    def new_path(self):
        return self.cluster.directory / f"aside-{next(self.numbers)}"

    def prepare(self):
        """Gives each member a parent directory of its own, and takes copies that are older than later writes."""
        for member in self.cluster.members:
            volume = self.cluster.directory / f"volume-{member.name}"
            if self.draw.random() < 0.25:
                (self.cluster.directory / f"linked-{member.name}").mkdir()
                volume.symlink_to(f"linked-{member.name}")
            member.data = volume / "data"
            member.set_flags(data_dir=member.data)
        self.cluster.start()
        self.cluster.root.KV.Put(key=b"early")
        self.cairn("--endpoints", self.cluster.endpoints[0], "--timeout=60s", "snapshot", "save", self.backup)
        for member in self.cluster.members:
            assert member.terminate() == 0
            self.older[member] = self.new_path()
            run("cp", "-a", member.data, self.older[member])
        self.cluster.start()

    def make_other(self, member, place):
        """Returns a directory that looks like `place`, and that no member has opened."""
        data, kind = self.new_path() / "data", self.draw.choice(["older", "older", "restored", "empty"])
        data.parent.mkdir()
        if kind == "older":
            run("cp", "-a", self.draw.choice([self.older[member], *self.older.values()]), data)
        elif kind == "restored":
            plan = ["--name", member.name, "--initial-cluster", member.flag("initial-cluster")]
            plan.append("--restored-at=2027-01-01T12:00:00Z")
            self.cairn("snapshot", "restore", self.backup, "--data-dir", data, *plan)
        self.story.append(f"with a directory that is {kind}")
        other = data.parent / place.relative_to(member.data.parent)
        other.mkdir(parents=True, exist_ok=True)
        return other

    def protect(self, folder):
        descriptor = os.open(folder, os.O_RDONLY)
        self.foreign.append((descriptor, fingerprint(pathlib.Path(f"/proc/self/fd/{descriptor}"))))

    def move(self, member, source, target):
        source.rename(target)
        self.undoings[member].callback(target.rename, source)

    def link(self, member, place, target):
        place.symlink_to(target)
        self.undoings[member].callback(place.unlink)

    def bind(self, member, source, place):
        run("mount", "--bind", source, place)
        self.undoings[member].callback(run, "umount", "--lazy", place.resolve())

    # --- Deeds after which the member's path leads elsewhere ---

    def move_away(self, member, place):
        self.move(member, place, self.new_path())

    def swap(self, member, place):
        other = self.make_other(member, place)
        self.protect(other)
        self.move_away(member, place)
        self.move(member, other, place)

    def copy_back(self, member, place):
        aside = self.new_path()
        self.move(member, place, aside)
        # The member may delete a file of its own meanwhile.
        subprocess.run(["cp", "-a", f"{aside}/.", place], check=False, capture_output=True)
        self.undoings[member].callback(place.rename, self.new_path())
        self.protect(place)

    def link_to_other(self, member, place):
        other = self.make_other(member, place)
        self.protect(other)
        self.move_away(member, place)
        self.link(member, place, other)

    def mount_other(self, member, place):
        other = self.make_other(member, place)
        self.protect(other)
        self.bind(member, other, place)

    def swap_contents(self, member, _):
        """A directory that is a mount point cannot be moved, so operators move what is in it."""
        other, aside = self.make_other(member, member.data), self.new_path()
        aside.mkdir()
        for part in [*parts_of(member.data), member.data / "identity"]:
            self.move(member, part, aside / part.name)
        for part in [*parts_of(other), *other.glob("identity")]:
            if part.is_dir():
                self.protect(part)
            self.move(member, part, member.data / part.name)

    def delete_and_replace(self, member, place):
        other = self.make_other(member, place)
        self.protect(other)
        self.damaged.add(member)
        # The member may create a file meanwhile.
        wait_until(lambda: run("rm", "-rf", f"{place.resolve()}", place) is None, PATIENCE_SECONDS, "the deletion")
        other.rename(place)

    # --- Deeds that only look alike ---

    def link_to_own(self, member, place):
        aside = self.new_path()
        self.move(member, place, aside)
        self.link(member, place, aside)

    def mount_own(self, member, place):
        self.bind(member, place, place)

    def copy_elsewhere(self, _, place):
        subprocess.run(["cp", "-a", f"{place}/.", self.new_path()], check=False, capture_output=True)

    # --- The play ---

    def has_noticed(self, member):
        caller = self.cluster.caller(self.cluster.members.index(member))
        return not member.running or any(finding.check == "files" for finding in caller.Admin.Diagnose().findings)

    def act(self, writer):
        member = self.draw.choice([each for each in self.cluster.members if each not in self.damaged])
        self.put_back(member)
        if not self.displaced:
            writer.await_acknowledged(self.draw.randrange(1, 60))
        harmless = [self.link_to_own, self.mount_own, self.copy_elsewhere]
        displacing = [self.move_away, self.swap, self.swap, self.copy_back, self.link_to_other, self.mount_other]
        deeds = harmless + 2 * displacing + ([] if self.damaged else [self.delete_and_replace] * 2)
        places = [member.data, member.data, member.data.parent, member.data / "raft"]
        # A follower replaces its state directory when it gets a snapshot, so the operator could miss it.
        if len(self.cluster.members) == 1:
            deeds += [self.swap_contents] * 3
            places += [member.data / "state.1", member.data / "state.1" / "db"]
        deed, place = self.draw.choice(deeds), self.draw.choice(places)
        self.story.append(f"{deed.__name__} {place.relative_to(self.cluster.directory)}")
        deed(member, place)
        if deed in harmless:
            if not self.displaced:
                writer.await_acknowledged(30)
            return
        self.displaced.add(member)
        if self.draw.random() < 0.6:
            wait_until(lambda: self.has_noticed(member), PATIENCE_SECONDS, f"{member.name} to notice", every=0.2)
        goal = writer.attempts + self.draw.randrange(4)
        wait_until(lambda: writer.attempts >= goal, PATIENCE_SECONDS, "more writes")

    def put_back(self, member):
        self.undoings[member].close()
        if member not in self.damaged:
            self.displaced.discard(member)

    def stop_members(self):
        for member in self.draw.sample(self.cluster.members, len(self.cluster.members)):
            is_killed = self.draw.random() < 0.3
            self.story.append(f"{'kill' if is_killed else 'stop'} {member.name}")
            code = member.kill() if is_killed else member.terminate()
            assert is_killed or code == 0 or member in self.damaged, f"{member.name} has ended with {code}"

    def check_foreign_directories(self):
        for descriptor, before in self.foreign:
            link = pathlib.Path(f"/proc/self/fd/{descriptor}")
            changed = sorted({name for name, _ in before.items() ^ fingerprint(link).items()})
            assert not changed, f"a member has changed {changed} in {link.readlink()}, which it has not opened"

    def check_own_directories(self, acknowledged):
        sound = [number for number, member in enumerate(self.cluster.members) if member not in self.damaged]
        for number in sound:
            self.put_back(self.cluster.members[number])
            self.cluster.members[number].start()
        self.cluster.wait_until_ready(members=sound)
        for number in sound:
            caller = self.cluster.caller(number)
            found = wait_until(lambda c=caller: c.KV.Range(key=b"key/", range_end=b"key0"), PATIENCE_SECONDS, "keys")
            assert not acknowledged - {pair.key for pair in found.kvs if pair.value == pair.key * 20}

    def play(self):
        self.prepare()
        writer = Writer(self.cluster)
        try:
            for _ in range(self.draw.randint(1, 3)):
                if len(self.damaged) < len(self.cluster.members):
                    self.act(writer)
            self.stop_members()
        finally:
            writer.ends.set()
            writer.join()
        self.check_foreign_directories()
        self.check_own_directories(writer.acknowledged)
        assert not any("/proc/self" in member.log(1 << 20) for member in self.cluster.members)

    def close(self):
        for descriptor, _ in self.foreign:
            os.close(descriptor)
        for member, undoings in self.undoings.items():
            member.kill()
            undoings.close()


def play_seed(seed, server, cli):
    """Returns what went wrong, or None."""
    with (
        AuthCluster(server, members=1 if seed % 2 else 3, flags=FLAGS, start=False) as cluster,
        contextlib.closing(Operator(seed, cluster, cli)) as operator,
    ):
        try:
            operator.play()
        except (AssertionError, RuntimeError, TimeoutError, grpc.RpcError) as error:
            print(f"=== seed {seed}: {error}", cluster.logs(), sep="\n")
            return f"seed {seed}: {', '.join(operator.story)}: {str(error).splitlines()[0]}"
    return None


@pytest.mark.usefixtures("own_mounts")
def test_no_directory_is_harmed(server, cli):
    # The mounts then end with this process. The threads and programs that it starts afterwards see them too.
    assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0
    run("mount", "--make-rprivate", "/")
    with concurrent.futures.ThreadPoolExecutor(SEEDS_AT_ONCE) as pool:
        problems = [problem for problem in pool.map(lambda seed: play_seed(seed, server, cli), SEEDS) if problem]
    assert not problems, "\n".join([f"{len(problems)} of {len(SEEDS)} seeds failed:", *problems])
