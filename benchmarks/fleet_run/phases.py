"""The phases of a run, for cairn and for etcd."""

import dataclasses
import os
import pathlib
import signal
import sys
import time
from collections.abc import Sequence
from typing import Any

from comparison.cluster import STOP_SECONDS, Cluster
from comparison.health_pages import HealthPages

from .generator import Generator, Report

MIB = 1 << 20
Results = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Plan:
    instances: int
    watchers: int
    ttl: int = 30
    start_seconds: float = 40  # The hosts start evenly within this time.
    deployment_seconds: float = 20
    patience: float = 120  # for a state that must come

    @property
    def replacements_per_second(self) -> float:
        return self.instances / 200


def is_settled(report: Report) -> bool:
    return report["unsettled"] == 0


class Run:
    def __init__(self, cluster: Cluster, generator: Generator, plan: Plan, zones: Sequence[HealthPages] = ()) -> None:
        """With `zones`, the members check the instances."""
        self._cluster, self._generator, self._plan, self._zones = cluster, generator, plan, zones
        self._peak_mib = 0.0
        self.results: Results = {"phases": {}, "events": [], "timeline": generator.timeline}

    def all_phases(self, outage: bool = False) -> None:
        """Stops after a phase from which the lists do not recover."""
        bad_days = (self.failures, self.outage) if outage else (self.failures,)
        middle = (self.takeover,) if self._zones else (self.deployment, self.release, *bad_days)
        for phase in (self.start, self.steady, *middle, self.deaths):
            print(f"{self._cluster.system}, {self._plan.instances:,} instances: {phase.__name__}", file=sys.stderr)
            self._generator.tell("reset")
            figures = phase()
            has_waited = phase == self.start or "more_files" in figures
            patience = 0 if has_waited else self._plan.patience
            report = self._generator.wait(patience, is_settled)
            memory = {"memory_mib": max(self._cluster.resident_bytes()) / MIB, "peak_mib": self._note_peak()}
            self.results["phases"][phase.__name__] = report | memory | figures
            if not is_settled(report):
                return

    def start(self) -> Report:
        began = time.monotonic()
        self._generator.tell(f"start {self._plan.watchers / self._plan.start_seconds}")
        report = self._generator.wait(self._plan.start_seconds + self._plan.patience, is_settled)
        return {"seconds": time.monotonic() - began} if is_settled(report) else {}

    def steady(self) -> Report:
        """Measures two rounds of heartbeats, after one in which the start's work ends."""
        self._generator.wait(self._plan.ttl / 3)
        began, cpu = time.monotonic(), self._cluster.cpu_seconds()
        self._generator.wait(2 * self._plan.ttl / 3)
        return {"cores": (self._cluster.cpu_seconds() - cpu) / (time.monotonic() - began)}

    def deployment(self) -> Report:
        self._generator.tell(f"deploy {self._plan.replacements_per_second}")
        self._generator.wait(self._plan.deployment_seconds)
        self._generator.tell("deploy 0")
        return {"cpu_seconds": self._cluster.cpu_seconds()}

    def release(self) -> Report:
        """Returns the slowest of three releases."""
        seconds = []
        for _ in range(3):
            self._generator.tell("release")
            report = self._generator.wait(self._plan.patience, lambda report: report["without_release"] == 0)
            if report["without_release"]:
                return {}
            seconds.append(report["release_s"])
        return {"seconds": max(seconds)}

    def failures(self) -> Report:
        """A slow deployment goes on, so that a watch which loses an event in a failover ends with a wrong list."""
        cluster, ttl = self._cluster, self._plan.ttl
        self._generator.tell(f"deploy {max(self._plan.replacements_per_second / 50, 1)}")
        self._note("leader killed")
        leader = self._leader()
        self._note_peak()
        cluster.kill(leader)
        self._generator.wait(ttl / 2)
        self._start(leader)

        follower = self._busiest_follower()
        self._note("follower frozen")
        os.kill(cluster.pid(follower), signal.SIGSTOP)
        try:
            self._generator.wait(ttl)
        finally:
            os.kill(cluster.pid(follower), signal.SIGCONT)
        self._await_members()

        self._note("all restart in turn")
        for member in range(len(cluster.processes)):
            self._stop(member)
            self._start(member)
        # An instance whose host has not come back leaves the lists only after its TTL and the fresh one.
        self._generator.wait(ttl)
        self._generator.tell("deploy 0")
        self._generator.tell("release")
        self._generator.wait(self._plan.patience, lambda report: report["unconnected"] + report["without_release"] == 0)
        return {}

    def outage(self) -> Report:
        """A host is back when it has had an answer to a heartbeat."""
        members = range(len(self._cluster.processes))
        self._note("all killed at once")
        self._note_peak()
        for member in members:
            self._cluster.kill(member)
        began = time.monotonic()
        self._generator.wait(self._plan.ttl / 6)
        for member in members:
            self._cluster.start(member)
        report = self._generator.wait(self._plan.patience, lambda report: report["unconnected"] == 0)
        if report["unconnected"]:
            return {}
        seconds = time.monotonic() - began
        self._generator.wait(self._plan.ttl)  # An expiry that the outage has caused can still come.
        return {"seconds": seconds}

    def takeover(self) -> Report:
        """The other members take over the leader's checks, and give them back."""
        self._note("leader killed")
        leader = self._leader()
        self._note_peak()
        self._cluster.kill(leader)
        self._generator.wait(self._plan.ttl / 2)
        self._start(leader)
        self._generator.wait(self._plan.ttl / 3)
        return {}

    def deaths(self) -> Report:
        self._note("a third of the hosts dies")
        self._generator.tell("die 3")
        if not self._zones:
            return {}
        self._zones[1].fall_silent()  # The generator has ended the hosts 1, 4, 7 and so on.
        files = [max(self._open_files())]

        def has_ended(report: Report) -> bool:
            files.append(max(self._open_files()))
            return is_settled(report)

        self._generator.wait(self._plan.patience, has_ended)
        return {"more_files": max(files) - files[0]}

    def _open_files(self) -> list[int]:
        return [len(os.listdir(f"/proc/{pid}/fd")) for pid in self._cluster.pids]

    def _note(self, event: str) -> None:
        self.results["events"].append((self._generator.now(), event))

    def _note_peak(self) -> float:
        """Returns the most memory that any member has had."""
        for pid in self._cluster.pids:
            kib = pathlib.Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]
            self._peak_mib = max(self._peak_mib, int(kib) / 1024)
        return self._peak_mib

    def _leader(self) -> int:
        self._await_members()
        return int(self._cluster.leader())

    def _busiest_follower(self) -> int:
        leader = self._leader()
        followers = [member for member in range(len(self._cluster.pids)) if member != leader]
        return max(followers, key=self._open_files().__getitem__)

    def _stop(self, member: int) -> None:
        process: Any = self._cluster.processes[member]
        self._note_peak()
        process.terminate()
        self._generator.wait(STOP_SECONDS, lambda _: process.poll() is not None)
        if process.poll() is None:
            self._cluster.kill(member)

    def _start(self, member: int) -> None:
        self._cluster.start(member)
        self._await_members()
        self._generator.wait(self._plan.ttl / 6)

    def _await_members(self) -> None:
        self._cluster.wait_ready(meanwhile=self._generator.report, seconds=self._plan.patience)


def problems_of(results: Results, plan: Plan) -> list[str]:
    """A run passes if no live instance ever left a list, dead ones left within 1.5 TTLs, and each phase ended
    with right lists and releases.

    Changes that only came late are figures of the run, and no problems.
    """
    problems = []
    for name, phase in results["phases"].items():
        if phase["dropped"]:
            problems.append(f"{name}: {phase['dropped']:,.0f} live instances left a list")
        if phase.get("without_release"):
            problems.append(f"{name}: {phase['without_release']:,.0f} hosts did not get the release")
        if name in ("failures", "outage") and phase["unconnected"]:
            problems.append(f"{name}: {phase['unconnected']:,.0f} hosts did not come back")
        if name == "deaths" and phase["longest_stay_s"] > 1.5 * plan.ttl:
            problems.append(f"{name}: a dead instance stayed for {phase['longest_stay_s']:.0f} s")
        if not is_settled(phase):
            problems.append(f"{name}: the lists were still wrong after {plan.patience:g} s")
        if phase["generator_lag_s"] > plan.ttl / 6:
            problems.append(f"{name}: void, because the generator fell {phase['generator_lag_s']:.1f} s behind")
    real = results.get("real_clients")
    if real and real["fewest"] < real["count"]:
        problems.append(f"a client of the real libraries saw only {real['fewest']} of {real['count']} instances")
    if real and not real["follow"]:
        problems.append("at the end, a client of the real libraries did not see a new instance")
    return [*problems, *results.get("errors", [])]
