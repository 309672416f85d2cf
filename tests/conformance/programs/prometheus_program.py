"""Runs a Prometheus that discovers its targets."""

import contextlib
import json
import pathlib
import shutil
import subprocess

import requests
from harness.cluster import free_port


def has_discovery(kind):
    """Asks about the Prometheus in PATH."""
    program = shutil.which("prometheus")
    return program is not None and f"prometheus/discovery/{kind}".encode() in pathlib.Path(program).read_bytes()


@contextlib.contextmanager
def running(folder, settings, program):
    """Yields a function that returns Prometheus' "activeTargets" or "droppedTargets"."""
    (folder / "prometheus.yml").write_text(json.dumps(settings))
    address = f"127.0.0.1:{free_port()}"

    def targets(kind):
        assert process.poll() is None, "Prometheus has exited"
        try:
            answer = requests.get(f"http://{address}/api/v1/targets", timeout=20)
        except requests.ConnectionError:
            return []
        return answer.json()["data"][kind] if answer.ok else []

    command = [program, "--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={address}"]
    with subprocess.Popen(command, cwd=folder) as process:
        try:
            yield targets
        finally:
            process.kill()


@contextlib.contextmanager
def prometheus(folder, kind, discovery, key, program="prometheus"):
    """Yields a function that returns the labels of the discovered targets by their label `key`."""
    # The job drops every target, so Prometheus scrapes nothing.
    job = {"job_name": "nodes", f"{kind}_sd_configs": [discovery], "relabel_configs": [{"action": "drop"}]}
    with running(folder, {"scrape_configs": [job]}, program) as targets:
        yield lambda: {one["discoveredLabels"][key]: one["discoveredLabels"] for one in targets("droppedTargets")}
