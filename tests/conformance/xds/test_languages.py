"""gRPC's own xDS clients call services, with the bootstrap that `cairn xds bootstrap` prints."""

import concurrent.futures
import contextlib
import itertools
import json
import re
import subprocess
import threading

import pytest
from harness import Cluster, find_build_directory, wait_until
from harness.cluster import free_port
from harness.java import needs_maven
from harness.logins import client_of, own_settings
from harness.tls import TlsCluster, enable_auth
from harness.xds import Backend
from xds_clients import BUILDERS, PATIENCE, XdsClient

LANGUAGES = ["node", "go", pytest.param("java", marks=needs_maven), "cpp"]
FLAGS = ["--election-timeout=5000"]
# Clients give up on a missing resource after 15 s. A call with this deadline shows that they did not wait for that.
BELOW_RESOURCE_TIMEOUT = 14
# A share of this many random calls has a standard deviation of at most 0.018, so TOLERANCE is over five of them.
SAMPLE, TOLERANCE = 800, 0.1


class Service:
    """A service whose instances are the backends "a", "b" and "c"."""

    def __init__(self, name, cairn, backends):
        self.name, self.cairn, self.backends = name, cairn, backends

    def register(self, backend, **flags):
        options = [f"--{flag}={value}" for flag, value in flags.items()]
        address = f"127.0.0.1:{self.backends[backend].port}"
        self.cairn("service", "register", self.name, address, "--id", backend, *options)

    def change(self, command, *words):
        self.cairn("service", command, self.name, *words)

    def set(self, item, value, *options):
        self.cairn("config", "set", f"xds/default/{self.name}", item, value, *options)

    def split(self, shares):
        self.set("split", json.dumps(shares), "--format", "json")

    def serving_member(self):
        """Returns the status of the one member that has a client of this service."""
        (member,) = [each for each in self.cairn.json("xds", "status", self.name)["members"] if each["clients"]]
        return member


@pytest.fixture(scope="module", autouse=True)
def settings(tmp_path_factory):
    with own_settings(tmp_path_factory.mktemp("settings")):
        yield


@pytest.fixture(scope="module", params=LANGUAGES, ids="in-{}".format)
def language(request):
    return request.param


@pytest.fixture(scope="module")
def command(language, build_directory):
    return BUILDERS[language](build_directory)


@pytest.fixture(scope="module")
def backends():
    with contextlib.ExitStack() as stack:
        yield {name: stack.enter_context(Backend(name)) for name in "abc"}


def cairn_of(cluster):
    return client_of(find_build_directory() / "cairn", cluster)


def bootstrap_of(cluster, *options):
    return json.dumps(cairn_of(cluster).json("xds", "bootstrap", *options))


@pytest.fixture(scope="module")
def client(command, language, cluster, backends):
    """A client in zone north that has made its first call, so that no test waits for the program's start."""
    with XdsClient(command, bootstrap_of(cluster, "--zone", "north", "--id", language)) as running:
        first = Service(f"first-{language}", cairn_of(cluster), backends)
        first.register("a")
        wait_for_backends(running, first, "a")
        yield running


@pytest.fixture
def service(request, cluster, backends, client):
    """A new service. The test fails if a client has rejected anything."""
    name = re.sub(r"[\W_]+", "-", request.node.name).strip("-")
    made = Service(name, cairn_of(cluster), backends)
    yield made
    member = made.serving_member()
    assert [each["last_nack"] for each in member["clients"] if each["nacks"]] == []
    assert [each["invalid_settings"] for each in member["services"]] == [[]]


def wait_for_backends(client, service, names):
    """Waits until exactly these backends get calls."""

    def reaches():
        assert set(client.count(service.name, 48)) == set(names)
        return True

    wait_until(reaches, PATIENCE, f"calls to {names}")


def check_shares(client, service, shares):
    wait_for_backends(client, service, shares)
    counts = client.count(service.name, SAMPLE)
    assert {name: calls / SAMPLE for name, calls in counts.items()} == pytest.approx(shares, abs=TOLERANCE)


def test_an_unknown_service_fails_at_once_and_works_after_a_registration(client, service):
    answer = client.start(service.name, seconds=BELOW_RESOURCE_TIMEOUT).result()
    assert answer.code == "UNAVAILABLE", answer
    service.register("a")
    wait_for_backends(client, service, "a")


def test_a_name_can_have_a_namespace(client, cluster, backends, language):
    name = f"elsewhere-{language}"
    Service(name, cairn_of(cluster), backends).register("b", namespace="shop")
    wait_for_backends(client, Service(f"shop/{name}", cairn_of(cluster), backends), "b")


def test_calls_follow_health(client, service):
    service.register("a")
    service.register("b")
    wait_for_backends(client, service, "ab")
    service.change("status", "a", "critical")
    wait_for_backends(client, service, "b")
    service.change("status", "a", "--clear")
    wait_for_backends(client, service, "ab")


def test_a_drain_lets_a_running_call_finish(client, service, backends):
    drained = backends["a"]
    drained.holding.clear()
    drained.release.clear()
    service.register("a")
    wait_for_backends(client, service, "a")
    running = client.start(service.name, method="Hold")
    assert drained.holding.wait(PATIENCE)
    service.register("b")
    service.change("drain", "a")
    wait_for_backends(client, service, "b")
    assert not running.done()
    drained.release.set()
    assert running.result() == ("OK", "a")


def test_calls_follow_weights(client, service):
    service.register("a", weight=4)
    service.register("b", weight=1)
    check_shares(client, service, {"a": 0.8, "b": 0.2})


def test_worse_priorities_and_weight_0_wait_for_their_turn(client, service):
    service.register("a", priority=0)
    service.register("b", priority=7)
    service.register("c", weight=0)
    for name in "abc":
        wait_for_backends(client, service, name)
        service.change("drain", name)


def test_calls_stay_in_the_zone_while_it_has_instances(client, service):
    service.register("a", zone="north")
    service.register("b", zone="south")
    wait_for_backends(client, service, "a")
    service.change("status", "a", "critical")
    wait_for_backends(client, service, "b")
    service.change("status", "a", "--clear")
    wait_for_backends(client, service, "a")


@pytest.mark.parametrize(
    ("policy", "share"),
    [("smooth-weighted", 0.75), ("weighted-random", 0.75), ("least-request", 0.75), ("round-robin", 0.5)],
)
def test_a_policy_spreads_calls(client, service, policy, share):
    service.set("policy", policy)
    service.register("a", weight=3)
    service.register("b", weight=1)
    check_shares(client, service, {"a": share, "b": 1 - share})


@pytest.mark.parametrize("policy", ["ring-hash", "maglev"])
def test_a_hash_policy_keeps_a_key_on_one_instance(client, service, language, policy):
    service.set("policy", policy)
    for name in "abc":
        service.register(name)
    wait_for_backends(client, service, "abc")
    member = service.serving_member()
    # RING_HASH crashes Debian 12's gRPC, so that version gets round robin.
    hashes = not (language == "cpp" and any("C-core 29." in each["agent"] for each in member["clients"]))
    for key in ("ann", "bob", "eve"):
        answers = set(client.answers(service.name, [key] * 24))
        assert {answer.code for answer in answers} == {"OK"}
        assert (len(answers) == 1) == hashes, answers


def test_calls_follow_the_split(client, service):
    service.split({"1.4": 80, "1.5": 20})
    service.register("a", version="1.4")
    service.register("b", version="1.5")
    check_shares(client, service, {"a": 0.8, "b": 0.2})


def test_no_call_fails_while_the_split_changes_50_times(client, service):
    service.register("a", version="1")
    service.register("b", version="2")
    wait_for_backends(client, service, "ab")
    done = threading.Event()

    def load():
        while not done.is_set():
            client.count(service.name, 8)

    def reached(names):
        answers = client.answers(service.name, ["key"] * 16)
        failed.extend(answer for answer in answers if answer.code != "OK")
        return {answer.text for answer in answers} == set(names)

    failed = []
    # Version 3 has no instance, so its share goes to the others.
    steps = [({"1": 100}, "a"), ({"2": 100}, "b"), ({"1": 50, "2": 50}, "ab"), ({"2": 10, "3": 90}, "b")]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        loaded = pool.submit(load)
        try:
            for shares, names in itertools.islice(itertools.cycle(steps), 50):
                service.split(shares)
                wait_until(lambda names=names: reached(names), PATIENCE, f"the split {shares}")
        finally:
            done.set()
        loaded.result()
    assert failed == []


@pytest.mark.parametrize("language", ["go"], indirect=True, ids=["in-go"])
def test_a_client_logs_in_by_certificate(cluster, command, backends):
    with TlsCluster(cluster.program, members=1, api=cluster.api) as secured:
        enable_auth(secured.endpoints[0], secured.credentials())
        files = ["--cacert", secured.trusted, "--cert", secured.root.cert, "--key", secured.root.key]
        service = Service("web", cairn_of(secured).using(*files), backends)
        service.register("a")
        with XdsClient(command, bootstrap_of(secured, *files)) as client:
            wait_for_backends(client, service, "a")


def check_fail_over(members, command, bootstrap, backends):
    service = Service("web", cairn_of(members), backends)
    service.register("a")
    with XdsClient(command, bootstrap) as client:
        wait_for_backends(client, service, "a")
        used = service.serving_member()["name"]
        # The test does not wait for an election.
        names = [member.name for member in members.members]
        members.lead_from((names.index(used) + 1) % len(names))
        members.members[names.index(used)].kill()
        assert client.count("web", 16) == {"a": 16}
        service.register("b")
        wait_for_backends(client, service, "ab")


def test_updates_continue_after_the_member_is_killed(cluster, language, command, backends, tmp_path):
    """Node and C++ get a list of addresses. Go and Java get a name that only their own /etc/hosts knows."""
    with Cluster(cluster.program, flags=FLAGS, api=cluster.api, start=False) as members:
        options = []
        if language in ("go", "java"):
            command, options = name_all_members(members, command, tmp_path / "hosts")
        members.start()
        check_fail_over(members, command, bootstrap_of(members, *options), backends)


def name_all_members(members, command, hosts):
    """Lets the members share a port on addresses of their own. Returns the client's command and bootstrap options."""
    port, lines = free_port(), ["127.0.0.1 localhost"]
    for number, member in enumerate(members.members, 2):
        member.set_flags(listen_client_urls=f"{member.flag('listen-client-urls')},http://127.0.0.{number}:{port}")
        lines.append(f"127.0.0.{number} members.test")
    hosts.write_text("\n".join(lines) + "\n")
    script = 'mount --bind "$0" /etc/hosts && exec "$@"'
    wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, hosts]
    if subprocess.run([*wrapper, "true"], capture_output=True, check=False).returncode != 0:
        pytest.skip("this test needs a mount namespace")
    return [*wrapper, *command], ["--server", f"members.test:{port}"]
