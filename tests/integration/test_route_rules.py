"""Every gRPC method and HTTP route has a rule, and refuses the callers that the rule excludes.

The routes come from a member's debug log. route_rules.txt is the reviewed list of their rules.
"""

import json
import pathlib

import pytest
from harness.auth import (
    BAD_TOKEN,
    DENIED,
    NO_LOGIN,
    OK,
    WATCH_DENIED,
    WATCH_NO_LOGIN,
    ask_http,
    outcome,
    password_of,
    secured,
)

LIST = pathlib.Path(__file__).with_name("route_rules.txt")


def read_list():
    """Yields (port, rule, call) for each port and method of each line."""
    for line in LIST.read_text().splitlines():
        if not line.startswith("#"):
            ports, rule, *methods, path = line.split()
            calls = [f"{method} {path}" for method in methods[0].split(",")] if methods else [path]
            yield from ((port, rule, call) for port in ports.split(",") for call in calls)


LISTED = list(read_list())
METHODS = [(call, rule) for port, rule, call in LISTED if port == "grpc"]

LEADER = {"name": b"vote", "key": b"vote/1", "rev": 2, "lease": 1}
# Each method with rule "request" needs a valid request here. An invalid one could fail before the check of rights.
REQUESTS = {
    "/etcdserverpb.KV/Range": {"key": b"key"},
    "/etcdserverpb.KV/Put": {"key": b"key"},
    "/etcdserverpb.KV/DeleteRange": {"key": b"key"},
    "/etcdserverpb.KV/Txn": {"compare": [{"key": b"key"}]},
    "/etcdserverpb.Watch/Watch": {"create_request": {"key": b"key"}},
    "/etcdserverpb.Auth/UserGet": {"name": "root"},
    "/etcdserverpb.Auth/RoleGet": {"role": "root"},
    "/v3lockpb.Lock/Lock": {"name": b"lock", "lease": 1},
    "/v3lockpb.Lock/Unlock": {"key": b"lock/1"},
    "/v3electionpb.Election/Campaign": {"name": b"vote", "lease": 1},
    "/v3electionpb.Election/Proclaim": {"leader": LEADER},
    "/v3electionpb.Election/Resign": {"leader": LEADER},
    "/v3electionpb.Election/Leader": {"name": b"vote"},
    "/v3electionpb.Election/Observe": {"name": b"vote"},
    # These calls must succeed, and would fail with an empty request.
    "/etcdserverpb.Auth/Authenticate": {"name": "plain", "password": password_of("plain")},
    "/etcdserverpb.Lease/LeaseRevoke": {"ID": 2},
}


@pytest.fixture(scope="module")
def cluster(server):
    with secured(server, flags=["--log-level=debug", "--log-format=json"]) as running:
        running.root.Auth.UserAdd(name="plain", password=password_of("plain"))
        for lease in (1, 2):
            running.root.Lease.LeaseGrant(ID=lease, TTL=3600)
        yield running


@pytest.fixture(scope="module")
def callers(cluster):
    """A caller without a login, one with a bad token, and a user without roles."""
    return cluster.caller(), cluster.caller(token="x" * 22 + ".1"), cluster.caller().log_in("plain")


def test_every_route_has_a_rule(cluster):
    events = [json.loads(line) for line in cluster.members[0].log_path.read_text().splitlines()]
    served = {(event["port"], event["rule"], event["call"]) for event in events if event["msg"] == "route"}
    assert {port for port, _, _ in served} == {"grpc", *cluster.members[0].ports}

    def lines(routes):
        return "".join(f"\n{port} {rule} {call}" for port, rule, call in sorted(routes))

    without_rule = {route for route in served if route[1] == "missing"}
    assert not without_rule, f"Add rows for these routes to kRules in server/access/route.cc:{lines(without_rule)}"
    new, gone = served - set(LISTED), set(LISTED) - served
    assert not new, f"Check that these rules are right, then put the lines into {LIST}:{lines(new)}"
    assert not gone, f"The member does not serve these routes. Remove them from {LIST}:{lines(gone)}"


def first_response(caller, path):
    if path in REQUESTS:
        service, method = path.rpartition(".")[2].split("/")
        return getattr(getattr(caller, service), method)(**REQUESTS[path])
    responses = caller.send(path, b"")
    try:
        return next(responses, None)
    finally:
        responses.cancel()


@pytest.mark.parametrize(("path", "rule"), METHODS)
def test_a_method_refuses_the_callers_that_its_rule_excludes(callers, path, rule):
    assert rule != "request" or path in REQUESTS, f"Add a valid request for {path} to REQUESTS."
    stranger, bad_token, plain = (outcome(first_response, caller, path) for caller in callers)
    if rule == "open":
        assert stranger == bad_token == plain == OK
    elif path == "/etcdserverpb.Watch/Watch":
        reasons = (WATCH_NO_LOGIN, f"rpc error: code = Unauthenticated desc = {BAD_TOKEN[1]}", WATCH_DENIED)
        for caller, reason in zip(callers, reasons, strict=True):
            answer = first_response(caller, path)
            assert (answer.created, answer.canceled, answer.watch_id, answer.cancel_reason) == (True, True, -1, reason)
    elif path.startswith("/cairn."):
        # cairn's own APIs add the next step or the missing right to etcd's text.
        assert stranger[0] == "UNAUTHENTICATED" and stranger[1].startswith(NO_LOGIN[1]), stranger
        assert bad_token[0] == "UNAUTHENTICATED" and bad_token[1].startswith(BAD_TOKEN[1]), bad_token
        assert plain == (OK if rule == "login" else (DENIED[0], f"{DENIED[1]}: {path} needs role root"))
    else:
        assert (stranger, bad_token, plain) == (NO_LOGIN, BAD_TOKEN, OK if rule == "login" else DENIED)


def has_the_answer_of_its_rule(endpoint, rule, call):
    method, path = call.replace("*", "x").split()
    status, headers, text = ask_http(endpoint, method, path)
    if method == "GET" and ask_http(endpoint, "HEAD", path)[0] != status:
        return False
    if rule == "open":
        return status == 200
    if path.startswith("/v2/"):
        return (status, text) == (401, '{"message":"Insufficient credentials"}')
    # Consul's unserved configuration entries share /v1/config/ with cairn's API, and get cairn's refusal.
    if path.startswith("/v1/") and not path.startswith(("/v1/registry/", "/v1/config/")):
        return (status, text) == (403, "Permission denied")
    return status == 401 and "WWW-Authenticate" in headers and NO_LOGIN[1] in text


@pytest.mark.parametrize("port", ["client", "registry", "consul", "metrics"])
def test_routes_refuse_callers_without_a_login_unless_they_are_open(cluster, port):
    endpoint = cluster.members[0].ports[port]
    routes = [(rule, call) for listed_port, rule, call in LISTED if listed_port == port]
    assert routes and [route for route in routes if not has_the_answer_of_its_rule(endpoint, *route)] == []
