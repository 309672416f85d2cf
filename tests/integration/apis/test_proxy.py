"""HAProxy carries gRPC, HTTP and its own health checks through one backend, whichever protocols it offers."""

import contextlib
import csv
import http.client
import shutil
import socket
import subprocess

import pytest
from harness import Client, wait_until
from harness.cluster import free_port
from harness.tls import PATIENCE, TlsCluster, exchange

HAPROXY = shutil.which("haproxy") or "/usr/sbin/haproxy"
MIB = 1 << 20
CONFIGURATION = """\
global
  maxconn 100
  nbthread 1
  stats socket {directory}/stats
defaults
  mode http
  timeout connect 30s
  timeout client 1h
  timeout server 1h
frontend clients
  bind 127.0.0.1:{port}
  default_backend members
backend members
  http-reuse always
  option httpchk
  http-check send meth GET uri /health ver HTTP/1.1 hdr host cairn
  server m0 {member} ssl ca-file {ca} crt {directory}/proxy.pem alpn {offer} check check-alpn {offer}
"""


@pytest.fixture(scope="module")
def cluster(server, api):
    with TlsCluster(server, members=1, api=api) as running:
        yield running


def last_check(directory):
    with socket.socket(socket.AF_UNIX) as stats:
        stats.settimeout(PATIENCE)
        stats.connect(str(directory / "stats"))
        stats.sendall(b"show stat\n")
        with stats.makefile() as table:
            return next(row["check_status"] for row in csv.DictReader(table) if row["svname"] == "m0")


@pytest.fixture(scope="module", params=["h2,http/1.1", "h2"])
def proxy(request, cluster):
    """The endpoint of an HAProxy whose health check has passed."""
    directory, port = cluster.directory, free_port()
    (directory / "proxy.pem").write_bytes(cluster.root.cert.read_bytes() + cluster.root.key.read_bytes())
    names = {"member": cluster.endpoints[0], "ca": cluster.trusted, "offer": request.param}
    (directory / "haproxy.cfg").write_text(CONFIGURATION.format(directory=directory, port=port, **names))
    command = ["setpriv", "--pdeathsig", "KILL", HAPROXY, "-db", "-f", directory / "haproxy.cfg"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as haproxy:
        try:
            wait_until(lambda: last_check(directory) == "L7OK", PATIENCE, "a passing health check", every=0.05)
            yield f"127.0.0.1:{port}"
        finally:
            haproxy.kill()


def connect(proxy):
    return contextlib.closing(http.client.HTTPConnection(proxy, timeout=PATIENCE))


def test_grpc_and_http_see_each_others_writes_and_events(proxy, api):
    key, large = proxy.encode(), bytes(range(256)) * 4096
    with Client(api, proxy) as client, connect(proxy) as plain, connect(proxy) as listening:
        watch = client.Watch.Watch(iter([api.WatchRequest(create_request={"key": key})]), timeout=PATIENCE)
        assert next(watch).created
        listening.request("GET", f"/kv/{proxy}?watch")
        events = listening.getresponse()

        client.KV.Put(api.PutRequest(key=key, value=b"by-grpc"), timeout=PATIENCE)
        assert next(watch).events[0].kv.value == b"by-grpc"
        assert any(key in line for line in events)
        assert exchange(plain, "GET", f"/kv/{proxy}") == (200, b"by-grpc")

        assert exchange(plain, "PUT", f"/kv/{proxy}", large)[0] == 200
        assert next(watch).events[0].kv.value == large
        assert exchange(plain, "GET", f"/kv/{proxy}") == (200, large)
        watch.cancel()


def test_a_blocking_query_wakes(proxy):
    with connect(proxy) as waiting, connect(proxy) as writing:
        waiting.request("GET", f"/v1/kv/blocking/{proxy}")
        first = waiting.getresponse()
        first.read()
        waiting.request("GET", f"/v1/kv/blocking/{proxy}?raw&wait=5m&index={first.headers['x-consul-index']}")
        assert exchange(writing, "PUT", f"/v1/kv/blocking/{proxy}", b"new")[0] == 200
        assert waiting.getresponse().read() == b"new"


def test_the_refusal_of_a_large_body_passes_the_proxy(proxy):
    with connect(proxy) as connection:
        connection.request("PUT", "/v1/txn", headers={"Content-Length": str(8 * MIB)})
        answer = connection.getresponse()
        assert answer.status == 413
        assert f"send at most {MIB} bytes".encode() in answer.read()
