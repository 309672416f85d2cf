"""Spring's clients for Eureka and Config Server. One process of spring_netflix/ serves all tests. Maven builds it."""

import pathlib
import re
import subprocess

import pytest
import requests
from harness import Cluster, find_build_directory, find_server, wait_until
from harness.api import SOURCE_ROOT
from harness.cluster import free_port
from harness.java import build_java, needs_maven
from harness.logins import as_root, client_of, own_settings, set_up

pytestmark = needs_maven

SECONDS = 120
LOGIN = ("shop", "sesame")
INSTANCE_ID = "127.0.0.1:shop:1"
# Lines that the Eureka client logs.
FULL_FETCH = "Getting all instance registry info"
DELTA = "Got delta update with apps hashcode"
PROFILES_IN_ONE_FILE = """\
pool:
  size: 1
  name: plain
---
spring.config.activate.on-profile: prod
pool:
  size: 2
---
spring.config.activate.on-profile: staging
pool:
  size: 3
"""


class Shop:
    """The running application."""

    def __init__(self, port, folder):
        self.port, self.url = port, f"http://127.0.0.1:{port}"
        self.log_path, self.settings_path = folder / "shop.log", folder / "application.yml"
        self.process = None

    def get(self, path):
        answer = requests.get(self.url + path, timeout=SECONDS)
        answer.raise_for_status()
        return answer

    def post(self, path, body):
        answer = requests.post(self.url + path, json=body, timeout=SECONDS)
        answer.raise_for_status()
        return answer

    def property(self, name):
        return self.get(f"/property/{name}").text

    def refresh(self):
        """Returns the names of the changed properties."""
        return self.post("/actuator/refresh", {}).json()

    def wait_to_find(self, service, urls):
        wait_until(lambda: self.get(f"/instances/{service}").json() == urls, SECONDS, f"{service} at {urls}", 0.2)

    def logged(self, text):
        return self.log_path.read_text().count(text)

    def wait_for_deltas(self, count):
        wanted = self.logged(DELTA) + count
        wait_until(lambda: self.logged(DELTA) >= wanted, SECONDS, f"{count} more deltas", 0.2)


@pytest.fixture(scope="module")
def cluster(request):
    program = find_server(request.config.getoption("--server"))
    with Cluster(program, flags=["--election-timeout=5000"], start=False) as running:
        for member in running.members:
            member.set_flags(
                listen_eureka_urls=f"http://127.0.0.1:{free_port()}",
                listen_spring_config_urls=f"http://127.0.0.1:{free_port()}",
            )
        running.start()
        yield running


@pytest.fixture(scope="module")
def cairn(cluster, tmp_path_factory):
    """Root's command line. Authentication is on, and the user shop has only the rights that the application needs."""
    with own_settings(tmp_path_factory.mktemp("settings")):
        nobody = client_of(find_build_directory() / "cairn", cluster)
        set_up(nobody, "--closed", "--yes")
        root = as_root(nobody)
        root("user", "add", LOGIN[0], "--password-file", "-", stdin=LOGIN[1] + "\n")
        root("role", "add", "shop")
        root("role", "grant", "shop", "service", "write", "--name", "shop")
        root("role", "grant", "shop", "service", "read", "--name", "stock", "--prefix")
        root("role", "grant", "shop", "config", "read", "--namespace", "acme", "--prefix")
        root("user", "grant-role", LOGIN[0], "shop")
        yield root


@pytest.fixture(scope="module")
def configuration(cairn, tmp_path_factory):
    for namespace, key, value in [
        ("default/application", "currency", "EUR"),
        ("default/shop", "database", "default shop"),
        ("prod/application", "database", "prod application"),
        ("prod/shop", "greeting", "from cairn"),
        ("prod/shop", "region", "anywhere"),
        ("eu/shop", "region", "Europe"),
        ("staging/shop", "currency", "play money"),
    ]:
        cairn("config", "set", f"acme/{namespace}", key, value)
    cairn("config", "set", "acme/prod/shop", "servers", '[{"url": "a"}, {"url": "b"}]', "--format", "json")
    file = tmp_path_factory.mktemp("configuration") / "application.yml"
    file.write_text(PROFILES_IN_ONE_FILE)
    cairn("config", "set", "acme/default/shop", "application.yml", "--file", file)


def documented_file(cluster):
    """The application.yml of docs/protocols/spring-config.md, with the first member's port."""
    page = (SOURCE_ROOT / "docs/protocols/spring-config.md").read_text()
    (text,) = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)
    assert "http://127.0.0.1:8888" in text
    return text.replace("http://127.0.0.1:8888", cluster.members[0].flag("listen-spring-config-urls"))


def documented_eureka_property(cluster):
    """The property of docs/protocols/eureka.md, with the login and the ports of the first two members."""
    (text,) = re.findall(r"`(eureka\.client\.service-url\S+)`", (SOURCE_ROOT / "docs/protocols/eureka.md").read_text())
    for number, member in enumerate(cluster.members[:2], 1):
        url = member.flag("listen-eureka-urls").replace("//", f"//{':'.join(LOGIN)}@")
        text = text.replace(f"http://m{number}:8761", url)
    assert text.count("://") == text.count("@127.0.0.1:") == 2, text
    return text


@pytest.fixture(scope="module")
def shop(cluster, configuration, build_directory):
    java = build_java(pathlib.Path(__file__).parent / "spring_netflix", build_directory)
    folder = build_directory / "spring_netflix"
    application = Shop(free_port(), folder)
    application.settings_path.write_text(documented_file(cluster))
    properties = {
        "spring.profiles.active": "prod,eu",
        "spring.cloud.config.username": LOGIN[0],
        "spring.cloud.config.password": LOGIN[1],
        "spring.cloud.config.label": "canary",
        "eureka.client.registry-fetch-interval-seconds": 1,
        "eureka.client.initial-instance-info-replication-interval-seconds": 1,
        "eureka.client.instance-info-replication-interval-seconds": 1,
        "eureka.instance.lease-renewal-interval-in-seconds": 1,
        "eureka.instance.instance-id": INSTANCE_ID,
        "eureka.instance.hostname": "127.0.0.1",
        "eureka.instance.ip-address": "127.0.0.1",
        "eureka.instance.metadata-map.zone": "north",
        "server.address": "127.0.0.1",
        "server.port": application.port,
        "management.endpoints.web.exposure.include": "refresh,serviceregistry",
        "logging.level.com.netflix.discovery.DiscoveryClient": "DEBUG",
        # Without these, Spring asks DNS for the name of the machine's address.
        "spring.cloud.inetutils.ignored-interfaces": ".*",
        "spring.cloud.inetutils.default-ip-address": "127.0.0.1",
    }
    command = ["setpriv", "--pdeathsig", "KILL", *java, "shop.Shop", "--" + documented_eureka_property(cluster)]
    command += [f"--{name}={value}" for name, value in properties.items()]
    with (
        application.log_path.open("w") as log,
        subprocess.Popen(command, cwd=folder, stdout=log, stderr=log) as process,
    ):
        application.process = process
        try:
            wait_until(lambda: process.poll() is not None or application.logged("Started Shop"), 400, "Spring", 0.2)
            assert process.poll() is None, application.log_path.read_text()
            yield application
        finally:
            process.kill()


def instances_of_shop(cairn):
    # The command's exit code is not 0 if it finds no instance.
    return cairn.json("service", "discover", "shop", code=None)["instances"]


def wait_for_state(cairn, state):
    def states():
        return [instance["state"] for instance in instances_of_shop(cairn)]

    wait_until(lambda: states() == [state], SECONDS, f"the state {state}", 0.2)


def test_it_starts_from_the_namespaces_of_its_profiles(shop):
    assert shop.property("currency") == "EUR"
    assert shop.property("database") == "prod application"
    assert shop.property("region") == "Europe"
    assert shop.get("/property/servers%5B1%5D.url").text == "b"


def test_a_value_beats_the_local_file_of_the_profile(shop):
    assert shop.property("local-only") == "from the local file"
    assert shop.property("greeting") == "from cairn"


def test_a_yaml_item_gives_the_documents_of_the_active_profiles(shop):
    assert (shop.property("pool.name"), shop.property("pool.size")) == ("plain", "2")


def test_both_ports_refuse_a_wrong_password(cluster, cairn):
    for flag, path in (("listen-eureka-urls", "/eureka/apps"), ("listen-spring-config-urls", "/acme/shop/prod")):
        url = cluster.members[0].flag(flag) + path
        statuses = [requests.get(url, auth=login, timeout=SECONDS).status_code for login in (LOGIN, ("shop", "x"))]
        assert statuses == [200, 401]


def test_other_apis_find_it(cluster, cairn, shop):
    wait_for_state(cairn, "passing")
    (instance,) = instances_of_shop(cairn)
    assert (instance["id"], instance["address"], instance["zone"]) == (INSTANCE_ID, "127.0.0.1", "north")
    url = f"http://{cluster.endpoints[1]}/v1/health/service/shop?passing"
    (entry,) = requests.get(url, auth=LOGIN, timeout=SECONDS).json()
    assert (entry["Service"]["Address"], entry["Service"]["Port"]) == ("127.0.0.1", shop.port)


def test_deltas_alone_bring_the_instances_of_another_api(cairn, shop):
    # The client fetches the full list for as long as its own list is empty.
    shop.wait_to_find("shop", [shop.url])
    shop.wait_for_deltas(2)
    full_fetches = shop.logged(FULL_FETCH)
    assert full_fetches > 0

    cairn("service", "register", "stock", "127.0.0.2:81", "--id", "s1")
    cairn("service", "register", "stock", "127.0.0.3:82", "--id", "s2")
    cairn("service", "register", "unreadable", "127.0.0.4:83", "--id", "u1")
    shop.wait_to_find("stock", ["http://127.0.0.2:81", "http://127.0.0.3:82"])
    cairn("service", "drain", "stock", "s1")
    shop.wait_to_find("stock", ["http://127.0.0.3:82"])
    cairn("service", "drain", "stock", "s1", "--cancel")
    cairn("service", "deregister", "stock", "s2")
    shop.wait_to_find("stock", ["http://127.0.0.2:81"])
    cairn("service", "deregister", "stock", "s1")
    shop.wait_to_find("stock", [])

    shop.wait_for_deltas(2)
    assert shop.logged(FULL_FETCH) == full_fetches
    assert shop.get("/instances/unreadable").json() == []


@pytest.mark.parametrize("ending", ["UP", "CANCEL_OVERRIDE"])
def test_out_of_service_is_a_drain(cairn, shop, ending):
    wait_for_state(cairn, "passing")
    shop.post("/actuator/serviceregistry", {"status": "OUT_OF_SERVICE"})
    wait_for_state(cairn, "draining")
    shop.wait_to_find("shop", [])
    assert shop.get("/actuator/serviceregistry").json()["status"] == "OUT_OF_SERVICE"
    shop.post("/actuator/serviceregistry", {"status": ending})
    wait_for_state(cairn, "passing")
    shop.wait_to_find("shop", [shop.url])

    # The end of the drain must not hide the application's own failures.
    for status, state in (("DOWN", "critical"), ("UP", "passing")):
        shop.post(f"/status/{status}", {})
        wait_for_state(cairn, state)


def test_it_registers_again_after_its_removal(cairn, shop):
    wait_for_state(cairn, "passing")
    before = shop.logged("Re-registering")
    cairn("service", "deregister", "shop", INSTANCE_ID)
    wait_for_state(cairn, "passing")
    assert shop.logged("Re-registering") > before


def test_it_stays_registered_and_informed_over_its_limit(cluster, cairn, shop):
    wait_for_state(cairn, "passing")
    before, (instance,) = shop.logged("Re-registering"), instances_of_shop(cairn)
    cairn("user", "limit", LOGIN[0], "--rate=1")
    try:
        url = cluster.members[0].flag("listen-spring-config-urls") + "/acme/shop/prod"
        wanted = shop.logged(DELTA) + 5

        def fetch_until_informed():
            requests.get(url, auth=LOGIN, timeout=SECONDS).raise_for_status()
            return shop.logged(DELTA) >= wanted

        wait_until(fetch_until_informed, SECONDS, "five more deltas")
        assert any(each["over_limit_per_s"] for each in cairn.json("top")["callers"])
        assert shop.logged("Re-registering") == before
        # Spring deregisters at each refresh. A heartbeat can then overtake the delayed registration, and gets 404.
        for _ in range(5):
            shop.refresh()
        assert any(each["over_limit_per_s"] for each in cairn.json("top")["callers"])
        shop.wait_for_deltas(3)
        wait_for_state(cairn, "passing")
    finally:
        cairn("user", "limit", LOGIN[0], "--clear")
    wait_for_state(cairn, "passing")
    assert [each["id"] for each in instances_of_shop(cairn)] == [instance["id"]]


def test_a_refresh_brings_a_new_release(cairn, shop):
    cairn("config", "set", "acme/prod/shop", "motto", "new")
    assert shop.property("motto") == "none"
    assert "motto" in shop.refresh()
    assert shop.property("motto") == "new"


def test_a_rollout_reaches_it_at_the_step_of_its_label(cairn, shop):
    cairn("config", "set", "acme/prod/shop", "checkout", "quick", "--draft", "next")
    steps = ["--step", "label:spring-label=testers", "--step", "label:spring-label=canary"]
    cairn("config", "rollout", "start", "acme/prod/shop", "next", *steps)
    shop.refresh()
    assert shop.property("checkout") == "none"
    cairn("config", "rollout", "promote", "acme/prod/shop")
    shop.refresh()
    assert shop.property("checkout") == "quick"
    cairn("config", "rollout", "abort", "acme/prod/shop")
    shop.refresh()
    assert shop.property("checkout") == "none"


def test_it_survives_the_loss_of_either_listed_member(cluster, cairn, shop):
    """The client chooses its member itself, so both are killed in turn."""
    # A refresh reads the local file again.
    uris = ",".join(member.flag("listen-spring-config-urls") + "/acme" for member in cluster.members[:2])
    shop.settings_path.write_text(
        f"spring:\n  application.name: shop\n  config.import: 'configserver:'\n  cloud.config.uri: {uris}\n"
    )
    shop.refresh()
    wait_for_state(cairn, "passing")
    for number, member in enumerate(cluster.members[:2]):
        member.kill()
        wait_until(lambda: cairn("service", "list"), SECONDS, "a leader")
        cairn("service", "register", f"stock-{number}", "127.0.0.2:81", "--id", "s1")
        shop.wait_to_find(f"stock-{number}", ["http://127.0.0.2:81"])
        cairn("service", "deregister", "shop", INSTANCE_ID)
        wait_for_state(cairn, "passing")
        cairn("config", "set", "acme/prod/shop", "lost", member.name)
        shop.refresh()
        assert shop.property("lost") == member.name
        wait_for_state(cairn, "passing")
        member.start()
        ready = f"http://{member.endpoint}/readyz"
        wait_until(lambda url=ready: requests.get(url, timeout=SECONDS).ok, SECONDS, f"{member.name} to be ready")


def test_it_deregisters_when_it_stops(cairn, shop):
    """This test ends the application, so it is the last."""
    wait_for_state(cairn, "passing")
    shop.process.terminate()
    shop.process.wait(SECONDS)
    assert instances_of_shop(cairn) == []
