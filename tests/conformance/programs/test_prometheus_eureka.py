"""Prometheus finds its targets with eureka_sd_configs. Debian's package `prometheus` has that discovery."""

import pytest
from harness import find_server, wait_until
from harness.auth import basic, password_of, secured
from harness.eureka import Eureka
from prometheus_program import has_discovery, prometheus

LABEL = "__meta_eureka_app_instance_"


@pytest.mark.skipif(not has_discovery("eureka"), reason="PATH has no prometheus with Eureka discovery")
def test_prometheus_finds_the_instances_of_all_apis(request, tmp_path):
    with secured(find_server(request.config.getoption("--server"))) as cluster:
        eureka = Eureka(cluster.members[0], basic("root"))
        eureka.register("SHOP", "s1", hostName="127.0.0.9", metadata={"management.port": "9090", "a b": "no XML name"})
        login = {"username": "root", "password": password_of("root")}
        discovery = {"server": eureka.url, "basic_auth": login, "refresh_interval": "1s"}
        with prometheus(tmp_path, "eureka", discovery, f"{LABEL}id") as targets:
            labels = wait_until(targets, 60, "Prometheus to find s1")["s1"]
            assert (labels["__address__"], labels["__meta_eureka_app_name"]) == ("127.0.0.9:8080", "SHOP")
            assert (labels[f"{LABEL}status"], labels[f"{LABEL}port_enabled"]) == ("UP", "true")
            assert labels[f"{LABEL}metadata_management_port"] == "9090"
            native = {"service": "db", "id": "d1", "address": "127.0.0.8", "ports": [{"number": 9100}], "zone": "north"}
            cluster.root.Registry.Register(instances=[native])
            assert eureka.status("DELETE", "apps/SHOP/s1") == 200
            wait_until(lambda: set(targets()) == {"d1"}, 60, "Prometheus to find d1 alone")
            labels = targets()["d1"]
            assert (labels["__address__"], labels[f"{LABEL}metadata_zone"]) == ("127.0.0.8:9100", "north")
