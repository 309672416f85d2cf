"""Five members with the network and the disks of a data centre: round trips of 1 ms, and syncs of 2 ms."""

import contextlib
import pathlib
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from .cluster import PROGRAMS, ROOT, Cluster, free_ports
from .measures import Plan

MEMBERS = 5
ROUND_TRIP_US = 1000
SYNC_US = 2000
UNSUPPORTED = 77  # the exit status of slow-syncs if the kernel refuses its filter
PROBES = 200
MEMORY = pathlib.Path("/dev/shm")

# It overwrites one block, so that the disk's own part is as small as it can be.
SYNC_PROBE = """
import os, statistics, sys, time
file, times = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT), []
for _ in range(int(sys.argv[2])):
    os.pwrite(file, bytes(512), 0)
    began = time.perf_counter()
    os.fdatasync(file)
    times.append(time.perf_counter() - began)
os.unlink(sys.argv[1])
print(statistics.median(times) * 1e6)
"""


def slow_syncs(delay_us: int | pathlib.Path) -> list[str]:
    return [str(ROOT / "build" / "slow-syncs"), str(delay_us)]


def can_delay_syncs() -> bool:
    return subprocess.run([*slow_syncs(0), "true"], check=False).returncode != UNSUPPORTED


@contextlib.contextmanager
def slow_links(delay_us: int, ports: dict[int, int]) -> Iterator[None]:
    command = [str(ROOT / "build" / "slow-links"), str(delay_us), *(f"{near}:{far}" for near, far in ports.items())]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as relay:
        try:
            if relay.stdout is None or relay.stdout.readline() != "ready\n":
                raise RuntimeError("slow-links did not start")
            yield
        finally:
            relay.kill()


def probe_sync_us(delay_us: int, directory: pathlib.Path) -> float:
    command = [*slow_syncs(delay_us), sys.executable, "-c", SYNC_PROBE, str(directory / "probe"), str(PROBES)]
    return float(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout)


def probe_round_trip_us(delay_us: int) -> float:
    near, far = free_ports(2)
    with (
        socket.create_server(("127.0.0.1", far)) as server,
        slow_links(delay_us, {near: far}),
        socket.create_connection(("127.0.0.1", near)) as caller,
        server.accept()[0] as callee,
    ):
        times = []
        for _ in range(PROBES):
            began = time.perf_counter()
            caller.send(b"?")
            callee.send(callee.recv(1))
            caller.recv(1)
            times.append(time.perf_counter() - began)
    return statistics.median(times) * 1e6


def measure(system: str, directory: pathlib.Path, plan: Plan) -> dict[str, float]:
    """Keeps the data in memory if it fits. Real members do not wait for each other's disks."""
    fits = MEMORY.is_dir() and shutil.disk_usage(MEMORY).free > 4 << 30
    with tempfile.TemporaryDirectory(dir=MEMORY if fits else directory) as data:
        return measure_in(system, pathlib.Path(data), plan)


def measure_in(system: str, directory: pathlib.Path, plan: Plan) -> dict[str, float]:
    # The relay, the disk and the wake-ups take time of their own, so the delays are shorter by that much.
    link_us = max(0, round(ROUND_TRIP_US - probe_round_trip_us(ROUND_TRIP_US // 2) / 2))
    disk_us = max(0, round(2 * SYNC_US - probe_sync_us(SYNC_US, directory)))
    round_trip_us, sync_us = probe_round_trip_us(link_us), probe_sync_us(disk_us, directory)
    program = [*slow_syncs(disk_us), PROGRAMS[system]]
    cluster = Cluster(system, MEMBERS, directory, program=program, relayed=True, wrapped=True)
    with slow_links(link_us, dict(zip(cluster.peer_ports, cluster.listen_peer_ports, strict=True))), cluster:
        # A put through a follower takes a second round trip, in both systems.
        leader = cluster.client([cluster.endpoints[cluster.leader()]])
        lone = leader.run("put", connections=1, outstanding=1, **plan.length())
        many = cluster.client().run("put", connections=100, outstanding=1000, **plan.length())
    return {
        "round_trip_us": round_trip_us,
        "sync_us": sync_us,
        "p50_us": lone["p50_us"],
        "p50_ratio": lone["p50_us"] / (round_trip_us + sync_us),
        "per_second": many["per_second"],
    }
