"""The history of services, the times of an instance, and the mistakes that the registry names."""

import contextlib
import json
import socket
import subprocess
import time

import pytest
from harness import zookeeper as zk
from harness.auth import AuthCluster, grant, metric_total, password_of, secured
from harness.cluster import free_port
from harness.consul import ConsulApi
from harness.eureka import Eureka
from harness.logins import Cairn, client_of
from harness.waiting import despite_elections, wait_until

PATIENCE = 60
# An election timeout raises shorter TTLs, and one member needs no long one.
FLAGS = ["--election-timeout=1000"]


@pytest.fixture(scope="module")
def cluster(server):
    with zk.ZooKeeperCluster(server, members=1, flags=[*FLAGS, "--zookeeper-services-path=/services"]) as running:
        yield running


@pytest.fixture
def cairn(cli, cluster):
    return client_of(cli, cluster)


def events(cairn, *arguments):
    return cairn.json("service", "history", *arguments, code=None)["events"]


def story(cairn, *arguments):
    """Gives the event and the cause of each row."""
    return [
        (each["state"] if each["kind"] == "changed" else each["kind"], each["cause"])
        for each in events(cairn, *arguments)
    ]


def await_event(cairn, kind, *arguments):
    wait_until(lambda: kind in dict(story(cairn, *arguments)), PATIENCE, f"an event {kind}", 0.1)


def register(cluster, service, ids, **fields):
    instances = [{"service": service, "id": str(each), "address": f"host{each}", **fields} for each in ids]
    answer = despite_elections(lambda: cluster.caller().Registry.Register(instances=instances))
    assert not any(result.error for result in answer.results)
    return answer.results


def test_each_change_has_its_cause_and_outlives_the_service(cairn, cluster):
    cairn("service", "register", "life", "[2001:db8::1]:80", "--id", "a", "--ttl", "1h")
    cairn("service", "heartbeat", "life", "a")
    cairn("service", "heartbeat", "life", "a", "warning", "--note", "disk at 91%")
    cairn("service", "edit", "life", "a", "--weight", "5")
    cairn("service", "drain", "life", "a", "--note", "moves")
    cairn("service", "drain", "life", "a", "--cancel")
    cairn("service", "status", "life", "a", "critical", "--note", "wrong data")
    cairn("service", "status", "life", "a", "--clear")
    cairn("service", "register", "life", "10.1.0.2:80", "--id", "a", "--ttl", "2s", "--remove-after", "1s")
    await_event(cairn, "removed", "life")
    assert [each for each in story(cairn, "life") if each[0] not in ("waits", "released")] == [
        ("registered", ""),
        ("warning", "reported by the instance: disk at 91%"),
        ("edited", "weight 5, was 1"),
        ("draining", "moves"),
        ("warning", "the drain has ended"),
        ("critical", "set by hand: wrong data"),
        ("warning", "the state that was set by hand is cleared"),
        ("replaced", "registered again, and was at [2001:db8::1]:80"),
        ("critical", "no heartbeat for 2 s"),
        ("removed", "critical for 1 s after its TTL ran out"),
    ]
    assert len(events(cairn, "--address", "[2001:DB8:0::1]:80")) == 7
    assert events(cairn, "--address", "10.1.0.2:81") == events(cairn, "life", "--id", "b") == []
    assert events(cairn, "life", "--until", "1h") == []
    assert "there are older events" in cairn("service", "history", "life", "--limit", "1")
    assert "its TTL ran out" in cairn("service", "status", "life", "a", code=3)
    assert "a was removed" in cairn("service", "discover", "life", code=3)
    cluster.members[0].await_log(r"an instance was removed .*service=life id=a address=10.1.0.2:80 .*TTL ran out")
    points = cluster.caller().Registry.History(service="life").points
    assert (points[0].healthy, max(each.healthy for each in points), points[-1].instances) == (0, 1, 0)


def test_every_api_leaves_events(cairn, cluster):
    consul, eureka = ConsulApi(cluster.endpoints[0]), Eureka(cluster.members[0])
    consul.register("by-consul", Check={"TTL": "2s", "Status": "passing"})
    await_event(cairn, "critical", "by-consul")
    consul.put("agent/service/deregister/by-consul")
    told = dict(story(cairn, "by-consul"))
    assert (told["critical"], told["removed"]) == (
        "check service:by-consul has had no heartbeat for 2 s",
        "deregistered",
    )
    eureka.register("BY-EUREKA", "e")
    assert eureka.status("DELETE", "apps/BY-EUREKA/e") == 200
    assert story(cairn, "by-eureka") == [("registered", "through Eureka's API"), ("removed", "deregistered")]
    with cluster.session() as session:
        node = json.dumps({"name": "by-curator", "id": "z", "address": "10.0.0.1", "port": 80}).encode()
        session.pipeline([zk.create("/services"), zk.create("/services/by-curator")])
        session.do(zk.create("/services/by-curator/z", node, zk.EPHEMERAL))
        await_event(cairn, "registered", "by-curator")
        session.do(zk.delete("/services/by-curator/z"))
    await_event(cairn, "removed", "by-curator")
    assert dict(story(cairn, "by-curator"))["removed"] == "its node in ZooKeeper is gone"


def test_an_instance_shows_its_times_and_a_heartbeat_writes_nothing(cairn, cluster):
    def times():
        return cairn.json("service", "status", "timed", "a")["times"]

    before = time.time() * 1000
    cairn("service", "register", "timed", "10.0.0.1", "--id", "a", "--ttl", "1h", "--remove-after", "72h")
    first = times()
    assert before - 1 <= first["registered_ms"] <= first["state_since_ms"] <= time.time() * 1000
    cairn("service", "register", "timed", "10.0.0.1", "--id", "a", "--ttl", "1h")
    second = times()
    assert (second["first_registered_ms"], second["state_since_ms"]) == (
        first["registered_ms"],
        first["state_since_ms"],
    )
    wait_until(
        lambda: cairn("service", "heartbeat", "timed", "a")
        and times()["last_heartbeat_ms"] > second["last_heartbeat_ms"] + 1000,
        PATIENCE,
        "a later heartbeat",
    )
    assert len(events(cairn, "timed")) == 2
    assert "30 days" in cairn("service", "register", "timed", "10.0.0.1", "--ttl", "31d", code=2)

    register(cluster, "timed", ["b"], ttl_s=2, remove_after_s=3600)
    cairn("service", "drain", "timed", "b")  # It hides the expiry.
    cairn("service", "heartbeat", "timed", "b")
    wait_until(lambda: ("draining", "no heartbeat for 2 s") in story(cairn, "timed"), PATIENCE, "the expiry", 0.1)
    cairn("service", "drain", "timed", "b", "--cancel")
    expired = cairn.json("service", "status", "timed", "b")["times"]
    assert 0 < expired["last_heartbeat_ms"] <= expired["state_since_ms"] - 2000 < expired["removal_ms"]


def test_a_wait_and_a_hold_name_their_rule(server, cli):
    with AuthCluster(server, flags=[*FLAGS, "--max-expiry-delay=1h"]) as cluster:
        cairn = client_of(cli, cluster)

        def await_rule(service, rule):
            def times():
                found = cairn.json("service", "status", service, "1")["times"]
                return found["kept_by"] == rule and found

            assert wait_until(times, PATIENCE, rule, 0.1)["kept_until_ms"] > time.time() * 1000

        register(cluster, "whole", range(3), ttl_s=3, remove_after_s=3600)
        await_rule("whole", "held")
        assert "kept by       held: too few instances" in cairn("service", "status", "whole", "1")
        wait_until(lambda: events(cairn, "whole")[-1]["healthy"] == 0, PATIENCE, "a count without the held ones")
        assert dict(story(cairn, "whole", "--id", "1"))["held"].startswith("no heartbeat for 3 s; it stays listed")

        register(cluster, "fleet", range(500), ttl_s=2)
        await_rule("fleet", "fleet-silent")
        wait_until(lambda: any(" more: most" in cause for _, cause in story(cairn, "fleet")), PATIENCE, "the sum", 0.5)
        waits = [each for each in events(cairn, "fleet", "--limit=2000") if "most instances" in each["cause"]]
        assert sum(1 if each["id"] else int(each["cause"].split()[0]) for each in waits) == 500
        cairn("service", "heartbeat", "fleet", "1")
        assert story(cairn, "fleet", "--id", "1")[-1] == ("released", "its heartbeats are back")

        cairn("service", "deregister", "fleet", *range(500))
        cluster.members[0].await_log(r"many more instances have failed or were removed.* most_in=default/fleet")
        assert cluster.members[0].log(1 << 20).count("an instance was removed") <= 100


def test_the_history_outlasts_a_rolling_restart_a_lag_and_a_lost_member(server, cli):
    with AuthCluster(server, members=3, flags=["--election-timeout=2000", "--max-expiry-delay=1h"]) as cluster:
        cairn = client_of(cli, cluster)

        def history_at(member):
            answer = despite_elections(lambda: cluster.caller(member).Registry.History(service="web"))
            return list(answer.events), answer.complete_since_ms

        def await_copy(member):
            """Each member has the time of the command, however late it applies it."""
            other = (member + 1) % 3
            wait_until(lambda: history_at(member)[0] == history_at(other)[0], PATIENCE, "the same history", 0.2)

        register(cluster, "web", range(30), ttl_s=3)
        wait_until(lambda: sum(kind == "waits" for kind, _ in story(cairn, "web")) >= 30, PATIENCE, "the waits", 0.2)
        cairn("service", "deregister", "web", *range(30))
        for thousand in range(5):  # They need several parts.
            register(cluster, "large", range(1000 * thousand, 1000 * thousand + 1000))
        leader = cluster.leader()
        wait_until(lambda: len({len(history_at(each)[0]) for each in range(3)}) == 1, PATIENCE, "the shared waits", 0.2)
        count, began = len(history_at(leader)[0]), history_at(leader)[1]

        late = (leader + 1) % 3
        cluster.members[late].pause()
        Cairn(cli, "--endpoints", cluster.endpoints[leader])("service", "register", "web", "10.0.0.1")
        time.sleep(3)  # allowed-sleep: the member must apply this change late
        cluster.members[late].resume()
        await_copy(late)

        for member in sorted(range(3), key=lambda each: each == leader):  # as fast as the manual allows
            cluster.members[member].terminate()
            cluster.members[member].start()
            wait_until(lambda: cairn("health", "--cluster") is not None, PATIENCE, "healthy members")
        wait_until(lambda: all(history_at(each)[1] <= began + 5000 for each in range(3)), PATIENCE, "the history")
        cluster.members[0].kill()
        told, reach = history_at(1)
        assert (len(told), reach <= began + 5000) == (count + 1, True)
        assert len(cluster.caller(2).Registry.History(service="large", offset=4990).events) == 10
        assert metric_total(cluster.members[2], "cairn_registry_history_bytes") > 5000 * 100


def test_a_single_member_does_not_date_old_changes_to_its_restart(server, cli):
    with AuthCluster(server, flags=FLAGS) as cluster:
        cairn = client_of(cli, cluster)
        register(cluster, "web", range(3))
        registered = cairn.json("service", "status", "web", "1")["times"]["registered_ms"]
        killed_ms = time.time() * 1000
        cluster.members[0].kill()
        cluster.start()
        history = cairn.json("service", "history", "web")
        assert len(history["events"]) == 3
        assert all(registered <= each["time_ms"] <= killed_ms for each in history["events"])
        times = cairn.json("service", "status", "web", "1")["times"]
        assert times["registered_ms"] == registered <= times["state_since_ms"] <= killed_ms


def test_events_name_the_user_and_only_what_the_caller_may_read(server, cli):
    with secured(server, flags=FLAGS) as cluster:
        cluster.user("ann")
        grant(cluster.root, "ann", "service write", "default", "Web")
        root, ann = (client_of(cli, cluster).using(f"--user={name}:{password_of(name)}") for name in ("root", "ann"))
        root("service", "register", "Web", "10.0.0.7:80", "--id", "w")
        root("service", "register", "web", "10.0.0.7:81", "-n", "secret")
        ann("service", "drain", "Web", "w", "--note", "moves \u202eto another host")
        assert "draining    by ann: moves \\" in ann("service", "history", "Web")
        assert [(each["service"], each["user"]) for each in events(ann, "--address", "10.0.0.7")] == [
            ("Web", "root"),
            ("Web", "ann"),
        ]
        assert "service read" in ann("service", "history", "web", "-n", "secret", code=1)
        grant(cluster.root, "ann", "service read", "default", "WEB")
        assert ann("service", "discover", "WEB", code=3).endswith("Did you mean Web in namespace default?\n")
        assert "Web in namespace default, or web in namespace secret" in root("service", "discover", "WEB", code=3)
        assert "Did you mean" not in root("service", "discover", "Web", "--zone", "north", code=3)


def test_two_programs_with_one_id_are_named_but_not_one_that_moves(cairn, cluster, tmp_path):
    def conflicts():
        return [each["text"] for each in cairn.json("doctor", code=None)["findings"] if each["check"] == "instance-id"]

    for host in (1, 2, 1, 2, 1, 2):  # Deployments and their rollbacks
        assert "several programs" not in cairn(
            "service", "register", "moves", f"10.0.0.{host}", "--id", "a", "--ttl=1h"
        )
    assert conflicts() == []
    text = 'several programs register the id "a" of service "twice", at 10.0.0.1:80 and 10.0.0.2:80'
    with contextlib.ExitStack() as stack:
        for host in (1, 2):
            command = [
                *cairn.command,
                "service",
                "register",
                "twice",
                f"10.0.0.{host}:80",
                "--id=a",
                "--ttl=3s",
                "--keep",
            ]
            output = stack.enter_context((tmp_path / str(host)).open("w"))
            stack.callback(stack.enter_context(subprocess.Popen(command, stdout=output, stderr=output)).kill)
        wait_until(lambda: all(text in (tmp_path / name).read_text() for name in "12"), PATIENCE, "both warnings", 0.1)
        assert text in wait_until(conflicts, PATIENCE, "the finding")[0]
        assert story(cairn, "twice")[-1] == ("replaced", "two programs use this id, and replace each other")
    assert (tmp_path / "1").read_text().count(text) == 1
    assert "give each program its own instance id" in cluster.members[0].log(1 << 20)
    wait_until(lambda: not conflicts(), PATIENCE, "the end of the finding", 0.5)


class Port:
    """A port that instances with a TCP check can register."""

    def __init__(self, cluster):
        self.cluster, self.number, self.socket = cluster, free_port(), None
        self.open()

    def open(self):
        self.socket = socket.create_server(("127.0.0.1", self.number), backlog=1000)

    def register(self, service):
        check = {"id": "open", "tcp": {}, "interval_ms": 1000, "failing_after": 1}
        register(self.cluster, service, ["a"], address="127.0.0.1", ports=[{"number": self.number}], checks=[check])

    def await_check(self, service, passes, note=""):
        def holds():
            found = despite_elections(lambda: self.cluster.caller().Registry.Discover(service=service)).instances[0]
            return found.state == (2 if passes else 4) and note in found.check_status[0].note

        wait_until(holds, PATIENCE, f"the check of {service}", 0.1)

    def fail(self, *services):
        for service in services:
            self.await_check(service, passes=True)
        self.socket.close()
        for service in services:
            self.await_check(service, passes=False)


def test_a_failed_instance_does_not_return_by_a_newcomers_answer(server, cli):
    with AuthCluster(server, flags=FLAGS) as cluster:
        ports, cairn = [Port(cluster) for _ in range(8)], client_of(cli, cluster)
        for number, port in enumerate(ports):
            port.register(f"dead{number}")
        for number, port in enumerate(ports):
            port.fail(f"dead{number}")
            port.register(f"new{number}")
        for number, port in enumerate(ports):  # Each newcomer fails once, so either check may pass first.
            port.await_check(f"new{number}", passes=False)
            port.open()
        for number, port in enumerate(ports):
            port.await_check(f"dead{number}", passes=False, note="a newer instance has taken this address and port")
            port.await_check(f"new{number}", passes=True)
        assert story(cairn, "dead0")[-1] == ("critical", "a newer instance has taken its address and port")
        ports[0].register("dead0")
        ports[0].await_check("dead0", passes=True)

        before = events(cairn, "dead1")
        cluster.members[0].kill()
        cluster.start()
        wait_until(lambda: metric_total(cluster.members[0], "cairn_health_check_runs_total") > 48, PATIENCE, "new runs")
        assert events(cairn, "dead1") == before
        ports[1].await_check("dead1", passes=False)
        for port in ports:
            port.socket.close()


def test_a_newcomer_may_answer_before_it_registers(cluster):
    port = Port(cluster)
    port.register("long dead")
    port.fail("long dead")
    port.open()
    port.await_check("long dead", passes=True)  # Until the newcomer registers, this looks like a restart.
    port.register("late newcomer")
    port.await_check("long dead", passes=False, note="a newer instance has taken this address and port")
    port.await_check("late newcomer", passes=True)
    port.socket.close()


@pytest.mark.parametrize("day", ["shared before", "registered again"])
def test_a_service_that_registers_late_after_a_restart_takes_no_port(cairn, cluster, day):
    port, first, second = Port(cluster), f"early {day}", f"late {day}"
    port.register(first)
    if day == "shared before":
        port.await_check(first, passes=True)
        port.register(second)
        port.await_check(second, passes=True)
        await_further_runs(cluster)
        cairn("service", "deregister", second, "a")
    port.fail(first)
    port.open()
    port.await_check(first, passes=True)
    if day == "registered again":
        port.register(first)
    port.register(second)
    port.await_check(second, passes=True)
    await_further_runs(cluster)
    port.await_check(first, passes=True)
    assert "taken" not in str(story(cairn, first))
    port.socket.close()


def await_further_runs(cluster):
    """Returns when each check of one second has run again, because a check that was registered now has run twice."""
    port, name = Port(cluster), f"clock {free_port()}"
    port.register(name)
    port.fail(name)
    port.open()
    port.await_check(name, passes=True)
    port.socket.close()


def test_a_failed_check_of_something_else_takes_no_port(cluster):
    port, database = Port(cluster), Port(cluster)
    checks = [
        {"id": name, "tcp": {}, "port": each.number, "interval_ms": 1000, "failing_after": 1}
        for name, each in (("database", database), ("own", port))
    ]
    register(cluster, "has-database", ["a"], address="127.0.0.1", ports=[{"number": port.number}], checks=checks)
    database.fail("has-database")
    port.register("joins")
    database.open()
    port.await_check("has-database", passes=True)
    port.socket.close()
    database.socket.close()


@pytest.mark.parametrize("day", ["restart", "both register", "first start"])
def test_services_that_share_a_port_return(cairn, cluster, day):
    port, first, second = Port(cluster), f"first {day}", f"second {day}"
    if day == "first start":  # An operator has registered the first one before its program runs.
        port.socket.close()
        port.register(first)
        port.await_check(first, passes=False)
    elif day == "restart":  # Only the second one deregisters and registers with its program.
        port.register(first)
        port.register(second)
        port.await_check(first, passes=True)
        port.await_check(second, passes=True)
        cairn("service", "deregister", second, "a")
        port.fail(first)
    else:  # A new version of the program adds the second one.
        port.register(first)
        port.fail(first)
        port.register(first)
    port.register(second)
    port.open()
    port.await_check(first, passes=True)
    port.await_check(second, passes=True)
    port.socket.close()
