"""The shipped alerts and dashboard, against a live cluster and against the manual."""

import json
import re
import subprocess
import threading

import yaml
from harness import prometheus, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import Caller, change
from harness.receivers import Receiver, write_receivers
from harness.tls import PATIENCE, TlsCluster

MONITORING = SOURCE_ROOT / "deploy/helm/cairn/monitoring"
RULES = yaml.safe_load((MONITORING / "alerts.yaml").read_text())["groups"][0]["rules"]
PANELS = json.loads((MONITORING / "dashboard.json").read_text())["panels"]


def test_a_live_member_has_every_metric_and_label_that_they_name(server, cli, tmp_path):
    queries = [rule["expr"] for rule in RULES] + [
        target["expr"] for panel in PANELS for target in panel.get("targets", [])
    ]
    selectors = {
        found
        for query in queries
        for found in re.findall(r"(\w+)\{job=~?\"[^\"]*\"([^}]*)\}", query)
        if found[0] != "up"
    }
    assert len(selectors) > 30
    (tmp_path / "hooks").mkdir()
    with TlsCluster(server, flags=[write_receivers(tmp_path / "hooks", Receiver())]) as cluster:
        leader = cluster.leader()
        login = [
            "--endpoints",
            cluster.endpoints[leader],
            "--cacert",
            cluster.trusted,
            "--cert",
            cluster.root.cert,
            "--key",
            cluster.root.key,
        ]
        with Caller(cluster.endpoints[leader], None, cluster.credentials()) as root:
            change(root.Admin.ReportBackup, id=1, place="bucket", warn_after_s=3600, is_copy=True)

        def has_all():
            samples = prometheus.parse(cluster.metrics_text(leader))
            for name, matchers in selectors:
                wanted = set(re.findall(r'(\w+)="([^"]*)"', matchers))
                assert any(wanted <= set(labels) for labels in samples.get(name, {})), f"{name}{{{matchers}}}"
            return True

        with subprocess.Popen([cli, *login, "backup", "run", tmp_path / "backup"], stderr=subprocess.DEVNULL) as backup:
            try:
                wait_until(has_all, PATIENCE, "all metrics", every=0.2)
            finally:
                backup.kill()


def test_each_alert_links_to_a_section_of_the_manual():
    for rule in RULES:
        page, _, anchor = rule["annotations"]["runbook_url"].rpartition("}}")[2].partition("#")
        headings = re.findall(r"^#+ (.*)", (SOURCE_ROOT / page).read_text(), re.MULTILINE)
        assert anchor in [re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings], rule["alert"]


def test_a_leader_that_stands_still_counts_late_heartbeats(server):
    with TlsCluster(server, flags=["--heartbeat-interval=50"]) as cluster:
        leader = cluster.leader()

        def late():
            return cluster.metric(leader, "etcd_server_heartbeat_send_failures_total")

        def counts_a_pause():
            before = late()
            cluster.members[leader].pause()
            threading.Event().wait(0.3)  # allowed-sleep: this pause is the fault
            cluster.members[leader].resume()
            return wait_until(lambda: late() >= before + 2, 1, "one late heartbeat for each follower")

        wait_until(counts_a_pause, PATIENCE, "the count")
