"""A suite is a group of rows with one peer."""

import contextlib
import dataclasses
import pathlib
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

from harness import find_build_directory
from harness.auth import AuthCluster
from harness.cluster import free_port
from harness.zookeeper import open_port

from .timing import Case, Servers

Start = Callable[[], contextlib.AbstractContextManager[Servers]]


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    own: float
    other: float
    beside: str
    goal: float

    @property
    def ratio(self) -> float:
        return self.own / self.other


@dataclasses.dataclass(frozen=True)
class Suite:
    """`prepare` stores the small or the large size, and returns its cases."""

    prepare: Callable[[Servers, bool], list[Case]]
    beside: str
    start_peer: Start | None = None  # Without one, the large size stands beside the small one.

    def measure(self, start: Start, seconds: int, text: str) -> list[tuple[str, Case, Any, float]]:
        results = []
        with start() as servers:
            servers.seconds = seconds
            for size in ("small", "large"):
                print(f"  the {size} size", file=sys.stderr, flush=True)
                cases = [case for case in self.prepare(servers, size == "large") if text in case.name]
                answers = [case.answer(servers) for case in cases]
                results += [
                    (size, case, answer, case.measure(servers)) for case, answer in zip(cases, answers, strict=True)
                ]
        return results

    def rows(self, start: Start, seconds: int, text: str) -> Iterator[Row]:
        ours = self.measure(start, seconds, text)
        if self.start_peer is None:
            half = len(ours) // 2
            for (*_, small), (_, case, _, large) in zip(ours[:half], ours[half:], strict=True):
                yield Row(case.name, large, small, self.beside, case.goal)
            return
        theirs = self.measure(self.start_peer, seconds, text)
        for (size, case, answer, own), (*_, other_answer, other) in zip(ours, theirs, strict=True):
            if answer != other_answer:
                sys.exit(f"cairn and {self.beside} give different answers for {case.name} at the {size} size")
            yield Row(f"{case.name} ({size})", own, other, self.beside, case.goal)


def data_folder() -> tempfile.TemporaryDirectory[str]:
    """The tests keep their data in memory, where a sync costs nothing."""
    return tempfile.TemporaryDirectory(dir=find_build_directory())


@contextlib.contextmanager
def cairn_members(program: str) -> Iterator[Servers]:
    with (
        data_folder() as data,
        AuthCluster(program, members=3, flags=["--election-timeout=5000"], start=False) as cluster,
    ):
        for member in cluster.members:
            open_port(member)
            member.ports["dns"] = f"127.0.0.1:{free_port()}"
            member.set_flags(data_dir=f"{data}/{member.name}", listen_dns_urls=f"dns://{member.ports['dns']}")
        cluster.start()
        leader = cluster.members[cluster.leader()]
        members = sorted(cluster.members, key=lambda member: member is not leader)
        ports = {**leader.ports, "zookeeper": ",".join(member.zookeeper for member in members)}
        cli = str(pathlib.Path(program).with_name("cairn"))
        yield Servers(ports, [member.pid for member in members], [member.endpoint for member in members], cli=cli)
