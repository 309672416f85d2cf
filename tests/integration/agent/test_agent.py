"""`cairn agent` beside three real members: keeps services registered over the death of a member, reports their checks, reloads its
file, takes leave on SIGTERM, and answers from its snapshot while the cluster is away."""

import contextlib
import http.server
import json
import os
import signal
import subprocess
import threading
import urllib.error
import urllib.request

import pytest

from harness import wait_until
from harness.agent import SECONDS, Agent
from harness.cluster import free_port

pytestmark = pytest.mark.default_times


class LocalService:
    """A service of this machine with a /health, which does as it is told."""

    def __init__(self):
        self.status = 200
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(outer.status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.port = self.server.server_address[1]
        self.thread = threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.02})
        self.thread.start()

    def close(self):
        self.server.shutdown()
        self.thread.join()
        self.server.server_close()


@pytest.fixture
def local():
    service = LocalService()
    yield service
    service.close()


@pytest.fixture
def discover(cli, cluster):
    def states(service):
        """id -> state, as the cluster has it."""
        ended = subprocess.run([cli, "-o", "json", "service", "discover", service], capture_output=True, text=True, timeout=SECONDS,
                               env={**os.environ, "CAIRN_ENDPOINTS": ",".join(cluster.endpoints)})
        assert ended.returncode in (0, 3), ended
        return {instance["id"]: instance["state"] for instance in json.loads(ended.stdout)["instances"]}

    return states


def test_two_services_live_on_when_a_member_dies_and_go_when_the_agent_ends(agent, cluster, discover, local):
    agent.write(f"""
services:
  - {{service: web, id: w, address: "127.0.0.1:{local.port}", ttl: 6s,
     checks: [{{http: "http://127.0.0.1:{local.port}/health", interval: 1s, failing-after: 3}}]}}
  - {{service: store, id: s, address: "127.0.0.1:{local.port}", ttl: 6s, on-stop: drain,
     checks: [{{tcp: "127.0.0.1:{local.port}", interval: 1s, failing-after: 3}}]}}
watch: [web]
""")
    agent.start()
    wait_until(lambda: discover("web") == {"w": "passing"} and discover("store") == {"s": "passing"}, SECONDS, "both to pass")

    # The first endpoint is the one that the agent talks to.
    cluster.members[0].kill()
    ended_from = agent.log()
    wait_until(lambda: discover("web") == {"w": "passing"}, SECONDS, "an answer")
    generation = agent.get("/health")["services"]
    # Two TTLs' worth of heartbeats at another member: counted there, not slept through.
    beats = lambda: sum(heartbeats_of(member) for member in cluster.members[1:])  # noqa: E731
    before = beats()
    wait_until(lambda: beats() >= before + 12, SECONDS, "heartbeats at the others")
    assert discover("web") == {"w": "passing"} and discover("store") == {"s": "passing"}
    assert agent.get("/health")["services"] == generation, "neither was registered anew"
    assert "registered" not in agent.log()[len(ended_from):], agent.log()

    local.status = 500
    wait_until(lambda: discover("web") == {"w": "critical"}, SECONDS, "the failing check to be seen")
    assert discover("store") == {"s": "passing"}
    wait_until(lambda: agent.ids("web", "&only_healthy=true") == [] and agent.ids("web") == ["w"], SECONDS, "the agent to hear of it")
    local.status = 200
    wait_until(lambda: discover("web") == {"w": "passing"}, SECONDS, "the check to pass again")

    assert agent.stop() == 0
    assert discover("web") == {}, "deregistered"
    assert discover("store") == {"s": "draining"}


def test_neither_a_new_start_nor_new_checks_take_a_service_out_of_use(agent, discover, local):
    service = "services: [{{service: steady, id: a, address: 10.0.0.7, on-stop: keep, checks: [{{tcp: '127.0.0.1:{port}', {rhythm}}}]}}]\n"
    agent.write(service.format(port=local.port, rhythm="interval: 1s, failing-after: 3"))
    agent.start()
    wait_until(lambda: discover("steady") == {"a": "passing"}, SECONDS, "it to pass")
    # These decide much later.
    agent.write(service.format(port=local.port, rhythm="interval: 10m, passing-after: 2"))
    for times, end in enumerate((signal.SIGTERM, signal.SIGKILL), 2):
        agent.stop(end)
        agent.start()
        agent.wait_for_log("registered service=steady", times)
        assert discover("steady") == {"a": "passing"}
    agent.write(service.format(port=local.port, rhythm="interval: 20m, passing-after: 2"))
    agent.process.send_signal(signal.SIGHUP)
    agent.wait_for_log("registered service=steady", 4)
    assert discover("steady") == {"a": "passing"}


def heartbeats_of(member):
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=SECONDS) as answer:
        for line in answer.read().decode().splitlines():
            if line.startswith("cairn_registry_heartbeats_total"):
                return int(float(line.split()[-1]))
    return 0


def test_the_snapshot_answers_while_the_cluster_is_away_over_a_restart_too(agent, cli, cluster):
    register = [cli, "service", "register", "db", "10.0.0.9:5432", "--id", "d", "--endpoints", ",".join(cluster.endpoints)]
    subprocess.run(register, check=True, timeout=SECONDS, stdout=subprocess.DEVNULL)
    agent.write("watch: [db]\n")
    agent.start()
    wait_until(lambda: agent.ids("db") == ["d"], SECONDS, "the agent to know it")
    for member in cluster.members:
        member.kill()
    assert agent.ids("db") == ["d"]
    wait_until(lambda: int(agent.get("/v1/registry/discover?service=db")["header"]["ageMs"]) > 0, SECONDS, "its age to be told")

    assert agent.stop() == 0
    agent.start()
    answer = agent.get("/v1/registry/discover?service=db")
    assert [instance["address"] for instance in answer["instances"]] == ["10.0.0.9"] and int(answer["header"]["revision"]) > 0
    assert agent.get("/health")["watched"][0]["known_from"] == "snapshot"
    with pytest.raises(urllib.error.HTTPError) as refused:
        agent.get("/v1/registry/discover?service=db&max_age_ms=1")
    assert refused.value.code == 503
    with pytest.raises(urllib.error.HTTPError) as unknown:
        agent.get("/v1/registry/discover?service=other")
    assert unknown.value.code == 404 and "watch" in json.load(unknown.value)["hint"]

    for member in cluster.members:
        member.start()
    wait_until(lambda: agent.get("/health")["watched"][0]["known_from"] == "cluster", SECONDS, "the cluster to be heard again")


def test_a_reload_takes_a_good_file_and_refuses_a_bad_one(agent, discover):
    agent.write("services: [{service: one, id: a, address: 10.0.0.7}]\n")
    agent.start()
    wait_until(lambda: discover("one") == {"a": "passing"}, SECONDS, "the first")
    agent.write("services: [{service: two, id: a, address: 10.0.0.7, ttl: often}]\n")
    agent.process.send_signal(signal.SIGHUP)
    agent.wait_for_log("configuration not reloaded")
    assert "agent.yaml:3: service: ttl: 'often'" in agent.log()
    assert discover("one") == {"a": "passing"} and discover("two") == {}
    agent.write("services: [{service: two, id: a, address: 10.0.0.7}]\n")
    agent.process.send_signal(signal.SIGHUP)
    agent.wait_for_log("configuration reloaded")
    wait_until(lambda: discover("one") == {} and discover("two") == {"a": "passing"}, SECONDS, "the new file's")
    assert agent.stop(signal.SIGINT) == 0
    assert discover("two") == {}


def test_a_bad_file_or_a_port_that_is_taken_ends_it_at_once(cli, request):
    agent = Agent(cli, [f"127.0.0.1:{free_port()}"])  # The agent exits before it needs a cluster.
    request.addfinalizer(agent.close)
    agent.write("services: 7\n")
    check = subprocess.run([cli, "agent", "--config", str(agent.file), "--check"], capture_output=True, text=True, timeout=SECONDS)
    assert check.returncode == 2 and "agent.yaml:3: the agent: services: a list is wanted" in check.stderr
    agent.write("")
    check = subprocess.run([cli, "agent", "--config", str(agent.file), "--check"], capture_output=True, text=True, timeout=SECONDS)
    assert check.returncode == 0 and check.stdout == "the file is good: 0 services, 0 watched, 0 files\n"
    with http.server.HTTPServer(("127.0.0.1", agent.port), http.server.BaseHTTPRequestHandler):
        taken = subprocess.run([cli, "agent", "--config", str(agent.file)], capture_output=True, text=True, timeout=SECONDS)
    assert taken.returncode == 1 and "cannot listen on 127.0.0.1" in taken.stderr
