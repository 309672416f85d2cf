"""etcd's Lock, Election and Auth services on real members."""

import contextlib
import itertools
import subprocess
import threading

import grpc
import pytest
from harness import Api, Client, despite_elections, wait_until

LOCK = Api("proto/etcd/lock.proto")
ELECTION = Api("proto/etcd/election.proto")
AUTH = Api("proto/etcd/auth.proto")
PATIENCE = 30
# An election would fail calls that these tests do not repeat.
FLAGS = ["--election-timeout=3000"]
NAMES = (b"name-%d" % number for number in itertools.count())


class User:
    """A client of one member, with a lease of its own."""

    def __init__(self, cluster, member, stack, name):
        self.api, self.name = cluster.api, name
        endpoint = cluster.endpoints[member]
        self.etcd = stack.enter_context(cluster.connect(member))
        self.locks = stack.enter_context(Client(LOCK, endpoint)).Lock
        self.elections = stack.enter_context(Client(ELECTION, endpoint)).Election
        grant = self.api.LeaseGrantRequest(TTL=600)
        self.lease = despite_elections(lambda: self.etcd.Lease.LeaseGrant(grant, timeout=PATIENCE)).ID
        self.key = b"%s/%x" % (name, self.lease)

    def queue(self):
        request = self.api.RangeRequest(key=self.name + b"/", range_end=self.name + b"0")
        kvs = self.etcd.KV.Range(request, timeout=PATIENCE).kvs
        return [kv.key for kv in sorted(kvs, key=lambda kv: kv.create_revision)]

    def queued(self, call):
        wait_until(lambda: self.key in self.queue(), PATIENCE, "the key of the call")
        return call

    def lock(self, **options):
        request = LOCK.LockRequest(name=self.name, lease=self.lease)
        return self.queued(self.locks.Lock.future(request, timeout=PATIENCE, **options))

    def unlock(self):
        self.locks.Unlock(LOCK.UnlockRequest(key=self.key), timeout=PATIENCE)

    def campaign(self, value):
        request = ELECTION.CampaignRequest(name=self.name, lease=self.lease, value=value)
        return self.queued(self.elections.Campaign.future(request, timeout=PATIENCE))

    def revoke(self):
        self.etcd.Lease.LeaseRevoke(self.api.LeaseRevokeRequest(ID=self.lease), timeout=PATIENCE)


@contextlib.contextmanager
def users_of(cluster):
    """Yields one user for each member. All of them use the same new name."""
    name = next(NAMES)
    with contextlib.ExitStack() as stack:
        yield [User(cluster, member, stack, name) for member in range(3)]


@pytest.fixture
def users(shared_cluster):
    with users_of(shared_cluster) as three:
        yield three


def error_of(method, request):
    error = method.future(request, timeout=PATIENCE).exception()
    return error.code(), error.details()


def test_callers_get_the_lock_in_their_order(users):
    first, second, third = (user.lock() for user in users)
    assert first.result().key == users[0].key
    assert not second.done()
    users[0].unlock()
    assert second.result().key == users[1].key
    assert second.result().header.revision > first.result().header.revision
    assert not third.done()
    users[1].revoke()
    assert third.result().key == users[2].key


def test_one_caller_at_a_time_holds_the_lock(users):
    holders, seen = [], []

    def work(user):
        for _ in range(30):
            user.locks.Lock(LOCK.LockRequest(name=user.name, lease=user.lease), timeout=PATIENCE)
            holders.append(user)
            seen.append((user.queue()[0] == user.key, len(holders)))
            holders.remove(user)
            user.unlock()

    threads = [threading.Thread(target=work, args=(user,)) for user in users]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert seen == [(True, 1)] * 90


def test_a_caller_that_gives_up_leaves_the_queue(users):
    _, second, third = (user.lock() for user in users)
    second.cancel()
    wait_until(lambda: users[0].queue() == [users[0].key, users[2].key], PATIENCE, "the key to go")
    assert not third.done()
    users[0].unlock()
    assert third.result().key == users[2].key


def test_a_waiter_learns_that_its_lease_has_ended(users):
    users[0].lock().result()
    waiting = users[1].lock()
    users[1].revoke()
    assert waiting.exception().details() == "mutex: session is expired"


def test_a_call_that_ends_late_does_not_remove_the_key_of_its_repetition(users):
    holder, waiter, other = users
    holder.lock().result()
    first = waiter.lock()
    repeated = other.locks.Lock.future(LOCK.LockRequest(name=waiter.name, lease=waiter.lease), timeout=PATIENCE)
    read = waiter.api.RangeRequest(key=waiter.key)
    wait_until(lambda: waiter.etcd.KV.Range(read, timeout=PATIENCE).kvs[0].version == 2, PATIENCE, "the second call")
    first.cancel()
    # This call follows the cancellation on the same connection, so its write follows the removal in the log.
    waiter.locks.Unlock(LOCK.UnlockRequest(key=holder.key), timeout=PATIENCE)
    assert repeated.result().key == waiter.key
    assert holder.queue() == [waiter.key]


def test_an_earlier_call_writes_the_shared_key_again_before_it_wins(users):
    holder, waiter, _ = users
    holder.lock().result()
    first = waiter.lock()
    # This write stands for a later call that may still remove the key.
    put = waiter.api.PutRequest(key=waiter.key, lease=waiter.lease)
    written = waiter.etcd.KV.Put(put, timeout=PATIENCE).header.revision
    holder.unlock()
    assert first.result().key == waiter.key
    assert waiter.etcd.KV.Range(waiter.api.RangeRequest(key=waiter.key), timeout=PATIENCE).kvs[0].mod_revision > written


def test_a_lock_without_a_lease_gets_one_and_an_unknown_lease_is_refused(users):
    user = users[0]
    key = user.locks.Lock(LOCK.LockRequest(name=user.name), timeout=PATIENCE).key
    lease = user.api.LeaseTimeToLiveRequest(ID=int(key.rpartition(b"/")[2], 16))
    assert user.etcd.Lease.LeaseTimeToLive(lease, timeout=PATIENCE).grantedTTL == 60
    for unknown in (5, -1):
        assert error_of(user.locks.Lock, LOCK.LockRequest(name=user.name, lease=unknown)) == (
            grpc.StatusCode.NOT_FOUND,
            "etcdserver: requested lease not found",
        )
    assert error_of(user.locks.Unlock, LOCK.UnlockRequest())[1] == "etcdserver: key is not provided"


def test_etcdctl_waits_for_a_lock_of_the_service(shared_cluster, users):
    holder = users[0]
    holder.lock().result()
    command = ["etcdctl", f"--endpoints={shared_cluster.endpoints[1]}", "lock", holder.name, "true"]
    with subprocess.Popen(command) as etcdctl:
        try:
            wait_until(lambda: len(holder.queue()) == 2, PATIENCE, "etcdctl to wait")
            assert etcdctl.poll() is None
            holder.unlock()
            assert etcdctl.wait(PATIENCE) == 0
        finally:
            etcdctl.kill()


def test_observers_see_each_leader_and_each_value(users):
    first, second, observer = users
    question = ELECTION.LeaderRequest(name=first.name)
    assert error_of(observer.elections.Leader, question) == (grpc.StatusCode.UNKNOWN, "election: no leader")
    observed = observer.elections.Observe(question, timeout=PATIENCE)
    leader = first.campaign(b"one").result().leader
    assert (leader.name, leader.key, leader.lease) == (first.name, first.key, first.lease)
    assert next(observed).kv.create_revision == leader.rev
    waiting = second.campaign(b"three")
    first.elections.Proclaim(ELECTION.ProclaimRequest(leader=leader, value=b"two"), timeout=PATIENCE)
    assert next(observed).kv.value == b"two"
    shown = observer.elections.Leader(question, timeout=PATIENCE).kv
    assert (shown.value, shown.lease) == (b"two", first.lease)

    first.elections.Resign(ELECTION.ResignRequest(leader=leader), timeout=PATIENCE)
    assert waiting.result().leader.key == second.key
    assert next(observed).kv.value == b"three"
    assert error_of(first.elections.Proclaim, ELECTION.ProclaimRequest(leader=leader))[1] == "election: not leader"
    assert error_of(first.elections.Resign, ELECTION.ResignRequest())[1] == '"leader" field must be provided'
    observed.cancel()


def test_a_candidate_without_its_lease_never_leads(users):
    users[0].campaign(b"one").result()
    waiting = users[1].campaign(b"two")
    users[1].revoke()
    assert waiting.exception().details() == "election: not leader"


def test_a_client_with_a_user_name_goes_on_without_authentication(shared_cluster):
    endpoint = shared_cluster.endpoints[0]
    with Client(AUTH, endpoint) as client:
        status = client.Auth.AuthStatus(AUTH.AuthStatusRequest(), timeout=PATIENCE)
        assert (status.enabled, status.authRevision) == (False, 1)
        assert error_of(client.Auth.Authenticate, AUTH.AuthenticateRequest(name="u", password="p")) == (
            grpc.StatusCode.FAILED_PRECONDITION,
            "etcdserver: authentication is not enabled",
        )
    subprocess.run(["etcdctl", f"--endpoints={endpoint}", "--user=u:p", "put", "a", "1"], check=True, timeout=PATIENCE)


@pytest.mark.default_times
def test_waiters_survive_the_loss_of_members(cluster):
    with users_of(cluster) as (holder, leaving, staying):
        holder.lock().result()
        left, stayed = leaving.lock(), staying.lock()
        observed = leaving.elections.Observe(ELECTION.LeaderRequest(name=holder.name), timeout=PATIENCE)
        assert next(observed).kv.key == holder.key
        assert cluster.members[1].terminate() == 0
        assert left.exception().code() == observed.exception().code() == grpc.StatusCode.UNAVAILABLE
        assert despite_elections(staying.queue) == [holder.key, staying.key]

        cluster.members[1].start()
        cluster.wait_until_ready()
        cluster.lead_from(0)
        cluster.members[0].kill()
        unlock = LOCK.UnlockRequest(key=holder.key)
        despite_elections(lambda: staying.locks.Unlock(unlock, timeout=PATIENCE))
        assert stayed.result().key == staying.key

        request = LOCK.LockRequest(name=holder.name, lease=holder.lease)
        cut_off = staying.locks.Lock.future(request, timeout=PATIENCE, metadata=[("hasleader", "true")])
        wait_until(lambda: holder.key in staying.queue(), PATIENCE, "the key of the call")
        cluster.members[1].kill()
        assert cut_off.exception().code() == grpc.StatusCode.UNAVAILABLE
        cluster.members[1].start()
        wait_until(lambda: staying.queue() == [staying.key], 60, "the key to go once there is a leader")
