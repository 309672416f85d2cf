"""With --client-cert-optional, a client without a certificate may connect, and gets only the rights of its login."""

import base64
import contextlib
import http.client
import json
import queue
import socket
import subprocess

import grpc
import pytest
from harness import Api, despite_elections, wait_until
from harness.cluster import free_port
from harness.tls import HTTPS_PORTS, PATIENCE, ROOT_PASSWORD, Authority, TlsCluster, accepts, enable_auth, whole_log

NEEDS_CERTIFICATE = "needs a client certificate while authentication is off"
READS = {"client": "/kv/?keys", "registry": "/discover/web", "consul": "/v1/catalog/services"}


@pytest.fixture
def optional(server, api):
    # Neither --insecure-listen nor a caller on the member's machine may replace the certificate.
    with TlsCluster(server, members=1, flags=["--client-cert-optional", "--insecure-listen"], api=api) as cluster:
        yield cluster


def basic(user, password):
    return {"authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def refusal(call, request, token=None):
    with pytest.raises(grpc.RpcError) as refused:
        call(request, timeout=PATIENCE, metadata=[("token", token)] if token else [])
    return refused.value.details()


def cairn(cluster, cli, *words, identity=None):
    options = [f"--endpoints=https://{cluster.endpoints[0]}", f"--cacert={cluster.trusted}", "--timeout=60s"]
    options += [f"--cert={identity.cert}", f"--key={identity.key}"] if identity else []
    done = subprocess.run([cli, *options, *words], capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
    return done.returncode, done.stdout + done.stderr


def log_in(cluster, user, password):
    body = json.dumps({"name": user, "password": password})
    return json.loads(cluster.ask(0, "POST", "/v3/auth/authenticate", body, identity=None)[1])["token"]


def test_without_authentication_only_a_certificate_gives_access(optional, cli):
    api, auth = optional.api, Api("proto/etcd/auth.proto")
    assert optional.ask(0, "PUT", "/kv/a", "secret")[0] == 201
    for port, target in READS.items():
        reason = "Permission denied" if port == "consul" else NEEDS_CERTIFICATE  # Consul's clients expect that text.
        for headers in ({}, basic("root", "guessed"), {"authorization": "Bearer guessed"}):
            status, text = optional.ask(0, "GET", target, headers=headers, port=port, identity=None)
            assert status == 403 and reason in text.decode(), (port, headers)
    with optional.connect(0, None) as client, optional.connect(0, None, auth) as users:
        for token in (None, "guessed"):
            assert NEEDS_CERTIFICATE in refusal(client.KV.Range, api.RangeRequest(key=b"a"), token)
            assert NEEDS_CERTIFICATE in refusal(client.KV.Put, api.PutRequest(key=b"a"), token)
        assert NEEDS_CERTIFICATE in refusal(users.Auth.UserAdd, auth.AuthUserAddRequest(name="root", password="mine"))
        with pytest.raises(grpc.RpcError, match=NEEDS_CERTIFICATE):
            next(client.Watch.Watch(iter([api.WatchRequest(create_request={"key": b"a"})]), timeout=PATIENCE))
    code, output = cairn(optional, cli, "get", "a")
    assert code != 0 and NEEDS_CERTIFICATE in output
    assert optional.ask(0, "GET", "/readyz", identity=None)[0] == 200


def test_ports_without_tls_can_refuse_everybody_until_authentication_is_on(server, cli):
    with TlsCluster(server, members=1, flags=["--plain-needs-login"], start=False) as cluster:
        consul, zookeeper = free_port(), free_port()
        cluster.members[0].set_flags(
            listen_consul_urls=f"http://127.0.0.1:{consul}", listen_zookeeper_urls=f"zk://127.0.0.1:{zookeeper}"
        )
        cluster.start()

        def status_of_put(headers):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", consul, timeout=PATIENCE)) as connection:
                connection.request("PUT", "/v1/kv/color", "red", headers)
                return connection.getresponse().status

        assert status_of_put({}) == status_of_put(basic("root", "guessed")) == 403
        with socket.create_connection(("127.0.0.1", zookeeper), PATIENCE) as connection:
            assert connection.recv(1) == b""
        assert cairn(cluster, cli, "put", "a", "b", identity=cluster.root)[0] == 0
        enable_auth(cluster.endpoints[0], cluster.credentials())
        assert (status_of_put({}), status_of_put(basic("root", ROOT_PASSWORD))) == (403, 200)


def test_programs_enter_by_certificate_and_people_by_password(optional, cli):
    enable_auth(optional.endpoints[0], optional.credentials(), {"ann": b"ann/", "web": b"web/"})
    web, ann = optional.ca.issue("web"), basic("ann", "ann")
    assert optional.ask(0, "PUT", "/kv/web/a", identity=web)[0] == 201
    assert optional.ask(0, "PUT", "/kv/ann/a", headers=ann, identity=None)[0] == 201
    assert optional.ask(0, "GET", "/kv/web/a", headers=ann, identity=None)[0] == 403
    assert optional.ask(0, "GET", "/kv/ann/a", headers=basic("ann", "wrong"), identity=None)[0] == 401
    assert optional.ask(0, "GET", "/kv/ann/a", identity=None)[0] == 401
    browser = {"user-agent": "Mozilla/5.0", "authorization": f"Bearer {log_in(optional, 'ann', 'ann')}"}
    assert optional.ask(0, "GET", "/kv/ann/a", headers=browser, identity=None)[0] == 200
    assert cairn(optional, cli, "--user=ann:ann", "put", "ann/b", "1")[0] == 0
    files = [f"--endpoints=https://{optional.endpoints[0]}", f"--cacert={optional.trusted}", "--user=ann:ann"]
    command = ["etcdctl", *files, "--dial-timeout=30s", "--command-timeout=30s", "get", "ann/b"]
    assert subprocess.run(command, capture_output=True, timeout=PATIENCE, check=True).stdout == b"ann/b\n1\n"


def test_the_rights_of_role_anonymous_need_a_certificate_or_a_login(optional, cli):
    enable_auth(optional.endpoints[0], optional.credentials(), {"ann": b"ann/"})
    unknown, put = optional.ca.issue("no user"), optional.api.PutRequest(key=b"public")
    assert cairn(optional, cli, "role", "add", "anonymous", identity=optional.root)[0] == 0
    one_key, everything = (
        ["role", "grant-permission", "anonymous", "readwrite", "public"],
        ["auth", "close", "--undo", "--yes"],
    )
    for right in (one_key, everything):
        assert cairn(optional, cli, *right, identity=optional.root)[0] == 0
        assert optional.ask(0, "PUT", "/kv/public", identity=unknown)[0] in (200, 201)
        assert optional.ask(0, "GET", "/kv/public", headers=basic("ann", "ann"), identity=None)[0] == 200
        for headers in ({}, basic("nobody", "guessed"), {"authorization": "Bearer guessed"}):
            assert optional.ask(0, "GET", "/kv/public", headers=headers, identity=None)[0] == 401, (right, headers)
        with optional.connect(0, None) as client:
            assert refusal(client.KV.Put, put) == "etcdserver: user name is empty"


def test_turning_authentication_off_ends_the_access_of_passwords(optional):
    api, auth, requests = optional.api, Api("proto/etcd/auth.proto"), queue.SimpleQueue()
    enable_auth(optional.endpoints[0], optional.credentials())
    token = log_in(optional, "root", ROOT_PASSWORD)
    with optional.connect(0, None) as client, optional.connect(0, api=auth) as root:
        requests.put(api.WatchRequest(create_request={"key": b"a"}))
        watch = client.Watch.Watch(iter(requests.get, None), timeout=PATIENCE, metadata=[("token", token)])
        try:
            assert next(watch).created
            despite_elections(lambda: root.Auth.AuthDisable(auth.AuthDisableRequest(), timeout=PATIENCE))
            assert optional.ask(0, "PUT", "/kv/a", "secret")[0] == 201
            with pytest.raises(grpc.RpcError) as ended:
                next(watch)
            assert ended.value.code() != grpc.StatusCode.DEADLINE_EXCEEDED
        finally:
            requests.put(None)
        assert NEEDS_CERTIFICATE in refusal(client.KV.Range, api.RangeRequest(key=b"a"), token)


def test_a_certificate_that_is_shown_must_be_valid_and_members_always_need_one(optional):
    member, revoked = optional.members[0], optional.ca.issue("root")
    optional.ca.revoke(revoked)
    optional.install(0, {"ca.crl": optional.ca.crl()})
    wait_until(lambda: not accepts(member.ports["client"], optional.trusted, revoked), PATIENCE, "the list")
    forged, expired = (
        Authority(optional.directory / "forged" / "ca").issue("root"),
        optional.ca.issue("root", expired=True),
    )
    for port in HTTPS_PORTS:
        assert accepts(member.ports[port], optional.trusted, None), port
        for identity in (revoked, forged, expired):
            assert not accepts(member.ports[port], optional.trusted, identity), port
    assert not accepts(member.ports["peer"], optional.peer_ca.cert, None)

    # A browser offers only the certificates of the authorities that the member names.
    command = ["openssl", "s_client", "-connect", member.endpoint]
    shown = subprocess.run(command, input="", capture_output=True, text=True, timeout=PATIENCE, check=False).stdout
    assert "AcceptableclientcertificateCAnames\nCN=ca\n" in shown.replace(" ", "")


def test_the_setting_is_ignored_with_a_warning_if_the_member_asks_for_no_certificate(server, api):
    with TlsCluster(server, members=1, flags=["--client-cert-optional"], api=api, start=False) as cluster:
        cluster.members[0].set_flags(trusted_ca_file=None, client_cert_auth=None, client_crl_file=None)
        cluster.start()
        wait_until(lambda: "--client-cert-optional" in whole_log(cluster.members[0]), PATIENCE, "the warning")
        assert cluster.ask(0, "PUT", "/kv/a", identity=None)[0] == 201
