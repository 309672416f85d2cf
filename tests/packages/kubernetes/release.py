"""A Helm release on the node of with_node.sh, driven by kubectl and helm as an operator does."""

import base64
import contextlib
import json
import pathlib
import subprocess

from harness import wait_until
from harness.pages import read_steps

ROOT = pathlib.Path(__file__).resolve().parents[3]
CHART = ROOT / "deploy/helm/cairn"
SECONDS = 600
# Many releases share the node's few processors.
ON_THE_NODE = (
    "image.repository=localhost/cairn,image.tag=latest,resources.requests.cpu=1m,resources.requests.memory=1Mi"
)


def run(*command, code=0, stdin=""):
    """Returns the output. It also has the messages unless the command must succeed. `code` None accepts every end."""
    done = subprocess.run(list(map(str, command)), input=stdin, capture_output=True, text=True, check=False)
    assert code in (None, done.returncode), f"{command}\n{done.stdout}{done.stderr}"
    assert "PodSecurity" not in done.stderr, done.stderr
    return done.stdout if code == 0 else done.stdout + done.stderr


def eventually(condition, what):
    return wait_until(condition, SECONDS, what, every=2)


def commands_of(page, section):
    """Returns the shell blocks of a section of the manual."""
    return [step.text for step in read_steps((ROOT / "docs/operation" / page).read_text()) if step.section == section]


class Release:
    def __init__(self, namespace):
        self.namespace = namespace
        self.url = f"https://cairn.{namespace}.svc.cluster.local:2379"

    def kubectl(self, *arguments, **more):
        return run("kubectl", "-n", self.namespace, *arguments, **more)

    def get(self, *arguments):
        return json.loads(self.kubectl("get", *arguments, "-o", "json"))

    def helm(self, command, *arguments, **more):
        options = ["-n", self.namespace, "--wait", f"--timeout={SECONDS}s"]
        return run("helm", command, "cairn", *arguments, *options, **more)

    def install(self, *values, chart=CHART):
        self.helm("install", chart, "--set", ",".join([ON_THE_NODE, *values]))

    def upgrade(self, *values):
        self.helm("upgrade", CHART, "--reuse-values", *(f"--set={each}" for each in values))

    def follow(self, commands, **variables):
        """Runs commands of the manual, which uses the namespace cairn."""
        for old in ("-n cairn", "--namespace=cairn"):
            commands = commands.replace(old, old.replace("cairn", self.namespace))
        commands = commands.replace(".cairn.svc", f".{self.namespace}.svc")
        settings = [f"{name}={value}" for name, value in variables.items()]
        return run("timeout", SECONDS, "env", "-C", ROOT, *settings, "bash", "-eo", "pipefail", "-c", commands)

    def secrets(self):
        found = self.get("secrets")["items"]
        return {each["metadata"]["name"]: each["data"] for each in found if not each["type"].startswith("helm")}

    def password(self):
        return base64.b64decode(self.secrets()["cairn-root-password"]["password"]).decode()

    def cairn(self, *arguments, pod="cairn-0", **more):
        return self.kubectl("exec", pod, "--", "cairn", "--user", f"root:{self.password()}", *arguments, **more)

    def in_backup(self, *arguments, **more):
        """That pod has root's certificate."""
        return self.kubectl("exec", "deploy/cairn-backup", "-c", "cairn", "--", "cairn", *arguments, **more)

    def put_into_backup(self, key, value):
        """Returns the time of a state of the backup that has the key."""
        revision = int(json.loads(self.cairn("-o", "json", "put", key, value))["header"]["revision"])

        def end():
            last = json.loads(self.in_backup("-o", "json", "snapshot", "status", "/backup/cairn"))["periods"][-1]
            return last["last_revision"] >= revision and last["to"]

        return eventually(end, "the backup")

    def lose_all_volumes(self, count=3):
        self.kubectl("scale", "statefulset/cairn", "--replicas=0")
        self.kubectl("delete", "pvc", *(f"data-cairn-{n}" for n in range(count)))
        self.kubectl("scale", "statefulset/cairn", f"--replicas={count}")

    def is_ready(self, pod):
        return any(
            each["type"] == "Ready" and each["status"] == "True"
            for each in self.get("pod", pod)["status"]["conditions"]
        )

    def members(self):
        return json.loads(self.cairn("-o", "json", "member", "list"))["members"]

    def observers(self, count):
        def are_there():
            found = sorted((each["name"], each["state"]) for each in self.members() if each.get("is_observer"))
            return found == [(f"cairn-observer-{n}", "observer") for n in range(count)]

        eventually(are_there, f"{count} observers")

    def voters(self, count):
        """Returns their ids when they are ready, and are the only members beside observers."""

        def ids():
            members = [each for each in self.members() if not each.get("is_observer")]
            wanted = [(f"cairn-{n}", True) for n in range(count)]
            assert sorted((each["name"], each["votes"]) for each in members) == wanted
            assert all(self.is_ready(name) for name, _ in wanted)
            return {each["name"]: each["id"] for each in members}

        return eventually(ids, f"{count} voters")


@contextlib.contextmanager
def new_release(namespace):
    """The namespace enforces the strictest pod security level. pytest shows the logs after a failure."""
    run("kubectl", "create", "namespace", namespace)
    levels = [f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")]
    run("kubectl", "label", "namespace", namespace, *levels)
    release = Release(namespace)
    try:
        yield release
    finally:
        print(release.kubectl("get", "pods,pvc,jobs", "-o", "wide", code=None))
        logs = ["logs", "-l", "app.kubernetes.io/name=cairn", "--all-containers", "--prefix", "--tail=25"]
        print(release.kubectl(*logs, "--ignore-errors", code=None))
        run("kubectl", "delete", "namespace", namespace, "--wait=false")
