"""Fills a member with keys, and samples the memory that its limit counts."""

import concurrent.futures
import pathlib
import re
from collections.abc import Callable

from .auth import Caller, metric_total
from .cluster import Cluster, Member
from .waiting import wait_until

MIB = 1 << 20
ALL_KEYS = {"key": b"jobs/", "range_end": b"jobs0"}
# These let `put_keys` send large transactions, and `leave_behind` cut the log.
FLAGS = ("--max-txn-ops=5000", "--snapshot-count=50", "--election-timeout=3000")


def used_memory(member: Member) -> int:
    status = pathlib.Path(f"/proc/{member.pid}/status").read_text()
    return 1024 * int(re.findall(r"RssAnon:\s+(\d+)", status)[0])


def peak_memory(member: Member, work: Callable[[], object]) -> int:
    """Runs `work`, and returns the highest of the samples that are taken every 2 ms."""
    peak = 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(work)
        while concurrent.futures.wait([running], timeout=0.002).not_done:
            peak = max(peak, used_memory(member))
        running.result()
    return max(peak, used_memory(member))


def put_keys(caller: Caller, count: int, key_bytes: int, value: bytes = b"", lease: int = 0) -> None:
    step = min(5000, MIB // (key_bytes + len(value)))
    for first in range(0, count, step):
        keys = ((b"jobs/%08d/" % number).ljust(key_bytes, b"k") for number in range(first, min(first + step, count)))
        caller.KV.Txn(success=[{"request_put": {"key": key, "value": value, "lease": lease}} for key in keys])


def leave_behind(cluster: Cluster, number: int) -> None:
    """Stops a member, and writes until it needs a snapshot. The first member leads afterwards."""
    cluster.lead_from(0)
    with Caller(cluster.endpoints[number]) as behind, Caller(cluster.endpoints[0]) as leader:
        behind.KV.Range(key=b"filler")
        last = behind.Maintenance.Status().raftIndex
        cluster.members[number].terminate()

        def is_cut() -> bool:
            for _ in range(20):
                leader.KV.Put(key=b"filler", value=bytes(100_000))
            return bool(metric_total(cluster.members[0], "cairn_raft_first_index") > last + 10)

        wait_until(is_cut, 120, "the cut of the log")
