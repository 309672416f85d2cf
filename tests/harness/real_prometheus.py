"""Runs the Prometheus in PATH, and gives the files of metrics that the manual prints."""

import json
import re
import shutil
import subprocess

import pytest
import requests

from .api import SOURCE_ROOT
from .cluster import free_port
from .waiting import wait_until

needs_prometheus = pytest.mark.skipif(shutil.which("prometheus") is None, reason="this test needs prometheus")

SPRING_METRICS, GO_METRICS, FURTHER_METRICS = re.findall(
    r"```yaml\n(.*?)```", (SOURCE_ROOT / "docs/guides/rollout-metrics.md").read_text(), re.DOTALL
)


class Prometheus:
    """Scrapes the job `shop`. Its data outlasts a restart."""

    def __init__(self, folder):
        self.address, self._folder, self._process = f"127.0.0.1:{free_port()}", folder, None
        self.url = f"http://{self.address}"

    def scrape(self, targets, path="/metrics", interval="15s"):
        job = {"job_name": "shop", "scrape_interval": interval, "metrics_path": path}
        job["static_configs"] = [{"targets": targets}]
        (self._folder / "prometheus.yml").write_text(json.dumps({"scrape_configs": [job]}))
        self.start()

    def start(self):
        line = ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=series", "--log.level=warn"]
        line = ["setpriv", "--pdeathsig", "KILL", *line, f"--web.listen-address={self.address}"]
        self._process = subprocess.Popen(line, cwd=self._folder)

    def await_series(self, query, count):
        def has_all():
            try:
                answer = requests.get(f"{self.url}/api/v1/query", {"query": query}, timeout=20)
            except requests.ConnectionError:
                return False
            return answer.ok and len(answer.json()["data"]["result"]) >= count

        wait_until(has_all, 300, f"{count} series of {query}", 1)

    def close(self):
        if self._process is not None:
            self._process.kill()
            self._process.wait()
