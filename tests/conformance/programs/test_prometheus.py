"""Prometheus finds its targets with consul_sd_configs.

Debian 12 builds Prometheus without Consul discovery. Put another build first in PATH to run this test.
"""

import contextlib
import json
import pathlib
import shutil
import subprocess

import pytest
import requests
from harness import Cluster, find_server, wait_until
from harness.cluster import free_port


def has_consul_discovery():
    program = shutil.which("prometheus")
    return program is not None and b"prometheus/discovery/consul" in pathlib.Path(program).read_bytes()


@contextlib.contextmanager
def prometheus(folder, discovery):
    """Yields a function that returns the labels of the discovered targets by node."""
    # The job drops every target, so Prometheus scrapes nothing.
    job = {"job_name": "nodes", "consul_sd_configs": [discovery], "relabel_configs": [{"action": "drop"}]}
    (folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
    address = f"127.0.0.1:{free_port()}"

    def targets():
        assert process.poll() is None, "Prometheus has exited"
        try:
            answer = requests.get(f"http://{address}/api/v1/targets", timeout=20)
        except requests.ConnectionError:
            return {}
        found = answer.json()["data"]["droppedTargets"] if answer.ok else []
        return {one["discoveredLabels"]["__meta_consul_node"]: one["discoveredLabels"] for one in found}

    command = [
        "prometheus",
        "--config.file=prometheus.yml",
        "--storage.tsdb.path=data",
        f"--web.listen-address={address}",
    ]
    with subprocess.Popen(command, cwd=folder) as process:
        try:
            yield targets
        finally:
            process.kill()


@pytest.mark.skipif(not has_consul_discovery(), reason="PATH has no prometheus with Consul discovery")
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
        with prometheus(tmp_path, discovery) as targets:
            wait_until(lambda: set(targets()) == {"db1"}, 60, "Prometheus to find db1 alone")
            labels = targets()["db1"]
            assert labels["__address__"] == "127.0.0.2:9100"
            assert labels["__meta_consul_dc"] == "eu-1"
            assert labels["__meta_consul_health"] == "passing"
            assert labels["__meta_consul_metadata_env"] == "prod"
            assert labels["__meta_consul_tagged_address_wan"] == "127.0.0.9"
            register("db2", "127.0.0.3", "prod")
            wait_until(lambda: set(targets()) == {"db1", "db2"}, 60, "Prometheus to find db2 too")
