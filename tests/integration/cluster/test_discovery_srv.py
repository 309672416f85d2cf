"""Members and the command line find a cluster in DNS SRV records."""

import contextlib
import re

import pytest
from harness import Cluster, wait_until
from harness.agent import Agent
from harness.logins import SECONDS, Cairn, own_settings
from harness.name_server import NameServer
from harness.tls import TlsCluster, pair_files, whole_log

DOMAIN = "site.test"
PEERS = f"_etcd-server._tcp.{DOMAIN}"


@pytest.fixture
def dns(own_network, own_mounts, tmp_path):
    with own_settings(tmp_path), contextlib.closing(NameServer(tmp_path)) as running:
        yield running


def target(member, port="peer"):
    return f"{member.name}.{DOMAIN}", int(member.flag(f"listen-{port}-urls").rpartition(":")[2])


def use_dns(dns, cluster, **flags):
    for member in cluster.members:
        member.set_flags(initial_cluster=None, discovery_srv=DOMAIN, **flags)
        member.command = [*dns.prefix, *member.command]
        dns.hosts[target(member)[0]] = "127.0.0.1"


def wait_for_log(members, text):
    for member in members:
        wait_until(lambda member=member: text in whole_log(member), SECONDS, f"{text!r} from {member.name}")


def cluster_ids(cluster):
    return {each for member in cluster.members for each in re.findall(r" starting .* cluster=(\w+)", whole_log(member))}


def test_one_cluster_forms_while_the_records_grow(dns, server, cli):
    with Cluster(server, start=False) as cluster:
        use_dns(dns, cluster)
        members = cluster.members
        del dns.hosts[f"m2.{DOMAIN}"]
        for member in members:
            member.start()
        for count in range(3):
            dns.services[PEERS] = [target(member) for member in members[:count]]
            wait_for_log(members, f"lists {count} members, and --discovery-size is 3")
        dns.services[PEERS] = [*map(target, members[:2]), (f"m2.other{DOMAIN}", 2380)]
        wait_for_log(members, "which is no host in site.test")
        dns.services[PEERS] = [*map(target, members), (f"spare.{DOMAIN}", 2380)]
        wait_for_log(members, "lists 4 members")
        dns.services[PEERS] = [target(member) for member in members]
        wait_for_log(members, "m2.site.test has no address yet")
        assert not cluster_ids(cluster)
        assert members[0].terminate() == 0
        members[0].start()
        dns.hosts[f"m2.{DOMAIN}"] = "127.0.0.1"
        cluster.wait_until_ready()
        assert len(cluster_ids(cluster)) == 1

        cairn = Cairn(*dns.prefix, cli, "--timeout", "30s", "--discovery-srv", DOMAIN)
        assert "no SRV record _etcd-client-ssl._tcp.site.test or" in cairn("get", "a", code=1)
        dns.services[f"_etcd-client._tcp.{DOMAIN}"] = [target(member, "client") for member in members]
        cairn("put", "a", "stored")
        assert "needs TLS" in cairn("--user", "root:secret", "get", "a", code=1)
        assert "not both" in cairn("--endpoints", "127.0.0.1", "get", "a", code=2)

        # A member with data asks for no SRV record.
        del dns.services[PEERS]
        for member in members:
            member.kill()
        cluster.start()
        assert "stored" in cairn("get", "a")
        dns.fails = True
        assert "no name server answers" in cairn("get", "a", code=1)


def test_a_founder_that_restarts_waits_for_the_records_again(dns, server):
    with Cluster(server, start=False) as cluster:
        use_dns(dns, cluster)
        first = cluster.members[0]
        dns.services[PEERS] = [target(member) for member in cluster.members]
        first.start()
        wait_for_log([first], "waiting for members")
        first.kill()
        dns.fails = True
        first.start()
        wait_for_log([first], "no name server answers")
        dns.fails = False
        for member in cluster.members[1:]:
            member.start()
        cluster.wait_until_ready()
        assert len(cluster_ids(cluster)) == 1


def test_a_spare_machine_waits_and_joins_once_it_is_added(dns, server, cli):
    with Cluster(server, members=2, start=False) as cluster:
        use_dns(dns, cluster, discovery_size=1)
        first, spare = cluster.members
        first.set_flags(listen_peer_urls=f"http://0.0.0.0:{target(first)[1]}", insecure_listen="true")
        first.set_flags(initial_advertise_peer_urls=None)
        dns.services[PEERS] = [target(first)]
        first.start()
        spare.start()
        wait_for_log([spare], "lead to this member")
        cluster.wait_until_ready(members=[0])
        spare.kill()
        cairn = Cairn(cli, "--timeout", "30s", "--endpoints", first.endpoint)
        cairn("member", "add", "m1", "--peer-urls", "http://{}:{}".format(*target(spare)))
        dns.services[PEERS].append(target(spare))
        spare.set_flags(initial_cluster_state="existing")
        spare.start()
        wait_for_log([spare], "peer connected")
        assert len(cluster_ids(cluster)) == 1


def test_members_and_an_agent_with_tls_ignore_the_plain_records(dns, server, cli):
    with TlsCluster(server, start=False) as cluster, contextlib.closing(Agent(cli, [])) as agent:
        use_dns(dns, cluster, discovery_srv_name="prod")
        for member in cluster.members:
            hosts = [target(member)[0], "127.0.0.1"]
            member.files.swap(pair_files("peer", cluster.peer_ca.issue(member.name, hosts)))
            member.files.swap(pair_files("server", cluster.ca.issue(member.name, hosts)))
        for port, label in ("peer", "server"), ("client", "client"):
            dns.services[f"_etcd-{label}-ssl-prod._tcp.{DOMAIN}"] = [target(each, port) for each in cluster.members]
            dns.services[f"_etcd-{label}-prod._tcp.{DOMAIN}"] = [(f"stranger.{DOMAIN}", 2380)]
        cluster.start()
        # As in the systemd unit, the variable for the endpoints stays set.
        variables = f"CAIRN_ENDPOINTS=127.0.0.1:1 CAIRN_DISCOVERY_SRV={DOMAIN} CAIRN_DISCOVERY_SRV_NAME=prod"
        agent.prefix = [*dns.prefix, "env", *variables.split()]
        agent.options = [f"--cacert={cluster.trusted}", f"--cert={cluster.root.cert}", f"--key={cluster.root.key}"]
        agent.write("services: [{service: web, id: a, address: '10.0.0.7:80', on-stop: keep}]\nwatch: [web]")
        agent.start()
        wait_until(lambda: agent.ids("web") == ["a"], SECONDS, "the agent to register its service")

        # The agent serves its cache while DNS is down, and finds the members once it is back.
        assert agent.stop() == 0
        dns.fails = True
        agent.start()
        assert "using the members of the last start" in agent.log()
        assert agent.ids("web") == ["a"]
        dns.fails = False
        agent.wait_for_log(" registered ", 2)


def test_a_forgotten_list_of_members_is_refused(server):
    printed = Cairn(server)("--discovery-srv", DOMAIN, "--initial-cluster", "default=http://127.0.0.1:2380", code=2)
    assert "excludes --initial-cluster" in printed
