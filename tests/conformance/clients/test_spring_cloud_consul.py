"""Spring Cloud Consul: spring/ registers with a health check and watches its configuration. Maven builds it."""

import os
import pathlib
import shutil
import subprocess

import pytest
import requests
from harness import wait_until
from harness.cluster import free_port

SOURCES = pathlib.Path(__file__).parent / "spring"
QUICK_START = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]

pytestmark = pytest.mark.skipif(
    not all(shutil.which(program) for program in ("mvn", "java", "javac")),
    reason="Spring Cloud Consul needs Maven and a JDK: install maven and default-jdk-headless",
)


@pytest.fixture(scope="module")
def class_path(build_directory):
    directory = build_directory / "spring"
    shutil.copytree(SOURCES, directory, dirs_exist_ok=True)
    done = subprocess.run(
        ["mvn", "--batch-mode", "--quiet", "compile", "dependency:build-classpath", "-Dmdep.outputFile=libraries.txt"],
        cwd=directory,
        env={"MAVEN_OPTS": " ".join(QUICK_START), **os.environ},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, f"mvn failed: is the package registry reachable?\n{done.stdout}{done.stderr}"
    return f"{directory / 'target' / 'classes'}:{(directory / 'libraries.txt').read_text()}"


@pytest.fixture(scope="module")
def shop(cluster, class_path):
    """The URL of the running application."""
    port = free_port()
    consul = {
        "host": "127.0.0.1",
        "port": cluster.endpoints[0].rpartition(":")[2],
        "config.watch.wait-time": 2,
        "config.watch.delay": 100,
        "discovery.prefer-ip-address": "true",
        "discovery.ip-address": "127.0.0.1",
        "discovery.query-passing": "true",
        "discovery.health-check-path": "/alive",
        "discovery.health-check-interval": "1s",
        "discovery.health-check-headers.X-Token": "sesame",
    }
    options = [
        "--server.address=127.0.0.1",
        f"--server.port={port}",
        "--spring.application.name=shop",
        f"--spring.config.import=consul:{cluster.endpoints[0]}",
        # Without these, Spring asks DNS for the name of the machine's address.
        "--spring.cloud.inetutils.ignored-interfaces=.*",
        "--spring.cloud.inetutils.default-ip-address=127.0.0.1",
        *(f"--spring.cloud.consul.{name}={value}" for name, value in consul.items()),
    ]
    with subprocess.Popen(["java", *QUICK_START, "-cp", class_path, "shop.Shop", *options]) as process:
        try:
            url = f"http://127.0.0.1:{port}"
            wait_until(lambda: process.poll() is not None or get(f"{url}/greeting").ok, 180, "Spring to start", 0.2)
            assert process.poll() is None, "the application has ended"
            yield url
        finally:
            process.kill()


def get(url):
    return requests.get(url, timeout=30)


def test_it_registers_with_a_check_that_sends_a_header(cluster, shop):
    port = int(shop.rpartition(":")[2])
    wait_until(lambda: get(f"{shop}/ports").json() == [port], 60, "it to discover itself as passing", 0.2)
    checks = get(f"http://{cluster.endpoints[1]}/v1/health/checks/shop").json()
    assert [(check["Type"], check["Status"]) for check in checks] == [("http", "passing")]


def test_config_watch_sees_a_prefix_that_is_created_after_the_start(cluster, shop):
    assert get(f"{shop}/greeting").text == "none"
    for greeting in ("hello", "welcome"):
        assert requests.put(f"http://{cluster.endpoints[1]}/v1/kv/config/shop/greeting", greeting, timeout=30).ok
        wait_until(lambda wanted=greeting: get(f"{shop}/greeting").text == wanted, 30, f"the value {greeting}", 0.2)
