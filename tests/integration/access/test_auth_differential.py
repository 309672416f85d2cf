"""One member of cairn and one of etcd 3.7 get the same random calls about users and rights, and must answer alike.

CAIRN_AUTH_SEEDS=FIRST-LAST chooses other seeds than the fixed ones.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import subprocess

import grpc
import pytest
from google.protobuf.json_format import MessageToDict
from harness import Cluster, find_build_directory
from harness.auth import (
    BAD_TOKEN,
    DENIED,
    NO_LOGIN,
    OK,
    READ,
    WRITE,
    Caller,
    add_user,
    apis,
    ask_http,
    outcome,
    password_of,
)

FIRST_SEED, LAST_SEED = map(int, os.environ.get("CAIRN_AUTH_SEEDS", "1-2").split("-"))
STEPS = 2000
USERS = ["ann", "bob", "eve"]
ROLES = ["r1", "r2", "r3"]
# "b" and "b\0" are neighbours, so that single keys also merge into ranges.
KEYS = [b"\0", b"a", b"b", b"b\0", b"c", b"d", b"e"]
LEASES = [1, 2, 3]


@pytest.fixture(scope="module")
def etcd():
    path = find_build_directory() / "reference" / "etcd"
    if not path.exists():
        pytest.skip(f"{path} is missing: run tests/reference/build.py {path.parent}")
    version = subprocess.run([path, "--version"], capture_output=True, text=True, check=True).stdout.splitlines()[0]
    if "Version: 3.7." not in version:
        pytest.skip(f"Only etcd 3.7 checks the same rights, and {path} is {version}")
    return path


@pytest.fixture
def sides(etcd, server):
    """A connection to etcd, and one to cairn."""
    with contextlib.ExitStack() as stack:
        clusters = [Cluster(program, 1, ["--bcrypt-cost=4"], apis()[0]) for program in (etcd, server)]
        yield [stack.enter_context(Caller(stack.enter_context(cluster).endpoints[0])) for cluster in clusters]


class Generator:
    """Makes random calls. Each is a method's name and the fields of its request."""

    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.granted = []

    def rarely(self, usual, *unusual):
        return self.dice.choice(unusual if self.dice.random() < 0.15 else usual)

    def user(self):
        return self.rarely(USERS, "root", "", "unknown")

    def role(self):
        return self.rarely(ROLES, "root", "", "unknown")

    def flag(self):
        return self.dice.random() < 0.3

    def key_range(self):
        first, last = sorted(self.dice.sample(KEYS, 2))
        # No range is empty: see test_an_empty_range_needs_the_right_on_its_key.
        return {"key": first, "range_end": self.rarely([b"", b"", last, last, first + b"\0"], b"\0")}

    def grant(self):
        role, permission = self.role(), self.key_range() | {"permType": self.dice.choice([0, 1, 2, 2])}
        permission["range_end"] = self.rarely([permission["range_end"]], permission["key"], b"a")
        # A role gets one range for each key: see test_a_second_grant_of_a_range_replaces_the_first.
        for other_role, other in self.granted:
            if (other_role, other["key"]) == (role, permission["key"]):
                permission["range_end"] = other["range_end"]
        if permission["range_end"] in (b"", b"\0") or permission["key"] < permission["range_end"]:
            self.granted.append((role, permission))
        return {"name": role} | self.rarely([{"perm": permission}] * 9, {"perm": permission | {"key": b""}}, {})

    def revocation(self):
        role, permission = self.dice.choice(self.granted) if self.granted else (self.role(), self.key_range())
        return {"role": role, "key": permission["key"], "range_end": self.rarely([permission["range_end"]], b"z")}

    def new_user(self):
        name = self.user()
        return {"name": name, "password": password_of(name)} | self.rarely([{}], {}, {"options": {"no_password": True}})

    def new_password(self):
        name = self.user()
        return {"name": name, "password": password_of(name)}

    def put(self):
        lease = self.dice.choice(LEASES) if self.flag() else 0
        return {"key": self.dice.choice(KEYS), "value": b"v", "prev_kv": self.flag(), "lease": lease}

    def deletion(self):
        return self.key_range() | {"prev_kv": self.flag()}

    def txn(self, depth=3):
        def operation():
            kinds = {"request_range": self.key_range, "request_put": self.put, "request_delete_range": self.deletion}
            if depth > 0 and self.flag():
                return {"request_txn": self.txn(depth - 1)}
            kind = self.dice.choice(list(kinds))
            return {kind: kinds[kind]()}

        # One operation in a branch cannot write a key twice. The success branch is never empty: see
        # test_an_empty_transaction_needs_a_login.
        return {
            "compare": [self.key_range() | {"target": "VERSION", "version": 0}] if self.flag() else [],
            "success": [operation()],
            "failure": [operation()] if self.flag() else [],
        }

    def choose(self, table):
        _, method, fields = self.dice.choices(table, [weight for weight, _, _ in table])[0]
        return method, fields()

    def management(self):
        return self.choose(
            [
                (6, "Auth.UserAdd", self.new_user),
                (1, "Auth.UserDelete", lambda: {"name": self.user()}),
                (1, "Auth.UserChangePassword", self.new_password),
                (8, "Auth.UserGrantRole", lambda: {"user": self.user(), "role": self.role()}),
                (3, "Auth.UserRevokeRole", lambda: {"name": self.user(), "role": self.role()}),
                (5, "Auth.RoleAdd", lambda: {"name": self.role()}),
                (1, "Auth.RoleDelete", lambda: {"role": self.role()}),
                (12, "Auth.RoleGrantPermission", self.grant),
                (5, "Auth.RoleRevokePermission", self.revocation),
                (5, "Auth.AuthEnable", dict),
                (0.5, "Auth.AuthDisable", dict),
                (1, "Auth.UserList", dict),
                (1, "Auth.RoleList", dict),
            ]
        )

    def use(self):
        def lease():
            return {"ID": self.dice.choice(LEASES)}

        return self.choose(
            [
                (8, "KV.Range", lambda: self.key_range() | {"serializable": self.flag()}),
                (8, "KV.Put", self.put),
                (3, "KV.DeleteRange", self.deletion),
                (8, "KV.Txn", self.txn),
                (4, "Watch.Watch", lambda: {"create_request": self.key_range()}),
                (2, "Lease.LeaseGrant", lambda: lease() | {"TTL": 3600}),
                (1, "Lease.LeaseRevoke", lease),
                (1, "Lease.LeaseKeepAlive", lease),
                (2, "Lease.LeaseTimeToLive", lambda: lease() | {"keys": not self.flag()}),
                (1, "Lease.LeaseLeases", dict),
                # The name is never empty: see test_a_caller_without_a_login_is_not_the_user_without_a_name.
                (2, "Auth.UserGet", lambda: {"name": self.user() or "unknown"}),
                (2, "Auth.RoleGet", lambda: {"role": self.role()}),
                (1, "Auth.AuthStatus", dict),
                (0.5, "Cluster.MemberList", dict),
                (0.5, "Maintenance.Status", dict),
                (0.5, "Maintenance.Alarm", dict),
                (0.5, "KV.Compact", lambda: {"revision": 1 << 40}),
            ]
        )


def comparable(method, response):
    """Returns a response without the parts that differ between any two clusters."""

    def without_headers(value):
        if isinstance(value, dict):
            return {name: without_headers(part) for name, part in value.items() if name != "header"}
        return [without_headers(part) for part in value] if isinstance(value, list) else value

    fields = without_headers(MessageToDict(response))
    if method in ("Auth.Authenticate", "Cluster.MemberList", "Maintenance.Status"):
        return {}
    if method == "Lease.LeaseTimeToLive":
        return fields | {"TTL": response.TTL > 0, "keys": sorted(response.keys)}
    if method == "Lease.LeaseLeases":
        return sorted(lease.ID for lease in response.leases)
    return fields | ({"revision": response.header.revision} if method.startswith("KV.") else {})


CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}


class Comparison:
    def __init__(self, sides):
        self.sides = sides
        self.tokens = [{}, {}]  # The last token of each user, on each side.
        self.seen = collections.Counter()
        self.sources = itertools.cycle(range(2, 255))

    def answer(self, side, user, method, fields):
        caller = self.sides[side]
        caller.token = self.tokens[side].get(user)
        if side == 0 and method == "Auth.AuthStatus":
            caller.token = None  # See test_auth_status_ignores_a_bad_token.
        service, name = method.split(".")
        try:
            response = getattr(getattr(caller, service), name)(**fields)
        except grpc.RpcError as error:
            if (side, method, error.code().name) == (1, "Auth.Authenticate", "RESOURCE_EXHAUSTED"):
                return self.log_in_from_another_address(fields)
            return (error.code().name, error.details()), None
        if method == "Auth.Authenticate":
            self.tokens[side][fields["name"]] = response.token
        return OK, comparable(method, response)

    def log_in_from_another_address(self, fields):
        """Only cairn limits the failed logins of an address. gRPC cannot choose its address, so this uses JSON."""
        endpoint, source = self.sides[1].endpoint, next(self.sources)
        answer = json.loads(ask_http(endpoint, "POST", "/v3/auth/authenticate", fields, source=source)[2])
        if "code" in answer:
            return (CODE_NAMES[answer["code"]], answer["message"]), None
        self.tokens[1][fields["name"]] = answer["token"]
        return OK, {}

    def call(self, user, method, fields):
        theirs, ours = (self.answer(side, user, method, fields) for side in range(2))
        print(user, method, fields, ours)
        assert ours == theirs, f"{user} called {method} with {fields}"
        self.seen[method, user in USERS, ours[0]] += 1
        return ours[0]

    def log_in(self, user, password):
        return self.call(None, "Auth.Authenticate", {"name": user, "password": password})


@pytest.mark.parametrize("seed", range(FIRST_SEED, LAST_SEED + 1))
def test_random_calls_get_the_answers_of_etcd(sides, seed):
    generator, comparison = Generator(seed), Comparison(sides)
    dice = generator.dice
    for step in range(STEPS):
        if step == 50:  # Until here, AuthEnable usually lacks user root or its role.
            comparison.call("root", "Auth.UserAdd", {"name": "root", "password": password_of("root")})
            comparison.call("root", "Auth.UserGrantRole", {"user": "root", "role": "root"})
        user = generator.rarely(USERS, None, "root")
        if dice.random() < 0.03:
            comparison.log_in(generator.user(), dice.choice(["wrong", "", "x" * 100]))
            continue
        is_management = dice.random() < 0.25
        if is_management and dice.random() < 0.85:
            user = "root"
        result = comparison.call(user, *(generator.management() if is_management else generator.use()))
        if user and result in (NO_LOGIN, BAD_TOKEN):
            comparison.log_in(user, password_of(user))

    seen = comparison.seen
    assert seen["Auth.AuthEnable", False, OK] and any(result == BAD_TOKEN for _, _, result in seen)
    for method in ("KV.Range", "KV.Put", "KV.DeleteRange", "KV.Txn", "Auth.UserGet", "Auth.RoleGet"):
        assert seen[method, True, OK] and seen[method, True, DENIED], f"The seed does not cover {method}."


# --- Where cairn differs on purpose ---


def enable(sides):
    for caller in sides:
        add_user(caller, "root")
        caller.Auth.AuthEnable()


def test_an_empty_transaction_needs_a_login(sides):
    enable(sides)
    assert [outcome(caller.KV.Txn) for caller in sides] == [OK, NO_LOGIN]


def test_a_bad_token_refuses_each_watch_of_a_stream(sides):
    enable(sides)
    for caller in sides:
        caller.token = "x" * 22 + ".1"
    theirs, ours = (caller.Watch.Watch(create_request={"key": b"a"}).cancel_reason for caller in sides)
    assert ours == theirs and ours.endswith(BAD_TOKEN[1])


def test_auth_status_ignores_a_bad_token(sides):
    enable(sides)
    for caller in sides:
        caller.token = "x" * 22 + ".1"
    assert [outcome(caller.Auth.AuthStatus) for caller in sides] == [BAD_TOKEN, OK]


def test_an_empty_range_needs_the_right_on_its_key(sides):
    """etcd's answer depends on the shape of its tree of permissions, so only cairn is asked."""
    ours = sides[1]
    add_user(ours, "ann", (READ, b"b"))
    for key in (b"a", b"b", b"c"):
        ours.KV.Put(key=key)
    enable([ours])
    ours.log_in("ann")
    assert [ours.KV.Range(key=b"b", range_end=end).count for end in (b"a", b"b")] == [0, 0]
    assert outcome(ours.KV.Range, key=b"c", range_end=b"b") == DENIED


def test_a_caller_without_a_login_is_not_the_user_without_a_name(sides):
    enable(sides)
    not_found = ("FAILED_PRECONDITION", "etcdserver: user name not found")
    assert [outcome(caller.Auth.UserGet, name="") for caller in sides] == [not_found, NO_LOGIN]


def test_a_second_grant_of_a_range_replaces_the_first(sides):
    """etcd compares a grant only with the first permission on its key, so the older permission stays in force."""
    for caller in sides:
        add_user(caller, "ann", (READ, b"a", b"b"), (WRITE, b"a", b"c"), (READ, b"a", b"c"))
    types = [[each.permType for each in caller.Auth.RoleGet(role="ann").perm] for caller in sides]
    assert types == [[READ, WRITE, READ], [READ, READ]]
