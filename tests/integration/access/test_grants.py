"""Grants on services and configurations, over gRPC and HTTP."""

import contextlib
import functools
import itertools
import json
import subprocess
import urllib.parse

import grpc
import pytest
from google.protobuf import json_format
from harness import wait_until
from harness.auth import add_user, ask_http, fixed_token, grant, password_of, revoke, secured, send_http
from harness.waiting import despite_elections

SECONDS = 60
OK, DENIED, NO_LOGIN = "OK", "PERMISSION_DENIED", "UNAUTHENTICATED"
SHOP = "acme/prod/shop"
PLAN = {"steps": [{"selectors": [{"percent": 100}]}]}
ACTIONS = {"service": ["read", "write"], "config": ["read", "draft", "publish", "rollout", "approve"]}
WEB = {"service": "web", "id": "one"}


def instance(service, namespace="", **fields):
    return {"namespace": namespace, "service": service, "id": "one", "address": "127.0.0.1", **fields}


def setting(key, value="1"):
    return {"set": [{"key": key, "value": value}]}


def inheriting(*parents):
    """Returns an edit that sets the parents. A parent is a name, or a name and a pinned release."""
    pairs = [(parent, 0) if isinstance(parent, str) else parent for parent in parents]
    return {"parents": {"parents": [{"namespace": name, "release": release} for name, release in pairs]}}


# Method: the HTTP route, the needed right and the request.
CALLS = {
    "Register": ("registry/register", "service write", {"instances": [instance("web")]}),
    "Heartbeat": ("registry/heartbeat", "service write", {"heartbeats": [{"instance": WEB}]}),
    "Deregister": ("registry/deregister", "service write", {"instances": [WEB]}),
    "Drain": ("registry/drain", "service write", {"instance": WEB}),
    "SetStatus": ("registry/set-status", "service write", {"instance": WEB, "state": "INSTANCE_STATE_WARNING"}),
    "Edit": ("registry/edit", "service write", {"instance": WEB, "weight": 2}),
    "Subscribers": ("registry/subscribers", "service read", {"service": "web"}),
    "Discover": ("registry/discover", "service read", {"service": "web"}),
    "Pick": ("registry/pick", "service read", {"service": "web", "linearizable": True}),
    "Watch": ("registry/watch", "service read", {"service": "web"}),
    "Inspect": ("registry/inspect", "service read", {"instance": WEB}),
    "ServiceHistory": ("registry/history", "service read", {"service": "web"}),
    "ListServices": ("registry/services", None, {}),
    "ListInstances": ("registry/instances", None, {}),
    "GetConfig": ("config/get", "config read", {}),
    "WatchConfig": ("config/watch", "config read", {}),
    "ReportConfig": ("config/report", "config read", {"client_id": "one"}),
    "DescribeConfig": ("config/describe", "config read", {}),
    "History": ("config/history", "config read", {}),
    "GetRelease": ("config/release", "config read", {}),
    "ListConfigItems": ("config/items", "config read", {}),
    "DiffReleases": ("config/diff", "config read", {}),
    "PlanImport": ("config/plan-import", "config read", {"content": "a: 1"}),
    "ExportConfig": ("config/export", "config read", {}),
    "CheckItem": ("config/check-item", "config read", {"item": {"key": "a"}}),
    "GetRollout": ("config/rollout", "config read", {}),
    "ListConfigClients": ("config/clients", "config read", {}),
    "ListConfigs": ("config/list", None, {}),
    # tests/integration/config/test_protection.py checks who may make these four calls.
    "ListProtections": ("config/protections", None, {}),
    "ListWaitingDrafts": ("config/waiting-drafts", None, {}),
    "Protect": ("config/protect", None, {"protection": {"scope": SHOP, "review": True}}),
    "Unprotect": ("config/unprotect", None, {"scope": SHOP}),
    # tests/integration/apply/test_older_commits.py checks these two.
    "RecordFolder": ("config/record-folder", None, {"commit": {"folder": "team", "id": "ab"}}),
    "GetFolder": ("config/folder", None, {}),
    # This one needs two rights, which tests/integration/config/test_review.py checks.
    "RejectDraft": ("config/reject-draft", None, {"reason": "no"}),
    "EditDraft": ("config/edit-draft", "config draft", {"edit": setting("b")}),
    "GetDraft": ("config/draft", "config draft", {}),
    "RebaseDraft": ("config/rebase-draft", "config draft", {}),
    "DiscardDraft": ("config/discard-draft", "config draft", {}),
    "Publish": ("config/publish", "config publish", {"draft": "draft"}),
    "Rollback": ("config/rollback", "config publish", {}),
    "PromoteRollout": ("config/promote-rollout", "config rollout", {}),
    "PauseRollout": ("config/pause-rollout", "config rollout", {}),
    "AbortRollout": ("config/abort-rollout", "config rollout", {}),
    "SetRetention": ("config/set-retention", "config approve", {"retention": {"releases": 5}}),
    "DeleteConfig": ("config/delete", "config approve", {}),
}
CHECKED = [method for method, (_, right, _) in CALLS.items() if right]
transports = pytest.mark.parametrize("transport", ["grpc", "http"])


class User:
    """Calls one member with a fixed token. A user without a name has no login."""

    def __init__(self, cluster, name=None, member=0):
        self.name = name
        self.endpoint = cluster.endpoints[member]
        token = fixed_token(cluster.root, name) if name else None
        self.caller = cluster.caller(member, token)
        self.headers = {"Authorization": f"Bearer {token}"} if name else {}

    def method(self, name):
        if name == "ServiceHistory":  # Both APIs have a method History.
            return self.caller.Registry.History
        return getattr(self.caller.Registry if CALLS[name][0].startswith("registry") else self.caller.Config, name)

    def ask(self, transport, method, **fields):
        """Returns the name of the code, and the first answer as JSON or the text of the error."""
        if transport == "grpc":
            try:
                return OK, json_format.MessageToDict(despite_elections(lambda: self.method(method)(**fields)))
            except grpc.RpcError as error:
                return error.code().name, error.details()
        if method.startswith("Watch"):
            with self.watch("http", method, **fields) as events:
                return next(events)
        return answer_of(*self.http("POST", f"/v1/{CALLS[method][0]}", fields))

    def code(self, method, **fields):
        return self.ask("grpc", method, **fields)[0]

    def must(self, method, transport="grpc", **fields):
        code, answer = self.ask(transport, method, **fields)
        assert code == OK, answer
        return answer

    def http(self, verb, target, body=None):
        """Returns the status and the text. A busy machine causes elections, so status 503 is asked again."""

        def settled():
            status, _, text = ask_http(self.endpoint, verb, target, body, self.headers)
            return status != 503 and (status, text)

        return wait_until(settled, SECONDS, f"an answer to {target}")

    @contextlib.contextmanager
    def watch(self, transport, method, **fields):
        """Sends the request. Yields an iterator of what `ask` returns, which skips progress."""
        if transport == "grpc":
            stream = self.method(method).stream(**fields)
            events, close = grpc_events(stream), stream.cancel
        else:
            target = f"/v1/{CALLS[method][0]}?{urllib.parse.urlencode(fields)}"
            connection = send_http(self.endpoint, "GET", target, headers=self.headers)
            events, close = http_events(connection), connection.close
        try:
            yield (event for event in events if event[0] != OK or set(event[1]) - {"header", "complete"})
        finally:
            close()


def answer_of(status, text):
    if status == 200:
        return OK, json.loads(text)
    return {401: NO_LOGIN, 403: DENIED, 404: "NOT_FOUND"}.get(status, status), text


def grpc_events(stream):
    try:
        for response in stream:
            yield OK, json_format.MessageToDict(response)
    except grpc.RpcError as error:
        yield error.code().name, error.details()


def http_events(connection):
    answer = connection.getresponse()
    if answer.status != 200:
        yield answer_of(answer.status, answer.read().decode())
        return
    kind = None
    for line in answer:
        field, _, value = line.decode().strip().partition(": ")
        if field == "event":
            kind = value
        elif field == "data" and kind != "progress":
            yield ("ERROR", value) if kind == "error" else (OK, json.loads(value))


@pytest.fixture(scope="module")
def cluster(server):
    with secured(server, members=3) as running:
        yield running


@pytest.fixture(scope="module")
def root(cluster):
    return User(cluster, "root")


@pytest.fixture(scope="module")
def user(cluster):
    """Adds a user with a role of the same name. Each grant has the arguments of `grant_of`."""
    numbers = itertools.count()

    def add(*grants, member=0):
        name = f"user{next(numbers)}"
        add_user(cluster.root, name)
        for one in grants:
            grant(cluster.root, name, *one)
        return User(cluster, name, member)

    return add


@pytest.fixture(scope="module")
def users_for(user):
    """Returns a user with the right, one with that right on neighbours, and one with only the other rights."""

    @functools.cache
    def make(right):
        kind, action = right.split()
        if kind == "service":
            target, neighbours = ("default", "web"), [("default", "web2"), ("default", "we"), ("other", "web")]
        else:
            target, neighbours = (SHOP,), [(SHOP + "2",), ("acme/prod/sho",), ("acme/test/shop",)]
        others = [other for other in ACTIONS[kind] if action not in (other, "read")]
        # The right on a neighbour gets the third user past the route's rule.
        weaker = user((right, *neighbours[0]), *((f"{kind} {other}", *target) for other in others))
        return user((right, *target)), user(*((right, *one) for one in neighbours)), weaker

    return make


def remove_targets(root):
    root.must("Deregister", instances=[WEB])
    assert root.code("DeleteConfig", namespace=SHOP, abort_rollout=True) in (OK, "NOT_FOUND")


def request_for(method):
    route, _, fields = CALLS[method]
    return {"namespace": SHOP, **fields} if route.startswith("config") else dict(fields)


def prepare(root, method):
    """Creates what the method needs in order to succeed, and returns its request."""
    remove_targets(root)
    fields = request_for(method)
    if "namespace" not in fields:
        root.must("Register", instances=[instance("web", ttl_s=600)])
        return fields
    first = root.must("Publish", namespace=SHOP, edit=setting("a"))["release"]["number"]
    plan = PLAN | {"bake_s": 600} if method == "PauseRollout" else PLAN
    root.must("Publish", namespace=SHOP, edit=setting("a", "2"), **({"rollout": plan} if "Rollout" in method else {}))
    root.must("EditDraft", namespace=SHOP, edit=setting("c"))
    return {**fields, "to": int(first)} if method == "Rollback" else fields


# --- Each call ---


def test_the_table_has_every_method(cluster):
    of_registry = {name.replace("History", "ServiceHistory") for name in vars(cluster.root.Registry)}
    assert set(CALLS) == of_registry | set(vars(cluster.root.Config))


@transports
@pytest.mark.parametrize("method", CHECKED)
def test_a_call_needs_exactly_its_right(root, users_for, method, transport):
    right = CALLS[method][1]
    allowed, *refused = users_for(right)
    fields = prepare(root, method)
    for one in refused:
        code, text = one.ask(transport, method, **fields)
        assert code == DENIED, text
        assert right in text
    allowed.must(method, transport, **fields)


def test_a_refusal_does_not_reveal_whether_the_thing_exists(root, users_for):
    def refusals():
        requests = {method: request_for(method) | ({"to": 1} if method == "Rollback" else {}) for method in CHECKED}
        return {method: users_for(CALLS[method][1])[1].ask("grpc", method, **requests[method]) for method in CHECKED}

    prepare(root, "Publish")
    root.must("Register", instances=[instance("web")])
    while_there = refusals()
    remove_targets(root)
    assert refusals() == while_there
    assert {code for code, _ in while_there.values()} == {DENIED}


@transports
def test_every_call_needs_a_login(cluster, transport):
    stranger = User(cluster)
    assert {stranger.ask(transport, method, **CALLS[method][2])[0] for method in CALLS} == {NO_LOGIN}


def test_the_plain_routes_need_the_right_in_the_default_namespace(root, users_for):
    remove_targets(root)
    writer, neighbour, reader = users_for("service write")
    body = {"name": "web", "address": "127.0.0.1:80"}
    for refused in (neighbour, reader):
        assert refused.http("POST", "/register", body)[0] == 403
        assert refused.http("DELETE", "/unregister/web")[0] == 403
    assert neighbour.http("GET", "/discover/web")[0] == 403
    assert reader.http("GET", "/discover/web")[0] == 404
    assert writer.http("POST", "/register", body)[0] == 200
    assert [one.http("GET", "/discover/web")[0] for one in (writer, reader, neighbour)] == [200, 200, 403]
    assert [one.http("DELETE", "/unregister/web")[0] for one in (neighbour, reader, writer)] == [403, 403, 200]


@transports
def test_one_refusal_refuses_the_whole_call(root, user, transport):
    mine, theirs = f"mine-{transport}", f"theirs-{transport}"
    owner = user(("service write", "default", mine))
    ids = [{"service": name, "id": "one"} for name in (mine, theirs)]
    assert owner.ask(transport, "Register", instances=[instance(mine), instance(theirs)])[0] == DENIED
    assert not root.must("Discover", service=mine).get("instances")

    root.must("Register", instances=[instance(mine, ttl_s=600), instance(theirs, ttl_s=600)])
    beats = [{"instance": one, "state": "INSTANCE_STATE_WARNING"} for one in ids]
    assert owner.ask(transport, "Heartbeat", heartbeats=beats)[0] == DENIED
    assert owner.ask(transport, "Deregister", instances=ids)[0] == DENIED
    assert [one["state"] for one in root.must("Discover", service=mine)["instances"]] == ["INSTANCE_STATE_PASSING"]


@transports
@pytest.mark.parametrize("method", ["Discover", "Watch", "Heartbeat", "GetConfig", "WatchConfig"])
def test_a_new_right_works_at_once_at_a_member_that_is_behind(cluster, root, user, method, transport):
    right = CALLS[method][1]
    target, other = [("default", "web"), ("default", "other")] if "service" in right else [(SHOP,), ("a/b/c",)]
    leader = cluster.leader()
    behind = (leader + 1) % 3
    late = user((right, *other), member=behind)
    fields = request_for(method) | ({"read": {"stale": True}} if method in ("Discover", "GetConfig") else {})
    assert late.ask(transport, method, **fields)[0] == DENIED
    operator = User(cluster, "root", leader)
    cluster.members[behind].pause()
    try:
        grant(operator.caller, late.name, right, *target)
    finally:
        cluster.members[behind].resume()
    late.must(method, transport, **fields)


# --- Names ---


def test_a_service_grant_covers_exactly_its_names(user):
    names = ["a", "a/b", "a/bc", "web", "web*", "web1", "api", "api-1", "ap"]

    def readable(*grants):
        reader = user(*(("service read", *one) for one in grants))
        places = itertools.product(("names", "names2"), names)
        return [
            f"{space} {name}" for space, name in places if reader.code("Discover", namespace=space, service=name) == OK
        ]

    assert readable(("names", "a/b"), ("names", "web")) == ["names a/b", "names web"]
    assert readable(("names", "api", True)) == ["names api", "names api-1"]
    assert readable(("names", "", True)) == [f"names {name}" for name in names]
    assert len(readable(("", "", True))) == 2 * len(names)


def test_a_config_prefix_covers_whole_parts_of_a_name(user):
    names = ["acme/prod/a", "acme/prod/ab", "acme/production/a", "acme2/prod/a"]

    def readable(*scope):
        reader = user(("config read", *scope))
        return [name for name in names if reader.code("GetConfig", namespace=name) == OK]

    assert readable("acme/prod/a") == readable("acme/prod/a", "", True) == names[:1]
    assert readable("acme/prod", "", True) == names[:2]
    assert readable("acme", "", True) == names[:3]
    assert readable("", "", True) == names


# --- Lists ---


@transports
def test_lists_and_their_pages_show_only_what_the_caller_may_read(root, user, transport):
    root.must("Register", instances=[instance(name, "listed") for name in "abcde"])
    for name in "abcde":
        root.must("Publish", namespace=f"listed/prod/{name}", edit=setting("a"))

    def reader(names):
        return user(
            *(one for n in names for one in [("service read", "listed", n), ("config read", f"listed/prod/{n}")])
        )

    def listed(caller, limit=0):
        services = caller.must("ListServices", transport, all_namespaces=True, limit=limit)
        configs = caller.must("ListConfigs", transport, limit=limit)
        names = "".join(one["service"] for one in services.get("services", []))
        assert [one["namespace"] for one in configs.get("configs", [])] == [f"listed/prod/{n}" for n in names]
        assert services.get("more", False) == configs.get("more", False)
        # The counts must not betray hidden names either.
        found = caller.must("ListInstances", transport, all_namespaces=True, limit=limit)
        assert "".join(one["service"] for one in found.get("instances", [])) == names
        worst = caller.must("ListServices", transport, all_namespaces=True, worst_first=True)
        newest = caller.must("ListConfigs", transport, order="CONFIG_ORDER_NEWEST_FIRST")
        totals = {each.get("total", 0) for each in (found, worst["counts"], newest["counts"])}
        assert totals == {len(worst.get("services", []))}
        return names, services.get("more", False)

    first, second = reader("bd"), reader("c")
    assert [listed(one) for one in (first, second, first, user())] == [
        ("bd", False),
        ("c", False),
        ("bd", False),
        ("", False),
    ]
    assert [listed(first, limit) for limit in (1, 2)] == [("b", True), ("bd", False)]


def test_lists_of_watchers_show_only_what_the_caller_may_see(cluster, user):
    watcher = User(cluster, "root", member=1)
    viewer = user(
        ("service read", "watched", "a"), ("service write", "watched", "b"), ("config read", "watched/prod/b")
    )
    with contextlib.ExitStack() as watches:
        for name in "abc":
            next(watches.enter_context(watcher.watch("grpc", "Watch", namespace="watched", service=name)))
            next(watches.enter_context(watcher.watch("grpc", "WatchConfig", namespace=f"watched/prod/{name}")))
        for transport in ("grpc", "http"):
            for method, items, key, names in [
                ("Subscribers", "subscribers", "service", ["a", "b"]),
                ("ListConfigClients", "clients", "namespace", ["watched/prod/b"]),
            ]:
                ask = functools.partial(whole_list, viewer, method, transport, len(names))
                answer = wait_until(ask, SECONDS, "all members")
                assert ([one[key] for one in answer[items]], answer.get("more", False)) == (names, False)


def whole_list(viewer, method, transport, limit):
    answer = viewer.must(method, transport, limit=limit)
    return not answer.get("unanswered") and answer


def test_answers_name_only_the_children_that_the_caller_may_read(root, user):
    parent, shown, hidden = (f"family/prod/{name}" for name in ("parent", "shown", "hidden"))
    root.must("Publish", namespace=parent, edit=setting("a"))
    for child in (shown, hidden):
        root.must("Publish", namespace=child, edit=inheriting(parent))
    owner = user(("config approve", parent), ("config read", shown))
    assert owner.must("DescribeConfig", namespace=parent)["children"] == [shown]
    code, text = owner.ask("grpc", "DeleteConfig", namespace=parent)
    assert (code, shown in text, hidden in text) == ("FAILED_PRECONDITION", True, False)

    # The members count the reports as their own work, which needs no user's right.
    root.must("Publish", namespace=parent, edit=setting("a", "2"), rollout=PLAN)
    with contextlib.ExitStack() as watches:
        for child in (shown, hidden):
            _, state = next(
                watches.enter_context(root.watch("grpc", "WatchConfig", namespace=child, client={"id": "one"}))
            )
            root.must(
                "ReportConfig", namespace=child, client_id="one", version=state["version"], rejected=True, reason="no"
            )
        wait_until(
            lambda: len(root.must("GetRollout", namespace=parent)["rollout"]["rejections"]) == 2, SECONDS, "rejections"
        )
        for method in ("GetRollout", "DescribeConfig"):
            rollout = owner.must(method, namespace=parent)["rollout"]
            assert (rollout["rejected"], rollout["rejections"]) == (2, [f"one of {shown}: no"])


def test_reports_count_by_user_and_client_id(cluster, root, user):
    name = "reports/prod/shop"
    root.must("Publish", namespace=name, edit=setting("a"))
    root.must("Publish", namespace=name, edit=setting("a", "2"), rollout=PLAN | {"guard": {"max_rejected": 2}})
    owner, other = user(("config read", name)), user(("config read", name))

    def report(who, member, **fields):
        request = {"namespace": name, "client_id": "one", "version": version, **fields}
        return User(cluster, who.name, member).must("ReportConfig", **request).get("counted", False)

    def wait_for_counts(*expected):
        def counts():
            rollout = root.must("GetRollout", namespace=name)["rollout"]
            return tuple(rollout.get(field, 0) for field in ("selected", "applied", "rejected"))

        wait_until(lambda: counts() == expected, SECONDS, f"the counts {expected}")

    def watch(who, member):
        return User(cluster, who.name, member).watch("grpc", "WatchConfig", namespace=name, client={"id": "one"})

    with watch(owner, 0) as events:
        version = next(events)[1]["version"]
        assert [report(other, member, rejected=True) for member in (0, 1)] == [False, False]
        wait_until(lambda: report(owner, 1, rejected=True), SECONDS, "the report to reach the watch")
        wait_for_counts(1, 0, 1)
    with watch(other, 0) as events:
        next(events)
        assert report(other, 0)
        wait_for_counts(2, 1, 1)
        with watch(owner, 2) as resumed:
            next(resumed)
            assert report(owner, 2)
            wait_for_counts(2, 2, 0)


# --- Publications ---


@pytest.mark.parametrize("dry_run", [False, True])
def test_a_plan_needs_rollout_and_a_forced_release_needs_approve(cluster, root, user, dry_run):
    name = f"extras/prod/{dry_run}"
    root.must("Publish", namespace=name, edit={**setting("a"), "schema": '{"required": ["a"]}'})
    publisher = user(("config publish", name))
    publish = functools.partial(publisher.code, "Publish", namespace=name, dry_run=dry_run)
    assert publish(edit=setting("b"), force=True) == OK
    assert publish(edit=setting("c"), rollout=PLAN) == publish(edit=setting("c"), abort_rollout=True) == DENIED
    assert publish(edit={"remove": ["a"]}, force=True) == DENIED
    grant(cluster.root, publisher.name, "config approve", name)
    assert publisher.code("DeleteConfig", namespace=name, abort_rollout=True) == DENIED
    assert publish(edit={"remove": ["a"]}, force=True) == OK
    grant(cluster.root, publisher.name, "config rollout", name)
    assert publish(edit=setting("a", "2"), rollout=PLAN) == OK


def test_only_a_service_that_the_caller_names_needs_its_right(root, user):
    name = "finds/prod/found"
    root.must("Publish", namespace=name, edit=setting("a"))
    root.must("Register", instances=[instance("found", ttl_s=600)])
    publisher = user(("config publish", name), ("config rollout", name), member=1)
    request = {"namespace": name, "edit": setting("b"), "rollout": {"bake_s": 600}}
    with root.watch("grpc", "WatchConfig", namespace=name, client={"id": "one"}) as events:
        next(events)
        assert publisher.code("Publish", **request | {"rollout": {"guard": {"service": "found"}, **PLAN}}) == DENIED
        assert publisher.code("Publish", **request, dry_run=True) == OK
        assert publisher.must("Publish", **request)["rollout"]["plan"]["guard"]["service"] == "found"
    root.must("AbortRollout", namespace=name)
    root.must("Deregister", instances=[{"service": "found", "id": "one"}])


def test_the_difference_of_a_draft_needs_the_right_to_draft(root, users_for):
    prepare(root, "GetDraft")
    drafter, _, reader = users_for("config draft")
    assert [one.code("DiffReleases", namespace=SHOP, draft="draft") for one in (drafter, reader)] == [OK, DENIED]


@transports
def test_each_new_parent_needs_config_read(cluster, root, user, transport):
    child, secret = f"parents/{transport}/child", f"parents/{transport}/secret"
    root.must("Publish", namespace=secret, edit=setting("password"))
    root.must("Publish", namespace=child, edit=inheriting(secret))
    root.must("Publish", namespace=child, edit=inheriting())
    root.must("EditDraft", namespace=child, edit=inheriting(secret))
    author = user(("config publish", child), ("config draft", child))
    attempts = [
        ("Publish", {"edit": inheriting(secret), "dry_run": True}),
        ("Publish", {"draft": "draft", "dry_run": True}),
        ("Rollback", {"to": 1, "dry_run": True}),
        ("DiffReleases", {"draft": "draft"}),
        ("EditDraft", {"draft": "mine", "edit": inheriting(secret)}),
        ("Publish", {"draft": "draft"}),
        ("Publish", {"edit": inheriting((secret, 1))}),
        ("Rollback", {"to": 1}),
    ]
    for method, fields in [*attempts, ("Publish", {"edit": inheriting("no/such/parent")})]:
        code, text = author.ask(transport, method, namespace=child, **fields)
        assert (code, "config read" in text) == (DENIED, True), (method, fields, text)
    grant(cluster.root, author.name, "config read", secret)
    for method, fields in attempts:
        author.must(method, transport, namespace=child, **fields)

    # A parent that stays needs no right, and its values are part of the child. Another pin makes it a new parent.
    revoke(cluster.root, author.name, "config read", secret)
    author.must("Publish", transport, namespace=child, edit={**setting("a"), **inheriting(secret)})
    assert [item["key"] for item in author.must("GetConfig", transport, namespace=child)["items"]] == ["a", "password"]
    assert author.ask(transport, "Publish", namespace=child, edit=inheriting((secret, 1)))[0] == DENIED


def test_a_pin_cannot_reach_what_the_parent_no_longer_inherits(root, user):
    child, middle, secret = (f"pins/prod/{name}" for name in ("child", "middle", "secret"))
    root.must("Publish", namespace=secret, edit=setting("password"))
    root.must("Publish", namespace=middle, edit=inheriting(secret))
    author = user(("config publish", child), ("config read", middle))
    assert author.code("Publish", namespace=child, edit=inheriting((middle, 1)), dry_run=True) == OK
    root.must("Publish", namespace=middle, edit=inheriting())
    assert author.code("Publish", namespace=child, edit=inheriting((middle, 1))) == DENIED
    assert author.code("Publish", namespace=child, edit=inheriting(middle)) == OK


def test_a_watch_does_not_compare_with_a_release_that_the_caller_may_not_read(root, user):
    mine, secret = "resumed/prod/mine", "resumed/prod/secret"
    root.must("Publish", namespace=secret, edit=setting("password"))
    root.must("Publish", namespace=mine, edit=setting("a"))
    root.must("Publish", namespace=mine, edit=setting("b"))
    reader = user(("config read", mine))
    foreign = reader.must("WatchConfig", namespace=mine, after_version=f"{mine}@2,{secret}@1")
    assert (foreign["reset"], "password" in json.dumps(foreign)) == (True, False)
    own = reader.must("WatchConfig", namespace=mine, after_version=f"{mine}@1")
    assert ("reset" in own, [item["key"] for item in own["items"]]) == (False, ["b"])


def test_the_author_is_the_user_and_the_sent_text_is_a_remark(cli, cluster, user):
    name = "authors/prod/shop"
    ann = user(*((f"config {action}", name) for action in ACTIONS["config"]))
    sent = {"namespace": name, "author": "Bob"}
    for dry_run in (True, False):
        release = ann.must("Publish", edit=setting("a"), dry_run=dry_run, **sent)["release"]
        assert (release["author"], release["authorRemark"]) == (ann.name, "Bob")
    assert ann.must("EditDraft", edit=setting("b"), **sent)["draft"]["author"] == ann.name
    assert ann.must("Publish", "http", draft="draft", rollout=PLAN, **sent)["rollout"]["author"] == ann.name
    assert ann.must("PromoteRollout", **sent)["rollout"]["movedBy"] == ann.name
    ann.must("Rollback", to=1, **sent)
    history = User(cluster, "root", member=2).must("History", "http", namespace=name)["releases"]
    assert [(one["author"], one["authorRemark"]) for one in history] == [(ann.name, "Bob")] * 3

    login = ["--endpoints", ann.endpoint, "--user", f"{ann.name}:{password_of(ann.name)}"]
    shown = subprocess.run(
        [cli, *login, "config", "history", name], capture_output=True, text=True, timeout=SECONDS, check=True
    )
    assert shown.stdout.count(f'{ann.name} (signed "Bob")') == 3

    ann.must("DeleteConfig", **sent)
    wait_until(
        lambda: any(
            name in line and "deleted" in line and ann.name in line for line in cluster.members[0].log().splitlines()
        ),
        SECONDS,
        "the deletion in the log",
    )


# --- Streams ---


@transports
@pytest.mark.parametrize("method", ["Watch", "WatchConfig"])
def test_a_watch_ends_when_its_right_is_lost_and_sends_nothing_later(cluster, root, user, method, transport):
    name = f"{method}-{transport}"
    if method == "Watch":
        right, other, fields = (
            ("service read", "default", name),
            ("service read", "default", "other"),
            {"service": name},
        )
    else:
        right, other, fields = (
            ("config read", f"lost/prod/{name}"),
            ("config read", "a/b/c"),
            {"namespace": f"lost/prod/{name}"},
        )

    def write(value):
        if method == "Watch":
            root.must("Register", instances=[instance(name, version=value)])
        else:
            root.must("Publish", edit=setting("a", value), **fields)

    spare = (right[0], *other[1:-1], other[-1] + "2")
    reader = user(right, other, spare, member=1)
    with reader.watch(transport, method, **fields) as events:
        assert next(events)[0] == OK
        revoke(cluster.root, reader.name, *spare)
        write("early")
        assert "early" in json.dumps(next(events))
        revoke(cluster.root, reader.name, *right)
        write("late")
        rest = list(events)
    # An event stream has already sent its status, so its client learns the reason when it reconnects.
    assert [code for code, _ in rest] == ([DENIED] if transport == "grpc" else []), rest
    assert reader.ask(transport, method, **fields)[0] == DENIED


# --- Callers without a login ---


def test_grants_to_role_anonymous_keep_single_names_open(server):
    with secured(server) as cluster:
        root, stranger = User(cluster, "root"), User(cluster)
        add_user(cluster.root, "ann")
        cluster.root.Auth.RoleAdd(name="anonymous")
        grant(cluster.root, "anonymous", "service write", "default", "web")
        grant(cluster.root, "anonymous", "config publish", SHOP)
        root.must("Register", instances=[instance("db")])
        root.must("Publish", namespace="acme/prod/db", edit=setting("a"))
        for transport in ("grpc", "http"):
            stranger.must("Register", transport, instances=[instance("web", ttl_s=600)])
            assert not stranger.must("Heartbeat", transport, heartbeats=[{"instance": WEB}]).get("notFound")
            release = stranger.must("Publish", transport, namespace=SHOP, edit=setting(transport), author="Bob")[
                "release"
            ]
            assert (release["author"], release.get("authorRemark", "")) == ("Bob", "")
            for caller, refusal in ((stranger, NO_LOGIN), (User(cluster, "ann"), DENIED)):
                assert [one["service"] for one in caller.must("ListServices", transport)["services"]] == ["web"]
                assert [one["namespace"] for one in caller.must("ListConfigs", transport)["configs"]] == [SHOP]
                assert caller.ask(transport, "Watch", service="db")[0] == refusal
                assert caller.ask(transport, "Register", instances=[instance("db")])[0] == refusal
                assert caller.ask(transport, "Publish", namespace="acme/prod/db", edit=setting("b"))[0] == refusal
        with stranger.watch("grpc", "Watch", service="web") as events:
            assert next(events)[0] == OK
            revoke(cluster.root, "anonymous", "service write", "default", "web")
            assert [code for code, _ in events] == [NO_LOGIN]
