"""From a dead service to its team's pager by a real Prometheus and Alertmanager, and the signature's own library."""

import contextlib
import json
import subprocess
import sys
import urllib.parse

import pytest
import requests
import yaml
from harness.api import SOURCE_ROOT
from harness.auth import AuthCluster, fixed_token, grant, secured
from harness.cache import cached_folder
from harness.cluster import free_port
from harness.protections import edit_of
from harness.receivers import SECRET, Receiver, write_receivers
from harness.waiting import wait_until
from harness.xds import grpc_python

MONITORING = SOURCE_ROOT / "deploy/helm/cairn/monitoring"
WHEEL = "standardwebhooks==1.4.2"


@contextlib.contextmanager
def running(folder, program, settings, *flags):
    """Yields the program's address."""
    address = f"127.0.0.1:{free_port()}"
    (folder / f"{program}.yaml").write_text(settings)
    line = [program, f"--config.file={program}.yaml", f"--web.listen-address={address}", "--log.level=warn", *flags]
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line], cwd=folder) as process:
        try:
            yield address
        finally:
            process.kill()


def alertmanager(folder, *pagers):
    settings = (MONITORING / "alertmanager.yaml").read_text()
    for pager in pagers:
        settings = settings.replace(f"https://pager.example/{pager.name}", pager.url)
    return running(folder, "prometheus-alertmanager", settings, "--storage.path=alerts", "--cluster.listen-address=")


def prometheus(folder, manager, member, **tokens):
    jobs = [
        {"job_name": name, "static_configs": [{"targets": [member.endpoint]}]}
        | ({"authorization": {"credentials": token}} if token else {})
        for name, token in tokens.items()
    ]
    settings = {
        "global": {"scrape_interval": "2s", "evaluation_interval": "2s"},
        "rule_files": [str(MONITORING / "alerts.yaml")],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": [manager]}]}]},
        "scrape_configs": jobs,
    }
    return running(folder, "prometheus", yaml.safe_dump(settings), "--storage.tsdb.path=series")


def dead_services(pager):
    alerts = (alert for post in list(pager.posts) for alert in json.loads(post.body)["alerts"])
    down = (alert for alert in alerts if alert["labels"]["alertname"].startswith("CairnService"))
    return {(alert["labels"]["job"], alert["labels"].get("name")): alert["annotations"] for alert in down}


def test_a_dead_service_pages_its_team_with_a_link_that_opens(server, tmp_path):
    with secured(server) as cluster, Receiver("shop") as shop, Receiver("platform") as platform:
        root, cluster.root.deadline_seconds = cluster.root, 600  # The watches must last.
        cluster.user("prometheus")
        grant(root, "prometheus", "service read", prefix=True)
        names = ("pricing", "search", "cart")
        instances = [{"service": name, "id": "a", "address": "10.0.0.1", "ttl_s": 2} for name in names]
        root.Registry.Register(instances=[each | {"remove_after_s": 1} for each in instances])
        watches = [root.Registry.Watch.stream(service=name) for name in names]
        root.Registry.Deregister(instances=[{"service": "cart", "id": "a"}])
        tokens = {"cairn": fixed_token(root, "prometheus"), "cairn-without-login": None}
        with (
            alertmanager(tmp_path, shop, platform) as manager,
            prometheus(tmp_path, manager, cluster.members[0], **tokens),
        ):
            wait_until(lambda: dead_services(shop) and len(dead_services(platform)) >= 2, 400, "the pages", 1)
        assert set(dead_services(platform)) == {("cairn", "default/search"), ("cairn-without-login", None)}
        ((paged, notes),) = dead_services(shop).items()
        assert paged == ("cairn", "default/pricing")
        assert notes["summary"].startswith("default/pricing has lost all its instances.")
        page = requests.get(notes["runbook_url"], timeout=60)
        assert page.ok and f'id="{urllib.parse.urlsplit(notes["runbook_url"]).fragment}"' in page.text
        for watch in watches:
            watch.cancel()


@pytest.fixture
def library(monkeypatch):
    def fill(folder):
        install = [grpc_python(), "-m", "pip", "install", "--quiet", "--no-deps", "--target", folder, WHEEL]
        subprocess.run(install, check=True)

    monkeypatch.setattr(sys, "path", [*sys.path, str(cached_folder("webhooks", WHEEL.partition("==")[2], fill))])
    return __import__("standardwebhooks")


def test_the_library_of_the_specification_verifies_a_post(server, library, tmp_path):
    with Receiver() as chat, AuthCluster(server, flags=[write_receivers(tmp_path, chat)]) as cluster:
        cluster.root.Config.Publish(namespace="shop/prod/cart", edit=edit_of(pool=5), comment="Größe\u2028\U0001f600")
        post = chat.await_post("release.published")
    assert library.Webhook(SECRET).verify(post.body, post.headers)["event"] == post.event
    with pytest.raises(library.WebhookVerificationError):
        library.Webhook(SECRET).verify(post.body.replace(b"cart", b"card"), post.headers)
