"""What must hold after every hostile case: the same processes live, serve, and have given the memory back."""

import contextlib
import os
import pathlib
import re
import time

from harness import despite_elections, wait_until

MAX_GROWTH_BYTES = 64 << 20
SETTLE_SECONDS = 20
# For the machine, which may stand still for a moment, and an election after it. Less than the doors give a client that never
# speaks: whom silence holds up is found before it is cut off.
STALL_SECONDS = 8
# Of computing by a member that does not answer meanwhile. A machine that stands still takes time, and none of this.
MAX_BUSY_SECONDS = 3


def resident_bytes(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"VmRSS:\s+(\d+) kB", status).group(1)) << 10


def open_files(pid):
    return len(list(pathlib.Path(f"/proc/{pid}/fd").iterdir()))


def open_sockets(pid):
    """Counts connections without the store's files, whose number changes with each flush and compaction."""
    count = 0
    for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            count += os.readlink(link).startswith("socket:")
    return count


def cpu_seconds(pid):
    """What its threads have computed: other than the time that passes, no more of it on a busy machine."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Guard:
    """Knows the members at rest: made once, after a warm-up and before the first hostile case."""

    def __init__(self, cluster):
        self.cluster = cluster
        for index in range(len(cluster.members)):
            with cluster.connect(index) as client:
                small = [cluster.api.PutRequest(key=b"warm-up", value=b"%d" % number) for number in range(200)]
                # Caches of recent values, events and log entries fill in any use.
                large = [cluster.api.PutRequest(key=b"warm-up-%d" % number, value=bytes(400_000)) for number in range(20)]
                for put in small + large:
                    despite_elections(lambda put=put: client.KV.Put(put, timeout=10))
        self.pids = [member.pid for member in cluster.members]
        self.rest = [resident_bytes(pid) for pid in self.pids]

    def serves(self, within=1.0, patience=STALL_SECONDS, max_busy=MAX_BUSY_SECONDS):
        """A put and a linearizable read on a connection of their own through each member, each in that time.

        Tried again for a while: a stall of the machine passes, what a client that is still there does to others stays.
        What keeps a member busy for seconds passes as well, and shows in its CPU time.
        """
        failures = []

        def served():
            try:
                self.serves_at_once(within)
            except Exception as error:
                failures.append(error)
                raise
            return True

        before = [cpu_seconds(member.pid) for member in self.cluster.members]
        wait_until(served, patience, f"each member to answer within {within} s", 0.1)
        if failures:
            busy = [cpu_seconds(member.pid) - cpu for member, cpu in zip(self.cluster.members, before)]
            assert max(busy) < max_busy, f"members computed {busy} s instead of answering: {failures[0]}"

    def serves_at_once(self, within=1.0):
        for index, member in enumerate(self.cluster.members):
            with self.cluster.connect(index) as client:
                begun = time.monotonic()
                client.KV.Put(self.cluster.api.PutRequest(key=b"guard"), timeout=within, wait_for_ready=True)
                client.KV.Range(self.cluster.api.RangeRequest(key=b"guard"), timeout=within)
                assert time.monotonic() - begun < 2 * within, f"{member.name} is slow"

    def check(self, name):
        for member, pid in zip(self.cluster.members, self.pids):
            assert member.running and member.pid == pid, f"{member.name} ended: {name}"
        # What the case left under way may still be in front.
        self.serves(within=5.0, patience=SETTLE_SECONDS, max_busy=SETTLE_SECONDS)

        def grown():
            return [resident_bytes(pid) - rest for pid, rest in zip(self.pids, self.rest)]

        try:
            wait_until(lambda: max(grown()) <= MAX_GROWTH_BYTES, SETTLE_SECONDS, f"memory to come back after {name}", 0.1)
        finally:
            shown = ", ".join(f"{growth / (1 << 20):+.1f}" for growth in grown())
            print(f"{name}: memory against rest [MiB]: {shown}")
