"""Members verify each other's certificates, join and catch up by TLS, and move from http to https."""

import random

import pytest
from harness import Cluster, despite_elections, wait_until
from harness.cluster import free_port
from harness.tls import LOOPBACK, PATIENCE, Authority, TlsCluster, pair_files, whole_log

pytestmark = pytest.mark.default_times

ALLOWED = "--peer-cert-allowed-cn=m0,m1,m2"


@pytest.fixture(scope="module")
def cluster(server, api):
    with TlsCluster(server, flags=[ALLOWED, "--snapshot-count=50"], api=api) as running:
        yield running


def put(cluster, member, key, value=b""):
    with cluster.connect(member) as client:
        despite_elections(lambda: client.KV.Put(cluster.api.PutRequest(key=key, value=value), timeout=PATIENCE))


def local_value(cluster, member, key):
    """Returns what the member's own state holds, or None."""
    request = cluster.api.RangeRequest(key=key, serializable=True)
    with cluster.connect(member) as client:
        found = client.KV.Range(request, timeout=PATIENCE, wait_for_ready=True).kvs
    return found[0].value if found else None


def member_list(cluster):
    with cluster.connect(0) as client:
        return despite_elections(lambda: client.Cluster.MemberList(cluster.api.MemberListRequest(), timeout=PATIENCE))


def change_members(cluster, call, done=None, **fields):
    request = getattr(cluster.api, f"{call}Request")(**fields)
    with cluster.connect(0) as client:
        despite_elections(lambda: getattr(client.Cluster, call)(request, timeout=PATIENCE), PATIENCE, done)


def wait_for_log(cluster, text, members=(0, 1)):
    logs = [cluster.members[index] for index in members]
    wait_until(lambda: any(text in whole_log(member) for member in logs), PATIENCE, f"the log line {text!r}")


WRONG_CERTIFICATES = {
    "host": (lambda cluster: cluster.peer_ca.issue("m2", ["elsewhere.example"]), "IP address mismatch"),
    "authority": (lambda cluster: cluster.ca.issue("m2", LOOPBACK), "unable to get local issuer certificate"),
    "name": (lambda cluster: cluster.peer_ca.issue("m9", LOOPBACK), "not among the allowed names"),
}


@pytest.mark.parametrize("wrong", WRONG_CERTIFICATES)
def test_a_member_with_a_wrong_certificate_is_refused(cluster, wrong):
    issue, reason = WRONG_CERTIFICATES[wrong]
    member, key = cluster.members[2], wrong.encode()
    cluster.lead_from(0)
    member.kill()
    put(cluster, 0, key, b"1")
    member.files.swap(pair_files("peer", issue(cluster)))
    member.start()
    try:
        wait_for_log(cluster, reason)
        if wrong == "host":
            wait_for_log(cluster, "does not name the host of any of its peer URLs")
        assert local_value(cluster, 2, key) is None
        assert cluster.metric(2, "etcd_server_has_leader") == 0
    finally:
        member.files.swap(pair_files("peer", member.peer_identity))
        member.kill()
        cluster.start()
    assert local_value(cluster, 2, key) == b"1"


def test_a_new_member_joins_and_gets_a_snapshot(cluster):
    large = random.Random(2).randbytes(1_000_000)
    cluster.lead_from(0)
    member = cluster.members[2]
    member.kill()
    old = next(one.ID for one in member_list(cluster).members if one.name == member.name)
    change_members(cluster, "MemberRemove", done="member not found", ID=old)
    with cluster.connect(0) as client:
        for number in range(300):
            request = cluster.api.PutRequest(key=b"joined/%d" % number, value=large if number < 3 else b"")
            despite_elections(lambda request=request: client.KV.Put(request, timeout=PATIENCE))
    cluster.wipe(member)
    url = cluster.give_new_identity(member)
    assert url.startswith("https://")
    change_members(cluster, "MemberAdd", done="Peer URLs already exists", peerURLs=[url])
    cluster.start()
    assert local_value(cluster, 2, b"joined/2") == large
    wait_for_log(cluster, "the state is that of the snapshot", members=[2])


@pytest.mark.parametrize("hosts, skip", [([], "false"), (["elsewhere.example"], "true")], ids=["no host", "skipped"])
def test_members_call_with_a_second_certificate_whose_host_is_not_checked(server, api, hosts, skip):
    with TlsCluster(server, members=2, api=api, start=False) as cluster:
        for member in cluster.members:
            calling = cluster.peer_ca.issue(member.name, hosts, usage="clientAuth")
            member.files.swap(pair_files("peer", cluster.peer_ca.issue(member.name, LOOPBACK, usage="serverAuth")))
            member.set_flags(
                peer_client_cert_file=calling.cert,
                peer_client_key_file=calling.key,
                peer_skip_client_san_verification=skip,
            )
        cluster.start()
        put(cluster, 0, b"a", b"1")
        wait_until(lambda: local_value(cluster, 1, b"a") == b"1", PATIENCE, "the value at the other member")


def test_a_plain_cluster_moves_to_https_and_keeps_its_ids(server, api):
    with Cluster(server, api=api) as cluster:
        authority = Authority(cluster.directory / "peer-ca")
        before = member_list(cluster)
        ids = {one.name: one.ID for one in before.members}
        urls = {member.name: f"https://127.0.0.1:{free_port()}" for member in cluster.members}

        def restart(index, **flags):
            assert cluster.members[index].terminate() == 0
            cluster.members[index].set_flags(**flags)
            cluster.start()
            put(cluster, index, b"restarted", b"%d" % index)

        for index, member in enumerate(cluster.members):
            own = authority.issue(member.name, LOOPBACK)
            both = f"{member.flag('listen-peer-urls')},{urls[member.name]}"
            files = {"peer_cert_file": own.cert, "peer_key_file": own.key, "peer_trusted_ca_file": authority.cert}
            restart(index, listen_peer_urls=both, **files)
        for name, url in urls.items():
            change_members(cluster, "MemberUpdate", ID=ids[name], peerURLs=[url])
        for index, member in enumerate(cluster.members):
            restart(index, listen_peer_urls=urls[member.name], initial_advertise_peer_urls=urls[member.name])

        after = member_list(cluster)
        assert after.header.cluster_id == before.header.cluster_id
        assert {one.ID: list(one.peerURLs) for one in after.members} == {ids[name]: [urls[name]] for name in ids}
        wait_until(lambda: local_value(cluster, 0, b"restarted") == b"2", PATIENCE, "the last value")
