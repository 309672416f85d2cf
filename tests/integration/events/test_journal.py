"""The journal: what it records, who may read it, and what it outlasts."""

import json
import pathlib
import shutil
import subprocess
import time

import pytest
from harness import zookeeper as zk
from harness.auth import READ, AuthCluster, ask_http, grant, metric_total, outcome, password_of, secured
from harness.consul import ConsulApi
from harness.logins import Cairn, client_of
from harness.protections import edit_of
from harness.waiting import despite_elections, wait_until

PATIENCE = 60
FLAGS = ["--election-timeout=1000"]


@pytest.fixture(scope="module")
def cluster(server):
    with zk.ZooKeeperCluster(server, members=1, flags=[*FLAGS, "--zookeeper-services-path=/services"]) as running:
        yield running


@pytest.fixture
def cairn(cli, cluster):
    return client_of(cli, cluster)


def events(cairn, *arguments):
    return [json.loads(line) for line in cairn("-o", "json", "events", *arguments, code=None).splitlines()]


def await_event(cairn, *arguments):
    return wait_until(lambda: events(cairn, *arguments), PATIENCE, f"an event of {arguments}", 0.2)[-1]


def journal_at(cluster, member, **fields):
    answer = cluster.caller(member, cluster.root.token).Events.ListEvents(limit=1000, **fields)
    return [(each.id, each.time_ms, each.text) for each in answer.events]


def publish(caller, name, value):
    return despite_elections(lambda: caller.Config.Publish(namespace=name, edit=edit_of(pool=value)))


def test_the_life_of_a_configuration_is_told_without_its_values(cairn):
    name, ann = "told/prod/cart", cairn.using(CAIRN_AUTHOR="ann")
    ann("config", "set", name, "pool", "hidden-1", "-m", "first")
    ann("config", "set", name, "pool", "hidden-1")
    ann("config", "set", name, "pool", "hidden-2", "--draft", "next", "-m", "ticket 7")
    ann("config", "rollout", "start", name, "next", "--step=10%", "--step=50%", "--step=90%", "--bake=1h")
    for move in ("pause", "resume", "promote"):
        ann("config", "rollout", move, name)
    ann("config", "set", name, "pool", "hidden-3", "--abort-rollout")
    ann("config", "rollback", name, "1")
    ann("config", "protect", name, "--min-bake", "1m")
    ann("config", "set", name, "pool", "hidden-4", "--emergency", "the shop is down")
    rollout, by = f"The rollout of release 2 of {name} was", "by ann from 127.0.0.1"
    assert [each["text"] for each in events(cairn, "--prefix", name)] == [
        f"Release 1 of {name} was published {by}: first",
        f"Draft next of {name} was edited {by}: ticket 7",
        f"{rollout} started {by}: ticket 7",
        f"{rollout} paused in step 1 of 4 {by}.",
        f"{rollout} resumed in step 1 of 4 {by}.",
        f"{rollout} promoted to step 2 of 4 {by}.",
        f"{rollout} aborted in step 2 of 4 {by}: release 3 was published instead",
        f"Release 3 of {name} was published {by}.",
        f"{name} was rolled back to release 1, as release 4 {by}.",
        f"Release 5 of {name} was published {by}.",
        f"A protection of {name} was overridden in an emergency {by}: the shop is down",
    ]
    assert "hidden-" not in json.dumps(events(cairn, "--limit=5000"))
    assert [each["type"] for each in events(cairn, "THE SHOP", "--kind=emergency,draft")] == ["emergency.declared"]
    assert "there are older events" in cairn("events", "--limit=1")
    assert "no event matches" in cairn("events", "--until=1h", code=3)
    assert "choose from rollout.aborted, " in cairn("events", "--kind=rollout.abort", code=2)


def test_a_removal_names_the_address_of_its_caller(cairn, cluster):
    consul = cluster.members[0].ports["consul"]
    assert ask_http(consul, "PUT", "/v1/agent/service/register", {"Name": "login", "Port": 80}, source=7)[0] == 200
    removal = {"Node": "127.0.0.7", "ServiceID": "login"}
    assert ask_http(consul, "PUT", "/v1/catalog/deregister", removal, source=99)[0] == 200
    assert [(each["type"], each["caller_address"]) for each in events(cairn, "--prefix=default/login")] == [
        ("instance.registered", "127.0.0.7"),
        ("instance.removed", "127.0.0.99"),
    ]
    assert "deregistered  127.0.0.99" in cairn("service", "history", "login")
    cluster.members[0].await_log(r"an instance was removed .*service=login .*caller=127.0.0.99")


def test_only_an_expiry_that_ends_something_is_told(cairn, cluster):
    caller, consul = cluster.caller(), ConsulApi(cluster.endpoints[0])
    revoked, _empty, silent = (caller.Lease.LeaseGrant(TTL=ttl).ID for ttl in (60, 2, 3))
    for key, lease in ((b"lease/revoked", revoked), (b"lease/a", silent), (b"lease/b", silent)):
        caller.KV.Put(key=key, value=b"x", lease=lease)
    caller.Lease.LeaseRevoke(ID=revoked)
    consul.register("holder", Check={"TTL": "1h", "Status": "passing"})
    kinds = {"ttl": {"TTL": "10s"}, "check": {"Checks": ["service:holder"]}, "destroyed": {"TTL": "10s"}}
    sessions = {name: consul.put("session/create", fields)["ID"] for name, fields in kinds.items()}
    for name, session in sessions.items():
        assert consul.put(f"kv/lock/{name}?acquire={session}", {})
    consul.put(f"session/destroy/{sessions['destroyed']}")
    consul.put("agent/check/fail/service:holder")
    await_event(cairn, "--prefix=lock/ttl")
    assert sorted(each["text"] for each in events(cairn, "--prefix=lease/", "--prefix=lock/")) == sorted([
        f"Lease {silent:016x} has expired with lease/a and 1 more: nobody renewed it for 3 s",
        f"Consul session {sessions['check']} has ended, and has lost lock/check: "
        "a check that it depends on is critical or gone",
        f"Consul session {sessions['ttl']} has ended, and has lost lock/ttl: nobody renewed it within its TTL of 10s",
    ])  # fmt: skip


def test_an_instance_from_zookeeper_has_the_true_cause_of_its_end(cairn, cluster):
    sessions = {
        name: cluster.session(timeout_ms=4000 if name == "silent" else 30000)
        for name in ("closes", "deleted", "silent")
    }
    sessions["closes"].pipeline([zk.create("/services"), zk.create("/services/shop")])
    for port, (name, session) in enumerate(sessions.items(), 7001):
        node = {"name": "shop", "id": name, "address": "10.0.0.1", "port": port}
        session.do(zk.create(f"/services/shop/{name}", json.dumps(node).encode(), zk.EPHEMERAL))
        await_event(cairn, f"Instance {name} of default/shop")
    with cluster.session(source="127.0.0.44") as other:
        other.do(zk.delete("/services/shop/deleted"))
    sessions["closes"].do(zk.close_session())
    await_event(cairn, "Instance silent", "--kind=instance.removed")
    removals = events(cairn, "--prefix=default/shop", "--kind=instance.removed")
    assert {each["item"]: (each["cause"], each.get("caller_address"), "is_failure" in each) for each in removals} == {
        "closes": ("it has closed its session in ZooKeeper", "127.0.0.1", False),
        "deleted": ("its node in ZooKeeper is gone", "127.0.0.44", False),
        "silent": ("its session in ZooKeeper has expired", None, True),
    }
    (expiry,) = events(cairn, "--kind=expiry.zookeeper-session")
    assert (expiry["name"], expiry["cause"]) == ("/services/shop/silent", "its client was silent for 4000 ms")
    cluster.members[0].await_log(f"a lease or a session has expired .*id={expiry['item']}")
    for session in sessions.values():
        session.close()


def test_a_flood_is_summed_and_hides_no_other_service(cairn, cluster):
    registry = cluster.caller().Registry
    for _ in range(300):
        registry.Register(instances=[{"service": "loop", "id": "a", "address": "10.0.0.1"}])
        registry.Deregister(instances=[{"service": "loop", "id": "a"}])
    cairn("service", "register", "calm", "10.0.0.2")

    def told():
        found = events(cairn, "--prefix=default/loop", "--limit=1000")
        return sum(each.get("count", 1) for each in found) == 600 and found

    assert len(wait_until(told, PATIENCE, "the sum", 0.5)) < 250
    assert "further events are not recorded" in cairn("service", "history", "loop")
    assert len(events(cairn, "--prefix=default/calm")) == 1


def test_a_reader_gets_only_its_own_and_cannot_tell_that_there_is_more(server, cli):
    with secured(server, flags=FLAGS) as cluster:
        ann, root = cluster.user("ann", (READ, b"ann/", b"ann0")), cluster.root
        grant(root, "ann", "service read", "default", "ann")
        grant(root, "ann", "config read", "ann", prefix=True)
        for team in ("bob", "ann", "cat"):
            root.Registry.Register(instances=[{"service": team, "id": "a", "address": "10.0.0.1"}])
            publish(root, f"{team}/prod/app", 1)
            root.Config.EditDraft(namespace=f"{team}/prod/app", edit=edit_of(pool=2))
            for number in range(3):
                root.KV.Put(key=f"{team}/{number}".encode(), lease=root.Lease.LeaseGrant(TTL=2).ID)
        wait_until(lambda: len(root.Events.ListEvents(kinds=["expiry"]).events) == 9, PATIENCE, "the expiries")
        own = ann.Events.ListEvents()
        assert sorted(each.name for each in own.events) == ["ann/0", "ann/1", "ann/2", "ann/prod/app", "default/ann"]
        assert {each.user for each in own.events if not each.automatic} == {"root"}
        hidden = ann.Events.ListEvents(search="bob", limit=1)
        assert (list(hidden.events), hidden.older) == ([], "")
        assert ann.Events.ListEvents(kinds=["expiry"], limit=3).older == ""
        assert outcome(cluster.caller().Events.ListEvents)[0] != "OK"
        assert outcome(ann.Events.TryReceiver, receiver="x")[0] == "PERMISSION_DENIED"

        waiting = ann.Events.ListEvents.future(after=own.newer, wait_s=60)
        publish(root, "bob/prod/app", 3)
        publish(root, "ann/prod/app", 3)
        assert [each.text for each in waiting.result().events] == [
            "Release 2 of ann/prod/app was published by root from 127.0.0.1."
        ]
        as_root = client_of(cli, cluster).using(f"--user=root:{password_of('root')}")
        assert await_event(as_root, "TryReceiver", "--kind=audit.refusal")["user"] == "ann"


def test_all_members_have_the_same_events_after_crashes_and_a_snapshot(server, cli):
    with secured(server, members=3, flags=["--election-timeout=2000", "--snapshot-count=200"]) as cluster:
        late = (cluster.leader() + 1) % 3
        other, leader = (late + 1) % 3, cluster.caller(cluster.leader(), cluster.root.token)
        despite_elections(lambda: cluster.caller(late, cluster.root.token).Auth.RoleAdd(name="by-late"))
        wait_until(lambda: journal_at(cluster, other, search="by-late"), PATIENCE, "the copy of an audit event")
        cluster.members[late].kill()
        leader.Auth.RoleAdd(name="meanwhile")
        leader.Registry.Register(instances=[{"service": "web", "id": "a", "address": "10.0.0.1"}])
        for number in range(300):
            publish(leader, "shop/prod/cart", number)
        # The leader keeps the log for a member that it has heard a moment ago.
        gone_at = time.monotonic() + 5
        while time.monotonic() < gone_at:
            leader.KV.Put(key=b"filler")
        for _ in range(3000):
            leader.KV.Put(key=b"filler")
        cluster.members[late].start()
        cluster.members[late].await_log("the state is that of the snapshot")

        def common():
            journals = [journal_at(cluster, member) for member in range(3)]
            return journals[0] == journals[1] == journals[2] and journals[0]

        before = wait_until(common, PATIENCE, "equal journals", 0.2)
        assert sum(text.startswith("Release") for _, _, text in before) == 300
        for member in cluster.members:
            member.terminate()
        cluster.start()
        assert wait_until(common, PATIENCE, "equal journals", 0.2)[: len(before)] == before
        for member in cluster.members:
            member.kill()
        cluster.start()
        assert wait_until(common, PATIENCE, "equal journals", 0.2)[: len(before)] == before
        cairn = client_of(cli, cluster).using(f"--user=root:{password_of('root')}")
        assert "registered  by root" in cairn("service", "history", "web")
        assert "meanwhile" in cairn("auth", "audit")


def test_a_member_gets_its_own_events_back_although_it_has_a_new_one_first(server):
    with secured(server, members=3, flags=["--election-timeout=2000"]) as cluster:
        late = (cluster.leader() + 1) % 3
        others = [cluster.members[number] for number in range(3) if number != late]
        despite_elections(lambda: cluster.caller(late, cluster.root.token).Auth.RoleAdd(name="earlier"))
        wait_until(lambda: all(journal_at(cluster, at, search="earlier") for at in range(3)), PATIENCE, "the copies")
        for member in cluster.members:
            member.terminate()
        shutil.rmtree(pathlib.Path(cluster.members[late].flag("data-dir")) / "events")
        cluster.members[late].start()
        refused = lambda: ask_http(cluster.endpoints[late], "POST", "/v3/auth/role/add", {"name": "x"})  # noqa: E731
        wait_until(refused, PATIENCE, "a refusal")
        for member in others:
            member.start()
        wait_until(lambda: journal_at(cluster, late, search="earlier"), PATIENCE, "the member's own event")


def test_a_follower_moves_to_another_member_without_a_gap_or_a_repeat(server, cli, tmp_path):
    with AuthCluster(server, members=3, flags=["--election-timeout=2000"]) as cluster:
        publish(cluster.root, "shop/prod/cart", 0)
        command = [*Cairn(cli, "--endpoints", ",".join(cluster.endpoints)).command, "-o", "json", "events", "-f"]
        with (
            (tmp_path / "out").open("w") as out,
            subprocess.Popen([*command, "--kind=release"], stdout=out) as follower,
        ):

            def await_releases(count):
                def releases():
                    return [json.loads(line)["release"] for line in (tmp_path / "out").read_text().splitlines()]

                wait_until(lambda: len(releases()) >= count, PATIENCE, f"{count} releases")
                assert releases() == list(range(1, count + 1))

            try:
                await_releases(1)
                for member in range(3):
                    cluster.members[member].kill()
                    publish(cluster.caller((member + 1) % 3), "shop/prod/cart", member + 1)
                    await_releases(member + 2)
                    cluster.members[member].start()
                    cluster.wait_until_ready()
            finally:
                follower.kill()


def test_a_damaged_or_blocked_journal_stops_no_member(server, cli):
    with AuthCluster(server, flags=FLAGS) as cluster:
        cairn, member, folder = client_of(cli, cluster), cluster.members[0], cluster.directory / "m0/events"
        for number in range(10):
            publish(cluster.root, "shop/prod/cart", number)
        member.terminate()
        whole = (folder / "changes.1").read_bytes()
        (folder / "changes.1").write_bytes(whole[: len(whole) // 2] + bytes(20) + whole[len(whole) // 2 + 20 :])
        cluster.start()
        member.await_log("the journal lacks some events")
        publish(cluster.root, "shop/prod/cart", 10)
        releases = [each["release"] for each in events(cairn, "--kind=release")]
        assert (releases[:4], releases[-1]) == ([1, 2, 3, 4], 11)

        member.terminate()
        shutil.rmtree(folder)
        folder.write_text("no folder")
        cluster.start()
        publish(cluster.root, "shop/prod/cart", 11)
        wait_until(lambda: metric_total(member, "cairn_journal_dropped_total"), PATIENCE, "a dropped event")
        assert events(cairn, "--kind=release")[-1]["release"] == 12
        assert "the journal of events cannot be written" in cairn("doctor", code=None)
        folder.unlink()
        publish(cluster.root, "shop/prod/cart", 12)
        wait_until(lambda: "journal" not in cairn("doctor", code=None), PATIENCE, "the end of the finding", 0.2)
