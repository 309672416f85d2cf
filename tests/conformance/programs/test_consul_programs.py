"""The second text's provider and consumer (§4) on Debian's python3-consul and python3-flask, and what else
python-consul does with services."""

import http.server
import os
import pathlib
import socket
import subprocess
import sys
import threading
from concurrent import futures

import consul
import grpc
import pytest
import requests
from harness import wait_until
from harness.cluster import free_port

HERE = pathlib.Path(__file__).parent


class Program:
    """A Flask program of the text, answering when the constructor returns."""

    def __init__(self, name, consul_port):
        self.port = free_port()
        environment = dict(os.environ, PORT=str(self.port), CONSUL_PORT=str(consul_port))
        self.process = subprocess.Popen(
            [sys.executable, HERE / name], env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE
        )
        wait_until(self._answers, 60, f"{name} answers")

    def _answers(self):
        assert self.process.poll() is None, self.process.stderr.read().decode()
        try:
            requests.get(self.url("/"))
        except requests.ConnectionError:
            return False
        return True

    def url(self, path):
        return f"http://localhost:{self.port}{path}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(30)
        self.process.stderr.close()


@pytest.fixture(params=[0, 1, 2], ids=["member0", "member1", "member2"])
def client(cluster, doors, request):
    cluster.wait_until_ready()
    return consul.Consul(port=doors[request.param].consul)


def test_the_provider_registers_and_the_consumer_finds_and_calls_it(cluster, doors):
    # Each at a member of its own: the registry is one.
    with Program("compute_service.py", doors[0].consul) as service, Program(
        "compute_consumer.py", doors[1].consul
    ) as consumer:
        registered = requests.post(
            service.url("/register"), json={"service_name": "compute", "service_port": service.port}
        )
        assert registered.json() == {"message": "Service registered"}
        # As the text's curl: the provider by itself.
        assert requests.post(service.url("/compute"), json={"x": 3, "y": 4}).json() == {"result": 12}
        (found,) = requests.get(consumer.url("/discover")).json()["services"]
        assert (found["ServiceAddress"], found["ServicePort"]) == ("127.0.0.1", service.port)
        computed = requests.post(consumer.url("/compute"), json={"x": 3, "y": 4, "service_name": "compute"})
        assert computed.json() == {"result": 12}
    consul.Consul(port=doors[2].consul).agent.service.deregister("compute")


def test_services_are_registered_listed_and_deregistered(client):
    assert client.agent.service.register("web", service_id="web-1", address="10.0.0.1", port=80, tags=["a"])
    assert client.agent.services()["web-1"]["Port"] == 80
    index, services = client.catalog.services()
    assert services["web"] == ["a"]
    assert int(index) >= 1
    _, (entry,) = client.catalog.service("web", tag="a")
    assert (entry["ServiceAddress"], entry["Node"]) == ("10.0.0.1", "127.0.0.1")
    assert [node["Node"] for node in client.catalog.nodes()[1]] == ["127.0.0.1"]
    assert "web-1" in client.catalog.node("127.0.0.1")[1]["Services"]
    assert client.agent.service.deregister("web-1")
    assert client.catalog.service("web")[1] == []


def test_a_ttl_check_decides_who_is_healthy(client):
    assert client.agent.service.register("job", check=consul.Check.ttl("60s"))
    assert client.health.service("job", passing=True)[1] == []
    assert client.agent.check.ttl_pass("service:job", "fine")
    (entry,) = client.health.service("job", passing=True)[1]
    assert (entry["Checks"][0]["Status"], entry["Checks"][0]["Output"]) == ("passing", "fine")
    assert client.agent.check.ttl_warn("service:job")
    assert [check["ServiceID"] for check in client.health.state("warning")[1]] == ["job"]
    assert client.agent.check.ttl_fail("service:job")
    assert client.agent.checks()["service:job"]["Status"] == "critical"
    assert client.agent.service.maintenance("job", "true", "update")
    assert client.agent.service.maintenance("job", "false")
    assert client.agent.service.deregister("job")


def test_a_service_that_says_nothing_turns_critical(client):
    client.agent.service.register("silent", check=consul.Check.ttl("6s"))
    client.agent.check.ttl_pass("service:silent")
    index, (entry,) = client.health.service("silent")
    assert entry["Checks"][0]["Status"] == "passing"
    index, (entry,) = client.health.service("silent", index=index, wait="60s")
    assert entry["Checks"][0]["Status"] == "critical"
    assert entry["Checks"][0]["Output"] == "TTL expired"
    client.agent.service.deregister("silent")


def test_each_ttl_check_of_a_service_lives_for_itself(client):
    client.agent.service.register("parts", service_id="parts-1")
    client.agent.check.register("disk", check=consul.Check.ttl("2s"), service_id="parts-1", notes="free space")
    client.agent.check.register("queue", check=consul.Check.ttl("10m"), service_id="parts-1")
    client.agent.check.ttl_pass("queue", "short")
    client.agent.check.ttl_pass("disk")

    def shown():
        index, found = client.health.checks("parts")
        return index, {check["CheckID"]: (check["Status"], check["Output"]) for check in found}

    index, checks = shown()
    while checks["disk"][0] != "critical":
        index, _ = client.health.checks("parts", index=index, wait="60s")
        index, checks = shown()
    assert checks == {"disk": ("critical", "TTL expired"), "queue": ("passing", "short")}
    assert client.health.service("parts", passing=True)[1] == []
    client.agent.service.deregister("parts-1")


def test_a_check_without_a_service_is_the_nodes(client):
    client.agent.service.register("on-node")
    assert client.agent.check.register("machine", check=consul.Check.ttl("10m"))
    try:
        assert client.agent.checks()["machine"]["ServiceID"] == ""
        assert [check["CheckID"] for check in client.health.node("127.0.0.1")[1]] == ["machine", "serfHealth"]
        assert [check["CheckID"] for check in client.health.state("critical")[1]] == ["machine"]
        index, passing = client.health.service("on-node", passing=True)
        assert passing == []
        client.agent.check.ttl_pass("machine")
        _, (entry,) = client.health.service("on-node", passing=True, index=index, wait="60s")
        assert [check["Status"] for check in entry["Checks"]] == ["passing", "passing"]
        session = client.session.create(checks=["machine"], behavior="delete", lock_delay=0)
        assert client.kv.put("on-node/lock", "1", acquire=session)
        client.agent.check.ttl_fail("machine")
        assert client.session.info(session)[1] is None
        assert client.kv.get("on-node/lock")[1] is None
    finally:
        assert client.agent.check.deregister("machine")
        client.agent.service.deregister("on-node")
    assert client.agent.checks() == {}


def test_a_check_is_run_by_the_members(client):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        check = consul.Check.tcp("127.0.0.1", listener.getsockname()[1], "1s", timeout="1s")
        client.agent.service.register("probed", address="127.0.0.1", check=check)
        index, (entry,) = client.health.service("probed")
        assert entry["Checks"][0]["CheckID"] == "service:probed"
        while entry["Checks"][0]["Status"] != "passing":
            index, (entry,) = client.health.service("probed", index=index, wait="60s")
    while entry["Checks"][0]["Status"] != "critical":
        index, (entry,) = client.health.service("probed", index=index, wait="60s")
    assert entry["Checks"][0]["Output"].startswith("connecting: ")
    client.agent.service.deregister("probed")


def test_a_service_keeps_all_checks_that_it_was_given(client):
    """As programs register: a check that may remove its service, one more by its name, then the service again."""
    alive = consul.Check.http("http://127.0.0.1:9/", "10s", deregister="1m")
    client.agent.service.register("checked", service_id="checked/1", check=alive)
    assert client.agent.check.register("is it alive?", check=consul.Check.ttl("60s"), service_id="checked/1")
    client.agent.service.register("checked", service_id="checked/1", port=9)
    assert {"service:checked/1", "is it alive?"} <= set(client.agent.checks())
    assert client.catalog.deregister("127.0.0.1", check_id="is it alive?")
    assert "checked/1" in client.agent.services()
    assert "is it alive?" not in client.agent.checks()
    client.agent.service.deregister("checked/1")


def test_http_and_grpc_checks_are_run_too(client):
    class Healthy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200 if self.path == "/health?deep=1" else 404)
            self.end_headers()

        def log_message(self, *_):
            pass

    web = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Healthy)
    threading.Thread(target=web.serve_forever, daemon=True).start()
    serving = grpc.unary_unary_rpc_method_handler(lambda request, _: bytes([8, 1 if b"shop" in request else 2]))
    rpc = grpc.server(futures.ThreadPoolExecutor(1))
    rpc.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": serving})])
    rpc_port = rpc.add_insecure_port("127.0.0.1:0")
    rpc.start()
    web_url = f"http://127.0.0.1:{web.server_address[1]}"
    checks = {
        "good-web": consul.Check.http(f"{web_url}/health?deep=1", "1s"),
        "bad-web": consul.Check.http(f"{web_url}/health", "1s"),
        "good-rpc": {"GRPC": f"127.0.0.1:{rpc_port}/shop", "Interval": "1s"},
        "bad-rpc": {"GRPC": f"127.0.0.1:{rpc_port}/other", "Interval": "1s"},
    }
    client.agent.service.register("several", address="127.0.0.1")
    for name, check in checks.items():
        client.agent.check.register(name, check=check, service_id="several")
    expected = {
        "good-web": ("passing", "HTTP 200 OK"),
        "bad-web": ("critical", "HTTP 404 Not Found"),
        "good-rpc": ("passing", "SERVING"),
        "bad-rpc": ("critical", "NOT_SERVING"),
    }

    def shown():
        _, found = client.health.checks("several")
        return {check["CheckID"]: (check["Status"], check["Output"]) for check in found}

    wait_until(lambda: shown() == expected, 90, "each check comes to what it should")
    assert not any(passing["Service"]["ID"] == "several" for passing in client.health.service("several", passing=True)[1])
    client.agent.service.deregister("several")
    rpc.stop(0)
    web.shutdown()
    web.server_close()


def test_a_check_of_a_members_own_port_is_refused(client):
    with pytest.raises(consul.ConsulException, match="is the cluster's own"):
        client.agent.service.register("probed", check=consul.Check.http(f"http://127.0.0.1:{client.http.port}/", "10s"))


def test_a_blocking_query_wakes_for_its_service_alone(client, cluster):
    client.agent.service.register("quiet")
    index, _ = client.health.service("quiet")
    answers = []
    waiting = threading.Thread(target=lambda: answers.append(client.health.service("quiet", index=index, wait="60s")))
    waiting.start()
    with cluster.connect(0) as etcd:
        for i in range(1000):
            etcd.KV.Put(cluster.api.PutRequest(key=b"unrelated", value=b"%d" % i), timeout=10)
    client.agent.service.register("loud")
    assert client.health.service("quiet")[0] == index
    assert not answers
    client.agent.service.register("quiet", service_id="quiet-2")
    waiting.join(60)
    ((woken_at, services),) = answers
    assert int(woken_at) > int(index)
    assert len(services) == 2
    for service in ("quiet", "quiet-2", "loud"):
        client.agent.service.deregister(service)


def test_filters_choose_and_the_client_port_answers_too(cluster, doors):
    cluster.wait_until_ready()
    on_client_port = consul.Consul(port=int(cluster.endpoints[1].rpartition(":")[2]))
    for env in ("prod", "test"):  # python-consul sends no Meta
        service = {"Name": "sorted", "ID": env, "Tags": ["blue"], "Meta": {"env": env}}
        assert requests.put(f"{on_client_port.http.base_uri}/v1/agent/service/register", json=service).ok
    url = f"http://127.0.0.1:{doors[0].consul}/v1/health/service/sorted"
    found = requests.get(url, {"filter": 'Service.Meta.env == "prod" and blue in Service.Tags'}).json()
    assert [entry["Service"]["ID"] for entry in found] == ["prod"]
    refused = requests.get(url, {"filter": "Service.Env == prod"})
    assert refused.status_code == 400
    assert "there is no field Env here" in refused.text
    for env in ("prod", "test"):
        on_client_port.agent.service.deregister(env)
    assert on_client_port.kv.put("sorted", "1")
    assert on_client_port.kv.delete("sorted")


def test_status_and_self(client, cluster):
    assert client.agent.self()["Config"]["Datacenter"] == "dc1"
    assert len(client.agent.members()) == 3
    assert client.status.leader() in client.status.peers()
    assert client.catalog.datacenters() == ["dc1"]
    assert client.event.list()[1] == []
    with pytest.raises(consul.ConsulException, match="No path to datacenter"):
        client.health.service("web", dc="elsewhere")
