"""Runs the commands of test_alike.py with the Python library. drivers.py describes them."""

import contextlib
import datetime
import json
import logging
import sys

import cairn

OPTIONS = json.loads(sys.argv[1])
SECOND = datetime.timedelta(seconds=1)


def apply(config):
    if "reject" in config:
        raise ValueError(f"bad value {config['reject']!r}")
    return cairn.NeedsRestart(config["restart"]) if "restart" in config else None


class Driver:
    def __init__(self, stack):
        self.stack = stack
        self.client = self.connect()

    def connect(self):
        return self.stack.enter_context(cairn.Client(timeout=OPTIONS["seconds"], client_name=OPTIONS["name"]))

    def register(self, service, key, check_port=0):
        checks = [cairn.Check("open", "tcp", port=check_port, interval_s=1, failing_after=1)] if check_port else []
        self.registration = self.client.register(cairn.Instance(service, key, "127.0.0.1", checks=checks, ttl_s=3))

    def registered(self):
        return self.registration.registered

    def drain(self):
        self.registration.drain("leaving")

    def watch(self, service, cached=False):
        file = f"{OPTIONS['cache']}.list" if cached else None
        self.service = self.client.watch(service, selector=cairn.Selector(only_healthy=False), cache_file=file)

    def watch_with_new_client(self, service):
        self.connect().watch(service)

    def crowd(self, service, key, count, ttl, return_within=300):
        self.lists = []
        for number in range(count):
            client = self.stack.enter_context(cairn.Client(timeout=OPTIONS["seconds"], return_within=return_within))
            client.register(cairn.Instance(service, f"{key}-{number}", "127.0.0.1", ttl_s=ttl))
            self.lists.append(client.watch(service))

    def crowd_lists(self):
        fewest = min(len(each.instances) for each in self.lists)
        return {"fewest": fewest, "stale": sum(each.stale for each in self.lists)}

    def instances(self):
        return {"ids": [each.id for each in self.service.instances], "stale": self.service.stale}

    def pick(self, zone, avoid=()):
        return [self.service.pick(avoid, from_zone=zone).id for _ in range(4000)]

    def follow(self, namespace):
        self.follower = self.client.follow_config(namespace, apply, client_id="python", cache_file=OPTIONS["cache"])

    def set_health(self, key):
        self.follower.set_unhealthy(key) if key else self.follower.set_healthy()

    def mark_failed(self):
        self.client.close(failed=True)

    def config(self):
        config = self.follower.current
        printed = f"{config} {config.items()} {config.values()} {self.follower} {self.client}"
        secrets = sorted(config.secret_keys)
        return {"values": dict(config), "stale": self.follower.stale, "secrets": secrets, "printed": printed}

    def get(self, kind, key):
        config = self.follower.current
        return {
            "int": lambda: config.get_int(key, 7),
            "float": lambda: config.get_float(key, 7),
            "bool": lambda: config.get_bool(key, True),
            "seconds": lambda: config.get_duration(key, 7 * SECOND) / SECOND,
            "json": lambda: config.get_json(key, 7),
        }[kind]()


logging.basicConfig(level=logging.INFO)
with contextlib.ExitStack() as clients:
    driver = Driver(clients)
    for line in sys.stdin:
        command = json.loads(line)
        try:
            answer = {"value": getattr(driver, command.pop("do"))(**command)}
        except (cairn.Error, ValueError) as error:
            answer = {"error": str(error)}
        print(json.dumps(answer), flush=True)
