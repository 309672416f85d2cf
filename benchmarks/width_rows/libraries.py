"""The client libraries and the agent. A figure is the client's own CPU, beside a smaller size or no cache file.

A program of benchmarks/followers gets an endpoint, a name and the path of its cache, which may be empty. It prints
the mark of each list that it sees: the first instance's metadata `v`. For a line "KIND POLICY" on its input, it prints
the nanoseconds of one pick. KIND is `plain`, `zone`, or `avoid`, which has the zone too.
"""

import contextlib
import pathlib
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from harness import wait_until
from harness.agent import Agent

from . import native
from .follower_programs import java_follower, service_followers
from .suite import Row, Start, data_folder
from .timing import Servers, post

POLICIES = ("round-robin", "smooth-weighted", "weighted-random", "least-request", "ring-hash", "maglev")
CHANGES_A_SECOND = 20
# A list of 5,000 is written every 2.5 s, so a shorter time would miss writes.
FOLLOWING_S = 5
PATIENCE_S = 120


class Program:
    def __init__(self, stack: contextlib.ExitStack, command: list[str]) -> None:
        self.process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        )
        self.lines: list[tuple[float, float]] = []  # when each has come, and its number
        reader = threading.Thread(target=self._read)
        reader.start()
        stack.callback(reader.join)
        stack.callback(self.process.kill)
        self.wait_for(lambda: bool(self.lines))

    def _read(self) -> None:
        for line in self.process.stdout or ():
            self.lines.append((time.monotonic(), float(line)))

    def wait_for(self, condition: Callable[[], bool]) -> None:
        wait_until(lambda: condition() or self.process.poll() is not None, PATIENCE_S, "a follower's line", 0.01)
        if not condition():
            raise RuntimeError(f"{self.process.args!r} has ended")

    def pick_us(self, kind: str, policy: str) -> float:
        count = len(self.lines)
        print(kind, policy, file=self.process.stdin, flush=True)
        self.wait_for(lambda: len(self.lines) > count)
        return self.lines[-1][1] / 1e3

    def lag_us(self, sent: dict[int, float]) -> float:
        """Returns the longest time from sending a change until the program has seen it, or a later one."""
        self.wait_for(lambda: self.lines[-1][1] == max(sent))
        return 1e6 * max(next(at for at, seen in self.lines if seen >= mark) - sent[mark] for mark in sent)


def instance(service: str, number: int, mark: int = 0) -> dict[str, object]:
    return native.instance(service, number, str(mark)) | {"zone": f"z{number % 3}", "weight": 1 + number % 7}


def fill(servers: Servers, service: str, size: int) -> str:
    native.register(servers, [instance(service, number) for number in range(size)])
    return service


def change_for_a_while(
    change: Callable[[int], object], pids: list[int], first: int = 1
) -> tuple[dict[int, float], list[float]]:
    """Returns when each change was sent, and each process's CPU for one change."""
    processes = [Servers({}, [pid]) for pid in pids]
    before, began, sent = [each.cpu_us() for each in processes], time.monotonic(), {}
    for number in range(FOLLOWING_S * CHANGES_A_SECOND):
        sent[first + number] = time.monotonic()
        change(first + number)
        time.sleep(max(0, began + (number + 1) / CHANGES_A_SECOND - time.monotonic()))
    return sent, [(each.cpu_us() - used) / len(sent) for each, used in zip(processes, before, strict=True)]


def changer_of(servers: Servers, service: str, size: int) -> Callable[[int], object]:
    """A change replaces the first instance, which carries the mark, and one other."""
    return lambda mark: native.register(
        servers, [instance(service, 0, mark), instance(service, 1 + mark * 37 % (size - 1), mark)]
    )


def pick_rows(servers: Servers) -> Iterator[Row]:
    services = [fill(servers, f"picked{size}", size) for size in (10, 5000)]
    for language, command in service_followers().items():
        with contextlib.ExitStack() as stack:
            few, many = (Program(stack, [*command, servers.endpoints[0], service, ""]) for service in services)
            for policy in POLICIES if language == "C++" else ["by weight"]:
                for kind in ("plain", "zone", "avoid"):
                    own, other = (min(each.pick_us(kind, policy) for _ in range(2)) for each in (many, few))
                    yield Row(f"{language}: a pick among 5,000, {policy}, {kind}", own, other, "among 10", 3)


def follow_rows(servers: Servers, folder: pathlib.Path) -> Iterator[Row]:
    commands, cpu = service_followers(), {}
    for size in (500, 5000):
        service = fill(servers, f"followed{size}", size)
        with contextlib.ExitStack() as stack:
            programs = {
                (language, bool(cache)): Program(stack, [*command, servers.endpoints[0], service, cache])
                for language, command in commands.items()
                for cache in ("", f"{folder}/{language}{size}")
            }
            time.sleep(1)  # for the first write of each file
            pids = [each.process.pid for each in programs.values()]
            sent, used = change_for_a_while(changer_of(servers, service, size), pids)
            cpu[size] = dict(zip(programs, used, strict=True))
            for language in commands:
                name = f"{language}: following {size:,} with a file"
                yield Row(name, cpu[size][language, True], cpu[size][language, False], "without it", 1.5)
                yield Row(f"{name}, longest lag", programs[language, True].lag_us(sent), 1e5, "100 ms", 1)
    for language in commands:
        yield Row(
            f"{language}: a change among 5,000", cpu[5000][language, True], cpu[500][language, True], "among 500", 2
        )


def java_rows(servers: Servers, folder: pathlib.Path) -> Iterator[Row]:
    command, cpu = java_follower(), []
    for size in (500, 5000):

        def publish(mark: int, name: str = f"shop/default/app{size}") -> None:
            post("/v1/config/publish", {"namespace": name, "edit": {"set": [{"key": "v", "value": str(mark)}]}}).send(
                servers
            )

        native.publication(f"shop/default/app{size}", range(size)).send(servers)
        publish(0)
        with contextlib.ExitStack() as stack:
            program = Program(stack, [*command, servers.ports["spring-config"], f"app{size}", f"{folder}/java{size}"])
            sent, used = change_for_a_while(publish, [program.process.pid])
            cpu += used
            program.lag_us(sent)
    # The starter gets and stores all items with each release.
    yield Row("Java: a release of 5,000 items, with a file", cpu[1], cpu[0], "of 500", 12)


def agent_rows(servers: Servers) -> Iterator[Row]:
    with contextlib.ExitStack() as stack:
        agents, changers = [], []
        for size in (100, 5000):
            agent = stack.enter_context(contextlib.closing(Agent(servers.cli, servers.endpoints[:1])))
            service = fill(servers, f"watched{size}", size)
            agent.write(f"watch: [{service}]\n")
            agent.start()
            wait_until((agent.path / f"snapshots/default,{service}.snapshot").exists, PATIENCE_S, "the snapshot")
            agents.append(agent.process.pid)
            changers.append(changer_of(servers, service, size))
        _, (few, many) = change_for_a_while(lambda mark: [change(mark) for change in changers], agents)
        yield Row("the agent: a change among 5,000", many, few, "among 100", 2)


def rows(start: Start, _seconds: int, text: str) -> Iterator[Row]:
    with start() as servers, data_folder() as name:
        folder = pathlib.Path(name)
        for some in (pick_rows(servers), follow_rows(servers, folder), java_rows(servers, folder), agent_rows(servers)):
            yield from (row for row in some if text in row.name)
