"""A member in a network namespace of its own: what other machines may do there, and the start line of kubeadm."""

import contextlib
import subprocess

import grpc
import pytest
from harness import Api, Client, find_build_directory, wait_until
from harness.http_versions import http_connection
from harness.namespaces import NamespacedCluster
from harness.tls import (
    LOOPBACK,
    PATIENCE,
    ROOT_PASSWORD,
    Authority,
    accepts,
    channel_credentials,
    client_context,
    exchange,
    open_tls,
    read_until_closed,
)


@pytest.fixture
def machine(own_network, server, api):
    """A cluster whose only member has not started yet. The test is another machine to it."""
    with NamespacedCluster(server, members=1, flags=["--bcrypt-cost=4"], api=api, start=False) as cluster:
        cluster.members[0].set_flags(insecure_listen=None)
        yield cluster


def on_the_machine(member, *command):
    command = ["nsenter", f"--net={member.namespace}", *map(str, command)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done
    return done.stdout


def https_get(member, context, target):
    connection = http_connection(member.address, 2379, timeout=PATIENCE, context=context)
    with contextlib.closing(connection):
        return exchange(connection, "GET", target)


def start_without_client_certificates(machine, **flags):
    """Returns the authority of the member's certificate."""
    member, authority = machine.members[0], Authority(machine.directory / "ca")
    own = authority.issue("m0", [member.address, *LOOPBACK])
    member.set_flags(
        cert_file=own.cert, key_file=own.key, listen_client_urls="https://0.0.0.0:2379",
        advertise_client_urls=f"https://{member.address}:2379", listen_peer_urls="http://127.0.0.1:2380",
        initial_advertise_peer_urls="http://127.0.0.1:2380", initial_cluster=None, **flags,
    )  # fmt: skip
    member.start()
    context = client_context(authority.cert)
    wait_until(lambda: https_get(member, context, "/readyz")[0] == 200, PATIENCE, "a probe from another machine")
    return authority


def test_a_tcp_protocol_never_sees_other_machines_while_authentication_is_off(machine):
    member = machine.members[0]
    toy = str(find_build_directory() / "tests" / "cairnd_with_toy")
    member.command = [toy if word.endswith("/cairnd") else word for word in member.command]
    authority = start_without_client_certificates(machine, listen_toy_urls="toys://0.0.0.0:7000")
    with open_tls(7000, client_context(authority.cert), member.address) as connection:
        with contextlib.suppress(OSError):
            connection.sendall(b"\n")  # The toy would answer this login, also with a refusal.
        assert not read_until_closed(connection)


def test_https_without_client_certificates_serves_other_machines_only_after_a_login(machine):
    api, member, authority = machine.api, machine.members[0], start_without_client_certificates(machine)
    context, credentials = client_context(authority.cert), channel_credentials(authority.cert)
    endpoint, auth, access = f"{member.address}:2379", Api("proto/etcd/auth.proto"), Api("proto/cairn/v1/access.proto")

    def etcdctl(*words, host="127.0.0.1"):
        options = [f"--endpoints=https://{host}:2379", f"--cacert={authority.cert}"]
        return on_the_machine(member, "etcdctl", *options, "--dial-timeout=30s", "--command-timeout=30s", *words)

    def refusal(call, request):
        with pytest.raises(grpc.RpcError) as refused:
            call(request, timeout=PATIENCE)
        return refused.value.details()

    put = api.PutRequest(key=b"a")
    with Client(api, endpoint, credentials=credentials) as client, Client(auth, endpoint, (), credentials) as users:
        assert "cairn auth setup" in refusal(client.KV.Put, put)
        assert "cairn auth setup" in refusal(client.KV.Range, api.RangeRequest(key=b"a"))
        assert "cairn auth setup" in refusal(users.Auth.UserAdd, auth.AuthUserAddRequest(name="root", password="mine"))
        status, text = https_get(member, context, "/kv/?keys")
        assert status == 403 and b"cairn auth setup" in text
        for host in ("127.0.0.1", member.address):
            assert etcdctl("put", "a", "1", host=host) == "OK\n"

        etcdctl("user", "add", f"root:{ROOT_PASSWORD}")
        etcdctl("user", "grant-role", "root", "root")
        etcdctl("role", "add", "anonymous")
        etcdctl("auth", "enable")
        login = auth.AuthenticateRequest(name="root", password=ROOT_PASSWORD)
        token = [("token", users.Auth.Authenticate(login, timeout=PATIENCE).token)]
        client.KV.Put(put, timeout=PATIENCE, metadata=token)
        assert refusal(client.KV.Put, put) == "etcdserver: user name is empty"

        # The grant that keeps a cluster's callers working does not open this port to other machines.
        with Client(access, endpoint, credentials=credentials) as grants:
            everything = access.ChangeGrantRequest(role="anonymous", grant={"kind": "KIND_EVERYTHING"})
            grants.Access.AddGrant(everything, timeout=PATIENCE, metadata=token)
        assert etcdctl("put", "a", "2") == "OK\n"
        assert refusal(client.KV.Put, put) == "etcdserver: user name is empty"
        assert https_get(member, context, "/kv/a")[0] == 401

        users.Auth.AuthDisable(auth.AuthDisableRequest(), timeout=PATIENCE, metadata=token)
        assert "cairn auth setup" in refusal(client.KV.Put, put)


def test_insecure_listen_opens_https_to_other_machines(machine):
    authority = start_without_client_certificates(machine, insecure_listen="true")
    assert https_get(machine.members[0], client_context(authority.cert), "/kv/?keys")[0] == 200


def test_dns_needs_no_flag_on_an_address_that_others_reach(machine):
    start_without_client_certificates(machine, listen_dns_urls="dns://0.0.0.0:8600")
    assert ":8600 " in on_the_machine(machine.members[0], "ss", "--udp", "--listening", "--numeric")


def test_the_manifest_of_kubeadm_starts_a_member_whose_probes_succeed(machine):
    api, member, pki = machine.api, machine.members[0], Authority(machine.directory / "etcd-ca", key="rsa")
    address = member.address
    server, peer = (pki.issue("node1", ["node1", address, *LOOPBACK, "::1"]) for _ in range(2))
    healthcheck = pki.issue("kube-etcd-healthcheck-client", usage="clientAuth")
    apiserver = pki.issue("kube-apiserver-etcd-client", usage="clientAuth")
    member.command = [
        *member.command[: member.command.index(machine.program) + 1],
        f"--advertise-client-urls=https://{address}:2379",
        f"--cert-file={server.cert}",
        "--client-cert-auth=true",
        f"--data-dir={machine.directory}/etcd",
        "--feature-gates=InitialCorruptCheck=true",
        f"--initial-advertise-peer-urls=https://{address}:2380",
        f"--initial-cluster=node1=https://{address}:2380",
        f"--key-file={server.key}",
        f"--listen-client-urls=https://127.0.0.1:2379,https://{address}:2379",
        "--listen-metrics-urls=http://127.0.0.1:2381",
        f"--listen-peer-urls=https://{address}:2380",
        "--name=node1",
        f"--peer-cert-file={peer.cert}",
        "--peer-client-cert-auth=true",
        f"--peer-key-file={peer.key}",
        f"--peer-trusted-ca-file={pki.cert}",
        "--snapshot-count=10000",
        f"--trusted-ca-file={pki.cert}",
        "--watch-progress-notify-interval=5s",
    ]
    member.start()

    def probe(target):
        options = ["--noproxy", "*", "-sS", "-A", "kube-probe/1.34", "-o", "/dev/null", "-w", "%{http_code}"]
        return on_the_machine(member, "curl", *options, f"http://127.0.0.1:2381{target}")

    wait_until(lambda: probe("/readyz") == "200", PATIENCE, "the startup probe")
    for target in ("/livez", "/health?exclude=NOSPACE&serializable=true", "/health?serializable=false"):
        assert probe(target) == "200", target
    files = [f"--cacert={pki.cert}", f"--cert={healthcheck.cert}", f"--key={healthcheck.key}"]
    options = ["--endpoints=https://127.0.0.1:2379", "--dial-timeout=30s", "--command-timeout=30s", *files]
    on_the_machine(member, "etcdctl", *options, "endpoint", "health")

    with Client(api, f"{address}:2379", credentials=channel_credentials(pki.cert, apiserver)) as client:
        create = api.TxnRequest(
            compare=[{"key": b"/registry/a", "target": "MOD", "mod_revision": 0}],
            success=[{"request_put": {"key": b"/registry/a"}}],
        )
        assert client.KV.Txn(create, timeout=PATIENCE).succeeded
        (listed,) = client.Cluster.MemberList(api.MemberListRequest(), timeout=PATIENCE).members
        assert list(listed.peerURLs) == [f"https://{address}:2380"]
    assert accepts(2380, pki.cert, peer, host=address)
    assert not accepts(2379, pki.cert, None, host=address)
    assert member.terminate() == 0
