"""A member checks its own certificates when it loads them, and knows when their chain ends."""

import datetime
import ssl
import subprocess

import pytest
from harness import wait_until
from harness.certificate_kinds import HOSTS, NO_IDENTIFIERS
from harness.tls import (
    EXPIRED,
    LOOPBACK,
    PATIENCE,
    Authority,
    Identity,
    TlsCluster,
    accepts,
    client_context,
    exchange,
    open_tls,
    pair_files,
    whole_log,
)

FUTURE = ["-startdate", "20900101000000Z", "-enddate", "20910101000000Z"]
SOON = datetime.datetime.now(datetime.UTC).replace(microsecond=0) + datetime.timedelta(days=2)
ENDS_SOON = ["-enddate", f"{SOON:%Y%m%d%H%M%SZ}"]
END = "-----END CERTIFICATE-----\n"


@pytest.fixture
def alone(server, api):
    """One member that has not started yet."""
    with TlsCluster(server, members=1, api=api, start=False) as cluster:
        yield cluster


def doctor(cluster, cli):
    files = [f"--cacert={cluster.trusted}", f"--cert={cluster.root.cert}", f"--key={cluster.root.key}"]
    command = [cli, f"--endpoints=https://{cluster.endpoints[0]}", "--timeout=60s", *files, "doctor"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
    assert "\nOK " in done.stdout, done  # The member has answered.
    return " ".join(done.stdout.split())


def served(cluster, port, identity):
    context = client_context(cluster.trusted, identity)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with open_tls(cluster.members[0].ports[port], context) as connection:
        return connection.getpeercert(binary_form=True)


def rearranged(identity, *order):
    """Returns the identity with only these certificates of its file."""
    parts = identity.cert.read_text().split(END)
    changed = identity.cert.with_suffix(f".{''.join(map(str, order))}.crt")
    changed.write_text("".join(parts[index] + END for index in order))
    return Identity(changed, identity.key)


def install(cluster, files, port="peer"):
    """Returns when the member uses the files."""
    before = cluster.metric(0, "cairn_tls_reloads_total", port=port)
    cluster.install(0, files)
    wait_until(lambda: cluster.metric(0, "cairn_tls_reloads_total", port=port) > before, PATIENCE, "the reload")


def assert_refused(cluster, port, files, reason):
    def is_logged():
        lines = whole_log(cluster.members[0]).splitlines()
        return any("the old ones stay in force" in line and reason in line.replace('\\"', '"') for line in lines)

    assert not is_logged()
    cluster.install(0, files)
    wait_until(is_logged, PATIENCE, f"an error with {reason!r}")
    assert cluster.metric(0, "cairn_tls_reload_failed", port=port) == 1


def test_a_renewal_that_members_would_refuse_is_not_used(alone, cli):
    member, authority, folder = alone.members[0], alone.peer_ca, alone.directory
    member.set_flags(peer_cert_allowed_cn="m0")
    alone.start()
    good = {name: member.files[name].read_bytes() for name in ("peer.crt", "peer.key", "peer-ca.crt", "peer-ca.crl")}
    below = Authority(folder / "middle", parent=authority).issue("m0", LOOPBACK)
    revoked = authority.issue("m0", LOOPBACK)
    authority.revoke(revoked)

    def issued_by(name, **options):
        return Authority(folder / name, **options).issue("m0", LOOPBACK)

    renewals = {
        'authority "CN=middle", which is neither in that file nor in': rearranged(below, 0),
        "is not the first one in": rearranged(below, 1, 0),
        "has another key": issued_by("twin/peer-ca"),
        "is self-signed": Authority(folder / "own" / "m0", extensions=[HOSTS]).identity,
        "does not allow clientAuth": authority.issue("m0", LOOPBACK, usage="serverAuth"),
        "does not allow serverAuth": authority.issue("m0", LOOPBACK, usage="clientAuth"),
        "is not valid before 2090-01-01": authority.sign("m0", [HOSTS], more=FUTURE),
        'the authority "CN=ended" of': issued_by("ended", parent=authority, more=EXPIRED),
        "may not sign certificates": issued_by("leaf", parent=authority, extensions=["basicConstraints=CA:FALSE"]),
        "weak hash such as SHA-1": authority.sign("peer-ca", [HOSTS, *NO_IDENTIFIERS], more=["-md", "sha1"]),
        "does not name 127.0.0.1": authority.issue("m0", ["elsewhere.example"]),
        "none of the names in --peer-cert-allowed-cn": authority.issue("m9", LOOPBACK),
    }
    no_authority = Authority(folder / "no-authority", extensions=["basicConstraints=CA:FALSE"])
    changes = {reason: pair_files("peer", identity) for reason, identity in renewals.items()}
    changes["is revoked in"] = pair_files("peer", revoked) | {"peer-ca.crl": authority.crl()}
    changes['authority "CN=peer-ca", which is neither'] = {"peer-ca.crt": alone.ca.cert.read_bytes()}
    changes["depends on a certificate that may not sign"] = {
        **pair_files("peer", issued_by("below-no-authority", parent=no_authority)),
        "peer-ca.crt": no_authority.cert.read_bytes(),
    }
    for reason, files in changes.items():
        assert_refused(alone, "peer", good | files, reason)
        assert served(alone, "peer", member.peer_identity) == member.peer_identity.der
    assert "new TLS files are not in use: " in doctor(alone, cli)

    install(alone, good | pair_files("peer", below))
    assert served(alone, "peer", below) == below.der
    assert "not in use" not in doctor(alone, cli)


def test_the_certificate_for_clients_needs_dates_and_usage_but_no_known_authority(alone):
    alone.start()
    ended = Authority(alone.directory / "ended", parent=alone.ca, more=EXPIRED)
    for reason, identity in {
        "does not allow serverAuth": alone.ca.issue("m0", LOOPBACK, usage="clientAuth"),
        "is not valid before": alone.ca.sign("m0", [HOSTS], more=FUTURE),
        "expired on 2021-01-01: renew it": ended.issue("m0", LOOPBACK),
    }.items():
        assert_refused(alone, "client", pair_files("server", identity), reason)
        assert served(alone, "client", alone.root) == alone.members[0].server_identity.der
    public = Authority(alone.directory / "public").issue("m0", ["cairn.example"], usage="serverAuth")
    install(alone, pair_files("server", public), "client")
    assert served(alone, "client", alone.root) == public.der


def test_a_start_only_warns_and_the_same_mistake_blocks_no_renewal(alone, cli):
    # Other members may trust an authority that this member's own CA file lacks.
    member, other = alone.members[0], Authority(alone.directory / "other")
    member.files.swap(pair_files("peer", other.issue("m0", LOOPBACK)))
    alone.start()
    wait_until(lambda: "others may refuse this member's certificate" in whole_log(member), PATIENCE, "the warning")
    assert "the peer port's certificate may be refused" in doctor(alone, cli)

    renewed = other.issue("m0", LOOPBACK)
    install(alone, pair_files("peer", renewed))
    worse = other.issue("m0", LOOPBACK, usage="serverAuth")
    assert_refused(alone, "peer", pair_files("peer", worse), "does not allow clientAuth")
    assert served(alone, "peer", member.peer_identity) == renewed.der

    install(alone, pair_files("peer", member.peer_identity))
    assert "may be refused" not in doctor(alone, cli)


def test_a_refused_renewal_delays_no_revocation(alone):
    member, (earlier, thief) = alone.members[0], (alone.ca.issue("root") for _ in range(2))
    empty = alone.ca.crl()
    alone.ca.revoke(earlier)
    member.files.swap({"ca.crl": alone.ca.crl()})
    alone.start()
    early = pair_files("server", alone.ca.sign("m0", [HOSTS], more=FUTURE))
    assert_refused(alone, "client", early | {"ca.crl": empty}, "is not valid before")
    assert not accepts(member.ports["client"], alone.trusted, earlier)
    with alone.https(0, identity=thief) as stolen:
        assert exchange(stolen, "GET", "/version")[0] == 200
        alone.ca.revoke(thief)
        alone.install(0, {"ca.crl": alone.ca.crl()})
        wait_until(lambda: alone.metric(0, "cairn_tls_revoked_connections_total", port="client"), PATIENCE, "the end")
    assert not accepts(member.ports["client"], alone.trusted, thief)
    assert served(alone, "client", alone.root) == member.server_identity.der


def test_a_list_that_revokes_the_member_itself_comes_into_force(alone, cli):
    member, thief = alone.members[0], alone.peer_ca.issue("m1", LOOPBACK)
    alone.start()
    for identity in (member.peer_identity, thief):
        alone.peer_ca.revoke(identity)
    install(alone, {"peer-ca.crl": alone.peer_ca.crl()})
    assert not accepts(member.ports["peer"], alone.peer_ca.cert, thief)
    assert "is revoked in" in doctor(alone, cli)


@pytest.mark.parametrize("port, stem, ca_file", [("client", "server", "ca.crt"), ("peer", "peer", "peer-ca.crt")])
def test_the_warning_and_the_metric_take_the_earliest_end_of_the_chain(alone, cli, port, stem, ca_file):
    root = alone.peer_ca if port == "peer" else alone.ca
    middle = Authority(alone.directory / "middle", parent=root, more=ENDS_SOON)
    old = Authority(alone.directory / "old", more=ENDS_SOON)
    alone.start()
    alone.trusted = alone.directory / "both.crt"
    alone.trusted.write_bytes(alone.ca.cert.read_bytes() + old.cert.read_bytes())
    both = {ca_file: old.cert.read_bytes() + root.cert.read_bytes()}

    def expiry():
        return alone.metric(0, "cairn_tls_certificate_expiry_timestamp_seconds", port=port)

    for authority in (middle, old):
        install(alone, both | pair_files(stem, authority.issue("m0", LOOPBACK)), port)
        assert expiry() == SOON.timestamp()
        name = f'"CN={authority.folder.name}"'
        assert f"{port} port's certificate depends on the authority {name}, which expires on {SOON:%F}" in doctor(
            alone, cli
        )

    # An authority in the CA file does not count if the certificate does not depend on it.
    install(alone, pair_files(stem, root.issue("m0", LOOPBACK)), port)
    assert expiry() > (SOON + datetime.timedelta(days=300)).timestamp()
    assert f"{SOON:%F}" not in doctor(alone, cli)
