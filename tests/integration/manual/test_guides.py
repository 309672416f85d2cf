"""The commands of the guides on rights, limits, protections, alerts and testing a program."""

import os
import pathlib
import re
import socket

from harness.api import SOURCE_ROOT
from harness.auth import AuthCluster, ask_http, password_of, secured
from harness.cluster import free_port
from harness.logins import Cairn, own_settings
from harness.pages import contains, read_steps
from harness.waiting import wait_until


def test_the_guides_run_one_after_another(server, cli, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with own_settings(tmp_path), secured(server) as cluster:
        shell = Cairn(
            "bash", "-euc",
            PATH=f"{pathlib.Path(cli).parent}:{pathlib.Path(server).parent}:{os.environ['PATH']}",
            CAIRN_ENDPOINTS=cluster.endpoints[0], CAIRN_USER="root", CAIRN_PASSWORD=password_of("root"),
        )  # fmt: skip
        for page in ("operation/rights.md", "operation/limits.md", "guides/protection.md"):
            steps = read_steps((SOURCE_ROOT / "docs" / page).read_text())
            assert steps and all(step.expected for step in steps)
            for step in steps:
                printed = shell(f"exec 2>&1\n{step.text}")
                assert contains(printed, step.expected), f"docs/{page}:{step.line}\n{printed}"


def test_the_guide_on_alerts_shows_events_and_gives_prometheus_its_names(server, cli, tmp_path):
    page = (SOURCE_ROOT / "docs/guides/alerts.md").read_text()
    (step,) = read_steps(page)
    with own_settings(tmp_path), AuthCluster(server) as cluster:
        path = f"{pathlib.Path(cli).parent}:{os.environ['PATH']}"
        shell = Cairn("bash", "-euc", PATH=path, CAIRN_ENDPOINTS=cluster.endpoints[0])
        assert contains(printed := shell(step.text), step.expected), printed
        cluster.root.Registry.Deregister(instances=[{"service": "pricing", "id": "p1"}])
        cluster.enable()
        commands = "\n".join(re.findall(r"^   \$ (.*)", page, re.MULTILINE)).replace("/etc/prometheus", str(tmp_path))
        shell.using(CAIRN_USER="root", CAIRN_PASSWORD=password_of("root"))(commands)
        cluster.root.Config.Protect(protection={"scope": "shop/prod", "review": True})
        cluster.root.Config.EditDraft(namespace="shop/prod/cart", edit={"clear": True})
        instance = {"namespace": "n", "service": "s", "id": "a"}
        cluster.root.Registry.Register(instances=[instance | {"address": "a", "ttl_s": 99}])
        failure = {"instance": instance, "state": "INSTANCE_STATE_CRITICAL"}
        cluster.root.Registry.Heartbeat(heartbeats=[failure])
        login = {"Authorization": "Bearer " + (tmp_path / "cairn.token").read_text().strip()}

        def has_names():
            metrics = ask_http(cluster.endpoints[0], "GET", "/metrics", headers=login)[2]
            return 'name="shop/prod/cart"' in metrics and 'name="n/s"' in metrics

        wait_until(has_names, 60, "both names", 0.2)


def test_the_script_for_a_programs_tests_starts_and_stops_a_member(server, cli):
    page = (SOURCE_ROOT / "docs/guides/test-your-program.md").read_text()
    client, peer = free_port(), free_port()
    (step,) = read_steps(page.replace(":12379", f":{client}").replace(":12380", f":{peer}"))
    shell = Cairn("bash", "-euc", PATH=f"{pathlib.Path(cli).parent}:{pathlib.Path(server).parent}:{os.environ['PATH']}")
    assert contains(printed := shell(step.text), step.expected), printed
    with socket.socket() as probe:
        assert probe.connect_ex(("127.0.0.1", client)) != 0
