"""The instances and clients of one Eureka system: registrations, heartbeats, fetches and replacements."""

import asyncio
import dataclasses
import gzip
import itertools
import json
import math
import re
import time
from collections.abc import Callable, Coroutine

from .connections import Connections

INSTANCES_PER_APPLICATION = 20
REGISTRATIONS_AT_ONCE = 16
# Until its measurement, a system gets one delta fetch in this many, because its deltas still list every instance.
WARM_UP_FETCH_DIVISOR = 5
DIRTY_TIMESTAMP = 1_700_000_000_000
# Eureka's response cache hides a registration for 30 s. One that stays hidden for this long is lost.
LOST_SECONDS = 90
# A change stays in the delta for this long.
DELTA_SECONDS = 180


@dataclasses.dataclass(frozen=True)
class Load:
    instances: int
    clients: int
    interval: float  # seconds between an instance's heartbeats, and between a client's fetches
    churn: float  # replaced instances a second
    connections: int  # to each member, at most
    full_fetches: bool


@dataclasses.dataclass(frozen=True)
class Instance:
    application: str
    address: str

    @property
    def id(self) -> str:
        return f"{self.address}:{self.application}:8080"

    @property
    def path(self) -> str:
        return f"apps/{self.application.upper()}/{self.id}"

    def registration(self) -> bytes:
        """The fields that Spring Cloud Netflix sends."""
        url = f"http://{self.address}:8080/"
        instance = {
            "instanceId": self.id,
            "app": self.application.upper(),
            "hostName": self.address,
            "ipAddr": self.address,
            "status": "UP",
            "overriddenStatus": "UNKNOWN",
            "port": {"$": 8080, "@enabled": "true"},
            "securePort": {"$": 443, "@enabled": "false"},
            "countryId": 1,
            "dataCenterInfo": {"@class": "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo", "name": "MyOwn"},
            "leaseInfo": {"renewalIntervalInSecs": 30, "durationInSecs": 90},
            "metadata": {"management.port": "8080"},
            "homePageUrl": url,
            "statusPageUrl": url + "actuator/info",
            "healthCheckUrl": url + "actuator/health",
            "vipAddress": self.application,
            "secureVipAddress": self.application,
            "isCoordinatingDiscoveryServer": "false",
            "lastUpdatedTimestamp": str(DIRTY_TIMESTAMP),
            "lastDirtyTimestamp": str(DIRTY_TIMESTAMP),
        }
        return json.dumps({"instance": instance}).encode()


@dataclasses.dataclass
class Window:
    """What the fleet sees during a measurement. Times are in seconds."""

    calls: int = 0
    delays: list[float] = dataclasses.field(default_factory=list)  # from a registration to the deltas of all members
    lateness: list[float] = dataclasses.field(default_factory=list)  # from a call's planned start to its real start
    deltas: dict[int, bytes] = dataclasses.field(default_factory=dict)  # each member's latest delta, compressed


class Fleet:
    """Spreads its calls evenly over time and over the members. A failed call ends the task group."""

    def __init__(self, load: Load, ports: list[int], tasks: asyncio.TaskGroup) -> None:
        self.window: Window | None = None
        self.warming_up = True
        self._load = load
        self._members = [Connections(port, load.connections) for port in ports]
        self._tasks = tasks
        self._instances: dict[int, Instance] = {}  # by slot; a replacement takes the slot of its predecessor
        self._registered_at = math.inf
        self._numbers = itertools.count()
        # By quoted id: the start of the registration, and the members whose deltas have not shown the instance yet.
        self._hidden: dict[bytes, tuple[float, set[int]]] = {}
        self._running: set[asyncio.Task[None]] = set()
        self._schedules: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        """Registers all instances. The load then runs until `stop`."""
        load = self._load
        self._repeat(load.instances / load.interval, self._heartbeat)

        async def register(slots: range) -> None:
            for slot in slots:
                await self._register(slot, self._new_instance(slot))

        last = load.instances - 1
        step = REGISTRATIONS_AT_ONCE
        await asyncio.gather(*(register(range(first, last, step)) for first in range(step)))
        await register(range(last, load.instances))
        self._registered_at = time.monotonic()
        self._repeat(load.clients / load.interval, self._fetch_delta)
        self._repeat(load.churn, self._replace)

    async def stop(self) -> None:
        for schedule in self._schedules:
            schedule.cancel()
        await asyncio.gather(*self._running)
        for member in self._members:
            member.close()

    async def deltas_list_first_registrations(self) -> bool:
        # Eureka's cached delta may not show them yet, so their absence means nothing before this time.
        if time.monotonic() < self._registered_at + DELTA_SECONDS:
            return True
        newest = f'"{self._instances[self._load.instances - 1].id}"'.encode()
        for member in range(len(self._members)):
            if newest in gzip.decompress(await self._call(member, "GET", "apps/delta")):
                return True
        return False

    async def open_window(self) -> Window:
        """Starts a measurement, without the registrations that a delta already shows or has dropped."""
        recent = time.monotonic() - LOST_SECONDS
        self._hidden = {name: entry for name, entry in self._hidden.items() if entry[0] > recent}
        for member in range(len(self._members)):
            self._take_shown(member, await self._call(member, "GET", "apps/delta"))
        self.window = Window()
        return self.window

    def close_window(self) -> None:
        """Ends the measurement, and checks by the last deltas' hash codes that no instance has expired."""
        assert self.window
        for delta in self.window.deltas.values():
            code = json.loads(gzip.decompress(delta))["applications"]["apps__hashcode"]
            if not (up := re.fullmatch(r"UP_(\d+)_", code)) or int(up[1]) < self._load.instances:
                raise RuntimeError(f"the hash code is {code}, but {self._load.instances} instances are up")
        self.window = None

    def _repeat(self, per_second: float, action: Callable[[int], Coroutine[None, None, None]]) -> None:
        """Starts each action on time, also if earlier ones still wait for their answers."""

        async def schedule() -> None:
            began = time.monotonic()
            for turn in itertools.count():
                due = began + turn / per_second
                await asyncio.sleep(due - time.monotonic())
                if self.window:
                    self.window.lateness.append(time.monotonic() - due)
                task = self._tasks.create_task(action(turn))
                self._running.add(task)
                task.add_done_callback(self._running.discard)

        self._schedules.append(self._tasks.create_task(schedule()))

    async def _call(
        self, caller: int, method: str, path: str, body: bytes = b"", excused: Callable[[], bool] = lambda: False
    ) -> bytes:
        """A caller is a slot or the client with the same number. It always calls the same member."""
        member = self._members[caller % len(self._members)]
        status, answer = await member.call(caller // len(self._members), method, path, body)
        if status not in (200, 204) and not (status == 404 and excused()):
            raise RuntimeError(f"{method} {path} on port {member.port} got {status}: {answer[:300]!r}")
        if self.window:
            self.window.calls += 1
        return answer

    def _new_instance(self, slot: int) -> Instance:
        address = ".".join(map(str, next(self._numbers).to_bytes(3, "big")))
        return Instance(f"service-{slot // INSTANCES_PER_APPLICATION}", f"10.{address}")

    async def _register(self, slot: int, instance: Instance) -> None:
        await self._call(slot, "POST", f"apps/{instance.application.upper()}", instance.registration())
        self._instances[slot] = instance

    async def _heartbeat(self, turn: int) -> None:
        slot = turn % self._load.instances
        if instance := self._instances.get(slot):
            path = f"{instance.path}?status=UP&lastDirtyTimestamp={DIRTY_TIMESTAMP}"
            await self._call(slot, "PUT", path, excused=lambda: self._instances[slot] is not instance)

    async def _replace(self, turn: int) -> None:
        # The last slot keeps its instance for `deltas_list_first_registrations`. The stride visits many applications.
        slot = turn * (INSTANCES_PER_APPLICATION + 3) % (self._load.instances - 1)
        new = self._new_instance(slot)
        self._hidden[f'"{new.id}"'.encode()] = (time.monotonic(), set(range(len(self._members))))
        await self._call(slot, "POST", f"apps/{new.application.upper()}", new.registration())
        old, self._instances[slot] = self._instances[slot], new
        await self._call(slot, "DELETE", old.path)
        if self._load.full_fetches:
            await self._call(slot, "GET", "apps/")

    async def _fetch_delta(self, turn: int) -> None:
        window = self.window
        if self.warming_up and turn % WARM_UP_FETCH_DIVISOR:
            return
        client = turn % self._load.clients
        member = client % len(self._members)
        delta = await self._call(client, "GET", "apps/delta")
        now = time.monotonic()
        if window is None:
            return
        # Most answers repeat the previous one, and a comparison costs far less than decompression.
        if delta != window.deltas.get(member):
            window.deltas[member] = delta
            window.delays += [now - began for began in self._take_shown(member, delta)]
        for name, (began, _) in self._hidden.items():
            if now - began > LOST_SECONDS:
                raise RuntimeError(f"no delta has shown {name.decode()} for {LOST_SECONDS} s")

    def _take_shown(self, member: int, delta: bytes) -> list[float]:
        """Returns the start of each registration that this member is the last to show."""
        text = gzip.decompress(delta)
        shown = []
        for name, (began, members) in list(self._hidden.items()):
            if member in members and name in text:
                members.remove(member)
                if not members:
                    del self._hidden[name]
                    shown.append(began)
        return shown
