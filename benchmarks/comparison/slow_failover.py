"""The time from kill -9 of the leader to the next acknowledged put, while the syncs of all members are slow."""

import pathlib
import statistics
import time

from .cluster import PROGRAMS, Cluster, Load
from .hardware import slow_syncs
from .measures import Plan


def measure(system: str, directory: pathlib.Path, plan: Plan) -> dict[str, float]:
    delay = (directory / "sync-delay").resolve()
    delay.write_text("0")
    try:
        with Cluster(system, 3, directory, program=[*slow_syncs(delay), PROGRAMS[system]], wrapped=True) as cluster:
            return {
                f"at_{ms}_ms": statistics.median(fail_over(cluster, delay, ms, plan) for _ in range(plan.failovers))
                for ms in plan.slow_syncs_ms
            }
    finally:
        delay.unlink()


def fail_over(cluster: Cluster, delay: pathlib.Path, sync_ms: int, plan: Plan) -> float:
    """The killed member starts again on a fast disk, because a start makes dozens of syncs."""
    leader = cluster.leader()
    delay.write_text(str(1000 * sync_ms))
    try:
        took = float(Load(cluster.endpoints).run("failover", kill_pid=cluster.pid(leader))["failover_ms"])
    finally:
        delay.write_text("0")
    cluster.processes[leader].wait()
    cluster.start(leader)
    cluster.wait_ready()
    time.sleep(plan.settle_seconds / 2)
    return took
