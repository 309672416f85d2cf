"""The first text's registry (§3.1.1, §4.1), with Debian's python3-requests."""

import collections
import json
import pathlib
import subprocess
import sys
import threading

import pytest
import requests
from centralized_registry import CentralizedRegistry

PROGRAM = pathlib.Path(__file__).parent / "centralized_registry.py"


@pytest.fixture(params=[0, 1, 2], ids=["member0", "member1", "member2"])
def url(cluster, doors, request):
    cluster.wait_until_ready()
    return f"http://127.0.0.1:{doors[request.param].registry}"


def test_the_program_runs(url):
    ran = subprocess.run([sys.executable, PROGRAM, url], capture_output=True, text=True, timeout=60)
    assert (ran.stdout, ran.stderr, ran.returncode) == ("192.168.1.1\n", "", 0)
    assert requests.get(url + "/discover/service1").status_code == 404


def test_what_one_member_is_told_all_members_know_at_once(cluster, doors):
    urls = [f"http://127.0.0.1:{ports.registry}" for ports in doors]
    urls += [f"http://{endpoint}" for endpoint in cluster.endpoints]  # the client port serves it, too
    for number, url in enumerate(urls):
        CentralizedRegistry(url).register("spread", f"10.0.0.{number}")
        for other in urls:
            assert CentralizedRegistry(other).discover("spread") == f"10.0.0.{number}"
        CentralizedRegistry(urls[number - 1]).unregister("spread")


def test_several_addresses_of_one_name_are_balanced(url):
    registry = CentralizedRegistry(url)
    addresses = [f"10.1.0.{i}:80" for i in range(4)]
    for address in addresses:
        registry.register("balanced", address)
    drawn = collections.Counter(registry.discover("balanced") for _ in range(200))
    assert sorted(drawn) == addresses
    assert min(drawn.values()) >= 20  # 50 are expected; fewer than 20 come about once in 10 million runs
    assert requests.delete(url + "/unregister/balanced").json() == {"name": "balanced", "removed": 4}


def test_errors_say_what_to_do(url):
    for answer in (requests.get(url + "/discover/nobody"), requests.post(url + "/register", data="x"),
                   requests.delete(url + "/unregister/nobody"), requests.get(url + "/nowhere"),
                   requests.post(url + "/register", json={"name": "a\tb", "address": "10.0.0.1"}),
                   requests.put(url + "/register")):
        assert 400 <= answer.status_code < 500
        assert set(answer.json()) == {"code", "message", "hint"}
        assert all(answer.json().values())


def test_the_json_api_registers_heartbeats_and_watches(url):
    def call(name, body):
        answer = requests.post(f"{url}/v1/registry/{name}", json=body)
        assert answer.status_code == 200, answer.text
        return answer.json()

    one = {"service": "watched", "id": "a"}
    call("register", {"instances": [dict(one, address="10.0.0.1", ports=[{"number": 80}], ttlS=60)]})
    with requests.get(f"{url}/v1/registry/watch?service=watched", stream=True, timeout=30) as stream:
        events = read_events(stream)
        first = next(events)
        assert first["event"] == "state"
        assert [change["instance"]["id"] for change in first["data"]["changes"]] == ["a"]
        call("heartbeat", {"heartbeats": [{"instance": one, "state": "INSTANCE_STATE_WARNING"}]})
        changed = next(events)
        assert changed["event"] == "changes"
        assert changed["data"]["changes"][0]["instance"]["state"] == "INSTANCE_STATE_WARNING"
    call("deregister", {"instances": [one]})
    # Goes on behind the last event seen.
    headers = {"Last-Event-ID": changed["id"]}
    with requests.get(f"{url}/v1/registry/watch?service=watched", stream=True, timeout=30, headers=headers) as stream:
        gone = next(read_events(stream))
        assert gone["event"] == "changes"
        assert gone["data"]["changes"][0]["removed"] is True


def read_events(stream):
    event = {}
    for line in stream.iter_lines(chunk_size=1, decode_unicode=True):
        if not line:
            event["data"] = json.loads(event["data"])
            if event["event"] != "progress":
                yield event
            event = {}
            continue
        field, value = line.split(": ", 1)
        event[field] = value


def test_without_a_quorum_every_door_still_discovers(cluster, doors):
    CentralizedRegistry(f"http://127.0.0.1:{doors[0].registry}").register("left", "10.0.0.1")
    for ports in doors:  # all members have it
        CentralizedRegistry(f"http://127.0.0.1:{ports.registry}").discover("left")
    cluster.members[1].kill()
    cluster.members[2].kill()
    try:
        answers = {}
        asked = {
            "plain": f"http://127.0.0.1:{doors[0].registry}/discover/left",
            "json": f"http://127.0.0.1:{doors[0].registry}/v1/registry/discover?service=left&stale=true",
            "consul": f"http://127.0.0.1:{doors[0].consul}/v1/health/service/left",
        }

        def ask(name, url):
            answers[name] = requests.get(url, timeout=60)

        threads = [threading.Thread(target=ask, args=item) for item in asked.items()]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert answers["plain"].json() == {"address": "10.0.0.1"}
        assert "x-cairn-stale-ms" in answers["plain"].headers
        assert [i["address"] for i in answers["json"].json()["instances"]] == ["10.0.0.1"]
        assert [e["Service"]["Address"] for e in answers["consul"].json()] == ["10.0.0.1"]
        assert answers["consul"].headers["X-Consul-KnownLeader"] == "false"
    finally:
        cluster.start()
