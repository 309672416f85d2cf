"""Keys, locks, sessions and transactions of Consul's API with Debian's python3-consul, beside etcd's API: one key by two
doors, and a member killed while a lock is held."""

import base64
import socket
import threading

import consul
import pytest
import requests
from harness import wait_until


@pytest.fixture
def members(cluster, doors):
    cluster.wait_until_ready()
    return [consul.Consul(port=door.consul) for door in doors]


@pytest.fixture(params=[0, 1, 2], ids=["member0", "member1", "member2"])
def client(members, request):
    return members[request.param]


class Waiting:
    """A call in a thread of its own."""

    def __init__(self, call):
        self.answers = []
        self.thread = threading.Thread(target=lambda: self.answers.append(call()))
        self.thread.start()

    def answer(self):
        self.thread.join(120)
        assert self.answers, "the call has not been answered"
        return self.answers[0]


def holder(client, key):
    return client.kv.get(key)[1].get("Session")


# --- Keys ---


def test_keys_are_put_found_and_deleted(client):
    assert client.kv.get("py/none")[1] is None
    assert client.kv.put("py/a", "one", flags=7)
    assert client.kv.put("py/b/c", b"\x00\xff")
    assert client.kv.put("py/marker", None)
    index, found = client.kv.get("py/a")
    assert (found["Value"], found["Flags"], found["LockIndex"]) == (b"one", 7, 0)
    assert int(index) == found["ModifyIndex"] == found["CreateIndex"]
    assert client.kv.get("py/b/c")[1]["Value"] == b"\x00\xff"
    assert client.kv.get("py/marker")[1]["Value"] is None
    assert [entry["Key"] for entry in client.kv.get("py/", recurse=True)[1]] == ["py/a", "py/b/c", "py/marker"]
    assert client.kv.get("py/", keys=True, separator="/")[1] == ["py/a", "py/b/", "py/marker"]
    assert client.kv.delete("py/a")
    assert client.kv.get("py/a")[1] is None
    assert client.kv.delete("py/", recurse=True)
    assert client.kv.get("py/", recurse=True)[1] is None


def test_cas_sets_and_deletes_at_its_index_only(client):
    assert client.kv.put("py/cas", "1", cas=0)
    assert not client.kv.put("py/cas", "2", cas=0)
    modified = client.kv.get("py/cas")[1]["ModifyIndex"]
    assert not client.kv.put("py/cas", "2", cas=modified - 1)
    assert client.kv.put("py/cas", "2", cas=modified)
    assert not client.kv.delete("py/cas", cas=modified)
    assert client.kv.delete("py/cas", cas=client.kv.get("py/cas")[1]["ModifyIndex"])
    assert client.kv.get("py/cas")[1] is None


def test_a_key_is_one_key_for_both_doors(client, cluster):
    api = cluster.api
    with cluster.connect(0) as etcd:
        put = etcd.KV.Put(api.PutRequest(key=b"both", value=b"from etcd"), timeout=10)
        found = client.kv.get("both")[1]
        assert (found["Value"], found["ModifyIndex"]) == (b"from etcd", put.header.revision)
        assert client.kv.put("both", "from consul", cas=put.header.revision, flags=5)
        (seen,) = etcd.KV.Range(api.RangeRequest(key=b"both"), timeout=10).kvs
        assert (seen.value, seen.version, seen.create_revision) == (b"from consul", 2, put.header.revision)
        assert client.kv.get("both")[1]["ModifyIndex"] == seen.mod_revision
        assert etcd.KV.DeleteRange(api.DeleteRangeRequest(key=b"both"), timeout=10).deleted == 1
        assert client.kv.get("both")[1] is None
        client.kv.put("both", "again")
        assert client.kv.get("both")[1]["Flags"] == 0, "flags went with the key"
        client.kv.delete("both")
        assert etcd.KV.Range(api.RangeRequest(key=b"both"), timeout=10).count == 0


def test_a_blocking_query_wakes_for_its_key_alone_and_by_either_door(client, cluster):
    api = cluster.api
    client.kv.put("py/wait", "0")
    index, _ = client.kv.get("py/wait")
    waiting = Waiting(lambda: client.kv.get("py/wait", index=index, wait="60s"))
    with cluster.connect(1) as etcd:
        for i in range(1000):
            etcd.KV.Put(api.PutRequest(key=b"py/waiter", value=b"%d" % i), timeout=10)
        assert client.kv.get("py/wait")[0] == index
        assert not waiting.answers
        etcd.KV.Put(api.PutRequest(key=b"py/wait", value=b"1"), timeout=10)
    woken_at, found = waiting.answer()
    assert (found["Value"], int(woken_at)) == (b"1", found["ModifyIndex"])
    waiting = Waiting(lambda: client.kv.get("py/w", index=woken_at, wait="60s", recurse=True))
    client.kv.delete("py/wait")
    later, left = waiting.answer()
    assert int(later) > int(woken_at)
    assert [entry["Key"] for entry in left] == ["py/waiter"]
    # A key that is not there can be waited for.
    index, missing = client.kv.get("py/wait")
    assert missing is None
    waiting = Waiting(lambda: client.kv.get("py/wait", index=index, wait="60s"))
    client.kv.put("py/wait", "2")
    assert waiting.answer()[1]["Value"] == b"2"
    client.kv.delete("py/", recurse=True)


# --- Sessions and locks ---


def test_sessions_are_created_shown_renewed_and_destroyed(client):
    session = client.session.create(name="worker", ttl=20, lock_delay=5, behavior="delete")
    shown = client.session.info(session)[1]
    assert (shown["Name"], shown["TTL"], shown["LockDelay"], shown["Behavior"]) == ("worker", "20s", 5 * 10**9, "delete")
    assert shown["Node"] == "127.0.0.1"
    assert session in [known["ID"] for known in client.session.list()[1]]
    assert session in [known["ID"] for known in client.session.node("127.0.0.1")[1]]
    assert client.session.renew(session)["ID"] == session
    assert client.session.destroy(session)
    assert client.session.info(session)[1] is None
    with pytest.raises(consul.NotFound):
        client.session.renew(session)


def test_a_lock_is_one_sessions_at_a_time_across_the_members(members):
    first, second = members[0].session.create(lock_delay=0), members[1].session.create(lock_delay=0)
    assert members[0].kv.put("lock", "a", acquire=first)
    assert not members[1].kv.put("lock", "b", acquire=second)
    assert holder(members[2], "lock") == first
    assert not members[1].kv.put("lock", "b", release=second)
    index, _ = members[1].kv.get("lock")
    waiting = Waiting(lambda: members[1].kv.get("lock", index=index, wait="60s"))
    assert members[0].kv.put("lock", "a", release=first)
    assert "Session" not in waiting.answer()[1]
    assert members[1].kv.put("lock", "b", acquire=second)
    found = members[2].kv.get("lock")[1]
    assert (found["Session"], found["LockIndex"], found["Value"]) == (second, 2, b"b")
    for session in (first, second):
        assert members[2].session.destroy(session)
    assert holder(members[0], "lock") is None
    members[0].kv.delete("lock")
    with pytest.raises(consul.ConsulException, match="invalid session"):
        members[0].kv.put("lock", "a", acquire=first)


def test_the_lock_delay_is_kept_and_passes(members):
    held = members[0].session.create(lock_delay=15)
    assert members[0].kv.put("delayed/long", "a", acquire=held)
    assert members[0].session.destroy(held)
    brief = members[0].session.create(lock_delay=1)
    assert members[0].kv.put("delayed/short", "a", acquire=brief)
    assert members[0].session.destroy(brief)
    other = members[1].session.create(lock_delay=0)
    assert not members[1].kv.put("delayed/long", "b", acquire=other)
    assert members[1].kv.put("delayed/long", "c"), "the delay is the lock's, not the key's"
    wait_until(lambda: members[1].kv.put("delayed/short", "b", acquire=other), 60, "the lock-delay passes")
    members[1].session.destroy(other)
    members[1].kv.delete("delayed/", recurse=True)


def test_a_session_ends_with_the_critical_check_of_its_service(members):
    client, other = members[0], members[2]
    client.agent.service.register("job", check=consul.Check.ttl("60s"))
    with pytest.raises(consul.ConsulException, match="Missing check 'service:none' registration"):
        client.session.create(checks=["serfHealth", "service:none"])
    with pytest.raises(consul.ConsulException, match="Check 'service:job' is in critical state"):
        client.session.create(checks=["serfHealth", "service:job"])
    client.agent.check.ttl_pass("service:job")
    session = client.session.create(checks=["serfHealth", "service:job"], behavior="delete")
    assert client.kv.put("job/leader", "me", acquire=session)
    index, _ = other.kv.get("job/leader")
    waiting = Waiting(lambda: other.kv.get("job/leader", index=index, wait="60s"))
    client.agent.check.ttl_fail("service:job")
    assert waiting.answer()[1] is None, "its keys are deleted"
    assert other.session.info(session)[1] is None
    client.agent.service.deregister("job")


def test_a_check_that_has_not_run_yet_releases_no_locks(members):
    client, other = members[0], members[1]
    client.agent.service.register("steady", check=consul.Check.ttl("60s"))
    client.agent.check.ttl_pass("service:steady")
    session = client.session.create(checks=["serfHealth", "service:steady"])
    assert client.kv.put("steady/leader", "me", acquire=session)
    check = consul.Check.http("http://127.0.0.1:1/", "60s")
    client.agent.check.register("page", check=check, service_id="steady")
    assert holder(other, "steady/leader") == session
    client.agent.service.deregister("steady")


def test_reports_reach_the_service_that_registered_the_check_last(members):
    first, second, third = members

    def status():
        checks = third.agent.checks().values()
        return {check["ServiceID"]: check["Status"] for check in checks if check["ServiceName"] == "restarts"}

    def register(client, service_id):
        client.agent.service.register("restarts", service_id, check={"CheckID": "alive", "TTL": "60s"})

    register(first, "restarts-1")
    second.agent.check.ttl_pass("alive")
    register(first, "restarts-2")
    assert status() == {"restarts-1": "passing", "restarts-2": "critical"}
    second.agent.check.ttl_pass("alive", notes="disk ok\nmemory ok")
    assert status()["restarts-2"] == "passing"
    assert third.agent.checks()["alive"]["Output"] == "disk ok memory ok"
    for service_id in ("restarts-1", "restarts-2"):
        first.agent.service.deregister(service_id)


def test_a_session_ends_with_a_check_that_members_run(members):
    client, other = members[0], members[1]

    def begin(port):
        check = consul.Check.tcp("127.0.0.1", port, "1s", timeout="1s")
        client.agent.check.register("port", check=check, service_id="worker")
        wait_until(lambda: client.agent.checks()["port"]["Status"] == "passing", 60, "the check to pass")
        session = client.session.create(checks=["serfHealth", "port"], lock_delay=0)
        assert client.kv.put("worker/leader", "me", acquire=session)
        return session

    client.agent.service.register("worker", address="127.0.0.1")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        session = begin(listener.getsockname()[1])
        client.agent.check.deregister("port")
        assert other.session.info(session)[1] is None, "the check is there no longer"
        assert holder(other, "worker/leader") is None
        session = begin(listener.getsockname()[1])
    wait_until(lambda: other.session.info(session)[1] is None, 90, "the check to fail and end the session")
    assert holder(other, "worker/leader") is None
    client.agent.service.deregister("worker")


def test_a_lock_outlives_a_killed_leader_and_ends_with_its_session(members, cluster):
    leader = cluster.leader()
    alive = [member for i, member in enumerate(members) if i != leader]
    short, long = alive[0].session.create(ttl=10, lock_delay=0), alive[1].session.create(lock_delay=0)
    assert alive[0].kv.put("ha/short", "a", acquire=short)
    assert alive[1].kv.put("ha/long", "b", acquire=long)
    index, _ = alive[1].kv.get("ha/short")
    waiting = Waiting(lambda: alive[1].kv.get("ha/short", index=index, wait="120s"))
    cluster.members[leader].kill()
    cluster.wait_until_ready()
    assert holder(alive[0], "ha/long") == long
    assert not alive[0].kv.put("ha/long", "x", acquire=alive[0].session.create())
    # Nobody renews it.
    released_at, found = waiting.answer()
    assert "Session" not in found
    assert int(released_at) > int(index)
    assert alive[0].session.info(short)[1] is None
    assert alive[0].kv.put("ha/short", "c", acquire=long)
    cluster.members[leader].start()
    cluster.wait_until_ready()
    assert holder(members[leader], "ha/long") == holder(members[leader], "ha/short") == long
    for session in members[leader].session.list()[1]:
        members[leader].session.destroy(session["ID"])
    members[leader].kv.delete("ha/", recurse=True)


# --- Transactions (this python-consul has no call for them) ---


def test_a_transaction_is_all_or_nothing(doors, members, cluster):
    url = f"http://127.0.0.1:{doors[1].consul}/v1/txn"
    value = base64.b64encode(b"1").decode()
    done = requests.put(
        url,
        json=[
            {"KV": {"Verb": "check-not-exists", "Key": "txn/a"}},
            {"KV": {"Verb": "set", "Key": "txn/a", "Value": value, "Flags": 2}},
            {"KV": {"Verb": "set", "Key": "txn/b", "Value": value}},
            {"KV": {"Verb": "get-tree", "Key": "txn/"}},
        ],
    )
    assert done.status_code == 200
    tree = done.json()["Results"][2:]
    assert [(result["KV"]["Key"], result["KV"]["Value"]) for result in tree] == [("txn/a", value), ("txn/b", value)]
    with cluster.connect(2) as etcd:
        found = etcd.KV.Range(cluster.api.RangeRequest(key=b"txn/", range_end=b"txn0"), timeout=10).kvs
    assert len({kv.mod_revision for kv in found}) == 1, "one revision"
    failed = requests.put(
        url,
        json=[
            {"KV": {"Verb": "delete-tree", "Key": "txn/"}},
            {"KV": {"Verb": "cas", "Key": "txn/a", "Value": value, "Index": 1}},
            {"KV": {"Verb": "lock", "Key": "txn/b", "Session": "nobody"}},
        ],
    )
    assert failed.status_code == 409
    errors = failed.json()["Errors"]
    assert [error["OpIndex"] for error in errors] == [1, 2]
    assert "index is stale" in errors[0]["What"]
    assert len(members[0].kv.get("txn/", recurse=True)[1]) == 2
    members[0].kv.delete("txn/", recurse=True)


def test_events_are_neither_kept_nor_sent(client):
    assert client.event.list()[1] == []
    with pytest.raises(consul.ConsulException, match="501"):
        client.event.fire("deploy")
