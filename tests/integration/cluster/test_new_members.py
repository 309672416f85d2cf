"""A new or rebuilt member serves no data until it has caught up. A voter is ready only when the others reach it."""

import concurrent.futures
import os
import pathlib
import time

import pytest
from harness import wait_until
from harness import zookeeper as zk
from harness.auth import NO_LOGIN, PATIENCE_SECONDS, AuthCluster, Caller, ask_http, outcome
from harness.logins import Cairn, own_settings
from harness.slow import ThinLink

BEHIND = "waiting for the applied index took too long"
NO_LEADER = "etcdserver: no leader"
# These calls describe the member, so that an operator can see how far it is.
ABOUT_THE_MEMBER = (
    "/Status", "/Alarm", "/MemberList", "/ListMembers", "/Diagnose", "/GetIntegrity", "/GetUpgrade",
    "/maintenance/status", "/maintenance/alarm", "/member/list",
)  # fmt: skip
# These routes are open, but a client that hears "authentication is off" would not ask another member.
ABOUT_LOGINS = ("/Authenticate", "/AuthStatus", "/ListSignOns", "/auth/authenticate", "/auth/status")
# A new member gives cairn's own client a reason, and sends other gRPC clients away.
AS_CAIRN = [("grpc.secondary_user_agent", "cairn")]


@pytest.fixture(autouse=True)
def _settings(tmp_path):
    with own_settings(tmp_path):
        yield


def guarded_routes():
    """Yields the port, the HTTP method or None, and the path of each route that a new member must refuse."""
    for line in (pathlib.Path(__file__).parents[1] / "route_rules.txt").read_text().splitlines():
        ports, rule, *methods, path = line.split()
        is_guarded = rule != "open" or path.endswith(ABOUT_LOGINS)
        if not line.startswith("#") and is_guarded and ports != "zookeeper" and not path.endswith(ABOUT_THE_MEMBER):
            for port in ports.split(","):
                yield port, methods[0].split(",")[0] if methods else None, path


def assert_serves_nothing(cluster, number):
    member, caller = cluster.members[number], cluster.caller(number, options=AS_CAIRN)

    def is_refused(route):
        port, method, path = route
        if method is None:
            code, text = outcome(lambda: next(caller.send(path, b"")))
            return code == "UNAVAILABLE" and (BEHIND in text or NO_LEADER in text)
        return ask_http(member.ports[port], method, path.replace("*", "x"))[0] in (500, 503)

    routes = list(guarded_routes())
    with concurrent.futures.ThreadPoolExecutor(len(routes)) as pool:
        assert [route for route, refused in zip(routes, pool.map(is_refused, routes), strict=True) if not refused] == []
    assert "not currently serving" in zk.four_letters(member.zookeeper, "srvr")
    assert ask_http(member.endpoint, "GET", "/readyz?exclude=linearizable_read")[0] == 503
    assert next(caller.send("/grpc.health.v1.Health/Check", b"")) == b"\x08\x02"  # NOT_SERVING
    assert ask_http(member.endpoint, "GET", "/livez")[0] == 200


def test_a_new_member_of_a_closed_cluster_serves_nothing_until_it_has_caught_up(server, cli):
    with zk.ZooKeeperCluster(server, observers=1, start=False) as cluster:
        voter, observer = cluster.members
        with ThinLink.before(observer, limit=0) as link:
            cluster.add_observers()
            cluster.root.KV.Put(key=b"private", value=b"only for root")
            for number in range(30):
                cluster.root.KV.Put(key=b"large%d" % number, value=os.urandom(100_000))
            cluster.enable()
            link.limit = 1_500_000
            observer.start()
            status = cluster.caller(1).Maintenance.Status
            wait_until(lambda: status().header.revision >= 2, PATIENCE_SECONDS, "the private key at the observer")
            link.rate, link.limit = 30_000, float("inf")  # The observer keeps hearing its leader.
            assert_serves_nothing(cluster, 1)
            cairn = Cairn(cli, "--endpoints", observer.endpoint)
            assert "serves no data" in cairn("doctor", code=None)
            check = ("health", "--without-login")
            wait_until(lambda: "has not caught up" in cairn(*check, code=3), PATIENCE_SECONDS, "the reason")
            link.rate, link.limit = float("inf"), link.carried

            # The same holds after a restart, and without a leader.
            observer.terminate()
            voter.kill()
            observer.start()
            assert status().header.revision >= 2
            assert_serves_nothing(cluster, 1)

            link.limit = float("inf")
            voter.start()
            wait_until(lambda: ask_http(observer.endpoint, "GET", "/readyz")[0] == 200, PATIENCE_SECONDS, "readiness")
            assert outcome(cluster.caller(1).KV.Range, key=b"private", serializable=True) == NO_LOGIN
            assert next(cluster.caller(1).send("/grpc.health.v1.Health/Check", b"")) == b"\x08\x01"


def test_a_member_that_restarts_during_its_rebuild_serves_nothing(server):
    """Its stored state may lack the alarm, so only the record of its age says that the state is not to be trusted."""
    with AuthCluster(server, observers=1) as cluster:
        voter, observer = cluster.members
        record = cluster.directory / "m1" / "OBSERVED"
        cluster.root.KV.Put(key=b"large", value=os.urandom(1_000_000))
        observer_id = cluster.caller(1).Maintenance.Status().header.member_id
        cluster.caller(1).KV.Range(key=b"k")
        wait_until(lambda: int(record.read_text().split()[1]), PATIENCE_SECONDS, "the record of the age")
        observer.terminate()
        with ThinLink.before(observer, limit=300_000) as link:
            observer.start()
            cluster.root.Maintenance.Alarm(action="ACTIVATE", alarm="CORRUPT", memberID=observer_id)
            wait_until(lambda: record.read_text().split()[1] == "0", PATIENCE_SECONDS, "the record of the rebuild")
            observer.kill()
            voter.kill()
            observer.start()
            code, _ = outcome(cluster.caller(1, options=AS_CAIRN).KV.Range, key=b"large", serializable=True)
            assert code in ("UNAVAILABLE", "DATA_LOSS")

            link.limit = float("inf")
            voter.start()
            read = cluster.caller(1).KV.Range
            wait_until(lambda: read(key=b"large", serializable=True).count, PATIENCE_SECONDS, "the rebuild")


def test_a_damaged_member_does_not_judge_the_right_to_a_key(server):
    with AuthCluster(server, flags=["--enable-v2"], observers=1) as cluster:
        observer = cluster.members[1]
        cluster.root.KV.Put(key=b"large", value=os.urandom(1_000_000))
        observer_id = cluster.caller(1).Maintenance.Status().header.member_id
        cluster.caller(1).KV.Range(key=b"k")  # The observer needs the large value before its link becomes thin.
        cluster.enable()
        ann = {"Authorization": cluster.user("ann", ("READ", b"mine")).token}

        def read():
            status, _, text = ask_http(observer.endpoint, "GET", "/v2/keys/other", headers=ann)
            return status, text

        observer.terminate()
        with ThinLink.before(observer, limit=300_000):  # The rebuild never ends.
            observer.start()
            wait_until(lambda: read()[0] == 401, PATIENCE_SECONDS, "the refusal of a healthy member")
            cluster.root.Maintenance.Alarm(action="ACTIVATE", alarm="CORRUPT", memberID=observer_id)
            wait_until(lambda: "corrupt cluster" in read()[1], PATIENCE_SECONDS, "the answer of a damaged member")


@pytest.mark.parametrize("policy", ["round_robin", "pick_first"])
def test_a_joining_member_costs_a_client_with_several_addresses_no_call(server, policy):
    with AuthCluster(server, observers=1, start=False) as cluster:
        voter, observer = cluster.members
        with ThinLink.before(observer, limit=0) as link:
            cluster.add_observers()
            for number in range(30):
                cluster.root.KV.Put(key=b"large%d" % number, value=os.urandom(100_000))
            link.limit = 1_500_000
            observer.start()
            status = cluster.caller(1).Maintenance.Status
            wait_until(lambda: status().header.revision >= 2, PATIENCE_SECONDS, "the first keys at the observer")
            time.sleep(1)  # allowed-sleep: calls wait in a member's first second
            both = f"ipv4:{observer.endpoint},{voter.endpoint}"
            with Caller(both, options=[("grpc.lb_policy_name", policy)]) as client:
                for count in range(1, 30):
                    client.KV.Put(key=b"k")
                    assert client.KV.Range(key=b"k", serializable=True).kvs[0].version == count
                    time.sleep(0.02)  # allowed-sleep: the client connects again meanwhile
                assert ask_http(observer.endpoint, "GET", "/livez")[0] == 200
            link.limit = float("inf")
            wait_until(lambda: cluster.caller(1).KV.Range(key=b"k").count, PATIENCE_SECONDS, "a read at the observer")


def is_ready(member):
    return ask_http(member.endpoint, "GET", "/readyz")[0] == 200


def test_a_dead_voter_makes_no_started_member_unready(server):
    with AuthCluster(server, members=3) as cluster:
        cluster.lead_from(0)
        for member in cluster.members[1:]:
            member.kill()
        cluster.members[1].start()
        wait_until(lambda: is_ready(cluster.members[1]), PATIENCE_SECONDS, "a ready member beside a dead one")


def test_a_started_voter_is_not_ready_until_it_is_connected_with_the_third(server, cli):
    with AuthCluster(server, members=3, start=False) as cluster, ThinLink.before(cluster.members[2]) as link:
        cluster.start()
        cluster.lead_from(0)
        started = cluster.members[1]
        started.terminate()
        link.accepts.clear()  # The leader keeps its connection.
        started.start()
        wait_until(lambda: cluster.caller(1).KV.Put(key=b"k"), PATIENCE_SECONDS, "a put through the started member")
        assert not is_ready(started)
        assert is_ready(cluster.members[0]) and is_ready(cluster.members[2])
        cairn = Cairn(cli, "--endpoints", started.endpoint)
        assert "not yet connected with m2" in cairn("--timeout=2s", "health", "--cluster", code=3)
        assert "not yet connected with m2" in cairn("upgrade", "wait", "m1", "--wait-limit=3s", code=1)

        link.accepts.set()
        cairn(f"--timeout={PATIENCE_SECONDS}s", "health", "--cluster")
        assert is_ready(started)
