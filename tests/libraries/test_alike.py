"""The scenarios that the Python, Go and Node libraries all pass. client/README.md has the table of behaviour.

Python runs with the newest grpcio of PyPI.
"""

import collections
import contextlib
import json
import random
import re
import signal
import subprocess

import logins
import pytest
from drivers import NAMES, PATIENCE, Drivers
from harness import wait_until
from harness.api import SOURCE_ROOT
from harness.auth import OK, AuthCluster, grant, outcome, password_of, revoke, secured
from harness.cluster import free_port
from harness.expiring_login import KINDS, expiring_login
from harness.issuer import Issuer, Key
from harness.logins import Cairn
from harness.secret_keys import new_key, write_keys
from harness.slow import SlowDisks, ThinLink
from harness.time_limit import untimed
from harness.tls import TlsCluster
from harness.waiting import despite_elections
from projects import (
    ENVIRONMENT,
    GO_FLAGS,
    HERE,
    go_project,
    make_repository,
    make_venv,
    node_project,
    pip,
    readme_blocks,
    run,
)

PASSING, CRITICAL = 2, 4
SILENT, APPLIED, REJECTED = range(3)
ALL = dict.fromkeys(NAMES, True)


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    return make_repository(
        tmp_path_factory.mktemp("git"), "client/python", "client/go", "client/node", "package.json", "proto"
    )


@pytest.fixture(scope="module")
def python(tmp_path_factory, repository):
    interpreter = make_venv(tmp_path_factory.mktemp("venv"))
    pip(interpreter, "install", "--no-compile", f"git+file://{repository}#subdirectory=client/python")
    return interpreter


@pytest.fixture(scope="module")
def commands(python):
    return {
        "go": [go_project() / "bin/scenarios"],
        "node": ["node", node_project().directory / "out/scenarios.mjs"],
        "python": [python, "-I", HERE / "python/scenarios.py"],
    }


@pytest.fixture
def start(commands, tmp_path):
    with contextlib.ExitStack() as stack:

        def start_drivers(cluster, seconds=PATIENCE, name="", **variables):
            variables = {"CAIRN_ENDPOINTS": ",".join(cluster.endpoints), **{k: str(v) for k, v in variables.items()}}
            drivers = Drivers(commands, tmp_path, variables, seconds, name)
            stack.callback(drivers.kill)
            return drivers

        yield start_drivers


@pytest.fixture(scope="module")
def shared_three(server):
    with AuthCluster(server, members=3) as cluster:
        yield cluster


@pytest.fixture
def three(shared_three):
    """Three members without logins. Those that an earlier test has killed run again."""
    shared_three.start()
    return shared_three


@pytest.fixture(scope="module")
def one(server):
    with AuthCluster(server) as cluster:
        yield cluster


def publish(caller, namespace, items, secret=False):
    edit = {
        "set": [{"key": key, "value": value, **({"secret": True} if secret else {})} for key, value in items.items()]
    }
    despite_elections(lambda: caller.Config.Publish(namespace=namespace, edit=edit))


def register(caller, service, key, **fields):
    instance = {"service": service, "id": key, "address": "127.0.0.1", **fields}
    despite_elections(lambda: caller.Registry.Register(instances=[instance]))


def instances_of(caller, service):
    return {each.id: each for each in despite_elections(lambda: caller.Registry.Discover(service=service)).instances}


def subscribers_of(caller, service):
    return despite_elections(lambda: caller.Registry.Subscribers(service=service)).subscribers


def test_a_second_program_with_the_same_id_is_logged_once(one, start):
    drivers = start(one)
    drivers("register", service="twice", key="LIBRARY")

    def take_all_ids():
        instances = instances_of(one.caller(), "twice")
        for key in NAMES:
            if instances[key].address == "127.0.0.1":
                register(one.caller(), "twice", key, address="127.0.0.2", ttl_s=60)
        return min(each.generation for each in instances.values())

    text = "at 127.0.0.1 and 127.0.0.2, so callers see only one of them"
    wait_until(lambda: take_all_ids() and all(text in log for log in drivers.logs().values()), PATIENCE, "the warnings")
    last = one.caller().Registry.Discover(service="twice").header.revision
    wait_until(lambda: take_all_ids() > last + 2 * len(NAMES), PATIENCE, "more registrations")
    assert {name: log.count(text) for name, log in drivers.logs().items()} == dict.fromkeys(NAMES, 1)


# --- Outages ---


def test_a_registration_outlasts_an_outage_that_logs_one_line_for_each_member(three, start):
    for member in three.members:
        member.kill()
    drivers = start(three, seconds=2)
    drivers("register", service="early", key="LIBRARY")
    assert not any(drivers("registered").values())
    # This call fails only after many more attempts.
    assert all("error" in answer for answer in drivers.ask("watch", service="early").values())
    for library, log in drivers.logs().items():
        lines = [line for line in log.splitlines() if "--trace-warnings" not in line]
        assert len(lines) == 3, library
        assert all(f"{endpoint} does not answer" in log for endpoint in three.endpoints)

    three.start()
    wait_until(lambda: drivers("registered") == ALL, PATIENCE, "the registrations", every=0.1)
    assert tuple(instances_of(three.caller(), "early")) == NAMES


def test_a_service_starts_with_one_member_and_knows_that_its_data_may_be_stale(three, start):
    name = "acme/prod/alone"
    publish(three.caller(), name, {"level": "info"})
    register(three.caller(), "alone", "a")
    instances_of(three.caller(), "alone")
    for member in three.members[1:]:
        member.kill()
    status = three.caller().Maintenance.Status
    wait_until(lambda: not status().leader, PATIENCE, "the loss of the leader")
    drivers = start(three)
    drivers("watch", service="alone")
    drivers("follow", namespace=name)
    drivers.expect("instances", patience=0, ids=["a"], stale=True)
    drivers.expect("config", patience=0, values={"level": "info"}, stale=True)

    three.start()
    drivers.expect("instances", stale=False)
    drivers.expect("config", stale=False)


def test_clients_start_with_a_random_member(three, start):
    drivers = start(three, name="spread")
    for _ in range(20):
        drivers("watch_with_new_client", service="LIBRARY")

    def members_in_use():
        return [len({each.member_id for each in subscribers_of(three.caller(), library)}) for library in NAMES]

    wait_until(lambda: min(members_in_use()) > 1, PATIENCE, "each library's watches at several members", every=0.1)


def connections_to(cluster, process):
    """Returns the local addresses."""
    ports = " or ".join(f"dport = :{endpoint.rpartition(':')[2]}" for endpoint in cluster.endpoints)
    lines = run(["ss", "-Htnp", "state", "established", f"( {ports} )"]).splitlines()
    return [line.split()[2] for line in lines if f"pid={process.pid}," in line]


@pytest.fixture
def patient_three(server):
    """An election would move clients away from their first member before a test has counted them there."""
    with AuthCluster(server, members=3, flags=["--election-timeout=5000"]) as cluster:
        yield cluster


def test_each_client_has_one_connection_and_returns_to_its_member_after_a_rolling_restart(patient_three, start):
    three, each = patient_three, 15
    drivers = start(three)
    drivers("crowd", service="crowd", key="LIBRARY", count=each, ttl=PATIENCE, return_within=3)

    def spread():
        return collections.Counter(watch.member_id for watch in subscribers_of(three.caller(), "crowd"))

    def have_one_connection_each():
        found = {library: len(connections_to(three, process)) for library, process in drivers.processes.items()}
        assert found == dict.fromkeys(NAMES, each)
        return True

    # The list of subscribers leaves out a member that stalls.
    before = wait_until(lambda: (found := spread()).total() == 3 * each and found, PATIENCE, "all watches", every=0.2)
    assert len(before) == 3
    assert have_one_connection_each()
    for member in three.members:
        member.terminate()
        three.start()
    wait_until(lambda: spread() == before, PATIENCE, "the return of all watches", every=0.2)
    wait_until(have_one_connection_each, PATIENCE, "one connection each", every=0.2)
    drivers.expect("crowd_lists", fewest=3 * each, stale=0)


def test_clients_keep_their_connections_while_all_members_are_slow(server, start):
    """New connections would add handshakes to the members' load."""
    with AuthCluster(server, members=3, flags=["--election-timeout=10000"], start=False) as cluster:
        disks = SlowDisks(cluster)
        cluster.start()
        drivers = start(cluster, seconds=4)
        drivers("watch", service="slow")
        before = {library: set(connections_to(cluster, process)) for library, process in drivers.processes.items()}
        disks.delay(cluster.members)
        drivers("register", service="slow", key="LIBRARY")
        drivers.expect_log("does not answer")
        for library, process in drivers.processes.items():
            assert before[library] & set(connections_to(cluster, process)), library
        disks.heal()
        drivers.expect("instances", ids=list(NAMES), stale=False)


def test_a_watch_leaves_a_frozen_member(three, start):
    """A quiet watch makes no calls, so only the pings can notice. Without its option, grpcio waits for a minute."""
    frozen = three.members[0]
    three.lead_from(0)
    # Each client moves on from the members that are killed, so all of them end up with the first member.
    drivers = start(three)
    drivers("watch", service="frozen")
    for member in three.members[1:]:
        member.kill()
        wait_until(lambda: len(subscribers_of(three.caller(), "frozen")) == 3, PATIENCE, "the moves", every=0.1)
        three.start()
    three.lead_from(1)
    frozen.pause()
    try:
        register(three.caller(1), "frozen", "a")
        drivers.expect("instances", patience=50, ids=["a"], stale=False)
    finally:
        frozen.resume()


# --- Connections and rights ---


def test_a_handshake_may_take_longer_than_one_attempt(one, start):
    """Each of three members gets a third of the timeout."""
    port = int(one.endpoints[0].rpartition(":")[2])
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(ThinLink(port, hold=2)) for _ in range(3)]
        drivers = start(one, seconds=4, CAIRN_ENDPOINTS=",".join(f"127.0.0.1:{link.port}" for link in links))
        drivers("register", service="patient", key="LIBRARY")
        wait_until(lambda: drivers("registered") == ALL, PATIENCE, "the registrations", every=0.1)


def test_a_proxy_does_not_catch_loopback(one, start, cli):
    proxy = dict.fromkeys(["http_proxy", "https_proxy", "HTTPS_PROXY", "grpc_proxy"], f"http://127.0.0.1:{free_port()}")
    proxy |= dict.fromkeys(["no_proxy", "NO_PROXY", "no_grpc_proxy"], "")
    start(one, **proxy)("watch", service="proxied")
    run([cli, f"--endpoints={one.endpoints[0]}", f"--timeout={PATIENCE}s", "service", "list"], proxy)


@pytest.mark.parametrize(
    ("host", "no_proxy", "is_direct"),
    [
        ("10.0.0.1", "other, 10.0.0.0/8", True),
        ("10.0.0.1", "10.*", True),
        ("10.0.0.1", "a *", True),
        ("[fd00::1]", "fd00::/8", True),
        ("m1.corp.test", "a;*.Corp.test:9", True),
        ("10.0.0.1", "10.1.0.0/16,10.0.0.1:8,1.*,10.*.8.*,10.0.0.1/x", False),
        ("m1.corp.test", "orp.test,10.0.0.0/8", False),
    ],
)
def test_no_proxy_as_people_write_it(commands, cli, tmp_path, host, no_proxy, is_direct):
    """Each program has a network of its own, in which only the proxy's address can refuse a connection."""
    alone = [
        "unshare",
        "--map-root-user",
        "--net",
        "sh",
        "-c",
        'PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"',
        "-",
    ]
    variables = {"CAIRN_ENDPOINTS": f"{host}:9", "no_proxy": "unrelated", "NO_PROXY": no_proxy}
    variables |= dict.fromkeys(["https_proxy", "HTTPS_PROXY"], "http://ann:sesame@127.0.0.1:3128/")
    drivers = Drivers({name: [*alone, *line] for name, line in commands.items()}, tmp_path, variables, 2, "")
    try:
        drivers.ask("watch", service="web")
        drivers.expect_log(f"{host}:9")
    finally:
        drivers.kill()
    line = [*alone, cli, "--timeout=2s", "get", "a"]
    error = subprocess.run(line, env=ENVIRONMENT | variables, capture_output=True, text=True, check=False).stderr
    for text in [*drivers.logs().values(), error]:
        assert "sesame" not in text
        assert "3128" not in text if is_direct else "through the proxy 127.0.0.1:3128" in text


def test_a_missing_client_certificate_is_called_that(server, start):
    with TlsCluster(server, members=1) as cluster:
        drivers = start(cluster, seconds=4, CAIRN_CACERT=cluster.trusted)
        drivers("register", service="web", key="LIBRARY")
        drivers.expect_log("needs a client certificate: set CAIRN_CERT and CAIRN_KEY")


def test_watches_follow_three_rotations_of_a_jwt(server, cli, start, tmp_path):
    """A restart makes each watch log in again. The command line stands for the C++ library."""
    file, printed = tmp_path / "token", tmp_path / "printed"
    with secured(server) as cluster, Issuer(tmp_path) as issuer, printed.open("w") as output:
        cluster.user("web")
        grant(cluster.root, "web", "service read", "default", "web")
        issuer.trust(cluster.root, "web")
        file.write_text(issuer.token())
        drivers = start(cluster, CAIRN_TOKEN_FILE=file)
        drivers("watch", service="web")
        watch = [cli, "--endpoints", cluster.endpoints[0], "--token-file", file, "service", "watch", "web"]
        with subprocess.Popen(watch, stdout=output) as command, contextlib.ExitStack() as stack:
            stack.callback(command.kill)
            ids = []
            for name in ("first", "second", "third"):
                old, issuer.keys = cluster.caller(0, file.read_text()), [Key(name)]
                file.write_text(issuer.token())
                issuer.trust(cluster.root, key_set=issuer.key_set().encode())
                cluster.members[0].kill()
                cluster.start()
                assert outcome(old.Access.WhoAmI) != OK
                ids.append(name)
                register(cluster.root, "web", name)
                drivers.expect("instances", ids=ids, stale=False)
                wait_until(lambda: ids[-1] in printed.read_text(), PATIENCE, "the command's watch", every=0.1)


@pytest.mark.parametrize("kind", KINDS)
def test_watches_miss_nothing_when_a_renewed_login_expires(server, cli, start, tmp_path, kind):
    """The command line stands for the C++ library."""
    name, printed = "acme/prod/shop", tmp_path / "printed"
    with expiring_login(server, tmp_path, kind) as login, printed.open("w") as output, contextlib.ExitStack() as stack:

        def change(number):
            login.root.KV.Put(key=b"key", value=f"change-{number}".encode())
            register(login.root, "web", f"{number:05}")
            publish(login.root, name, {str(number): "set"})

        def await_changes(count):
            drivers.expect("instances", ids=[f"{each:05}" for each in range(count)], stale=False)
            drivers.expect("config", values={str(each): "set" for each in range(count)}, stale=False)
            wait_until(lambda: f"change-{count - 1}" in printed.read_text(), PATIENCE, "the command's watch", every=0.1)
            assert re.findall(r"change-(\d+)", printed.read_text()) == [str(each) for each in range(count)]

        change(0)
        drivers = start(login.cluster, **login.variables)
        drivers("watch", service="web")
        drivers("follow", namespace=name)
        watch = [cli, "--endpoints", login.cluster.endpoints[0], "watch", "key", "--rev=1"]
        command = stack.enter_context(subprocess.Popen(watch, stdout=output, env=ENVIRONMENT | login.variables))
        stack.callback(command.kill)
        await_changes(1)
        for number in login.expiry():
            change(number)
        await_changes(number + 1)


def test_a_renewed_jwt_gets_the_next_secret(server, start, tmp_path):
    """The token files are as Windows saves them."""
    file, name, keys = tmp_path / "token", "acme/prod/renewed", write_keys(tmp_path / "keys", new_key())
    with secured(server, flags=[f"--secret-key-file={keys}"]) as cluster, Issuer(tmp_path) as issuer:
        issuer.trust(cluster.root, "root")
        publish(cluster.root, name, {"password": "first"}, secret=True)
        short = cluster.caller(0, issuer.token(seconds=20))
        file.write_text(short.token + "\n", "utf-16")
        drivers = start(cluster, CAIRN_TOKEN_FILE=file)
        drivers("follow", namespace=name)
        drivers.expect("config", values={"password": "first"})
        file.write_text(issuer.token() + "\n", "utf-8-sig")
        wait_until(lambda: outcome(short.Access.WhoAmI) != OK, PATIENCE, "the token's end", every=0.3)
        publish(cluster.root, name, {"password": "second"}, secret=True)
        drivers.expect("config", values={"password": "second"})


def test_watches_resume_when_a_revoked_right_is_granted_again(guarded, start):
    name, root = "acme/prod/again", guarded.root
    login = logins.add_service(guarded, "again", "password")
    rights = [("service write", "default", "again"), ("config read", name)]
    publish(root, name, {"level": "1"})
    drivers = start(guarded, CAIRN_USER=f"{login['user']}:{login['password']}")
    drivers("watch", service="again")
    drivers("follow", namespace=name)

    def states():
        return [each.state for each in root.Config.ListConfigClients(namespace=name).clients]

    # A report that is still under way would be refused too, and would rightly log a line of its own.
    wait_until(lambda: states() == [APPLIED] * 3, PATIENCE, "the first reports")
    for right in rights:
        revoke(root, "again", *right)
    drivers.expect_log("needs config read")
    drivers.expect_log("needs service read")
    publish(root, name, {"level": "2"})
    register(root, "again", "a")
    drivers.expect("config", values={"level": "1"}, stale=True)
    for right in rights:
        grant(root, "again", *right)
    drivers.expect("config", values={"level": "2"}, stale=False)
    drivers.expect("instances", ids=["a"], stale=False)
    assert [log.count("needs config read") for log in drivers.logs().values()] == [1, 1, 1]


# --- Services ---


def test_members_run_the_checks_of_a_registration(one, start):
    start(one)("register", service="checked", key="LIBRARY", check_port=free_port())

    def states():
        return [status.state for each in instances_of(one.caller(), "checked").values() for status in each.check_status]

    wait_until(lambda: states() == [CRITICAL] * 3, PATIENCE, "three failed checks", every=0.1)


def test_a_drain_outlasts_a_new_registration_and_closing_deregisters(one, start):
    caller, drivers = one.caller(), start(one)

    def drained():
        return {key: each.draining and each.note == "leaving" for key, each in instances_of(caller, "drained").items()}

    drivers("register", service="drained", key="LIBRARY")
    assert drivers("registered") == ALL
    drivers("drain")
    assert drained() == ALL
    caller.Registry.Deregister(instances=[{"service": "drained", "id": key} for key in NAMES])
    wait_until(lambda: drained() == ALL, PATIENCE, "the new registrations", every=0.1)
    drivers.close()
    assert not drained()


def test_picks_follow_zone_and_weight(one, start):
    caller, drivers = one.caller(), start(one)
    for key, zone, weight in (("heavy", "north", 3), ("light", "north", 1), ("south", "south", 4)):
        register(caller, "picked", key, zone=zone, weight=weight)
    drivers("watch", service="picked")

    def expect(zone, **counts):
        for library, picks in drivers("pick", zone=zone).items():
            assert collections.Counter(picks) == pytest.approx(counts, abs=250), library  # eight standard deviations

    expect("", heavy=1500, light=500, south=2000)
    expect("north", heavy=3000, light=1000)
    expect("nowhere", heavy=1500, light=500, south=2000)
    # A quarter of the zone's weight is left, and it carries 1.4 times its usual load.
    caller.Registry.Drain(instance={"service": "picked", "id": "heavy"})
    register(caller, "picked", "z", state="INSTANCE_STATE_CRITICAL")
    drivers.expect("instances", ids=["heavy", "light", "south", "z"])
    expect("north", light=1400, south=2600)


def shares_of(instances, zone, avoid):
    """The rule of the manual, written for clarity."""
    usable = [each for each in instances if each["state"] == PASSING and each["id"] not in avoid]
    best = min((not each["weight"], each["priority"]) for each in usable)
    usable = [each for each in usable if (not each["weight"], each["priority"]) == best]
    inside = [each for each in usable if zone and each["zone"] == zone]
    sides = [(usable, 1)]
    if 0 < len(inside) < len(usable):
        whole = sum(each["weight"] for each in instances if (each["zone"], each["priority"]) == (zone, best[1]))
        stays = min(1, 1.4 * sum(each["weight"] for each in inside) / whole) if whole else 1
        sides = [(inside, stays), ([each for each in usable if each not in inside], 1 - stays)]
    return {
        each["id"]: share * (each["weight"] or 1) / sum(one["weight"] or 1 for one in side)
        for side, share in sides
        for each in side
        if share
    }


@pytest.mark.parametrize("seed", range(2))
def test_picks_follow_the_rule_while_a_random_service_changes(one, start, seed):
    chance, service, drivers, instances = random.Random(seed), f"random-{seed}", start(one), {}
    drivers("watch", service=service)
    for step in range(8):
        for key in chance.sample(sorted(instances), min(len(instances), 3)):
            one.caller().Registry.Deregister(instances=[{"service": service, "id": instances.pop(key)["id"]}])
        # The last one is new and healthy, so the ids show that a library has all changes.
        for key in [*chance.sample("abcdefghijkl", 4), f"f{step}"]:
            fields = {"zone": chance.choice(["", "x", "y"]), "weight": chance.choice([0, 2, 2, 4, 30])}
            fields |= {"priority": chance.choice([0, 0, 0, 1]), "state": chance.choice([PASSING, PASSING, CRITICAL])}
            fields["state"] = PASSING if len(key) > 1 else fields["state"]
            register(one.caller(), service, key, **fields)
            instances[key] = {"id": key, **fields}
        drivers.expect("instances", ids=sorted(instances))
        for zone in ("", "x", "y"):
            avoid = chance.choices([*sorted(instances.keys() - {f"f{step}"}), "unknown"], k=chance.choice([0, 2, 9]))
            wanted = {key: 4000 * share for key, share in shares_of(instances.values(), zone, avoid).items()}
            for library, picks in drivers("pick", zone=zone, avoid=avoid).items():
                assert set(picks) <= set(wanted), (library, instances, zone, avoid)
                counts = {key: picks.count(key) for key in wanted}
                assert counts == pytest.approx(wanted, abs=250), (library, instances, zone, avoid)
                if library != "go" and not zone:
                    assert counts == pytest.approx(wanted, abs=5), f"{library} takes turns"


def test_a_canary_leaves_no_instance_of_a_large_service_idle(one, start):
    instances = [{"service": "even", "id": f"i{n}", "address": "10.0.0.1", "weight": 100} for n in range(358)]
    one.caller().Registry.Register(instances=instances)
    register(one.caller(), "even", "canary", weight=1)
    drivers = start(one)
    drivers("watch", service="even")
    for library, picks in drivers("pick", zone="").items():
        if library != "go":  # Go picks at random.
            assert {picks.count(each["id"]) for each in instances} <= set(range(8, 15)), library


@pytest.mark.parametrize("ending", ["close", "kill"])
def test_a_cache_file_has_a_whole_list_and_after_a_close_the_last_one(server, start, tmp_path, ending):
    def change(*numbers):
        instances = [{"service": "large", "id": f"i{number:04}", "address": "10.0.0.1"} for number in numbers]
        cluster.caller().Registry.Register(instances=instances)

    with AuthCluster(server) as cluster:
        for first in range(0, 2000, 500):
            change(*range(first, first + 500))
        drivers = start(cluster)
        drivers("watch", service="large", cached=True)
        files = ["node.cache.list", "python.cache.list", "go.cache/service-*"]
        wait_until(lambda: all(any(tmp_path.glob(name)) for name in files), PATIENCE, "the first files")
        for number in range(2000, 2020):
            change(number)
        ids = [f"i{number:04}" for number in range(2020)]
        drivers.expect("instances", ids=ids)
        getattr(drivers, ending)()
        cluster.members[0].kill()
        drivers = start(cluster, seconds=1)
        drivers.ask("watch", service="large", cached=True)
        for library, found in drivers("instances").items():
            assert found["ids"] == (ids if ending == "close" else ids[: max(2000, len(found["ids"]))]), library


def test_a_release_is_in_the_cache_file_before_it_is_reported(one, commands, tmp_path):
    slow_syncs = ["strace", "-Df", "--seccomp-bpf", "-o/dev/null", "-etrace=fsync", "-einject=fsync:delay_enter=500000"]
    slowed = {library: [*slow_syncs, *command] for library, command in commands.items()}
    drivers = Drivers(slowed, tmp_path, {"CAIRN_ENDPOINTS": ",".join(one.endpoints)}, PATIENCE, "")
    files = {"go": "go.cache/config-*", "node": "node.cache", "python": "python.cache"}

    def have_reported(release):
        clients = one.caller().Config.ListConfigClients(namespace="acme/prod/stored").clients
        done = [each.client_id for each in clients if (each.release, each.state) == (release, APPLIED)]
        for library in done:
            assert f"value-{release}".encode() in next(tmp_path.glob(files[library])).read_bytes(), library
        return len(done) == len(NAMES)

    try:
        publish(one.caller(), "acme/prod/stored", {"key": "value-1"})
        drivers("follow", namespace="acme/prod/stored")
        publish(one.caller(), "acme/prod/stored", {"key": "value-2"})
        wait_until(lambda: have_reported(2), PATIENCE, "the reports", every=0.02)
    finally:
        drivers.kill()


@pytest.mark.parametrize(("name", "shown"), [("", "shop"), ("given", "given")])
def test_the_client_name_defaults_to_the_registered_service(one, start, name, shown):
    drivers = start(one, name=name)
    drivers("register", service="shop", key="LIBRARY")
    drivers("watch", service=f"used-by-{shown}")
    drivers("follow", namespace=f"acme/prod/{shown}")
    assert [each.client_name for each in subscribers_of(one.caller(), f"used-by-{shown}")] == [shown] * 3
    clients = one.caller().Config.ListConfigClients(namespace=f"acme/prod/{shown}").clients
    assert [each.client_name for each in clients] == [shown] * 3


# --- Configurations ---

VALUES = {
    "int": ({"42": 42, " -7\n": -7, "+010": 10}, ["4.0", "1_000", "0x10", "", "1e3"]),
    "float": ({"1.5": 1.5, "-2": -2, "1e3": 1000, ".5": 0.5}, ["nan", "inf", "1e999", "1,5", "0x1p2", ""]),
    "bool": ({"true": True, "Yes": True, "ON": True, "1": True, "False": False, "no": False, "0": False}, ["y", ""]),
    "seconds": ({"250ms": 0.25, "1m30s": 90, "1.5h": 5400, "2d": 172800}, ["30", "-1s", "1 s", "1w", ""]),
    "json": ({'{"a": [1, true]}': {"a": [1, True]}, '"text"': "text"}, ["{a: 1}", "", "NaN"]),
}


def test_typed_getters_read_the_same_forms(one, start):
    texts = {text for good, bad in VALUES.values() for text in (*good, *bad)}
    keys = {text: f"key-{number}" for number, text in enumerate(sorted(texts))}
    publish(one.caller(), "acme/prod/typed", {key: text for text, key in keys.items()})
    drivers = start(one)
    drivers("follow", namespace="acme/prod/typed")
    for kind, (good, bad) in VALUES.items():
        for text, value in good.items():
            assert drivers("get", kind=kind, key=keys[text]) == dict.fromkeys(NAMES, value), text
        for text in bad:
            answers = drivers.ask("get", kind=kind, key=keys[text])
            assert all(f"the value of {keys[text]} is not" in str(each) for each in answers.values()), (text, answers)
        assert drivers("get", kind=kind, key="constructor") == dict.fromkeys(NAMES, True if kind == "bool" else 7)


def test_a_namespace_that_does_not_exist_gets_a_warning_and_is_followed(one, start):
    drivers = start(one)
    drivers("follow", namespace="acme/prod/mistyped")
    drivers.expect_log("configuration acme/prod/mistyped does not exist")
    publish(one.caller(), "acme/prod/mistyped", {"level": "info"})
    drivers.expect("config", values={"level": "info"})
    assert [log.count("does not exist") for log in drivers.logs().values()] == [1, 1, 1]


def test_a_release_outlasts_a_cluster_without_its_data_but_not_a_deletion(server, start):
    name = "acme/prod/shop"
    with AuthCluster(server) as cluster:
        publish(cluster.root, name, {"level": "info"})
        drivers = start(cluster)
        drivers("follow", namespace=name)
        drivers.expect("config", values={"level": "info"}, stale=False)
        cluster.members[0].kill()
        cluster.wipe(cluster.members[0])
        cluster.start()
        drivers.expect_log("is unknown to the cluster")
        drivers.expect("config", patience=0, values={"level": "info"}, stale=True)
        drivers.close()

        drivers = start(cluster)
        drivers("follow", namespace=name)
        drivers.expect("config", values={"level": "info"}, stale=True)
        publish(cluster.caller(), name, {"level": "debug"})
        drivers.expect("config", values={"level": "debug"}, stale=False)
        cluster.caller().Config.DeleteConfig(namespace=name, despite_clients=True)
        drivers.expect("config", values={}, stale=False)


def test_secrets_are_read_and_stay_out_of_logs_reports_and_printed_objects(server, start, tmp_path):
    name, values = "acme/prod/secret", {"password": "planted-1", "port": "80"}

    def check(drivers):
        drivers.expect("config", values=values, secrets=["password"])
        shown = [each["printed"] for each in drivers("config").values()]
        failures = drivers.ask("get", kind="int", key="password"), drivers.ask("get", kind="json", key="password")
        assert "planted" not in str([shown, failures, drivers.logs()])
        assert password_of("root") not in str(shown)

    with secured(server, flags=[f"--secret-key-file={write_keys(tmp_path / 'keys', new_key())}"]) as cluster:
        root, login = cluster.root, {"CAIRN_USER": "root", "CAIRN_PASSWORD": password_of("root")}
        publish(root, name, {"port": "80"})
        publish(root, name, {"password": "planted-1"}, secret=True)
        drivers = start(cluster, **login)
        drivers("follow", namespace=name)
        drivers.expect("config", values=values)
        publish(root, name, {"reject": "planted\n2"}, secret=True)

        def reasons(**fields):
            return str([each.reason for each in root.Config.ListConfigClients(namespace=name, **fields).clients])

        wait_until(lambda: reasons(reveal_reasons=True).count("bad value") == 3, PATIENCE, "the rejections", 0.1)
        assert "planted" not in reasons(reveal_reasons=True)
        # No word of the program's reason may appear, because each could be a part of a secret.
        assert "bad value" not in reasons() + str(drivers.logs())
        check(drivers)
        drivers.close()

        # The release is rejected again, so the programs use their local copies. A copy records which items are secrets.
        drivers = start(cluster, **login)
        drivers("follow", namespace=name)
        check(drivers)
        assert "bad value" not in str(drivers.logs())


# --- Installation ---


@untimed()
def install_from_git(library, repository, python, folder):
    """Returns the command that runs the README's program."""
    if library == "python":
        return [python, "-I", "-u", "-c", readme_blocks("python", "python")[0]]
    if library == "node":
        (folder / "package.json").write_text('{"private": true}')
        run(["npm", "install", "--no-audit", "--no-fund", "--prefer-offline", f"git+file://{repository}"], cwd=folder)
        (folder / "main.mjs").write_text(readme_blocks("node", "js")[0])
        return ["node", folder / "main.mjs"]
    # Git reads the README's URL from the local repository.
    variables = {"GIT_CONFIG_COUNT": "1", "GIT_CONFIG_KEY_0": f"url.file://{repository}.insteadOf"}
    variables |= {"GIT_CONFIG_VALUE_0": "https://git.example.com/cairn", "GOFLAGS": GO_FLAGS}
    (folder / "main.go").write_text(readme_blocks("go", "go")[0])
    run(["sh", "-ec", f"go mod init shop\n{readme_blocks('go', 'sh')[0]}go build"], variables, cwd=folder)
    return [folder / "shop"]


def install_package(library, folder):
    """test_python.py runs the wheel."""
    if library == "go":
        return [go_project() / "bin/readme"]
    (folder / "node_modules").symlink_to(node_project().directory / "node_modules")
    (folder / "main.mjs").write_text(readme_blocks("node", "js")[0])
    return ["node", folder / "main.mjs"]


@pytest.mark.parametrize(
    ("library", "source"), [*((name, "git") for name in NAMES), ("go", "package"), ("node", "package")]
)
def test_the_program_of_the_readme_runs_and_deregisters_on_sigterm(one, repository, python, tmp_path, library, source):
    is_git = source == "git"
    command = install_from_git(library, repository, python, tmp_path) if is_git else install_package(library, tmp_path)
    publish(one.caller(), "acme/prod/web", {"log-level": "debug"})  # as in the tutorial
    output, variables = tmp_path / "output", ENVIRONMENT | {"CAIRN_ENDPOINTS": one.endpoints[0]}
    with output.open("w") as file, subprocess.Popen(command, cwd=tmp_path, env=variables, stdout=file) as program:
        try:
            wanted = ("log level debug\n", "1 healthy\nnext request to 10.0.0.7:8080\n")
            wait_until(lambda: all(text in output.read_text() for text in wanted), PATIENCE, "the program's output")
            assert [each.id for each in one.caller().Registry.Discover(service="web").instances] == ["10.0.0.7:8080"]
            publish(one.caller(), "acme/prod/web", {"log-level": "warn"})
            wait_until(lambda: "log level warn\n" in output.read_text(), PATIENCE, "the next release")
            program.terminate()
            assert program.wait(PATIENCE) == 0
        finally:
            program.kill()
    assert not instances_of(one.caller(), "web")


def test_the_package_at_the_root_repeats_the_node_library():
    root, library = (json.loads((SOURCE_ROOT / folder / "package.json").read_text()) for folder in (".", "client/node"))
    for package in (root, library):
        for own in ("description", "scripts", "devDependencies"):
            package.pop(own, None)
    assert root == library


# --- Rollouts ---


def test_a_rollout_loses_programs_that_crash_but_none_that_close(one, start, cli):
    """The command line stands for the C++ library."""
    name, caller = "acme/prod/lost", one.caller()
    publish(caller, name, {"level": "info"})
    plan = {"steps": [{"selectors": [{}]}]}
    caller.Config.Publish(namespace=name, edit={"set": [{"key": "level", "value": "warn"}]}, rollout=plan)

    def rollout():
        return caller.Config.GetRollout(namespace=name).rollout

    def run_followers(namespace, end):
        drivers = start(one)
        drivers("follow", namespace=namespace)
        watch = [cli, "--endpoints", one.endpoints[0], "config", "watch", namespace, "--id=cpp", "--report=applied"]
        with subprocess.Popen(watch, stdout=subprocess.DEVNULL) as command, contextlib.ExitStack() as stack:
            stack.callback(command.kill)
            wait_until(lambda: rollout().applied == 4, PATIENCE, "the reports", every=0.2)
            end(drivers, command)
        wait_until(lambda: rollout().applied == 0, PATIENCE, "the end of the watches", every=0.2)

    def close(drivers, command):
        drivers.close()
        command.terminate()
        assert command.wait(PATIENCE) == -signal.SIGTERM

    def fail(drivers, _):
        drivers("mark_failed")
        for process in drivers.processes.values():
            process.stdin.close()
            process.wait(PATIENCE)

    # These leave first, so they would also be lost first. As clients of a child, they count apart from the others.
    child = "acme/prod/closing"
    caller.Config.Publish(namespace=child, edit={"parents": {"parents": [{"namespace": name}]}})
    run_followers(child, close)
    run_followers(name, fail)
    wait_until(lambda: len(rollout().lost_clients) == 4, PATIENCE, "the losses", every=0.2)
    assert (rollout().lost, sorted(rollout().lost_clients)) == (4, ["cpp", *NAMES])
    cairn = Cairn(cli, "--endpoints", one.endpoints[0])
    assert "4 clients were lost in rollouts that go on" in cairn("doctor", code=None)
    assert "0 silent, 4 lost" in cairn("config", "rollout", "abort", name)


def test_a_program_reports_its_health_and_its_need_of_a_restart_at_every_member(three, start):
    name = "acme/prod/conditions"

    def expect(state, needs_restart, unhealthy, reason):
        def is_reported():
            with three.caller(next(n for n, member in enumerate(three.members) if member.running)) as caller:
                clients = caller.Config.ListConfigClients(namespace=name).clients
            found = [(each.state, each.needs_restart, each.unhealthy, each.reason) for each in clients]
            assert found == [(state, needs_restart, unhealthy, reason)] * len(NAMES)
            return True

        wait_until(is_reported, PATIENCE, "the reports", 0.1)

    publish(three.root, name, {"port": "80"})
    drivers = start(three)
    drivers("follow", namespace=name)
    drivers("set_health", key="no\ndatabase")
    expect(APPLIED, False, True, "no database")
    publish(three.root, name, {"restart": "db.url"})
    expect(APPLIED, True, True, "no database")
    drivers.expect("config", values={"port": "80", "restart": "db.url"})
    for member in three.members:
        member.kill()
        expect(APPLIED, True, True, "no database")
        three.start()
    drivers("set_health", key="")
    expect(APPLIED, True, False, "db.url")
    despite_elections(lambda: three.root.Config.Publish(namespace=name, edit={"remove": ["restart"]}))
    expect(APPLIED, False, False, "")
    drivers.close()


def test_a_report_speaks_only_for_its_own_run(one, start):
    name = "acme/prod/twins"
    publish(one.root, name, {"port": "80"})
    drivers = start(one)
    drivers("follow", namespace=name)

    def states():
        clients = one.root.Config.ListConfigClients(namespace=name).clients
        return sorted((each.client_id, each.state) for each in clients)

    wait_until(lambda: [state for _, state in states()] == [APPLIED] * len(NAMES), PATIENCE, "the reports")
    ids = [client_id for client_id, _ in states()]
    twins = [one.root.Config.WatchConfig.stream(namespace=name, client={"id": each, "run_id": "twin"}) for each in ids]
    assert all(next(twin).complete for twin in twins)
    publish(one.root, name, {"reject": "yes"})
    expected = sorted((each, state) for each in ids for state in (SILENT, REJECTED))
    wait_until(lambda: states() == expected, PATIENCE, "the rejections")
    for twin in twins:
        twin.cancel()


def test_the_reason_of_bad_health_shows_no_secret_at_another_configuration(server, start, tmp_path):
    keys = tmp_path / "keys"
    write_keys(keys, new_key())
    with AuthCluster(server, flags=[f"--secret-key-file={keys}"]) as cluster:
        publish(cluster.root, "acme/prod/flags", {"new": "yes"})
        publish(cluster.root, "acme/prod/db", {"password": "planted"}, secret=True)
        drivers = start(cluster)
        drivers("follow", namespace="acme/prod/flags")
        drivers("follow", namespace="acme/prod/db")
        drivers("set_health", key="cannot log in with planted")

        def reasons():
            clients = cluster.root.Config.ListConfigClients(reveal_reasons=True).clients
            found = [each.reason for each in clients if each.unhealthy]
            return len(found) == len(NAMES) + 1 and found  # In Go, the health belongs to all followers of a client.

        assert not any("planted" in reason for reason in wait_until(reasons, PATIENCE, "the reports", 0.1))
