"""Spring applications on Eureka and on Consul call each other over HTTPS. Each service also has a standby."""

import contextlib
import itertools
import pathlib
import subprocess

import pytest
import requests
from harness import find_server, wait_until
from harness.auth import AuthCluster
from harness.cluster import free_port
from harness.java import build_java, needs_maven
from harness.tls import Authority

pytestmark = needs_maven

SECONDS = 240
CALLS = 20
SERVICES = ("on-eureka", "on-consul")


@pytest.fixture(scope="module")
def cluster(request):
    with AuthCluster(find_server(request.config.getoption("--server"))) as running:
        yield running


def registry_properties(cluster, service, metadata):
    """Both clients register the host name, which is all that the certificate has."""
    member = cluster.members[0]
    if service == "on-eureka":
        return {
            "spring.cloud.consul.enabled": "false",
            "eureka.client.service-url.defaultZone": f"http://{member.ports['eureka']}/eureka/",
            "eureka.client.registry-fetch-interval-seconds": 1,
            "eureka.instance.hostname": "localhost",
            "eureka.instance.ip-address": "127.0.0.1",
            "eureka.instance.secure-port-enabled": "true",
        } | {f"eureka.instance.metadata-map.{key}": value for key, value in metadata.items()}
    return {
        "eureka.client.enabled": "false",
        "spring.cloud.consul.host": "127.0.0.1",
        "spring.cloud.consul.port": member.endpoint.rpartition(":")[2],
        "spring.cloud.consul.discovery.hostname": "localhost",
        "spring.cloud.consul.discovery.scheme": "https",
        "spring.cloud.consul.discovery.query-passing": "true",
        "spring.cloud.consul.discovery.health-check-interval": "1s",
        "spring.cloud.consul.discovery.health-check-tls-skip-verify": "true",
    } | {f"spring.cloud.consul.discovery.metadata.{key}": value for key, value in metadata.items()}


class Applications:
    """The ports of the running applications, by service and role."""

    def __init__(self, authority):
        self.authority, self.ports = authority, {}

    def get(self, service, role, path):
        url = f"https://localhost:{self.ports[service, role]}{path}"
        return requests.get(url, verify=self.authority.cert, timeout=SECONDS)

    def callees(self, caller, service):
        answers = [self.get(caller, "main", f"/call/{service}") for _ in range(CALLS)]
        return {answer.text if answer.ok else answer.status_code for answer in answers}


@pytest.fixture(scope="module")
def applications(cluster, build_directory, tmp_path_factory):
    java = build_java(pathlib.Path(__file__).parent / "spring_calls", build_directory)
    folder = tmp_path_factory.mktemp("spring")
    running = Applications(Authority(folder / "authority"))
    identity = running.authority.issue("shop", hosts=["localhost"])
    trusted = folder / "trusted.p12"
    keytool = ["keytool", "-importcert", "-noprompt", "-file", running.authority.cert, "-keystore", trusted]
    subprocess.run([*keytool, "-storepass", "sesame"], check=True, capture_output=True)
    java += [f"-Djavax.net.ssl.trustStore={trusted}", "-Djavax.net.ssl.trustStorePassword=sesame", "calls.Caller"]
    with contextlib.ExitStack() as stack:
        for service, role in itertools.product(SERVICES, ("main", "standby")):
            running.ports[service, role] = free_port()
            properties = registry_properties(cluster, service, {"weight": 0} if role == "standby" else {}) | {
                "name": f"{service} {role}",
                "spring.application.name": service,
                "spring.cloud.loadbalancer.cache.enabled": "false",
                "server.address": "127.0.0.1",
                "server.port": running.ports[service, role],
                "server.ssl.certificate": identity.cert,
                "server.ssl.certificate-private-key": identity.key,
                # Without these, Spring asks DNS for the name of the machine's address.
                "spring.cloud.inetutils.ignored-interfaces": ".*",
                "spring.cloud.inetutils.default-ip-address": "127.0.0.1",
            }
            options = [f"--{name}={value}" for name, value in properties.items()]
            process = stack.enter_context(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *java, *options]))
            stack.callback(process.kill)
        for service in SERVICES:
            wait_until(lambda service=service: len(healthy(cluster, service)) == 2, SECONDS, service, 0.2)
        yield running


def healthy(cluster, service):
    return cluster.root.Registry.Discover(service=service, selector={"only_healthy": True}).instances


def wait_for_callees(applications, role):
    for caller, service in itertools.product(SERVICES, repeat=2):

        def reaches_only_that_role(caller=caller, service=service):
            assert applications.callees(caller, service) == {f"{service} {role}"}
            return True

        wait_until(reaches_only_that_role, SECONDS, f"{caller} to call {service}", 0.2)


def test_a_standby_gets_calls_only_while_the_main_instance_is_drained(cluster, applications):
    mains = [
        {"service": one.service, "id": one.id}
        for name in SERVICES
        for one in healthy(cluster, name)
        if not one.HasField("weight")
    ]
    assert len(mains) == 2
    for main in mains:
        cluster.root.Registry.Drain(instance=main)
    wait_for_callees(applications, "standby")
    # Spring reports OUT_OF_SERVICE from Eureka's list as its own health, so a standby must not have that status.
    assert applications.get("on-eureka", "main", "/actuator/health").status_code == 503

    for main in mains:
        cluster.root.Registry.Drain(instance=main, cancel=True)
    wait_for_callees(applications, "main")
    for caller, service in itertools.product(SERVICES, repeat=2):
        assert applications.callees(caller, service) == {f"{service} main"}

    # A probe must not take a standby for dead, also once it has read its own entry.
    wait_until(
        lambda: applications.get("on-eureka", "standby", "/call/on-eureka").text == "on-eureka main",
        SECONDS,
        "its list",
    )
    for service in SERVICES:
        assert applications.get(service, "standby", "/actuator/health").json() == {"status": "UP"}
        assert len(healthy(cluster, service)) == 2
