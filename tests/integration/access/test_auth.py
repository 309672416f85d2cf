"""Users, rights and session tokens on real members."""

import contextlib
import subprocess

import pytest
from harness import despite_elections, wait_until
from harness.auth import (
    BAD_TOKEN,
    DENIED,
    EVERYTHING,
    NO_LOGIN,
    OK,
    PATIENCE_SECONDS,
    READ,
    READWRITE,
    WATCH_DENIED,
    WRITE,
    WRONG_PASSWORD,
    AuthCluster,
    add_user,
    ask_http,
    basic,
    change,
    metric_total,
    outcome,
    password_of,
    secured,
    send_http,
)
from harness.http_versions import http_connection

INSTANCE = {"service": "web", "id": "first", "address": "10.0.0.1", "ports": [{"number": 80}]}


@pytest.fixture
def fresh(server):
    """One member with authentication off."""
    with AuthCluster(server) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def one(server):
    """One member with authentication on. Each test uses its own users and keys."""
    with secured(server) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def three(server):
    with secured(server, members=3) as cluster:
        yield cluster


def settled(method, **fields):
    """Returns the outcome of a call, which is repeated if an election interrupts it."""
    return outcome(despite_elections, lambda: method(**fields))


def etcdctl(cluster, line, user=None, fails=False):
    login = [f"--user={user}"] if user else []
    command = ["etcdctl", f"--endpoints={cluster.endpoints[0]}", "--command-timeout=60s", "--dial-timeout=60s", *login]
    done = subprocess.run(
        [*command, *line.split()], input="changed\n", capture_output=True, text=True, timeout=120, check=False
    )
    assert (done.returncode != 0) == fails, done
    return done.stderr if fails else done.stdout


# --- etcdctl ---


def test_etcdctl_manages_users_and_roles(fresh):
    def as_root(line, **options):
        return etcdctl(fresh, line, "root:top", **options)

    assert "root user does not exist" in etcdctl(fresh, "auth enable", fails=True)
    etcdctl(fresh, "user add root:top")
    assert "Authentication Enabled" in etcdctl(fresh, "auth enable")
    assert NO_LOGIN[1] in etcdctl(fresh, "get app/a", fails=True)
    assert WRONG_PASSWORD[1] in etcdctl(fresh, "get app/a", "root:wrong", fails=True)

    as_root("user add ann:first")
    as_root("user add robot --no-password")
    as_root("role add app")
    as_root("role grant-permission app readwrite app/ --prefix")
    as_root("role grant-permission app read x --from-key")
    as_root("user grant-role ann app")
    assert as_root("user list").split() == ["ann", "robot", "root"]
    assert as_root("role list").split() == ["app", "root"]
    assert "Roles: app" in etcdctl(fresh, "user get ann", "ann:first")
    role = etcdctl(fresh, "role get app", "ann:first")
    assert (role.count("[app/, app0) (prefix app/)"), role.count("[x, <open ended>")) == (2, 1), role

    etcdctl(fresh, "put app/a 1", "ann:first")
    assert etcdctl(fresh, "get app/ --prefix", "ann:first").split() == ["app/a", "1"]
    assert etcdctl(fresh, "get y --from-key", "ann:first") == ""
    for line in ("put y 1", "get a --prefix", "user list", "user passwd ann --interactive=false", "auth disable"):
        assert DENIED[1] in etcdctl(fresh, line, "ann:first", fails=True), line
    etcdctl(fresh, "endpoint health", "ann:first")

    as_root("user passwd ann --interactive=false")
    assert WRONG_PASSWORD[1] in etcdctl(fresh, "get app/a", "ann:first", fails=True)
    as_root("role revoke-permission app app/ --prefix")
    assert DENIED[1] in etcdctl(fresh, "get app/a", "ann:changed", fails=True)
    as_root("user revoke-role ann app")
    assert DENIED[1] in etcdctl(fresh, "get y", "ann:changed", fails=True)
    as_root("role delete app")
    as_root("user delete ann")
    for line in ("user delete root", "role delete root", "user revoke-role root root"):
        assert "invalid auth management" in as_root(line, fails=True), line
    as_root("auth disable")
    assert etcdctl(fresh, "get app/a").split() == ["app/a", "1"]


def test_auth_enable_is_refused_while_it_would_cut_off_instances(fresh):
    fresh.root.Registry.Register(instances=[INSTANCE])
    etcdctl(fresh, "user add root:top")
    assert "cairn auth setup" in etcdctl(fresh, "auth enable", fails=True)
    assert not fresh.root.Auth.AuthStatus().enabled
    fresh.root.Registry.Deregister(instances=[{"service": "web", "id": "first"}])
    etcdctl(fresh, "auth enable")
    assert fresh.root.Auth.AuthStatus().enabled


# --- Checks that etcd once lacked ---


def nested(txn, branches):
    for branch in branches:
        txn = {branch: [{"request_txn": txn}]}
    return txn


@pytest.mark.parametrize("branch", ["success", "failure"])
def test_each_operation_needs_its_right_three_transactions_deep(one, branch):  # CVE-2026-33343, etcd #21681
    user = one.user(f"deep-{branch}", (READ, b"deep/r"), (WRITE, b"deep/w"), (READWRITE, b"deep/rw"))
    cases = [
        ("request_range", {}, {b"deep/r", b"deep/rw"}),
        ("request_put", {}, {b"deep/w", b"deep/rw"}),
        ("request_put", {"prev_kv": True}, {b"deep/rw"}),
        ("request_delete_range", {}, {b"deep/w", b"deep/rw"}),
        ("request_delete_range", {"prev_kv": True}, {b"deep/rw"}),
        ("compare", {}, {b"deep/r", b"deep/rw"}),
    ]
    for kind, fields, allowed in cases:
        for key in (b"deep/r", b"deep/w", b"deep/rw", b"deep/other"):
            before = one.root.KV.Put(key=key, value=b"kept").header.revision
            txn = {"compare": [{"key": key}]} if kind == "compare" else {branch: [{kind: {"key": key, **fields}}]}
            # No comparison fails, so the failure branches never run. They need their rights all the same.
            got = outcome(user.KV.Txn, **nested(txn, [branch] * 3))
            assert got == (OK if key in allowed else DENIED), (kind, fields, key)
            assert got == OK or one.root.KV.Range(key=key).header.revision == before


def test_prev_kv_needs_the_right_to_read(one):
    user = one.user("blind", (WRITE, b"blind"))
    for method in (user.KV.Put, user.KV.DeleteRange):
        assert (outcome(method, key=b"blind"), outcome(method, key=b"blind", prev_kv=True)) == (OK, DENIED)


def test_a_lease_is_closed_to_users_who_lack_one_of_its_keys(one):  # etcd #21685
    user = one.user("tenant", (READWRITE, b"tenant/", b"tenant0"))
    lease = user.Lease.LeaseGrant(TTL=3600).ID
    put = {"key": b"tenant/a", "lease": lease}

    def outcomes():
        return [
            outcome(user.KV.Put, **put),
            outcome(user.KV.Txn, **nested({"success": [{"request_put": put}]}, ["success"] * 3)),
            outcome(user.Lease.LeaseKeepAlive, ID=lease),
            outcome(user.Lease.LeaseTimeToLive, ID=lease, keys=True),
            outcome(user.Lease.LeaseLeases),
        ]

    assert outcomes() == [OK] * 5
    one.root.KV.Put(key=b"foreign", lease=lease)
    assert outcomes() == [DENIED] * 5
    assert outcome(user.Lease.LeaseRevoke, ID=lease) == DENIED
    assert not user.Lease.LeaseTimeToLive(ID=lease).keys
    assert one.root.KV.DeleteRange(key=b"foreign").deleted == 1
    assert outcome(user.Lease.LeaseRevoke, ID=lease) == OK


def test_a_right_on_one_key_allows_no_wider_watch(one):  # GHSA-xg4h-6gfc-h4m8
    user = one.user("narrow", (READ, b"narrow"))
    for key, range_end, reason in (
        (b"narrow", b"", ""),
        (b"narrow", b"narrow\0", ""),
        (b"narrow", b"narrow\0\0", WATCH_DENIED),
        (b"narrow", b"\0", WATCH_DENIED),
        (b"", b"\0", WATCH_DENIED),
        (b"", b"", WATCH_DENIED),
    ):
        responses = user.Watch.Watch.stream(create_request={"key": key, "range_end": range_end})
        assert next(responses).cancel_reason == reason, (key, range_end)
        if not reason:
            for written in (b"narrow\0", b"narrower", b"narrow"):
                one.root.KV.Put(key=written)
            assert [event.kv.key for event in next(responses).events] == [b"narrow"]
        responses.cancel()


def test_only_root_changes_members_and_alarms_or_compacts(one):  # CVE-2026-33413
    member = one.root.Cluster.MemberList().members[0]
    lease = one.root.Lease.LeaseGrant(TTL=3600).ID
    revision = one.root.KV.Put(key=b"history", lease=lease).header.revision
    newest = one.root.KV.Put(key=b"history", lease=lease).header.revision
    all_keys = one.user("all-keys", (READWRITE, b"\0", b"\0"))
    for caller, refusal in ((one.caller(), NO_LOGIN), (all_keys, DENIED)):
        assert [
            outcome(caller.Cluster.MemberAdd, peerURLs=["http://127.0.0.1:1"], isLearner=True),
            outcome(caller.Cluster.MemberUpdate, ID=member.ID, peerURLs=["http://127.0.0.1:1"]),
            outcome(caller.Cluster.MemberPromote, ID=member.ID),
            outcome(caller.Cluster.MemberRemove, ID=member.ID),
            outcome(caller.Maintenance.Alarm, action="ACTIVATE", memberID=member.ID, alarm="NOSPACE"),
            outcome(caller.Maintenance.Alarm, action="DEACTIVATE", memberID=member.ID, alarm="NOSPACE"),
            outcome(caller.Maintenance.Alarm, action="DEACTIVATE", memberID=member.ID, alarm="CORRUPT"),
            outcome(caller.KV.Compact, revision=newest),
        ] == [refusal] * 8
    assert outcome(one.caller().Lease.LeaseRevoke, ID=lease) == NO_LOGIN
    assert list(all_keys.Cluster.MemberList().members) == [member]
    assert not all_keys.Maintenance.Alarm().alarms
    assert all_keys.KV.Range(key=b"history", revision=revision).count == 1
    assert outcome(all_keys.Lease.LeaseRevoke, ID=lease) == OK


def test_refused_writes_stay_out_of_the_log(server):
    with secured(server) as cluster:
        callers = cluster.caller(), cluster.user("plain")
        before = cluster.root.Maintenance.Status().raftIndex
        for _ in range(50):
            assert [outcome(caller.KV.Put, key=b"key") for caller in callers] == [NO_LOGIN, DENIED]
            assert outcome(callers[0].KV.Txn) == NO_LOGIN
        # The member also writes a few entries of its own.
        assert cluster.root.Maintenance.Status().raftIndex - before < 50


@pytest.mark.parametrize(
    ("port", "method", "path"),
    [
        ("client", "PUT", "/kv/key"),
        ("client", "POST", "/v1/config/publish"),
        ("client", "PUT", "/v2/keys/key"),
        ("registry", "POST", "/register"),
        ("consul", "PUT", "/v1/kv/key"),
        ("metrics", "GET", "/health"),
    ],
)
def test_an_oversized_body_without_a_login_is_refused_before_it_arrives(one, port, method, path):  # etcd #22147
    endpoint = one.members[0].ports[port]
    with contextlib.closing(http_connection(endpoint, timeout=PATIENCE_SECONDS)) as connection:
        connection.request(method, path, headers={"Content-Length": str(1 << 30)})
        assert connection.getresponse().status == 413


def test_a_paused_leader_does_not_serve_a_right_that_was_revoked_meanwhile(three):  # etcd #21417, #21378
    token = three.user("paused", (READ, b"paused")).token
    leader = three.leader()
    reader, root = three.caller(leader, token), three.caller((leader + 1) % 3, three.root.token)
    assert settled(reader.KV.Range, key=b"paused") == OK
    old_id = reader.Maintenance.Status().header.member_id

    def read():
        ranges = [reader.KV.Range.future(key=b"paused") for _ in range(10)]
        return ranges + [reader.KV.Txn.future(success=[{"request_range": {"key": b"paused"}}]) for _ in range(10)]

    three.members[leader].pause()
    try:
        wait_until(lambda: root.Maintenance.Status().leader not in (0, old_id), PATIENCE_SECONDS, "another leader")
        despite_elections(lambda: root.Auth.RoleRevokePermission(role="paused", key=b"paused"), done="not granted")
        calls = read()
    finally:
        three.members[leader].resume()
    for call in calls + read():
        got = outcome(call.result)
        assert got == DENIED or got[0] == "UNAVAILABLE", got
    assert settled(reader.KV.Range, key=b"paused") == DENIED


# --- Locks and elections ---


def test_locks_and_elections_need_the_rights_on_their_keys(one):
    owner = one.user("owner", (READWRITE, b"job/", b"job0"))
    reader = one.user("reader", (READ, b"job/", b"job0"))
    writer = one.user("writer", (WRITE, b"job/", b"job0"))
    lease = owner.Lease.LeaseGrant(TTL=3600).ID
    assert outcome(owner.Lock.Lock, name=b"other", lease=lease) == DENIED
    for caller in (reader, writer):
        assert outcome(caller.Lock.Lock, name=b"job", lease=lease) == DENIED
        assert outcome(caller.Election.Campaign, name=b"job", lease=lease) == DENIED
    assert one.root.KV.Range(key=b"job/", range_end=b"job0").count == 0

    key = owner.Lock.Lock(name=b"job", lease=lease).key
    assert outcome(reader.Lock.Unlock, key=key) == DENIED
    owner.Lock.Unlock(key=key)

    leader = owner.Election.Campaign(name=b"job", lease=lease, value=b"first").leader
    assert outcome(reader.Election.Proclaim, leader=leader, value=b"forged") == DENIED
    assert outcome(reader.Election.Resign, leader=leader) == DENIED
    assert outcome(writer.Election.Leader, name=b"job") == DENIED
    assert reader.Election.Leader(name=b"job").kv.value == b"first"
    owner.Election.Proclaim(leader=leader, value=b"second")
    assert reader.Election.Observe(name=b"job").kv.value == b"second"
    owner.Lease.LeaseRevoke(ID=lease)


def test_a_waiter_that_loses_its_right_does_not_get_the_lock(one):
    waiter = one.user("waiter", (READWRITE, b"queue/", b"queue0"))
    leases = [one.root.Lease.LeaseGrant(TTL=3600).ID for _ in range(2)]
    key = one.root.Lock.Lock(name=b"queue", lease=leases[0]).key
    waiting = waiter.Lock.Lock.future(name=b"queue", lease=leases[1])
    wait_until(lambda: one.root.KV.Range(key=b"queue/", range_end=b"queue0").count == 2, PATIENCE_SECONDS, "a waiter")
    one.root.Auth.UserRevokeRole(name="waiter", role="waiter")
    one.root.Lock.Unlock(key=key)
    assert outcome(waiting.result) == DENIED
    for lease in leases:
        one.root.Lease.LeaseRevoke(ID=lease)


# --- Streams after a lost right ---


def rest_of(responses):
    """Reads a stream to its end, and returns the responses and the outcome."""
    rest = []
    return rest, outcome(rest.extend, responses)


def test_a_watch_that_loses_its_right_is_cancelled_and_others_continue(one):
    user = one.user("watcher", (READ, b"lost"), (READ, b"kept"))
    method = user.Watch.Watch
    requests = [
        method.request_type(create_request={"key": key, "watch_id": number}).SerializeToString()
        for number, key in ((1, b"lost"), (2, b"kept"))
    ]
    call = user.channel.stream_stream(method.path, response_deserializer=method.response_type.FromString)
    responses = call(iter(requests), **user.call_options())
    assert [next(responses).cancel_reason for _ in requests] == ["", ""]
    one.root.Auth.RoleRevokePermission(role="watcher", key=b"lost")
    cancelled = next(responses)
    assert (cancelled.watch_id, cancelled.canceled, cancelled.cancel_reason) == (1, True, WATCH_DENIED)
    one.root.KV.Put(key=b"lost")
    one.root.KV.Put(key=b"kept")
    assert [event.kv.key for event in next(responses).events] == [b"kept"]
    responses.cancel()


@pytest.mark.parametrize("ending", ["UserChangePassword", "UserDelete"])
def test_a_watch_ends_with_its_login(one, ending):
    responses = one.user(ending, (READ, b"login")).Watch.Watch.stream(create_request={"key": b"login"})
    assert not next(responses).canceled
    getattr(one.root.Auth, ending)(name=ending, **({} if ending == "UserDelete" else {"password": "new"}))
    one.root.KV.Put(key=b"login")
    assert rest_of(responses) == ([], ("UNAVAILABLE", "etcdserver: revision of auth store is old"))


def test_observe_and_a_registry_watch_end_with_the_role(one):
    user = one.user("deputy")
    one.root.Auth.UserGrantRole(user="deputy", role="root")
    lease = one.root.Lease.LeaseGrant(TTL=3600).ID
    leader = one.root.Election.Campaign(name=b"seat", lease=lease).leader
    streams = [user.Election.Observe.stream(name=b"seat"), user.Registry.Watch.stream(service="web")]
    assert next(streams[0]).kv.key == leader.key and next(streams[1]).full_state_end
    one.root.Auth.UserRevokeRole(name="deputy", role="root")
    one.root.Election.Proclaim(leader=leader, value=b"later")
    one.root.Registry.Register(instances=[INSTANCE])
    assert rest_of(streams[0]) == ([], DENIED)
    rest, (code, _) = rest_of(streams[1])
    assert code == DENIED[0] and not any(response.changes for response in rest)
    one.root.Lease.LeaseRevoke(ID=lease)


@pytest.mark.parametrize("closing", ["RemoveGrant", "AuthEnable"])
def test_streams_and_polls_without_a_login_end_when_the_cluster_closes(fresh, closing):
    member, root, stranger = fresh.members[0], fresh.root, fresh.caller()
    root.Auth.RoleAdd(name="anonymous")
    if closing == "RemoveGrant":
        root.Access.AddGrant(**EVERYTHING)
        fresh.enable()
    root.Registry.Register(instances=[INSTANCE])
    index = ask_http(member.ports["consul"], "GET", "/v1/health/service/web")[1]["X-Consul-Index"]

    watch = stranger.Watch.Watch.stream(create_request={"key": b"key"})
    registry_watch = stranger.Registry.Watch.stream(service="web")
    assert not next(watch).canceled and next(registry_watch).full_state_end
    with contextlib.ExitStack() as stack:

        def get(port, target):
            return stack.enter_context(contextlib.closing(send_http(member.ports[port], "GET", target)))

        streams = [
            get("client", "/kv/key?watch").getresponse(),
            get("registry", "/v1/registry/watch?service=web").getresponse(),
            get("client", "/v1/config/watch?namespace=acme/prod/shop&id=one").getresponse(),
            get("client", "/v2/keys/key?wait=true").getresponse(),
        ]
        assert [stream.status for stream in streams] == [200] * 4
        held_reads = metric_total(member, "cairn_registry_held_reads")
        kv_wait = get("client", "/kv/key?wait=600s")
        consul_poll = get("consul", f"/v1/health/service/web?index={index}&wait=600s")

        def all_wait():
            # The three watches are those of gRPC, of the key's event stream and of its poll.
            watches = metric_total(member, "etcd_debugging_mvcc_watcher_total")
            assert watches == 3 and metric_total(member, "cairn_registry_held_reads") > held_reads
            return True

        wait_until(all_wait, PATIENCE_SECONDS, "all polls to wait")

        if closing == "RemoveGrant":
            root.Access.RemoveGrant(**EVERYTHING)
        else:
            fresh.enable()
        for key in (b"key", b"/key"):  # The second is the key of the v2 API.
            root.KV.Put(key=key, value=b"later")
        root.Registry.Register(instances=[INSTANCE | {"id": "later"}])

        assert rest_of(watch) == ([], ("UNAVAILABLE", NO_LOGIN[1]))
        rest, (code, _) = rest_of(registry_watch)
        assert code == "UNAUTHENTICATED" and not any(response.changes for response in rest)
        for stream in streams:
            assert b"later" not in stream.read()
        assert (kv_wait.getresponse().status, consul_poll.getresponse().status) == (401, 403)


# --- Tokens ---


def test_a_token_works_at_once_at_all_members_until_the_password_changes(three):
    add_user(three.root, "mobile", (READWRITE, b"mobile"))
    callers = [three.caller(member) for member in range(3)]
    for number, issuer in enumerate(callers):
        password = f"password {number}"
        change(three.root.Auth.UserChangePassword, name="mobile", password=password)
        if number > 0:
            # A member that has not applied the change yet finds out with the read's barrier.
            for caller in callers:
                assert settled(caller.KV.Range, key=b"mobile")[1] in (
                    BAD_TOKEN[1],
                    "etcdserver: revision of auth store is old",
                )
                assert settled(caller.KV.Range, key=b"mobile") == BAD_TOKEN
        assert settled(issuer.Auth.Authenticate, name="mobile", password=f"password {number - 1}") == WRONG_PASSWORD
        token = issuer.log_in("mobile", password).token
        for caller in callers:
            caller.token = token
            assert settled(caller.KV.Put, key=b"mobile") == OK


def test_tokens_and_rights_survive_the_leader_and_a_restart_of_all(three):
    token = three.user("lasting", (READWRITE, b"lasting")).token

    def check(members):
        for member in members:
            caller = three.caller(member, token)
            assert (settled(caller.KV.Put, key=b"lasting"), settled(caller.KV.Put, key=b"other")) == (OK, DENIED)
            assert settled(three.caller(member).KV.Range, key=b"lasting") == NO_LOGIN

    leader = three.leader()
    three.members[leader].kill()
    check(member for member in range(3) if member != leader)
    for member in three.members:
        member.kill()
    for member in three.members:
        member.start()
    three.wait_until_ready()
    check(range(3))


def test_an_unused_token_expires_and_a_used_one_does_not(server):
    ttl_seconds = 6  # A busy machine may stall between two uses.
    with secured(server, flags=[f"--auth-token-ttl={ttl_seconds}"]) as cluster:
        # The token of root is the older one, so it would expire first.
        unused = cluster.user("unused")

        def only_one_is_left():
            cluster.root.Access.WhoAmI()
            return metric_total(cluster.members[0], "cairn_auth_tokens") == 1

        wait_until(only_one_is_left, PATIENCE_SECONDS, "a token to expire", every=0.1)
        assert outcome(unused.Cluster.MemberList) == BAD_TOKEN
        assert cluster.root.Access.WhoAmI().user == "root"
        assert unused.log_in("unused").Access.WhoAmI().user == "unused"


def test_disabling_ends_all_tokens(fresh):
    fresh.enable()
    fresh.root.Auth.AuthDisable()
    assert outcome(fresh.root.KV.Put, key=b"key") == OK  # The member ignores tokens now.
    fresh.root.Auth.AuthEnable()
    assert outcome(fresh.root.KV.Put, key=b"key") == BAD_TOKEN


def test_the_leases_of_tokens_are_hidden_from_clients(fresh):
    fresh.enable()
    assert metric_total(fresh.members[0], "cairn_auth_tokens") == 1
    assert not fresh.root.Lease.LeaseLeases().leases


def test_a_crowd_of_logins_causes_no_election(server):
    # All hashes together take longer than an election timeout, so they must not run on the core loop.
    with secured(server, members=3, flags=["--bcrypt-cost=10", "--election-timeout=3000"]) as cluster:
        leader = cluster.leader()
        root, crowd = cluster.caller(leader, cluster.root.token), cluster.caller(leader)
        term = root.Maintenance.Status().raftTerm
        # Each wrong password comes from an address of its own, or the limits by address would spare the hashes.
        endpoint = cluster.endpoints[leader]
        guesses = [send_http(endpoint, "GET", "/kv/k", None, basic("root", str(n)), source=2 + n) for n in range(60)]
        passwords = [password_of("root")] * 100 + ["x" * (1 << 20)] * 8
        logins = [crowd.Auth.Authenticate.future(name="root", password=password) for password in passwords]
        for guess in guesses:
            root.KV.Put(key=b"meanwhile")
            with contextlib.closing(guess):
                assert guess.getresponse().status == 401
        assert [outcome(login.result) for login in logins] == [OK] * 100 + [WRONG_PASSWORD] * 8
        assert root.Maintenance.Status().raftTerm == term
        assert 60 <= metric_total(cluster.members[leader], "cairn_auth_login_hashes_total") <= 60 + 3


# --- Secrets ---


def test_passwords_and_tokens_are_in_no_log_metric_file_or_backup(server):
    # Random-looking texts survive the compression of files unchanged.
    name, passwords = "Zq7Kx2Vw9", ["Jf4Rb8Tn1Yc6Ud3", "Hm5Sg0Lp7Ea2Wi9", "Oy3Dk6Nv1Bz8Qx4"]
    with secured(server, flags=["--log-level=debug"]) as cluster:
        member, root, user = cluster.members[0], cluster.root, cluster.caller()
        root.Auth.UserAdd(name=name, password=passwords[0])
        tokens = [root.token, user.log_in(name, passwords[0]).token]
        assert outcome(user.KV.Put, key=b"key") == DENIED
        root.Auth.UserChangePassword(name=name, password=passwords[1])
        assert outcome(user.KV.Put, key=b"key") == BAD_TOKEN
        assert outcome(user.Auth.Authenticate, name=name, password=passwords[2]) == WRONG_PASSWORD
        tokens.append(user.log_in(name, passwords[1]).token)
        assert ask_http(member.ports["consul"], "GET", f"/v1/kv/key?token={user.token}")[0] == 403

        metrics = ask_http(member.endpoint, "GET", "/metrics")[2]
        assert "cairn_auth_logins_total 3" in metrics and name not in metrics
        backup = b"".join(part.blob for part in root.Maintenance.Snapshot.stream())
        member.kill()
        places = {str(path): path.read_bytes() for path in cluster.directory.rglob("*") if path.is_file()}
        assert name.encode() in backup and any(name.encode() in data for data in places.values())
        places |= {"backup": backup, "metrics": metrics.encode()}
        for secret in [*passwords, password_of("root"), *(token.partition(".")[0] for token in tokens)]:
            assert not [place for place, data in places.items() if secret.encode() in data], secret
