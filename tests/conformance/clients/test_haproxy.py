"""HAProxy fills a server-template from the SRV records of a service."""

import json
import shutil
import socket
import subprocess
import urllib.request

import pytest
from harness import Cluster, find_server, wait_until
from harness.cluster import free_port

HAPROXY = shutil.which("haproxy") or shutil.which("/usr/sbin/haproxy")
# The servers have no checks and get no requests, so HAProxy never connects to them.
CONFIGURATION = """\
global
  maxconn 100
  stats socket {directory}/stats level admin
defaults
  timeout connect 5s
  timeout client 5s
  timeout server 5s
resolvers registry
  nameserver member 127.0.0.1:{dns_port}
  accepted_payload_size 8192
  hold obsolete 1s
frontend unused
  bind {directory}/frontend
  default_backend pool
backend pool
  server-template slot 80 _pool._tcp.service.cairn resolvers registry resolve-prefer ipv4 init-addr none
"""


def call(member, name, instances):
    body = json.dumps({"instances": instances}).encode()
    with urllib.request.urlopen(f"http://{member.endpoint}/v1/registry/{name}", body, timeout=20) as response:
        assert not any(result["code"] for result in json.load(response).get("results", []))


def running_servers(directory):
    """Returns the address and port of each server that HAProxy would use."""
    with socket.socket(socket.AF_UNIX) as stats:
        stats.settimeout(10)
        stats.connect(str(directory / "stats"))
        stats.sendall(b"show servers state pool\n")
        _version, header, *rows = stats.makefile().read().strip().splitlines()
    servers = [dict(zip(header.split()[1:], row.split(), strict=True)) for row in rows]
    return {(each["srv_addr"], int(each["srv_port"])) for each in servers if each["srv_op_state"] == "2"}


@pytest.mark.skipif(HAPROXY is None, reason="haproxy is not installed")
def test_server_template_gets_all_60_instances_and_follows_a_removal(request):
    server = find_server(request.config.getoption("--server"))
    dns_port = free_port()
    with Cluster(server, members=1, flags=[f"--listen-dns-urls=dns://127.0.0.1:{dns_port}"]) as cluster:
        member, directory = cluster.members[0], cluster.directory
        pool = {(f"127.0.1.{i}", 8000 + i) for i in range(1, 61)}
        instances = [{"service": "pool", "id": ip, "address": ip, "ports": [{"number": port}]} for ip, port in pool]
        call(member, "register", instances)
        (directory / "haproxy.cfg").write_text(CONFIGURATION.format(directory=directory, dns_port=dns_port))
        command = ["setpriv", "--pdeathsig", "KILL", HAPROXY, "-db", "-f", directory / "haproxy.cfg"]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL) as haproxy:
            try:
                wait_until(lambda: running_servers(directory) == pool, 20, "all 60 servers", every=0.1)
                call(member, "deregister", [{"service": "pool", "id": "127.0.1.7"}])
                pool.remove(("127.0.1.7", 8007))
                wait_until(lambda: running_servers(directory) == pool, 20, "the other 59 servers", every=0.1)
            finally:
                haproxy.kill()
