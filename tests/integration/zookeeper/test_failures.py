"""ZooKeeper's guarantees while members are killed or cut off."""

import concurrent.futures
import contextlib
import time

import pytest
from harness import Cluster, wait_until
from harness import zookeeper as zk
from harness.auth import metric_total
from harness.peer_relay import PeerRelay

pytestmark = pytest.mark.default_times


class RelayedCluster(zk.Sessions, Cluster):
    def _describe(self, count, flags):
        self.members = super()._describe(count, flags)
        for member in self.members:
            zk.open_port(member)
        self.relay = PeerRelay(self)
        return self.members


@pytest.fixture(scope="module")
def members(server):
    with RelayedCluster(server, flags=["--zookeeper-min-session-timeout=1s"]) as running:
        yield running
        running.relay.close()


@pytest.fixture
def cluster(members):
    members.relay.heal()
    members.start()
    return members


def resumed(cluster, client, member):
    """Like a real client, this dials again while the member refuses."""
    return wait_until(lambda: client.resume(cluster.members[member].zookeeper), zk.PATIENCE, "the session to resume")


def assert_takes_no_session(member, reason):
    wait_until(lambda: zk.four_letters(member.zookeeper, "isro") == "null", zk.PATIENCE, "the member to stop serving")
    assert "not currently serving" in zk.four_letters(member.zookeeper, "srvr")
    with pytest.raises(zk.Closed):
        zk.Client(member.zookeeper, last_byte=b"\1")  # This byte accepts read-only mode.
    wait_until(lambda: reason in member.log(), zk.PATIENCE, "the reason in the log")


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_cut_off_lock_holder_disconnects_before_a_rival_wins(cluster, stack, role):
    timeout_s, lock = 3, f"/lock-{role}"
    cut = (cluster.leader() + (role == "follower")) % 3
    holder = stack.enter_context(cluster.session(cut, timeout_ms=1000 * timeout_s))
    heard = time.monotonic()
    holder.do(zk.create(lock, mode=zk.EPHEMERAL))

    def rival_wins():
        with zk.Client(cluster.members[(cut + 1) % 3].zookeeper) as rival:
            wait_until(lambda: rival.call(zk.sync()) and rival.call(zk.exists(lock)).code, 1, "the lock to be free")
            rival.do(zk.create(lock))
            return time.monotonic()

    def holder_is_closed():
        nonlocal heard
        asked = time.monotonic()
        try:
            holder.call(zk.ping())
        except zk.Closed:
            return True
        heard = asked  # The answer came no earlier than this, however slow the machine is.
        return False

    cluster.relay.cut_off(cluster.members[cut])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        won = pool.submit(wait_until, rival_wins, zk.PATIENCE, "the rival to win")
        wait_until(holder_is_closed, zk.PATIENCE, "the member to close the holder's connection")
        # A client disconnects after two thirds of its timeout in silence.
        assert heard + timeout_s * 2 / 3 < won.result()


def test_zxids_do_not_fall_when_a_session_moves_to_a_lagging_follower(cluster, stack):
    leader = cluster.leader()
    lagging = cluster.members[(leader + 1) % 3]
    client = stack.enter_context(cluster.session(leader))
    cluster.relay.cut_off(lagging)
    client.pipeline([zk.create("/lag"), *[zk.set_data("/lag", bytes(1000))] * 500])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        moving = pool.submit(resumed, cluster, client, (leader + 1) % 3)

        def has_asked():
            # A member that has lost its leader gives no figures, and refuses the session at once.
            return "zk_outstanding_requests\t0\n" not in zk.four_letters(lagging.zookeeper, "mntr")

        wait_until(has_asked, zk.PATIENCE, "the lagging member to get the connect frame")
        assert not moving.done()
        cluster.relay.heal()
        reply = stack.enter_context(moving.result()).call(zk.exists("/lag"))
    assert reply.value.version == 500 and reply.zxid >= client.zxid


def test_the_applied_writes_of_a_pipeline_form_a_prefix_when_the_leader_dies(cluster, stack):
    leader = cluster.leader()
    client = stack.enter_context(cluster.session((leader + 1) % 3))
    client.do(zk.create("/prefix"))
    names = [f"{n:05}" for n in range(8000)]
    creates = [zk.create(f"/prefix/{name}") for name in names]
    client.send(*creates[:4000])
    replies = [client.reply()]
    cluster.members[leader].kill()
    with contextlib.suppress(zk.Closed):
        client.send(*creates[4000:])
        while len(replies) < len(names):
            replies.append(client.reply())
    assert [reply.value for reply in replies] == [f"/prefix/{name}" for name in names[: len(replies)]]
    applied = stack.enter_context(resumed(cluster, client, (leader + 2) % 3)).do(zk.children("/prefix"))
    assert len(applied) >= len(replies) and applied == names[: len(applied)]


def test_a_cut_off_member_closes_an_idle_connection_with_a_long_session(cluster, stack):
    """Patroni can need 20 of its session's 30 seconds to stop."""
    member = cluster.members[cluster.leader()]
    client = stack.enter_context(cluster.session(cluster.leader(), timeout_ms=40_000))
    before = metric_total(member, "cairn_zookeeper_dropped_connections_total")
    cluster.relay.cut_off(member)
    assert client.until_closed() == []
    # The end of a silent client's session would not count.
    assert metric_total(member, "cairn_zookeeper_dropped_connections_total") > before


def test_a_member_without_a_quorum_closes_its_connections_and_has_no_read_only_mode(cluster, stack):
    client = stack.enter_context(cluster.session(0, timeout_ms=4000, last_byte=b"\1"))
    for member in cluster.members[1:]:
        member.kill()
    client.send(zk.create("/no-quorum"))
    assert client.until_closed() == []
    assert_takes_no_session(cluster.members[0], "this member has no leader")


def test_nodes_and_sessions_survive_kill_9_of_all_members(cluster, stack):
    client = stack.enter_context(cluster.session(0))
    acl = ((zk.READ | zk.CREATE, "ip", "127.0.0.1"),)
    client.do(zk.multi(zk.create("/kept", b"1", acl=acl), zk.create("/kept/", None, zk.EPHEMERAL_SEQUENTIAL)))
    reads = [zk.get("/kept"), zk.get_acl("/kept"), zk.children2("/kept"), zk.get("/kept/0000000000"), zk.ephemerals()]
    before = [client.do(read) for read in reads]
    with cluster.session(1, timeout_ms=2000) as abandoned:
        abandoned.do(zk.create("/abandoned", mode=zk.EPHEMERAL))
    for member in cluster.members:
        member.process.kill()
    for member in cluster.members:
        member.kill()
    cluster.start()
    back = stack.enter_context(resumed(cluster, client, 2))
    assert [back.do(read) for read in reads] == before
    created = back.call(zk.create("/kept/", mode=zk.SEQUENTIAL))
    assert created.value == "/kept/0000000001" and created.zxid > client.zxid
    wait_until(lambda: back.call(zk.exists("/abandoned")).code == zk.Code.NO_NODE, zk.PATIENCE, "the expiry")


def test_nodes_and_sessions_survive_a_compaction_and_reach_a_member_by_snapshot(server, stack):
    cluster = stack.enter_context(zk.ZooKeeperCluster(server, members=3, flags=["--snapshot-count=200"]))
    leader = cluster.leader()
    behind = 1 if leader == 2 else 2
    cluster.members[behind].kill()
    client = stack.enter_context(cluster.session(leader))
    client.do(zk.multi(zk.create("/kept", b"1"), zk.create("/kept/", None, zk.EPHEMERAL_SEQUENTIAL)))
    end = cluster.root.Maintenance.Status().raftIndex

    def has_cut_its_log():
        for _ in range(200):
            client.do(zk.set_data("/kept", b"2"))
        return metric_total(cluster.members[leader], "cairn_raft_first_index") > end

    wait_until(has_cut_its_log, zk.PATIENCE, "the leader to cut its log")
    cluster.root.KV.Compact(revision=client.zxid, physical=True)
    reads = [zk.get("/kept"), zk.children2("/kept"), zk.get("/kept/0000000000"), zk.ephemerals()]
    before = [client.do(read) for read in reads]
    cluster.members[behind].start()
    back = stack.enter_context(resumed(cluster, client, behind))
    assert [back.do(read) for read in reads] == before
    assert metric_total(cluster.members[behind], "cairn_snapshots_installed_total") >= 1
    back.call(zk.close_session())
    assert stack.enter_context(cluster.session(behind)).do(zk.children("/kept")) == []


def test_a_learner_takes_no_session_until_it_is_promoted(server, stack):
    cluster = stack.enter_context(Cluster(server, members=2, start=False))
    voter, learner = cluster.members
    zk.open_port(learner)
    voter.set_flags(initial_cluster=voter.flag("initial-cluster").partition(",")[0])
    learner.set_flags(initial_cluster_state="existing")
    voter.start()
    cluster.wait_until_ready()
    api, admin = cluster.api, stack.enter_context(cluster.connect(0))
    request = api.MemberAddRequest(peerURLs=[learner.flag("initial-advertise-peer-urls")], isLearner=True)
    added = admin.Cluster.MemberAdd(request, timeout=zk.PATIENCE).member.ID
    learner.start()
    cluster.wait_until_ready(members=[0])
    assert_takes_no_session(learner, "connect to a voter")
    promotion = api.MemberPromoteRequest(ID=added)
    wait_until(lambda: admin.Cluster.MemberPromote(promotion, timeout=zk.PATIENCE), zk.PATIENCE, "the promotion")
    with zk.connect(learner.zookeeper) as client:
        assert client.do(zk.create("/a")) == "/a"
