"""The two sides of `cairn migrate bridge`, and the bridge between them."""

import contextlib
import pathlib
import shutil
import types

import pytest

from . import prometheus
from .auth import AuthCluster, ask_http
from .cluster import Member, free_port
from .consul import CONSUL_VERSION, ConsulApi, conda_program, real_consul
from .eureka import Eureka
from .java import build_java, needs_maven
from .logins import Cairn
from .program import find_build_directory
from .waiting import wait_until

SECONDS = 120
EUREKA_SERVER = pathlib.Path(__file__).resolve().parents[1] / "conformance/spring_reference/servers"
# Without these, Spring asks DNS for the name of the machine's address.
SPRING_ON_LOOPBACK = [
    "--server.address=127.0.0.1",
    "--spring.cloud.inetutils.ignored-interfaces=.*",
    "--spring.cloud.inetutils.default-ip-address=127.0.0.1",
    "--eureka.instance.hostname=127.0.0.1",
]


class Side:
    """An instance is known by its service and address. `server` is the process of the first endpoint."""

    def __init__(self, endpoints, server, headers=None):
        self.endpoints, self.server, self.headers = endpoints, server, headers

    def listed(self, service):
        """Returns for example ["10.0.0.1", "copy of 10.0.0.2, down"]."""
        return sorted(
            ("copy of " if one["id"].startswith("copy-") else "") + one["address"] + ("" if one["up"] else ", down")
            for one in self.instances(service)
        )

    def await_list(self, service, *expected):
        def is_as_expected():
            assert self.listed(service) == sorted(expected), self.listed(service)
            return True

        wait_until(is_as_expected, SECONDS, f"{service} to be {expected}", every=0.05)


class ConsulSide(Side):
    option = "--consul"

    @property
    def urls(self):
        return ",".join(f"http://{endpoint}" for endpoint in self.endpoints)

    def api(self, member=0, headers=None):
        return ConsulApi(self.endpoints[member], headers=headers or self.headers)

    def put(self, service, address, up=True, meta=None):
        """With `up` None, the instance has no check."""
        check = {"CheckID": service, "Name": "up", "ServiceID": service, "Status": "passing" if up else "critical"}
        fields = {"Service": service, "Port": 80, "Meta": meta or {}, "Tags": ["blue"]}
        body = {"Node": f"host-{address}", "Address": address, "Service": fields}
        if up is not None:
            body["Check"] = check
        self.api().put("catalog/register", body)

    def drop(self, service, address):
        self.api().put("catalog/deregister", {"Node": f"host-{address}", "ServiceID": service})

    def services(self):
        return set(self.api().get("catalog/services")) - {"consul"}

    def instances(self, service):
        return [
            {
                "id": entry["Service"]["ID"],
                "address": entry["Service"]["Address"] or entry["Node"]["Address"],
                "port": entry["Service"]["Port"],
                "meta": entry["Service"]["Meta"],
                "up": all(check["Status"] == "passing" for check in entry["Checks"]),
            }
            for entry in self.api().get(f"health/service/{service}")
        ]


class EurekaSide(Side):
    option = "--eureka"

    @property
    def urls(self):
        return ",".join(f"http://{endpoint}/eureka" for endpoint in self.endpoints)

    def api(self, member=0):
        return Eureka(types.SimpleNamespace(ports={"eureka": self.endpoints[member]}))

    def put(self, service, address, up=True, meta=None):
        fields = {"ipAddr": address, "status": "UP" if up else "DOWN", "metadata": meta or {}, "vipAddress": service}
        self.api().register(service, f"host-{address}", port={"$": 80, "@enabled": "true"}, **fields)

    def drop(self, service, address):
        assert self.api().status("DELETE", f"apps/{service.upper()}/host-{address}") == 200

    def services(self):
        return {app.lower() for app, _ in self.api().listed()[0]}

    def instances(self, service):
        return [
            {
                "id": one["instanceId"],
                "address": one["ipAddr"],
                "port": one["port"]["$"],
                "meta": one["metadata"],
                "up": one["status"] == "UP",
            }
            for (app, _), one in self.api().listed()[0].items()
            if app == service.upper()
        ]


def side_of(cluster, protocol):
    endpoints = [member.ports[protocol] for member in cluster.members]
    return (ConsulSide if protocol == "consul" else EurekaSide)(endpoints, cluster.members[0])


def skip_without_real_registry(protocol):
    if protocol == "consul" and shutil.which("micromamba") is None:
        pytest.skip("this test needs micromamba")
    if protocol == "eureka" and needs_maven.args[0]:
        pytest.skip(needs_maven.kwargs["reason"])


@contextlib.contextmanager
def real_eureka(folder, has_cache, *more_options, port=None, peer=None):
    """`peer` is the endpoint to which it replicates."""
    java, port = build_java(EUREKA_SERVER, find_build_directory()), port or free_port()
    url = f"http://127.0.0.1:{port}/eureka/"
    options = [f"--server.port={port}", *SPRING_ON_LOOPBACK, "--eureka.client.register-with-eureka=false"]
    peers = f"{url},http://{peer}/eureka/" if peer else url
    options += [f"--eureka.client.service-url.defaultZone={peers}", f"--eureka.server.my-url={url}", *more_options]
    options += ["--eureka.client.fetch-registry=false", f"--eureka.server.use-read-only-response-cache={has_cache}"]
    server = Member("eureka", [*java, "reference.EurekaServer", *options], port, folder / f"eureka{port}.log")
    server.start()
    try:
        wait_until(lambda: ask_http(server.endpoint, "GET", "/eureka/apps")[0] < 500, SECONDS, "Eureka", every=0.2)
        yield EurekaSide([server.endpoint], server)
    finally:
        server.kill()


@contextlib.contextmanager
def old_registry(protocol, folder, cairnd=None, has_cache=False):
    """The real server, or with `cairnd` a member that plays it."""
    if cairnd:
        with AuthCluster(cairnd) as cluster:
            yield side_of(cluster, protocol)
    elif protocol == "consul":
        with real_consul(conda_program("consul", CONSUL_VERSION), folder) as api:
            yield ConsulSide([api.endpoint], api.server)
    else:
        with real_eureka(folder, has_cache) as side:
            yield side


class Move:
    """A context manager that kills its bridges. `cairn` runs any command against the new cluster."""

    def __init__(self, cli, protocol, old, cluster, folder):
        self.protocol, self.old, self.cluster, self.folder = protocol, old, cluster, folder
        self.new = side_of(cluster, protocol)
        self.cairn = Cairn(cli, "--endpoints", ",".join(cluster.endpoints))
        self.bridges = []

    @property
    def options(self):
        return [self.old.option, self.old.urls, "--to", self.new.urls]

    def run(self, command, *options, code=0):
        return self.cairn("migrate", command, *self.options, *options, code=code)

    def status(self):
        return self.cairn.json("migrate", "status", *self.options, code=None)

    def start_bridge(self, *options, settle="3s"):
        command = [*self.cairn.command, "migrate", "bridge", *self.options, "--settle", settle, *options]
        bridge = Member("bridge", command, 0, self.folder / f"bridge{len(self.bridges)}.log")
        self.bridges.append(bridge)
        bridge.start()
        bridge.await_log("the bridge runs")
        return bridge

    def findings(self):
        report = self.cairn.json("doctor", code=None)
        return [finding["text"] for finding in report["findings"] if finding["check"] == "bridge"]

    def bridge_states(self):
        series = prometheus.parse(ask_http(self.cluster.endpoints[0], "GET", "/metrics")[2])["cairn_bridges"]
        return {dict(labels)["state"]: value for labels, value in series.items() if value}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for bridge in self.bridges:
            bridge.kill()
            print(bridge.log())
