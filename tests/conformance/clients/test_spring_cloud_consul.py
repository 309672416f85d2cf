"""Spring Cloud Consul: spring/ registers with a health check and watches its configuration. Maven builds it."""

import pathlib
import subprocess

import pytest
import requests
from harness import wait_until
from harness.cluster import free_port
from harness.java import build_java, needs_maven

pytestmark = needs_maven


@pytest.fixture(scope="module")
def shop(cluster, build_directory):
    """The URL of the running application."""
    java = build_java(pathlib.Path(__file__).parent / "spring", build_directory)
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
    with subprocess.Popen([*java, "shop.Shop", *options]) as process:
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
