"""Fixed tokens, logins over HTTP, the grants on the cluster, and the question who may do what."""

import contextlib
import re

import pytest
from harness import despite_elections, wait_until
from harness.auth import (
    BAD_TOKEN,
    DENIED,
    EVERYTHING,
    OK,
    READ,
    READWRITE,
    AuthCluster,
    add_user,
    ask_http,
    basic,
    change,
    fixed_token,
    grant,
    grant_of,
    metric_total,
    outcome,
    secured,
    send_http,
)


@pytest.fixture(scope="module")
def one(server):
    """One member with authentication on. Each test uses its own users and keys."""
    with secured(server) as cluster:
        yield cluster


def put_status(endpoint, key, headers):
    return ask_http(endpoint, "PUT", f"/kv/{key}", "value", headers)[0]


def test_every_kind_of_login_works_over_http_and_a_bad_one_does_not(one):
    endpoint = one.endpoints[0]
    session, fixed = one.user("ann", (READWRITE, b"ann")).token, fixed_token(one.root, "ann")
    assert re.fullmatch(r"[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}", fixed)
    texts = [f"{scheme}{token}" for token in (session, fixed) for scheme in ("", "Bearer ", "bearer ")]
    for headers in (basic("ann"), {"X-Consul-Token": fixed}, *({"Authorization": text} for text in texts)):
        assert put_status(endpoint, "ann", headers) in (200, 201), headers
        assert put_status(endpoint, "bob", headers) == 403, headers
    bad = ("Bearer nonsense", "Basic !!!", "Basic " + "QQ==", "Digest x")
    for headers in ({}, basic("ann", "wrong"), basic("nobody"), *({"Authorization": text} for text in bad)):
        status, answer_headers, _ = ask_http(endpoint, "GET", "/kv/ann", headers=headers, source=2)
        assert status == 401 and answer_headers["WWW-Authenticate"].startswith("Basic "), headers
    assert ask_http(endpoint, "GET", "/kv/ann", headers={"X-Requested-With": "x"})[1]["WWW-Authenticate"].startswith(
        "Bearer "
    )
    assert ask_http(endpoint, "GET", f"/kv/ann?token={fixed}")[0] == 401, "only Consul's routes read the query"
    assert ask_http(endpoint, "GET", f"/v1/kv/ann?token={fixed}")[0] == 200
    assert ask_http(endpoint, "GET", "/v1/kv/ann?token=unknown")[::2] == (403, "ACL not found")


def test_one_connection_can_carry_the_calls_of_several_users(one):
    add_user(one.root, "cleo", (READWRITE, b"cleo"))
    add_user(one.root, "dan")
    hashes = metric_total(one.members[0], "cairn_auth_login_hashes_total")
    with contextlib.closing(send_http(one.endpoints[0], "GET", "/version")) as connection:
        connection.getresponse().read()
        for headers, expected in [(basic("cleo"), 404), ({}, 401), (basic("dan"), 403)] * 3:
            connection.request("GET", "/kv/cleo", headers=headers)
            answer = connection.getresponse()
            assert (answer.status, bool(answer.read())) == (expected, True)
        assert metric_total(one.members[0], "cairn_auth_login_hashes_total") == hashes + 2
        one.root.Auth.UserChangePassword(name="cleo", password="another")
        connection.request("GET", "/kv/cleo", headers=basic("cleo"))
        assert connection.getresponse().status == 401


@pytest.mark.parametrize("ending", ["removal", "expiry"])
def test_the_end_of_a_fixed_token_ends_its_streams(one, ending):
    add_user(one.root, ending, (READ, b"watched"))
    added = one.root.Access.AddToken(user=ending, ttl_s=8 if ending == "expiry" else 0, remark="for a test")
    assert list(one.root.Access.ListTokens(user=ending).tokens) == [added.info]
    caller = one.caller(token=added.token)
    watch = caller.Watch.Watch.stream(create_request={"key": b"watched"})
    assert not next(watch).canceled
    if ending == "removal":
        one.root.Access.RemoveToken(user=ending, id=added.info.id)
    assert BAD_TOKEN[1] in outcome(next, watch)[1]
    assert outcome(caller.KV.Range, key=b"watched") == BAD_TOKEN
    assert not one.root.Access.ListTokens(user=ending).tokens


def test_a_fixed_token_ends_on_open_connections_while_its_lease_stands_still(server):
    """A cluster without a quorum ends no lease, as if it were down."""
    with secured(server, members=2) as cluster:
        add_user(cluster.root, "app", (READWRITE, b"app"))
        grant(cluster.root, "app", "service read", "default", "web")
        token = fixed_token(cluster.root, "app", ttl_s=8)
        caller, headers = cluster.caller(token=token), {"Authorization": f"Bearer {token}"}
        keys = caller.Watch.Watch.stream(create_request={"key": b"app"})
        services = caller.Registry.Watch.stream(service="web")
        assert not next(keys).canceled and next(services)
        with contextlib.closing(send_http(cluster.endpoints[0], "GET", "/kv/app?stale", headers=headers)) as kept:

            def status():
                answer = kept.getresponse()
                answer.read()
                kept.request("GET", "/kv/app?stale", headers=headers)
                return answer.status

            assert status() == 404
            cluster.members[1].kill()
            assert BAD_TOKEN[1] in outcome(next, keys)[1]
            assert outcome(list, services)[0] == BAD_TOKEN[0]
            status()  # This request was sent before the end.
            assert status() == 401
        assert outcome(caller.KV.Range, key=b"app", serializable=True) == BAD_TOKEN


def test_bad_requests_for_tokens_and_grants_get_clear_errors(one):
    access, uuid = one.root.Access, "0a1b2c3d-0000-1111-2222-333344445555"
    assert access.AddToken(user="root", token=uuid).token == uuid
    for method, fields, code, words in (
        (access.AddToken, {"user": "root", "token": uuid}, "ALREADY_EXISTS", "exists"),
        (access.AddToken, {"user": "root", "token": "short"}, "INVALID_ARGUMENT", "UUID"),
        (access.AddToken, {"user": "root", "ttl_s": 2**63 - 1}, "INVALID_ARGUMENT", "lifetime"),
        (access.AddToken, {"user": "nobody"}, "FAILED_PRECONDITION", "user name not found"),
        (access.RemoveToken, {"user": "root", "id": ""}, "INVALID_ARGUMENT", "16 hexadecimal"),
        (access.RemoveToken, {"user": "root", "id": "0" * 16}, "NOT_FOUND", "no such token"),
        (
            access.AddGrant,
            {"role": "root", "grant": grant_of("service publish", "a", "b")},
            "INVALID_ARGUMENT",
            "read or write",
        ),
        (access.AddGrant, {"role": "root", "grant": grant_of("config read", "acme")}, "INVALID_ARGUMENT", "prefix"),
        (
            access.AddGrant,
            {"role": "none", "grant": grant_of("cluster read")},
            "FAILED_PRECONDITION",
            "role name not found",
        ),
    ):
        answer = outcome(method, **fields)
        assert answer[0] == code and words in answer[1], (fields, answer)


def test_each_grant_on_the_cluster_allows_only_its_operations(one):
    operations = {
        "read": [("Admin", "GetIntegrity", {}), ("Admin", "Diagnose", {}), ("Admin", "GetUpgrade", {})],
        "operate": [
            ("Maintenance", "HashKV", {}),
            ("Maintenance", "Defragment", {}),
            ("Maintenance", "Alarm", {"action": "DEACTIVATE"}),
            ("Cluster", "MemberRemove", {"ID": 1}),
            ("KV", "Compact", {"revision": 1}),
        ],
        "backup": [("Maintenance", "Snapshot", {})],
    }
    for action in operations:
        caller = one.user(f"may-{action}")
        grant(one.root, f"may-{action}", f"cluster {action}")
        for needed, calls in operations.items():
            for service, method, fields in calls:
                code, _ = outcome(getattr(getattr(caller, service), method), **fields)
                assert (code != DENIED[0]) == (needed in (action, "read")), (action, method, code)
        assert outcome(caller.KV.Range, key=b"key") == outcome(caller.Auth.UserList) == DENIED


def test_check_access_names_the_roles_that_give_a_right(one):
    eve = one.user("eve", (READ, b"a", b"c"))
    add_user(one.root, "team", (READ, b"c", b"e"), (READ, b"x"))
    one.root.Auth.UserGrantRole(user="eve", role="team")
    grant(one.root, "team", "config publish", "acme/prod", prefix=True)
    one.root.Auth.RoleRevokePermission(role="team", key=b"x")

    def roles(caller, user, **right):
        answer = caller.Access.CheckAccess(user=user, **right)
        assert answer.allowed == bool(answer.roles)
        return list(answer.roles)

    assert roles(eve, "eve", grant=grant_of("config read", "acme/prod/shop")) == ["team"]
    assert roles(eve, "eve", grant=grant_of("config approve", "acme/prod/shop")) == []
    assert roles(one.root, "eve", keys={"key": b"b", "range_end": b"d", "read": True}) == ["eve", "team"]
    assert roles(one.root, "eve", keys={"key": b"b", "range_end": b"f", "read": True}) == []
    assert roles(one.root, "root", grant=grant_of("cluster backup")) == ["root"]
    assert roles(one.root, "", keys={"key": b"b", "read": True}) == []
    assert outcome(eve.Access.CheckAccess, user="root", grant=grant_of("cluster read"))[0] == DENIED[0]


def test_an_open_cluster_ignores_logins_that_were_meant_for_another_server(server):
    with AuthCluster(server) as cluster:
        foreign = [{"X-Consul-Token": "0a1b2c3d-0000-1111-2222-333344445555"}, basic("proxy-user")]

        def statuses():
            return [ask_http(cluster.endpoints[0], "PUT", "/v1/kv/key", "v", headers)[0] for headers in foreign]

        assert statuses() == [200, 200]
        assert ("proxy-user", True) in {
            (row.user, row.tried_login) for row in cluster.root.Access.ListCallers().callers
        }
        cluster.root.Auth.RoleAdd(name="anonymous")
        cluster.root.Access.AddGrant(**EVERYTHING)
        cluster.enable()
        assert statuses() == [200, 200]
        assert put_status(cluster.endpoints[0], "key", basic("root", "wrong")) == 401
        cluster.root.Access.RemoveGrant(**EVERYTHING)
        assert statuses() == [403, 403]


def test_a_new_token_works_at_once_at_all_members_and_after_all_were_killed(server):
    with secured(server, members=3) as cluster:
        add_user(cluster.root, "fay", (READWRITE, b"fay"))
        token = fixed_token(cluster.root, "fay")

        def check_all_members():
            for index, endpoint in enumerate(cluster.endpoints):
                caller = cluster.caller(index, token)
                assert outcome(change, caller.KV.Put, key=b"fay") == OK
                assert despite_elections(caller.Access.WhoAmI).user == "fay"
                wait_until(
                    lambda at=endpoint: ask_http(at, "GET", "/kv/fay", headers=basic("fay"))[0] == 200, 60, "a read"
                )

        check_all_members()
        for member in cluster.members:
            member.kill()
        cluster.start()
        check_all_members()
