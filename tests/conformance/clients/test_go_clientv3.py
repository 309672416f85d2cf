"""Go's go.etcd.io/etcd/client/v3: go/main.go against three members. Built into the build directory."""

import pathlib

import pytest

from harness import Conversation, build_go
from harness.tls import TlsCluster, enable_auth

SOURCES = pathlib.Path(__file__).parent / "go"


@pytest.fixture(scope="module")
def program(build_directory):
    binary = build_directory / "go_client"
    build_go(SOURCES, binary)
    return binary


def test_everything_a_user_of_go_clientv3_does(cluster, program):
    print(Conversation(cluster).run([program, ",".join(cluster.endpoints)]))


@pytest.fixture(scope="module")
def logins(build_directory):
    binary = build_directory / "go_logins"
    build_go(SOURCES, binary, "./logins")
    return binary


def run_logins(binary, secured):
    enable_auth(secured.endpoints[0], secured.credentials(), {"ann": b"ann/", "bob": b"bob/"})
    ann, metrics = secured.ca.issue("ann"), f"http://127.0.0.1:{secured.members[-1].ports['probes']}/metrics"
    command = [binary, ",".join(secured.endpoints), metrics, secured.trusted, ann.cert, ann.key]
    return Conversation(secured).run(command)


def test_logins_by_password_and_certificate_survive_expiry_and_fail_over(cluster, logins):
    with TlsCluster(cluster.program, flags=["--auth-token-ttl=3"], api=cluster.api, start=False) as secured:
        secured.members[2].set_flags(client_cert_auth=None, trusted_ca_file=None, client_crl_file=None)
        secured.start()
        print(run_logins(logins, secured))


def test_a_token_survives_a_restart(cluster, logins):
    with TlsCluster(cluster.program, members=1, api=cluster.api) as secured:
        assert "ok: a token after a restart" in run_logins(logins, secured)
