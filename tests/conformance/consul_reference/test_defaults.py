"""Consul's defaults and limits, at cairn and at Consul."""

import base64

import pytest

PROGRAMS = ["consul"]
SERVICE, SESSION = "agent/service/register", "session/create"


@pytest.fixture(params=["consul", "cairn"])
def api(request):
    return request.getfixturevalue(request.param)


def operations(count, value=b"1"):
    text = base64.b64encode(value).decode()
    return [{"KV": {"Verb": "set", "Key": f"txn/{number}", "Value": text}} for number in range(count)]


def with_check(**fields):
    return {"Name": "limits", "Check": fields}


def with_meta(pairs):
    return {"Name": "limits", "Meta": pairs}


# Each row is a request, the status at Consul 1.7.3, and the status at cairn. "Today" means Consul's current manual.
LIMITS = {
    "the largest value": ("PUT", "kv/large", b"x" * (512 << 10), 200, 200),
    "a larger value": ("PUT", "kv/large", b"x" * (512 << 10) + b"x", 413, 413),
    "64 operations": ("PUT", "txn", operations(64), 200, 200),
    "128 operations, as today": ("PUT", "txn", operations(128), 413, 200),
    "129 operations": ("PUT", "txn", operations(129), 413, 413),
    "a transaction of 480 KiB": ("PUT", "txn", operations(2, b"x" * (180 << 10)), 200, 200),
    "a transaction of 1.3 MiB": ("PUT", "txn", operations(2, b"x" * (500 << 10)), 413, 413),
    "a session of 10 s": ("PUT", SESSION, {"TTL": "10s"}, 200, 200),
    "a session of 9 s": ("PUT", SESSION, {"TTL": "9s"}, 500, 400),
    "a session of 24 h": ("PUT", SESSION, {"TTL": "24h"}, 200, 200),
    "a longer session": ("PUT", SESSION, {"TTL": "24h1s"}, 500, 400),
    "an unknown behaviour": ("PUT", SESSION, {"Behavior": "keep"}, 500, 400),
    "a session on an unknown node": ("PUT", SESSION, {"Node": "nowhere"}, 500, 500),
    "a session on an unknown check": ("PUT", SESSION, {"Checks": ["none"]}, 500, 500),
    "64 pairs of metadata": ("PUT", SERVICE, with_meta({f"k{number}": "v" for number in range(64)}), 200, 200),
    "65 pairs of metadata": ("PUT", SERVICE, with_meta({f"k{number}": "v" for number in range(65)}), 400, 400),
    "the longest pair": ("PUT", SERVICE, with_meta({"k" * 128: "v" * 512}), 200, 200),
    "a longer pair, which only cairn takes": ("PUT", SERVICE, with_meta({"k" * 129: "v" * 513}), 400, 200),
    "a reserved key": ("PUT", SERVICE, with_meta({"consul-x": "v"}), 400, 400),
    "the largest weights": ("PUT", SERVICE, {"Name": "limits", "Weights": {"Passing": 65535, "Warning": 0}}, 200, 200),
    "a larger weight": ("PUT", SERVICE, {"Name": "limits", "Weights": {"Passing": 65536, "Warning": 1}}, 400, 400),
    "a service without a name": ("PUT", SERVICE, {"ID": "nameless"}, 400, 400),
    "an interval of 6 h": ("PUT", SERVICE, with_check(TCP="127.0.0.1:9", Interval="6h"), 200, 200),
    "a timeout of 1 ms": ("PUT", SERVICE, with_check(TCP="127.0.0.1:9", Interval="1s", Timeout="1ms"), 200, 200),
    "a timeout of 1 h": ("PUT", SERVICE, with_check(TCP="127.0.0.1:9", Interval="1s", Timeout="1h"), 200, 200),
    "a check without an interval": ("PUT", SERVICE, with_check(TCP="127.0.0.1:9"), 400, 400),
    "a TTL of 1 ms": ("PUT", SERVICE, with_check(TTL="1ms"), 200, 200),
    "a TTL of 30 days": ("PUT", SERVICE, with_check(TTL="720h"), 200, 200),
    "a longer TTL, which only Consul takes": ("PUT", SERVICE, with_check(TTL="721h"), 200, 400),
    "an unknown status": ("PUT", SERVICE, with_check(TTL="1m", Status="fine"), 400, 400),
    "stale and consistent": ("GET", "kv/large?stale&consistent", None, 400, 400),
    "an invalid index": ("GET", "kv/large?index=x", None, 400, 400),
    "an invalid wait": ("GET", "kv/large?index=1&wait=5", None, 400, 400),
    "cas and acquire": ("PUT", "kv/both?cas=0&acquire=x", "", 400, 400),
    "no key": ("PUT", "kv/", "", 400, 400),
    "this datacenter": ("GET", "catalog/services?dc=dc1", None, 200, 200),
    "another datacenter": ("GET", "catalog/services?dc=dc2", None, 500, 500),
    "the default partition": ("GET", "catalog/services?partition=default", None, 200, 200),
    "another partition, as today": ("PUT", "kv/a?partition=team", "", 200, 400),
    "another namespace in a read": ("GET", "kv/a?ns=team", None, 400, 400),
    "another namespace in a write": ("PUT", "kv/a?ns=team", "", 400, 400),
    "another namespace in a registration": ("PUT", SERVICE + "?ns=team", {"Name": "limits"}, 400, 400),
}


@pytest.mark.parametrize("name", LIMITS)
def test_limits(consul, cairn, name):
    method, path, body, *expected = LIMITS[name]
    assert [side.ask(method, path, body).status for side in (consul, cairn)] == expected


@pytest.mark.parametrize(
    ("fields", "shown"),
    [
        ({}, {"LockDelay": 15 * 10**9, "Behavior": "release", "TTL": "", "NodeChecks": ["serfHealth"]}),
        ({"TTL": "15.0s", "LockDelay": "0.001s"}, {"TTL": "15.0s", "LockDelay": 10**6}),
        ({"LockDelay": 5}, {"LockDelay": 5 * 10**9}),
        ({"LockDelay": "5m"}, {"LockDelay": 300 * 10**9}),
    ],
)
def test_a_session_shows_its_defaults_and_what_was_asked_for(api, fields, shown):
    session = api.session(**fields)
    for (answer,) in (api.get(f"session/info/{session}"), api.put(f"session/renew/{session}")):
        assert {name: answer[name] for name in [*shown, "Node"]} == shown | {"Node": "127.0.0.1"}


def test_a_release_has_no_delay_and_each_new_holder_counts(api):
    for count, session in enumerate([api.session(), api.session()], start=1):
        assert api.acquire("counted", session) and api.acquire("counted", session)
        (entry,) = api.get("kv/counted")
        assert (entry["LockIndex"], entry["Session"]) == (count, session)
        assert api.put(f"kv/counted?release={session}")


@pytest.mark.parametrize("ending", ["fail", "deregister"])
def test_a_session_ends_with_its_check(api, ending):
    api.register(ending, Check={"TTL": "1h", "Status": "passing"})
    session = api.session(Checks=["serfHealth", f"service:{ending}"])
    api.put(f"agent/check/warn/service:{ending}")
    assert api.get(f"session/info/{session}")
    api.put(f"agent/check/{ending}/service:{ending}")
    assert not api.get(f"session/info/{session}")


def test_the_defaults_of_a_service_and_its_check(api):
    api.register("plain", Check={"TTL": "1h"})
    (entry,) = api.get("health/service/plain")
    service = entry["Service"]
    assert (service["ID"], service["Port"], service["Weights"]) == ("plain", 0, {"Passing": 1, "Warning": 1})
    assert (service["Address"] or entry["Node"]["Address"]) == "127.0.0.1"
    (check,) = api.get("health/checks/plain")
    assert (check["CheckID"], check["Name"], check["Status"]) == ("service:plain", "Service 'plain' check", "critical")


def test_the_maintenance_of_a_node_takes_out_its_services(api):
    api.register("resting")
    for enable, expected in (("true", []), ("false", ["resting"])):
        api.put(f"agent/maintenance?enable={enable}")
        assert api.service_ids("resting?passing") == expected


@pytest.mark.parametrize(
    "path", ["//v1/kv/slash/key", "/v1//kv/slash/key", "/v1/kv//slash/key", "/v1/kv/slash//key", "/v1/kv/slash//?keys"]
)
def test_a_read_with_doubled_slashes_finds_the_key(api, path):
    api.put("kv/slash/key", "1")
    answer = api.ask("GET", path, base="")
    if answer.status == 301:
        answer = api.ask("GET", answer.headers["Location"], base="")
    assert answer.status == 200 and "slash/key" in answer.text
