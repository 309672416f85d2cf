"""Each limit on logins, users and roles is reached on a member whose memory is capped."""

import collections
import contextlib
import os
import pathlib
import resource
import time

import pytest
from harness import wait_until
from harness.auth import (
    OK,
    READ,
    add_user,
    ask_http,
    basic,
    cap_memory,
    grant_of,
    metric_total,
    outcome,
    password_of,
    secured,
    send_http,
)

SPARE_MEMORY = 256 << 20
HASHING_THREADS = 2 if os.cpu_count() >= 8 else 1
TOO_MANY = ("RESOURCE_EXHAUSTED", "etcdserver: too many requests")


@pytest.fixture
def cluster(server):
    with secured(server, flags=["--audit-log=off"]) as running:
        cap_memory(running.members[0], SPARE_MEMORY)
        yield running
        running.root.KV.Put(key=b"still served")


def status_of_login(cluster, source, user, password=None):
    return ask_http(cluster.endpoints[0], "GET", "/v2/members", headers=basic(user, password), source=source)[0]


def call_all(method, requests):
    """Makes the calls in batches, and expects all to succeed."""
    requests = list(requests)
    for start in range(0, len(requests), 500):
        for call in [method.future(**fields) for fields in requests[start : start + 500]]:
            call.result()


def test_failed_logins_block_a_user_only_at_their_address(cluster):
    assert status_of_login(cluster, 2, "root") == 200
    began, failures = time.monotonic(), 0
    while (status := status_of_login(cluster, 2, "root", f"guess {failures}")) == 401:
        failures += 1
        assert failures <= 10 + time.monotonic() - began
    assert status == 429 and failures >= 10
    assert status_of_login(cluster, 3, "root") == 200

    # A blocked client learns nothing from a right guess either.
    def right_password_is_blocked():
        status_of_login(cluster, 2, "root", "another guess")
        return status_of_login(cluster, 2, "root") == 429

    wait_until(right_password_is_blocked, 60, "the right password to be blocked")
    wait_until(lambda: status_of_login(cluster, 2, "root") == 200, 60, "the block to end", 0.1)
    assert metric_total(cluster.members[0], "cairn_auth_logins_limited_total") >= 2


def logins_by_api(cluster):
    """Returns a function for each API that takes a password. The function returns a login's HTTP status."""
    ports, caller = cluster.members[0].ports, cluster.caller()
    statuses = {"OK": 200, "RESOURCE_EXHAUSTED": 429, "INVALID_ARGUMENT": 400, "UNAUTHENTICATED": 401}

    def over_http(port, target):
        return lambda user, password: ask_http(ports[port], "GET", target, headers=basic(user, password))[0]

    def by_grpc_header(user, password):
        caller.token = basic(user, password)["Authorization"]
        return statuses[outcome(caller.Access.WhoAmI)[0]]

    def by_gateway(user, password):
        return ask_http(ports["client"], "POST", "/v3/auth/authenticate", {"name": user, "password": password})[0]

    return {
        "grpc": lambda user, password: statuses[outcome(caller.Auth.Authenticate, name=user, password=password)[0]],
        "grpc-header": by_grpc_header,
        "gateway": by_gateway,
        "v2": over_http("client", "/v2/members"),
        "registry": over_http("registry", "/v1/registry/services"),
        "consul": over_http("consul", "/v1/catalog/datacenters"),
    }


def test_a_client_with_an_outdated_password_locks_out_no_other_user_on_any_api(cluster):
    for api, log_in in logins_by_api(cluster).items():
        for user in (f"forgotten-{api}", f"other-{api}"):
            add_user(cluster.root, user)
        for user in (f"other-{api}", "root"):
            wait_until(lambda: log_in(f"forgotten-{api}", "outdated") == 429, 60, f"the limit of {api}", every=0)  # noqa: B023
            assert log_in(user, password_of(user)) == 200, api


def test_an_address_that_tries_many_names_is_slowed_down(cluster):
    began, failures = time.monotonic(), 0
    while (status := status_of_login(cluster, 2, f"name-{failures}")) == 401:
        failures += 1
        assert failures <= 100 + 10 * (time.monotonic() - began)
    assert status == 429 and failures >= 100
    assert status_of_login(cluster, 3, "root") == 200


def test_200_users_of_one_address_log_in_together(cluster):
    logins = [{"name": f"user-{number}", "password": f"password-{number}"} for number in range(200)]
    call_all(cluster.root.Auth.UserAdd, logins)
    call_all(cluster.caller().Auth.Authenticate, logins)
    assert metric_total(cluster.members[0], "cairn_auth_logins_total") == 1 + len(logins)


def test_only_the_overflow_of_256_hashes_of_an_address_and_1024_in_all_is_refused(cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    # At this cost, the hash for an unknown user takes days.
    member = cluster.members[0]
    member.kill()
    member.set_flags(bcrypt_cost=31)
    cluster.start()
    cap_memory(member, SPARE_MEMORY)
    assert status_of_login(cluster, 200, "root") == 200

    with contextlib.ExitStack() as stack:

        def start_logins(source, count):
            for number in range(count):
                login = send_http(member.endpoint, "GET", "/v2/members", headers=basic(f"u{number}"), source=source)
                stack.callback(login.close)

        def wait_for_hashes(count):
            wait_until(lambda: metric_total(member, "cairn_auth_hashes_waiting") == count, 60, f"{count} hashes")

        start_logins(1, 256 + HASHING_THREADS)
        wait_for_hashes(256)
        assert metric_total(member, "cairn_auth_logins_limited_total") == 0
        assert status_of_login(cluster, 1, "e") == 429
        assert outcome(cluster.caller().Auth.Authenticate, name="e", password="any") == TOO_MANY
        for source in (2, 3, 4):
            start_logins(source, 256)
        wait_for_hashes(1024)
        assert status_of_login(cluster, 100, "a") == 429
        assert status_of_login(cluster, 1, "root") == 200, "a remembered password needs no hash"

        # A full queue must not let a client compare guesses with the remembered password at full speed.
        def right_password_is_blocked():
            for guess in range(10):
                assert status_of_login(cluster, 1, "root", f"guess {guess}") == 429
            return status_of_login(cluster, 1, "root") == 429

        wait_until(right_password_is_blocked, 60, "the right password to be blocked")


def test_a_user_has_at_most_1000_fixed_tokens(cluster):
    access = cluster.root.Access
    call_all(access.AddToken, [{"user": "root", "remark": "r" * 256}] * 1000)
    code, text = outcome(access.AddToken, user="root")
    assert code == TOO_MANY[0] and text.startswith(TOO_MANY[1])
    access.RemoveToken(user="root", id=access.ListTokens(user="root").tokens[0].id)
    assert outcome(access.AddToken, user="root") == OK


def test_users_roles_and_the_rights_of_a_role_are_limited(cluster):
    auth, access = cluster.root.Auth, cluster.root.Access
    call_all(auth.UserAdd, ({"name": f"u{n}", "options": {"no_password": True}} for n in range(9_999)))
    call_all(auth.RoleAdd, ({"name": f"{n:0200}"} for n in range(9_999)))
    call_all(auth.RoleGrantPermission, ({"name": "root", "perm": {"key": b"%d" % n}} for n in range(500)))
    call_all(access.AddGrant, ({"role": "root", "grant": grant_of("service read", "a", str(n))} for n in range(500)))
    for method, fields in (
        (auth.UserAdd, {"name": "one more", "password": "p"}),
        (auth.RoleAdd, {"name": "one more"}),
        (auth.RoleGrantPermission, {"name": "root", "perm": {"permType": READ, "key": b"one more"}}),
        (access.AddGrant, {"role": "root", "grant": grant_of("cluster read")}),
    ):
        code, text = outcome(method, **fields)
        assert code == "INVALID_ARGUMENT" and "10,000 users" in text, text
    assert outcome(auth.RoleGrantPermission, name="root", perm={"permType": 2, "key": b"0"}) == OK

    pages = [access.ListRoles()]
    while pages[-1].more:
        pages.append(access.ListRoles(after=pages[-1].roles[-1].name))
    assert len(pages) > 1 and len({role.name for page in pages for role in page.roles}) == 10_000


def test_only_hashes_that_queue_run_at_low_priority(server):
    def ticks_by_niceness():
        ticks = collections.Counter()
        for path in pathlib.Path(f"/proc/{cluster.members[0].pid}/task").glob("*/stat"):
            fields = path.read_text().rpartition(")")[2].split()
            ticks[int(fields[16]) - os.nice(0)] += int(fields[11])
        return ticks

    with secured(server, flags=["--bcrypt-cost=11"]) as cluster:
        names = [f"user{number}" for number in range(7)]
        for name in names:
            add_user(cluster.root, name)
        cluster.caller().log_in(names.pop())
        assert ticks_by_niceness()[10] == 0
        log_in = cluster.caller().Auth.Authenticate
        for login in [log_in.future(name=name, password=password_of(name)) for name in names]:
            login.result()
        assert ticks_by_niceness()[10] > 0
