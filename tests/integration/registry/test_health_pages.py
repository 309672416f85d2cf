"""The checks of members and of the agent read a page as curl does. The pages need port 80."""

import json
import socketserver
import subprocess
import threading

import pytest
from harness import wait_until
from harness.agent import Agent
from harness.auth import AuthCluster
from harness.consul import ConsulApi

SECONDS = 60
OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
HINTS = b"HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"
GOOD = {
    "early-hints": HINTS + HINTS + OK,
    "continue": b"HTTP/1.1 100 Continue\r\n\r\n" + OK,
    "bare-line-ends": b"HTTP/1.1 200 OK\nContent-Length: 2\n\nok",
    "no-reason": b"HTTP/1.1 200\r\nContent-Length: 2\r\n\r\nok",
    "odd-header": b"HTTP/1.1 200 OK\r\nX Build: 7\r\nContent-Length: 2\r\n\r\nok",
    "redirect": b"HTTP/1.1 302\nlocation: /no-reason\n\n",
    "cookies": b"HTTP/1.1 200 OK\r\n" + b"Set-Cookie: a=%s\r\n" % (b"x" * 4000) * 6 + b"Content-Length: 2\r\n\r\nok",
    "exact-host": OK,
}
BAD = {
    "fails-after-hints": HINTS + b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n",
    "only-hints": HINTS,
    "bare-failure": b"HTTP/1.1 500\n\n",
    "crash": b"HTTP/1.1 200 OK\r\nTraceback (most recent call last)\r\n\r\n",
    "no-http": b"ok\n\n",
}


class Page(socketserver.StreamRequestHandler):
    def handle(self):
        lines = list(iter(lambda: self.rfile.readline().strip().decode(), ""))
        name = lines[0].split()[1].removeprefix("/")
        is_misrouted = "Injected: 1" in lines or (name == "exact-host" and "Host: localhost" not in lines)
        self.wfile.write(b"HTTP/1.1 404 Not Found\r\n\r\n" if is_misrouted else (GOOD | BAD)[name])


@pytest.fixture(scope="module")
def cluster(server, own_network):
    socketserver.ThreadingTCPServer.request_queue_size = 64
    with socketserver.ThreadingTCPServer(("127.0.0.1", 80), Page) as pages, AuthCluster(server) as running:
        threading.Thread(target=pages.serve_forever, args=[0.02], daemon=True).start()
        yield running
        pages.shutdown()


def wait_for_verdicts(cluster, service):
    def agree():
        found = cluster.root.Registry.Discover(service=service).instances
        states = {
            one.id.rpartition("/")[2]: one.DESCRIPTOR.fields_by_name["state"].enum_type.values[one.state].name
            for one in found
        }
        assert states == dict.fromkeys(GOOD, "INSTANCE_STATE_PASSING") | dict.fromkeys(BAD, "INSTANCE_STATE_CRITICAL")
        return True

    wait_until(agree, SECONDS, "the checks")


def test_curl_accepts_only_the_good_pages(cluster):
    for name in GOOD | BAD:
        command = ["curl", "--silent", "--fail", "--location", "--noproxy", "*", f"http://localhost/{name}"]
        done = subprocess.run(command, capture_output=True, check=False, timeout=SECONDS)
        assert (done.stdout == b"ok") == (name in GOOD), name


def test_the_checks_of_a_member_agree(cluster):
    for name in GOOD | BAD:
        # Each check starts in the wrong state.
        check = {
            "HTTP": f"http://localhost/{name}",
            "Interval": "1s",
            "Status": "critical" if name in GOOD else "passing",
        }
        ConsulApi(cluster.endpoints[0]).register("by-member", ID=name, Address="127.0.0.1", Check=check)
    wait_for_verdicts(cluster, "by-member")


def test_the_checks_of_the_agent_agree(cluster, cli):
    services = [
        {
            "service": "by-agent",
            "id": name,
            "address": "127.0.0.1",
            "checks": [{"http": f"http://localhost/{name}", "interval": "1s"}],
        }
        for name in GOOD | BAD
    ]
    agent = Agent(cli, cluster.endpoints)
    try:
        agent.write(f"services: {json.dumps(services)}\n")
        agent.start()
        wait_for_verdicts(cluster, "by-agent")
    finally:
        agent.close()


def test_the_stored_host_of_a_check_cannot_add_a_header(cluster):
    one = {"service": "forged", "id": "a", "address": "127.0.0.1", "ports": [{"number": 80}]}
    one |= {"checks": [{"id": "c", "http": {"path": "/continue"}, "interval_ms": 1000}]}
    cluster.root.Registry.Register(instances=[one | {"metadata": {"consul-check-host-c": "x\r\nInjected: 1"}}])
    discover = cluster.root.Registry.Discover
    wait_until(lambda: discover(service="forged", selector={"only_healthy": True}).instances, SECONDS, "the check")
