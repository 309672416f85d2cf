"""py-eureka-client and eureka-js-client against three members, and the program of docs/protocols/eureka.md."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest
from harness import find_server, node, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import AuthCluster, metric_total, password_of
from harness.cache import cached_folder, key_of
from harness.eureka import STEADY, Eureka
from harness.pages import contains

SOURCES = pathlib.Path(__file__).resolve().parent / "eureka"
# The clients must reach the members directly.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}


@pytest.fixture(scope="module")
def python():
    def install(folder):
        node.run([sys.executable, "-m", "venv", folder], folder)
        node.build([folder / "bin/pip", "install", "--quiet", "-r", SOURCES / "requirements.txt"], folder)

    key = key_of([SOURCES / "requirements.txt"], [sys.executable, "--version"])
    return cached_folder("py-eureka-client", key, install) / "bin/python"


@pytest.fixture(scope="module")
def programs(python):
    """The command of each client by its application's name."""
    files = [SOURCES / name for name in ("package.json", "package-lock.json", "node_client.js")]

    def install(folder):
        for file in files:
            shutil.copy(file, folder)
        node.install_packages(folder)

    script = cached_folder("eureka-js-client", key_of(files), install) / "node_client.js"
    return {"python": [python, SOURCES / "python_client.py"], "node": ["node", script]}


@pytest.fixture(scope="module")
def cluster(request):
    with AuthCluster(find_server(request.config.getoption("--server")), members=3, flags=STEADY) as running:
        yield running


@contextlib.contextmanager
def running(command, urls, **variables):
    """Yields a function that sends a command, and returns the addresses that the client knows for a name."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([*command, *urls], env={**ENVIRONMENT, **variables}, **pipes) as process:

        def ask(line):
            print(line, file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        try:
            yield ask
        finally:
            process.kill()


def add_backend(cluster, service, port):
    instance = {"service": service, "id": str(port), "address": "127.0.0.8", "ports": [{"number": port}]}
    cluster.root.Registry.Register(instances=[instance])


def sees(ask, service, *ports):
    expected = [f"127.0.0.8:{port}" for port in ports]
    wait_until(lambda: ask(f"list {service}") == expected, 60, f"the client to know {expected}", every=0.1)


def registered(cluster, app):
    return list(cluster.root.Registry.Discover(service=app).instances)


@pytest.mark.parametrize("app", ["python", "node"])
def test_a_client_registers_discovers_and_survives_the_loss_of_its_member(cluster, programs, app):
    cluster.start()
    cluster.lead_from(0)
    lost, backend = cluster.members[2], f"{app}-backend"
    add_backend(cluster, backend, 1)
    with running(programs[app], [Eureka(member).url for member in reversed(cluster.members)]) as ask:
        sees(ask, backend, 1)
        (instance,) = registered(cluster, app)
        assert (instance.id, instance.ports[0].number, instance.metadata["team"]) == (f"{app}:1", 8080, "a&b")
        wait_until(lambda: metric_total(lost, "cairn_eureka_heartbeats_total"), 60, "a heartbeat at the first URL")
        lost.kill()
        add_backend(cluster, backend, 2)
        cluster.root.Registry.Drain(instance={"service": backend, "id": "1"})
        # The 404 of its next heartbeat makes the client register again.
        cluster.root.Registry.Deregister(instances=[{"service": app, "id": instance.id}])
        sees(ask, backend, 2)
        wait_until(lambda: registered(cluster, app), 60, "the client to register again")


def test_the_node_client_follows_deltas_and_deregisters(cluster, programs):
    add_backend(cluster, "delta-backend", 1)
    with running(programs["node"], [Eureka(cluster.members[0]).url], USE_DELTA="1") as ask:
        sees(ask, "delta-backend", 1)
        add_backend(cluster, "delta-backend", 2)
        cluster.root.Registry.Deregister(instances=[{"service": "delta-backend", "id": "1"}])
        sees(ask, "delta-backend", 2)
        assert registered(cluster, "node")
        ask("stop delta-backend")
        assert not registered(cluster, "node")


def test_the_program_of_the_page_prints_what_the_page_says(cluster, python):
    page = (SOURCE_ROOT / "docs/protocols/eureka.md").read_text()
    program, expected = (re.search(rf"```{kind}\n(.*?)```", page, re.DOTALL)[1] for kind in ("python", "text"))
    program = program.replace("127.0.0.1:8761", cluster.members[0].ports["eureka"])
    output = node.run([python, "-c", program], SOURCES, env=ENVIRONMENT)
    assert contains(output, expected.splitlines()), output
    # Only this program tests stop(). With short intervals, stop() races with the client's heartbeat thread.
    assert not registered(cluster, "shop")


def test_the_clients_log_in_with_a_password_in_the_url(request, programs):
    with AuthCluster(find_server(request.config.getoption("--server"))) as cluster:
        cluster.enable()
        add_backend(cluster, "backend", 1)
        url = Eureka(cluster.members[0]).url.replace("//", f"//root:{password_of('root')}@")
        for app, command in programs.items():
            with running(command, [url]) as ask:
                sees(ask, "backend", 1)
                assert registered(cluster, app)
