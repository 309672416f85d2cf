"""The ZooKeeper port with TLS: logins by certificate, and x509 ACLs."""

import fcntl
import signal
import socket
import ssl
import struct
import subprocess
import termios

import pytest
from harness import wait_until
from harness import zookeeper as zk
from harness.auth import Caller, add_user, change, fixed_token, grant
from harness.tls import Authority, Identity
from harness.zookeeper import Code


def root_of(cluster):
    return Caller(cluster.endpoints[0], credentials=cluster.credentials())


def turn_authentication_on(root):
    add_user(root, "root")
    add_user(root, "ann")
    grant(root, "ann", "zookeeper write", path="/ann")
    change(root.Auth.AuthEnable)


def start(server, *flags):
    return zk.TlsZooKeeperCluster(server, members=1, flags=flags)


@pytest.fixture(scope="module")
def secured(server):
    """Authentication is on, and user ann may write /ann."""
    with start(server) as cluster, root_of(cluster) as root:
        turn_authentication_on(root)
        with cluster.session(tls=cluster.context()) as client:
            client.do(zk.create("/ann"))
        yield cluster


@pytest.fixture
def connect(secured, stack):
    """Opens a session with a new certificate of that common name."""
    return lambda name: stack.enter_context(secured.session(tls=secured.context(secured.ca.issue(name))))


def assert_shut_out(cluster, context):
    endpoint = cluster.members[0].zookeeper
    with pytest.raises((ConnectionError, ssl.SSLError)):
        zk.Client(endpoint, tls=context)


def test_a_certificate_logs_in_as_its_common_name(connect):
    ann = connect("ann")
    ann.do(zk.create("/ann/a", b"x" * 500_000))
    assert ann.do(zk.get("/ann/a"))[0] == b"x" * 500_000
    assert ann.call(zk.create("/bob")).code == Code.NO_AUTH
    assert ("x509", "CN=ann") in ann.do(zk.who_am_i())
    assert connect("nobody").call(zk.get("/ann")).code == Code.NO_AUTH


def test_an_x509_acl_names_the_certificates_subject(secured, connect):
    with root_of(secured) as root:
        change(root.Auth.UserAdd, name="bob", options={"no_password": True})
        change(root.Auth.UserGrantRole, user="bob", role="ann")
    ann, bob = connect("ann"), connect("bob")
    ann.do(zk.create("/ann/own", acl=[(zk.ALL, "auth", "")]))
    ann.do(zk.create("/ann/for-bob", acl=[(zk.READ, "x509", "CN=bob")]))
    assert ann.do(zk.get_acl("/ann/own"))[0] == ((zk.ALL, "x509", "CN=ann"),)
    reads = [zk.get("/ann/own"), zk.get("/ann/for-bob")]
    assert [reply.code for reply in ann.pipeline(reads)] == [Code.OK, Code.NO_AUTH]
    assert [reply.code for reply in connect("root").pipeline(reads)] == [Code.OK, Code.OK]
    bob.do(zk.auth("CN=ann", scheme="x509"))
    assert [reply.code for reply in bob.pipeline(reads)] == [Code.NO_AUTH, Code.OK]


def test_the_port_refuses_plain_text_and_bad_certificates(secured, tmp_path):
    assert_shut_out(secured, None)
    for identity in (None, Authority(tmp_path / "other").issue("root"), secured.ca.issue("root", expired=True)):
        assert_shut_out(secured, secured.context(identity))
    assert zk.four_letters(secured.members[0].zookeeper, "ruok", secured.context()) == "imok"


def test_a_revoked_certificate_loses_its_connection(secured, connect, stack):
    stolen, honest = secured.ca.issue("ann"), connect("ann")
    thief = stack.enter_context(secured.session(tls=secured.context(stolen)))
    secured.ca.revoke(stolen)
    secured.install(0, {"ca.crl": secured.ca.crl("DER")})

    def is_closed():
        try:
            thief.do(zk.ping())
        except (ConnectionError, ssl.SSLError):
            return True
        return False

    honest.do(zk.ping())
    wait_until(is_closed, zk.PATIENCE, "the end of the connection")
    assert_shut_out(secured, secured.context(stolen))
    honest.do(zk.exists("/ann"))


def test_only_a_token_replaces_an_optional_certificate(server):
    with start(server, "--client-cert-optional") as cluster, root_of(cluster) as root:
        with cluster.session(tls=cluster.context()) as client:
            client.do(zk.create("/ann"))
        assert_shut_out(cluster, cluster.context(None))

        turn_authentication_on(root)
        change(root.Auth.RoleAdd, name="anonymous")
        grant(root, "anonymous", "zookeeper read", path="/")
        with cluster.session(tls=cluster.context(None)) as client:
            assert client.call(zk.get("/ann")).code == Code.NO_AUTH
            client.do(zk.auth(f"ann:{fixed_token(root, 'ann')}"))
            client.do(zk.set_data("/ann", b"1"))
            client.do(zk.children("/"))


# The ids are what X500Principal.getName() returns, which ZooKeeper stores, and what release c814ed1 stored.
@pytest.mark.parametrize(
    ("subject", "ids"),
    [
        ("/CN=a/emailAddress=a@b.org", ["1.2.840.113549.1.9.1=#16076140622e6f7267,CN=a", "emailAddress=a@b.org,CN=a"]),
        ("/L=Köln/CN=a", ["CN=a,L=Köln", "CN=a,L=K\\C3\\B6ln"]),
        ("/street= x=#1, y /CN=a", ["CN=a,STREET=\\ x\\=\\#1\\, y\\ ", "CN=a,street=\\ x=#1\\, y\\ "]),
        ("/DC=org/CN=a+OU=b", ["CN=a+OU=b,DC=org", "OU=b+CN=a,DC=org"]),
        ("/O=Shop/CN=a", ["CN=a,O=Shop"]),
    ],
)
def test_a_certificate_has_the_names_that_zookeeper_and_earlier_releases_store(secured, tmp_path, subject, ids):
    identity = Identity(tmp_path / "crt", tmp_path / "key")
    command = ["openssl", "req", "-x509", "-utf8", "-config", "/dev/null", "-nodes", "-subj", subject]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-keyout", identity.key, "-out", identity.cert]
    subprocess.run([*command, "-CA", secured.ca.cert, "-CAkey", secured.ca.identity.key], check=True)
    with secured.session(tls=secured.context(identity)) as client:
        assert [name for scheme, name in client.do(zk.who_am_i()) if scheme == "x509"] == sorted(ids)


def test_requests_before_a_reset_take_effect(secured, connect):
    owner, other, member = connect("ann"), connect("ann"), secured.members[0]
    owner.do(zk.create("/ann/lock", mode=zk.EPHEMERAL))
    member.process.send_signal(signal.SIGSTOP)
    try:
        for request in (zk.get("/ann"), zk.set_data("/ann", bytes(20_000)), zk.close_session()):
            owner.send(request)
        unsent = struct.pack("i", 0)
        wait_until(lambda: fcntl.ioctl(owner.socket, termios.TIOCOUTQ, unsent) == unsent, zk.PATIENCE, "the delivery")
        owner.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        owner.close()
    finally:
        member.process.send_signal(signal.SIGCONT)
    wait_until(lambda: other.call(zk.exists("/ann/lock")).code == Code.NO_NODE, zk.PATIENCE, "the session's end")
    assert other.do(zk.exists("/ann")).version == 1
