"""The programs of client/examples, made as their README says, against three members, one of which is killed half-way."""

import json
import pathlib
import shutil
import signal
import subprocess
import threading
import urllib.request

import pytest
from harness import Cluster, build_go, despite_elections, find_server, prometheus
from harness.api import SOURCE_ROOT, Api, Client
from harness.node import install_library as install_node_library
from harness.waiting import wait_until

EXAMPLES = SOURCE_ROOT / "client" / "examples"
PROTO = "proto/cairn/v1/registry.proto"
PROTOS = [PROTO, "proto/cairn/v1/config.proto"]
NAMESPACE = "acme/test/web"
WAIT_SECONDS = 30
STATE_PASSING = 2


# --- Making the programs ---


def run(command, **options):
    done = subprocess.run(command, capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command[0]} failed; is the network reachable?\n{done.stdout}{done.stderr}"
    return done.stdout


def make_python(_directory):
    library = SOURCE_ROOT / "client" / "python" / "src"
    return ["env", f"PYTHONPATH={library}", "/usr/bin/python3", EXAMPLES / "python" / "service.py"]


def make_node(directory):
    install_node_library(directory)
    shutil.copy(EXAMPLES / "node" / "service.js", directory)
    return ["node", directory / "service.js"]


def make_go(directory):
    build_go(EXAMPLES / "go", directory / "service")
    return [directory / "service"]


MAKERS = {"python": make_python, "node": make_node, "go": make_go}


@pytest.fixture(params=MAKERS, scope="module")
def program(request, build_directory):
    directory = pathlib.Path(build_directory) / f"example-{request.param}"
    directory.mkdir(exist_ok=True)
    return MAKERS[request.param](directory)


# --- Running them ---


class Running:
    """A program under way, with the lines that it has printed."""

    def __init__(self, command):
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.lines = []
        self._printed = threading.Condition()
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            with self._printed:
                self.lines.append(line.rstrip("\n"))
                self._printed.notify_all()
        with self._printed:
            self.lines.append("(it has ended)")
            self._printed.notify_all()

    def wait_for(self, begin):
        """Until it has printed a line that begins so."""
        with self._printed:
            found = self._printed.wait_for(
                lambda: self._has(begin) or self._has("(it has ended)"), timeout=WAIT_SECONDS
            )
            assert found and self._has(begin), f"no line {begin!r} in\n" + "\n".join(self.lines)

    def _has(self, begin):
        return any(line.startswith(begin) for line in self.lines)

    def end(self):
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(WAIT_SECONDS)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self._reader.join()
        self.process.stdout.close()


def test_it_registers_follows_and_outlives_its_member(request, program):
    api = Api(PROTO)
    with Cluster(find_server(request.config.getoption("--server"))) as cluster, Client(
        api, cluster.members[2].endpoint
    ) as client:
        registry = client.Registry

        def register(instance_id, port):
            instance = api.Instance(service="web", id=instance_id, address="10.0.0.9", ports=[api.Port(number=port)])
            request = api.RegisterRequest(instances=[instance])
            assert despite_elections(lambda: registry.Register(request, timeout=10)).results[0].code == 0

        def deregister(instance_id):
            name = api.InstanceId(service="web", id=instance_id)
            assert not registry.Deregister(api.DeregisterRequest(instances=[name])).not_found

        def instances():
            return {one.id: one for one in registry.Discover(api.DiscoverRequest(service="web")).instances}

        register("before", 1)
        endpoints = [member.endpoint for member in cluster.members[:2]]  # The test itself needs the third member.
        with Running([*program, ",".join(endpoints), "web", "me", "10.0.0.7:8080"]) as running:
            running.wait_for("registered me")
            running.wait_for("discovered before at 10.0.0.9:1")
            running.wait_for("there: me at 10.0.0.7:8080")
            register("during", 2)
            running.wait_for("there: during at 10.0.0.9:2")
            me = instances()["me"]
            assert (me.state, me.ttl_s, me.ports[0].number) == (STATE_PASSING, 6, 8080)

            lost = member_in_use(cluster)
            lost.kill()
            running.wait_for(f"{lost.endpoint} does not answer")
            register("after", 3)
            running.wait_for("there: after at 10.0.0.9:3")
            deregister("before")
            running.wait_for("gone: before")

            # Three heartbeats are a whole TTL: it lives by those that it sends to another member.
            others = [member for member in cluster.members if member is not lost]
            beats = cluster_heartbeats(others)
            wait_until(lambda: cluster_heartbeats(others) >= beats + 3, WAIT_SECONDS, "heartbeats elsewhere")
            after = instances()["me"]
            assert (after.generation, after.state, after.mod_revision) == (
                me.generation, STATE_PASSING, me.mod_revision,
            ), "it has never been critical, nor registered again"  # fmt: skip

            # Its record is lost behind its back: it registers again.
            deregister("me")
            running.wait_for("gone: me")
            wait_until(lambda: "me" in instances(), WAIT_SECONDS, "a new registration")
            assert instances()["me"].generation > me.generation

            assert running.end() == 0, running.lines
            running.wait_for("deregistered me")
            assert "me" not in instances()


def member_in_use(cluster):
    """Returns the member that serves the program's watch. The program has chosen it at random."""

    def serves(member):
        with urllib.request.urlopen(f"http://{member.endpoint}/v1/registry/subscribers", timeout=30) as answer:
            listed = json.load(answer)
        return any(each["memberId"] == listed["header"]["memberId"] for each in listed["subscribers"])

    return wait_until(lambda: next(filter(serves, cluster.members), None), WAIT_SECONDS, "the program's watch")


def cluster_heartbeats(members):
    """How many heartbeats these members were sent."""
    total = 0
    for member in members:
        with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=30) as answer:
            total += sum(prometheus.parse(answer.read().decode())["cairn_registry_heartbeats_total"].values())
    return total


def test_it_runs_on_a_configuration_and_acknowledges_it(request, program):
    api = Api(PROTOS[1])
    with Cluster(find_server(request.config.getoption("--server"))) as cluster, Client(
        api, cluster.members[2].endpoint
    ) as client:
        config = client.Config

        def publish(**items):
            edit = api.ConfigEdit(set=[api.ConfigItem(key=key, value=value) for key, value in items.items()])
            request = api.PublishRequest(namespace=NAMESPACE, edit=edit)
            # A repeat after a lost answer finds the release unchanged, and makes no second one.
            return despite_elections(lambda: config.Publish(request, timeout=10)).release.number

        def said():
            """Of which release the program has said what, and why, as the cluster counts it."""
            request = api.ListConfigClientsRequest(namespace=NAMESPACE)
            clients = config.ListConfigClients(request, timeout=10).clients
            return [(c.client_id, c.release, c.state, c.reason) for c in clients if c.state]

        applied, rejected = 1, 2  # ConfigClientState
        assert publish(level="info", port="80") == 1
        endpoints = [member.endpoint for member in cluster.members[:2]]  # The test itself needs the third member.
        with Running([*program, ",".join(endpoints), "web", "me", "10.0.0.7:8080", NAMESPACE]) as running:
            running.wait_for("applied release 1: level=info port=80")
            wait_until(lambda: said() == [("me", 1, applied, "")], WAIT_SECONDS, "the report")
            publish(level="loud")
            running.wait_for("rejected release 2: level loud is none of debug, info, warn, error")
            wait_until(lambda: said() == [("me", 2, rejected, "level loud is none of debug, info, warn, error")],
                       WAIT_SECONDS, "the rejection")  # fmt: skip

            lost = member_in_use(cluster)
            lost.kill()
            running.wait_for(f"{lost.endpoint} does not answer")
            # Where it watches now, what it said before is said again.
            wait_until(lambda: [each[:3] for each in said()] == [("me", 2, rejected)], WAIT_SECONDS, "the rejection, again")
            publish(level="debug")
            running.wait_for("applied release 3: level=debug port=80")
            wait_until(lambda: said() == [("me", 3, applied, "")], WAIT_SECONDS, "the report elsewhere")
            assert running.end() == 0, running.lines
            running.wait_for("deregistered me")
            assert sum(line.startswith("rejected release 2") for line in running.lines) == 1
