"""A cluster whose members have the registry's HTTP doors open, each on ports of its own."""

import dataclasses

import pytest
from harness import Cluster, find_server
from harness.cluster import free_port


@dataclasses.dataclass
class Doors:
    registry: int
    consul: int


@pytest.fixture(scope="module")
def doors():
    """The ports of each member."""
    used = []
    while len(used) < 6:
        used.append(free_port(used))
    return [Doors(*used[i : i + 2]) for i in (0, 2, 4)]


@pytest.fixture(scope="module")
def cluster(request, doors):
    # These clients do not make requests again when a busy machine brings about an election.
    program = find_server(request.config.getoption("--server"))
    with Cluster(program, flags=["--election-timeout=5000"], start=False) as running:
        for member, ports in zip(running.members, doors):
            member.command += [
                f"--listen-registry-urls=http://127.0.0.1:{ports.registry}",
                f"--listen-consul-urls=http://127.0.0.1:{ports.consul}",
            ]
        running.start()
        yield running
