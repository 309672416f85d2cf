"""The APIs of Eureka, ZooKeeper and DNS, beside Spring's Eureka server, three of ZooKeeper's and CoreDNS."""

import contextlib
import functools
import json
import pathlib
import re
import subprocess
import tempfile
from collections.abc import Iterator

from eureka_load.spring_server import spring_server
from harness import wait_until
from harness.cluster import Member, free_port
from harness.consul import conda_program
from harness.eureka import JSON, instance_of
from harness.zookeeper import connect
from harness.zookeeper_ensemble import Ensemble

from .etcd import send_all
from .native import instance, register
from .suite import Suite, data_folder
from .timing import Case, Request, Servers, alone, load, loaded, read, wrk

COREDNS_VERSION = "1.8.4"
DNS_INSTANCES = 3  # of each service
DNS_SERVICES = 10_000
JVM_WARM_UP_SECONDS = 5


@contextlib.contextmanager
def eureka_server() -> Iterator[Servers]:
    # With that cache, a read after a write would give the old answer.
    with spring_server({"eureka.server.use-read-only-response-cache": "false"}) as (port, process):
        servers = Servers({"eureka": f"127.0.0.1:{port}", "jvm": ""}, [process.pid])
        wait_until(lambda: Request("/eureka/apps", port="eureka").send(servers), 300, "Eureka", 0.2)
        yield servers


def prepare_eureka(servers: Servers, is_large: bool) -> list[Case]:
    def registration(number: int, version: str = "1") -> Request:
        body = {"instance": instance_of(f"app{number // 10}", f"i{number}", metadata={"v": version})}
        headers = {"Content-Type": "application/json"}
        return Request(f"/eureka/apps/APP{number // 10}", "POST", json.dumps(body), "eureka", headers)

    def ids_in(text: str) -> list[str]:
        return sorted(re.findall(r'"instanceId":"(\w+)"', text))

    send_all(servers, [registration(number) for number in range(5000 if is_large else 10)])
    write, heartbeat = registration(7, "COUNT"), Request("/eureka/apps/APP0/i1", "PUT", port="eureka")
    reads = {path: Request(f"/eureka/{path}", port="eureka", headers=JSON) for path in ("apps", "apps/APP0")}
    if "jvm" in servers.ports:
        wrk(servers, [write, heartbeat, *reads.values()], 1, JVM_WARM_UP_SECONDS)
    cases = [alone("Eureka's heartbeat", heartbeat)]
    for path, plain in reads.items():
        # Eureka's clients take gzip, and the comparison needs the text.
        packed = Request(plain.path, port="eureka", headers={**JSON, "Accept-Encoding": "gzip"})
        at_rest, after_write = read(f"Eureka's {path}", packed, write, ids_in)
        cases += [Case(at_rest.name, at_rest.measure, read("", plain, write, ids_in)[0].answer), after_write]
    return cases


@contextlib.contextmanager
def zookeeper_servers() -> Iterator[Servers]:
    with data_folder() as data, Ensemble(members=3, java_flags=(), parent=data) as ensemble:
        ensemble.start()
        for member in ensemble.members:
            connect(member.zookeeper).close()
        hosts = ",".join(member.zookeeper for member in ensemble.members)
        yield Servers({"zookeeper": hosts, "jvm": ""}, [member.pid for member in ensemble.members])


def prepare_zookeeper(servers: Servers, is_large: bool) -> list[Case]:
    """cairn-load checks each answer."""
    options = {"endpoints": servers.ports["zookeeper"], "keys": 20_000 if is_large else 100, "value_bytes": 100}
    if not is_large:
        load(servers, "zookeeper-fill", batch=10, **options | {"keys": 20_000})
    for workload in ("get", "set") if "jvm" in servers.ports and not is_large else ():
        load(servers, f"zookeeper-{workload}", seconds=JVM_WARM_UP_SECONDS, **options)
    return [loaded(f"ZooKeeper's {workload}", f"zookeeper-{workload}", 0.5, **options) for workload in ("get", "set")]


def dns_instances() -> list[dict[str, object]]:
    return [instance(f"s{number // DNS_INSTANCES}", number) for number in range(DNS_SERVICES * DNS_INSTANCES)]


def addresses_of(name: str, servers: Servers) -> list[str]:
    host, port = servers.ports["dns"].split(":")
    command = ["dig", "+short", f"@{host}", "-p", port, name]
    return sorted(subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout.split())


@contextlib.contextmanager
def coredns_server() -> Iterator[Servers]:
    with tempfile.TemporaryDirectory() as name:
        folder, port = pathlib.Path(name), free_port()
        records = [f"{one['service']}.service 0 IN A {one['address']}\n" for one in dns_instances()]
        (folder / "zone").write_text("".join(["@ 0 IN SOA ns admin 1 60 60 60 0\n", *records]))
        (folder / "Corefile").write_text(f"cairn:{port} {{\nbind 127.0.0.1\nfile {folder}/zone\n}}\n")
        command = [str(conda_program("coredns", COREDNS_VERSION)), "-conf", str(folder / "Corefile")]
        server = Member("coredns", command, port, folder / "log")
        server.start()
        try:
            servers = Servers({"dns": server.endpoint}, [server.pid])
            wait_until(lambda: len(addresses_of("s1.service.cairn", servers)) == DNS_INSTANCES, 60, "CoreDNS", 0.2)
            yield servers
        finally:
            server.kill()


def dnsperf(services: int, servers: Servers) -> float:
    host, port = servers.ports["dns"].split(":")
    with tempfile.NamedTemporaryFile("w") as questions:
        print(*(f"s{number}.service.cairn A" for number in range(services)), sep="\n", file=questions, flush=True)
        used, printed = servers.run("dnsperf", "-s", host, "-p", port, "-d", questions.name, "-l", str(servers.seconds))
    return used / int(re.findall(r"NOERROR (\d+)", printed)[0])


def prepare_dns(servers: Servers, is_large: bool) -> list[Case]:
    if "client" in servers.ports and not is_large:
        register(servers, dns_instances())
    measure = functools.partial(dnsperf, DNS_SERVICES if is_large else 10)
    return [Case("DNS: a service's addresses", measure, functools.partial(addresses_of, "s7.service.cairn"))]


EUREKA = Suite(prepare_eureka, "Eureka", eureka_server)
ZOOKEEPER = Suite(prepare_zookeeper, "ZooKeeper", zookeeper_servers)
DNS = Suite(prepare_dns, f"CoreDNS {COREDNS_VERSION}", coredns_server)
