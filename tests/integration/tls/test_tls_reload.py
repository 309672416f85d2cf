"""Certificates, authorities and revocation lists change while members serve."""

import concurrent.futures
import contextlib
import queue
import ssl
import threading

import grpc
import pytest
from harness import despite_elections, wait_until
from harness.tls import (
    HTTPS_PORTS,
    LOOPBACK,
    PATIENCE,
    Authority,
    TlsCluster,
    accepts,
    client_context,
    exchange,
    open_tls,
    pair_files,
    whole_log,
)

# No call may fail, so a busy machine must not cause an election.
FLAGS = ["--log-level=debug"]


@pytest.fixture
def cluster(server, api):
    with TlsCluster(server, flags=FLAGS, api=api) as running:
        yield running
        assert_no_key_shows(running)


@pytest.fixture
def alone(server, api):
    with TlsCluster(server, members=1, flags=FLAGS, api=api) as running:
        yield running
        assert_no_key_shows(running)


def assert_no_key_shows(cluster):
    shown = "".join(whole_log(member) + cluster.metrics_text(i) for i, member in enumerate(cluster.members))
    lines = [line for path in cluster.directory.glob("*ca/*.key") for line in path.read_text().splitlines()]
    assert lines and not [line for line in lines if len(line) > 20 and line in shown]


def served(cluster, index, port="client"):
    """Returns the certificate that the port shows to a new connection."""
    member = cluster.members[index]
    context = client_context(cluster.trusted, member.peer_identity if port == "peer" else cluster.root)
    if port == "peer":
        context.load_verify_locations(member.files["peer-ca.crt"])
    with open_tls(member.ports[port], context) as connection:
        return connection.getpeercert(binary_form=True)


def wait_for_certificate(cluster, index, identity, port="client"):
    wait_until(lambda: served(cluster, index, port) == identity.der, PATIENCE, f"the certificate of port {port}")


def wait_for_verdict(port, trusted, identity, accepted):
    wait_until(lambda: accepts(port, trusted, identity) == accepted, PATIENCE, f"the verdict on {identity.cert.name}")


class Load:
    """Puts through every member without a pause, on one lasting gRPC connection and on new HTTP connections."""

    def __init__(self, cluster, identity):
        self._cluster, self._identity = cluster, identity
        self._stop = threading.Event()
        self._calls = [0] * len(cluster.members)
        self._pool = concurrent.futures.ThreadPoolExecutor(len(self._calls))
        self._threads = [self._pool.submit(self._call, index) for index in range(len(self._calls))]

    def _call(self, index):
        with self._cluster.connect(index, self._identity) as client:
            while not self._stop.is_set():
                client.KV.Put(self._cluster.api.PutRequest(key=b"load"), timeout=PATIENCE)
                if self._calls[index] % 10 == 0:
                    assert self._cluster.ask(index, "PUT", "/kv/load", identity=self._identity)[0] in (200, 201)
                self._calls[index] += 1

    def advance(self):
        """Returns when each member has served further calls of both kinds. Raises the error of a failed call."""
        goals = [calls + 20 for calls in self._calls]
        for index, thread in enumerate(self._threads):
            wait_until(lambda i=index, t=thread: t.done() or self._calls[i] >= goals[i], PATIENCE, "further calls")
            if thread.done():
                thread.result()

    def close(self):
        self._stop.set()
        self._pool.shutdown()
        for thread in self._threads:
            thread.result()


def test_calls_succeed_while_certificates_and_authorities_are_replaced(cluster):
    old, old_peers = cluster.ca, cluster.peer_ca
    new, new_peers = Authority(cluster.directory / "new-ca"), Authority(cluster.directory / "new-peer-ca")
    old_root, new_root = cluster.root, new.issue("root")
    cluster.trusted = cluster.directory / "both.crt"
    cluster.trusted.write_bytes(old.cert.read_bytes() + new.cert.read_bytes())
    both_peers = old_peers.cert.read_bytes() + new_peers.cert.read_bytes()
    new_member, terms = new_peers.issue("m0", LOOPBACK), cluster.terms()

    with contextlib.closing(Load(cluster, old_root)) as load:
        load.advance()
        for index, member in enumerate(cluster.members):
            cluster.install(index, {"ca.crt": cluster.trusted.read_bytes(), "peer-ca.crt": both_peers})
            wait_for_verdict(member.ports["client"], cluster.trusted, new_root, True)
            wait_for_verdict(member.ports["peer"], old_peers.cert, new_member, True)
        load.advance()
        for index, member in enumerate(cluster.members):
            server, peer = new.issue(member.name, LOOPBACK), new_peers.issue(member.name, LOOPBACK)
            cluster.install(index, pair_files("server", server) | pair_files("peer", peer))
            for port in HTTPS_PORTS:
                wait_for_certificate(cluster, index, server, port)
            wait_for_certificate(cluster, index, peer, "peer")
        load.advance()

    cluster.root = new_root
    with contextlib.closing(Load(cluster, new_root)) as load:
        load.advance()
        for index, member in enumerate(cluster.members):
            cluster.install(index, {"ca.crt": new.cert.read_bytes(), "ca.crl": new.crl()})
            wait_for_verdict(member.ports["client"], cluster.trusted, old_root, False)
            load.advance()
    assert cluster.terms() == terms

    # The members' open connections still rest on the old certificates, so the last step closes them. A follower
    # that loses its connection to the leader starts an election, and calls under way can fail with "leader changed".
    for index, member in enumerate(cluster.members):
        cluster.install(index, {"peer-ca.crt": new_peers.cert.read_bytes(), "peer-ca.crl": new_peers.crl()})
        wait_for_verdict(member.ports["peer"], new_peers.cert, member.peer_identity, False)
    cluster.wait_until_ready()


def test_a_member_finds_new_files_without_a_signal(alone):
    member = alone.members[0]
    server, peer = alone.ca.issue("m0", LOOPBACK), alone.peer_ca.issue("m0", LOOPBACK)
    member.files.swap(pair_files("server", server))
    wait_for_certificate(alone, 0, server)
    for name, content in pair_files("peer", peer).items():
        member.files[name].write_bytes(content)  # The link and the inode stay.
    wait_for_certificate(alone, 0, peer, "peer")


def test_broken_files_leave_the_old_ones_in_force_and_show_in_metrics(alone):
    member = alone.members[0]
    good = {name: member.files[name].read_bytes() for name in ("server.crt", "server.key", "ca.crt", "ca.crl")}
    broken = {
        "is not the key of": {"server.key": alone.root.key.read_bytes()},
        "expired on": pair_files("server", alone.ca.issue("m0", LOOPBACK, expired=True)),
        "server.crt": {"server.crt": good["server.key"]},
        "server.key": {"server.key": good["server.key"][:100]},
        "ca.crt": {"ca.crt": b""},
        "ca.crl": {"ca.crl": good["ca.crl"][:-10]},
    }

    def wait_for_gauge(value):
        wait_until(lambda: alone.metric(0, "cairn_tls_reload_failed", port="client") == value, PATIENCE, "the gauge")

    def last_error():
        return [line for line in whole_log(member).splitlines() if "the old ones stay in force" in line][-1]

    for reason, files in broken.items():
        alone.install(0, files)
        wait_for_gauge(1)
        wait_until(lambda reason=reason: reason in last_error(), PATIENCE, f"an error with {reason!r}")
        assert served(alone, 0) == member.server_identity.der
        assert alone.ask(0, "GET", "/health")[0] == 200
        assert not accepts(member.ports["client"], alone.trusted, None)
        assert alone.metric(0, "cairn_tls_reload_failed", port="peer") == 0
        alone.install(0, good)
        wait_for_gauge(0)


@pytest.mark.parametrize("form", ["PEM", "DER"])
def test_a_revoked_client_loses_its_connections_and_every_port(alone, form):
    api, member, thief, requests = alone.api, alone.members[0], alone.ca.issue("root"), queue.SimpleQueue()
    with contextlib.ExitStack() as stack:
        stack.callback(requests.put, None)
        client = stack.enter_context(alone.connect(0, thief))
        requests.put(api.WatchRequest(create_request={"key": b"a"}))
        watch = client.Watch.Watch(iter(requests.get, None), timeout=PATIENCE)
        assert next(watch).created
        stolen = [stack.enter_context(alone.https(0, port, thief)) for port in HTTPS_PORTS]
        honest = stack.enter_context(alone.https(0))
        for connection in (honest, *stolen):
            exchange(connection, "GET", "/health")
        events = stack.enter_context(alone.https(0, identity=thief))
        events.request("GET", "/kv/a?watch")
        stream = stack.enter_context(events.getresponse())

        alone.ca.revoke(thief)
        # The list of another authority comes first, because a file may hold several.
        alone.install(0, {"ca.crl": alone.peer_ca.crl(form) + alone.ca.crl(form)})
        with pytest.raises(grpc.RpcError) as ended:
            next(watch)
        assert ended.value.code() == grpc.StatusCode.UNAVAILABLE
        assert alone.metric(0, "cairn_tls_revoked_connections_total", port="client") == len(stolen) + 2
        assert exchange(honest, "PUT", "/kv/a", "secret")[0] == 201
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            assert not any(b"secret" in line for line in stream)
        for connection in stolen:
            with pytest.raises((ssl.SSLError, ConnectionError)):
                exchange(connection, "GET", "/health")

    for port in HTTPS_PORTS:
        assert accepts(member.ports[port], alone.trusted, alone.root), port
        assert not accepts(member.ports[port], alone.trusted, thief), port
        with pytest.raises((ssl.SSLError, ConnectionError)):
            alone.ask(0, "GET", "/health", port=port, identity=thief)
    with alone.connect(0, thief) as client, pytest.raises(grpc.RpcError) as refused:
        client.KV.Range(api.RangeRequest(key=b"a"), timeout=PATIENCE)
    assert refused.value.code() == grpc.StatusCode.UNAVAILABLE
    wait_until(lambda: "certificate revoked" in whole_log(member), PATIENCE, "the reason in the log")


def test_an_outdated_list_still_revokes_an_intermediate_authority(alone):
    member, team = alone.members[0], Authority(alone.directory / "team-ca", parent=alone.ca)
    worker = team.issue("worker")
    assert accepts(member.ports["client"], alone.trusted, worker)
    alone.ca.revoke(team.identity)
    alone.install(0, {"ca.crl": alone.ca.crl(outdated=True)})
    wait_for_verdict(member.ports["client"], alone.trusted, worker, False)
    assert accepts(member.ports["client"], alone.trusted, alone.root)
    wait_until(lambda: "past its next update" in whole_log(member), PATIENCE, "the warning")


def test_a_revoked_member_is_cut_off_until_it_has_a_new_certificate(cluster):
    api, leader = cluster.api, cluster.leader()
    victim = (leader + 1) % 3
    others = [index for index in range(3) if index != victim]
    revoked = cluster.members[victim].peer_identity
    cluster.peer_ca.revoke(revoked)
    for index in others:
        cluster.install(index, {"peer-ca.crl": cluster.peer_ca.crl()})

    def count(index, name):
        return cluster.metric(index, f"cairn_tls_{name}_total", port="peer")

    def has_value():
        with cluster.connect(victim) as client:
            return client.KV.Range(api.RangeRequest(key=b"later", serializable=True), timeout=PATIENCE).count == 1

    wait_until(lambda: all(count(index, "revoked_connections") for index in others), PATIENCE, "closed connections")
    with cluster.connect(leader) as client:
        despite_elections(lambda: client.KV.Put(api.PutRequest(key=b"later"), timeout=PATIENCE))
    failures = count(leader, "handshake_failures")
    wait_until(lambda: count(leader, "handshake_failures") >= failures + 2, PATIENCE, "refused attempts")
    assert not has_value()

    cluster.install(victim, pair_files("peer", cluster.peer_ca.issue("renewed", LOOPBACK)))
    wait_until(has_value, PATIENCE, "the member's return")
