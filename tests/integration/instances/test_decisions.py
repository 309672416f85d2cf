"""Each decision of an operator, on an instance of every way in, read through every way out.

The program then registers again, and afterwards stops in good order and starts again.
"""

import contextlib
import dataclasses
import json
import signal

import pytest
import ways_in
import ways_out
from harness import wait_until
from harness import zookeeper as zk
from harness.agent import Agent
from harness.cluster import free_port
from harness.consul import ConsulApi
from harness.eureka import Eureka
from instance_rows import PORT

SECONDS = 60
WAYS = ("grpc", "http", "consul", "eureka", "curator", "agent")


@dataclasses.dataclass(frozen=True)
class Decision:
    name: str
    kind: str  # of InstanceDecision
    outlasts_repetition: tuple
    outlasts_restart: tuple


# A repetition by the native API or the agent is a new run. Curator's repetition changes nothing.
UNCHANGED = ("consul", "eureka", "curator")
DECISIONS = [
    Decision("state", "KIND_STATE", WAYS, WAYS),
    Decision("maintenance", "KIND_MAINTENANCE", WAYS, tuple(way for way in WAYS if way != "consul")),
    Decision("host", "KIND_HOST_MAINTENANCE", WAYS, WAYS),
    Decision("hostcheck", "", WAYS, WAYS),
    Decision("drain", "KIND_DRAIN", UNCHANGED, ()),
    Decision("weight", "KIND_EDIT", UNCHANGED, ()),
    Decision("override", "KIND_DRAIN", UNCHANGED, ()),
]
# The mirror of ZooKeeper's nodes takes an edit back.
CASES = [(one, way) for one in DECISIONS for way in WAYS if (one.name, way) != ("weight", "curator")]


def place_of(decision, way):
    service = f"{decision.name}-{way}"
    return ways_in.Place(service, f"{service}-1", f"127.{DECISIONS.index(decision) + 1}.{WAYS.index(way)}.1", PORT)


class Program:
    """Registers the subject through one API. Its host is its address."""

    def __init__(self, cluster, cli, way, place, stack):
        self.way, self.place, self.registry = way, place, cluster.root.Registry
        self.consul, self.eureka = ConsulApi(cluster.endpoints[0], source=place.address), Eureka(cluster.members[0])
        if way == "agent":
            self.agent = Agent(cli, cluster.endpoints)
            stack.callback(self.agent.close)
            services = ways_in.AgentFile()
            # The service's address is not that of its host.
            services.register(dataclasses.replace(place, address=place.address + "0"), {})
            consul = {"listen": f"127.0.0.1:{free_port()}", "address": place.address}
            self.agent.write(f"services: {json.dumps(services.services)}\nconsul: {json.dumps(consul)}\n")
        elif way == "curator":
            self.session = stack.enter_context(cluster.session())
            self.api = ways_in.Curator(self.session)
        else:
            apis = {"grpc": ways_in.Grpc, "http": ways_in.Http, "consul": ways_in.Consul, "eureka": ways_in.EurekaApi}
            self.api = apis[way](cluster)
            if way == "consul":
                self.api.api = self.consul
        self.node = f"/services/{place.service}/{place.id}"

    def find(self):
        instances = self.registry.Discover(service=self.place.service).instances
        return ways_out.only(one for one in instances if one.ports[0].number == PORT)

    def name(self):
        return {"service": self.place.service, "id": self.find().id}

    def start(self):
        self.agent.start() if self.way == "agent" else self.api.register(self.place, {})
        wait_until(self.find, SECONDS, "the registration")

    def repeat(self):
        before = self.find().generation
        if self.way == "curator":
            self.session.do(zk.set_data(self.node, self.session.do(zk.get(self.node))[0]))
        elif self.way == "agent":
            self.agent.stop(signal.SIGKILL)
            self.agent.start()
            wait_until(lambda: self.find().generation > before, SECONDS, "the new run")
        else:
            self.start()

    def stop(self):
        if self.way == "agent":
            assert self.agent.stop() == 0
        elif self.way == "curator":
            self.session.do(zk.delete(self.node))
        elif self.way == "consul":
            self.consul.put(f"agent/service/deregister/{self.place.id}")
        elif self.way == "eureka":
            assert self.eureka.status("DELETE", f"apps/{self.place.service}/{self.place.id}") == 200
        else:
            self.registry.Deregister(instances=[self.name()])
        wait_until(lambda: not self.find(), SECONDS, "the removal")

    def decide(self, decision, is_on):
        enable = f"enable={str(is_on).lower()}"
        if decision.name == "state":
            self.registry.SetStatus(instance=self.name(), **({"state": "INSTANCE_STATE_CRITICAL"} if is_on else {}))
        elif decision.name == "maintenance":
            self.consul.put(f"agent/service/maintenance/{self.place.id}?{enable}")
        elif decision.name == "host":
            self.consul.put(f"agent/maintenance?{enable}")
        elif decision.name == "hostcheck":
            self.consul.put("agent/check/register", {"Name": "disk", "TTL": "1h"})
            self.consul.put(f"agent/check/{'fail' if is_on else 'pass'}/disk")
        elif decision.name == "drain":
            self.registry.Drain(instance=self.name(), cancel=not is_on)
        elif decision.name == "weight":
            self.registry.Edit(instance=self.name(), weight=0 if is_on else 1)
        else:
            path = f"apps/{self.place.service}/{self.find().id}/status?value={'OUT_OF_SERVICE' if is_on else 'UP'}"
            assert self.eureka.status("PUT", path) == 200


@pytest.fixture(scope="module")
def readers(every_api, cli):
    services = [place_of(*case).service for case in CASES]
    for service in services:
        ways_in.Grpc(every_api).register(ways_in.Place(service, "sibling", "127.0.0.2", ways_out.OTHER_PORT), {})
    renderer = Agent(cli, every_api.endpoints)
    with contextlib.closing(renderer):
        template, target = renderer.path / "template", renderer.path / "target"
        template.write_text("".join(map(ways_out.RenderedFile.template_of, services)))
        files = [{"template": str(template), "target": str(target), "debounce": "20ms"}]
        renderer.write(f"watch: {json.dumps([{'service': one} for one in services])}\nfiles: {json.dumps(files)}\n")
        renderer.start()
        wait_until(target.exists, SECONDS, f"the rendered file\n{renderer.log()}")
        of_members = (ways_out.Grpc, ways_out.Http, ways_out.Consul, ways_out.EurekaApi, ways_out.Dns, ways_out.Xds)
        yield [*(way(every_api) for way in of_members), ways_out.RenderedFile(target)]


@pytest.mark.parametrize(("decision", "way"), CASES, ids=lambda value: getattr(value, "name", value))
def test_a_decision_lasts_as_the_manual_says(every_api, cli, readers, decision, way):
    def expect(is_out, when):
        instance = program.find()
        kinds = [each.Kind.Name(each.kind) for each in instance.decisions]
        assert kinds == ([decision.kind] if is_out and decision.kind else []), when
        assert readers[0].read("default", instance.service)["gets_calls"] != is_out, when
        for reader in readers[1:]:
            wait_until(
                lambda reader=reader: reader.read("default", instance.service)["gets_calls"] != is_out,
                SECONDS,
                f"{type(reader).__name__} {when}",
            )

    with contextlib.ExitStack() as stack:
        program = Program(every_api, cli, way, place_of(decision, way), stack)
        program.start()
        program.decide(decision, True)
        expect(True, "after the decision")
        program.repeat()
        expect(way in decision.outlasts_repetition, "after a repeated registration")
        program.decide(decision, True)
        program.stop()
        program.start()
        expect(way in decision.outlasts_restart, "after a restart")
        program.decide(decision, True)
        program.decide(decision, False)
        expect(False, "after its end")
