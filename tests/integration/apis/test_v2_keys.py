"""etcd's v2 keys API: each answer beside that of etcd's own, and what only a cluster and two APIs on one store show."""

import http.client
import json
import re
import shutil
import threading
import urllib.parse

import pytest

from harness import Client, Cluster
from harness.http_versions import http_connection



class Answer:
    def __init__(self, response):
        self.status = response.status
        self.headers = {name.lower(): value for name, value in response.getheaders()}
        self.text = response.read().decode()

    @property
    def json(self):
        return json.loads(self.text)


def ask(member, method, path, fields=None, timeout=30):
    """Fields stand in the query of a GET or DELETE, else in the body."""
    is_etcd = str(member.command[0]).endswith("/etcd")  # Without TLS, etcd serves its routes only over HTTP/1.1.
    connection = (http.client.HTTPConnection if is_etcd else http_connection)(member.endpoint, timeout=timeout)
    form = urllib.parse.urlencode(fields or {})
    try:
        if method in ("GET", "DELETE"):
            connection.request(method, f"{path}?{form}" if form else path)
        else:
            connection.request(method, path, body=form, headers={"content-type": "application/x-www-form-urlencoded"})
        return Answer(connection.getresponse())
    finally:
        connection.close()


def keys(member, method, path, timeout=30, **fields):
    return ask(member, method, "/v2/keys" + path, fields, timeout)


# --- Beside etcd ---

# etcd 3.4 carries this request out, as cairn does. etcd 3.5.16 answers it with an internal error.
DIRECTORY_UPDATE = ("PUT", "/t/d", {"dir": "true", "prevExist": "true", "ttl": "500"})

# A conversation that visits every rule: (method, path, fields).
CONVERSATION = [
    ("GET", "/t", {}),
    ("PUT", "/t/a", {"value": "1"}),
    ("PUT", "/t/a", {"value": "2"}),
    ("GET", "/t/a", {}),
    ("GET", "/t/a/", {}),
    ("GET", "/t/a", {"quorum": "true"}),
    ("PUT", "/t/a/b", {"value": "below a file"}),
    ("PUT", "/t", {"value": "a directory"}),
    ("PUT", "/t", {"dir": "true"}),
    ("PUT", "/t/d", {"dir": "true"}),
    ("PUT", "/t/d", {"dir": "true", "prevExist": "false"}),
    DIRECTORY_UPDATE,
    ("GET", "/t/d", {}),
    ("PUT", "/t/d", {"prevExist": "true", "value": "x"}),
    ("PUT", "/t/a", {"dir": "true"}),
    ("GET", "/t/a", {}),
    ("DELETE", "/t/a", {}),
    ("DELETE", "/t/a", {"dir": "true"}),
    ("PUT", "/t/new", {"value": "", "prevExist": "false"}),
    ("PUT", "/t/new", {"value": "x", "prevExist": "false"}),
    ("PUT", "/t/new", {"value": "x", "prevExist": "true"}),
    ("PUT", "/t/none", {"value": "x", "prevExist": "true"}),
    ("PUT", "/t/none", {"value": "x", "prevValue": "y"}),
    ("PUT", "/t/none", {"value": "x", "prevIndex": "7"}),
    ("PUT", "/t/new", {"value": "y", "prevValue": "z"}),
    ("PUT", "/t/new", {"value": "y", "prevIndex": "1"}),
    ("PUT", "/t/new", {"value": "y", "prevValue": "z", "prevIndex": "1"}),
    ("PUT", "/t/new", {"value": "y", "prevValue": "x", "prevIndex": "1"}),
    ("PUT", "/t/new", {"value": "y", "prevValue": "x"}),
    ("PUT", "/t/new", {"value": "z", "prevValue": "y", "prevExist": "true"}),
    ("PUT", "/t/new", {"value": "z", "prevValue": ""}),
    ("PUT", "/t/d", {"value": "z", "prevValue": "a"}),
    ("DELETE", "/t/new", {"prevValue": "a"}),
    ("DELETE", "/t/new", {"prevIndex": "1"}),
    ("DELETE", "/t/d", {"prevIndex": "1", "dir": "true"}),
    ("DELETE", "/t/new", {"prevValue": "z"}),
    ("DELETE", "/t/new", {}),
    ("PUT", "/t/ttl", {"value": "1", "ttl": "500"}),
    ("GET", "/t/ttl", {}),
    ("PUT", "/t/ttl", {"refresh": "true", "ttl": "600", "prevExist": "true"}),
    ("PUT", "/t/ttl", {"refresh": "true", "prevExist": "true"}),
    ("PUT", "/t/ttl", {"refresh": "true", "ttl": "600", "value": "x", "prevExist": "true"}),
    ("PUT", "/t/gone", {"refresh": "true", "ttl": "600", "prevExist": "true"}),
    ("PUT", "/t/ttl", {"value": "2", "prevExist": "true"}),
    ("GET", "/t/ttl", {}),
    ("PUT", "/t/ttl", {"value": "3", "noValueOnSuccess": "true"}),
    ("POST", "/t/q", {"value": "first"}),
    ("POST", "/t/q", {"value": "second", "ttl": "500"}),
    ("POST", "/t/ttl", {"value": "below a file"}),
    ("PUT", "/t/deep/er/still", {"value": "x"}),
    ("PUT", "/t/_hidden", {"value": "x"}),
    ("PUT", "/t/_dir/x", {"value": "x"}),
    ("GET", "/t", {}),
    ("GET", "/t", {"sorted": "true", "recursive": "true"}),
    ("GET", "/t/_dir", {"recursive": "true"}),
    ("GET", "/t/_hidden", {}),
    ("DELETE", "/t/deep", {}),
    ("DELETE", "/t/deep", {"dir": "true"}),
    ("DELETE", "/t/deep/er/still", {}),
    ("GET", "/t/deep", {"recursive": "true"}),
    ("DELETE", "/t/deep/er", {"dir": "true"}),
    ("DELETE", "/t/deep", {"recursive": "true"}),
    ("GET", "/t/deep", {}),
    ("PUT", "/", {"value": "x"}),
    ("DELETE", "/", {"recursive": "true"}),
    ("PUT", "/t/x", {"value": "x", "ttl": "soon"}),
    ("PUT", "/t/x", {"value": "x", "prevIndex": "one"}),
    ("PUT", "/t/x", {"value": "x", "prevExist": "maybe"}),
    ("PUT", "/t/x", {"value": "x", "wait": "true"}),
    ("GET", "/t/x", {"recursive": "perhaps"}),
    ("GET", "/t/x", {"wait": "true", "waitIndex": "none"}),
    ("PUT", "/t/x", {"value": "ä ☃ \" \\ \n"}),
    ("GET", "/t/x", {}),
    ("PUT", "/t/x", {"value": "a\0b"}),
    ("PUT", "/t/x", {"value": "\0", "prevValue": "a\0b"}),
    ("PUT", "/t/ä b", {"value": "1"}),
    ("DELETE", "/t", {"recursive": "true"}),
    ("GET", "/", {}),
]


def normal(value, first_index):
    """Without what two stores cannot have alike: where they began to count, and times."""
    if isinstance(value, list):
        return [normal(item, first_index) for item in value]
    if not isinstance(value, dict):
        return value
    result = {}
    for name, item in value.items():
        if name == "createdIndex":
            continue  # etcd's `set` makes a new node of an old key; ours keeps the key's create revision
        if name == "modifiedIndex" and value.get("dir") and "ttl" in value:
            continue  # etcd's directory keeps its index when it gets another time to live
        if name in ("modifiedIndex", "index"):
            item -= first_index if item else 0  # 0: the store was not looked at
        elif name == "expiration":
            item = "a time"
        elif name == "ttl":
            item = round(item / 100)  # a slow machine is some seconds further
        elif name == "key":
            item = re.sub(r"\d{20}", lambda number: str(int(number.group()) - first_index), item)
        elif name == "nodes":
            item = sorted(item, key=lambda node: node["key"])  # etcd's are in no order unless it is asked for
        elif name == "cause":
            item = re.sub(r"\[1 != \d+\]", "[1 != INDEX]", item)
        result[name] = normal(item, first_index)
    return result


def updates_directories(member):
    keys(member, "PUT", "/probe", dir="true")
    answer = keys(member, "PUT", "/probe", **DIRECTORY_UPDATE[2])
    keys(member, "DELETE", "/probe", dir="true")
    return answer.status == 200


def converse(member, conversation):
    said = []
    first_index = keys(member, "PUT", "/begin", value="x").json["node"]["modifiedIndex"]
    keys(member, "DELETE", "/begin")
    for method, path, fields in conversation:
        answer = keys(member, method, urllib.parse.quote(path), **fields)
        assert answer.headers["content-type"].startswith("application/json"), answer.text
        assert answer.json.get("index", int(answer.headers["x-etcd-index"])) == int(answer.headers["x-etcd-index"])
        said.append(((method, path, fields), answer.status, normal(answer.json, first_index)))
    return said


def test_every_answer_is_etcd_s(server):
    etcd = shutil.which("etcd")
    assert etcd, "no etcd: install etcd-server"
    with Cluster(etcd, members=1, flags=["--enable-v2=true"]) as cluster:
        can_update = updates_directories(cluster.members[0])
        conversation = [step for step in CONVERSATION if can_update or step is not DIRECTORY_UPDATE]
        expected = converse(cluster.members[0], conversation)
    with Cluster(server, members=1) as cluster:
        assert updates_directories(cluster.members[0])
        answered = converse(cluster.members[0], conversation)
    for ours, theirs in zip(answered, expected):
        assert ours == theirs


def test_every_event_is_etcd_s(server):
    etcd = shutil.which("etcd")
    assert etcd, "no etcd: install etcd-server"

    def events_of(member):
        first = keys(member, "PUT", "/w/begin", value="x").json["node"]["modifiedIndex"]
        keys(member, "PUT", "/w/a", value="1")
        keys(member, "PUT", "/w/a", value="2", prevExist="true")
        keys(member, "PUT", "/w/a", value="3", prevValue="2")
        keys(member, "PUT", "/w/becomes", value="7", ttl="500")
        keys(member, "PUT", "/w/becomes", dir="true")
        keys(member, "PUT", "/w/a", refresh="true", ttl="500", prevExist="true")
        keys(member, "POST", "/w/q", value="4")
        keys(member, "PUT", "/w/_hidden", value="5")
        keys(member, "PUT", "/w/d", dir="true")
        keys(member, "PUT", "/w/d/e/f", value="6")
        keys(member, "DELETE", "/w/d", recursive="true")
        keys(member, "DELETE", "/w/a", prevValue="3")
        last = keys(member, "PUT", "/w/end", value="x").json["node"]["modifiedIndex"]
        seen = []

        def wait(path, index, recursive="false"):
            nonlocal seen
            event = keys(member, "GET", path, wait="true", recursive=recursive, waitIndex=index).json
            seen = [*seen, normal(event, first)]
            return event["node"]["modifiedIndex"] + 1

        index = first
        while index <= last:
            index = wait("/w", index, "true")
        # etcd tells of hidden nodes when it is asked for what was, not when it happens; ours in neither case.
        seen = [event for event in seen if "/_" not in event["node"]["key"]]
        index = wait("/w/d/e/f", first)
        wait("/w/d/e/f", index)  # the directory above it went
        wait("/w/_hidden", first)
        wait("/w/a", wait("/w/a", first))
        wait("/w", 1, "true")
        return seen

    with Cluster(etcd, members=1, flags=["--enable-v2=true"]) as cluster:
        expected = events_of(cluster.members[0])
    with Cluster(server, members=1) as cluster:
        answered = events_of(cluster.members[0])
    assert answered == expected


# --- In a cluster, and beside v3 ---


@pytest.fixture
def members(shared_cluster):
    return shared_cluster.members


@pytest.fixture
def v3(members, api):
    with Client(api, members[0].endpoint) as client:
        yield client


def test_v2_shows_what_v3_put_and_the_other_way_round(members, v3, api):
    v3.KV.Put(api.PutRequest(key=b"/both/by/v3", value=b"3"))
    v3.KV.Put(api.PutRequest(key=b"not-a-path", value=b"unseen"))
    v3.KV.Put(api.PutRequest(key=b"/both//empty", value=b"unseen"))
    keys(members[0], "PUT", "/both/by/v2", value="2")
    got = keys(members[0], "GET", "/both", recursive="true").json["node"]
    assert [(node["key"], node["value"]) for node in got["nodes"][0]["nodes"]] == [("/both/by/v2", "2"), ("/both/by/v3", "3")]
    found = v3.KV.Range(api.RangeRequest(key=b"/both/", range_end=b"/both0"))
    assert [kv.key for kv in found.kvs] == [b"/both//empty", b"/both/by/v2", b"/both/by/v3"]
    # What v2 keeps beside the keys is not seen, not even by who reads all.
    everything = v3.KV.Range(api.RangeRequest(key=b"\0", range_end=b"\0", keys_only=True))
    assert all(kv.key[:1] == b"/" or kv.key == b"not-a-path" for kv in everything.kvs)
    assert keys(members[0], "DELETE", "/both", recursive="true").status == 200
    assert v3.KV.Range(api.RangeRequest(key=b"/both/", range_end=b"/both0", count_only=True)).count == 0


def test_a_key_of_v3_that_is_also_a_prefix_is_a_file(members, v3, api):
    v3.KV.Put(api.PutRequest(key=b"/two/faced", value=b"file"))
    v3.KV.Put(api.PutRequest(key=b"/two/faced/below", value=b"reachable"))
    listed = keys(members[0], "GET", "/two", recursive="true").json["node"]["nodes"]
    assert [(node["key"], node.get("value")) for node in listed] == [("/two/faced", "file")]
    assert keys(members[0], "GET", "/two/faced/below").json["node"]["value"] == "reachable"
    assert keys(members[0], "PUT", "/two/faced/below", value="changed").status == 200
    assert keys(members[0], "PUT", "/two/faced/new", value="x").json["errorCode"] == 104
    assert keys(members[0], "DELETE", "/two", recursive="true").status == 200


def test_changes_by_v3_are_events_of_v2(members, v3, api):
    index = keys(members[0], "PUT", "/seen/a", value="1").json["node"]["modifiedIndex"]
    v3.KV.Put(api.PutRequest(key=b"/seen/a", value=b"2"))
    v3.KV.DeleteRange(api.DeleteRangeRequest(key=b"/seen/a"))
    put = keys(members[1], "GET", "/seen", wait="true", recursive="true", waitIndex=index + 1).json
    assert (put["action"], put["node"]["value"], put["prevNode"]["value"]) == ("set", "2", "1")
    deleted = keys(members[2], "GET", "/seen/a", wait="true", waitIndex=index + 2).json
    assert (deleted["action"], deleted["prevNode"]["value"]) == ("delete", "2")
    # v3's deletion leaves the directory that v2 made.
    assert keys(members[0], "GET", "/seen").json["node"].get("nodes") is None


def test_v3_frees_a_key_from_v2_s_time_to_live(members, v3, api):
    made = keys(members[0], "PUT", "/freed", value="1", ttl="2").json["node"]["modifiedIndex"]
    assert keys(members[0], "PUT", "/expires", value="1", ttl="3").status == 201
    v3.KV.Put(api.PutRequest(key=b"/freed", value=b"2"))
    assert "ttl" not in keys(members[0], "GET", "/freed").json["node"]
    # The one that was given later has expired: so has the lease that /freed had.
    expired = keys(members[0], "GET", "/expires", wait="true", waitIndex=made + 2, timeout=60).json
    assert expired["action"] == "expire"
    assert keys(members[0], "GET", "/freed").json["node"]["value"] == "2"


def test_times_to_live_survive_the_leader(server):
    with Cluster(server) as cluster:
        survivors = cluster.members
        keys(survivors[0], "PUT", "/kept/a", value="1", ttl="8")
        made = keys(survivors[0], "PUT", "/kept/dir", dir="true", ttl="8").json["node"]["modifiedIndex"]
        keys(survivors[0], "PUT", "/kept/dir/x", value="1", ttl="900")
        leader = ask(survivors[0], "GET", "/v2/members/leader").json["name"]
        survivors = [member for member in cluster.members if member.name != leader]
        next(member for member in cluster.members if member.name == leader).kill()
        answer = keys(survivors[0], "GET", "/kept/dir", wait="true", waitIndex=made + 2, timeout=90).json
        assert (answer["action"], answer["node"]["dir"]) == ("expire", True)
        for member in survivors:
            assert keys(member, "GET", "/kept/dir/x", quorum="true").status == 404


def test_a_member_that_starts_knows_the_events_before(server):
    with Cluster(server) as cluster:
        first = keys(cluster.members[0], "PUT", "/past", value="1").json["node"]["modifiedIndex"]
        keys(cluster.members[0], "PUT", "/past", value="2", prevValue="1")
        cluster.members[1].kill()
        cluster.members[1].start()
        cluster.wait_until_ready()
        event = keys(cluster.members[1], "GET", "/past", wait="true", waitIndex=first + 1).json
        assert (event["action"], event["node"]["value"], event["prevNode"]["value"]) == ("compareAndSwap", "2", "1")


def test_a_stream_brings_every_event_a_line_each(members):
    index = keys(members[0], "PUT", "/stream/begin", value="x").json["node"]["modifiedIndex"]
    connection = http_connection(members[1].endpoint, timeout=30)
    try:
        connection.request("GET", f"/v2/keys/stream?wait=true&stream=true&recursive=true&waitIndex={index}")
        response = connection.getresponse()
        for number in range(20):
            keys(members[2], "PUT", f"/stream/{number}", value=str(number))
        seen = [json.loads(response.readline())["node"]["value"] for _ in range(21)]
    finally:
        connection.close()
    assert seen == ["x"] + [str(number) for number in range(20)]


# More than the member and the connection hold for a client that does not read.
def test_a_stream_goes_on_when_a_slow_client_reads_again(members):
    index = keys(members[0], "PUT", "/slow/begin", value="x").json["node"]["modifiedIndex"]
    connection = http_connection(members[1].endpoint, timeout=60)
    try:
        connection.request("GET", f"/v2/keys/slow?wait=true&stream=true&recursive=true&waitIndex={index}")
        response = connection.getresponse()
        for number in range(80):
            keys(members[1], "PUT", f"/slow/{number}", value=f"{number:0100000}")
        seen = [json.loads(response.readline())["node"]["key"] for _ in range(81)]
    finally:
        connection.close()
    assert seen == ["/slow/begin"] + [f"/slow/{number}" for number in range(80)]


def test_of_many_who_create_one_does(members):
    made = []

    def create(number):
        made.append(keys(members[number % 3], "PUT", "/once", value=str(number), prevExist="false").status)

    threads = [threading.Thread(target=create, args=(number,)) for number in range(12)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(made) == [201] + [412] * 11


def test_a_directory_that_is_too_large_is_not_shown_whole(members, v3, api):
    for part in range(81):
        puts = [
            api.RequestOp(request_put=api.PutRequest(key=b"/huge/%d/%d" % (part, number), value=b""))
            for number in range(125)
        ]
        v3.KV.Txn(api.TxnRequest(success=puts))
    refused = keys(members[0], "GET", "/huge", recursive="true", quorum="true")
    assert refused.json["errorCode"] == 209
    assert "ask for its parts" in refused.json["cause"]
    assert len(keys(members[0], "GET", "/huge").json["node"]["nodes"]) == 81
    assert keys(members[0], "DELETE", "/huge", recursive="true").status == 200


def test_reads_need_no_quorum_and_writes_say_what_is_missing(server):
    with Cluster(server) as cluster:
        first = cluster.members[0]
        keys(first, "PUT", "/left", value="1")
        for member in cluster.members[1:]:
            member.kill()
        assert keys(first, "GET", "/left").json["node"]["value"] == "1"
        refused = keys(first, "PUT", "/left", value="2", timeout=60)
        assert refused.status == 500
        assert refused.json["errorCode"] in (300, 301)


def test_keys_that_v2_cannot_name_are_left_alone(members, v3, api):
    v3.KV.Put(api.PutRequest(key=b"plain", value=b"1"))
    answer = ask(members[0], "GET", "/v2/keys")
    assert all(node["key"].startswith("/") for node in answer.json["node"].get("nodes", []))
    assert ask(members[0], "DELETE", "/v2/keys/plain").json["errorCode"] == 100
