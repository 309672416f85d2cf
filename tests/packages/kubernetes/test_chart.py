"""The Helm chart, on a real API server. ../kubernetes.sh provides the programs and the image."""

import base64
import json
import os
import pathlib
import subprocess
import sys

import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests"))

from control_plane import ControlPlane  # noqa: E402
from harness import wait_until  # noqa: E402
from node import Node, podman  # noqa: E402

CHART = ROOT / "deploy/helm/cairn"
NAMESPACE = "/api/v1/namespaces/shop"
SECONDS = 240


def helm(*arguments, code=0):
    done = subprocess.run(["helm", *map(str, arguments)], capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def rendered(*values):
    return [each for each in yaml.safe_load_all(helm("template", "cairn", CHART, "--set", ",".join(values))) if each]


@pytest.mark.parametrize(
    ("value", "named"),
    [
        ("replicas=4", "replicas"),
        ("replica=3", "replica"),
        ("protocols.consul.enable=true", "enable"),
        ("protocols.consul.port=80", "consul/port"),
        ("tls.source=none", "tls/source"),
        ("storage.size=large", "storage/size"),
        ("settings.insecure-listen=true", "insecure-listen"),
    ],
)
def test_a_wrong_value_is_refused_by_name(value, named):
    assert named in helm("template", "cairn", CHART, "--set", value, code=1)


def test_cert_manager_is_asked_for_every_secret_that_a_pod_mounts():
    objects = rendered("tls.source=cert-manager", "rootPasswordSecret=own", "backup.enabled=true")
    pods = [each["spec"]["template"]["spec"] for each in objects if "template" in each.get("spec", {})]
    mounted = {volume["secret"]["secretName"] for pod in pods for volume in pod["volumes"] if "secret" in volume}
    certificates = [each["spec"] for each in objects if each["kind"] == "Certificate"]
    assert mounted == {each["secretName"] for each in certificates if not each.get("isCA")} | {"own"}
    assert {each["issuerRef"]["name"] for each in certificates} == {
        each["metadata"]["name"] for each in objects if each["kind"] == "Issuer"
    }
    assert not any(each["kind"] == "Secret" for each in objects)


def test_the_alerts_of_a_release_select_its_own_job():
    (rule,) = [
        each
        for each in rendered("monitoring.prometheus=true", "monitoring.sourceUrl=https://git.test/c/")
        if each["kind"] == "PrometheusRule"
    ]
    alerts = rule["spec"]["groups"][0]["rules"]
    assert len(alerts) > 20
    assert all('job="default/cairn"' in each["expr"] and "=~" not in each["expr"] for each in alerts)
    assert all(each["annotations"]["runbook_url"].startswith("https://git.test/c/docs/") for each in alerts)


class Release:
    def __init__(self, api, node):
        self.api, self.node = api, node

    def helm(self, command, *arguments):
        printed = helm(
            command,
            "cairn",
            *arguments,
            "--kubeconfig",
            self.api.kubeconfig,
            "-n",
            "shop",
            "--wait",
            f"--timeout={SECONDS}s",
        )
        assert "PodSecurity" not in printed

    def secrets(self):
        found = self.api.call("GET", f"{NAMESPACE}/secrets")["items"]
        return {each["metadata"]["name"]: each["data"] for each in found if not each["type"].startswith("helm")}

    def cairn(self, *arguments, pod="cairn-0", as_root=True):
        """Like kubectl exec."""
        password = base64.b64decode(self.secrets()["cairn-root-password"]["password"]).decode()
        login = ["--user", f"root:{password}"] if as_root else []
        return podman("exec", self.node.uid_of(pod), "cairn", *login, *arguments, check=as_root)

    def voters(self, count):
        """Returns their ids when they are the only members."""

        def ids():
            members = json.loads(self.cairn("-o", "json", "member", "list"))["members"]
            assert sorted((each["name"], each["votes"]) for each in members) == [
                (f"cairn-{n}", True) for n in range(count)
            ]
            return {each["name"]: each["id"] for each in members}

        return wait_until(ids, SECONDS, f"{count} voters", every=1)


@pytest.fixture
def release(tmp_path):
    api = ControlPlane(pathlib.Path(os.environ["CAIRN_BUILD_DIR"], "cairnd"))
    labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
    api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "shop", "labels": labels}})
    node = Node(api, "shop", tmp_path)
    node.start()
    yield Release(api, node)
    node.close()
    api.close()
    assert node.failure is None


def test_a_release_is_secure_mends_itself_and_scales(release):
    protocols = [f"protocols.{each}.enabled=true" for each in ("consul", "eureka", "springConfig", "zookeeper", "dns")]
    values = [
        "image.tag=latest",
        "backup.enabled=true",
        "networkPolicy.enabled=true",
        "monitoring.dashboard=true",
        "secretKeySecret=own-keys",
        *protocols,
    ]
    keys = {"keys": base64.b64encode(os.urandom(32)).decode()}
    release.api.call("POST", f"{NAMESPACE}/secrets", {"metadata": {"name": "own-keys"}, "stringData": keys})
    release.helm("install", CHART, "--set", ",".join(values))
    founders, secrets = release.voters(3), release.secrets()
    assert "put at revision" in release.cairn(
        "--endpoints", "https://cairn.shop.svc.cluster.local:2379", "put", "k", "kept"
    )
    assert "kept" not in release.cairn("get", "k", as_root=False)
    assert json.loads(release.cairn("-o", "json", "auth", "status"))["enabled"]
    release.cairn("config", "set", "acme/prod/shop", "ca", "--secret", "--file", "/tls/server/ca.crt")
    (backup,) = release.api.call("GET", f"{NAMESPACE}/pods?labelSelector=app.kubernetes.io/component=backup")["items"]
    wait_until(
        lambda: "is up to date" in podman("logs", backup["metadata"]["uid"], check=False),
        SECONDS,
        "the backup",
        every=1,
    )
    assert json.loads(release.cairn("-o", "json", "doctor"))["worst"] in ("ok", "note"), release.cairn("doctor")

    # The claim is removed when its pod is gone, and the StatefulSet makes both again.
    release.api.call("DELETE", f"{NAMESPACE}/persistentvolumeclaims/data-cairn-1")
    wait_until(
        lambda: not release.api.call(
            "GET", f"{NAMESPACE}/persistentvolumeclaims?fieldSelector=metadata.name=data-cairn-1"
        )["items"],
        SECONDS,
        "the loss",
    )
    release.api.call("DELETE", f"{NAMESPACE}/pods/cairn-1")
    wait_until(lambda: release.voters(3)["cairn-1"] != founders["cairn-1"], SECONDS, "a new member", every=1)
    mended = release.voters(3)

    release.helm("upgrade", CHART, "--reuse-values", "--set", "replicas=5")
    release.voters(5)
    release.helm("upgrade", CHART, "--reuse-values", "--set", "replicas=3")
    assert release.voters(3) == mended
    # This returns to five on the old volumes, and then to three.
    for revision, count in ((2, 5), (3, 3)):
        release.helm("rollback", revision)
        assert mended.items() <= release.voters(count).items()

    jobs = [(name, phase) for name, phase, _ in release.node.finished_jobs if name != "cairn-login"]
    assert jobs == [("cairn-shrink", "Succeeded"), ("cairn-rollback", "Succeeded"), ("cairn-rollback", "Succeeded")]
    assert release.secrets() == secrets
    assert "kept" in release.cairn("get", "k", "--serializable", pod="cairn-1")
    assert "CERTIFICATE" in release.cairn("config", "get", "acme/prod/shop", "--reveal", "--value-only", pod="cairn-1")
