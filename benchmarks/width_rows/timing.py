"""Times operations with load generators, in microseconds of all servers' CPU."""

import dataclasses
import json
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Callable, Mapping
from typing import Any

from harness import find_build_directory
from harness.consul import ConsulApi

# A read at rest has this many connections. A read after a write has one, so that the two take turns.
CONNECTIONS = 16
# wrk sends the requests in turn. COUNT in a path or a body becomes a number that never repeats, and TURN in a
# body one of 100 numbers.
_SCRIPT = """
local requests, sent, first = {%s}, 0, os.time() %% 100000 * 10000000
function request()
  local method, path, body, headers = unpack(requests[sent %% #requests + 1])
  local count = string.format("%%d", first + sent)
  sent = sent + 1
  body = body:gsub("COUNT", count):gsub("TURN", sent %% 100)
  return wrk.format(method, (path:gsub("COUNT", count)), headers, body ~= "" and body or nil)
end
"""


@dataclasses.dataclass
class Servers:
    ports: Mapping[str, str]  # the leader's endpoints, by API
    pids: list[int]
    endpoints: list[str] = dataclasses.field(default_factory=list)  # of all members, the leader's first
    seconds: int = 1  # for each figure
    cli: str = ""  # the command of the same build

    def cpu_us(self) -> float:
        tasks = [task for pid in self.pids for task in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
        return sum(int(task.read_text().split()[0]) for task in tasks) / 1e3

    def run(self, *command: str) -> tuple[float, str]:
        """Returns the servers' CPU time during the command, and its output."""
        before = self.cpu_us()
        printed = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
        return self.cpu_us() - before, printed


@dataclasses.dataclass(frozen=True)
class Request:
    path: str
    method: str = "GET"
    body: str = ""
    port: str = "client"
    headers: Mapping[str, str] = dataclasses.field(default_factory=dict)

    def send(self, servers: Servers) -> str:
        api = ConsulApi(servers.ports[self.port], headers=dict(self.headers))
        answer = api.ask(self.method, self.path, self.body or None, base="")
        if answer.status >= 300:
            raise RuntimeError(f"{self.method} {self.path} has failed: {answer.status} {answer.text}")
        return str(answer.text)

    def in_lua(self) -> str:
        headers = ", ".join(f'["{name}"] = "{value}"' for name, value in self.headers.items())
        return f'{{"{self.method}", [=[{self.path}]=], [=[{self.body}]=], {{{headers}}}}}'


def post(path: str, body: object) -> Request:
    return Request(path, "POST", json.dumps(body))


@dataclasses.dataclass(frozen=True)
class Case:
    name: str
    measure: Callable[[Servers], float]
    answer: Callable[[Servers], Any] = lambda _: None  # what cairn and its peer must agree on
    goal: float = 0.5  # the highest ratio that is good enough


def wrk(servers: Servers, requests: list[Request], connections: int, seconds: int = 0) -> float:
    """Returns the CPU time of all the requests together."""
    seconds = seconds or servers.seconds
    with tempfile.NamedTemporaryFile("w", suffix=".lua") as script:
        print(_SCRIPT % ", ".join(request.in_lua() for request in requests), file=script, flush=True)
        options = ["-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=60s", "-s", script.name]
        used, printed = servers.run("wrk", *options, f"http://{servers.ports[requests[-1].port]}")
    if "Non-2xx" in printed:
        raise RuntimeError(f"{requests[-1].path} has failed:\n{printed}")
    rounds = int(re.findall(r"(\d+) requests in", printed)[0]) // len(requests)
    # The last requests are cut off, so a few slow ones would count too much.
    if rounds >= 10 * connections:
        return used / rounds
    return wrk(servers, requests, 1, seconds if connections > 1 else 2 * seconds)


def alone(name: str, request: Request, connections: int = CONNECTIONS, goal: float = 0.5) -> Case:
    return Case(name, lambda servers: wrk(servers, [request], connections), goal=goal)


def read(name: str, request: Request, write: Request, essence: Callable[[str], Any], goal: float = 0.5) -> list[Case]:
    """Returns a read at rest, and the read together with a write before it."""
    at_rest = dataclasses.replace(alone(name, request, goal=goal), answer=lambda one: essence(request.send(one)))
    return [at_rest, Case(f"{name}, after a write", lambda servers: wrk(servers, [write, request], 1), goal=goal)]


def grpc(name: str, method: str, message: bytes) -> Case:
    def measure(servers: Servers) -> float:
        with tempfile.NamedTemporaryFile() as body:
            body.write(b"\0" + len(message).to_bytes(4, "big") + message)
            body.flush()
            options = ["-c4", "-m4", f"-D{servers.seconds}", "-d", body.name, "-Hcontent-type: application/grpc"]
            used, printed = servers.run(
                "h2load", *options, "-Hte: trailers", f"http://{servers.ports['client']}{method}"
            )
        calls, data = (int(re.findall(pattern, printed)[0]) for pattern in (r"(\d+) succeeded", r"(\d+)\) data"))
        # A failed call has status 200 too, but no message.
        if data < 5 * calls or calls == 0:
            raise RuntimeError(f"{method} has failed:\n{printed}")
        return used / calls

    return Case(name, measure)


def load(servers: Servers, workload: str, **options: object) -> dict[str, float]:
    """Runs cairn-load, for protocols and changing messages that no other generator has."""
    options = {"endpoints": ",".join(servers.endpoints), "seconds": servers.seconds, **options}
    flags = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
    program = str(find_build_directory() / "cairn-load")
    result: dict[str, float] = json.loads(servers.run(program, workload, *flags, "--pids", *map(str, servers.pids))[1])
    return result


def loaded(name: str, workload: str, goal: float = 0.5, **options: object) -> Case:
    return Case(name, lambda servers: load(servers, workload, **options)["server_cpu_us"], goal=goal)
