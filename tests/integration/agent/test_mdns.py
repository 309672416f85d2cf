"""Standard tools see an agent's instances by multicast DNS. The network has two machines and no multicast route."""

import contextlib
import os
import random
import shutil
import socket
import subprocess
import threading

import pytest
import zeroconf
from harness import wait_until
from harness.agent import SECONDS
from harness.logins import client_of
from harness.namespaces import BRIDGE, SUBNET, NamespacedCluster

HERE = f"{SUBNET}.254"
GROUP = ("224.0.0.251", 5353)
WEB = "_web._tcp.local."
QUERY = b"\0\7\0\0\0\1\0\0\0\0\0\0\4_web\4_tcp\5local\0\0\x0c\0\1"
SERVICE = "{service: web, id: a, address: 10.0.0.7:80, zone: z1, version: v2, tags: [x, y], metadata: {pin: secret}}"


@pytest.fixture
def network(own_network, server):
    """Its member does not run yet."""
    with NamespacedCluster(server, members=1, start=False) as cluster:
        yield cluster


def over_there(network, *command):
    return ["nsenter", f"--net={network.members[0].namespace}", *map(str, command)]


def start_over_there(network, pool, text, endpoints=None):
    agent = pool.add(text, start=False, endpoints=endpoints)
    agent.prefix = over_there(network)
    agent.start()
    return agent


@contextlib.contextmanager
def browsing():
    """Yields a function that returns what python-zeroconf knows of `web`, by port."""
    names, lock = set(), threading.Lock()

    def note(name, state_change, **_):
        with lock:
            (names.discard if state_change is zeroconf.ServiceStateChange.Removed else names.add)(name)

    def services():
        with lock:
            known = list(names)
        return {info.port: info for info in (stack.get_service_info(WEB, name) for name in known) if info}

    with contextlib.closing(zeroconf.Zeroconf(interfaces=[HERE])) as stack:
        zeroconf.ServiceBrowser(stack, WEB, handlers=[note])
        yield services


def asker():
    own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    own.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, socket.inet_aton(HERE))
    own.settimeout(0.2)
    return own


def ask(own):
    own.sendto(QUERY, GROUP)
    return own.recv(9000)


def test_zeroconf_sees_healthy_instances_and_their_goodbyes(network, pool, cli):
    network.start()
    others = "{service: web, id: b, address: 10.0.0.8:81}, {service: my_web, address: 10.0.0.9:80}"
    text = f"mdns: {{interface: eth0}}\nservices: [{SERVICE}, {others}]"
    agent = start_over_there(network, pool, text, network.endpoints)
    agent.wait_for_log("not announced by multicast service=my_web")
    with browsing() as services:
        wait_until(lambda: services().keys() == {80, 81}, SECONDS, "both instances")
        assert services()[80].parsed_addresses() == ["10.0.0.7"]
        assert services()[80].properties == {b"zone": b"z1", b"version": b"v2", b"tags": b"x,y"}
        client_of(cli, network)("service", "drain", "web", "b")
        wait_until(lambda: services().keys() == {80}, SECONDS, "the goodbye of the drained instance")
        assert agent.stop() == 0
        wait_until(lambda: not services(), SECONDS, "the goodbye of the agent")
    assert agent.log().count("not announced") == 1


def test_announcements_follow_an_interface_that_gets_its_address_late(network, pool):
    subprocess.run(over_there(network, "ip", "address", "flush", "dev", "eth0"), check=True)
    agent = start_over_there(network, pool, f"mdns: {{}}\nservices: [{SERVICE}]")
    agent.wait_for_log("no interface is up with multicast")
    for address in f"{SUBNET}.50", f"{SUBNET}.60":
        subprocess.run(over_there(network, "ip", "address", "flush", "dev", "eth0"), check=True)
        subprocess.run(over_there(network, "ip", "address", "add", f"{address}/24", "dev", "eth0"), check=True)

        def answers_from(address=address):
            with asker() as own, contextlib.suppress(TimeoutError):
                own.sendto(QUERY, GROUP)
                return own.recvfrom(9000)[1] == (address, 5353)

        wait_until(answers_from, SECONDS, f"an answer from {address}")


def test_nothing_is_announced_unless_it_is_turned_on(network, pool):
    start_over_there(network, pool, f"services: [{SERVICE}]")
    sockets = subprocess.run(over_there(network, "ss", "-uan"), capture_output=True, text=True, check=True).stdout
    assert "127.0.0.1:" in sockets
    assert ":5353" not in sockets


def test_damaged_packets_change_nothing(network, pool):
    agent = start_over_there(network, pool, f"mdns: {{}}\nservices: [{SERVICE}]")
    chance = random.Random(1)
    with asker() as own, asker() as other:
        before = wait_until(lambda: ask(own), SECONDS, "an answer")
        for _ in range(3000):
            packet = bytearray(chance.choice([QUERY, before]))
            packet[chance.randrange(len(packet))] = chance.randrange(256)
            other.sendto(packet[: chance.randrange(2 * len(packet))], GROUP)
        assert wait_until(lambda: ask(own), SECONDS, "an answer") == before
    assert agent.stop() == 0


@pytest.mark.skipif(not shutil.which("avahi-browse"), reason="needs avahi-daemon, avahi-utils and dbus-daemon")
def test_avahi_on_the_same_machine_sees_instances_and_still_answers_dig(network, pool, tmp_path):
    settings = tmp_path / "avahi.conf"
    settings.write_text("[server]\nhost-name=here\nuse-ipv6=no\n[wide-area]\nenable-wide-area=no\n")
    bus = f"unix:path={tmp_path}/bus"
    avahi = f"mount -t tmpfs tmpfs /run && exec avahi-daemon --no-drop-root --no-chroot --no-rlimits -f {settings}"

    def output(*command):
        environment = os.environ | {"DBUS_SYSTEM_BUS_ADDRESS": bus}
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False).stdout

    def start(stack, *command):
        command = ["setpriv", "--pdeathsig", "KILL", "env", f"DBUS_SYSTEM_BUS_ADDRESS={bus}", *command]
        stack.callback(stack.enter_context(subprocess.Popen(command)).kill)

    with contextlib.ExitStack() as stack:
        start(stack, "dbus-daemon", "--session", f"--address={bus}")
        wait_until((tmp_path / "bus").exists, SECONDS, "D-Bus")
        start(stack, "unshare", "--mount", "sh", "-c", avahi)
        dig = over_there(network, "dig", "+short", "+tries=1", "+time=1", f"@{HERE}", "-p", "5353", "here.local")
        wait_until(lambda: output(*dig) == f"{HERE}\n", SECONDS, "Avahi to answer")
        pool.add(f"mdns: {{interface: {BRIDGE}}}\nservices: [{SERVICE}]")
        wait_until(lambda: ";10.0.0.7;80;" in output("avahi-browse", "-prt", "_web._tcp"), SECONDS, "the instance")
        assert '"zone=z1"' in output("avahi-browse", "-akprt")
        assert output(*dig) == f"{HERE}\n"
