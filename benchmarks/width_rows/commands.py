"""Everyday commands. A figure is the command's own CPU, its peak of memory in KiB, or its wall time."""

import dataclasses
import json
import pathlib
import resource
import subprocess
import tempfile
import time
from collections.abc import Iterator

from . import native
from .suite import Row, Start, data_folder
from .timing import Servers, load, post


@dataclasses.dataclass(frozen=True)
class Cost:
    cpu_us: float
    wall_us: float
    peak_kib: float


def cost_of(servers: Servers, *words: str, runs: int = 1) -> Cost:
    """Returns the run with the least CPU. A direct child of Python would count Python's memory as its own."""
    costs = []
    for _ in range(runs):
        with tempfile.NamedTemporaryFile("r") as report:
            command = [servers.cli, "--endpoints", servers.endpoints[0], "--timeout", "60s", *words]
            before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
            subprocess.run(["time", "-f%M", f"-o{report.name}", *command], stdout=subprocess.DEVNULL, check=True)
            wall, after = time.monotonic() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
            cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
            costs.append(Cost(cpu * 1e6, wall * 1e6, float(report.read())))
    return min(costs, key=lambda cost: cost.cpu_us)


def write_folder(folder: pathlib.Path, namespaces: int) -> None:
    folder.mkdir()
    configs = {f"load{namespaces}/prod/s{number}": {"values": f"{number}.yaml"} for number in range(namespaces)}
    for number in range(namespaces):
        (folder / f"{number}.yaml").write_text("".join(f"item{item}: value of {number}\n" for item in range(20)))
    declared = {"version": 1, "name": "load", "scope": [f"load{namespaces}"], "configs": configs}
    (folder / "cairn.yaml").write_text(json.dumps(declared))


def costs_of_size(servers: Servers, folder: pathlib.Path, tens: int) -> dict[str, Cost]:
    load(servers, "fill", connections=6, outstanding=12, keys=10_000 * tens, key_bytes=32, value_bytes=64)
    native.register(servers, [native.instance(f"web{tens}", number) for number in range(5000 * tens)])
    for changed in ("old", "new"):
        lines = [f"setting{number}: {changed if number == 700 else number}\n" for number in range(2000 * tens)]
        edit = {"set": [{"key": "long.txt", "value": "".join(lines)}]}
        post("/v1/config/publish", {"namespace": f"shop/prod/long{tens}", "edit": edit}).send(servers)
    write_folder(folder / f"applied{tens}", 100 * tens)
    costs = {}
    for name, words in {"ls": ["ls", "--limit", "0"], "discover": ["service", "discover", f"web{tens}"]}.items():
        costs[name] = cost_of(servers, *words, runs=2)
        costs[f"{name} -o json"] = cost_of(servers, "-o", "json", *words, runs=2)
    costs["config diff"] = cost_of(servers, "config", "diff", f"shop/prod/long{tens}", "1", "2")
    costs["apply"] = cost_of(servers, "apply", f"{folder}/applied{tens}")
    costs["export"] = cost_of(servers, "export", f"{folder}/exported{tens}", "--scope", f"load{100 * tens}")
    return costs


def costs_of(start: Start) -> dict[int, dict[str, Cost]]:
    with start() as servers, data_folder() as folder:
        return {tens: costs_of_size(servers, pathlib.Path(folder), tens) for tens in (1, 10)}


def rows(start_baseline: Start, start: Start, _seconds: int, text: str) -> Iterator[Row]:
    ours, theirs, found = costs_of(start), costs_of(start_baseline), []
    for tens, own in ours.items():
        # The small size is mostly the start of the program, so it only must not get worse.
        memory_goal, time_goal = (1 / 3, 0.5) if tens == 10 else (1, 1)
        for command, things in (("ls", f"{10_000 * tens:,} keys"), ("discover", f"{5000 * tens:,} instances")):
            name = f"{command} -o json"
            found.append(Row(f"{name} of {things}", own[name].cpu_us, own[command].cpu_us, "as text", 2))
            peaks = own[name].peak_kib, theirs[tens][name].peak_kib
            found.append(Row(f"{name} of {things}, KiB", *peaks, "the baseline", memory_goal))
        for name in ("apply", "export"):
            walls = own[name].wall_us, theirs[tens][name].wall_us
            found.append(Row(f"{name} of {100 * tens:,} namespaces, wall time", *walls, "the baseline", time_goal))
    diffs = ours[10]["config diff"].cpu_us, ours[1]["config diff"].cpu_us
    found.append(Row("config diff of one line in 20,000", *diffs, "in 2,000", 3))
    return (row for row in found if text in row.name)
