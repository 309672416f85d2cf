"""The ZooKeeper port on an address that other machines can reach. The test has a network of its own."""

import ssl
import subprocess

import pytest
from harness import zookeeper as zk
from harness.auth import EVERYTHING, change, fixed_token
from harness.tls import LOOPBACK, Authority, client_context

# A member takes a client with this address for another machine.
OTHER_MACHINE = "10.77.1.2"
PORT = 2181
ENDPOINT = f"127.0.0.1:{PORT}"


@pytest.fixture(scope="module")
def cluster(own_network, server):
    subprocess.run(["ip", "address", "add", OTHER_MACHINE, "dev", "lo"], check=True)
    with zk.ZooKeeperCluster(server) as running:
        yield running


def restart(cluster, **flags):
    cluster.members[0].kill()
    cluster.members[0].set_flags(**flags)
    cluster.start()


def test_a_plain_port_needs_insecure_listen(cluster):
    member = cluster.members[0]
    member.kill()
    member.set_flags(listen_zookeeper_urls=f"zk://0.0.0.0:{PORT}", insecure_listen=None)
    done = subprocess.run(member.command, capture_output=True, text=True, timeout=zk.PATIENCE, check=False)
    assert done.returncode == 2 and "--listen-zookeeper-urls" in done.stderr and "--insecure-listen" in done.stderr

    restart(cluster, insecure_listen="true")
    with zk.connect(ENDPOINT, source=OTHER_MACHINE) as client:
        client.do(zk.children("/"))


def test_tls_without_client_certificates_serves_other_machines_only_after_a_login(cluster, tmp_path):
    authority = Authority(tmp_path / "ca")
    own, context = authority.issue("m0", LOOPBACK), client_context(authority.cert)
    flags = {"listen_zookeeper_urls": f"zks://0.0.0.0:{PORT}", "cert_file": own.cert, "key_file": own.key}
    restart(cluster, insecure_listen=None, **flags)
    with zk.connect(ENDPOINT, tls=context) as near:
        near.do(zk.create("/a"))
    with pytest.raises((ConnectionError, ssl.SSLError)):
        zk.Client(ENDPOINT, tls=context, source=OTHER_MACHINE)

    cluster.enable()
    change(cluster.root.Auth.RoleAdd, name="anonymous")
    change(cluster.root.Access.AddGrant, **EVERYTHING)
    with zk.connect(ENDPOINT, tls=context, source=OTHER_MACHINE) as far:
        far.do(zk.auth("team:word"))
        assert far.call(zk.get("/a")).code == zk.Code.NO_AUTH
        far.do(zk.auth(f"root:{fixed_token(cluster.root, 'root')}"))
        far.do(zk.get("/a"))
        change(cluster.root.Auth.AuthDisable)
        with pytest.raises((ConnectionError, ssl.SSLError)):
            far.do(zk.get("/a"))
