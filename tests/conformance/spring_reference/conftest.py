"""Starts a member and Spring's servers. CAIRN_SEEDS=FIRST:END chooses the seeds of the comparisons."""

import contextlib
import os
import pathlib
import subprocess

import pytest
from harness import find_server, wait_until
from harness.auth import AuthCluster, ask_http
from harness.cluster import free_port
from harness.eureka import STEADY
from harness.java import build_java
from harness.program import find_build_directory

ONLY_LOOPBACK = {
    "server.address": "127.0.0.1",
    "spring.cloud.inetutils.ignored-interfaces": ".*",
    "spring.cloud.inetutils.default-ip-address": "127.0.0.1",
    "eureka.instance.hostname": "127.0.0.1",
    "eureka.client.register-with-eureka": "false",
}


def pytest_generate_tests(metafunc):
    if "seed" in metafunc.fixturenames:
        metafunc.parametrize("seed", range(*map(int, os.environ.get("CAIRN_SEEDS", "0:40").split(":"))))


@pytest.fixture(scope="session")
def member(request):
    with AuthCluster(find_server(request.config.getoption("--server")), flags=STEADY) as cluster:
        yield cluster.members[0]


@pytest.fixture(scope="session")
def start_spring(tmp_path_factory):
    """Runs a class of `servers`, and gives its endpoint. "PORT" in a property stands for the server's port."""
    java = build_java(pathlib.Path(__file__).with_name("servers"), find_build_directory())

    @contextlib.contextmanager
    def start(name, properties):
        port, log = free_port(), tmp_path_factory.mktemp(name) / "log"
        command = ["setpriv", "--pdeathsig", "KILL", *java, f"reference.{name}", f"--server.port={port}"]
        command += [
            f"--{key}={value}".replace("PORT", str(port)) for key, value in (ONLY_LOOPBACK | properties).items()
        ]
        endpoint = f"127.0.0.1:{port}"
        with log.open("wb") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:

            def has_started():
                return process.poll() is not None or ask_http(endpoint, "GET", "/actuator/health")[0] == 200

            try:
                wait_until(has_started, 180, f"{name} to start")
                assert process.poll() is None, log.read_text()
                yield endpoint
            finally:
                process.kill()

    return start
