"""python3-etcd3 (Debian's 0.12), every call that cairn serves.

Not used, because the library itself fails: `filters` of a watch, and waiting for a lock that is held.
"""

import contextlib
import queue
import threading

import etcd3
import pytest
from harness import despite_elections, wait_until
from harness.auth import BAD_TOKEN, DENIED, NO_LOGIN, OK, WRONG_PASSWORD, outcome
from login_clusters import login_cluster

WAIT_SECONDS = 30

# The library's watch thread asks once more after its channel was closed.
pytestmark = pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")


def connect(cluster, index, **options):
    host, port = cluster.members[index].endpoint.split(":")
    return etcd3.client(host=host, port=int(port), timeout=10, **options)


@pytest.fixture(params=[0, 1, 2], ids=["member0", "member1", "member2"])
def client(cluster, request):
    """A client of each member in turn: leader or follower makes no difference."""
    cluster.wait_until_ready()
    with connect(cluster, request.param) as connected:
        connected.delete_prefix("k/")
        yield connected


def keys(pairs):
    return [metadata.key for _, metadata in pairs]


def test_put_and_get(client):
    assert client.get("k/none") == (None, None)
    client.put("k/a", "1")
    value, metadata = client.get("k/a")
    assert value == b"1" and metadata.key == b"k/a" and metadata.version == 1 and metadata.lease_id == 0
    assert metadata.create_revision == metadata.mod_revision == metadata.response_header.revision
    assert client.put("k/a", "2", prev_kv=True).prev_kv.value == b"1"
    value, metadata = client.get("k/a", serializable=True)
    assert value == b"2" and metadata.version == 2 and metadata.mod_revision > metadata.create_revision
    assert client.put_if_not_exists("k/a", "3") is False
    assert client.put_if_not_exists("k/b", "3") is True
    assert client.replace("k/b", "none", "4") is False
    assert client.replace("k/b", "3", "4") is True
    assert client.get("k/b")[0] == b"4"


def test_ranges_in_every_order(client):
    for key, value in (("a", "3"), ("b", "1"), ("c", "2"), ("b", "9")):
        client.put(f"k/{key}", value)
    assert keys(client.get_prefix("k/")) == [b"k/a", b"k/b", b"k/c"]
    assert keys(client.get_range("k/a", "k/c")) == [b"k/a", b"k/b"]
    assert keys(client.get_prefix("k/", sort_order="descend")) == [b"k/c", b"k/b", b"k/a"]
    expected = {"key": "abc", "version": "acb", "create": "abc", "mod": "acb", "value": "cab"}
    for target, order in expected.items():
        found = keys(client.get_prefix("k/", sort_order="ascend", sort_target=target))
        assert found == [f"k/{key}".encode() for key in order], target
    assert [value for value, _ in client.get_prefix("k/", keys_only=True)] == [b"", b"", b""]
    assert {b"k/a", b"k/b", b"k/c"} <= set(keys(client.get_all()))
    assert client.get_prefix_response("k/").count == 3


def test_delete(client):
    for key in "abc":
        client.put(f"k/{key}", key)
    assert client.delete("k/a") is True
    assert client.delete("k/a") is False
    response = client.delete("k/b", prev_kv=True, return_response=True)
    assert response.deleted == 1 and response.prev_kvs[0].value == b"b"
    assert client.delete_prefix("k/").deleted == 1


def test_transactions(client):
    client.put("k/a", "1")
    of = client.transactions
    revision = client.get("k/a")[1].mod_revision
    holding = [of.value("k/a") == "1", of.version("k/a") > 0, of.create("k/a") == revision]
    holding += [of.mod("k/a") < revision + 1, of.version("k/none") == 0, of.value("k/a") != "2"]
    inner = of.txn(compare=[of.value("k/a") == "1"], success=[of.put("k/c", "3")], failure=[of.delete("k/a")])
    succeeded, responses = client.transaction(
        compare=holding, success=[of.get("k/a"), of.put("k/b", "2"), inner], failure=[of.delete("k/a")]
    )
    assert succeeded and responses[0][0][0] == b"1"
    assert client.get("k/b")[0] == b"2" and client.get("k/c")[0] == b"3"
    succeeded, responses = client.transaction(
        compare=[of.version("k/a") > 5], success=[], failure=[of.delete("k/a"), of.get("k/", "k0")]
    )
    assert not succeeded and keys(responses[1]) == [b"k/b", b"k/c"]


def test_compaction(client):
    client.put("k/a", "1")
    client.put("k/a", "2")
    revision = client.get("k/a")[1].mod_revision
    client.compact(revision)
    client.put("k/a", "3")
    client.compact(revision + 1, physical=True)
    events, cancel = client.watch("k/a", start_revision=revision)
    with pytest.raises(etcd3.exceptions.RevisionCompactedError) as compacted:
        next(events)
    assert compacted.value.compacted_revision == revision + 1
    cancel()


def test_leases(client):
    lease = client.lease(600)
    client.put("k/leased", "x", lease=lease)
    assert client.get("k/leased")[1].lease_id == lease.id
    assert lease.granted_ttl == 600 and 590 <= lease.remaining_ttl <= 600
    assert list(lease.keys) == [b"k/leased"]
    assert [response.TTL for response in lease.refresh()] == [600]
    lease.revoke()
    assert client.get("k/leased") == (None, None)
    chosen = client.lease(300, lease_id=lease.id + 1)
    assert chosen.id == lease.id + 1
    client.revoke_lease(chosen.id)


def test_watch_delivers_changes_in_order(client):
    events, cancel = client.watch_prefix("k/", prev_kv=True)
    client.put("k/a", "1")
    client.put("k/a", "2")
    client.delete("k/a")
    seen = [next(events) for _ in range(3)]
    assert [type(event).__name__ for event in seen] == ["PutEvent", "PutEvent", "DeleteEvent"]
    assert [event.prev_value for event in seen] == [b"", b"1", b"2"]
    revisions = [event.mod_revision for event in seen]
    assert revisions == sorted(set(revisions))
    cancel()


def test_watch_from_a_past_revision(client):
    client.put("k/a", "1")
    first = client.get("k/a")[1].mod_revision
    client.delete("k/a")
    client.put("k/a", "2")
    events, cancel = client.watch("k/a", start_revision=first)
    assert [next(events).value for _ in range(3)] == [b"1", b"", b"2"]
    cancel()


def test_watch_callback_and_once(client):
    arrived = queue.Queue()
    watch = client.add_watch_callback("k/a", arrived.put, progress_notify=True)
    client.put("k/a", "1")
    assert arrived.get(timeout=WAIT_SECONDS).events[0].value == b"1"
    client.cancel_watch(watch)
    revision = client.get("k/a")[1].mod_revision
    assert client.watch_once("k/a", timeout=WAIT_SECONDS, start_revision=revision).value == b"1"


def test_lock_excludes_and_hands_over(client):
    first = client.lock("k-lock", ttl=60)
    assert first.acquire(timeout=WAIT_SECONDS) and first.is_acquired()
    second = client.lock("k-lock", ttl=60)
    with pytest.raises(TypeError):  # how this library meets a held lock beside Debian's tenacity
        second.acquire(timeout=1)
    assert first.release()
    with second:
        assert second.is_acquired()
        second.refresh()


def test_status_and_members(client, cluster):
    status = client.status()
    assert status.version.startswith("3.") and status.db_size > 0 and status.raft_index > 0 and status.raft_term > 0
    assert status.leader.name in ("m0", "m1", "m2")
    members = list(client.members)
    assert sorted(member.name for member in members) == ["m0", "m1", "m2"]
    assert {url for member in members for url in member.client_urls} == {f"http://{e}" for e in cluster.endpoints}
    assert list(client.list_alarms()) == []


def test_watch_resumes_and_lease_lives_across_kill_9_of_its_member(cluster):
    """The library knows one endpoint; a user goes on with the next member from the revision after the last seen."""
    cluster.wait_until_ready()
    leader = cluster.leader()
    with connect(cluster, leader) as client, connect(cluster, (leader + 1) % 3) as other:
        lease = client.lease(10)
        client.put("alive", "yes", lease=lease)
        arrived = queue.Queue()
        client.add_watch_callback("event", arrived.put)
        client.put("event", "1")
        last = arrived.get(timeout=WAIT_SECONDS).events[0]
        assert last.value == b"1"

        cluster.members[leader].kill()
        assert isinstance(arrived.get(timeout=WAIT_SECONDS), Exception), "the watch must tell that it broke"
        put_across_election(other, "event", "2")
        events, cancel = other.watch("event", start_revision=last.mod_revision + 1)
        assert next(events).value == b"2"
        other.put("event", "3")
        assert next(events).value == b"3"
        cancel()

        stop = threading.Event()
        for _ in range(12):  # for longer than the lease would live by itself
            assert [response.TTL for response in other.refresh_lease(lease.id)] == [10]
            stop.wait(1)
        assert other.get("alive")[0] == b"yes"
        cluster.members[leader].start()
        cluster.wait_until_ready()
        other.revoke_lease(lease.id)
    with connect(cluster, leader) as client:
        assert client.get("event")[0] == b"3" and client.get("alive") == (None, None)


def put_across_election(client, key, value):
    """Asks until a leader takes it; what an earlier try did after all is not done again."""
    of = client.transactions
    for _ in range(100):
        with contextlib.suppress(etcd3.exceptions.ConnectionFailedError, etcd3.exceptions.ConnectionTimeoutError):
            client.transaction(compare=[of.value(key) == value], success=[], failure=[of.put(key, value)])
            return
    raise AssertionError("no leader took the put")


def log_in(cluster, members, identity=None, **login):
    """The library takes one host and one port, but gRPC reads "ipv4:A,B" as a list and fails over within it."""
    host, _, port = ("ipv4:" + ",".join(cluster.endpoints[index] for index in members)).rpartition(":")
    files = {"cert_cert": identity.cert, "cert_key": identity.key} if identity else {}
    options = {"grpc.ssl_target_name_override": "localhost", "grpc.max_reconnect_backoff_ms": 1000}.items()
    return despite_elections(
        lambda: etcd3.client(host, port, cluster.trusted, timeout=WAIT_SECONDS, grpc_options=options, **files, **login)
    )


def put_despite_fail_over(client, key):
    """Returns the outcome of a put. The library raises its own exceptions if the member or the leader was lost."""
    return wait_until(lambda: outcome(client.put, key, ""), 2 * WAIT_SECONDS, f"an answer to the put of {key}")


def test_logins_by_password_and_certificate_survive_fail_over_and_restarts(cluster):
    with login_cluster(cluster.program) as secured, contextlib.ExitStack() as clients:
        with log_in(secured, [2]) as stranger:
            assert put_despite_fail_over(stranger, "bob/a") == NO_LOGIN
        assert outcome(log_in, secured, [2], user="bob", password="wrong") == WRONG_PASSWORD

        ann, bob = secured.ca.issue("ann"), {"user": "bob", "password": "bob"}
        logins = {
            "password": (clients.enter_context(log_in(secured, [2], **bob)), "bob/", "ann/"),
            "certificate": (clients.enter_context(log_in(secured, [0, 1], ann)), "ann/", "bob/"),
            "both": (clients.enter_context(log_in(secured, [0, 1], ann, **bob)), "bob/", "ann/"),
        }

        # The library logs in only once, so every check uses the first tokens.
        def check_rights():
            for name, (client, own, foreign) in logins.items():
                outcomes = put_despite_fail_over(client, own), put_despite_fail_over(client, foreign)
                assert outcomes == (OK, DENIED), name

        check_rights()
        for member in secured.members[:2]:
            member.kill()
            check_rights()
            secured.start()
        for member in secured.members:
            member.kill()
        secured.start()
        check_rights()


def test_an_expired_token_is_refused_and_a_new_login_works(cluster):
    with login_cluster(cluster.program, members=1, flags=["--auth-token-ttl=3"]) as secured:
        with log_in(secured, [0], user="bob", password="bob") as client:
            wait_until(lambda: secured.metric(0, "cairn_auth_tokens") == 0, WAIT_SECONDS, "the expiry", every=0.2)
            assert put_despite_fail_over(client, "bob/a") == BAD_TOKEN
        with log_in(secured, [0], user="bob", password="bob") as client:
            assert put_despite_fail_over(client, "bob/a") == OK
