"""`cairn service` against real members: register, find, follow, drain, keep alive; over the death of members, and without a quorum."""

import json
import os
import signal
import subprocess

import pytest

from harness import wait_until

pytestmark = pytest.mark.default_times

OK, FAILED, USAGE, NO = 0, 1, 2, 3


class Cli:
    def __init__(self, program, endpoints):
        self.program = program
        self.environment = {**os.environ, "CAIRN_ENDPOINTS": ",".join(endpoints)}

    def patient(self, arguments):
        """The program, with more time for a call than a person has: a machine may stand still, and hold an election after it."""
        return [self.program, *(() if "--timeout" in arguments else ("--timeout", "20s"))]

    def __call__(self, *arguments, code=OK):
        ended = subprocess.run([*self.patient(arguments), "service", *arguments], capture_output=True, text=True, timeout=60,
                               stdin=subprocess.DEVNULL, env=self.environment)
        assert ended.returncode == code, ended
        return ended

    def json(self, *arguments, code=OK):
        return json.loads(self(*arguments, "-o", "json", code=code).stdout)

    def ids(self, service, *arguments):
        ended = subprocess.run([*self.patient(arguments), "-o", "json", "service", "discover", service, *arguments],
                               capture_output=True, text=True, timeout=60, env=self.environment)
        assert ended.returncode in (OK, NO), ended
        return [instance["id"] for instance in json.loads(ended.stdout)["instances"]]

    def start(self, *arguments):
        return subprocess.Popen([self.program, "service", *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True, env=self.environment)


@pytest.fixture
def service(cli, shared_cluster):
    return Cli(cli, shared_cluster.endpoints)


def test_register_discover_deregister(service):
    first = service.json("register", "compute", "10.0.0.7:5000", "--zone", "north", "--tag", "blue", "--meta", "rack=12")
    assert (first["id"], first["ttl_s"]) == ("10.0.0.7:5000", 0)
    service("register", "compute", "10.0.0.8:5000", "--id", "c2", "--weight", "3", "--version", "1.2")
    instances = service.json("discover", "compute")["instances"]
    assert [instance["id"] for instance in instances] == ["10.0.0.7:5000", "c2"]
    assert instances[0]["metadata"] == {"rack": "12"} and instances[0]["state"] == "passing"
    assert instances[1]["weight"] == 3 and instances[1]["version"] == "1.2"
    assert service.ids("compute", "--tag", "blue") == ["10.0.0.7:5000"]
    assert service.ids("compute", "--zone", "south") == []
    assert service.ids("compute", "--stale", "--min-revision", str(instances[1]["mod_revision"])) == ["10.0.0.7:5000", "c2"]
    summaries = {each["service"]: each for each in service.json("list")["services"]}
    assert summaries["compute"]["instances"] == 2 and summaries["compute"]["healthy"] == 2
    assert service("deregister", "compute", "c2").stdout == "deregistered 1 instance\n"
    service("deregister", "compute", "c2", code=NO)
    service("deregister", "compute", "10.0.0.7:5000")
    service("discover", "compute", code=NO)


def test_registering_again_replaces_and_begins_a_new_generation(service):
    first = service.json("register", "again", "10.0.0.7:1", "--id", "a")
    second = service.json("register", "again", "10.0.0.7:2", "--id", "a")
    assert second["generation"] > first["generation"]
    service("deregister", "again", "a", "--generation", str(first["generation"]), code=NO)
    assert service.json("discover", "again")["instances"][0]["ports"] == [{"number": 2}]


def test_namespaces_are_apart(service):
    service("register", "apart", "10.0.0.7:1", "-n", "one")
    assert service.ids("apart", "-n", "one") == ["10.0.0.7:1"]
    service("discover", "apart", code=NO)
    namespaces = {each["namespace"] for each in service.json("list", "--all-namespaces")["services"]}
    assert "one" in namespaces


def test_drain_and_status(service):
    service("register", "drained", "10.0.0.7:1", "--id", "a")
    assert service.json("drain", "drained", "a", "--note", "moves")["instance"]["state"] == "draining"
    assert service.ids("drained", "--healthy") == []
    assert service.json("status", "drained", "a", "critical")["instance"]["state"] == "draining", "it stands above"
    assert service.json("drain", "drained", "a", "--cancel")["instance"]["state"] == "critical"
    service.json("drain", "drained", "a")
    service("register", "drained", "10.0.0.7:1", "--id", "a")  # a new life: it drains no more, but what was set stays
    assert service.json("status", "drained", "a")["instance"]["state"] == "critical"
    assert service.json("status", "drained", "a", "--clear")["instance"]["state"] == "passing"
    assert service.ids("drained", "--healthy") == ["a"]
    service("drain", "drained", "nobody", code=NO)
    service("status", "drained", "nobody", code=NO)


def test_ttl_checks_are_declared_reported_and_seen(service):
    service("register", "beating", "10.0.0.7:1", "--id", "a", "--check", "ttl/disk=1m", "--check", "ttl/queue=60s")
    assert service.ids("beating", "--healthy") == [], "nobody has said how they are"
    service("heartbeat", "beating", "a", "warning", "--check", "disk", "--note", "91 % full")
    said = service("heartbeat", "beating", "a", "passing", "--check", "queue").stdout
    assert said == "service beating heard of a, queue\n"
    instance = service.json("status", "beating", "a")["instance"]
    assert instance["state"] == "warning"
    assert instance["checks"] == [{"id": "disk", "state": "warning", "note": "91 % full"}, {"id": "queue", "state": "passing"}]
    service("heartbeat", "beating", "a", "--check", "disk", code=FAILED)
    service("heartbeat", "beating", "a", "passing", "--check", "none", code=NO)
    service("heartbeat", "beating", "b", code=NO)
    service("register", "beating", "10.0.0.7:1", "--check", "ttl/disk", code=USAGE)


def test_wrong_names_are_refused_with_a_reason(service):
    refused = service("register", "b\td", "10.0.0.7:1", code=FAILED)
    assert refused.stderr.startswith("cairn: ")
    service("discover", "b\td", code=FAILED)
    service("register", "ok", "10.0.0.7:1", "--ttl", "1s500ms", code=USAGE)


def test_watch_shows_the_full_state_then_each_change_while_members_die(cli, cluster):
    here = Cli(cli, cluster.endpoints)
    here("register", "followed", "10.0.0.7:1", "--id", "i0")
    with here.start("-o", "json", "watch", "followed", "--count", "20") as watch:
        try:
            first = json.loads(watch.stdout.readline())
            assert first["full_state"] and [each["instance"]["id"] for each in first["changes"]] == ["i0"]
            for number in range(1, 21):
                here("register", "followed", "10.0.0.7:1", "--id", f"i{number}")
                if number in (5, 12):
                    cluster.wait_until_ready()  # the one that was killed before is back: the others are a quorum
                    victim = cluster.members[number // 10]
                    victim.kill()
                    victim.start()
            out, _ = watch.communicate(timeout=30)
        finally:
            watch.kill()
    seen = []
    for line in out.splitlines():
        update = json.loads(line)
        if update["full_state"]:
            seen = [each["instance"]["id"] for each in update["changes"]]
        else:
            seen += [each["instance"]["id"] for each in update["changes"]]
    assert {f"i{number}" for number in range(1, 21)} <= set(seen)


def test_kept_alive_until_interrupted_then_critical(cli, cluster):
    here = Cli(cli, cluster.endpoints)
    # Were it over while the machine stands still, the next end would be kept back for a minute.
    with here.start("register", "kept", "10.0.0.7:1", "--id", "k", "--ttl", "6s", "--keep") as keeper:
        try:
            assert "registered" in keeper.stdout.readline()
            victim = cluster.members[cluster.leader()]
            victim.kill()  # heartbeats go on elsewhere
            cluster.leader()
            generation = here.json("status", "kept", "k")["instance"]["generation"]
            victim.start()
        finally:
            keeper.send_signal(signal.SIGINT)
            keeper.wait(30)

    def state():
        return here.json("status", "kept", "k")["instance"]

    found = wait_until(lambda: state() if state()["state"] == "critical" else None, 30, "the end of the TTL")
    assert found["expired"] and found["generation"] == generation


def test_without_a_quorum_a_stale_discover_still_answers(cli, cluster):
    here = Cli(cli, cluster.endpoints)
    here("register", "stale", "10.0.0.7:1", "--id", "a")
    revision = str(here.json("discover", "stale")["header"]["revision"])
    for member in cluster.members:  # each has it
        assert Cli(cli, [member.endpoint]).ids("stale", "--stale", "--min-revision", revision) == ["a"]
    for member in cluster.members[1:]:
        member.kill()
    last = Cli(cli, cluster.endpoints[:1])
    assert last.ids("stale", "--stale") == ["a"]
    refused = subprocess.run([cli, "--timeout", "2s", "service", "discover", "stale"], capture_output=True, text=True,
                             timeout=30, env=last.environment)
    assert refused.returncode == FAILED, refused
