"""Logins, grants and audit events on the ZooKeeper port."""

import contextlib
import itertools
import json
import time
import uuid

import pytest
from harness import wait_until
from harness import zookeeper as zk
from harness.auth import EVERYTHING, add_user, basic, change, fixed_token, grant, password_of, revoke
from harness.zookeeper import Code
from kazoo.client import KazooClient

SECRET = b"Secret-Data-Qx7"
STRANGERS_PER_ADDRESS = 60
_numbers = itertools.count()


class SecuredCluster(zk.ZooKeeperCluster):
    """One member with authentication on, which audits reads too."""

    def _describe(self, count, flags):
        self.audit_path = self.directory / "audit.jsonl"
        own = [f"--audit-log={self.audit_path}", "--audit-reads", "--log-level=debug"]
        return super()._describe(count, [*flags, *own])

    def __enter__(self):
        self.enable()
        self.root_login = f"root:{fixed_token(self.root, 'root')}"
        return self

    def account(self, **paths):
        """Adds a user with a role of its name, as in account(write="/a"). Returns the name and "USER:TOKEN"."""
        name = f"user{next(_numbers)}"
        add_user(self.root, name)
        for action, path in paths.items():
            grant(self.root, name, f"zookeeper {action}", path=path)
        return name, f"{name}:{fixed_token(self.root, name)}"

    def audit_events(self):
        """Returns all events up to now."""
        marker = f"marker-{next(_numbers)}."
        self.root.KV.Put(key=marker.encode())
        text = wait_until(lambda: marker in (read := self.audit_path.read_text()) and read, zk.PATIENCE, "the marker")
        return [json.loads(line) for line in text[: text.index(marker)].splitlines()[:-1]]


@pytest.fixture(scope="module")
def secured(server):
    with SecuredCluster(server) as running:
        yield running


@pytest.fixture
def connect(secured, stack):
    """Opens a session, and sends the digest credentials if there are any."""

    def open_session(credentials=None, **arguments):
        client = stack.enter_context(secured.session(**arguments))
        if credentials:
            client.do(zk.auth(credentials))
        return client

    return open_session


@pytest.fixture
def client(secured, connect):
    return connect(secured.root_login)


@contextlib.contextmanager
def anonymous_role(cluster):
    change(cluster.root.Auth.RoleAdd, name="anonymous")
    try:
        yield
    finally:
        change(cluster.root.Auth.RoleDelete, role="anonymous")


def reads_of(path):
    return [
        zk.exists(path, watch=True),
        zk.get(path, watch=True),
        zk.get_acl(path),
        zk.children(path, watch=True),
        zk.children2(path, watch=True),
        zk.count_descendants(path),
        zk.multi_read(zk.get(path), zk.children(path)),
        zk.multi(zk.check(path, 0)),
        zk.check(path, 0),
    ]


def writes_of(path):
    return [
        zk.create(f"{path}/a"),
        zk.create(f"{path}/b", op=15),
        zk.create(f"{path}/c", mode=zk.CONTAINER),
        zk.create(f"{path}/d", mode=zk.TTL, ttl_ms=60000),
        zk.create(f"{path}/", mode=zk.EPHEMERAL_SEQUENTIAL),
        zk.set_data(path, b"changed"),
        zk.set_acl(path, zk.OPEN_ACL),
        zk.multi(zk.set_data(path, b"changed")),
        zk.delete(path),
    ]


def codes(client, requests):
    return [reply.code for reply in client.pipeline(requests)]


def assert_refused(client, requests):
    """Sends the requests one by one, and then as a pipeline."""
    assert [client.call(request).code for request in requests] == [Code.NO_AUTH] * len(requests)
    assert codes(client, requests) == [Code.NO_AUTH] * len(requests)


def test_a_closed_cluster_refuses_every_request_of_a_stranger(connect, client, top):
    before = client.do(zk.get(top))
    watches = [zk.add_watch(top), zk.add_watch("/", recursive=True), zk.check_watches(top), zk.remove_watches(top)]
    watches += [zk.set_watches(0, [top], [top], [top]), zk.set_watches(0, persistent=[top], recursive=["/"])]
    others = [zk.ephemerals(), zk.multi(), zk.multi_read(), zk.sync(), zk.exists("/"), zk.get("/zookeeper/config")]
    for path in (top, "/missing"):
        stranger = connect()
        assert_refused(stranger, [*reads_of(path), *writes_of(path), *watches, *others])
        assert client.do(zk.get(top)) == before
    client.do(zk.multi(zk.set_data(top, SECRET), zk.create(f"{top}/a")))
    stranger.do(zk.ping())
    assert stranger.events == []


def test_a_fixed_token_logs_in_as_its_user(secured, connect, top):
    name, login = secured.account(write=top)
    own = connect(login)
    assert codes(own, reads_of(top)[:-1] + writes_of(top)[:-1]) == [Code.OK] * 16
    assert ("digest", name) in own.do(zk.who_am_i())


def test_requests_behind_a_login_need_not_wait_for_its_answer(secured, connect, top):
    _, login = secured.account(write=top)
    requests = [zk.get(top), zk.auth(login), zk.set_data(top, b"1"), zk.get(top)]
    assert codes(connect(), requests) == [Code.NO_AUTH, Code.OK, Code.OK, Code.OK]


def test_nothing_but_its_own_fixed_token_logs_a_user_in(secured, connect, top):
    name, login = secured.account(write=top)
    token = login.partition(":")[2]
    other, _ = secured.account(write=top)
    session_token = secured.caller().log_in(name).token
    for credentials in (
        f"{name}:{password_of(name)}",
        f"{name}:{basic(name)['Authorization']}",
        f"{name}:{session_token}",
        f"{name}:{uuid.uuid4()}",
        f"{name}:",
        f"{other}:{token}",
        f"root:{token}",
        f":{token}",
        token,
    ):
        stranger = connect()
        stranger.send(zk.auth(credentials), zk.get(top), zk.set_data(top, b"changed"))
        if stranger.reply().code == Code.AUTH_FAILED:
            assert stranger.until_closed() == [], credentials
        else:
            assert [stranger.reply().code for _ in range(2)] == [Code.NO_AUTH] * 2, credentials
    assert connect(login).do(zk.exists(top)).version == 0


def test_a_resumed_session_must_log_in_again(secured, client, top, stack):
    resumed = stack.enter_context(client.resume(secured.members[0].zookeeper))
    assert resumed.session == client.session
    assert_refused(resumed, [zk.get(top), zk.delete(top)])
    resumed.do(zk.auth(secured.root_login))
    resumed.do(zk.delete(top))


def test_a_grant_ends_at_a_slash(secured, connect, client, top):
    app, apple = (client.do(zk.create(f"{top}/{name}")) for name in ("app", "apple"))
    own = connect(secured.account(write=app)[1])
    assert own.do(zk.create(f"{app}/", mode=zk.SEQUENTIAL)) == f"{app}/0000000000"
    assert_refused(own, [*reads_of(apple), *writes_of(apple), zk.create(app, mode=zk.SEQUENTIAL)])
    assert_refused(own, [zk.multi(zk.set_data(app, b"1"), zk.set_data(apple, b"1"))])
    for path in (f"{app}/../apple", f"{app}/..", f"{app}//"):
        assert Code.OK not in codes(own, [zk.get(path), zk.set_data(path, b"1"), zk.create(path)]), path
    assert [client.do(zk.exists(path)).version for path in (top, app, apple)] == [0, 0, 0]
    assert client.do(zk.children(top)) == ["app", "apple"]


def test_the_grant_read_allows_no_write(secured, connect, top):
    reader = connect(secured.account(read=top)[1])
    assert codes(reader, reads_of(top)[:-1]) == [Code.OK] * 8
    assert_refused(reader, writes_of(top))


def test_a_forbidden_read_between_two_writes_is_refused(secured, connect, client, top):
    app, bank = (client.do(zk.create(f"{top}/{name}", SECRET)) for name in ("app", "bank"))
    own, write = connect(secured.account(write=app)[1]), zk.set_data(app, b"1")
    for forbidden in [*reads_of(bank), *writes_of(bank)]:
        assert codes(own, [write, forbidden, write]) == [Code.OK, Code.NO_AUTH, Code.OK], forbidden
    assert_refused(own, [zk.multi_read(zk.get(app), zk.get(bank))])


def test_watches_report_only_nodes_within_the_grant(secured, connect, client, top):
    app, bank = (client.do(zk.create(f"{top}/{name}")) for name in ("app", "bank"))
    own = connect(secured.account(read=app)[1])
    own.do(zk.add_watch(app, recursive=True))
    assert_refused(own, [zk.add_watch(bank), zk.add_watch(bank, recursive=True)])
    own.pipeline([zk.add_watch("/", recursive=True), zk.add_watch(top)])
    own.pipeline([zk.set_watches(0, [bank, f"{bank}/gone"], [bank], [bank, top], [bank], [bank, top])])
    client.pipeline([zk.create(f"{bank}/a"), zk.set_data(bank, b"1"), zk.create(f"{top}/new"), zk.create(f"{app}/a")])
    assert own.take_events() == [(zk.CREATED, f"{app}/a")]


def test_a_narrow_role_sees_only_that_its_ancestors_exist(secured, connect, client, top):
    parent = client.do(zk.create(f"{top}/apps", SECRET))
    own = connect(secured.account(write=f"{parent}/shop")[1])
    for path in ("/", top, parent):
        own.do(zk.exists(path))
        assert_refused(own, reads_of(path)[1:])
    assert_refused(own, [zk.exists(f"{parent}/bank"), zk.exists(f"{top}/app"), zk.exists("/zookeeper2")])
    assert own.do(zk.children("/zookeeper")) == ["config", "quota"]
    assert own.do(zk.get("/zookeeper/config", watch=True))[0] == b""


def test_kazoo_works_with_a_narrow_role(secured, client, top):
    _, login = secured.account(write=f"{top}/shop")
    kazoo = KazooClient(secured.hosts, timeout=40, auth_data=[("digest", login)])
    kazoo.start(zk.PATIENCE)
    try:
        kazoo.ensure_path(f"{top}/shop/a/b")
        with kazoo.Lock(f"{top}/shop/lock"):
            assert client.do(zk.children(f"{top}/shop")) == ["a", "lock"]
    finally:
        kazoo.stop()
        kazoo.close()


def test_ephemeral_nodes_outside_the_grant_are_not_listed(secured, connect, client, top, stack):
    app = client.do(zk.create(f"{top}/app"))
    client.pipeline([zk.create(path, mode=zk.EPHEMERAL) for path in (f"{app}/a", f"{top}/hidden")])
    resumed = stack.enter_context(client.resume(secured.members[0].zookeeper))
    resumed.do(zk.auth(secured.account(read=app)[1]))
    assert resumed.do(zk.ephemerals("/")) == [f"{app}/a"]


def test_a_grant_does_not_replace_the_acl(secured, connect, top):
    owner, other = (connect(secured.account(write=top)[1]) for _ in range(2))
    path = owner.do(zk.create(f"{top}/own", SECRET, acl=[(zk.ALL, "auth", "")]))
    assert owner.do(zk.get(path))[0] == SECRET
    assert_refused(other, [zk.get(path), zk.set_data(path, b"1")])


def test_further_credentials_open_acls_but_add_no_grant(secured, connect, client, top):
    app, bank = (f"{top}/{name}" for name in ("app", "bank"))
    acl = [(zk.ALL, "digest", zk.digest_of("team:word"))]
    client.pipeline([zk.create(path, acl=acl) for path in (app, bank)])
    _, login = secured.account(write=app)
    for order in ([login, "team:word"], ["team:word", login]):
        own = connect()
        assert codes(own, [*map(zk.auth, order), zk.get(app), zk.get(bank)]) == [Code.OK] * 3 + [Code.NO_AUTH]
    own.send(zk.auth(secured.root_login))
    assert own.reply().code == Code.AUTH_FAILED and own.until_closed() == []


def test_an_ip_acl_names_the_clients_address(secured, connect, client, top):
    path = client.do(zk.create(f"{top}/near", acl=[(zk.READ, "ip", "127.0.0.8/30")]))
    _, login = secured.account(write=top)
    seen = [connect(login, source=f"127.0.0.{last}").call(zk.get(path)).code for last in (7, 8, 11, 12)]
    assert seen == [Code.NO_AUTH, Code.OK, Code.OK, Code.NO_AUTH]


def test_root_passes_acls_only_while_authentication_is_on(server, stack):
    cluster = stack.enter_context(SecuredCluster(server))
    root = stack.enter_context(cluster.session())
    root.do(zk.auth(cluster.root_login))
    root.do(zk.create("/locked", acl=[(zk.READ, "digest", zk.digest_of("team:word"))]))
    requests = [zk.get("/locked"), zk.set_data("/locked", b"1")]
    assert codes(root, requests) == [Code.OK, Code.OK]

    change(cluster.root.Auth.AuthDisable)
    later = stack.enter_context(cluster.session())
    later.do(zk.auth(cluster.root_login))
    assert_refused(later, requests)
    with contextlib.suppress(zk.Closed):
        assert_refused(root, requests)

    later.do(zk.add_watch("/", recursive=True))
    change(cluster.root.Auth.AuthEnable)
    assert later.until_closed() == []


def test_a_user_stops_passing_acls_with_the_loss_of_role_root(secured, connect, client, top):
    path = client.do(zk.create(f"{top}/locked", acl=[(zk.READ, "digest", zk.digest_of("team:word"))]))
    name, login = secured.account(write=top)
    own = connect(login)
    change(secured.root.Auth.UserGrantRole, user=name, role="root")
    own.do(zk.get(path, watch=True))
    change(secured.root.Auth.UserRevokeRole, name=name, role="root")
    client.do(zk.set_data(path, SECRET))
    with contextlib.suppress(zk.Closed):
        assert_refused(own, [zk.get(path), zk.set_data(path, b"1")])
    assert own.events == []


@pytest.mark.parametrize("loss", ["read grant", "write grant", "role", "token", "user"])
def test_a_lost_right_closes_the_connection(secured, connect, client, top, loss):
    app, seen = (client.do(zk.create(f"{top}/{name}")) for name in ("app", "seen"))
    root, (name, login) = secured.root, secured.account(write=app, read=seen)
    grant(root, name, "zookeeper read", path=app)
    own = connect(login)
    own.do(zk.add_watch(seen))
    (token,) = root.Access.ListTokens(user=name).tokens
    {
        "read grant": lambda: revoke(root, name, "zookeeper read", path=seen),
        "write grant": lambda: revoke(root, name, "zookeeper write", path=app),
        "role": lambda: change(root.Auth.UserRevokeRole, name=name, role=name),
        "token": lambda: change(root.Access.RemoveToken, user=name, id=token.id),
        "user": lambda: change(root.Auth.UserDelete, name=name),
    }[loss]()
    client.do(zk.set_data(seen, SECRET))
    with pytest.raises(zk.Closed):
        own.do(zk.ping())
    assert own.events == []


def test_an_expired_token_closes_the_connection(secured, connect, top):
    name, _ = secured.account(read=top)

    def log_in():
        return connect(f"{name}:{fixed_token(secured.root, name, ttl_s=1)}")

    own = wait_until(log_in, zk.PATIENCE, "a login before the token's end")
    # The pings keep the session, so only the token can end the connection.
    wait_until(lambda: is_closed(own), zk.PATIENCE, "the connection's end", every=0.1)


def is_closed(client):
    with contextlib.suppress(zk.Closed):
        client.do(zk.ping())
        return False
    return True


def test_a_later_grant_works_at_once_and_its_watches_end_with_it(secured, connect, client, top):
    app, later = (client.do(zk.create(f"{top}/{name}")) for name in ("app", "later"))
    name, login = secured.account(write=app)
    own = connect(login)
    grant(secured.root, name, "zookeeper read", path=later)
    own.do(zk.add_watch(later, recursive=True))
    client.do(zk.create(f"{later}/a"))
    assert own.take_events() == [(zk.CREATED, f"{later}/a")]
    revoke(secured.root, name, "zookeeper read", path=later)
    client.do(zk.create(f"{later}/b"))
    assert is_closed(own) and own.events == []


def test_an_anonymous_client_with_a_grant_can_log_in_later(secured, connect, client, top):
    public, app = (client.do(zk.create(f"{top}/{name}")) for name in ("public", "app"))
    _, login = secured.account(write=app)
    with anonymous_role(secured):
        grant(secured.root, "anonymous", "zookeeper read", path=public)
        guest, own = connect(), connect()
        for each in (guest, own):
            assert codes(each, [zk.get(public), zk.get(app)]) == [Code.OK, Code.NO_AUTH]
        own.do(zk.auth(login))
        assert codes(own, [zk.get(public), zk.set_data(app, b"1")]) == [Code.OK, Code.OK]
    assert is_closed(guest)


def test_an_open_cluster_keeps_its_clients_and_their_acls_until_it_is_closed(secured, connect, client, top):
    path = client.do(zk.create(f"{top}/locked", acl=[(zk.ALL, "digest", zk.digest_of("team:word"))]))
    with anonymous_role(secured):
        change(secured.root.Access.AddGrant, **EVERYTHING)
        guest = connect()
        assert codes(guest, [zk.set_data(top, b"1"), zk.get(path)]) == [Code.OK, Code.NO_AUTH]
        guest.do(zk.auth("team:word"))
        guest.do(zk.get(path))
        assert "zookeeper" in str(secured.root.Access.ListCallers()).lower()
        change(secured.root.Access.RemoveGrant, **EVERYTHING)
        assert is_closed(guest)


def test_an_address_has_a_limited_number_of_sessions_without_a_login(secured, connect, stack):
    endpoint, source = secured.members[0].zookeeper, "127.0.0.60"
    for _ in range(STRANGERS_PER_ADDRESS + 1):
        with zk.Client(endpoint, source=source) as own:
            own.pipeline([zk.auth(secured.root_login), zk.close_session()])
    neighbour = connect(secured.root_login, source=source)

    # On a slow machine, the first places become free while the test takes the last ones.
    opened = 0
    with pytest.raises(zk.Closed):
        for _ in range(10 * STRANGERS_PER_ADDRESS):
            zk.Client(endpoint, source=source).close()
            opened += 1
    assert opened >= STRANGERS_PER_ADDRESS
    stack.enter_context(zk.Client(endpoint, source="127.0.0.61"))
    assert stack.enter_context(neighbour.resume(endpoint, source=source)).session == neighbour.session

    # The member logs only ten closed connections a second.
    def refusal_is_logged():
        with contextlib.suppress(zk.Closed):
            zk.Client(endpoint, source=source).close()
        log = secured.members[0].log(last_bytes=1 << 20)
        return "too many sessions without a login" in log and "the client has not logged in" in log

    wait_until(refusal_is_logged, zk.PATIENCE, "both reasons in the log")


def test_a_session_without_a_login_ends_despite_its_pings(server, stack):
    cluster = stack.enter_context(SecuredCluster(server, flags=["--zookeeper-login-timeout=3s"]))
    client = stack.enter_context(cluster.session())
    client.do(zk.auth(cluster.root_login))
    stranger = stack.enter_context(cluster.session())
    wait_until(lambda: is_closed(stranger), zk.PATIENCE, "the stranger's end", every=0.2)
    client.do(zk.ping())
    assert stack.enter_context(stranger.resume(cluster.members[0].zookeeper)).timeout_ms == 0


def test_a_person_has_time_to_log_in_unless_the_address_needs_the_place(secured, connect):
    source = "127.0.0.62"
    oldest, person, *_ = (connect(source=source) for _ in range(STRANGERS_PER_ADDRESS))
    time.sleep(10.5)  # allowed-sleep: a place is safe for ten seconds
    connect(secured.root_login, source=source)
    assert is_closed(oldest)
    person.do(zk.auth(secured.root_login))
    person.do(zk.children("/"))


def test_the_audit_log_names_each_read_write_and_refusal_and_no_secret(secured, connect, client, top):
    name, login = secured.account(write=top)
    own = connect(login, source="127.0.0.9")
    paths = [f"{top}/{'long' * 20}-{number}" for number in range(100)]
    acl = [(zk.ALL, "auth", "")]
    assert set(codes(own, [zk.create(path, SECRET, acl=acl) for path in paths])) == {Code.OK}
    own.pipeline([zk.set_data(top, SECRET), zk.get(paths[0]), zk.set_data(top, SECRET)])
    own.pipeline([zk.get(paths[1]), zk.get(paths[1]), zk.multi_read(zk.get(paths[2]))])
    own.pipeline([zk.get('/"\n'), zk.set_data("/bank", SECRET)])
    wrong = str(uuid.uuid4())
    connect(source="127.0.0.10").pipeline([zk.auth(f"{name}:{wrong}")])

    events = secured.audit_events()
    mine = [event for event in events if event["address"] == "127.0.0.9"]
    assert {(event["user"], event["login"], event["api"]) for event in mine} == {(name, "fixed token", "zookeeper")}
    allowed = [event["target"] for event in mine if event["result"] == "ok"]
    assert [target for target in allowed if target.startswith("zookeeper write")] == [
        f'zookeeper write on "{path}"' for path in [*paths, top, top]
    ]
    assert [target for target in allowed if target.startswith("zookeeper read")] == [
        f'zookeeper read on "{paths[number]}"' for number in (0, 1, 1, 2)
    ]
    refused = [event["target"] for event in mine if "permission denied" in event["result"]]
    assert refused == ['zookeeper read on "/\\"\\n"', 'zookeeper write on "/bank"']
    assert [event for event in events if event["address"] == "127.0.0.10" and event["result"] != "ok"]

    written = secured.audit_path.read_text() + secured.members[0].log(last_bytes=1 << 26)
    for secret in (SECRET.decode(), login.partition(":")[2], zk.digest_of(login).partition(":")[2], wrong):
        assert secret not in written
