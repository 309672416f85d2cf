"""Consul's API, /kv and etcd's v2 API give each caller exactly its rights.

All tests share one cluster, so each test has its own keys, services, users and nodes.
"""

import base64
import contextlib
import hashlib
import http.client
import itertools
import json
import subprocess

import consul
import etcd
import pytest
from harness.auth import (
    EVERYTHING,
    PATIENCE_SECONDS,
    READ,
    READWRITE,
    WRITE,
    AuthCluster,
    add_user,
    basic,
    change,
    fixed_token,
    grant,
    metric_total,
    password_of,
    revoke,
    secured,
)
from harness.http_versions import http_connection
from harness.waiting import wait_until

NODES = "consul-nodes"
numbers = itertools.count(2)


class Client:
    """Sends HTTP requests with one login. Consul's API takes the source address `node` for the caller's node."""

    def __init__(self, endpoint, name="", token="", node="127.0.0.1", headers=None):
        self.endpoint, self.name, self.token, self.node = endpoint, name, token, node
        self.headers = headers or ({"Authorization": f"Bearer {token}"} if token else {})

    def send(self, method, target, body=None, headers=None):
        connection = http_connection(self.endpoint, timeout=PATIENCE_SECONDS, source_address=(self.node, 0))
        text = json.dumps(body) if isinstance(body, dict | list) else body
        connection.request(method, target, text, {**self.headers, **(headers or {})})
        return connection

    def ask(self, *request, **options):
        return answer_of(self.send(*request, **options))

    def status(self, *request, **options):
        return self.ask(*request, **options)[0]

    def ok(self, *request):
        status, text = self.ask(*request)
        assert status in (200, 201), (request, status, text)
        return json.loads(text) if text else None

    def get(self, target):
        return self.ok("GET", target)

    def poll(self, target):
        """Starts a blocking query at the current index."""
        with contextlib.closing(self.send("GET", target)) as connection:
            index = connection.getresponse().headers["X-Consul-Index"]
        return self.send("GET", f"{target}{'&' if '?' in target else '?'}index={index}&wait=5m")

    def register(self, name, **fields):
        return self.status("PUT", "/v1/agent/service/register", {"Name": name, "Port": 80, **fields})


def answer_of(connection):
    with contextlib.closing(connection):
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def rest_of(stream):
    """Reads until the member ends the stream or closes its connection."""
    try:
        return stream.read().decode()
    except http.client.IncompleteRead as error:
        return error.partial.decode()


def keys(kind, prefix):
    return kind, prefix.encode(), prefix[:-1].encode() + bytes([ord(prefix[-1]) + 1])


class Scene:
    """The node and the users of one test."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.member = cluster.members[0]
        self.node = f"127.0.1.{next(numbers)}"
        self.root = self.client("root", headers=basic("root"))
        self.stranger = self.client()

    def client(self, *login, **options):
        return Client(self.member.endpoint, *login, node=self.node, **options)

    def user(self, *permissions, read=(), write=(), nodes=()):
        """Adds a user with key permissions and with grants on services and nodes. It logs in by a fixed token."""
        name = f"user-{next(numbers)}"
        add_user(self.cluster.root, name, *permissions)
        for action, namespace, names in (
            ("read", "default", read),
            ("write", "default", write),
            ("write", NODES, nodes),
        ):
            for one in names:
                grant(self.cluster.root, name, f"service {action}", namespace, one)
        return self.client(name, fixed_token(self.cluster.root, name))

    def take_keys(self, user, permission):
        _, key, range_end = permission
        change(self.cluster.root.Auth.RoleRevokePermission, role=user.name, key=key, range_end=range_end)

    def wait_for_key_polls(self, count):
        def held():
            return metric_total(self.member, "cairn_consul_held_reads") == count

        wait_until(held, PATIENCE_SECONDS, f"{count} blocking queries")

    def wait_for_requests(self):
        """Returns when the member has read all requests that were sent before."""
        port = f":{int(self.member.endpoint.rsplit(':', 1)[1]):04X}"

        def all_read():
            with open("/proc/net/tcp") as table:
                rows = [line.split() for line in table][1:]
            return all(row[4].endswith(":00000000") for row in rows if row[1].endswith(port))

        wait_until(all_read, PATIENCE_SECONDS, "the member to read its requests")
        self.root.get("/v1/catalog/services")


@pytest.fixture(scope="module")
def cluster(server):
    with secured(server, flags=["--log-level=debug"]) as running:
        yield running


@pytest.fixture
def scene(cluster):
    return Scene(cluster)


def txn(verb, key):
    return [{"KV": {"Verb": verb, "Key": key, "Value": base64.b64encode(b"v").decode()}}]


# --- Keys ---


def test_each_route_of_keys_needs_its_right(scene):
    reader, writer, both = (scene.user(keys(kind, "/k/a/")) for kind in (READ, WRITE, READWRITE))
    neighbour = scene.user(keys(READWRITE, "/k/b/"))
    reads, writes = {reader, both}, {writer, both}
    for allowed, *request in [
        (reads, "GET", "/kv//k/a/x"),
        (reads, "GET", "/kv//k/a/x?stale"),
        (reads, "GET", "/kv//k/a/?keys"),
        (reads, "GET", "/kv//k/a/?prefix"),
        (reads, "GET", "/kv//k/a/x?wait=1s&after=1"),
        (writes, "PUT", "/kv//k/a/x", "v"),
        ({both}, "PUT", "/kv//k/a/x", "v", {"If-Match": "*"}),
        (writes, "DELETE", "/kv//k/a/x"),
        ({both}, "DELETE", "/kv//k/a/x", None, {"If-Match": "*"}),
        (writes, "DELETE", "/kv//k/a/?prefix"),
        (set(), "GET", "/kv//k/?keys"),
        (set(), "GET", "/kv//k/?watch&prefix"),
        (set(), "DELETE", "/kv//k/?prefix"),
        (reads, "GET", "/v1/kv//k/a/x"),
        (reads, "GET", "/v1/kv//k/a/x?raw&stale"),
        (reads, "GET", "/v1/kv//k/a/x?index=1"),
        (reads, "GET", "/v1/kv//k/a/?recurse"),
        (reads, "GET", "/v1/kv//k/a/?keys&index=1"),
        (writes, "PUT", "/v1/kv//k/a/x", "v"),
        (writes, "PUT", "/v1/kv//k/a/x?cas=1", "v"),
        (writes, "DELETE", "/v1/kv//k/a/x"),
        (writes, "DELETE", "/v1/kv//k/a/x?cas=1"),
        (writes, "DELETE", "/v1/kv//k/a/?recurse"),
        (set(), "GET", "/v1/kv//k/?keys&separator=/"),
        (set(), "GET", "/v1/kv/?recurse&index=1"),
        (set(), "DELETE", "/v1/kv/?recurse"),
        (reads, "PUT", "/v1/txn", txn("get", "/k/a/x")),
        (reads, "PUT", "/v1/txn", txn("get-tree", "/k/a/")),
        (writes, "PUT", "/v1/txn", txn("set", "/k/a/x")),
        ({both}, "PUT", "/v1/txn", txn("set", "/k/a/x") + txn("get", "/k/a/x")),
        (set(), "PUT", "/v1/txn", txn("delete-tree", "/k/")),
        (reads, "GET", "/v2/keys/k/a/x"),
        (reads, "GET", "/v2/keys/k/a/x?quorum=true&recursive=true"),
        ({both}, "PUT", "/v2/keys/k/a/x?value=v"),
        ({both}, "POST", "/v2/keys/k/a/queue?value=v"),
        ({both}, "DELETE", "/v2/keys/k/a/x"),
        (set(), "GET", "/v2/keys/k"),
        (set(), "GET", "/v2/keys/?wait=true&recursive=true"),
        (set(), "DELETE", "/v2/keys/k?recursive=true"),
    ]:
        is_v2, is_consul = request[1].startswith("/v2/"), request[1].startswith("/v1/")
        for user in (reader, writer, both, neighbour):
            scene.root.ok("PUT", "/kv//k/a/x", "hidden-value")
            status, text = user.ask(*request)
            assert status in ((200, 201) if user in allowed else (401,) if is_v2 else (403,)), (
                request,
                user.name,
                text,
            )
            assert user in reads or "hidden-value" not in text
        assert scene.stranger.status(*request) == (403 if is_consul else 401), request


def test_a_refusal_does_not_tell_whether_a_key_exists(scene):
    user = scene.user(keys(READWRITE, "/other/"))
    targets = ["/kv//e/x", "/kv//e/x?wait=1m", "/kv//e/x?watch", "/v1/kv//e/x", "/v1/kv//e/x?index=999999"]
    targets += ["/v2/keys/e/x", "/v2/keys/e/x?wait=true"]
    missing = [user.ask("GET", target) for target in targets]
    scene.root.ok("PUT", "/kv//e/x", "v")
    assert [user.ask("GET", target) for target in targets] == missing
    assert {status for status, _ in missing} == {401, 403}


def test_a_put_without_the_right_to_read_answers_with_the_revision_alone(scene):
    written = scene.user(keys(WRITE, "drop/")).ok("PUT", "/kv/drop/x", "1")
    assert set(written) == {"revision"}
    again = scene.user(keys(READWRITE, "drop/")).ok("PUT", "/kv/drop/x", "2")
    assert (again["createRevision"], again["version"]) == (written["revision"], "2")


def test_v2_needs_the_path_and_all_below_it(scene):
    scene.root.ok("PUT", "/v2/keys/tree/dir/secret?value=hidden-value")
    scene.root.ok("PUT", "/v2/keys/tree/empty?dir=true")
    only_keys = scene.user((READ, b"/tree/dir"), (READ, b"/tree/empty"))
    for target in ("dir", "dir?wait=true&recursive=true&waitIndex=1", "empty"):
        assert only_keys.status("GET", f"/v2/keys/tree/{target}") == 401
    whole = scene.user((READ, b"/tree/dir"), keys(READ, "/tree/dir/"))
    assert whole.get("/v2/keys/tree/dir")["node"]["nodes"][0]["value"] == "hidden-value"
    assert whole.status("GET", "/v2/keys/tree/dir/../empty") == 401


def test_v2_shows_no_value_of_a_parent(scene):
    user = scene.user(keys(READWRITE, "/up/parent/"))
    scene.root.ok("PUT", "/v2/keys/up/parent?value=hidden-value")
    status, text = user.ask("PUT", "/v2/keys/up/parent/child?value=v")
    assert status == 400 and "hidden-value" not in text
    with contextlib.closing(user.send("GET", "/v2/keys/up/parent/child?wait=true")) as connection:
        wait = connection.getresponse()
        scene.root.ok("PUT", "/v2/keys/up/parent?dir=true")
        scene.root.ok("DELETE", "/v2/keys/up?recursive=true")
        text = rest_of(wait)
    assert json.loads(text)["action"] == "delete" and "hidden-value" not in text


def test_sessions_need_a_login_and_destroy_needs_the_held_keys(scene):
    owner, other = scene.user(keys(WRITE, "lock/")), scene.user(keys(READ, "lock/"))
    session = owner.ok("PUT", "/v1/session/create", {"TTL": "1h"})["ID"]
    for request in (("PUT", "create"), ("GET", "list"), ("GET", f"info/{session}"), ("PUT", f"renew/{session}")):
        assert scene.stranger.status(request[0], f"/v1/session/{request[1]}") == 403
        assert other.status(request[0], f"/v1/session/{request[1]}") == 200
    assert other.status("PUT", f"/v1/kv/lock/x?acquire={session}") == 403
    assert owner.ok("PUT", f"/v1/kv/lock/x?acquire={session}") is True
    assert other.status("PUT", f"/v1/kv/lock/x?release={session}") == 403
    assert other.status("PUT", f"/v1/session/destroy/{session}") == 403
    assert other.get("/v1/kv/lock/x")[0]["Session"] == session
    assert owner.ok("PUT", f"/v1/session/destroy/{session}") is True


def test_a_session_cannot_be_used_by_a_user_of_other_keys(scene):
    right = keys(READWRITE, "bank/")
    bank, colleague, shop = scene.user(right), scene.user(right), scene.user(keys(READWRITE, "shop/"))
    session = bank.ok("PUT", "/v1/session/create", {"TTL": "1h"})["ID"]
    lock = [{"KV": {"Verb": "lock", "Key": "shop/x", "Session": session}}]
    uses = [(f"/v1/kv/shop/x?acquire={session}",), ("/v1/txn", lock), (f"/v1/session/destroy/{session}",)]
    assert [shop.status("PUT", *use) for use in uses] == [403] * 3, "the session still waits for its lock"
    assert colleague.ok("PUT", f"/v1/kv/bank/lock?acquire={session}") is True
    assert [shop.status("PUT", *use) for use in [*uses, (f"/v1/session/renew/{session}",)]] == [403] * 4
    assert session in json.dumps(shop.get("/v1/session/list"))
    colleague.ok("PUT", f"/v1/session/renew/{session}")

    assert scene.root.ok("PUT", f"/v1/kv/elsewhere?acquire={session}") is True
    assert colleague.status("PUT", f"/v1/session/destroy/{session}") == 403
    bank.ok("PUT", f"/v1/session/renew/{session}")
    assert bank.ok("PUT", f"/v1/kv/bank/second?acquire={session}") is True
    assert bank.ok("PUT", f"/v1/session/destroy/{session}") is True
    assert bank.get(f"/v1/session/info/{session}") == []


def test_a_session_cannot_find_hidden_checks_or_nodes(scene):
    scene.root.register("ses", Check={"TTL": "1h", "Status": "passing"})
    scene.root.ok(
        "PUT", "/v1/catalog/register", {"Node": "ses-node", "Address": "10.0.0.1", "Service": {"Service": "ses"}}
    )
    reader, other = scene.user(read=["ses"]), scene.user(read=["ses-2"])
    for body in ({"ServiceChecks": [{"ID": "service:ses"}]}, {"Node": "ses-node"}):
        assert reader.status("PUT", "/v1/session/create", body) == 200
        status, text = other.ask("PUT", "/v1/session/create", body)
        assert status == 500 and text.startswith("Missing")


# --- Services ---


def test_a_read_of_one_service_needs_service_read(scene):
    scene.root.register("one")
    reader, writer, neighbour = scene.user(read=["one"]), scene.user(write=["one"]), scene.user(write=["one-2"])
    paths = ["catalog/service", "catalog/connect", "health/service", "health/checks", "health/connect"]
    for path in [*paths, "health/ingress", "agent/health/service/name"]:
        for query in ("", "?stale", "?index=1"):
            target = f"/v1/{path}/one{query}"
            assert reader.get(target) == writer.get(target) == scene.root.get(target)
            assert neighbour.status("GET", target) == scene.stranger.status("GET", target) == 403
        assert neighbour.status("GET", f"/v1/{path}/one-missing?index=999999") == 403


def test_lists_show_only_what_service_read_allows(scene):
    for name in ("shown", "concealed"):
        scene.root.register(name, Check={"TTL": "1h"})
        body = {"Node": f"{name}-node", "Address": "10.0.0.1", "Service": {"Service": name}}
        scene.root.ok("PUT", "/v1/catalog/register", {**body, "Check": {"CheckID": f"{name}-disk"}})
    user, nobody = scene.user(read=["shown"]), scene.user()
    lists = ["catalog/services", "catalog/nodes", "agent/services", "agent/checks", "health/state/any"]
    lists += ["health/state/critical", "health/state/passing", "catalog/services?filter=ServicePort==80"]
    lists += [f"{path}/{scene.node}" for path in ("catalog/node", "catalog/node-services", "health/node")]
    for target in (f"/v1/{path}" for path in lists):
        # The second round gets cached answers.
        for _ in range(2):
            for client, names in ((scene.root, ["shown", "concealed"]), (user, ["shown"]), (nobody, [])):
                text = json.dumps(client.get(target))
                assert [name for name in ("shown", "concealed") if name in text] == names, (target, client.name)
        assert scene.stranger.status("GET", target) == 403
    for path in ("catalog/node", "catalog/node-services", "health/node"):
        assert user.get(f"/v1/{path}/concealed-node") == user.get(f"/v1/{path}/missing-node")
        assert user.get(f"/v1/{path}/shown-node") == scene.root.get(f"/v1/{path}/shown-node")
    keeper = scene.user(nodes=["concealed-node"])
    assert [node["Node"] for node in keeper.get("/v1/catalog/nodes")] == ["concealed-node"]
    assert keeper.get("/v1/catalog/node/concealed-node")["Services"] == {}


def test_requests_by_id_need_the_right_on_the_service_that_has_the_id(scene):
    writer, neighbour = scene.user(write=["byid"]), scene.user(write=["byid-2"])
    reader = scene.user(read=["byid"], write=["byid-2"])
    reads = [("GET", "/v1/agent/service/id-1"), ("GET", "/v1/agent/health/service/id/id-1")]
    writes = [("PUT", f"/v1/agent/check/{verb}/alive") for verb in ("warn", "fail", "pass")] + [
        ("PUT", "/v1/agent/check/update/alive", {"Status": "passing"}),
        ("PUT", "/v1/agent/check/register", {"Name": "more", "ServiceID": "id-1", "TTL": "1h"}),
        ("PUT", "/v1/agent/check/deregister/alive"),
        ("PUT", "/v1/catalog/deregister", {"Node": scene.node, "CheckID": "alive"}),
        ("PUT", "/v1/agent/service/maintenance/id-1?enable=false"),
        ("PUT", "/v1/agent/service/deregister/id-1"),
        ("PUT", "/v1/catalog/deregister", {"Node": scene.node, "ServiceID": "id-1"}),
    ]
    missing = [neighbour.ask(*request) for request in reads + writes]
    assert {status for status, _ in missing} == {404}
    for request, as_if_missing in zip(reads + writes, missing, strict=True):
        assert writer.register("byid", ID="id-1", Check={"CheckID": "alive", "TTL": "1h", "Status": "passing"}) == 200
        writer.ok("PUT", "/v1/agent/check/pass/alive")  # The member now remembers where the check is.
        assert neighbour.ask(*request) == as_if_missing
        assert reader.status(*request) == (200 if request in reads else 403), request
        assert writer.status(*request) == 200, request


def test_a_registration_needs_service_write_also_if_it_changes_nothing(scene):
    writer = scene.user(write=["same"])
    others = scene.user(write=["same-2"]), scene.user(read=["same"], write=["same-2"]), scene.user(read=["same"])
    for _ in range(2):
        assert [user.register("same") for user in (*others, scene.stranger)] == [403] * 4
        assert writer.register("same") == 200


def test_a_registration_cannot_take_the_ids_of_another_service(scene):
    scene.root.register("victim", ID="taken", Check={"CheckID": "taken-check", "TTL": "1h"})
    # The check must pass. The leader marks the services of a failed node a moment later, which raises their indexes.
    scene.root.ok("PUT", "/v1/agent/check/register", {"Name": "node-check", "TTL": "1h", "Status": "passing"})
    user = scene.user(write=["taker"])
    assert user.register("taker") == 200
    before = scene.root.get("/v1/agent/services"), scene.root.get("/v1/agent/checks")
    assert user.register("taker", ID="taken") == 403
    for check in ("taken-check", "node-check"):
        assert user.register("taker", Check={"CheckID": check, "TTL": "1h"}) == 403
        assert user.status("PUT", "/v1/agent/check/register", {"Name": check, "ServiceID": "taker", "TTL": "1h"}) == 403
    assert (scene.root.get("/v1/agent/services"), scene.root.get("/v1/agent/checks")) == before
    assert scene.user(write=["taker", "victim"]).register("taker", ID="taken") == 200


def register_natively(user, service, instance_id, **fields):
    """Returns the status of a registration through cairn's own API."""
    instance = {"service": service, "id": instance_id, "address": "10.6.6.6", **fields}
    status, text = user.ask("POST", "/v1/registry/register", {"instances": [instance]})
    assert status != 200 or json.loads(text)["results"][0]["code"] == 0, text
    return status


def test_another_service_with_the_same_ids_diverts_and_blocks_nothing(scene):
    owner, intruder = scene.user(read=["a-twin"], write=["twin"]), scene.user(write=["a-twin", "z-twin"])
    definition = {"ID": "id-7", "Check": {"CheckID": "beat", "TTL": "1h", "Status": "passing"}}
    assert owner.register("twin", **definition) == 200
    for name in ("a-twin", "z-twin"):
        check = {"id": "beat", "ttl": {"ttl_s": 3600}}
        assert register_natively(intruder, name, f"{scene.node}/id-7", checks=[check]) == 200

    def state():
        return scene.root.get("/v1/health/checks/twin")[0]["Status"]

    for caller in (scene.root, owner):
        assert caller.get("/v1/agent/services")["id-7"]["Service"] == "twin"
        assert caller.get("/v1/agent/service/id-7")["Service"] == "twin"
        assert caller.get("/v1/agent/checks")["beat"]["ServiceName"] == "twin"
        assert caller.get("/v1/agent/health/service/id/id-7")["AggregatedStatus"] == "passing"
        for verb, expected in (("warn", "warning"), ("pass", "passing")):
            caller.ok("PUT", f"/v1/agent/check/{verb}/beat")
            assert state() == expected
    assert owner.register("twin", **definition, Tags=["again"]) == 200
    session = owner.ok("PUT", "/v1/session/create", {"ServiceChecks": [{"ID": "beat"}]})["ID"]
    intruder.ok("PUT", "/v1/agent/check/fail/beat")
    assert state() == "passing" and owner.get(f"/v1/session/info/{session}")
    owner.ok("PUT", "/v1/agent/check/register", {"Name": "more", "ServiceID": "id-7", "TTL": "1h"})
    owner.ok("PUT", "/v1/agent/check/deregister/beat")
    assert [check["CheckID"] for check in owner.get("/v1/health/checks/twin")] == ["more"]
    owner.ok("PUT", "/v1/catalog/deregister", {"Node": scene.node, "ServiceID": "id-7"})
    assert [len(scene.root.get(f"/v1/catalog/service/{name}")) for name in ("twin", "a-twin", "z-twin")] == [0, 1, 1]


def test_nobody_can_reserve_the_ids_that_are_named_after_another_service(scene):
    owner, squatter = scene.user(read=["early"], write=["late"]), scene.user(write=["early"])
    assert squatter.register("early", ID="late-1", Check={"TTL": "1h"}) == 200
    assert owner.register("late", ID="late-1", Check={"TTL": "1h"}) == 200
    owner.ok("PUT", "/v1/agent/check/pass/service:late-1")
    assert [len(owner.get(f"/v1/health/service/{name}?passing")) for name in ("late", "early")] == [1, 0]
    owner.ok("PUT", "/v1/agent/service/deregister/late-1")
    assert [len(owner.get(f"/v1/catalog/service/{name}")) for name in ("late", "early")] == [0, 1]


def test_a_right_on_one_service_does_not_move_a_node_of_other_services(scene):
    db, cart = scene.user(write=["moved-db"]), scene.user(write=["moved-cart"], nodes=["cart-node"])
    service = {"Node": "n5", "Service": {"Service": "moved-db"}}
    db.ok("PUT", "/v1/catalog/register", {**service, "Address": "10.0.0.5"})
    here, elsewhere = ({"consul-node-address": address} for address in ("10.0.0.5", "10.6.6.6"))
    assert register_natively(cart, "moved-cart", "n5/a", metadata=elsewhere) == 403
    assert register_natively(cart, "moved-cart", "n5/a") == 200
    assert register_natively(cart, "moved-cart", "n5/a", metadata={"consul-node-address": "n5"}) == 403
    assert register_natively(cart, "cart-node", "n5/", namespace=NODES, metadata=elsewhere) == 200
    for fields in ({"SkipNodeUpdate": True}, {"Address": "10.0.0.5"}):
        db.ok("PUT", "/v1/catalog/register", {**service, **fields})
        shown = db.get("/v1/catalog/service/moved-db")[0]
        assert shown["Address"] == shown["ServiceAddress"] == "10.0.0.5"
    assert scene.root.get("/v1/catalog/node/n5")["Node"]["Address"] == "10.0.0.5"
    assert {node["Node"]: node["Address"] for node in scene.root.get("/v1/catalog/nodes")}["n5"] == "10.0.0.5"

    assert register_natively(cart, "moved-cart", "n5/a", metadata=here) == 200
    assert register_natively(db, "moved-db", "n5/moved-db", metadata=elsewhere) == 403, "also for the first service"
    assert register_natively(cart, "moved-cart", "own-node/a", metadata=elsewhere) == 200


def test_checks_of_a_node_need_service_write_on_the_node(scene):
    tenant, keeper, neighbour = (
        scene.user(write=["tenant"]),
        scene.user(nodes=[scene.node]),
        scene.user(nodes=["other"]),
    )
    check = ("PUT", "/v1/agent/check/register", {"Name": "disk", "TTL": "1h"})
    assert [user.status(*check) for user in (tenant, neighbour, keeper)] == [403, 403, 200]
    assert tenant.register("tenant") == 200
    assert "disk" in [check["CheckID"] for check in tenant.get("/v1/health/service/tenant")[0]["Checks"]]
    for verb in ("pass", "deregister"):
        statuses = [user.status("PUT", f"/v1/agent/check/{verb}/disk") for user in (tenant, neighbour, keeper)]
        assert statuses == [403, 404, 200]


def test_the_catalog_needs_the_node_only_for_a_change_of_the_node(scene):
    tenant, keeper = scene.user(write=["ext"]), scene.user(nodes=["ext-node"])
    node = {"Node": "ext-node", "Address": "10.0.0.1"}
    service = {**node, "Service": {"Service": "ext"}, "Check": {"CheckID": "up", "ServiceID": "ext"}}
    meta = {"NodeMeta": {"rack": "1"}}

    def register(user, body):
        return user.status("PUT", "/v1/catalog/register", body)

    assert [register(tenant, body) for body in (node, {**service, **meta}, {**service, "Check": {"CheckID": "n"}})] == [
        403
    ] * 3
    assert register(keeper, service) == 403
    assert scene.root.get("/v1/catalog/node/ext-node") is None
    assert register(tenant, service) == 200
    assert (
        register(scene.user(write=["ext-2"]), {**node, "Address": "10.6.6.6", "Service": {"Service": "ext-2"}}) == 403
    )
    assert register(keeper, {**node, **meta}) == 200
    assert [register(tenant, body) for body in (service, {**service, **meta})] == [200, 200]
    assert register(tenant, {**service, "Address": "10.6.6.6"}) == 403
    assert register(keeper, {**node, "Address": "10.6.6.6"}) == 403  # The service would follow the node.
    shown = tenant.get("/v1/catalog/service/ext")[0]
    assert (shown["Address"], shown["NodeMeta"]) == ("10.0.0.1", {"rack": "1"})
    removal = ("PUT", "/v1/catalog/deregister", {"Node": "ext-node"})
    assert [user.status(*removal) for user in (tenant, keeper)] == [403, 403]
    assert scene.user(write=["ext"], nodes=["ext-node"]).ok(*removal) is True
    assert scene.root.get("/v1/catalog/node/ext-node") is None


def test_maintenance_of_a_node_needs_all_its_services(scene):
    names = ["maint-a", "maint-b"]
    for name in names:
        scene.root.register(name)

    def passing():
        return [name for name in names if scene.root.get(f"/v1/health/service/{name}?passing")]

    def maintain(user, enable):
        return user.status("PUT", f"/v1/agent/maintenance?enable={enable}")

    assert maintain(scene.user(write=names[:1], read=names, nodes=[scene.node]), "true") == 403
    assert passing() == names
    tenant, keeper = scene.user(write=names), scene.user(write=names, nodes=[scene.node])
    for user in (tenant, keeper):
        assert maintain(user, "true") == 200 and passing() == []
        assert ("_node_maintenance" in user.get("/v1/agent/checks")) == (user is keeper)
        assert user is tenant or maintain(tenant, "false") == 403
        assert maintain(user, "false") == 200 and passing() == names


# --- Waits ---


def test_two_users_poll_the_same_list_and_get_their_own_answers(scene):
    users = {name: scene.user(read=[name]) for name in ("poll-a", "poll-b")}
    for name in users:
        scene.root.register(name)
    polls = [(name, user.poll("/v1/catalog/services")) for name, user in users.items() for _ in range(2)]
    of_root = scene.root.poll("/v1/catalog/services")
    scene.wait_for_requests()
    scene.root.register("poll-c")
    for name, poll in polls:
        assert answer_of(poll) == (200, json.dumps({name: []}, separators=(",", ":")))
    assert {"poll-a", "poll-b", "poll-c"} <= set(json.loads(answer_of(of_root)[1]))


def test_a_poll_of_a_key_ends_only_for_the_user_who_lost_the_right(scene):
    right = keys(READ, "shared/")
    loser, stayer = scene.user(right, keys(READ, "kept/")), scene.user(right)
    scene.root.ok("PUT", "/kv/shared/x", "old")
    first = loser.poll("/v1/kv/shared/x?raw")
    scene.wait_for_key_polls(1)
    second = stayer.poll("/v1/kv/shared/x?raw")
    scene.wait_for_key_polls(2)
    scene.take_keys(loser, right)
    assert answer_of(first)[0] == 403
    scene.root.ok("PUT", "/kv/shared/x", "new")
    assert answer_of(second) == (200, "new")
    scene.wait_for_key_polls(0)


@pytest.mark.parametrize("target", ["/v1/health/service/lost", "/v1/catalog/services", "/v1/agent/checks"])
def test_a_poll_of_services_ends_after_a_lost_right(scene, target):
    user = scene.user(read=["lost", "kept"])
    poll = user.poll(target)
    scene.wait_for_requests()
    revoke(scene.cluster.root, user.name, "service read", "default", "lost")
    assert answer_of(poll)[0] == 403


def test_a_poll_ends_when_its_token_is_removed(scene):
    user = scene.user()
    poll = user.poll("/v1/session/list")
    scene.wait_for_key_polls(1)
    token_id = hashlib.sha256(user.token.encode()).hexdigest()[:16]
    change(scene.cluster.root.Access.RemoveToken, user=user.name, id=token_id)
    assert answer_of(poll)[0] == 403


def test_a_wait_of_kv_ends_after_a_lost_right(scene):
    right = keys(READ, "waited/")
    user = scene.user(right, keys(READ, "kept/"))
    wait = user.send("GET", "/kv/waited/x?wait=5m")
    scene.wait_for_requests()
    scene.take_keys(user, right)
    assert answer_of(wait)[0] == 403


@pytest.mark.parametrize(
    "target", ["/kv//stream/?watch&prefix", "/v2/keys/stream/x?wait=true&stream=true", "/v2/keys/stream/y?wait=true"]
)
def test_a_stream_ends_after_a_lost_right_and_sends_nothing_later(scene, target):
    right = keys(READ, "/stream/")
    user = scene.user(right, keys(READ, "kept/"))
    with contextlib.closing(user.send("GET", target)) as connection:
        stream = connection.getresponse()
        assert stream.status == 200
        scene.root.ok("PUT", "/kv//stream/x", "earlier")
        if "/y" not in target:
            assert any(b"earlier" in line for line in stream)
        scene.take_keys(user, right)
        for key in "xy":
            scene.root.ok("PUT", f"/kv//stream/{key}", "later")
        assert "later" not in rest_of(stream)


def test_waits_from_before_auth_enable_show_nothing_later(server):
    with AuthCluster(server) as cluster:
        add_user(cluster.root, "anonymous", keys(READ, "/public/"))
        grant(cluster.root, "anonymous", "service read", "default", "public")
        scene = Scene(cluster)
        scene.stranger.ok("PUT", "/kv//private/x", "old")
        targets = ["/v1/kv//private/x?raw", "/v1/health/service/private", "/v1/catalog/services"]
        waits = [scene.stranger.poll(target) for target in targets]
        targets = ["/kv//private/x?wait=5m", "/kv//private/x?watch", "/v2/keys/private/x?wait=true"]
        waits += [scene.stranger.send("GET", target) for target in targets]
        scene.wait_for_requests()
        cluster.enable()
        scene.root.ok("PUT", "/kv//private/x", "later")
        scene.root.register("private", Tags=["later"])
        for connection in waits:
            with contextlib.closing(connection):
                assert "later" not in rest_of(connection.getresponse())


# --- Logins and clients ---


def test_role_anonymous_opens_single_keys_and_services(server):
    with secured(server) as cluster:
        scene = Scene(cluster)
        change(cluster.root.Auth.RoleAdd, name="anonymous")
        _, key, range_end = keys(READ, "/public/")
        change(cluster.root.Auth.RoleGrantPermission, name="anonymous", perm={"key": key, "range_end": range_end})
        grant(cluster.root, "anonymous", "service write", "default", "public")
        scene.root.register("private")
        for name in ("public", "private"):
            scene.root.ok("PUT", f"/kv//{name}/x", "1")
        for client in (scene.stranger, scene.user()):
            assert client.register("public", Check={"TTL": "1h"}) == 200
            client.ok("PUT", "/v1/agent/check/pass/service:public")
            assert client.get("/v1/catalog/services") == {"public": []}
            assert client.status("GET", "/v1/health/service/private") == client.register("private") == 403
            for api in ("/kv/", "/v1/kv/", "/v2/keys"):
                assert client.status("GET", f"{api}/public/x") == 200
                assert client.status("GET", f"{api}/private/x") in (401, 403)
                assert client.status("DELETE", f"{api}/public/x") in (401, 403)


def test_callers_are_listed_if_their_list_is_longer_because_of_role_anonymous(server):
    with secured(server) as cluster:
        scene = Scene(cluster)
        change(cluster.root.Auth.RoleAdd, name="anonymous")
        change(cluster.root.Access.AddGrant, **EVERYTHING)
        scene.root.register("web")
        cluster.root.Config.Publish(namespace="acme/prod/shop", edit={"set": [{"key": "a", "value": "1"}]})
        entitled, expected = scene.user(read=["web"]), set()
        grant(cluster.root, entitled.name, "config read", "acme/prod/shop")
        for path in ("catalog/services", "health/state/any", "agent/services", "registry/services", "config/list"):
            dependent = scene.user()
            # Root goes first, so that the others get its cached answer.
            for client in (scene.root, entitled, dependent):
                client.get(f"/v1/{path}")
            expected.add(dependent.name)
        assert {row.user for row in cluster.root.Access.ListCallers().callers} == expected


def test_curl_logs_in_by_basic_and_bearer(scene):
    user = scene.user(keys(READWRITE, "curl/"))
    session = scene.cluster.caller().log_in(user.name).token

    def curl(path, *options):
        command = [
            "curl",
            "-s",
            "--noproxy",
            "*",
            "-w",
            " %{http_code}",
            *options,
            f"http://{scene.member.endpoint}{path}",
        ]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=True).stdout

    logins = [
        ["-u", f"{user.name}:{password_of(user.name)}"],
        ["--oauth2-bearer", user.token],
        ["--oauth2-bearer", session],
    ]
    assert curl("/kv/curl/x", "-X", "PUT", "-d", "v", *logins[0]).endswith(" 201")
    for login in logins:
        assert curl("/kv/curl/x", *login) == curl("/v1/kv/curl/x?raw", *login) == "v 200"
        assert curl("/kv/other", *login).endswith(" 403")
    for login in ([], ["-u", f"{user.name}:wrong"], ["--oauth2-bearer", "wrong"]):
        assert curl("/kv/curl/x", *login).endswith(" 401")


def test_python_consul_logs_in_by_a_fixed_token(scene):
    user = scene.user(keys(READWRITE, "py/"), write=["py"])
    host, port = scene.member.ports["consul"].split(":")
    client = consul.Consul(host, int(port), token=user.token)
    assert client.kv.put("py/x", "v") and client.kv.get("py/x")[1]["Value"] == b"v"
    assert client.agent.service.register("py", port=80, check=consul.Check.ttl("1h"))
    assert client.catalog.register("py-node", "10.0.0.1", service={"Service": "py"})
    assert len(client.health.service("py")[1]) == 2
    for refused in (lambda: client.kv.get("other"), lambda: client.agent.service.register("other")):
        with pytest.raises(consul.ACLPermissionDenied):
            refused()
    # Version 0.7 leaves its token out of the following calls.
    client.http.session.headers["X-Consul-Token"] = user.token
    assert client.agent.check.ttl_pass("service:py")
    session = client.session.create()
    assert client.kv.put("py/lock", "", acquire=session) and client.session.destroy(session)
    assert client.agent.service.deregister("py") and client.catalog.deregister("py-node", service_id="py")
    assert client.catalog.services()[1] == {}
    assert user.token not in scene.member.log_path.read_text()


def test_python_etcd_logs_in_by_basic(scene):
    user = scene.user((READWRITE, b"/pyetcd"), keys(READWRITE, "/pyetcd/"))
    host, port = scene.member.endpoint.split(":")
    client = etcd.Client(host, int(port), username=user.name, password=password_of(user.name))
    written = client.write("/pyetcd/x", "v")
    assert [leaf.value for leaf in client.read("/pyetcd", recursive=True).leaves] == ["v"]
    assert client.watch("/pyetcd/x", index=written.modifiedIndex, timeout=PATIENCE_SECONDS).value == "v"
    for refused in (lambda: client.read("/other"), lambda: etcd.Client(host, int(port)).read("/pyetcd/x")):
        with pytest.raises(etcd.EtcdException, match="Insufficient credentials"):
            refused()


def test_the_parameter_token_logs_in_on_the_routes_of_consul(scene):
    user = scene.user(keys(READWRITE, "param/"), write=["param"])
    for method, target, *body in [
        ("PUT", "agent/service/register", {"Name": "param"}),
        ("PUT", "kv/param/x", "v"),
        ("PUT", "txn", txn("get", "param/x")),
        ("PUT", "session/create"),
        *(("GET", path) for path in ("kv/param/x", "health/service/param", "agent/service/param", "catalog/nodes")),
        *(("GET", path) for path in ("agent/self", "agent/members", "catalog/datacenters", "event/list", "events")),
    ]:
        scene.stranger.ok(method, f"/v1/{target}?token={user.token}", *body)
        assert scene.stranger.status(method, f"/v1/{target}?token=wrong", *body) == 403
    assert user.token not in scene.member.log_path.read_text()


def test_a_user_reads_its_own_token(scene):
    user = scene.user()
    token = fixed_token(scene.cluster.root, user.name, remark="deploys", ttl_s=3600)
    shown = scene.client(headers={"X-Consul-Token": token}).get("/v1/acl/token/self")
    assert shown["SecretID"] == token and shown["Description"] == f"user {user.name}: deploys"
    assert shown["AccessorID"].replace("-", "") == hashlib.sha256(token.encode()).hexdigest()[:32]
    assert [role["Name"] for role in shown["Roles"]] == [user.name]
    assert shown["CreateTime"] < shown["ExpirationTime"]
    assert scene.root.get("/v1/acl/token/self")["SecretID"] == ""
    assert scene.stranger.status("GET", "/v1/acl/token/self") == user.status("GET", "/v1/acl/tokens") == 403
    status, text = scene.root.ask("GET", "/v1/acl/tokens")
    assert status == 501 and "cairn user" in text
    assert user.get("/v1/agent/self")["DebugConfig"]["ACLsEnabled"] is True
