"""Prometheus finds its targets with consul_sd_configs.

Debian 12 builds Prometheus without Consul discovery. Put another build first in PATH to run this test.
"""

import pytest
import requests
from harness import Cluster, find_server, wait_until
from prometheus_program import has_discovery, prometheus


@pytest.mark.skipif(not has_discovery("consul"), reason="PATH has no prometheus with Consul discovery")
def test_node_meta_selects_targets_in_a_named_datacenter(request, tmp_path):
    with Cluster(find_server(request.config.getoption("--server")), members=1, flags=["--datacenter=eu-1"]) as cluster:
        server = cluster.endpoints[0]

        def register(node, address, env, **more):
            body = {"Node": node, "Address": address, "NodeMeta": {"env": env}, **more}
            assert requests.put(f"http://{server}/v1/catalog/register", json=body, timeout=20).json() is True

        service = {"Service": "exporter", "Port": 9100}
        register("db1", "127.0.0.2", "prod", Service=service, TaggedAddresses={"wan": "127.0.0.9"})
        register("db2", "127.0.0.3", "test", Service=service)
        discovery = {"server": server, "datacenter": "eu-1", "node_meta": {"env": "prod"}, "refresh_interval": "1s"}
        with prometheus(tmp_path, "consul", discovery, "__meta_consul_node") as targets:
            wait_until(lambda: set(targets()) == {"db1"}, 60, "Prometheus to find db1 alone")
            labels = targets()["db1"]
            assert labels["__address__"] == "127.0.0.2:9100"
            assert labels["__meta_consul_dc"] == "eu-1"
            assert labels["__meta_consul_health"] == "passing"
            assert labels["__meta_consul_metadata_env"] == "prod"
            assert labels["__meta_consul_tagged_address_wan"] == "127.0.0.9"
            register("db2", "127.0.0.3", "prod")
            wait_until(lambda: set(targets()) == {"db1", "db2"}, 60, "Prometheus to find db2 too")
