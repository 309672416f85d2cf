"""The first text's configuration server (§3.2.2, §4.2), and more of what Debian's python3-etcd does."""

import pathlib
import subprocess
import sys
import threading

import etcd
import pytest
from configuration_server import ConfigurationServer
from harness import Api, Client

PROGRAM = pathlib.Path(__file__).parent / "configuration_server.py"


@pytest.fixture
def ready(cluster):
    cluster.wait_until_ready()
    return cluster


@pytest.fixture(scope="module")
def api():
    return Api()


def client_of(member, **options):
    host, port = member.endpoint.split(":")
    return etcd.Client(host=host, port=int(port), **options)


@pytest.fixture
def client(ready):
    made = client_of(ready.members[0])
    yield made
    for name in ("conformance", "_locks"):
        try:
            made.delete(f"/{name}", recursive=True)
        except etcd.EtcdKeyNotFound:
            pass


@pytest.mark.parametrize("count", [1, 3], ids=["one_host", "three_hosts"])
def test_the_program_runs(ready, count):
    command = [sys.executable, PROGRAM, *ready.endpoints[:count]]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert (ran.stdout, ran.stderr, ran.returncode) == ("192.168.1.1\n192.168.1.2\n", "", 0)
    assert ConfigurationServer(ready.endpoints).get_config("/config/nobody") is None


def test_what_the_program_set_is_a_key_of_v3(ready, api):
    ConfigurationServer(ready.endpoints[:1]).set_config("/config/seen", "by v2")
    with Client(api, ready.endpoints[0]) as v3:
        assert v3.KV.Range(api.RangeRequest(key=b"/config/seen")).kvs[0].value == b"by v2"
        v3.KV.Put(api.PutRequest(key=b"/config/seen", value=b"by v3"))
    assert ConfigurationServer(ready.endpoints[:1]).get_config("/config/seen") == "by v3"


def test_values_directories_and_their_leaves(client):
    made = client.write("/conformance/dir/a", "1")
    assert (made.action, made.newKey, made.createdIndex) == ("set", True, made.modifiedIndex)
    assert made.etcd_index == made.modifiedIndex
    client.write("/conformance/dir/b/c", "2")
    again = client.write("/conformance/dir/a", "3")
    assert (again.newKey, again._prev_node.value) == (False, "1")
    read = client.read("/conformance", recursive=True, sorted=True)
    assert read.dir
    assert [(leaf.key, leaf.value) for leaf in read.leaves] == [
        ("/conformance/dir/a", "3"),
        ("/conformance/dir/b/c", "2"),
    ]
    assert "/conformance/dir/b" in client
    assert "/conformance/dir/x" not in client
    assert client.pop("/conformance/dir/a").value == "3"
    client.write("/conformance/empty", None, dir=True)
    with pytest.raises(etcd.EtcdNotFile):
        client.write("/conformance/empty", "a value")
    with pytest.raises(etcd.EtcdNotDir):
        client.write("/conformance/dir/b/c/d", "below a value")
    with pytest.raises(etcd.EtcdDirNotEmpty):
        client.delete("/conformance", dir=True)
    with pytest.raises(etcd.EtcdRootReadOnly):
        client.write("/", "x")
    assert client.delete("/conformance/empty", dir=True).action == "delete"
    assert client.delete("/conformance", recursive=True).dir
    with pytest.raises(etcd.EtcdKeyNotFound):
        client.read("/conformance")


def test_compare_and_swap_in_all_its_forms(client):
    key = "/conformance/cas"
    client.write(key, "1", prevExist=False)
    with pytest.raises(etcd.EtcdAlreadyExist):
        client.write(key, "2", prevExist=False)
    assert client.test_and_set(key, "2", "1").action == "compareAndSwap"
    with pytest.raises(etcd.EtcdCompareFailed):
        client.test_and_set(key, "3", "1")
    read = client.read(key)
    with pytest.raises(etcd.EtcdCompareFailed):
        client.write(key, "3", prevIndex=read.modifiedIndex + 1)
    read.value = "3"
    assert client.update(read).modifiedIndex > read.modifiedIndex
    with pytest.raises(etcd.EtcdCompareFailed):
        client.delete(key, prevValue="2")
    assert client.delete(key, prevValue="3").action == "compareAndDelete"
    with pytest.raises(etcd.EtcdKeyNotFound):
        client.write(key, "x", prevExist=True)


def test_keys_in_order(client):
    made = [client.write("/conformance/queue", str(number), append=True) for number in range(12)]
    keys = [result.key for result in made]
    assert keys == sorted(keys)
    assert len(set(keys)) == 12
    queued = client.read("/conformance/queue", recursive=True, sorted=True)
    assert [leaf.value for leaf in queued.leaves] == [str(number) for number in range(12)]


def test_a_time_to_live_ends_the_key_and_watchers_see_it(client, ready):
    watcher = client_of(ready.members[1])
    made = client.write("/conformance/short", "1", ttl=2)
    assert made.ttl == 2
    assert made.expiration.endswith("Z")
    expired = watcher.watch("/conformance/short", index=made.modifiedIndex + 1, timeout=60)
    assert (expired.action, expired._prev_node.value) == ("expire", "1")
    with pytest.raises(etcd.EtcdKeyNotFound):
        client.read("/conformance/short", quorum=True)  # the watcher is at another member
    directory = client.write("/conformance/shortdir", None, ttl=6, dir=True)  # it is to be there for the next write
    client.write("/conformance/shortdir/inner", "1")
    expired = watcher.watch("/conformance/shortdir/inner", index=directory.modifiedIndex + 2, timeout=60)
    assert (expired.action, expired.key) == ("expire", "/conformance/shortdir")
    with pytest.raises(etcd.EtcdKeyNotFound):
        client.read("/conformance/shortdir", quorum=True)


def test_a_refresh_keeps_the_value_and_tells_nobody(client):
    made = client.write("/conformance/kept", "1", ttl=600)
    refreshed = client.refresh("/conformance/kept", 900)
    assert refreshed.ttl > 600
    written = client.write("/conformance/kept", "2", ttl=600)
    seen = client.watch("/conformance/kept", index=made.modifiedIndex + 1, timeout=30)
    assert seen.modifiedIndex == written.modifiedIndex
    assert client.write("/conformance/kept", "3").ttl is None


def test_watches_wait_go_on_from_an_index_and_reach_below(client, ready):
    other = client_of(ready.members[2])
    begun = client.write("/conformance/watched/a", "0")
    events = []

    def follow():
        for event in client.eternal_watch("/conformance/watched", index=begun.modifiedIndex + 1, recursive=True):
            events.append((event.action, event.key, event.value))
            if event.action == "delete":
                return

    thread = threading.Thread(target=follow)
    thread.start()
    for number in range(5):
        other.write(f"/conformance/watched/{number}", str(number))
    other.delete("/conformance/watched/3")
    thread.join()
    assert events == [("set", f"/conformance/watched/{n}", str(n)) for n in range(5)] + [
        ("delete", "/conformance/watched/3", None)
    ]
    with pytest.raises(etcd.EtcdWatchTimedOut):
        client.watch("/conformance/watched", timeout=0.2)


def test_an_index_that_is_no_longer_known_is_said_to_be_cleared(client):
    first = client.write("/conformance/history", "first").modifiedIndex
    for number in range(1001):
        client.write("/conformance/history", str(number))
    with pytest.raises(etcd.EtcdEventIndexCleared):
        client.watch("/conformance/history", index=first)


def test_locks_let_one_in_at_a_time(client, ready):
    inside, most, order = [], [], []

    def work(number):
        lock = etcd.Lock(client_of(ready.members[number % 3]), "conformance")
        with lock:
            inside.append(number)
            most.append(len(inside))
            assert lock.is_acquired
            order.append(number)
            inside.remove(number)

    threads = [threading.Thread(target=work, args=(number,)) for number in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(order) == list(range(6))
    assert set(most) == {1}
    # What begins with an underscore is not shown to those who do not name it.
    assert all("/_locks" not in leaf.key for leaf in client.read("/", recursive=True).leaves)


def test_the_client_finds_the_members_the_leader_and_versions(client, ready):
    assert len(client.members) == 3
    assert {url for member in client.members.values() for url in member["clientURLs"]} == set(client.machines)
    assert client.leader["id"] in client.members
    assert client.stats["id"] in client.members
    assert client.store_stats["setsSuccess"] >= 0
    assert client.version and client.cluster_version
    found = {client_of(member).stats["state"] for member in ready.members}
    assert found == {"StateLeader", "StateFollower"}


def test_a_client_with_several_hosts_gets_over_the_loss_of_one(ready):
    hosts = tuple((member.endpoint.split(":")[0], int(member.endpoint.split(":")[1])) for member in ready.members)
    client = etcd.Client(host=hosts, allow_reconnect=True)
    client.write("/conformance/failover", "1")
    lost = next(member for member in ready.members if member.endpoint == f"{client.host}:{client.port}")
    lost.kill()
    try:
        # The outcome of a write while the leader may have gone is not always known; a read is repeated by the client.
        assert client.read("/conformance/failover", quorum=True).value == "1"
        assert f"{client.host}:{client.port}" != lost.endpoint
    finally:
        ready.start()
        ready.wait_until_ready()
        client.delete("/conformance", recursive=True)
