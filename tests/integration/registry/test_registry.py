"""The registry over gRPC on real members: what is registered on one is discovered on all, whoever dies."""

import contextlib
import http.client
import threading
import time

import grpc
import pytest

from harness import Api, Client, despite_elections, wait_until
from harness.prometheus import parse

pytestmark = pytest.mark.default_times

PROTO = "proto/cairn/v1/registry.proto"
PASSING, CRITICAL, DRAINING = 2, 4, 5  # InstanceState


@pytest.fixture(scope="session")
def registry():
    return Api(PROTO)


@contextlib.contextmanager
def connect(registry, cluster, member):
    with Client(registry, cluster.members[member].endpoint) as client:
        yield client.Registry


@contextlib.contextmanager
def connect_all(registry, cluster):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(connect(registry, cluster, i)) for i in range(len(cluster.members))]


def instance(registry, service, id, **fields):
    fields = {"address": "10.0.0.1", "ports": [registry.Port(number=8080)], **fields}
    return registry.Instance(service=service, id=id, **fields)


def register(registry, calls, *instances):
    request = registry.RegisterRequest(instances=instances)
    response = despite_elections(lambda: calls.Register(request, timeout=10))
    assert [result.error for result in response.results] == [""] * len(instances)
    return response


def discover(registry, calls, service, **options):
    request = registry.DiscoverRequest(service=service, **options)
    return despite_elections(lambda: calls.Discover(request, timeout=10))


def stale(registry, **options):
    return registry.ReadOptions(stale=True, **options)


def ids(response):
    return [found.id for found in response.instances]


def heartbeat(registry, calls, service, *names):
    beats = [
        registry.Heartbeat(instance=registry.InstanceId(service=service, id=name, generation=generation))
        for name, generation in names
    ]
    request = registry.HeartbeatRequest(heartbeats=beats)
    return list(despite_elections(lambda: calls.Heartbeat(request, timeout=10)).not_found)


class Watch:
    """One watch on a thread of its own, kept as the instances that a client knows.

    Responses without changes come as well: while a member has no leader, and soon after.
    """

    def __init__(self, registry, calls, service, **options):
        self.known = {}
        self.revision = 0
        self.responses = self.updates = self.full_states = self.resets = 0
        self.error = None
        self._within_full_state = False
        self._stream = calls.Watch(registry.WatchRequest(service=service, **options))
        self._thread = threading.Thread(target=self._read, daemon=True)
        self._thread.start()

    def _read(self):
        try:
            for response in self._stream:
                self._take(response)
        except grpc.RpcError as error:
            self.error = error.code()

    def _take(self, response):
        # Counted before they are known: who waits for the latter may look at the former.
        self.responses += 1
        self.updates += len(response.changes) > 0
        self.full_states += response.full_state_end
        self.resets += response.reset
        if response.full_state and not self._within_full_state:
            self.known.clear()
        self._within_full_state = response.full_state and not response.full_state_end
        for change in response.changes:
            if change.removed:
                self.known.pop(change.instance.id, None)
            else:
                self.known[change.instance.id] = change.instance
        self.revision = response.header.revision or self.revision

    def wait_for(self, expected, timeout=30):
        wait_until(lambda: sorted(self.known) == sorted(expected), timeout, f"a watch that knows {expected}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._stream.cancel()
        self._thread.join(10)


# --- Three members ---


def test_what_one_member_takes_all_discover(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members:
        batch = [
            instance(registry, "shop", f"s{i}", zone="a" if i % 2 else "b", tags=["t"], metadata={"n": str(i)})
            for i in range(10)
        ]
        response = register(registry, members[0], *batch)
        answers = [discover(registry, calls, "shop") for calls in members]
        for answer in answers:
            assert ids(answer) == sorted(f"s{i}" for i in range(10))
            assert answer.header.revision >= response.header.revision
            assert answer.header.cluster_id == answers[0].header.cluster_id
            assert list(answer.instances) == list(answers[0].instances)
        assert len({answer.header.member_id for answer in answers}) == 3
        selected = discover(
            registry, members[1], "shop", selector=registry.Selector(zone="a", metadata={"n": "3"}, only_healthy=True)
        )
        assert ids(selected) == ["s3"]
        limited = discover(registry, members[2], "shop", limit=4)
        assert len(limited.instances) == 4 and limited.more
        listed = members[1].ListServices(registry.ListServicesRequest(), timeout=10).services
        assert [(s.service, s.instances, s.healthy, list(s.tags)) for s in listed if s.service == "shop"] == [
            ("shop", 10, 10, ["t"])
        ]


def test_registration_heartbeat_and_removal_go_by_generation(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members:
        first = register(registry, members[0], instance(registry, "lives", "a", ttl_s=60)).results[0]
        second = register(registry, members[1], instance(registry, "lives", "a", ttl_s=60)).results[0]
        assert second.generation > first.generation
        names = [("a", first.generation), ("a", second.generation), ("a", 0), ("nobody", 0)]
        assert heartbeat(registry, members[2], "lives", *names) == [0, 3]
        removal = registry.DeregisterRequest(
            instances=[
                registry.InstanceId(service="lives", id="a", generation=first.generation),
                registry.InstanceId(service="lives", id="a"),
                registry.InstanceId(service="lives", id="a"),
            ]
        )
        assert list(members[2].Deregister(removal, timeout=10).not_found) == [0, 2]
        assert heartbeat(registry, members[0], "lives", ("a", 0)) == [0]
        assert not discover(registry, members[1], "lives").instances


def test_draining_stands_above_what_is_set_above_what_it_says(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members:
        register(registry, members[0], instance(registry, "states", "a"))
        name = registry.InstanceId(service="states", id="a")
        members[1].SetStatus(registry.SetStatusRequest(instance=name, state=CRITICAL, note="by hand"), timeout=10)
        shown = discover(registry, members[2], "states").instances[0]
        assert shown.state == CRITICAL and shown.note == "by hand"
        assert (
            members[2].Drain(registry.DrainRequest(instance=name), timeout=10).instance.state
            == DRAINING
        )
        healthy = registry.Selector(only_healthy=True)
        assert not discover(registry, members[0], "states", selector=healthy).instances
        register(registry, members[0], instance(registry, "states", "a"))
        assert discover(registry, members[1], "states").instances[0].state == CRITICAL
        members[1].SetStatus(registry.SetStatusRequest(instance=name), timeout=10)
        assert ids(discover(registry, members[2], "states", selector=healthy)) == ["a"]


def test_instance_without_heartbeats_turns_critical_then_is_removed(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members:
        with Watch(registry, members[2], "silent") as watch:
            register(
                registry,
                members[0],
                instance(registry, "silent", "gone", ttl_s=2, remove_after_s=8),  # time enough to see it
                instance(registry, "silent", "stays"),
            )
            watch.wait_for(["gone", "stays"])
            wait_until(lambda: watch.known["gone"].expired, 30, "the TTL to run out")
            assert watch.known["gone"].state == CRITICAL
            watch.wait_for(["stays"])
            assert ids(discover(registry, members[1], "silent")) == ["stays"]


def test_late_heartbeat_revives(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members:
        generation = register(
            registry, members[0], instance(registry, "late", "a", ttl_s=6, remove_after_s=600)
        ).results[0].generation
        wait_until(lambda: discover(registry, members[1], "late").instances[0].expired, 30, "the TTL to run out")
        assert heartbeat(registry, members[2], "late", ("a", generation)) == []
        shown = discover(registry, members[1], "late").instances[0]
        assert not shown.expired and shown.state == PASSING


def test_a_ttl_that_runs_out_again_and_again_fails_at_once_and_returns_late(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members:
        register(registry, members[0], instance(registry, "flaps", "a", ttl_s=2, remove_after_s=600))
        register(registry, members[0], instance(registry, "flaps", "sibling", address="10.0.0.2"))

        def expired():
            shown = discover(registry, members[1], "flaps").instances[0]
            return shown if shown.expired else None

        assert wait_until(expired, 30, "the TTL to run out").state == CRITICAL
        for state in (PASSING, PASSING, CRITICAL):  # the third return is the sixth change
            assert heartbeat(registry, members[2], "flaps", ("a", 0)) == []
            assert discover(registry, members[1], "flaps").instances[0].state == state
            assert wait_until(expired, 30, "the TTL to run out once more").state == CRITICAL


def test_bad_input_is_refused_with_what_to_do(shared_cluster, registry):
    with connect(registry, shared_cluster, 1) as calls:
        results = calls.Register(
            registry.RegisterRequest(
                instances=[
                    instance(registry, "a\tb", "x"),
                    instance(registry, "fine", "x", address=""),
                    instance(registry, "fine", "y"),
                ]
            ),
            timeout=10,
        ).results
        assert [result.code for result in results] == [3, 3, 0]
        assert results[0].error == 'service name "a\\tb" has a control character at 1: leave it out'
        for call, request in [
            (calls.Register, registry.RegisterRequest()),
            (calls.Discover, registry.DiscoverRequest()),
            (calls.Discover, registry.DiscoverRequest(service="x\ny")),
            (calls.Deregister, registry.DeregisterRequest(instances=[registry.InstanceId(service="s")])),
            (calls.ListServices, registry.ListServicesRequest(namespace="-")),
            (calls.Subscribers, registry.SubscribersRequest(limit=10001)),
        ]:
            with pytest.raises(grpc.RpcError) as failed:
                call(request, timeout=10)
            assert failed.value.code() == grpc.StatusCode.INVALID_ARGUMENT and failed.value.details()
        with pytest.raises(grpc.RpcError) as failed:
            next(calls.Watch(registry.WatchRequest(service="x\ny"), timeout=10))
        assert failed.value.code() == grpc.StatusCode.INVALID_ARGUMENT


def test_writes_of_etcds_keys_wake_no_watch(shared_cluster, registry):
    api = shared_cluster.api
    with connect(registry, shared_cluster, 0) as calls, shared_cluster.connect(0) as etcd:
        register(registry, calls, instance(registry, "quiet", "a"))
        with Watch(registry, calls, "quiet") as watch:
            watch.wait_for(["a"])
            responses, updates = watch.responses, watch.updates

            def put(i):
                return etcd.KV.Put.future(api.PutRequest(key=b"k%d" % i, value=b"v"), timeout=30)

            for start in range(0, 10_000, 500):
                under_way = {i: put(i) for i in range(start, start + 500)}
                for i in range(start, start + 500):
                    despite_elections(lambda i=i, first=under_way: (first.pop(i, None) or put(i)).result())
            register(registry, calls, instance(registry, "quiet", "b"))
            watch.wait_for(["a", "b"])
            assert watch.updates == updates + 1
            assert watch.responses < responses + 15, "fewer than the twenty rounds of writes: elections alone"
        assert etcd.KV.Range(
            api.RangeRequest(key=b"\0", range_end=b"\0", count_only=True), timeout=10
        ).count == etcd.KV.Range(api.RangeRequest(key=b"k", range_end=b"l", count_only=True), timeout=10).count
        etcd.KV.DeleteRange(api.DeleteRangeRequest(key=b"\0", range_end=b"\0"), timeout=30)
        assert ids(discover(registry, calls, "quiet")) == ["a", "b"]


def test_subscribers_of_all_members_are_listed(shared_cluster, registry):
    with connect_all(registry, shared_cluster) as members, contextlib.ExitStack() as stack:
        register(registry, members[0], instance(registry, "watched", "a"))
        for number, calls in enumerate(members):
            watch = stack.enter_context(Watch(registry, calls, "watched", client_name=f"client-{number}"))
            watch.wait_for(["a"])

        def listed():
            response = members[1].Subscribers(registry.SubscribersRequest(service="watched"), timeout=10)
            return None if response.unanswered else response

        # One that stands still for a second is passed over, and named.
        response = wait_until(listed, 30, "an answer of every member")
        assert sorted(one.client_name for one in response.subscribers) == ["client-0", "client-1", "client-2"]
        assert len({one.member_id for one in response.subscribers}) == 3
        assert all(one.revision > 0 and one.peer_address.startswith("127.0.0.1:") for one in response.subscribers)


def test_series_are_in_metrics(shared_cluster, registry):
    with connect(registry, shared_cluster, 2) as calls:
        register(registry, calls, instance(registry, "counted", "a", ttl_s=60))
        heartbeat(registry, calls, "counted", ("a", 0))
        connection = http.client.HTTPConnection(shared_cluster.members[2].endpoint, timeout=10)
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
        connection.close()
    assert parse(text)
    lines = dict(line.rsplit(" ", 1) for line in text.splitlines() if line.startswith("cairn_registry_"))
    assert float(lines["cairn_registry_registrations_total"]) >= 1
    assert float(lines["cairn_registry_heartbeats_total"]) >= 1
    assert float(lines['cairn_registry_instances{state="passing"}']) >= 1
    assert float(lines["cairn_registry_ready"]) == 1


# --- Members that die ---


def test_nobody_is_expired_falsely_when_the_leader_is_killed(cluster, registry):
    """Heartbeats go on, through whoever answers; time without a leader does not count."""
    leader = cluster.leader()
    others = [i for i in range(3) if i != leader]
    names = [f"i{i}" for i in range(50)]
    with connect(registry, cluster, others[0]) as calls, connect(registry, cluster, others[1]) as watcher:
        register(registry, calls, *(instance(registry, "alive", name, ttl_s=6) for name in names))
        expired = []
        stop = threading.Event()

        def beat():
            while not stop.wait(0.3):
                with contextlib.suppress(grpc.RpcError):
                    assert heartbeat(registry, calls, "alive", *((name, 0) for name in names)) == []

        beating = threading.Thread(target=beat, daemon=True)
        beating.start()
        with Watch(registry, watcher, "alive") as watch:
            watch.wait_for(names)
            updates = watch.updates
            time_to_see = time.monotonic() + 14
            cluster.members[leader].kill()
            while time.monotonic() < time_to_see:
                expired += [name for name, known in list(watch.known.items()) if known.expired]
                assert beating.is_alive()
                time.sleep(0.05)  # allowed-sleep: looks at what must not happen for a while
            assert not expired and watch.updates == updates
        stop.set()
        beating.join(20)
        assert ids(discover(registry, calls, "alive")) == sorted(names)


def test_two_of_three_members_dead_stale_reads_go_on(cluster, registry):
    with connect(registry, cluster, 0) as calls:
        register(registry, calls, instance(registry, "shop", "a"), instance(registry, "shop", "b"))
        with connect(registry, cluster, 2) as last:
            fresh = discover(registry, last, "shop")
            assert ids(fresh) == ["a", "b"]
            cluster.members[0].kill()
            cluster.members[1].kill()

            def aged():
                answer = discover(registry, last, "shop", read=stale(registry))
                assert list(answer.instances) == list(fresh.instances)
                return answer.header.age_ms > 500

            wait_until(aged, 15, "an answer with its age")
            with pytest.raises(grpc.RpcError) as failed:
                discover(registry, last, "shop", read=stale(registry, max_age_ms=100))
            assert failed.value.code() == grpc.StatusCode.UNAVAILABLE
            assert "max_age_ms" in failed.value.details()
            listed = last.ListServices(registry.ListServicesRequest(read=stale(registry)), timeout=10)
            assert [service.service for service in listed.services] == ["shop"]
            with Watch(registry, last, "shop", after_revision=fresh.header.revision) as watch:
                wait_until(lambda: watch.responses, 10, "a watch that goes on without a quorum")
                assert not watch.resets and not watch.known
            unanswered = last.Subscribers(registry.SubscribersRequest(), timeout=10).unanswered
            assert len(unanswered) == 2 and all(one.reason for one in unanswered)
            with pytest.raises(grpc.RpcError) as failed:
                last.Discover(registry.DiscoverRequest(service="shop"), timeout=30)
            assert failed.value.code() == grpc.StatusCode.UNAVAILABLE


def test_watch_goes_on_by_revision_on_another_member(cluster, registry):
    leader = cluster.leader()
    first, second = [i for i in range(3) if i != leader]
    with connect(registry, cluster, first) as calls, connect(registry, cluster, second) as other:
        register(registry, other, instance(registry, "shop", "a"), instance(registry, "shop", "b"))
        with Watch(registry, calls, "shop") as watch:
            watch.wait_for(["a", "b"])
            cluster.members[first].kill()
            wait_until(lambda: watch.error is not None, 10, "the watch to end")
        other.Deregister(
            registry.DeregisterRequest(instances=[registry.InstanceId(service="shop", id="a")]), timeout=10
        )
        register(registry, other, instance(registry, "shop", "c"))
        with Watch(registry, other, "shop", after_revision=watch.revision) as resumed:
            resumed.wait_for(["c"])
            assert not resumed.full_states
        # A revision that the cluster has not come to is no reason for an error either.
        with Watch(registry, other, "shop", after_revision=watch.revision + 1_000_000) as ahead:
            ahead.wait_for(["b", "c"])
            assert ahead.resets == 1


def test_catalog_is_there_again_after_all_members_restart(cluster, registry):
    with connect(registry, cluster, 0) as calls:
        register(registry, calls, *(instance(registry, "kept", f"i{i:03}") for i in range(200)))
        before = discover(registry, calls, "kept")
    for member in cluster.members:
        member.kill()
    cluster.start()
    with connect_all(registry, cluster) as members:
        for calls in members:
            assert list(discover(registry, calls, "kept").instances) == list(before.instances)


def test_members_agree_at_each_revision(cluster, registry):
    """While many write: what two members show at one revision is the same."""
    seen = {}
    disagreements = []
    stop = threading.Event()
    lock = threading.Lock()

    def read(number):
        with connect(registry, cluster, number) as calls:
            while not stop.is_set():
                answer = discover(registry, calls, "busy", read=stale(registry))
                shown = [found.SerializeToString(deterministic=True) for found in answer.instances]
                with lock:
                    if seen.setdefault(answer.header.revision, shown) != shown:
                        disagreements.append(answer.header.revision)

    readers = [threading.Thread(target=read, args=(number,), daemon=True) for number in range(3)]
    for reader in readers:
        reader.start()
    with connect(registry, cluster, 1) as calls:
        for round_number in range(1000):
            if round_number >= 60 and len(seen) > 20:  # the readers may have come late
                break
            register(
                registry, calls, *(instance(registry, "busy", f"i{i}", version=str(round_number)) for i in range(5))
            )
            removed = registry.InstanceId(service="busy", id=f"i{round_number % 5}")
            request = registry.DeregisterRequest(instances=[removed])
            despite_elections(lambda request=request: calls.Deregister(request, timeout=10))
    assert all(reader.is_alive() for reader in readers)
    stop.set()
    for reader in readers:
        reader.join(20)
    assert len(seen) > 20 and not disagreements
