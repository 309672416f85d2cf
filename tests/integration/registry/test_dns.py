"""Services over DNS, asked with dig from three real members."""

import signal
import socket
import subprocess

import grpc
import pytest

from harness import Api, Client, Cluster, despite_elections, wait_until
from harness.cluster import free_port

REGISTRY_PROTO = "proto/cairn/v1/registry.proto"


@pytest.fixture(scope="module")
def registry_api():
    return Api(REGISTRY_PROTO)


def _cluster(server, flags=()):
    cluster = Cluster(server, flags=flags, start=False)
    ports = []
    for member in cluster.members:
        ports.append(free_port(ports))
        member.command.append(f"--listen-dns-urls=dns://127.0.0.1:{ports[-1]}")
    try:
        cluster.start()
    except BaseException:
        cluster.close()
        raise
    cluster.dns_ports = ports
    return cluster


@pytest.fixture(scope="module")
def dns(server):
    with _cluster(server) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def registry(dns, registry_api):
    with Client(registry_api, dns.endpoints[0]) as client:
        yield client.Registry


def register(registry, api, service, number, **fields):
    """An instance 10.0.0.`number`:`8000 + number`, permanent unless `fields` say otherwise."""
    request = api.RegisterRequest()
    instance = request.instances.add(service=service, id=f"i{number}", address=f"10.0.0.{number}")
    instance.ports.add(number=8000 + number)
    for name, value in fields.items():
        if isinstance(value, list):
            getattr(instance, name).extend(value)
        else:
            setattr(instance, name, value)
    result = despite_elections(lambda: registry.Register(request, timeout=10)).results[0]
    assert result.code == 0, result


def dig(port, name, kind="A", *options):
    """The answer section as lists of words; the status; the whole text."""
    command = ["dig", "@127.0.0.1", "-p", str(port), "+tries=1", "+timeout=20", "+noall", "+comments", "+answer",
               "+authority", *options, name, kind]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=30)
    text = ended.stdout
    status = next((line.split("status: ")[1].split(",")[0] for line in text.splitlines() if "status: " in line), None)
    answers, inside = [], False
    for line in text.splitlines():
        if line.startswith(";;"):
            inside = line.startswith(";; ANSWER SECTION")
        elif inside and line:
            answers.append(line.split())
    return answers, status, text


def addresses(port, name, *options):
    return sorted(record[4] for record in dig(port, name, "A", *options)[0])


def test_every_member_answers_with_the_instances(dns, registry, registry_api):
    for number in (1, 2, 3):
        register(registry, registry_api, "web", number)
    for port in dns.dns_ports:
        wait_until(lambda: addresses(port, "web.service.cairn") == ["10.0.0.1", "10.0.0.2", "10.0.0.3"], 10,
                   "all three instances in DNS")


def test_srv_records_carry_priority_weight_and_port(dns, registry, registry_api):
    register(registry, registry_api, "api", 7, priority=3, weight=20)
    port = dns.dns_ports[0]
    for name in ("api.service.cairn", "_api._tcp.service.cairn", "api.service.dc1.cairn"):
        answers, status, _ = dig(port, name, "SRV")
        assert status == "NOERROR"
        assert [record[4:] for record in answers] == [["3", "20", "8007", "0a000007.addr.cairn."]]
    assert addresses(port, "0a000007.addr.cairn") == ["10.0.0.7"]
    additional = dig(port, "api.service.cairn", "SRV", "+additional")[2]
    assert "0a000007.addr.cairn.\t1\tIN\tA\t10.0.0.7" in additional


def test_tags_zones_and_namespaces(dns, registry, registry_api):
    register(registry, registry_api, "tagged", 1, tags=["blue"], zone="eu-1")
    register(registry, registry_api, "tagged", 2, tags=["green"], zone="eu-2")
    register(registry, registry_api, "tagged", 3, namespace="shop")
    port = dns.dns_ports[0]
    assert addresses(port, "blue.tagged.service.cairn") == ["10.0.0.1"]
    assert addresses(port, "tagged.service.eu-2.zone.cairn") == ["10.0.0.2"]
    assert addresses(port, "tagged.service.shop.ns.cairn") == ["10.0.0.3"]
    assert addresses(port, "TAGGED.Service.CAIRN") == ["10.0.0.1", "10.0.0.2"]


def test_only_healthy_instances_are_shown(dns, registry, registry_api):
    register(registry, registry_api, "sick", 1)
    register(registry, registry_api, "sick", 2)
    port = dns.dns_ports[0]
    assert addresses(port, "sick.service.cairn") == ["10.0.0.1", "10.0.0.2"]
    drain = registry_api.DrainRequest(instance=dict(service="sick", id="i1"))
    registry.Drain(drain, timeout=10)
    assert addresses(port, "sick.service.cairn") == ["10.0.0.2"]
    drain.instance.id = "i2"
    registry.Drain(drain, timeout=10)
    answers, status, text = dig(port, "sick.service.cairn")
    assert (answers, status) == ([], "NOERROR") and "SOA" in text


def test_names_that_are_not_there(dns):
    port = dns.dns_ports[0]
    for name in ("nothing.service.cairn", "nothing.cairn"):
        answers, status, text = dig(port, name)
        assert (answers, status) == ([], "NXDOMAIN") and "SOA" in text, name
    assert dig(port, "service.cairn")[1] == "NOERROR"
    assert dig(port, "example.com")[1] == "REFUSED"
    assert dig(port, "cairn", "SOA")[0]
    assert len(dig(port, "cairn", "NS")[0]) == 3


def test_many_instances_are_truncated_over_udp_and_whole_over_tcp(dns, registry, registry_api):
    request = registry_api.RegisterRequest()
    for number in range(1, 201):
        instance = request.instances.add(service="many", id=str(number), address=f"10.1.0.{number}")
        instance.ports.add(number=80)
    assert all(result.code == 0 for result in registry.Register(request, timeout=10).results)
    port = dns.dns_ports[0]
    cut = dig(port, "many.service.cairn", "A", "+ignore")
    assert " tc " in cut[2].replace(";", " ") and 20 < len(cut[0]) < 200
    assert len(addresses(port, "many.service.cairn")) == 200  # dig follows to TCP by itself
    assert len(addresses(port, "many.service.cairn", "+tcp")) == 200
    assert len(dig(port, "many.service.cairn", "A", "+noedns", "+ignore")[0]) < 35


def test_the_first_answer_changes(dns, registry, registry_api):
    for number in (1, 2, 3):
        register(registry, registry_api, "turns", number)
    first = set()

    def all_have_been_first():
        first.add(dig(dns.dns_ports[0], "turns.service.cairn")[0][0][4])
        return first == {"10.0.0.1", "10.0.0.2", "10.0.0.3"}

    wait_until(all_have_been_first, 60, "each of the three to be first")


def test_answers_go_on_without_a_quorum(server, registry_api):
    with _cluster(server) as cluster:
        with Client(registry_api, cluster.endpoints[0]) as client:
            register(client.Registry, registry_api, "web", 1)
        port = cluster.dns_ports[2]
        wait_until(lambda: addresses(port, "web.service.cairn") == ["10.0.0.1"], 10, "the instance in DNS")
        for member in cluster.members[:2]:
            member.kill()
        with Client(registry_api, cluster.endpoints[2]) as client:
            with pytest.raises(grpc.RpcError):
                client.Registry.Discover(registry_api.DiscoverRequest(service="web"), timeout=3)
        assert addresses(port, "web.service.cairn") == ["10.0.0.1"]


def test_scrap_leaves_the_member_alive(dns):
    member, port = dns.members[0], dns.dns_ports[0]
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        for length in (0, 1, 11, 12, 13, 500, 1500, 4000):
            udp.sendto(bytes(i * 37 % 256 for i in range(length)), ("127.0.0.1", port))
    for content in (b"", b"\0", b"\0\0", b"\xff\xff" + b"x" * 100, b"\0\x0c" + b"\0" * 12):
        with socket.create_connection(("127.0.0.1", port), timeout=10) as tcp:
            tcp.sendall(content)
    assert dig(port, "cairn", "SOA")[1] == "NOERROR"
    assert member.running


def test_a_taken_address_is_named(dns, server, tmp_path):
    taken = dns.dns_ports[0]
    ports = [free_port(), free_port()]
    ended = subprocess.run(
        [server, f"--data-dir={tmp_path}/data", f"--listen-client-urls=http://127.0.0.1:{ports[0]}",
         f"--listen-peer-urls=http://127.0.0.1:{ports[1]}", f"--listen-dns-urls=dns://127.0.0.1:{taken}"],
        capture_output=True, text=True, timeout=60)
    assert ended.returncode not in (0, -signal.SIGSEGV, -signal.SIGABRT)
    assert "--listen-dns-urls" in ended.stderr + ended.stdout and str(taken) in ended.stderr + ended.stdout


@pytest.mark.parametrize(
    "flag, text",
    [
        ("--listen-dns-urls=http://127.0.0.1:8600", "use dns://HOST:PORT"),
        ("--dns-domain=a..b", "is no domain"),
        ("--dns-ttl=1500ms", "whole seconds"),
        ("--dns-rate-limit=-1", "whole number"),
    ],
)
def test_wrong_settings_are_refused(server, tmp_path, flag, text):
    ended = subprocess.run([server, f"--data-dir={tmp_path}/data", flag], capture_output=True, text=True, timeout=30)
    assert ended.returncode != 0 and text in ended.stderr, ended


def test_dns_sd_leads_from_a_service_to_each_healthy_instance(dns, registry, registry_api):
    register(registry, registry_api, "browsed", 1, zone="z1", version="v2", tags=["a", "b", "c,d"])
    register(registry, registry_api, "browsed", 2)
    register(registry, registry_api, "browsed", 3, state=registry_api.Instance(state="INSTANCE_STATE_CRITICAL").state)
    port, service = dns.dns_ports[0], "_browsed._tcp.service.cairn"
    wait_until(lambda: len(dig(port, service, "PTR")[0]) == 2, 10, "both healthy instances")
    first, second = sorted(record[4] for record in dig(port, service, "PTR")[0])
    assert first.startswith("i1-") and first.endswith(f".{service}.")
    assert [record[6] for record in dig(port, first, "SRV")[0]] == ["8001"]
    assert [record[6] for record in dig(port, second.upper(), "SRV")[0]] == ["8002"]
    assert [record[4:] for record in dig(port, first, "TXT")[0]] == [['"zone=z1"', '"version=v2"', '"tags=a,b"']]
    assert [record[4:] for record in dig(port, second, "TXT")[0]] == [['""']]
    assert dig(port, "_browsed._udp.service.cairn", "PTR")[0] == []
    assert dig(port, "_services._dns-sd._udp.service.cairn", "PTR")[1] == "NXDOMAIN"


def test_dns_browse_lists_the_services_of_one_namespace(server, registry_api):
    with _cluster(server, ["--dns-browse"]) as cluster, Client(registry_api, cluster.endpoints[0]) as client:
        register(client.Registry, registry_api, "no.label", 1)
        register(client.Registry, registry_api, "db", 1, namespace="prod")
        register(client.Registry, registry_api, "web", 1)

        def listed(domain):
            return [record[4] for record in dig(cluster.dns_ports[0], f"_services._dns-sd._udp.{domain}", "PTR")[0]]

        wait_until(lambda: listed("service.cairn") == ["_web._tcp.service.cairn."], 10, "the list")
        assert listed("service.prod.ns.cairn") == ["_db._tcp.service.prod.ns.cairn."]


@pytest.mark.parametrize(("member", "transport"), [(1, "+notcp"), (2, "+tcp")])
def test_a_host_name_comes_with_its_address_and_a_tag_may_have_dots(dns, registry, registry_api, member, transport):
    register(registry, registry_api, "named", 1, address="localhost", tags=["v1.0.1"])
    port, name = dns.dns_ports[member], "v1.0.1.named.service.cairn"
    wait_until(lambda: dig(port, name, "SRV")[0], 60, "the instance at that member")
    answers = dig(port, name, "A", transport)[0]
    assert [record[3:] for record in answers] == [["CNAME", "localhost."], ["A", "127.0.0.1"]]
    assert dig(port, "v1.0.2.named.service.cairn")[0] == []
    assert dig(port, "localhost")[1] == "REFUSED"


def test_a_host_name_in_the_own_domain_is_followed_once(dns, registry, registry_api):
    register(registry, registry_api, "real", 7)
    register(registry, registry_api, "alias", 1, address="real.service.cairn")
    register(registry, registry_api, "circle", 1, address="circle.service.cairn")
    assert dig(dns.dns_ports[0], "alias.service.cairn")[0][1][3:] == ["A", "10.0.0.7"]
    assert len(dig(dns.dns_ports[0], "circle.service.cairn")[0]) == 1
