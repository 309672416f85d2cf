"""Controls `cairn-load fleet-*`, whose hosts run the instances and check their lists."""

import json
import subprocess
import time
from collections.abc import Callable
from typing import Self

from comparison.cluster import Cluster

Report = dict[str, float]
POLL_SECONDS = 0.5


class Generator:
    def __init__(self, cluster: Cluster, instances: int, watchers: int, ttl: int, *flags: str) -> None:
        command = cluster.client().command(f"fleet-{cluster.system}", keys=instances, watchers=watchers, ttl=ttl)
        self._process = subprocess.Popen([*command, *flags], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self._began = time.monotonic()
        self.timeline: list[tuple[float, int, int]] = []  # seconds, live instances, listed instances
        self.on_poll: Callable[[], None] = lambda: None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self._process:
            self._process.kill()

    def now(self) -> float:
        return round(time.monotonic() - self._began, 1)

    def tell(self, command: str) -> None:
        print(command, file=self._process.stdin, flush=True)

    def report(self) -> Report:
        assert self._process.stdout is not None
        self.tell("report")
        line = self._process.stdout.readline()
        if not line:
            raise RuntimeError(f"the generator has ended with status {self._process.wait()}")
        report: Report = json.loads(line)
        self.timeline.append((self.now(), int(report["live"]), int(report["listed"])))
        self.on_poll()
        return report

    def wait(self, seconds: float, until: Callable[[Report], object] = lambda _: False) -> Report:
        """Returns the last report, also if the condition has not come true."""
        deadline = time.monotonic() + seconds
        while not until(report := self.report()) and time.monotonic() < deadline:
            time.sleep(min(POLL_SECONDS, seconds / 10))
        return report
