"""The load of HTTP checks that the members run."""

import time
from typing import Any

from comparison.health_pages import HealthPages

from .load import PATIENCE, Registry


def register_checked(registry: Registry, pages: HealthPages, service: str, count: int, interval_ms: int) -> None:
    """Returns when each check has run once."""
    wanted = pages.served()[0] + count
    for first in range(0, count, 500):
        batch = [registry.instance(service, number) for number in range(first, min(first + 500, count))]
        for number, instance in enumerate(batch, first):
            instance.ttl_s, instance.address = 0, f"127.2.{number // 250}.{1 + number % 250}"
            instance.ports[0].number = pages.port
            instance.checks.add(id="http", interval_ms=interval_ms, timeout_ms=1000).http.path = "/health"
        answer = registry.clients[0].Registry.Register(registry.api.RegisterRequest(instances=batch), timeout=PATIENCE)
        assert all(result.code == 0 for result in answer.results), answer
    deadline = time.monotonic() + PATIENCE
    while pages.served()[0] < wanted:
        assert time.monotonic() < deadline, "the checks have not run"
        time.sleep(0.1)


def measure_checks(registry: Registry, pages: HealthPages, rate: int, seconds: float) -> dict[str, Any]:
    """Checks `rate` instances each second. Returns a point of the fit. A later call replaces the instances."""
    register_checked(registry, pages, "checked", rate, 1000)
    registry.run([], min(seconds, 1))  # The first results are still being stored.
    began, (runs, size) = time.monotonic(), pages.served()
    needed, _ = registry.run([], seconds)
    took, (runs_after, size_after) = time.monotonic() - began, pages.served()
    # `ss` does not see connections that have ended.
    needed["network_bytes"] += (size_after - size) / took
    return {"load": "checks", "amounts": {"check_runs": (runs_after - runs) / took}, **needed}
