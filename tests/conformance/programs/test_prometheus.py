"""Prometheus finds its targets with consul_sd_configs.

Debian builds Prometheus without that discovery, so the test installs conda-forge's.
"""

import re

import pytest
import requests
import yaml
from harness import Cluster, find_build_directory, find_server, wait_until
from harness.api import SOURCE_ROOT
from harness.consul import conda_program
from harness.logins import Cairn, own_settings, set_up
from harness.tls import TlsCluster
from prometheus_program import prometheus, running

VERSION = "2.34.0"


@pytest.fixture(scope="module")
def program():
    return conda_program("prometheus", VERSION) or pytest.skip("a Prometheus with Consul discovery needs micromamba")


def test_the_manuals_job_scrapes_the_tagged_instances_of_a_secured_cluster(request, tmp_path, program):
    page = (SOURCE_ROOT / "docs/protocols/consul.md").read_text()
    (printed,) = re.findall(r"```yaml\n(scrape_configs:.*?)```", page, re.DOTALL)
    (right,) = re.findall(r"needs `(service read .*?)`", page)
    server = find_server(request.config.getoption("--server"))
    with own_settings(tmp_path), TlsCluster(server, 1, ["--client-cert-optional"]) as cluster:
        member = cluster.members[0]
        root = Cairn(find_build_directory() / "cairn", "--endpoints", f"https://{member.endpoint}")
        root = root.using("--cacert", cluster.trusted, "--cert", cluster.root.cert, "--key", cluster.root.key)
        set_up(root, "--closed", "--yes")
        root.add_user("prometheus", "prometheus/")
        root("role", "grant", "prometheus", *right.split())
        (tmp_path / "cairn.token").write_text(root("user", "token", "add", "prometheus").split()[0] + "\n")
        (tmp_path / "cairn-ca.crt").write_bytes(cluster.trusted.read_bytes())
        settings = yaml.safe_load(printed.replace("10.0.0.1:2379", member.endpoint).replace("/etc/prometheus/", ""))

        page_of_metrics = f"127.0.0.1:{member.ports['probes']}"
        root("service", "register", "shop", page_of_metrics, "--id", "a", "--tag", "metrics")
        root("service", "register", "untagged", page_of_metrics)
        with running(tmp_path, {**settings, "global": {"scrape_interval": "1s"}}, program) as targets:

            def await_jobs(expected):
                def are_scraped():
                    assert {one["labels"]["job"]: one["health"] for one in targets("activeTargets")} == expected
                    return True

                wait_until(are_scraped, 120, f"the jobs {expected}", 0.2)

            await_jobs({"shop": "up"})
            root("service", "register", "cart", page_of_metrics, "--tag", "metrics")
            root("service", "deregister", "shop", "a")
            await_jobs({"cart": "up"})
            member.kill()
            await_jobs({"cart": "down"})


def test_node_meta_selects_targets_in_a_named_datacenter(request, tmp_path, program):
    with Cluster(find_server(request.config.getoption("--server")), members=1, flags=["--datacenter=eu-1"]) as cluster:
        server = cluster.endpoints[0]

        def register(node, address, env, **more):
            body = {"Node": node, "Address": address, "NodeMeta": {"env": env}, **more}
            assert requests.put(f"http://{server}/v1/catalog/register", json=body, timeout=20).json() is True

        service = {"Service": "exporter", "Port": 9100}
        register("db1", "127.0.0.2", "prod", Service=service, TaggedAddresses={"wan": "127.0.0.9"})
        register("db2", "127.0.0.3", "test", Service=service)
        discovery = {"server": server, "datacenter": "eu-1", "node_meta": {"env": "prod"}, "refresh_interval": "1s"}
        with prometheus(tmp_path, "consul", discovery, "__meta_consul_node", program) as targets:
            wait_until(lambda: set(targets()) == {"db1"}, 60, "Prometheus to find db1 alone")
            labels = targets()["db1"]
            assert labels["__address__"] == "127.0.0.2:9100"
            assert labels["__meta_consul_dc"] == "eu-1"
            assert labels["__meta_consul_health"] == "passing"
            assert labels["__meta_consul_metadata_env"] == "prod"
            assert labels["__meta_consul_tagged_address_wan"] == "127.0.0.9"
            register("db2", "127.0.0.3", "prod")
            wait_until(lambda: set(targets()) == {"db1", "db2"}, 60, "Prometheus to find db2 too")
