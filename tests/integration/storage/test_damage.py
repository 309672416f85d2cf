"""One place in one file of a stopped member or of a backup is damaged, many times over.

The member must then have every acknowledged write, or refuse and say why. docs/formats.md lists the exceptions.

    CAIRN_DAMAGES=2000 /usr/bin/python3 -m pytest -s tests/integration/storage/test_damage.py

CAIRN_DAMAGES is the number of damages, and CAIRN_FIRST_DAMAGE the seed of the first. More than 100 damages also
include a large directory, with two write-ahead logs and an index checkpoint.
"""

import collections
import dataclasses
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess

import grpc
import pytest
from harness import Cluster, wait_until

DAMAGES = int(os.environ.get("CAIRN_DAMAGES", "100"))
FIRST = int(os.environ.get("CAIRN_FIRST_DAMAGE", "0"))
PATIENCE = 60
NEXT_STEP = re.compile(r"cairn member replace|put it back|start the newer cairnd")


@dataclasses.dataclass
class Original:
    """A copy of a stopped member's directory, or a folder with a backup."""

    path: pathlib.Path
    # For each acknowledged write: the newest WAL's name, the end of its records, and the content after the write.
    history: list

    def files(self):
        return sorted(path.relative_to(self.path) for path in self.path.rglob("*") if path.is_file())


def newest_wal(directory):
    return max(directory.glob("raft/*.log"))


def end_of_records(wal, end):
    """Follows the headers from the end of a known record. The file's size also counts the reserve."""
    with open(wal, "rb") as file:
        while True:
            left_in_block = -end % 32768
            at = file.seek(end + left_in_block if left_in_block < 7 else end)
            header = file.read(7)
            if len(header) < 7 or header[6] == 0:
                return end
            end = at + 7 + int.from_bytes(header[4:6], "little")


def is_flushed(directory, old_tables):
    """True if the log's MANIFEST is newer than a new table. Only then does it name the new WAL."""
    written = max(directory.glob("raft/MANIFEST-*")).stat().st_mtime_ns
    return any(table.stat().st_mtime_ns <= written for table in set(directory.glob("raft/*.sst")) - old_tables)


def copy_directory(source, target):
    def copy(old, new):
        if pathlib.Path(old).name != "reserve":
            return shutil.copyfile(old, new)
        with open(new, "wb") as zeros:  # A sparse file costs nothing.
            return zeros.truncate(os.path.getsize(old))

    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, copy_function=copy)


class Writer:
    """Writes to the only member, and remembers what it has acknowledged."""

    def __init__(self, cluster):
        self.cluster, self.api, self.directory = cluster, cluster.api, cluster.directory / "m0"
        self.random = random.Random(1)
        self.keys, self.leases, self.history = {}, set(), []

    def acknowledged(self):
        wal = newest_wal(self.directory)
        known = self.history[-1][1] if self.history and self.history[-1][0] == wal.name else 0
        self.history.append((wal.name, end_of_records(wal, known), (dict(self.keys), set(self.leases))))

    def put(self, client, values, lease=0):
        puts = [{"request_put": {"key": key, "value": value, "lease": lease}} for key, value in values.items()]
        revision = client.KV.Txn(self.api.TxnRequest(success=puts), timeout=PATIENCE).header.revision
        self.keys |= values
        self.acknowledged()
        return revision

    def mixed(self, count):
        with self.cluster.connect(0) as client:
            for number in range(count):
                key = b"key-%d" % self.random.randrange(60)
                if number % 10 == 5:
                    client.KV.DeleteRange(self.api.DeleteRangeRequest(key=key), timeout=PATIENCE)
                    self.keys.pop(key, None)
                    self.acknowledged()
                elif number % 10 == 7:
                    self.leases.add(client.Lease.LeaseGrant(self.api.LeaseGrantRequest(TTL=86400), timeout=PATIENCE).ID)
                    self.acknowledged()
                else:
                    value = self.random.randbytes(self.random.choice([10, 10, 100, 3000]))
                    # Kubernetes' values end in zeros, and zeros also mark an unwritten sector.
                    value += bytes(self.random.choice([0, 0, 1, 700]))
                    revision = self.put(client, {key: value}, lease=max(self.leases, default=0) * (number % 2))
                if number == count // 2:
                    client.KV.Compact(self.api.CompactionRequest(revision=revision, physical=True), timeout=PATIENCE)

    def much(self):
        with self.cluster.connect(0) as client:
            for number in range(1600):
                self.put(client, {b"many-%d" % key: b"%d" % number for key in range(128)})
            wait_until(lambda: list(self.directory.glob("state.*/index/index-*[0-9a-f]")), PATIENCE, "a checkpoint")
            while len(list(self.directory.glob("raft/*.log"))) < 2:
                self.put(client, {b"large": self.random.randbytes(500_000)})
            self.put(client, {b"large": b"no more"})

    def keep(self, name):
        copy_directory(self.directory, self.cluster.directory / name)
        return Original(self.cluster.directory / name, list(self.history))


@pytest.fixture(scope="module")
def single(server):
    with Cluster(server, members=1, flags=["--snapshot-count=40"]) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def originals(single, cli):
    member, writer, made = single.members[0], Writer(single), {}
    writer.mixed(60)
    assert member.terminate() == 0
    single.start()
    writer.mixed(60)
    backup = single.directory / "backup"
    backup.mkdir()
    assert run(cli, "--endpoints", member.endpoint, "snapshot", "save", backup / "cairn.db").returncode == 0
    made["backup"] = Original(backup, [])
    assert member.terminate() == 0
    made["stopped"] = writer.keep("stopped")
    # Without flushes, only the WAL has the next writes.
    member.set_flags(snapshot_count=None)
    single.start()
    writer.mixed(100)
    member.kill()
    made["killed"] = writer.keep("killed")
    assert newest_wal(made["killed"].path).read_bytes().endswith(b"reserved"), "the sweep needs a WAL with a reserve"
    if DAMAGES > 100:
        single.start()
        tables = set(writer.directory.glob("raft/*.sst"))
        writer.much()
        writer.mixed(30)
        wait_until(lambda: is_flushed(writer.directory, tables), PATIENCE, "a flush of the log")
        member.kill()
        made["large"] = writer.keep("large")
    return made


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, errors="replace", timeout=PATIENCE, check=False)


@dataclasses.dataclass
class Damage:
    file: pathlib.Path
    kind: str  # flip, burst, zero, cut or remove
    at: int = 0
    size: int = 0  # the bytes to zero, or the bit to flip
    burst: bytes = b""

    def apply(self, directory):
        path = directory / self.file
        if self.kind == "remove":
            return path.unlink()
        with open(path, "r+b") as file:
            if self.kind == "cut":
                return file.truncate(self.at)
            file.seek(self.at)
            if self.kind == "burst":
                return file.write(self.burst)
            old = file.read(self.size if self.kind == "zero" else 1)
            file.seek(self.at)
            return file.write(bytes(len(old)) if self.kind == "zero" else bytes([old[0] ^ 1 << self.size]))


def choose_damage(dice, original):
    by_kind = collections.defaultdict(list)
    for file in original.files():
        by_kind[re.sub(r"[0-9][0-9a-f]*", "", str(file))].append(file)
    weights = [6 if re.search(r"raft/\.log|\.sst|MANIFEST|index", kind) else 1 for kind in by_kind]
    file = dice.choice(dice.choices(list(by_kind.values()), weights)[0])
    size = (original.path / file).stat().st_size
    kind = dice.choices(["flip", "zero", "cut", "remove"], [4, 3, 2, 1])[0] if size else "remove"
    at = dice.randrange(size or 1)
    # Chance alone rarely hits the header of a WAL's record.
    headers = [end for name, end, _ in original.history if name == file.name and end + 7 < size]
    at_header = headers and dice.random() < 0.5
    if at_header and kind == "flip" and dice.random() < 0.5:
        # The burst changes the checksum, and gives the record a length that can reach into the reserve.
        burst = dice.randbytes(5) + bytes([dice.randrange(64)])
        return Damage(file, "burst", dice.choice(headers[-30:]), burst=burst)
    if at_header:
        at = dice.choice(headers) + (dice.randrange(7) if kind == "flip" else 0)
    if kind == "zero":
        block = dice.choice([512, 4096])
        return Damage(file, kind, at if at_header else at // block * block, block)
    return Damage(file, kind, at, dice.randrange(8))


def allowed_contents(original, damage):
    """Returns the newest content. Damage that looks like a power cut also allows those since the damaged place."""
    wal = newest_wal(original.path)
    last_record = max((end for name, end, _ in original.history[:-1] if name == wal.name), default=0)
    torn = damage.kind == "cut" or (damage.kind == "zero" and damage.at + damage.size > last_record)
    if original.path / damage.file != wal or not torn:
        return [original.history[-1][2]]
    intact = sum((name, end) <= (wal.name, damage.at) for name, end, _ in original.history)
    return [content for _, _, content in original.history[intact - 1 :]]


def read_content(cluster):
    """Starts the member. Returns its keys and leases, or None if it refuses."""
    member, api = cluster.members[0], cluster.api
    member.log_path.unlink()
    member.start()

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(member.endpoint.rpartition(":")[2]))) == 0

    def answer():
        if not member.running:
            return [None]
        if not listens():
            return None
        with cluster.connect(0) as client:
            try:
                found = client.KV.Range(api.RangeRequest(key=b"\0", range_end=b"\0"), timeout=PATIENCE)
                leases = client.Lease.LeaseLeases(api.LeaseLeasesRequest(), timeout=PATIENCE).leases
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.DATA_LOSS:
                    raise
                return [None]
        return [({kv.key: kv.value for kv in found.kvs}, {lease.ID for lease in leases})]

    return wait_until(answer, PATIENCE, "an answer or the member's end", every=0.01)[0]


def try_member(cluster, cli, original, damage):
    member, directory = cluster.members[0], cluster.directory / "m0"
    copy_directory(original.path, directory)
    damage.apply(directory)
    verified = run(cli, "verify", directory)
    assert verified.returncode >= 0, f"verify crashed: {verified.stderr}"
    try:
        content = read_content(cluster)
        if content is None:
            wait_until(lambda: not member.running or NEXT_STEP.search(member.log()), 10, "a next step in the log")
            assert NEXT_STEP.search(member.log()), "the member names no next step"
            assert member.process.poll() in (None, 1), "the member crashed"
            assert verified.returncode != 0, "verify passed a directory that the member refuses"
            return "refused"
    finally:
        member.kill()
    allowed = allowed_contents(original, damage)
    is_allowed = content in allowed  # A failed comparison would print every value.
    assert is_allowed, "the member serves without acknowledged writes"
    return "whole" if content == allowed[-1] else "like a power cut"


def try_backup(cluster, cli, original, damage):
    folder = cluster.directory / "damaged"
    copy_directory(original.path, folder)
    damage.apply(folder)
    backup = folder / damage.file
    is_whole = backup.exists() and backup.read_bytes() == (original.path / damage.file).read_bytes()
    plan = ["--data-dir", folder / "new", "--name", "n", "--initial-cluster", "n=http://127.0.0.1:1"]
    restored = run(cli, "snapshot", "restore", backup, *plan)
    assert (restored.returncode == 0) == is_whole == (folder / "new").exists(), restored.stderr
    assert is_whole or (restored.returncode > 0 and str(backup) in restored.stderr), restored.stderr
    return "whole" if is_whole else "refused"


def test_a_damaged_member_has_every_write_or_says_why_not(single, cli, originals):
    shares = {"killed": 55, "stopped": 30, "backup": 12, "large": 3}
    outcomes, failures = collections.Counter(), []
    for seed in range(FIRST, FIRST + DAMAGES):
        dice = random.Random(seed)
        [name] = dice.choices(list(originals), [shares[name] for name in originals])
        damage = choose_damage(dice, originals[name])
        try:
            outcomes[(try_backup if name == "backup" else try_member)(single, cli, originals[name], damage)] += 1
        except (AssertionError, TimeoutError) as error:
            failures.append(f"seed {seed}, {name}, {damage}: {error}\n{single.members[0].log(600)}")
    print(dict(outcomes))
    assert not failures, "\n".join(failures)
    assert DAMAGES < 100 or min(outcomes["refused"], outcomes["whole"]) > DAMAGES // 10, "the sweep misses its aim"


@pytest.mark.parametrize("kind", ["flip", "burst", "zero", "remove"])
def test_a_damaged_or_missing_wal_is_named_and_kept(single, cli, originals, kind):
    original, directory = originals["killed"], single.directory / "m0"
    wal = newest_wal(original.path).relative_to(original.path)
    header = original.history[-5][1]
    # The flipped bit adds 16 KiB to the record's length.
    damage = Damage(wal, kind, header + 5, 6) if kind == "flip" else Damage(wal, kind, header, 16, b"UUUU\0\x20")
    copy_directory(original.path, directory)
    damage.apply(directory)
    before = {path: path.read_bytes() for path in directory.glob("raft/*")}
    verified = run(cli, "verify", directory)
    refuses = read_content(single) is None
    single.members[0].kill()
    assert refuses
    assert (verified.returncode, single.members[0].process.wait(PATIENCE)) == (3, 1)
    for text in (verified.stdout, single.members[0].log()):
        assert re.search(r"\d+\.log .*is missing" if kind == "remove" else f"{wal} is damaged", text), text
        assert "cairn member replace" in text and "restore a backup" in text
    assert before == {path: path.read_bytes() for path in directory.glob("raft/*")}
