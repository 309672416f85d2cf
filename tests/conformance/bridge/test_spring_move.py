"""Three stock Spring services call each other while they move. The servers and the bridge have their default times."""

import collections
import contextlib
import itertools
import pathlib
import threading

import pytest
import requests
from harness import Member, find_build_directory, find_server, wait_until
from harness.auth import AuthCluster
from harness.bridge import SPRING_ON_LOOPBACK, Move, old_registry, skip_without_real_registry
from harness.cluster import free_port
from harness.java import build_java, needs_maven

pytestmark = needs_maven

SECONDS = 300
SERVICES = ("cart", "stock", "mail")
EMPTY_LOOKUP = ("No instances available", "Service Instance cannot be null")


class Fleet:
    """Each service has one instance. A move starts a second one, and stops the first as the manual says."""

    def __init__(self, move, java):
        self.move, self.java = move, java
        self.current, self.started = {}, []
        self.outcomes, self.is_calling = collections.Counter(), threading.Event()

    def options_for(self, side):
        if self.move.protocol == "eureka":
            # Only the clients' own cache is short, so that the test need not wait for it.
            fetch = "--eureka.client.registry-fetch-interval-seconds=1"
            zone = f"--eureka.client.service-url.defaultZone={side.urls}"
            return ["--spring.cloud.consul.enabled=false", zone, fetch]
        # The last member plays the host's agent, and stays up.
        settings = {
            "host": "127.0.0.1",
            "port": side.endpoints[-1].rpartition(":")[2],
            "discovery.hostname": "127.0.0.1",
            "discovery.query-passing": "true",
            "discovery.health-check-interval": "1s",
        }
        return ["--eureka.client.enabled=false", *(f"--spring.cloud.consul.{k}={v}" for k, v in settings.items())]

    def start(self, service, side):
        port = free_port()
        name = f"{service}-{port}"
        options = [f"--name={name}", f"--spring.application.name={service}", f"--server.port={port}"]
        options += ["--spring.cloud.loadbalancer.cache.enabled=false", "--server.error.include-message=always"]
        command = [*self.java, "calls.Caller", *options, *SPRING_ON_LOOPBACK, *self.options_for(side)]
        program = Member(name, command, port, self.move.folder / f"{name}.log")
        program.side = side
        self.started.append(program)
        program.start()
        return program

    def call(self, caller, service):
        answer = requests.get(f"http://{caller.endpoint}/call/{service}", timeout=SECONDS)
        return answer.text if answer.ok else answer.json()["message"]

    def await_calls(self, callers, callees):
        for caller, callee in itertools.product(callers, callees):

            def reaches_it(caller=caller, callee=callee):
                return self.call(caller, callee.name.partition("-")[0]) == callee.name

            wait_until(reaches_it, SECONDS, f"{caller.name} to call {callee.name}", every=0.2)

    def await_all(self):
        self.await_calls(self.current.values(), self.current.values())

    def move_service(self, service, side):
        successor = self.start(service, side)
        others = [program for name, program in self.current.items() if name != service]
        self.await_calls([*others, successor], [*others, successor])
        former, self.current[service] = self.current[service], successor
        former.terminate()

    def keep_calling(self):
        while not self.is_calling.wait(0.05):
            for caller, service in itertools.product(list(self.current.values()), SERVICES):
                with contextlib.suppress(requests.RequestException, ValueError):  # The caller has just stopped.
                    text = self.call(caller, service)
                    is_empty = any(words in text for words in EMPTY_LOOKUP)
                    kind = f"empty: {caller.name} {service}" if is_empty else text.startswith(service)
                    self.outcomes[kind] += 1


@pytest.fixture(params=["consul", "eureka"])
def fleet(request, build_directory, tmp_path):
    skip_without_real_registry(request.param)
    java = build_java(pathlib.Path(__file__).parents[1] / "clients/spring_calls", build_directory)
    with (
        old_registry(request.param, tmp_path, has_cache=True) as old,
        AuthCluster(find_server(request.config.getoption("--server")), members=3) as cluster,
        Move(find_build_directory() / "cairn", request.param, old, cluster, tmp_path) as move,
    ):
        running = Fleet(move, java)
        yield running
        running.is_calling.set()
        for program in running.started:
            program.kill()


def test_no_lookup_is_empty_during_a_move_with_three_crashes(fleet):
    move = fleet.move
    fleet.current = {service: fleet.start(service, move.old) for service in SERVICES}
    fleet.await_all()
    # This shows that the test recognises an empty lookup.
    assert any(words in fleet.call(fleet.current["cart"], "nobody") for words in EMPTY_LOOKUP)
    bridge = move.start_bridge(settle="90s")
    calling = threading.Thread(target=fleet.keep_calling, daemon=True)
    calling.start()

    fleet.move_service("cart", move.new)
    bridge.kill()
    wait_until(move.findings, SECONDS, "doctor to miss the bridge", every=1)
    fleet.await_all()
    bridge = move.start_bridge(settle="90s")
    fleet.move_service("stock", move.new)

    move.cluster.lead_from(0)
    move.cluster.members[0].kill()
    fleet.move_service("cart", move.old)
    move.cluster.members[0].start()
    fleet.move_service("cart", move.new)
    fleet.move_service("mail", move.new)

    # Now only cairn has callers. While the old server is down or empty, its own callers fail without a bridge too.
    move.old.server.kill()
    bridge.await_log("cannot read (Consul|Eureka)")
    move.old.server.start()
    bridge.await_log("(Consul|Eureka) answers again")

    def has_moved():
        return {(one["state"], one["not_copied"]) for one in move.status()["services"]} == {("moved", 0)}

    wait_until(has_moved, SECONDS, "all services to count as moved", every=1)
    assert bridge.terminate() == 0
    wait_until(lambda: move.run("finish"), SECONDS, "the end of the move", every=1)
    fleet.await_all()
    fleet.is_calling.set()
    calling.join()
    print(fleet.outcomes)
    assert fleet.outcomes[True] > 100 and fleet.outcomes.keys() <= {True, False}
