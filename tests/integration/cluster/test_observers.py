"""Observers serve every call without a vote, say how old their data is, and never harm the voters."""

import contextlib
import json
import os
import re
import subprocess
import time

import pytest
from harness import Cluster, despite_elections, wait_until
from harness import zookeeper as zk
from harness.auth import OK, PATIENCE_SECONDS, AuthCluster, ask_http, metric_total, outcome, send_http
from harness.logins import Cairn, own_settings
from harness.peer_relay import PeerRelay

AGE = "cairn_state_age_seconds"
UNUSED_URLS = [f"http://127.0.0.1:{port}" for port in range(1, 20)]


@pytest.fixture(autouse=True)
def _settings(tmp_path):
    with own_settings(tmp_path):
        yield


def cairn_at(cli, member):
    return Cairn(cli, "--endpoints", member.endpoint, "--timeout=30s")


def states(cairn):
    return {each["name"]: each["state"] for each in cairn.json("member", "list")["members"]}


@pytest.fixture
def site(server):
    """A voter and an observer, with a relay between them."""
    with (
        zk.ZooKeeperCluster(server, observers=1, start=False) as cluster,
        contextlib.closing(PeerRelay(cluster)) as cluster.relay,
    ):
        cluster.start()
        yield cluster


def test_an_observer_serves_every_kind_of_call(site, cli):
    observer, caller = site.members[1], site.caller(1)
    cairn = cairn_at(cli, observer)
    assert states(cairn) == {"m0": "leader", "m1": "observer"}
    assert " observer " in cairn("status")
    assert "as an observer" in cairn("member", "wait", "m1")
    lease = caller.Lease.LeaseGrant(TTL=60).ID
    assert caller.Lease.LeaseKeepAlive(ID=lease).TTL == 60
    caller.Lock.Lock(name=b"lock", lease=lease)
    site.root.KV.Put(key=b"k", value=b"new")
    assert caller.KV.Range(key=b"k").kvs[0].value == b"new"
    assert ask_http(observer.endpoint, "PUT", "/v1/kv/k", "consul")[2].strip() == "true"
    assert ask_http(observer.endpoint, "GET", "/kv/k")[::2] == (200, "consul")
    cairn("config", "set", "acme/prod/shop", "colour", "red")
    with site.session(1) as session:
        session.do(zk.create("/node", mode=zk.EPHEMERAL))
    assert "Mode: observer" in zk.four_letters(observer.zookeeper, "srvr")
    assert ask_http(observer.endpoint, "GET", "/readyz")[0] == 200
    site.enable()
    assert outcome(site.caller(1).log_in("root").KV.Put, key=b"k") == OK


def test_etcds_tools_see_a_learner_that_they_cannot_promote(site):
    """Go's client leaves learners out when it syncs its endpoints."""
    caller = site.caller(1)
    (learner,) = [each for each in caller.Cluster.MemberList().members if each.isLearner]
    assert learner.name == "m1" and caller.Maintenance.Status().isLearner
    command = ["etcdctl", "--endpoints", site.endpoints[0], "member", "promote", f"{learner.ID:x}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=os.environ | {"ETCDCTL_API": "3"})
    assert done.returncode != 0 and "an observer cannot be promoted" in done.stderr
    assert outcome(site.root.Maintenance.MoveLeader, targetID=learner.ID) != OK


def test_the_age_grows_while_cut_off_and_survives_a_restart(site, cli):
    voter, observer = site.members
    instance = {"Name": "shop", "Address": "10.0.0.1", "Port": 80}
    assert ask_http(voter.endpoint, "PUT", "/v1/agent/service/register", instance)[0] == 200
    site.root.KV.Put(key=b"k", value=b"old")
    written_ms = time.time() * 1000
    # After a crash, the observer is only sure to have what was written before its recorded time.
    record = site.directory / "m1" / "OBSERVED"
    wait_until(lambda: int(record.read_text().split()[1]) > written_ms + 100, PATIENCE_SECONDS, "the record of the age")
    assert metric_total(observer, AGE) == 0

    site.relay.cut_off(observer)
    site.root.KV.Put(key=b"k", value=b"new")
    wait_until(lambda: metric_total(observer, AGE) > 6, PATIENCE_SECONDS, "an age", every=0.2)
    before = metric_total(observer, AGE)
    observer.kill()
    observer.start()
    caller = site.caller(1)
    # A serializable read does not wait until the member has applied its log again.
    (stored,) = wait_until(lambda: caller.KV.Range(key=b"k", serializable=True).kvs, PATIENCE_SECONDS, "the replay")
    assert stored.value == b"old"
    assert metric_total(observer, AGE) >= before
    status, headers, text = ask_http(observer.endpoint, "GET", "/v1/health/service/shop")
    assert (status, len(json.loads(text))) == (200, 1)
    assert int(headers["X-Consul-LastContact"]) >= 1000 * before
    assert ask_http(observer.endpoint, "GET", "/readyz?exclude=linearizable_read")[0] == 200
    assert "this observer serves data that may be" in cairn_at(cli, voter)("doctor", code=None)

    observer.kill()
    record.unlink()
    observer.start()
    assert wait_until(lambda: metric_total(observer, AGE), PATIENCE_SECONDS, "the start") >= 365 * 86400

    site.relay.heal()
    wait_until(lambda: metric_total(observer, AGE) == 0, PATIENCE_SECONDS, "fresh data")
    assert caller.KV.Range(key=b"k", serializable=True).kvs[0].value == b"new"


def test_a_full_observer_refuses_only_its_own_writes(server):
    with AuthCluster(server, observers=1, start=False) as cluster:
        cluster.members[1].set_flags(quota_backend_bytes=1 << 20)
        cluster.start()
        for number in range(8):
            cluster.root.KV.Put(key=b"%d" % number, value=os.urandom(500_000))
        caller = cluster.caller(1)
        wait_until(lambda: "space exceeded" in outcome(caller.KV.Put, key=b"k", value=bytes(1 << 20))[1], 30, "no room")
        caller.KV.DeleteRange(key=b"0")  # An alarm of the observer would be in the log before this.
        assert not cluster.root.Maintenance.Alarm().alarms
        assert outcome(cluster.root.KV.Put, key=b"k", value=b"v") == OK


def test_beside_a_frozen_observer_everything_goes_on(site, cli):
    cairn = cairn_at(cli, site.members[0])
    cairn("config", "set", "acme/prod/shop", "colour", "red")
    site.members[1].pause()
    for _ in range(40):  # This is more than the links to the observer can hold.
        site.root.KV.Put(key=b"k", value=bytes(1 << 20))
    report = Cairn(cli, "--endpoints", site.endpoints[0], "--timeout=2s").json("doctor", code=None)
    of_peers = [each for each in report["findings"] if each["check"] == "peer"]
    (warning,) = [each for each in of_peers if each["severity"] not in ("ok", "note")]
    assert "no write waits for an observer" in warning["next_step"] and report["worst"] == "warning"
    cairn("config", "set", "acme/prod/shop", "colour", "blue", "--draft=next")
    cairn("config", "rollout", "start", "acme/prod/shop", "next", "--step=50%", "--max-rejected=0", "--yes")
    assert "completed" in cairn("config", "rollout", "promote", "acme/prod/shop", "--complete")
    site.members[1].resume()
    assert despite_elections(lambda: site.caller(1).KV.Range(key=b"k", keys_only=True)).kvs[0].version == 40


def test_an_observer_is_replaced_and_removed_and_eight_leave_room_for_a_learner(server, cli):
    with Cluster(server, members=1, observers=1) as cluster:
        cairn, observer = cairn_at(cli, cluster.members[0]), cluster.members[1]
        observer.kill()
        cluster.wipe(observer)
        assert "It is an observer" in cairn("member", "replace", "m1", "--yes")
        cluster.start()
        assert states(cairn) == {"m0": "leader", "m1": "observer"}
        for number in range(7):
            cairn("member", "add", f"o{number}", "--observer", "--peer-urls", UNUSED_URLS[number])
        assert "eight observers" in cairn("member", "add", "o", "--observer", "--peer-urls", UNUSED_URLS[7], code=1)
        cairn("member", "add", "learner", "--learner", "--peer-urls", UNUSED_URLS[8])
        cairn("member", "remove", "m1", "--yes")
        assert observer.process.wait(PATIENCE_SECONDS) == 3
        cairn("put", "k", "v")


def test_a_cluster_is_recovered_from_an_observer(site, cli):
    voter, observer = site.members
    site.root.KV.Put(key=b"k", value=b"seen")
    site.caller(1).KV.Range(key=b"k")
    record, seen_ms = site.directory / "m1" / "OBSERVED", time.time() * 1000
    wait_until(lambda: int(record.read_text().split()[1]) > seen_ms, PATIENCE_SECONDS, "a record after the put")
    site.relay.cut_off(observer)
    site.root.KV.Put(key=b"k", value=b"lost")
    voter.kill()
    observer.kill()
    site.relay.heal()
    old, new, url = observer.flag("data-dir"), site.directory / "new", observer.flag("initial-advertise-peer-urls")
    warning = r"m1 is an observer, so it can lack writes that were acknowledged after \d+-.*"
    warning += " make sure that they are stopped"
    assert re.search(warning, Cairn(cli)("recover", old))
    options = ["--from", old, "--data-dir", new, "--name=m1", f"--initial-cluster=m1={url}", "--yes"]
    assert re.search(warning, Cairn(cli)("recover", *options))
    observer.set_flags(data_dir=new)
    observer.start()
    site.wait_until_ready(members=[1])
    assert states(cairn_at(cli, observer)) == {"m1": "leader"}
    assert site.caller(1).KV.Put(key=b"k", prev_kv=True).prev_kv.value == b"seen"


def test_the_limit_on_learners_is_that_of_the_member_that_is_asked(server):
    with AuthCluster(server, members=2, start=False) as cluster:
        cluster.members[1].set_flags(max_learners=2)
        cluster.start()
        urls = iter(UNUSED_URLS)

        def add(member):
            return outcome(cluster.caller(member).Cluster.MemberAdd, peerURLs=[next(urls)], isLearner=True)[1]

        full = "etcdserver: too many learner members in cluster"
        assert [add(0), add(0), add(1), add(1)] == ["", full, "", full]
        assert len(cluster.root.Cluster.MemberList(linearizable=True).members) == 4


def test_the_ceilings_bound_waiting_requests_and_connections(server):
    flags = ["--max-connections=20", "--max-waiting-requests=4"]
    with zk.ZooKeeperCluster(server, flags=flags) as cluster, contextlib.ExitStack() as stack:
        member = cluster.members[0]
        target = f"/v1/kv/a?index={cluster.root.KV.Put(key=b'a').header.revision}&wait=50s"
        for source in range(2, 6):
            stack.enter_context(contextlib.closing(send_http(member.ports["consul"], "GET", target, source=source)))

        def refusal():
            return ask_http(member.ports["consul"], "GET", target.replace("50s", "10ms"), source=2)[0] == 429

        wait_until(refusal, PATIENCE_SECONDS, "a refusal")
        assert ask_http(member.ports["consul"], "GET", "/v1/status/leader")[0] == 200
        for _ in range(10):  # One address gets half of the port.
            stack.enter_context(zk.Client(member.zookeeper))
        with pytest.raises(zk.Closed):
            zk.Client(member.zookeeper)
    command = [server, flags[0], "--max-waiting-requests=19"]
    refused = subprocess.run(command, capture_output=True, text=True, check=False)
    assert refused.returncode == 2 and "lower it to 18, or raise --max-connections to 22" in refused.stderr
