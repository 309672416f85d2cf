"""Instances that have registered a host name which the member's /etc/hosts maps to loopback."""

import contextlib
import subprocess

import pytest
from harness import wait_until
from harness.auth import AuthCluster
from harness.cluster import free_port
from harness.name_server import NameServer
from harness.xds import register

SECONDS = 60
MEMBER = "10.0.0.1"
HOSTS = (
    "127.0.0.1 localhost\n127.0.1.1 m1.test laptop.test stub.test mix.test\nfd00::7 mix.test\n10.0.0.5 pinned.test\n"
)


@pytest.fixture(scope="module")
def site(own_network, own_mounts, tmp_path_factory):
    subprocess.run(["ip", "address", "add", f"{MEMBER}/32", "dev", "lo"], check=True)
    with contextlib.closing(NameServer(tmp_path_factory.mktemp("site"))) as names:
        # The stub of systemd-resolved also answers from /etc/hosts.
        names.hosts = {"m1.test": MEMBER, "db.test": "10.0.0.9", "pinned.test": "10.0.0.6", "stub.test": "127.0.1.1"}
        names.hosts["mix.test"] = MEMBER
        yield names


@contextlib.contextmanager
def resolver(server, site, folder, address):
    """Yields a function that registers a host, and waits until the member answers with these addresses."""
    (folder / "hosts").write_text(HOSTS)
    with AuthCluster(server, start=False) as cluster:
        (member,), port = cluster.members, free_port()
        member.set_flags(listen_dns_urls=f"dns://{address}:{port}")
        with_hosts = ["sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', str(folder / "hosts")]
        member.command = [*site.prefix, *with_hosts, *member.command]
        cluster.start()

        def expect(host, *addresses):
            service = host.partition(".")[0]
            register(cluster.root, service, "a", 80, address=host)

            def answer():
                command = ["dig", f"@{address}", "-p", str(port), "+short", "+time=20", f"{service}.service.cairn"]
                return subprocess.run(command, capture_output=True, text=True, check=True).stdout.split()

            # The first answers can lack the addresses, if the lookup is slow.
            assert wait_until(lambda: len(found := answer()) > len(addresses) and found, SECONDS, host) == [
                f"{host}.",
                *addresses,
            ]

        yield expect


def test_other_machines_get_the_address_of_the_site_or_none(server, site, tmp_path):
    with resolver(server, site, tmp_path, MEMBER) as expect:
        expect("m1.test", MEMBER)
        expect("mix.test", MEMBER)
        expect("laptop.test")
        expect("stub.test")
        expect("db.test", "10.0.0.9")
        expect("pinned.test", "10.0.0.5")
        expect("localhost", "127.0.0.1")


def test_a_member_that_serves_only_its_own_machine_keeps_loopback(server, site, tmp_path):
    with resolver(server, site, tmp_path, "127.0.0.1") as expect:
        expect("laptop.test", "127.0.1.1")
