"""The Helm chart, on a real API server. ../kubernetes.sh provides the programs and the image."""

import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests"))

from control_plane import ControlPlane  # noqa: E402
from harness import Cluster, find_server, wait_until  # noqa: E402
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
        ("observers.replicas=9", "observers/replicas"),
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


def pods_of(objects):
    return {one["metadata"]["name"]: one["spec"]["template"] for one in objects if "template" in one.get("spec", {})}


def test_only_members_get_the_token_for_kubernetes_keys():
    pods = pods_of(rendered("issuerToken=true", "observers.replicas=1", "backup.enabled=true"))
    with_token = {name: pod["spec"] for name, pod in pods.items() if "serviceAccountToken" in str(pod)}
    assert set(with_token) == {"cairn", "cairn-observer"}
    for pod in with_token.values():
        assert "--issuer-token-file=/issuer/token" in pod["containers"][0]["args"]
        assert {"name": "issuer", "mountPath": "/issuer", "readOnly": True} in pod["containers"][0]["volumeMounts"]
    assert "serviceAccountToken" not in str(rendered("replicas=3"))


def test_all_pods_fit_openshift_and_get_the_operators_labels(tmp_path):
    apart = {"labelSelector": {"matchLabels": {"app.kubernetes.io/component": "member"}}}
    rules = {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}
    affinity = {"nodeAffinity": {"a": 1}, "podAntiAffinity": rules}
    values = {
        "backup": {"enabled": True}, "restore": {"until": "2027-01-31T12:00:00Z"}, "affinity": affinity,
        "podLabels": {"team": "a: b", "app.kubernetes.io/component": "mine"}, "podAnnotations": {"mesh": "false"},
        "extraEnv": [{"name": "TZ", "value": "UTC"}], "extraVolumes": [{"name": "audit", "emptyDir": {}}],
        "extraVolumeMounts": [{"name": "audit", "mountPath": "/audit"}], "service": {"type": "LoadBalancer"},
    }  # fmt: skip
    # The chart is a dependency of an application's chart here.
    shutil.copytree(CHART, tmp_path / "charts/cairn")
    dependency = {"name": "cairn", "version": "*", "condition": "cairn.enabled"}
    chart = {"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [dependency]}
    (tmp_path / "Chart.yaml").write_text(json.dumps(chart))
    (tmp_path / "values.yaml").write_text(json.dumps({"cairn": values | {"enabled": True}}))
    printed = helm("template", "cairn", tmp_path, "--api-versions", "security.openshift.io/v1")
    objects = [each for each in yaml.safe_load_all(printed) if each]
    pods = pods_of(objects)
    assert pods.keys() == {"cairn", "cairn-backup", "cairn-login", "cairn-restore", "cairn-rollback"}
    for pod in pods.values():
        assert pod["metadata"]["annotations"] == {"mesh": "false"}
        assert pod["metadata"]["labels"]["team"] == "a: b"
        assert pod["metadata"]["labels"]["app.kubernetes.io/component"] != "mine"
        assert not pod["spec"]["securityContext"].keys() & {"runAsUser", "runAsGroup", "fsGroup"}
    members = pods["cairn"]["spec"]
    apart["labelSelector"]["matchExpressions"] = [{"key": "cairn/restore", "operator": "DoesNotExist"}]
    assert [name for name, pod in pods.items() if "cairn/restore" in pod["metadata"]["labels"]] == ["cairn-restore"]
    assert (members["affinity"], pods["cairn-login"]["spec"]["affinity"]) == (affinity, {"nodeAffinity": {"a": 1}})
    assert members["volumes"][-1:] == values["extraVolumes"]
    assert members["containers"][0]["volumeMounts"][-1:] == values["extraVolumeMounts"]
    assert members["containers"][0]["env"][-1:] == values["extraEnv"]
    assert [each["spec"].get("type") for each in objects if each["kind"] == "Service"] == ["LoadBalancer", None]


def test_observers_have_their_own_nodes_and_leave_the_voters_pods_alone():
    common = ("nodeSelector.site=a", "tolerations[0].key=shared")
    pods = pods_of(rendered(*common, "observers.replicas=2", "observers.nodeSelector.zone=b"))
    assert pods["cairn"] == pods_of(rendered(*common))["cairn"]
    observer = pods["cairn-observer"]["spec"]
    assert (observer["nodeSelector"], observer["tolerations"]) == ({"zone": "b"}, [{"key": "shared"}])
    assert observer["containers"][0]["readinessProbe"]["httpGet"]["path"] == "/readyz?exclude=linearizable_read"


def test_certificates_take_names_and_addresses():
    hosts = "tls.extraHosts={*.example.com,10.1.2.3,fd00::1,[fd00::2]}"
    (secret,) = [each for each in rendered(hosts) if each["metadata"]["name"] == "cairn-server-tls"]
    command = ["openssl", "x509", "-noout", "-ext", "subjectAltName"]
    done = subprocess.run(command, input=base64.b64decode(secret["data"]["tls.crt"]), capture_output=True, check=True)
    assert b"DNS:*.example.com, IP Address:10.1.2.3, IP Address:FD00:0:0:0:0:0:0:1, IP" in done.stdout
    requests = {each["metadata"]["name"]: each.get("spec") for each in rendered(hosts, "tls.source=cert-manager")}
    assert requests["cairn-server"]["ipAddresses"] == ["10.1.2.3", "fd00::1", "fd00::2"]


def test_a_port_without_tls_needs_a_login():
    members = pods_of(rendered("protocols.consul.enabled=true", "protocols.consul.tls=false"))["cairn"]
    assert "--plain-needs-login" in members["spec"]["containers"][0]["args"]


@pytest.mark.parametrize(("size", "warns"), [("10Gi", True), ("17Gi", False), ("17G", True)])
def test_the_notes_warn_of_a_volume_that_is_too_small_for_the_quota(size, warns):
    values = f"storage.size={size},settings.quota-backend-bytes=8589934592"
    assert ("which is 17Gi" in helm("install", "cairn", CHART, "--dry-run=client", "--set", values)) == warns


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

    def lose_volumes(self, numbers):
        """The StatefulSet makes the claims and the pods again. The node sees all pods go at once."""
        claims = f"{NAMESPACE}/persistentvolumeclaims"
        lost = {self.api.call("DELETE", f"{claims}/data-cairn-{n}")["metadata"]["uid"] for n in numbers}

        def are_gone():
            return not lost & {each["metadata"]["uid"] for each in self.api.call("GET", claims)["items"]}

        wait_until(are_gone, SECONDS, "the loss")
        with self.node.paused:
            for number in numbers:
                self.api.call("DELETE", f"{NAMESPACE}/pods/cairn-{number}")

    def members(self):
        return json.loads(self.cairn("-o", "json", "member", "list"))["members"]

    def observers(self, count):
        def are_there():
            found = sorted((each["name"], each["state"]) for each in self.members() if each.get("is_observer"))
            return found == [(f"cairn-observer-{n}", "observer") for n in range(count)]

        wait_until(are_there, SECONDS, f"{count} observers", every=1)

    def voters(self, count):
        """Returns their ids when they are the only members beside observers."""

        def ids():
            members = [each for each in self.members() if not each.get("is_observer")]
            assert sorted((each["name"], each["votes"]) for each in members) == [
                (f"cairn-{n}", True) for n in range(count)
            ]
            return {each["name"]: each["id"] for each in members}

        return wait_until(ids, SECONDS, f"{count} voters", every=1)


@pytest.fixture
def release(tmp_path):
    api = ControlPlane(Cluster(find_server(), members=1))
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

    release.lose_volumes([1])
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


def test_observers_come_serve_and_go(release):
    release.helm("install", CHART, "--set", "image.tag=latest,networkPolicy.enabled=true")
    founders = release.voters(3)
    release.helm("upgrade", CHART, "--reuse-values", "--set", "observers.replicas=2")
    release.observers(2)
    endpoint = ("--endpoints", "https://cairn-observers.shop.svc.cluster.local:2379")
    assert "put at revision" in release.cairn(*endpoint, "put", "k", "kept")
    assert " observer " in release.cairn(*endpoint, "status")
    for count in (1, 0):
        release.helm("upgrade", CHART, "--reuse-values", "--set", f"observers.replicas={count}")
        release.observers(count)
    # This returns to two observers on their old volumes, and then to none.
    release.helm("rollback", 2)
    release.observers(2)
    assert "kept" in release.cairn("get", "k", pod="cairn-observer-1")
    release.helm("rollback", 1)
    release.observers(0)
    assert release.voters(3) == founders


def test_a_release_of_c814ed1_is_upgraded_loses_all_volumes_and_is_restored_once(release, tmp_path):
    archive = subprocess.run(["git", "-C", ROOT, "archive", "c814ed1:deploy/helm"], capture_output=True, check=False)
    if archive.returncode != 0:
        pytest.skip("this copy has no history")
    subprocess.run(["tar", "-xC", tmp_path], input=archive.stdout, check=True)
    release.helm("install", tmp_path / "cairn", "--set", "image.tag=latest,backup.enabled=true")
    founders, secrets = release.voters(3), release.secrets()
    release.helm("upgrade", CHART, "--reuse-values", "--set", "podLabels.team=shop")
    assert (release.voters(3), release.secrets()) == (founders, secrets)
    revision = int(json.loads(release.cairn("-o", "json", "put", "k", "kept"))["header"]["revision"])

    def in_backup(*arguments):
        (pod,) = release.api.call("GET", f"{NAMESPACE}/pods?labelSelector=app.kubernetes.io/component=backup")["items"]
        return podman("exec", pod["metadata"]["uid"], "cairn", *arguments, check=False)

    def has_the_key():
        periods = json.loads(in_backup("-o", "json", "snapshot", "status", "/backup/cairn"))["periods"]
        return periods[-1]["last_revision"] >= revision

    wait_until(has_the_key, SECONDS, "the backup", every=1)
    release.lose_volumes(range(3))
    advice = wait_until(lambda: re.search(r"that one, from (\S+)", in_backup("doctor")), SECONDS, "advice", every=1)
    assert "kept" not in in_backup("get", "k")

    release.helm("upgrade", CHART, "--reuse-values", "--set", f"restore.until={advice[1]}")
    restored = release.voters(3)
    assert "kept" in release.cairn("get", "k")
    release.cairn("put", "k", "newer")
    release.lose_volumes([0])
    wait_until(lambda: release.voters(3)["cairn-0"] != restored["cairn-0"], SECONDS, "a new member", every=1)
    release.helm("upgrade", CHART, "--reuse-values")
    assert "newer" in release.cairn("get", "k")
    assert [phase for name, phase, _ in release.node.finished_jobs if name == "cairn-restore"] == ["Succeeded"] * 2
