"""What doctor says about Consul's clients, and that its advice works."""

import json
import os
import re
import subprocess

import pytest
from harness import wait_until
from harness.auth import AuthCluster, add_user, fixed_token, grant
from harness.consul import WAIT_SECONDS, ConsulApi

SHOP = {"ID": "shop-7", "Address": "10.0.0.7", "Port": 80, "Check": {"TTL": "1h"}}


@pytest.fixture
def cluster(server):
    with AuthCluster(server) as running:
        yield running


@pytest.fixture
def doctor(cli, cluster):
    def findings(check, *flags):
        command = [cli, "--endpoints", cluster.endpoints[0], *flags, "-o", "json", "doctor"]
        report = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout)
        return [finding for finding in report["findings"] if finding["check"] == check]

    return findings


def run_advice(cli, cluster, finding, program, **variables):
    """Runs the command at the end of the next step in a shell."""
    path = f"{os.path.dirname(cli)}:{os.environ['PATH']}"
    environment = os.environ | variables | {"PATH": path, "CAIRN_ENDPOINTS": cluster.endpoints[0], "no_proxy": "*"}
    subprocess.run(re.search(f": ({program} .*)", finding["next_step"])[1], shell=True, env=environment, check=True)


def restart_with_proxies(cluster, proxies):
    cluster.members[0].terminate()
    cluster.members[0].set_flags(consul_proxies=proxies)
    cluster.start()


def test_doctor_names_a_balancers_doubles_and_its_advice_makes_them_one(cli, cluster, doctor):
    first, second, other_host = (ConsulApi(cluster.endpoints[0], source=f"127.0.0.{number}") for number in (2, 3, 4))
    name = "it's $(a) shop"
    for api in (first, second):
        api.register(name, **SHOP)
    other_host.register(name, **SHOP | {"Address": "10.0.0.8"})
    (finding,) = doctor("consul-doubles")
    assert name in finding["text"] and "balancer" in finding["text"]

    restart_with_proxies(cluster, re.search(r"add (\S+) to --consul-proxies", finding["next_step"])[1])
    run_advice(cli, cluster, finding, "cairn")
    for api in (first, second):
        api.register(name, **SHOP)
    second.put("agent/check/pass/service:shop-7")

    def states():
        return {check["Node"]: check["Status"] for check in first.get("health/state/any") if check["ServiceID"]}

    assert states() == {"127.0.0.2": "passing", "127.0.0.4": "critical"} and not doctor("consul-doubles")
    second.put("agent/service/deregister/shop-7")
    assert states() == {"127.0.0.4": "critical"}


def test_hosts_that_a_balancer_hides_cannot_take_each_others_place(cluster):
    restart_with_proxies(cluster, "127.0.0.2")
    api = ConsulApi(cluster.endpoints[0], source="127.0.0.2")
    api.register("shop", **SHOP)
    api.put("agent/check/pass/service:shop-7")
    moved = SHOP | {"Name": "shop", "Address": "10.0.0.8"}
    for path, body in (
        ("service/register", {"Name": "web"}),
        ("service/register", moved),
        ("check/register", {"Name": "disk", "TTL": "1h"}),
        ("maintenance?enable=true", None),
    ):
        refused = api.ask("PUT", f"agent/{path}", body)
        assert refused.status == 400 and "X-Forwarded-For" in refused.text
    api.put("agent/check/fail/service:shop-7")
    api.put("agent/service/register", moved)


def test_one_address_on_two_external_nodes_is_no_double(cluster, doctor):
    for node in ("10.0.0.1", "10.0.0.2"):
        body = {"Node": node, "Address": node, "Service": {"Service": "db", "Address": "10.0.0.9"}}
        ConsulApi(cluster.endpoints[0]).put("catalog/register", body)
    assert not doctor("consul-doubles")


def test_doctor_names_a_proxy_whose_header_would_tell_its_clients_apart(cluster, doctor):
    hosts = [
        ConsulApi(cluster.endpoints[0], source="127.0.0.2", headers={"X-Forwarded-For": address})
        for address in ("10.0.0.1", "10.0.0.2")
    ]
    hosts[0].register("probe")
    (finding,) = doctor("consul-proxy")
    restart_with_proxies(cluster, re.match(r"add (\S+) to --consul-proxies", finding["next_step"])[1])
    for host in hosts:
        host.register("web")
    assert [entry["ServiceAddress"] for entry in hosts[0].get("catalog/service/web")] == ["10.0.0.1", "10.0.0.2"]
    assert not doctor("consul-proxy")


def test_doctor_names_the_locks_that_never_end_and_its_command_frees_them(cli, cluster, doctor, tmp_path):
    cluster.enable()
    token = fixed_token(cluster.root, "root")
    api = ConsulApi(cluster.endpoints[0], headers={"X-Consul-Token": token})
    api.register("worker", Check={"TTL": "1h", "Status": "passing"})
    sessions = {"endless": {"LockDelay": "0s"}, "timed": {"TTL": "1h"}, "tied": {"Checks": ["service:worker"]}}
    for key, fields in sessions.items():
        assert api.acquire(key, api.session(**fields))
    rival = api.session(TTL="1h")
    api.session()
    add_user(cluster.root, "operator")
    grant(cluster.root, "operator", "cluster read")

    def locks_for(user):
        (tmp_path / user).write_text(fixed_token(cluster.root, user))
        return doctor("consul-lock", "--token-file", tmp_path / user)

    (finding,), (nameless,) = locks_for("root"), locks_for("operator")
    assert '"endless"' in finding["text"] and "endless" not in str(nameless)
    run_advice(cli, cluster, finding, "curl", CONSUL_HTTP_TOKEN=token)
    assert api.acquire("endless", rival) and not locks_for("root")


def test_doctor_names_a_check_whose_host_does_not_resolve(own_network, cluster, doctor):
    ConsulApi(cluster.endpoints[0]).register("spring", Check={"TCP": "laptop.invalid:80", "Interval": "1s"})
    (finding,) = wait_until(lambda: doctor("check-host"), WAIT_SECONDS, "the check's first run", every=0.2)
    assert '"spring"' in finding["text"] and "prefer-ip-address" in finding["next_step"]
