"""Certificates that etcd accepts pass wherever cairn verifies one, and strangers with the same names do not."""

import concurrent.futures
import contextlib
import socket
import ssl
import subprocess

import pytest
from harness import Api, Client, Cluster, despite_elections, find_server, wait_until
from harness.certificate_kinds import ACCEPTED, ANY_USAGE, HOSTS, NO_IDENTIFIERS, WEAK, Kinds, version_1_leaf
from harness.tls import LOOPBACK, PATIENCE, Authority, TlsCluster, accepts, client_context, open_tls, pair_files

# For each host: the alternative names that fit it, and those that do not.
HOST_NAMES = {
    "m1.svc": (["*.svc", "M1.SVC"], ["*", "*.*", "m*.svc", "*.m1.svc", "m1.*", "svc", "*.svc.example"]),
    "db_1.my_team.example": (["*.my_team.example"], ["*.example", "*.*.example", "db_*.my_team.example"]),
    "m1.team.example.": (["m1.team.example", "*.team.example"], ["team.example", "m1.team.example.org"]),
}


@pytest.fixture(scope="module")
def kinds(tmp_path_factory):
    return Kinds(tmp_path_factory.mktemp("kinds"))


@pytest.fixture(scope="module")
def named(tmp_path_factory):
    """An authority, and its certificates by their only alternative name."""
    authority = Authority(tmp_path_factory.mktemp("named") / "ca")
    names = {name for fitting, others in HOST_NAMES.values() for name in fitting + others}
    return authority, {name: authority.issue("leaf", [name]) for name in names}


@pytest.fixture(scope="module", params=["cairn", "etcd"])
def either(request, server):
    return server if request.param == "cairn" else find_server("etcd")


def load(context, identity):
    context.set_ciphers("DEFAULT:@SECLEVEL=0")  # Python would not load the weak kinds.
    context.load_cert_chain(identity.cert, identity.key)
    return context


def admits(cluster, port, identity):
    """In TLS 1.2, the client's handshake waits for the member's verdict."""
    trusted = cluster.peer_ca.cert if port == "peer" else cluster.trusted
    context = load(client_context(trusted, version=ssl.TLSVersion.TLSv1_2), identity)
    try:
        open_tls(cluster.members[0].ports[port], context).close()
    except ssl.SSLCertVerificationError:
        raise  # The client has refused the member.
    except (ssl.SSLError, ConnectionError):
        return False
    return True


class Backend:
    """A TLS port that shows any certificate to its next caller."""

    def __init__(self, host="127.0.0.1"):
        self._listener = socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
        self._listener.settimeout(PATIENCE)
        self.port = self._listener.getsockname()[1]

    def is_trusted_with(self, identity):
        """Says whether the caller sends anything after the handshake."""
        context = load(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), identity)
        context.set_alpn_protocols(["h2"])
        context.num_tickets = 0
        plain, _ = self._listener.accept()
        plain.settimeout(PATIENCE)
        try:
            with plain, context.wrap_socket(plain, server_side=True) as connection:
                return connection.recv(1) != b""
        except (ssl.SSLError, ConnectionError):
            return False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.close()


def trust(member, file, more):
    member.files.swap({file: member.files[file].read_bytes() + more.read_bytes()})


def test_both_ports_accept_what_etcd_accepts(either, api, kinds):
    with TlsCluster(either, members=1, api=api, start=False) as cluster:
        member = cluster.members[0]
        # etcd's gateway calls the client port with the member's certificate.
        member.files.swap(pair_files("server", cluster.ca.issue("m0", LOOPBACK)))
        for file in ("ca.crt", "peer-ca.crt"):
            trust(member, file, kinds.trusted)
        cluster.start()
        for port in ("client", "peer"):
            passing = kinds.passing(lambda identity, port=port: admits(cluster, port, identity))
            assert (passing - set(WEAK) if cluster.is_etcd else passing) == set(ACCEPTED), port
        assert admits(cluster, "client", version_1_leaf(cluster.ca).identity)
        assert not admits(cluster, "client", version_1_leaf(Authority(cluster.directory / "twin" / "ca")).identity)


@pytest.mark.parametrize("host", HOST_NAMES)
def test_an_allowed_host_fits_the_same_names_as_in_etcd(either, api, named, host):
    (authority, identities), (fitting, others) = named, HOST_NAMES[host]
    with TlsCluster(either, members=1, api=api, start=False) as cluster:
        trust(cluster.members[0], "peer-ca.crt", authority.cert)
        cluster.members[0].files.swap(pair_files("server", cluster.ca.issue("m0", LOOPBACK)))
        cluster.members[0].set_flags(peer_cert_allowed_hostname=host)
        cluster.start()
        assert [name for name in fitting + others if admits(cluster, "peer", identities[name])] == fitting


def test_a_member_calls_only_members_with_an_accepted_certificate(server, api, kinds):
    flags = ["--heartbeat-interval=10"]
    with TlsCluster(server, members=1, flags=flags, api=api, start=False) as cluster, Backend() as other:
        member = cluster.members[0]
        trust(member, "peer-ca.crt", kinds.trusted)
        member.set_flags(initial_cluster=f"{member.flag('initial-cluster')},m1=https://127.0.0.1:{other.port}")
        member.start()
        assert kinds.passing(other.is_trusted_with) == set(ACCEPTED)
        assert not other.is_trusted_with(cluster.peer_ca.sign("m1", ["subjectAltName=IP:127.0.0.2", ANY_USAGE]))


def test_health_checks_trust_the_same_certificates_and_names(server, kinds, named, tmp_path):
    registry, (authority, by_name) = Api("proto/cairn/v1/registry.proto"), named
    (tmp_path / "system.crt").write_bytes(kinds.trusted.read_bytes() + authority.cert.read_bytes())
    cases = [(name in ACCEPTED, name, "", identity) for name, identity in kinds.identities.items()]
    for host, (fitting, others) in HOST_NAMES.items():
        cases += [(name in fitting, name, host, by_name[name]) for name in fitting + others]
    # Only OpenSSL accepts a host in the common name, and released members do too.
    cases.append((True, "common name", "web.example", authority.issue("web.example")))
    cases.append((False, "other address", "", authority.sign("web", ["subjectAltName=IP:127.0.0.2", ANY_USAGE])))

    with Cluster(server, members=1, start=False) as cluster, contextlib.ExitStack() as stack:
        member = cluster.members[0]
        member.command = ["env", f"SSL_CERT_FILE={tmp_path / 'system.crt'}", *member.command]
        cluster.start()
        backends = [stack.enter_context(Backend()) for _ in cases]
        request = registry.RegisterRequest()
        for backend, (_, _, host, _) in zip(backends, cases, strict=True):
            check = {"id": "tls", "interval_ms": 10_000, "timeout_ms": 10_000, "http": {"tls": True}}
            request.instances.add(
                service="web", id=str(backend.port), address="127.0.0.1", ports=[{"number": backend.port}],
                checks=[{**check, "tls_server_name": host}],
            )  # fmt: skip
        with Client(registry, member.endpoint) as client:
            results = despite_elections(lambda: client.Registry.Register(request, timeout=PATIENCE)).results
        assert [result.error for result in results] == [""] * len(cases)
        with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
            verdicts = list(pool.map(Backend.is_trusted_with, backends, [identity for *_, identity in cases]))
        assert [case[1:3] for case, verdict in zip(cases, verdicts, strict=True) if verdict != case[0]] == []


def command_trusts(cli, trusted, identity, host="127.0.0.1"):
    with Backend(host.strip("[]")) as backend:
        command = [cli, f"--endpoints=https://{host}:{backend.port}", f"--cacert={trusted}", "get", "a"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                return backend.is_trusted_with(identity)
            finally:
                process.kill()


def test_the_command_trusts_the_same_certificates(cli, kinds, named):
    assert kinds.passing(lambda identity: command_trusts(cli, kinds.trusted, identity)) == set(ACCEPTED)
    authority, _ = named
    for hosts in (["127.0.0.2"], ["localhost"], []):
        assert not command_trusts(cli, authority.cert, authority.issue("m0", hosts)), hosts


def test_the_command_takes_a_host_from_the_common_name_only_under_openssls_rules(cli, named):
    authority, _ = named
    assert command_trusts(cli, authority.cert, authority.issue("localhost"), "localhost")
    assert not command_trusts(cli, authority.cert, authority.sign("localhost", [ANY_USAGE]), "localhost")


def test_the_command_compares_a_whole_ipv6_address(cli, named):
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6 loopback address")
    authority, _ = named
    for address, is_trusted in (("::1", True), ("::2", False)):
        identity = authority.sign("m0", [f"subjectAltName=IP:{address}", ANY_USAGE])
        assert command_trusts(cli, authority.cert, identity, "[::1]") == is_trusted


def test_the_command_obeys_a_ca_file_that_distrusts_an_intermediate(cli, named, tmp_path):
    root, trusted = named[0], tmp_path / "trusted.crt"
    middle = Authority(tmp_path / "middle", parent=root)
    identity = middle.issue("m0", LOOPBACK)
    assert command_trusts(cli, root.cert, identity)
    distrust = ["openssl", "x509", "-in", middle.cert, "-addreject", "serverAuth"]
    trusted.write_bytes(root.cert.read_bytes() + subprocess.run(distrust, capture_output=True, check=True).stdout)
    assert not command_trusts(cli, trusted, identity)


def test_a_calling_member_with_a_uri_must_still_fit_the_hosts_that_it_names(server, api):
    with TlsCluster(server, members=2, api=api, start=False) as cluster:
        for member in cluster.members:
            calling = cluster.peer_ca.sign("m", ["subjectAltName=URI:spiffe://example/m,DNS:elsewhere.example"])
            member.set_flags(peer_client_cert_file=calling.cert, peer_client_key_file=calling.key)
            member.start()
        wait_until(lambda: "does not name the host of any of its peer URLs" in cluster.logs(), PATIENCE, "the refusal")


def test_a_revoked_certificate_with_its_authoritys_subject_is_refused(server, api):
    with TlsCluster(server, members=1, api=api) as cluster:
        port = cluster.members[0].ports["client"]
        kept, revoked = (cluster.ca.sign("ca", NO_IDENTIFIERS) for _ in range(2))
        with cluster.https(0, identity=kept) as lasting:
            lasting.request("GET", "/version")
            assert lasting.getresponse().read()
            assert accepts(port, cluster.trusted, revoked)
            cluster.ca.revoke(revoked)
            cluster.install(0, {"ca.crl": cluster.ca.crl()})
            wait_until(lambda: not accepts(port, cluster.trusted, revoked), PATIENCE, "the refusal")
            lasting.request("GET", "/version")
            assert lasting.getresponse().status == 200


def test_a_cluster_and_its_command_work_with_the_subject_of_the_authority_everywhere(server, api, cli):
    with TlsCluster(server, members=2, api=api, start=False) as cluster:
        for member in cluster.members:
            # As in etcd, a calling member's certificate needs no host if it names none.
            calling = cluster.peer_ca.sign("peer-ca", ["subjectAltName=URI:spiffe://example/m", *NO_IDENTIFIERS])
            member.set_flags(peer_client_cert_file=calling.cert, peer_client_key_file=calling.key)
            member.files.swap(pair_files("peer", cluster.peer_ca.sign("peer-ca", [HOSTS, *NO_IDENTIFIERS])))
            member.files.swap(pair_files("server", cluster.ca.sign("ca", [HOSTS, *NO_IDENTIFIERS])))
            member.start()
        own = cluster.ca.sign("ca", NO_IDENTIFIERS)

        def cairn(*words, host="127.0.0.1", trusted=cluster.trusted, timeout="60s"):
            options = [f"--endpoints=https://{host}:{cluster.members[0].ports['client']}", f"--timeout={timeout}"]
            command = [cli, *options, f"--cacert={trusted}", f"--cert={own.cert}", f"--key={own.key}", *words]
            done = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
            return done.returncode, done.stdout + done.stderr

        assert cairn("health", "--cluster")[0] == 0
        assert cairn("put", "a", "1")[0] == 0
        assert "may be refused" not in cairn("doctor")[1]
        assert "no trusted authority has signed it" in cairn("get", "a", trusted=cluster.peer_ca.cert, timeout="3s")[1]
        assert "not valid for this host" in cairn("get", "a", host="localhost", timeout="3s")[1]
