"""Runs the Prometheus in PATH with one kind of service discovery, such as "consul"."""

import contextlib
import json
import pathlib
import shutil
import subprocess

import requests
from harness.cluster import free_port


def has_discovery(kind):
    program = shutil.which("prometheus")
    return program is not None and f"prometheus/discovery/{kind}".encode() in pathlib.Path(program).read_bytes()


@contextlib.contextmanager
def prometheus(folder, kind, discovery, key):
    """Yields a function that returns the labels of the discovered targets by their label `key`."""
    # The job drops every target, so Prometheus scrapes nothing.
    job = {"job_name": "nodes", f"{kind}_sd_configs": [discovery], "relabel_configs": [{"action": "drop"}]}
    (folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
    address = f"127.0.0.1:{free_port()}"

    def targets():
        assert process.poll() is None, "Prometheus has exited"
        try:
            answer = requests.get(f"http://{address}/api/v1/targets", timeout=20)
        except requests.ConnectionError:
            return {}
        found = answer.json()["data"]["droppedTargets"] if answer.ok else []
        return {one["discoveredLabels"][key]: one["discoveredLabels"] for one in found}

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
