"""Follows a service with the Python library. benchmarks/width_rows/libraries.py describes its arguments and lines."""

import sys
import threading
import time

import cairn

PICKS = 30_000


def print_marks(service: cairn.Service) -> None:
    for instances in service:
        print(instances[0].metadata["v"], flush=True)


def nanoseconds_of_pick(service: cairn.Service, kind: str) -> float:
    zone = "" if kind == "plain" else "z1"
    avoid = [service.instances[1].id, service.instances[4].id] if kind == "avoid" else []
    service.pick(avoid, from_zone=zone)
    began = time.perf_counter_ns()
    for _ in range(PICKS):
        service.pick(avoid, from_zone=zone)
    return (time.perf_counter_ns() - began) / PICKS


def main(endpoint: str, name: str, cache: str) -> None:
    with cairn.Client([endpoint]) as client:
        service = client.watch(name, cache_file=cache or None)
        threading.Thread(target=print_marks, args=[service]).start()
        for line in sys.stdin:
            print(nanoseconds_of_pick(service, line.split()[0]), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
