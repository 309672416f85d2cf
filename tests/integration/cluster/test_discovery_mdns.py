"""Members, agents and the command line that find each other by multicast DNS."""

import contextlib
import json
import re
import signal
import socket
import struct
import threading

import pytest
import zeroconf
from harness import wait_until
from harness.gossip import new_key
from harness.logins import Cairn, as_root, own_settings, set_up
from harness.multicast import SECONDS, MulticastNetwork, move, run_on, wait_for_log
from harness.namespaces import SUBNET
from harness.tls import whole_log

HERE = f"{SUBNET}.254"
URLS = [f"https://m{number}-prod.local:2379" for number in (1, 2, 3)]


@pytest.fixture
def network(own_network, server, cli, tmp_path):
    with own_settings(tmp_path), MulticastNetwork(server, cli, machines=8) as machines:
        yield machines


def found(network):
    members = [network.install(machine) for machine in network.members[:3]]
    for member in members:
        member.start()
    wait_until_healthy(network)
    return members


def wait_until_healthy(network, members=3):
    wait_until(lambda: network.client()("health").count("https://") == members, SECONDS, "all members to be healthy")


def write_through(network, name, value):
    """The member needs a quorum for this."""
    machine = next(each for each in network.members if each.name == name)
    body = json.dumps({"key": "aw==", "value": value.encode().hex() * 2})
    host = f"{name}-prod.local:2379"
    run_on(machine, "curl", "-fsS", "-m", "3", "--noproxy", "*", "--cacert", network.certs / "ca.crt",
           "--resolve", f"{host}:127.0.0.1", "-d", body, f"https://{host}/v3/kv/put")  # fmt: skip
    return True


def expect(agents, source, ids):
    def agree():
        assert [agent.answer("web") for agent in agents] == [(source, ids)] * len(agents)
        return True

    wait_until(agree, SECONDS, f"{ids} from {source}")


def test_a_site_without_typed_addresses_survives_a_move_a_cut_and_an_outage(network, cli):
    members, cairn, key = found(network), network.client(), new_key(cli)
    assert sorted(url for each in cairn.json("member", "list")["members"] for url in each["client_urls"]) == URLS
    # Only m1 runs when the agents start. They must still learn of the others.
    for member in members[1:]:
        member.kill()
    agents = []
    for number, machine in enumerate(network.members[3:], 1):
        text = f"watch: [web]\nservices: [{{service: web, id: '{number}', address: '{machine.address}:80', ttl: 5m}}]"
        agents.append(network.add_agent(machine, key, text))
    for member in members[1:]:
        member.start()
    expect(agents, "registry", ["1", "2", "3", "4", "5"])
    wait_until(lambda: all(len(agent.members()) == 5 for agent in agents), SECONDS, "one pool")

    # No address that an agent or a member has seen remains.
    members[0].kill()
    move(members[1], f"{SUBNET}.102")
    move(members[2], f"{SUBNET}.103")
    wait_until(lambda: write_through(network, "m2", "a"), SECONDS, "a quorum at the new addresses")
    cairn("service", "drain", "web", "5", "--timeout", f"{SECONDS}s")
    expect(agents, "registry", ["1", "2", "3", "4"])
    members[0].start()
    wait_until_healthy(network)

    network.split([members[1]])
    wait_until(lambda: write_through(network, "m1", "b"), SECONDS, "a write of the majority")
    network.heal()
    wait_until(lambda: write_through(network, "m2", "c"), SECONDS, "the return of m2")

    for member in members:
        member.kill()
    expect(agents, "gossip", ["1", "2", "3", "4"])
    assert agents[0].stop(signal.SIGKILL) != 0
    agents[0].start()
    agents[3].stop(signal.SIGKILL)
    left = [agent for agent in agents if agent is not agents[3]]
    expect(left, "gossip", ["1", "2", "3"])
    assert sorted(agents[0].dig("+short", "web.service.cairn").split()) == [f"{SUBNET}.{last}" for last in (4, 5, 6)]
    assert "nobody answers for this name" in cairn("get", "k", code=1)

    agents[3].start()
    move(members[0], f"{SUBNET}.101")
    for member in members:
        member.start()
    expect(agents, "registry", ["1", "2", "3", "4"])


def partitions(items):
    if not items:
        yield []
        return
    for rest in partitions(items[1:]):
        yield [[items[0]], *rest]
        for i in range(len(rest)):
            yield [*rest[:i], [items[0], *rest[i]], *rest[i + 1 :]]


def test_spare_machines_never_found_a_second_cluster(network):
    machines = [network.install(machine) for machine in network.members[:6]]
    founders, spares = machines[:3], machines[3:]
    # A spare machine ends before it opens a socket. So only the partitions of the founders differ.
    for spare in spares:
        spare.start()
        assert spare.process.wait(SECONDS) == 2
        assert f"cairn member add {spare.name} --peer-urls https://{spare.name}-prod.local:2380" in spare.log()
    for groups in partitions(founders):
        if len(groups) == 1:
            continue
        for group in groups:
            outside = [each.address for each in founders if each not in group]
            for member in group:
                member.drop(outside, outside)
                member.log_path.write_text("")
        for member in founders:
            member.start()
        for member in founders:
            wait_for_log(member, "cannot look up")
        assert not any("leader" in whole_log(member) for member in founders)
        for member in founders:
            member.kill()
    network.heal()
    found(network)
    assert len({re.findall(r"cluster=(\w+)", whole_log(member))[-1] for member in founders}) == 1

    # A spare machine follows the advice in its log.
    network.client()("member", "add", "m4", "--peer-urls", "https://m4-prod.local:2380")
    spares[0].set_flags(initial_cluster_state="existing")
    spares[0].start()
    wait_until_healthy(network, members=4)


def test_a_stranger_who_answers_for_m2_never_votes(network, cli):
    m1, m2, m3, stranger = network.members[:4]
    move(m2, f"{SUBNET}.102")  # The stranger's address now sorts first.
    own_certs = network.directory / "stranger"
    Cairn(cli)("cert", "init", "--dir", own_certs)
    network.install(stranger, name="m2", certs=own_certs)
    # The real authority's certificate is no secret.
    both = (own_certs / "peer-ca.crt").read_text() + (network.certs / "peer-ca.crt").read_text()
    (own_certs / "peer-ca.crt").write_text(both)
    for machine in (stranger, network.install(m1), network.install(m3)):
        machine.start()
    for member in (m1, m3):
        wait_for_log(member, f"https://m2-prod.local:2380 at {stranger.address}: ")
    wait_for_log(stranger, "cannot reach peer")
    assert not any("leader" in whole_log(machine) for machine in (m1, m3, stranger))

    network.install(m2).start()
    wait_until_healthy(network)
    m1.kill()
    wait_until(lambda: write_through(network, "m3", "a"), SECONDS, "the votes of m2 and m3")
    m2.kill()
    assert "put at revision" not in network.client()("put", "k", "v", "--timeout", "3s", code=None)
    assert "peer connected" not in whole_log(stranger)


def test_a_login_goes_only_to_a_member_with_a_certificate(network):
    member = network.install(network.members[0])
    member.set_flags(discovery_names="m1")
    member.start()
    wait_until_healthy(network, members=1)
    set_up(network.client())
    assert "revision" in as_root(network.client())("put", "k", "v")
    assert "TLS" in as_root(network.client(tls=False))("get", "k", "--timeout", "2s", code=1)
    assert "no member of dev answers" in network.client(cluster="dev")("get", "k", code=1)

    member.terminate()
    member.set_flags(listen_client_urls="http://0.0.0.0:2379", cert_file=None, key_file=None)
    member.start()
    wait_until(lambda: whole_log(member).count("ready to serve") == 2, SECONDS, "m1 to serve http")
    assert "log in" in network.client(tls=False)("get", "k", code=1)
    assert "a login or a certificate needs TLS" in as_root(network.client(tls=False))("get", "k", code=1)


def test_zeroconf_sees_the_members_and_only_the_addresses_of_its_network(network):
    member = network.install(network.members[0])
    run_on(member, "ip", "link", "add", "other0", "type", "veth", "peer", "name", "other1")
    run_on(member, "ip", "address", "add", "10.78.0.1/24", "dev", "other0")
    for name in ("other0", "other1"):
        run_on(member, "ip", "link", "set", name, "up")
    member.start()
    wait_for_log(member, "announcing by multicast interface=other0")
    with contextlib.closing(zeroconf.Zeroconf(interfaces=[HERE])) as stack:
        info = wait_until(
            lambda: stack.get_service_info("_cairn._tcp.local.", "m1-prod._cairn._tcp.local."), SECONDS, "m1"
        )
    assert (info.server, info.port, info.parsed_addresses()) == ("m1-prod.local.", 2379, [member.address])
    assert info.properties[b"scheme"] == b"https"


@contextlib.contextmanager
def forged_answers(addresses):
    """Answers every query for an address with garbage, and then with `addresses`. Yields the queries."""
    queries, ended = [], threading.Event()

    def serve(own):
        while not ended.is_set():
            with contextlib.suppress(TimeoutError):
                query, source = own.recvfrom(9000)
                if query[2] & 0x80:
                    continue
                queries.append(query)
                records = [
                    b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 10, 4) + socket.inet_aton(each) for each in addresses
                ]
                answer = query[:2] + struct.pack("!5H", 0x8400, 1, len(records), 0, 0) + query[12:] + b"".join(records)
                for packet in (answer[:-3], answer[:12] + b"\xc0\x0c" * 20, answer):
                    own.sendto(packet, source)

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as own:
        own.bind(("", 5353))
        own.setsockopt(
            socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("224.0.0.251") + socket.inet_aton(HERE)
        )
        own.settimeout(0.1)
        thread = threading.Thread(target=serve, args=(own,))
        thread.start()
        try:
            yield queries
        finally:
            ended.set()
            thread.join()


def test_answers_cannot_direct_a_member_to_loopback_or_another_network(network):
    member = network.install(network.members[0])
    with forged_answers(["127.0.0.1", "10.78.0.9"]) as queries:
        member.start()
        wait_for_log(member, "cannot look up m2-prod.local")
        assert any(b"m2-prod" in query for query in queries)
    member.kill()
    with forged_answers([HERE]):
        member.start()
        wait_for_log(member, "https://m2-prod.local:2380: Connection refused")


def test_agents_with_one_key_form_one_pool_without_join(network, cli):
    key, other_key = new_key(cli), new_key(cli)
    network.split(network.members[:2])
    agents = [network.add_agent(machine, key, has_cluster=False) for machine in network.members[:4]]
    other = network.add_agent(network.members[4], other_key, has_cluster=False)
    wait_until(lambda: [len(agent.members()) for agent in agents] == [2] * 4, SECONDS, "a pool on each side")
    network.heal()
    wait_until(lambda: [len(agent.members()) for agent in agents] == [4] * 4, SECONDS, "one pool")
    wait_until(lambda: all(agent.report()["ready"] for agent in network.agents), SECONDS, "all agents to be ready")
    assert list(other.members()) == [other.address]
    assert [agent.report()["unreadable_datagrams"] for agent in network.agents] == [0] * 5


def test_a_member_without_the_flag_sends_no_multicast(network):
    member = network.install(network.members[0])
    member.set_flags(discovery_mdns=None, discovery_names=None, advertise_client_urls="https://m1-prod.local:2379")
    member.start()
    wait_for_log(member, "leader")
    assert ":5353" not in run_on(member, "ss", "-uan")
    assert "no member of prod answers" in network.client()("get", "k", code=1)
