"""Registers an instance, watches its service and follows a configuration, with the package in client/python.

    python3 service.py MEMBER[,MEMBER…] SERVICE ID ADDRESS:PORT [TENANT/ENVIRONMENT/APPLICATION]

Ctrl-C or SIGTERM deregisters the instance and ends the program.
"""

import contextlib
import logging
import signal
import sys

import cairn

LEVELS = ("debug", "info", "warn", "error")


def apply(config: cairn.Config) -> None:
    level = config.get("level", "info")
    if level not in LEVELS:
        raise ValueError(f"level {level} is none of {', '.join(LEVELS)}")
    pairs = (f"{key}={'(secret)' if key in config.secret_keys else config[key]}" for key in config)
    logging.info("applied release %d: %s", config.release, " ".join(pairs))


def show_changes(service: cairn.Service) -> None:
    known: set[cairn.Instance] = set()
    for instances in service:
        for instance in known.difference(instances):
            logging.info("gone: %s", instance.id)
        for instance in set(instances) - known:
            logging.info("there: %s at %s", instance.id, instance.target())
        known = set(instances)


def main(members: str, service: str, instance_id: str, target: str, namespace: str = "") -> None:
    address, _, port = target.rpartition(":")
    me = cairn.Instance(service, instance_id, address, [cairn.Port(int(port), protocol="http")], ttl_s=6)
    with cairn.Client(members) as client, client.register(me), contextlib.suppress(KeyboardInterrupt):
        logging.info("registered %s", me.id)
        for instance in client.discover(service):
            logging.info("discovered %s at %s", instance.id, instance.target())
        if namespace:
            client.follow_config(namespace, apply, client_id=me.id)
        show_changes(client.watch(service))
    logging.info("deregistered %s", me.id)


if __name__ == "__main__":
    if len(sys.argv) not in (5, 6):
        sys.exit(__doc__)
    logging.basicConfig(format="%(message)s", level=logging.INFO, stream=sys.stdout)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    main(*sys.argv[1:])
