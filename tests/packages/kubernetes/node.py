"""Stands in for a kubelet and the cluster's DNS: it runs the pods of one namespace in podman, and reports their state.

It applies a pod's command line, variables, user, capabilities, mounts and probes. Each pod gets a new address.
"""

import base64
import contextlib
import itertools
import json
import os
import subprocess
import threading
import urllib.error

from control_plane import open_without_checks
from harness.name_server import NameServer

NETWORK = "10.89.7"


def podman(*arguments, check=True):
    done = subprocess.run(["podman", *map(str, arguments)], capture_output=True, text=True, check=False)
    assert not check or done.returncode == 0, done
    return done.stdout if check else done.stdout + done.stderr


class Node(threading.Thread):
    def __init__(self, api, namespace, folder):
        super().__init__(daemon=True)
        self.api, self.namespace, self.folder = api, namespace, folder
        self.path = f"/api/v1/namespaces/{namespace}"
        self.addresses = {}  # by the pod's uid, which is also the container's name
        self.finished_jobs, self.failure, self.stopping = [], None, threading.Event()
        self.paused = threading.Lock()
        self._numbers = itertools.count(2)
        self.names = NameServer(folder, "0.0.0.0")
        podman("network", "create", "--disable-dns", f"--subnet={NETWORK}.0/24", "pods")

    def run(self):
        try:
            while not self.stopping.wait(0.3):
                with self.paused:
                    self._follow()
        except BaseException as error:
            self.failure = error

    def close(self):
        self.stopping.set()
        self.join()
        print(self.finished_jobs, *(podman("logs", "--tail=15", uid, check=False) for uid in self.addresses), sep="\n")
        podman("network", "rm", "--force", "--time=0", "pods")
        self.names.close()

    def uid_of(self, name):
        return self.api.call("GET", f"{self.path}/pods/{name}")["metadata"]["uid"]

    def _follow(self):
        pods = {pod["metadata"]["uid"]: pod for pod in self.api.call("GET", f"{self.path}/pods")["items"]}
        for uid in self.addresses.keys() - pods.keys():
            podman("stop", "--time=30", uid)
            podman("rm", "--volumes", uid)
            del self.addresses[uid]
        for uid, pod in pods.items():
            if uid not in self.addresses:
                self._start(uid, pod)
        self._publish_names(pods)
        states = {each["Names"][0]: each for each in json.loads(podman("ps", "--all", "--format=json"))}
        for uid, pod in pods.items():
            # The pod may have been deleted meanwhile.
            with contextlib.suppress(urllib.error.HTTPError):
                self._report(uid, pod, states[uid])

    def _start(self, uid, pod):
        spec = pod["spec"]
        (container,) = spec["containers"]
        security = spec["securityContext"] | container["securityContext"]
        address = f"{NETWORK}.{next(self._numbers)}"
        options = [
            f"--name={uid}", f"--hostname={pod['metadata']['name']}", "--network=pods", f"--ip={address}",
            f"--dns={NETWORK}.1", "--dns-option=ndots:5", f"--dns-search={self.namespace}.svc.cluster.local",
            "--no-healthcheck", "--image-volume=ignore",
            f"--user={security['runAsUser']}:{security['runAsGroup']}", "--security-opt=no-new-privileges",
            f"--read-only={security['readOnlyRootFilesystem']}", "--read-only-tmpfs=false",
            *(f"--cap-drop={each}" for each in security["capabilities"]["drop"]),
            *(f"--env={each['name']}={each['value']}" for each in container["env"]),
        ]  # fmt: skip
        volumes = {each["name"]: each for each in spec["volumes"]}
        for mount in container["volumeMounts"]:
            source = self._volume(uid, volumes[mount["name"]], security["fsGroup"])
            options.append(f"--volume={source}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}")
        if "command" in container:
            options.append(f"--entrypoint={json.dumps(container['command'])}")
        podman("run", "--detach", "--pull=never", *options, container["image"], *container.get("args", []))
        self.addresses[uid] = address

    def _volume(self, uid, volume, group):
        """Files belong to root and to the pod's fsGroup."""
        if "secret" in volume:
            folder = self.folder / f"{uid}-{volume['name']}"
            folder.mkdir(0o755)
            for name, text in self.api.call("GET", f"{self.path}/secrets/{volume['secret']['secretName']}")[
                "data"
            ].items():
                (folder / name).write_bytes(base64.b64decode(text))
                (folder / name).chmod(volume["secret"]["defaultMode"])
                os.chown(folder / name, 0, group)
            return folder
        claim = f"{self.path}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}"
        folder = (
            self.folder / self.api.call("PATCH", f"{claim}/status", {"status": {"phase": "Bound"}})["metadata"]["uid"]
        )
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, group)
        folder.chmod(0o2775)
        return folder

    def _publish_names(self, pods):
        hosts = {}
        domain = f"{self.namespace}.svc.cluster.local"
        for service in self.api.call("GET", f"{self.path}/services")["items"]:
            name, spec = service["metadata"]["name"], service["spec"]
            for uid, pod in pods.items():
                is_ready = {"type": "Ready", "status": "True"}.items() <= pod["status"].get("conditions", [{}])[
                    0
                ].items()
                if spec["selector"].items() <= pod["metadata"]["labels"].items() and (
                    is_ready or spec.get("publishNotReadyAddresses")
                ):
                    hosts[f"{name}.{domain}"] = self.addresses[uid]
                    if pod["spec"].get("subdomain") == name:
                        hosts[f"{pod['spec']['hostname']}.{name}.{domain}"] = self.addresses[uid]
        self.names.hosts = hosts

    def _passes(self, uid, container, kind):
        if kind not in container:
            return True
        probe = container[kind]["httpGet"]
        port = next(each["containerPort"] for each in container["ports"] if each["name"] == probe["port"])
        try:
            open_without_checks(
                f"{probe['scheme'].lower()}://{self.addresses[uid]}:{port}{probe['path']}", timeout=2
            ).close()
        except OSError:
            return False
        return True

    def _report(self, uid, pod, state):
        phase, was = "Running", pod["status"]
        if state["State"] != "running" and pod["spec"]["restartPolicy"] == "Always":
            podman("start", uid)
        elif state["State"] != "running":
            phase = "Succeeded" if state["ExitCode"] == 0 else "Failed"
        if phase != was["phase"] and phase != "Running":
            self.finished_jobs.append((pod["metadata"]["labels"]["job-name"], phase, podman("logs", uid, check=False)))
        probes = ("startupProbe", "livenessProbe", "readinessProbe")
        is_ready = state["State"] == "running" and all(
            self._passes(uid, pod["spec"]["containers"][0], each) for each in probes
        )
        status = {"phase": phase, "conditions": [{"type": "Ready", "status": str(is_ready)}]}
        if phase != was["phase"] or str(is_ready) != was.get("conditions", [{}])[0].get("status"):
            self.api.call(
                "PATCH",
                f"{self.path}/pods/{pod['metadata']['name']}/status",
                {"metadata": {"uid": uid}, "status": status},
            )
