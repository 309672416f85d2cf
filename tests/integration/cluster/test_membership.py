"""Members come and go while a client writes: real processes, etcd's API."""

import contextlib
import pathlib
import re
import shutil
import subprocess
import threading

import grpc
import pytest
from harness import Cluster
from harness.cluster import Member, free_port
from harness.waiting import despite_elections, wait_until

FAILED, REMOVED = 1, 3  # exit codes


class Writer:
    """Puts one key after the other, through any member that answers, until it is told to stop."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.written = 0
        self.failed = 0
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def _run(self):
        clients = {}
        turn = 0
        while not self._over.is_set():
            member = self.cluster.members[turn % len(self.cluster.members)]
            turn += 1
            if not member.running:
                continue
            if member.name not in clients:
                clients[member.name] = self.cluster.connect(self.cluster.members.index(member))
            put = self.cluster.api.PutRequest(key=b"w%d" % self.written, value=b"v")
            try:
                clients[member.name].KV.Put(put, timeout=2)
                self.written += 1
            except grpc.RpcError:
                self.failed += 1
                self._over.wait(0.01)
        for client in clients.values():
            client.close()

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._over.set()
        self._thread.join()


def members(cluster, ask=0):
    with cluster.connect(ask) as client:
        return list(client.Cluster.MemberList(cluster.api.MemberListRequest(), timeout=5).members)


def describe(cluster, peer_port=None):
    """A member to be started with --initial-cluster-state=existing, and its peer URL."""
    index = len(cluster.members)
    client_port, own_peer_port = free_port(), peer_port or free_port()
    peer_url = f"http://127.0.0.1:{own_peer_port}"
    listed = ",".join(f"{m.name or 'x'}={url}" for m in members(cluster, running(cluster)) for url in m.peerURLs
                      if url != peer_url)
    name = f"m{index}"
    command = [
        cluster.program, f"--name={name}", f"--data-dir={cluster.directory}/{name}",
        f"--listen-client-urls=http://127.0.0.1:{client_port}",
        f"--advertise-client-urls=http://127.0.0.1:{client_port}",
        f"--listen-peer-urls={peer_url}", f"--initial-advertise-peer-urls={peer_url}",
        f"--initial-cluster={listed},{name}={peer_url}", "--initial-cluster-state=existing",
    ]
    return Member(name, command, client_port, cluster.directory / f"{name}.log"), peer_url


def running(cluster):
    return next(i for i, member in enumerate(cluster.members) if member.running)


def add(cluster, learner=False):
    member, peer_url = describe(cluster)
    with cluster.connect(running(cluster)) as client:

        def added():
            """Its id. One whose answer was lost may be in the list already."""
            there = [m.ID for m in members(cluster, running(cluster)) if peer_url in m.peerURLs]
            request = cluster.api.MemberAddRequest(peerURLs=[peer_url], isLearner=learner)
            return there[0] if there else client.Cluster.MemberAdd(request, timeout=10).member.ID

        member_id = despite_elections(added)
    cluster.members.append(member)
    member.start()
    return member_id


def remove(cluster, client, member_id):
    """The answer; None when it was lost."""
    request = cluster.api.MemberRemoveRequest(ID=member_id)
    return despite_elections(lambda: client.Cluster.MemberRemove(request, timeout=10), done="member not found")


def count(cluster, index, serializable=True):
    with cluster.connect(index) as client:
        request = cluster.api.RangeRequest(key=b"w", range_end=b"x", count_only=True, serializable=serializable)
        return client.KV.Range(request, timeout=5).count


class _Refusal(grpc.RpcError):
    def __init__(self, text):
        super().__init__(text)
        self.details = lambda: text


def test_a_change_whose_answer_was_lost_is_done_once_and_a_wrong_one_fails():
    refusals = ["etcdserver: request timed out", "etcdserver: member not found"]

    def call():
        raise _Refusal(refusals.pop(0))

    assert despite_elections(call, done="member not found") is None
    refusals = ["etcdserver: member not found"]
    with pytest.raises(_Refusal):
        despite_elections(call, done="member not found")


def test_one_member_grows_to_three_and_five_while_a_client_writes(server):
    with Cluster(server, members=1) as cluster, Writer(cluster) as writer:
        for size in (2, 3, 4, 5):
            add(cluster)
            cluster.wait_until_ready(members=[size - 1])
            assert len(members(cluster)) == size
        before = writer.written
        wait_until(lambda: writer.written > before + 50, 20, "the client goes on writing")
        # All five vote: any two may go.
        cluster.members[0].kill()
        cluster.members[4].kill()
        before = writer.written
        wait_until(lambda: writer.written > before + 50, 20, "three of five are a quorum")
        written = writer.written
        wait_until(lambda: count(cluster, 2, serializable=False) >= written, 30, "every write is there")


def test_a_removed_member_ends_and_says_why(cluster):
    leader = cluster.leader()
    gone = next(m.ID for m in members(cluster) if m.name == f"m{leader}")
    follower = (leader + 1) % 3
    with cluster.connect(follower) as client:
        left = remove(cluster, client, gone)
    assert left is None or gone not in [m.ID for m in left.members]
    removed = cluster.members[leader]
    assert removed.process.wait(30) == REMOVED
    assert "has been removed from the cluster" in removed.log()
    removed.start()
    assert removed.process.wait(30) == REMOVED, "its data directory is of no more use"
    with cluster.connect(follower) as client:
        despite_elections(lambda: client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=10))


def test_a_wiped_member_is_refused_until_it_is_replaced(cluster):
    wiped = next(i for i in range(3) if i != cluster.leader())
    member = cluster.members[wiped]
    peer_url = next(m.peerURLs[0] for m in members(cluster) if m.name == member.name)
    old = next(m.ID for m in members(cluster) if m.name == member.name)
    member.kill()
    shutil.rmtree(cluster.directory / member.name)
    member.start()
    wait_until(lambda: "another data directory" in member.log(), 30, "it is told why it is refused")
    with cluster.connect(wiped) as client, pytest.raises(grpc.RpcError):
        client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=1)
    assert member.process.wait(30) == FAILED
    assert "with --initial-cluster-state=existing" in member.log(), "the replacement would be refused like this one"
    shutil.rmtree(cluster.directory / member.name)
    # Out with the old identity, in with a new one: on the same machine.
    other = running(cluster)
    with cluster.connect(other) as client:
        remove(cluster, client, old)
        new = cluster.api.MemberAddRequest(peerURLs=[peer_url])
        despite_elections(lambda: client.Cluster.MemberAdd(new, timeout=10), done="Peer URLs already exists")
    member.command = [flag.replace("--initial-cluster-state=new", "--initial-cluster-state=existing")
                      for flag in member.command]
    member.start()
    cluster.wait_until_ready(members=[wiped])
    assert old not in [m.ID for m in members(cluster)]


def test_an_emptied_member_comes_back_by_the_command_that_it_prints(cluster, cli):
    emptied = next(i for i in range(3) if i != cluster.leader())
    member = cluster.members[emptied]
    old = next(m.ID for m in members(cluster) if m.name == member.name)
    member.kill()
    cluster.wipe(member)
    member.command = [flag.replace("--initial-cluster-state=new", "--initial-cluster-state=existing")
                      for flag in member.command]
    member.start()
    assert member.process.wait(30) == FAILED
    printed = re.search(r"cairn (member replace [0-9a-f]{16}), then start this one again", member.log())[1]
    others = ",".join(other.endpoint for other in cluster.members if other is not member)

    def accepted():
        """Refused while too few of the others have just been heard. Of an earlier try the answer may have been lost."""
        done = subprocess.run([cli, "--endpoints", others, *printed.split(), "--yes"], capture_output=True, text=True, timeout=60)
        assert done.returncode == 0 or "Peer URLs already exists" in done.stderr, f"{done.stdout}{done.stderr}"
        return True

    wait_until(accepted, 60, "the command to be accepted")
    member.start()
    cluster.wait_until_ready(members=[emptied])
    other = running(cluster)
    wait_until(lambda: old not in [m.ID for m in members(cluster, other)], 60, "the old member has left")
    assert [m.name for m in members(cluster, other)].count(member.name) == 1


def test_a_first_member_that_lost_its_disk_does_not_go_on_as_a_cluster_of_its_own(server):
    with Cluster(server, members=1) as cluster:
        for size in (2, 3):
            add(cluster)
            cluster.wait_until_ready(members=[size - 1])
        first = cluster.members[0]
        with cluster.connect(0) as client:
            despite_elections(lambda: client.KV.Put(cluster.api.PutRequest(key=b"w1"), timeout=10))
        first.kill()
        cluster.wipe(first)
        first.start()
        assert first.process.wait(40) == FAILED
        assert "another data directory" in first.log() and "cairn member replace" in first.log()
        first.start()
        assert first.process.wait(40) == FAILED, "it serves nothing from that directory any more"
        assert "is not to be used any more" in first.log()
        wait_until(lambda: _count_or_none(cluster, 1, serializable=False) == 1, 30, "the others go on")


def test_a_member_that_was_not_added_ends_and_says_what_to_do(server):
    with Cluster(server, members=1) as cluster:
        stranger, _ = describe(cluster)
        cluster.members.append(stranger)
        stranger.start()
        assert stranger.process.wait(20) == 1
        assert "cairn member add" in stranger.log()
        assert not pathlib.Path(cluster.directory / stranger.name).exists()


def test_a_member_started_as_if_its_cluster_were_new_joins_with_the_right_flag(server):
    with Cluster(server, members=1) as cluster:
        member, peer_url = describe(cluster)
        cluster.members.append(member)
        with cluster.connect(0) as client:
            new = cluster.api.MemberAddRequest(peerURLs=[peer_url])
            despite_elections(lambda: client.Cluster.MemberAdd(new, timeout=10), done="Peer URLs already exists")
        right = member.command
        member.command = [flag for flag in right if flag != "--initial-cluster-state=existing"]
        member.start()
        wait_until(lambda: "is started with --initial-cluster-state=existing" in member.log(), 30, "it is told what is wrong")
        member.kill()
        member.command = right
        member.start()
        cluster.wait_until_ready(members=[1])
        assert len(members(cluster)) == 2


def test_who_is_to_join_waits_for_the_cluster_and_stops_in_order(server):
    with Cluster(server, members=1) as cluster:
        waiting, _ = describe(cluster)
        cluster.members[0].kill()
        cluster.members.append(waiting)
        waiting.start()
        wait_until(lambda: "cannot join the cluster yet" in waiting.log(), 30, "it says why it waits")
        assert waiting.terminate() == 0


def test_a_learner_serves_local_reads_and_watches_alone(server):
    with Cluster(server, members=1) as cluster:
        learner = add(cluster, learner=True)
        with cluster.connect(0) as client:
            client.KV.Put(cluster.api.PutRequest(key=b"w1", value=b"v"), timeout=5)
        wait_until(lambda: _count_or_none(cluster, 1) == 1, 20, "the learner has it")
        with cluster.connect(1) as client:
            for call in (lambda: client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=5),
                         lambda: client.KV.Range(cluster.api.RangeRequest(key=b"a"), timeout=5)):
                with pytest.raises(grpc.RpcError) as refused:
                    call()
                assert refused.value.details() == "etcdserver: rpc not supported for learner"
            requests = iter([cluster.api.WatchRequest(create_request=cluster.api.WatchCreateRequest(
                key=b"w1", start_revision=2))])
            hold = threading.Event()

            def feed():
                yield next(requests)
                hold.wait(30)

            with contextlib.closing(_Stream(client.Watch.Watch(feed(), timeout=20), hold)) as stream:
                assert next(stream.call).created
                assert next(stream.call).events[0].kv.value == b"v"
        with cluster.connect(0) as client:
            wait_until(lambda: _promoted(cluster, client, learner), 20, "the learner is promoted")
        cluster.wait_until_ready(members=[1])
        with cluster.connect(1) as client:
            despite_elections(lambda: client.KV.Put(cluster.api.PutRequest(key=b"a"), timeout=10))


class _Stream:
    def __init__(self, call, hold):
        self.call, self._hold = call, hold

    def close(self):
        self._hold.set()
        self.call.cancel()


def _count_or_none(cluster, index, serializable=True):
    try:
        return count(cluster, index, serializable)
    except grpc.RpcError:
        return None


def _promoted(cluster, client, learner):
    try:
        client.Cluster.MemberPromote(cluster.api.MemberPromoteRequest(ID=learner), timeout=5)
    except grpc.RpcError as error:
        assert error.details() == ("etcdserver: can only promote a learner member which is in sync with leader"), error
        return False
    return True
