"""A change of members is refused and harms nothing, or it completes. Every running majority then takes writes."""

import subprocess

import pytest
from harness import Cluster, despite_elections, wait_until
from harness.cluster import Member, free_port
from harness.tls import LOOPBACK, Authority, TlsCluster, pair_files, whole_log

PATIENCE = 30


def cairn(cli, member, *arguments):
    command = [cli, "--endpoints", member.endpoint, "--timeout", f"{PATIENCE}s", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def write(cluster, index):
    with cluster.connect(index) as client:
        request = cluster.api.PutRequest(key=b"k")
        wait_until(lambda: client.KV.Put(request, timeout=2), PATIENCE, f"a write through m{index}")


def update(cluster, through, index, url):
    with cluster.connect(through) as client:
        listed = client.Cluster.MemberList(cluster.api.MemberListRequest(), timeout=PATIENCE).members
        [member] = [one for one in listed if one.name == cluster.members[index].name]
        request = cluster.api.MemberUpdateRequest(ID=member.ID, peerURLs=[url])
        despite_elections(lambda: client.Cluster.MemberUpdate(request, timeout=PATIENCE))


def new_url(cluster):
    """Returns a peer URL with another host, which no certificate names yet."""
    return f"{'https' if isinstance(cluster, TlsCluster) else 'http'}://127.0.0.2:{free_port()}"


def restart_at(cluster, index, url):
    member = cluster.members[index]
    member.kill()
    member.set_flags(listen_peer_urls=url, initial_advertise_peer_urls=url)
    if isinstance(cluster, TlsCluster):
        member.files.swap(pair_files("peer", cluster.peer_ca.issue(member.name, ["127.0.0.2"])))
    member.start()


@pytest.mark.parametrize("size, down, leads", [(2, None, 0), (2, None, 1), (4, 1, 0)])
def test_a_removal_that_needs_the_removed_members_vote_completes(server, cli, size, down, leads):
    with Cluster(server, members=size) as cluster:
        cluster.lead_from(leads)
        if down is not None:
            cluster.members[down].kill()
        removed = cairn(cli, cluster.members[0], "member", "remove", f"m{size - 1}", "--yes")
        assert removed.returncode == 0, removed.stderr
        write(cluster, 0)
        assert cluster.members[-1].process.wait(PATIENCE) == 3


def test_a_follower_confirms_its_own_removal(cluster, cli):
    cluster.lead_from(0)
    removed = cairn(cli, cluster.members[2], "member", "remove", "m2", "--yes")
    assert (removed.returncode, removed.stdout) == (0, "member m2 removed; 2 members are left\n"), removed.stderr


@pytest.mark.parametrize("kind", [Cluster, TlsCluster])
def test_a_member_that_missed_a_move_forms_a_majority_with_the_moved_one(server, api, kind):
    with kind(server, api=api) as cluster:
        cluster.lead_from(0)
        cluster.members[2].kill()
        url = new_url(cluster)
        update(cluster, 0, 1, url)
        restart_at(cluster, 1, url)
        write(cluster, 1)
        cluster.members[0].kill()
        cluster.members[2].start()
        write(cluster, 2)


@pytest.mark.parametrize("kind", [Cluster, TlsCluster])
def test_a_mistyped_address_can_be_corrected_also_after_a_restart(server, api, kind):
    with kind(server, members=2, api=api) as cluster:
        right = cluster.members[1].flag("initial-advertise-peer-urls")
        update(cluster, 0, 1, new_url(cluster))
        write(cluster, 1)
        for member in cluster.members:
            member.kill()
        cluster.start()
        update(cluster, 0, 1, right)
        write(cluster, 1)


def test_a_mistyped_address_can_be_corrected_during_a_move_to_tls(server):
    with Cluster(server, members=2, start=False) as cluster:
        authority, secure = Authority(cluster.directory / "peer-ca"), []
        for member in cluster.members:
            own, plain = authority.issue(member.name, LOOPBACK), member.flag("listen-peer-urls")
            secure.append(plain.replace("http:", "https:"))
            member.set_flags(peer_cert_file=own.cert, peer_key_file=own.key, peer_trusted_ca_file=authority.cert)
            member.set_flags(listen_peer_urls=f"{plain},{secure[-1]}")
        cluster.start()
        update(cluster, 1, 0, secure[0])
        update(cluster, 0, 1, f"https://127.0.0.1:{free_port()}")
        cluster.members[0].kill()
        cluster.start()
        wait_until(lambda: "another address than its listed one" in cluster.members[0].log(), PATIENCE, "the warning")
        update(cluster, 0, 1, secure[1])
        write(cluster, 1)


def test_a_cluster_with_a_leader_refuses_a_certificate_for_an_address_that_it_does_not_list(server, api):
    with TlsCluster(server, api=api) as cluster:
        cluster.lead_from(0)
        cluster.members[2].kill()
        write(cluster, 1)
        url = new_url(cluster)
        restart_at(cluster, 2, url)
        for other in cluster.members[:2]:
            wait_until(lambda other=other: "does not name the host" in whole_log(other), PATIENCE, "the refusal")
        assert cluster.metric(2, "etcd_server_has_leader") == 0
        update(cluster, 0, 2, url)
        write(cluster, 2)


def test_a_new_member_replays_the_leaders_former_address_and_catches_up(server, cli):
    with Cluster(server, members=1) as cluster:
        first = cluster.members[0]
        with cluster.connect(0) as client:
            for _ in range(30):
                client.KV.Put(cluster.api.PutRequest(key=b"k", value=bytes(300_000)), timeout=PATIENCE)
        moved, added = new_url(cluster), new_url(cluster)
        update(cluster, 0, 0, moved)
        restart_at(cluster, 0, moved)
        write(cluster, 0)
        assert cairn(cli, first, "member", "add", "m1", "--peer-urls", added).returncode == 0
        port = free_port()
        second = Member("m1", list(first.command), port, cluster.directory / "m1.log")
        second.set_flags(
            name="m1",
            data_dir=cluster.directory / "m1",
            listen_client_urls=f"http://127.0.0.1:{port}",
            advertise_client_urls=f"http://127.0.0.1:{port}",
            initial_cluster=f"m0={moved},m1={added}",
            initial_cluster_state="existing",
        )
        cluster.members.append(second)
        restart_at(cluster, 1, added)
        waited = cairn(cli, first, "member", "wait", "m1", "--wait-limit", f"{PATIENCE}s")
        assert waited.stdout == "m1 votes\n", waited.stderr


@pytest.mark.parametrize("size", [1, 2, 3])
def test_a_replacement_in_place_is_refused_if_the_quorum_needs_the_old_member(server, cli, size):
    with Cluster(server, members=size) as cluster:
        cluster.lead_from(0)
        first = cluster.members[0]
        if size == 3:
            cluster.members[2].kill()
            wait_until(lambda: "peer lost" in first.log(), PATIENCE, "the leader to notice")
        refused = cairn(cli, first, "member", "replace", "m0", "--yes")
        assert refused.returncode == 1
        assert "the other running voters are no majority" in refused.stderr and "--peer-urls" in refused.stderr
        own = first.flag("initial-advertise-peer-urls")
        alias = own.replace("127.0.0.1", "localhost")
        assert cairn(cli, first, "member", "replace", "m0", "--peer-urls", alias, "--yes").stderr == refused.stderr
        accepted = cairn(cli, first, "member", "replace", "m0", "--peer-urls", new_url(cluster), "--yes")
        assert "Keep m0 running until then." in accepted.stdout, accepted.stderr
        assert size > 1 or f"={own}," in accepted.stdout, "the new member has nobody to ask"


def test_no_put_is_refused_for_an_alarm_that_was_disarmed_before(cluster):
    api = cluster.api
    cluster.lead_from(0)
    with cluster.connect(0) as leader, cluster.connect(1) as one, cluster.connect(2) as other:
        member = leader.Maintenance.Status(api.StatusRequest(), timeout=PATIENCE).header.member_id
        for number in range(300):
            for action in api.AlarmRequest.ACTIVATE, api.AlarmRequest.DEACTIVATE:
                request = api.AlarmRequest(action=action, memberID=member, alarm=1)
                despite_elections(lambda request=request: leader.Maintenance.Alarm(request, timeout=PATIENCE))
            follower = (one, other)[number % 2]
            despite_elections(lambda follower=follower: follower.KV.Put(api.PutRequest(key=b"k"), timeout=PATIENCE))
