"""Agents with one file on networks as people have them: DHCP, firewalls, IPv6, and slow multicast."""

import contextlib
import json
import socket
import struct
import threading

import pytest
from harness import wait_until
from harness.gossip import new_key
from harness.logins import own_settings
from harness.multicast import SECONDS, AgentOnMachine, MulticastNetwork, move, run_on
from harness.namespaces import SUBNET

GROUP = ("224.0.0.251", 5353)
HERE = f"{SUBNET}.254"
WEB = "services: [{service: web, address: ':80'}]\n"
FIREWALL = """add table inet wall; add chain inet wall input { type filter hook input priority 0; policy drop; };
add rule inet wall input iif lo accept; add rule inet wall input ct state established,related accept;
add rule inet wall input udp dport { 5353, 7380 } accept; add rule inet wall input tcp dport { 2379, 2380 } accept"""


@pytest.fixture
def network(own_network, server, cli, tmp_path):
    with own_settings(tmp_path), MulticastNetwork(server, cli, machines=3) as machines:
        machines.key = new_key(cli)
        yield machines
        for agent in machines.agents:
            print(agent.log())


def start(network, machine, text="mdns: {}\n", **gossip):
    """The file has no address of the machine."""
    agent = AgentOnMachine(network, machine, network.key, has_cluster=False)
    network.agents.append(agent)
    gossip["key-file"] = str(agent.key_file)
    agent.file.write_text(f"listen: 127.0.0.1:{agent.port}\ncluster: none\ngossip: {json.dumps(gossip)}\n{WEB}{text}")
    agent.start()
    return agent


def expect(agents, ids):
    def agree():
        assert [agent.ids("web") for agent in agents] == [sorted(ids)] * len(agents)
        return True

    wait_until(agree, SECONDS, f"the instances {ids}")


def add_second_network(machine, address):
    run_on(machine, "ip", "link", "add", "other0", "type", "veth", "peer", "name", "other1")
    run_on(machine, "ip", "address", "add", f"{address}/24", "dev", "other0")
    for name in "other0", "other1":
        run_on(machine, "ip", "link", "set", name, "up")


def test_agents_behind_firewalls_find_each_other_and_follow_new_addresses(network):
    first, second, third = network.members
    for machine in network.members:
        run_on(machine, "nft", FIREWALL)
    run_on(third, "ip", "address", "flush", "dev", "eth0")
    agents = [start(network, machine) for machine in network.members]
    agents[0].wait_for_log(f"gossiping address={first.address}:7380 interface=eth0")
    expect(agents[:2], [f"{first.address}:80", f"{second.address}:80"])
    assert "no interface is up" in agents[2].report()["problem"]
    assert not agents[2].report()["ready"]

    move(second, f"{SUBNET}.22")
    move(third, f"{SUBNET}.33")
    expect(agents, [f"{machine.address}:80" for machine in network.members])
    assert agents[0].members()[f"{SUBNET}.2:7380"] != "alive"
    assert f"gossiping at a new address address={SUBNET}.22:7380" in agents[1].log()


def test_members_behind_firewalls_found_a_cluster(network):
    for machine in network.members:
        run_on(machine, "nft", FIREWALL)
        network.install(machine).start()
    command = [network.cli, "--discovery-mdns", "prod", "--cacert", network.certs / "ca.crt", "health"]
    wait_until(lambda: run_on(network.members[0], *command).count("https://") == 3, SECONDS, "three healthy members")


def test_the_route_to_join_or_an_interface_decides_between_two_networks(network):
    first, second, third = network.members
    for machine in network.members:
        add_second_network(machine, "10.78.0.1")
        run_on(machine, "ip", "route", "add", "default", "via", "10.78.0.9")
    agents = [start(network, first, "", interface="eth0"), start(network, second, "", join=[first.address])]
    expect(agents, [f"{first.address}:80", f"{second.address}:80"])
    start(network, third, "").wait_for_log('address=10.78.0.1:7380 interface=other0 reason="it has the default route"')

    # During a gap in DHCP, the other network has no route to the pool.
    run_on(second, "ip", "route", "del", "default")
    run_on(second, "ip", "address", "flush", "dev", "eth0")
    wait_until(lambda: "has a route to" in agents[1].report()["problem"], SECONDS, "the gap")
    move(second, f"{SUBNET}.22")
    expect(agents, [f"{first.address}:80", f"{second.address}:80"])
    assert "10.78.0.1" not in agents[1].log()


def test_an_agent_stays_where_peers_have_answered_when_a_vpn_takes_the_default_route(network):
    first, second, _ = network.members
    agents = [start(network, first, ""), start(network, second, "", join=[first.address])]
    ids = [f"{first.address}:80", f"{second.address}:80"]
    expect(agents, ids)
    wait_until(lambda: agents[0].report()["ready"], SECONDS, "the first agent to be ready")
    add_second_network(first, "10.78.0.1")
    run_on(first, "ip", "route", "add", "default", "via", "10.78.0.9")
    assert agents[1].stop() == 0
    threading.Event().wait(2.5)  # allowed-sleep: the first agent is alone for one check of its address
    agents[1].start()
    expect(agents, ids)
    assert "new address" not in agents[0].log()


def test_an_ipv6_pool_forms_by_multicast_or_says_that_it_needs_ipv4(network):
    for number, machine in enumerate(network.members, 1):
        run_on(machine, "ip", "address", "add", f"fd00::{number}/64", "dev", "eth0", "nodad")
    run_on(network.members[2], "ip", "-4", "address", "flush", "dev", "eth0")
    agents = [start(network, machine, listen="[::]:7380") for machine in network.members]
    expect(agents[:2], ["fd00::1/80", "fd00::2/80"])
    agents[2].wait_for_log('no other agent answers reason="no interface is up with multicast and an IPv4 address')
    assert [agent.report()["alone"] for agent in agents] == [False, False, True]


@contextlib.contextmanager
def slow_answers(address):
    """Answers every third query for a pool with the agent at `address`, 600 ms late."""
    ended, timers = threading.Event(), []

    def record(name, kind, data):
        return name + struct.pack("!HHIH", kind, 1, 10, len(data)) + data

    def serve(own):
        host, instance = b"\4slow\5local\0", b"\4slow\x0d_cairn-gossip\4_udp\5local\0"
        records = record(b"\xc0\x0c", 12, instance) + record(instance, 33, struct.pack("!3H", 0, 0, 7380) + host)
        records += record(host, 1, socket.inet_aton(address))
        queries = 0
        while not ended.is_set():
            with contextlib.suppress(TimeoutError):
                query, source = own.recvfrom(9000)
                if query[2] & 0x80 or source[1] == GROUP[1] or (queries := queries + 1) % 3:
                    continue
                answer = query[:2] + struct.pack("!5H", 0x8400, 1, 3, 0, 0) + query[12:] + records
                timers.append(threading.Timer(0.6, own.sendto, [answer, source]))
                timers[-1].start()

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as own:
        own.bind(("", GROUP[1]))
        membership = socket.inet_aton(GROUP[0]) + socket.inet_aton(HERE)
        own.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        own.settimeout(0.1)
        thread = threading.Thread(target=serve, args=(own,))
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
            for timer in timers:
                timer.join()


def test_a_lonely_agent_says_so_and_takes_late_answers(network):
    first, second, _ = network.members
    agents = [start(network, first), start(network, second, "")]
    agents[0].wait_for_log('no other agent answers reason="nobody with this key answers by multicast')
    assert [agent.report()["alone"] for agent in agents] == [True, False], "the second one looks for nobody"
    with slow_answers(second.address):
        expect(agents, [f"{first.address}:80", f"{second.address}:80"])
    assert "problem" not in agents[0].report()
