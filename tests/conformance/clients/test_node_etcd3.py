"""npm etcd3: the programs in node/ against real members. Their packages are installed into the build directory."""

import pathlib
import shutil

import pytest

from harness import Conversation, node
from harness.tls import TlsCluster, enable_auth

SOURCES = pathlib.Path(__file__).parent / "node"


@pytest.fixture(scope="module")
def program(build_directory):
    directory = build_directory / "node"
    directory.mkdir(exist_ok=True)
    lock = (SOURCES / "package-lock.json").read_bytes()
    installed = directory / "installed-lock.json"
    for name in ("package.json", "package-lock.json", "client.js", "logins.mjs"):
        shutil.copy(SOURCES / name, directory)
    if not installed.exists() or installed.read_bytes() != lock:
        node.install_packages(directory)
        installed.write_bytes(lock)
    return directory / "client.js"


def test_everything_a_user_of_npm_etcd3_does(cluster, program):
    print(Conversation(cluster).run(["node", program, ",".join(cluster.endpoints)]))


def run_logins(program, cluster, scenario, members, flags=()):
    with TlsCluster(cluster.program, members, flags, api=cluster.api, start=False) as secured:
        last = secured.members[-1]
        if members > 1:
            last.set_flags(client_cert_auth=None, trusted_ca_file=None, client_crl_file=None)
        secured.start()
        enable_auth(secured.endpoints[0], secured.credentials(), {"ann": b"ann/", "bob": b"bob/"})
        ann, metrics = secured.ca.issue("ann"), f"http://127.0.0.1:{last.ports['probes']}/metrics"
        arguments = [scenario, ",".join(secured.endpoints), metrics, secured.trusted, ann.cert, ann.key]
        print(Conversation(secured).run(["node", program.with_name("logins.mjs"), *arguments]))


def test_logins_by_password_and_certificate_survive_expiry_and_fail_over(cluster, program):
    run_logins(program, cluster, "fail-over", 3, ["--auth-token-ttl=3"])


def test_a_token_survives_a_restart(cluster, program):
    run_logins(program, cluster, "restart", 1)


def test_tsc_and_biome_accept_the_login_program(program, tmp_path):
    tools = node.copy_library(tmp_path)
    node.lint(tools, SOURCES / "logins.mjs")
    node.compile_strictly(tools, program.parent, "logins.mjs")
