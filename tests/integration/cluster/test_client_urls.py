"""A member that answers a member list or a health check has stored its client URLs. etcd runs the same cases."""

import json
import socket

import grpc
import pytest
from harness import Cluster, find_build_directory, wait_until
from harness.auth import PATIENCE_SECONDS, Caller, ask_http
from harness.cluster import free_port
from harness.logins import Cairn

pytestmark = pytest.mark.default_times


@pytest.fixture(params=["cairn", "etcd"])
def program(request, server):
    return server if request.param == "cairn" else find_build_directory() / "reference" / "etcd"


def url_of(member):
    return member.flag("advertise-client-urls")


def move_client_port(member):
    member.endpoint = f"127.0.0.1:{free_port()}"
    member.set_flags(listen_client_urls=f"http://{member.endpoint}", advertise_client_urls=f"http://{member.endpoint}")


def start_listening(member):
    member.start()
    address = ("127.0.0.1", int(member.endpoint.rpartition(":")[2]))
    wait_until(lambda: socket.create_connection(address).close() is None, PATIENCE_SECONDS, "the client port")


def first_list(caller, first, **fields):
    """Returns the client URLs in the first list that succeeds. Clients repeat the call after UNAVAILABLE."""
    call = first
    while (error := call.exception()) is not None:
        assert error.code() == grpc.StatusCode.UNAVAILABLE, error
        call = caller.Cluster.MemberList.future(**fields)
    return [url for member in call.result().members for url in member.clientURLs]


def check_first_answers(cluster):
    """Starts one member of three, asks it, and then starts the others."""
    first, *others = cluster.members
    start_listening(first)
    with Caller(first.endpoint) as caller:
        calls = {flag: caller.Cluster.MemberList.future(linearizable=flag) for flag in (False, True)}
        with pytest.raises((grpc.FutureTimeoutError, grpc.RpcError)):
            calls[False].result(timeout=1)
        for member in others:
            member.start()
        for flag, call in calls.items():
            assert url_of(first) in first_list(caller, call, linearizable=flag)


def test_a_first_start(program):
    with Cluster(program, start=False) as cluster:
        check_first_answers(cluster)


def test_a_changed_url(program):
    with Cluster(program) as cluster:
        for member in cluster.members:
            member.kill()
        move_client_port(cluster.members[0])
        check_first_answers(cluster)


def restore(cli, source, target):
    saved = source.directory / "saved.db"
    Cairn(cli, "--endpoints", source.endpoints[0], "--timeout=60s")("snapshot", "save", saved)
    for member in target.members:
        plan = [f"--{name}={member.flag(name)}" for name in ("data-dir", "name", "initial-cluster")]
        Cairn(cli)("snapshot", "restore", saved, *plan, "--restored-at=2027-01-01T12:00:00Z")


def test_a_restore(server, cli):
    with Cluster(server, members=1) as source, Cluster(server, start=False) as cluster:
        restore(cli, source, cluster)
        check_first_answers(cluster)


@pytest.mark.parametrize("probe", ["/health", "/readyz", "/v2/machines"])
def test_no_probe_passes_before_the_list_has_the_new_url(server, cli, probe):
    with Cluster(server) as cluster:
        member = cluster.members[0]
        member.kill()
        move_client_port(member)
        member.start()
        wait_until(lambda: ask_http(member.endpoint, "GET", probe)[0] == 200, PATIENCE_SECONDS, probe, every=0)
        # cairn's own list does not wait.
        with Caller(member.endpoint) as caller:
            assert [url_of(member)] in [each.client_urls for each in caller.Admin.ListMembers().members]


@pytest.mark.parametrize("stop", ["terminate", "kill"])
def test_a_member_that_has_stored_its_urls_lists_them_without_a_quorum(server, stop):
    with Cluster(server) as cluster:
        with Caller(cluster.endpoints[0]) as caller:
            for _ in range(3):  # A later write makes the member store how far its log is committed.
                caller.KV.Put(key=b"a")
        # Until the member has recorded its first catch-up, it would be new again after a restart.
        record = cluster.directory / "m0" / "OBSERVED"
        wait_until(lambda: record.read_text().split()[1] != "0", PATIENCE_SECONDS, "the record")
        for member in cluster.members:
            getattr(member, stop)()
        cluster.members[0].start()
        with Caller(cluster.endpoints[0]) as caller:
            check, serving = "/grpc.health.v1.Health/Check", b"\x08\x01"
            wait_until(lambda: next(caller.send(check, b"")) == serving, PATIENCE_SECONDS, "gRPC's health")
            listed = {url for member in caller.Cluster.MemberList().members for url in member.clientURLs}
        assert listed == set(map(url_of, cluster.members))
        assert len(json.loads(ask_http(cluster.endpoints[0], "GET", "/v2/members")[2])["members"]) == 3


def test_the_command_line_shows_a_restored_cluster_that_lacks_its_quorum(server, cli):
    with Cluster(server, members=1) as source, Cluster(server, start=False) as cluster:
        restore(cli, source, cluster)
        start_listening(cluster.members[0])
        listed = Cairn(cli, "--endpoints", cluster.endpoints[0]).json("member", "list")["members"]
        assert sorted(member["name"] for member in listed) == ["m0", "m1", "m2"]
