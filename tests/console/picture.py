#!/usr/bin/python3 -B
"""Takes the README's picture: the console's overview during an incident."""

import argparse
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

import fleet
from browser import MEMBER_FLAGS, Console, chromium
from calls import Calls
from harness import Cluster, find_build_directory, find_server

SIZE = (1360, 900)


def start_incident(calls):
    fleet.fill(calls, instances=12_000, configs=120, leases=0)
    canary = {"rollout": {"steps": [{"selectors": [{"percent": 10}]}]}}
    for service, items, comment, rollout in (
        ("search-cache", {"cache-mib": "512"}, "Double the cache", {}),
        ("payments-api", {"timeout-ms": "200"}, "Shorter timeout", canary),
        ("checkout-api", {"pool-size": "40"}, "Larger connection pool", canary),
    ):
        calls.publish(f"commerce/production/{service}", items, author="deploy", comment=comment, **rollout)
    calls.post("/v1/config/abort-rollout", namespace="commerce/production/payments-api")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", type=pathlib.Path, help="the PNG file to write")
    file = parser.parse_args().file
    with Cluster(find_server(None), flags=MEMBER_FLAGS) as cluster, chromium() as driver:
        start_incident(Calls(cluster.endpoints[0]))
        console = Console(driver, cluster.endpoints[0], str(find_build_directory() / "cairn"))
        console.resize(SIZE)
        console.open("overview")
        console.expect("The cluster is healthy", "(4,700 of 5,000)", "Shorter timeout", "p99, slowest")
        file.write_bytes(driver.get_screenshot_as_png())


if __name__ == "__main__":
    main()
