"""npm's cloud-config-client reads from the Spring Cloud Config port. It is installed into the build directory."""

import json
import pathlib
import shutil

import pytest
from harness import find_server, node
from harness.auth import grant, password_of, secured
from harness.issuer import Issuer

SOURCES = pathlib.Path(__file__).parent / "cloud_config"


@pytest.fixture(scope="module")
def cluster(request):
    with secured(find_server(request.config.getoption("--server"))) as running:
        running.user("shop")
        grant(running.root, "shop", "config read", "acme", prefix=True)
        yield running


@pytest.fixture(scope="module")
def load(cluster, build_directory):
    directory = shutil.copytree(SOURCES, build_directory / "cloud-config", dirs_exist_ok=True)
    node.install_packages(directory)
    defaults = {
        "endpoint": f"http://{cluster.members[0].ports['spring-config']}/acme",
        "auth": {"user": "shop", "pass": password_of("shop")},
    }
    return lambda **options: json.loads(node.run(["node", "load.js", json.dumps(defaults | options)], directory))


def publish(cluster, namespace, text):
    item = {"key": "application.yml", "value": text, "format": "CONFIG_FORMAT_YAML"}
    cluster.root.Config.Publish(namespace=namespace, edit={"set": [item]})


def test_the_client_merges_the_profiles_and_sees_a_new_release(cluster, load):
    common = "server: {port: 80}\nhosts: [a, b]\nv: 1.10\n---\nspring.profiles: eu\neu: true"
    publish(cluster, "acme/default/shop", common)
    publish(cluster, "acme/prod/shop", "server: {port: 81}\nhosts: [c]")
    assert load(name="shop")["port"] == 80
    merged = {"server": {"port": 81}, "hosts": ["c"], "v": 1.1, "eu": True}
    assert load(name="shop", profiles=["prod", "eu"]) == {"port": 81, "object": merged}
    publish(cluster, "acme/prod/shop", "server: {port: 82}")
    assert load(name="shop", profiles="prod", label="main")["port"] == 82


def test_the_client_reports_a_wrong_password(load):
    assert load(name="shop", auth={"user": "shop", "pass": "wrong"}) == {"error": "Invalid response: 401"}


def test_a_jwt_is_the_clients_password(cluster, load, tmp_path):
    publish(cluster, "acme/default/by-jwt", "server: {port: 82}")
    with Issuer(tmp_path) as issuer:
        issuer.trust(cluster.root, "shop")
        assert load(name="by-jwt", auth={"user": "anybody", "pass": issuer.token()})["port"] == 82
