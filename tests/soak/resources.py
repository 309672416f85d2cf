"""Samples what a member uses, and decides whether that has levelled off."""

import contextlib
import dataclasses
import os
import pathlib
import re
import statistics

from harness.memory import MIB, used_memory


@dataclasses.dataclass(frozen=True)
class Resource:
    """It may rise by `share` of its level, plus `slack`, between the last two thirds of a run."""

    title: str
    share: float
    slack: float


RESOURCES = {
    "memory": Resource("Memory, MiB", share=0.05, slack=2),
    "descriptors": Resource("File descriptors", share=0, slack=8),
    "threads": Resource("Threads", share=0, slack=2),
    "disk": Resource("Disk, MiB", share=0.05, slack=8),
}


def disk_bytes(folder):
    blocks = {}  # A snapshot has hard links to the state's files.
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                status = os.stat(os.path.join(parent, name))
                blocks[status.st_ino] = status.st_blocks
    return 512 * sum(blocks.values())


def sample(member):
    """Returns None while the member is down."""
    process = pathlib.Path(f"/proc/{member.pid}")
    try:
        return {
            "memory": round(used_memory(member) / MIB, 1),
            "descriptors": len(os.listdir(process / "fd")),
            "threads": int(re.findall(r"Threads:\s+(\d+)", (process / "status").read_text())[0]),
            "disk": round(disk_bytes(member.flag("data-dir")) / MIB, 1),
        }
    except (OSError, IndexError):
        return None


def levels(values):
    """Returns the 90th percentile of the middle and of the last third. Caches fill in the first third.

    Logs and memtables fill and empty all the time, so only their upper level says whether they grow.
    """
    third = len(values) // 3
    return [statistics.quantiles(part, n=10)[-1] for part in (values[third:-third], values[-third:])]


def levels_off(values, resource):
    middle, last = levels(values)
    return last <= middle * (1 + resource.share) + resource.slack
