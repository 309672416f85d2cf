"""What the TLS flags do to a member, which files stop its start, and how it guards against pages of other sites."""

import contextlib
import ssl
import subprocess

import pytest
from harness import Client, Cluster, wait_until
from harness.cluster import free_port
from harness.http_versions import http_connection
from harness.tls import (
    LOOPBACK,
    PATIENCE,
    TlsCluster,
    accepts,
    channel_credentials,
    client_context,
    exchange,
    open_tls,
)

TLS_1_2, TLS_1_3 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3


@pytest.fixture
def alone(server, api):
    """One member that has not started yet."""
    with TlsCluster(server, members=1, api=api, start=False) as cluster:
        yield cluster


def agreed(cluster, version=None, ciphers=None, port="client"):
    """Returns the version and the cipher suite of a handshake, or None if the member refuses it."""
    member = cluster.members[0]
    context = cluster.context(version=version)
    if port == "peer":
        context = client_context(cluster.peer_ca.cert, member.peer_identity, version)
    if ciphers:
        context.set_ciphers(ciphers)
    try:
        with open_tls(member.ports[port], context) as connection:
            return connection.version(), connection.cipher()[0]
    except ssl.SSLError as error:
        assert "ALERT" in error.reason, error  # An alert comes from the member.
        return None


@pytest.mark.filterwarnings("ignore:ssl.TLSVersion.TLSv1_1")
def test_a_member_prefers_tls_1_3_and_refuses_tls_1_1(alone):
    alone.start()
    assert agreed(alone)[0] == "TLSv1.3"
    assert agreed(alone, TLS_1_2)[0] == "TLSv1.2"
    assert agreed(alone, ssl.TLSVersion.TLSv1_1, "ALL:@SECLEVEL=0") is None


def test_the_lowest_version_holds_for_clients_and_members(alone):
    alone.members[0].set_flags(tls_min_version="TLS1.3")
    alone.start()
    for port in ("client", "peer"):
        assert agreed(alone, port=port)[0] == "TLSv1.3"
        assert agreed(alone, TLS_1_2, port=port) is None


def test_the_highest_version_and_the_cipher_suites_hold_for_clients_and_members(alone):
    suites = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"
    alone.members[0].set_flags(tls_max_version="TLS1.2", cipher_suites=suites)
    alone.start()
    for port in ("client", "peer"):
        assert agreed(alone, TLS_1_3, port=port) is None
        for cipher in ("ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"):
            assert agreed(alone, ciphers=cipher, port=port) == ("TLSv1.2", cipher)
        assert agreed(alone, ciphers="ECDHE-ECDSA-AES256-GCM-SHA384", port=port) is None


@pytest.mark.parametrize("flag, allowed", [("cn", "root,app"), ("hostname", "other.example,app.example")])
def test_only_clients_with_an_allowed_name_connect(alone, flag, allowed):
    alone.root = alone.ca.issue("app", ["app.example"])
    alone.members[0].set_flags(**{f"client_cert_allowed_{flag}": allowed})
    alone.start()
    port = alone.members[0].ports["client"]
    assert accepts(port, alone.trusted, alone.root)
    assert not accepts(port, alone.trusted, alone.ca.issue("app.example", ["app"]))


def test_a_file_of_etcd_configures_both_sides(alone):
    member, lines = alone.members[0], []
    for group, prefix in (("client", ""), ("peer", "peer-")):
        lines.append(f"{group}-transport-security:")
        for key in ("cert-file", "key-file", "trusted-ca-file", "client-cert-auth"):
            lines.append(f"  {key}: {member.flag(prefix + key)}")
            member.set_flags(**{prefix + key: None})
    (alone.directory / "etcd.yaml").write_text("\n".join([*lines, "  allowed-cn: [m0, m1]", ""]))
    member.set_flags(config_file=alone.directory / "etcd.yaml")
    alone.start()
    assert not accepts(member.ports["client"], alone.trusted, None)
    assert accepts(member.ports["peer"], alone.peer_ca.cert, alone.peer_ca.issue("m1"))
    assert not accepts(member.ports["peer"], alone.peer_ca.cert, alone.peer_ca.issue("m2"))


def test_members_with_auto_tls_form_a_cluster_and_keep_their_certificates(server, api):
    with Cluster(server, members=2, flags=["--auto-tls", "--peer-auto-tls"], api=api, start=False) as cluster:
        for member in cluster.members:
            member.command = [flag.replace("http://", "https://") for flag in member.command]
            member.start()
        member, folder = cluster.members[0], cluster.directory / "m0/fixtures/client"
        certificate = wait_until((folder / "cert.pem").read_bytes, PATIENCE, "the certificate")
        (cluster.directory / "first.pem").write_bytes(certificate)

        def serves():
            credentials = channel_credentials(cluster.directory / "first.pem")
            with Client(api, member.endpoint, credentials=credentials) as client:
                return client.KV.Put(api.PutRequest(key=b"a"), timeout=PATIENCE)

        wait_until(serves, PATIENCE, "a put")
        assert (folder / "key.pem").stat().st_mode & 0o077 == 0
        assert member.terminate() == 0
        member.start()
        wait_until(serves, PATIENCE, "a put with the same certificate")


def test_unusable_files_stop_the_start_and_are_named(alone):
    member, garbage, missing = alone.members[0], alone.directory / "garbage", alone.directory / "missing"
    garbage.write_text("not PEM\n")
    expired, weak = alone.ca.issue("m0", LOOPBACK, expired=True), alone.ca.issue("m0", LOOPBACK, key="weak")
    cases = [
        ({"cert_file": expired.cert, "key_file": expired.key}, f"{expired.cert} expired on 2021-01-01"),
        ({"peer_cert_file": expired.cert, "peer_key_file": expired.key}, f"peer port: {expired.cert} expired"),
        ({"key_file": alone.root.key}, f"{alone.root.key} is not the key of {member.files['server.crt']}"),
        ({"cert_file": weak.cert, "key_file": weak.key}, "RSA keys need 2048 bits"),
    ]
    for flag in ("cert_file", "key_file", "trusted_ca_file", "client_crl_file", "peer_crl_file"):
        cases += [({flag: path}, str(path)) for path in (garbage, missing)]
    good = member.command
    for flags, text in cases:
        member.command = good
        member.set_flags(**flags)
        ended = subprocess.run(member.command, capture_output=True, text=True, timeout=PATIENCE, check=False)
        assert ended.returncode == 2 and text in ended.stderr, (flags, ended.stderr)


# --- Browsers ---

BROWSER = {"user-agent": "Mozilla/5.0"}
FOREIGN = {"origin": "https://evil.example", "sec-fetch-site": "cross-site"}


@pytest.fixture(scope="module")
def plain(server, api):
    """One member without TLS, with one exception in each list."""
    flags = ["--cors=https://friend.example", "--host-whitelist=friend.example"]
    flags.append(f"--listen-consul-urls=http://127.0.0.1:{free_port()}")
    with Cluster(server, members=1, flags=flags, api=api) as cluster:
        yield cluster


def ask(cluster, method, target, headers=None, port="client"):
    address = cluster.members[0].flag(f"listen-{port}-urls").removeprefix("http://")
    with contextlib.closing(http_connection(address, timeout=PATIENCE)) as connection:
        return exchange(connection, method, target, headers=headers)


@pytest.mark.parametrize(
    "headers",
    [FOREIGN, {"sec-fetch-site": "same-site"}, {"origin": "http://127.0.0.1:1"}, {"origin": "null"}],
    ids=str,
)
def test_a_page_of_another_site_changes_nothing(plain, headers):
    status, text = ask(plain, "PUT", "/kv/foreign", headers)
    assert status == 403 and b"--cors" in text
    assert ask(plain, "GET", "/kv/foreign", headers)[0] == 404
    assert ask(plain, "GET", "/v1/agent/service/deregister/web", headers, port="consul")[0] == 403


def test_an_own_page_and_a_page_of_cors_may_write(plain):
    own = {"origin": f"http://{plain.endpoints[0]}"}
    allowed = [own, {**own, "sec-fetch-site": "same-origin"}, {**FOREIGN, "origin": "https://friend.example"}]
    for number, headers in enumerate(allowed):
        assert ask(plain, "PUT", f"/kv/own/{number}", headers)[0] == 201, headers


def test_a_browser_reaches_a_plain_loopback_port_only_by_known_names(plain):
    for host in ("evil.example", "localhost.evil.example:2379", "127.0.0.1.evil.example", "127.evil.example"):
        status, text = ask(plain, "GET", "/kv/?keys", {**BROWSER, "host": host})
        assert status == 403 and b"--host-whitelist" in text, host
    for host in ("localhost:2379", "127.0.0.1", "[::1]:2379", "friend.example:2379"):
        assert ask(plain, "GET", "/kv/?keys", {**BROWSER, "host": host})[0] == 200, host
    assert ask(plain, "GET", "/kv/?keys", {"host": "proxy.example"})[0] == 200


def test_a_star_allows_all_sites_and_names(server, api):
    with Cluster(server, members=1, flags=["--cors=*", "--host-whitelist=*"], api=api) as cluster:
        assert ask(cluster, "PUT", "/kv/a", {**FOREIGN, "host": "any.example"})[0] == 201


def test_a_page_of_another_site_cannot_write_with_the_certificate_of_its_visitor(alone):
    alone.start()
    assert alone.ask(0, "PUT", "/kv/a", headers=FOREIGN)[0] == 403
    assert alone.ask(0, "PUT", "/kv/a", headers={**BROWSER, "host": "cairn.example"})[0] == 201
