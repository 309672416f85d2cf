"""The pods of a numbered set, each in a network namespace. All have the same command line."""

import shutil
import subprocess

from .logins import Cairn
from .namespaces import SUBNET, NamespacedCluster
from .waiting import wait_until

SECONDS = 60
DOMAIN = "cairn.test"
_ENTER = 'mount --bind "$0" /etc/hosts && echo "$1" > /proc/sys/kernel/hostname && shift && exec "$@"'


class Pods(NamespacedCluster):
    """`members` are the pods cairn-0, cairn-1, … and then cairn-observer-0, … None runs yet."""

    def __init__(self, program, cli, count=5, observers=0):
        self.cli = cli
        super().__init__(program, count + observers, start=False)
        names = [f"cairn-{n}" for n in range(count)] + [f"cairn-observer-{n}" for n in range(observers)]
        hosts = [f"{name}.{DOMAIN}" for name in names]
        self.certs, self.hosts = self.directory / "certs", self.directory / "hosts"
        Cairn(cli)("cert", "init", "--dir", self.certs)
        Cairn(cli)("cert", "issue", "pod", "--dir", self.certs, "--host", ",".join(hosts))
        self.hosts.write_text(
            "127.0.0.1 localhost\n" + "".join(f"{SUBNET}.{n + 1} {host}\n" for n, host in enumerate(hosts))
        )
        for number, pod in enumerate(self.members):
            pod.name, pod.endpoint = names[number], f"{pod.address}:2379"
            pod.command = [*self.inside(pod), self.program]
            pod.set_flags(
                member_set_size=3, member_set_domain=DOMAIN, data_dir=self.directory / f"{pod.name}.data",
                listen_client_urls="http://0.0.0.0:2379", insecure_listen="true", bcrypt_cost=4,
                peer_cert_file=self.certs / "pod-peer.crt", peer_key_file=self.certs / "pod-peer.key",
                peer_trusted_ca_file=self.certs / "peer-ca.crt",
                member_set_observer="true" if number >= count else None,
            )  # fmt: skip

    @staticmethod
    def host(number):
        return f"cairn-{number}.{DOMAIN}"

    def inside(self, pod):
        """Returns the words that run a command in the pod, with its host name and the names of the others."""
        return [
            "nsenter",
            f"--net={pod.namespace}",
            "unshare",
            "--mount",
            "--uts",
            "sh",
            "-c",
            _ENTER,
            str(self.hosts),
            pod.name,
        ]

    def cairn(self, number=0):
        return Cairn(*self.inside(self.members[number]), self.cli, "--timeout", "10s")

    def run(self, numbers, size=None):
        for number in numbers:
            if size is not None:
                self.members[number].set_flags(member_set_size=size)
            self.members[number].start()

    def lose_volume(self, number):
        self.members[number].kill()
        shutil.rmtree(self.members[number].flag("data-dir"))

    def is_ready(self, number):
        return self.passes(number, "/readyz")

    def passes(self, number, path):
        probe = ["curl", "-fsS", "-m", "10", "--noproxy", "*", f"http://{self.members[number].endpoint}{path}"]
        return subprocess.run(probe, capture_output=True, check=False).returncode == 0

    def listed(self, through=0):
        return self.cairn(through).json("member", "list")["members"]

    def wait_until_whole(self, size):
        """Returns the id of each pod."""

        def ids():
            assert all(self.is_ready(number) for number in range(size))
            members = [each for each in self.listed() if not each.get("is_observer")]
            members.sort(key=lambda member: member["name"])
            assert [(each["name"], each["votes"]) for each in members] == [(f"cairn-{n}", True) for n in range(size)], (
                members
            )
            return [each["id"] for each in members]

        return wait_until(ids, SECONDS, f"{size} ready voters")
