"""Machines on one bridge, without a multicast route. They are set up as docs/reference/members.md says."""

import json
import subprocess

from .gossip import GossipAgent
from .logins import Cairn
from .namespaces import NamespacedCluster
from .tls import whole_log
from .waiting import wait_until

SECONDS = 60
# They would get in the way if a client used them for a member's name.
DEAD_PROXY = {"http_proxy": "http://127.0.0.1:9", "https_proxy": "http://127.0.0.1:9"}


def run_on(machine, *command):
    entered = ["nsenter", f"--net={machine.namespace}", *map(str, command)]
    return subprocess.run(entered, capture_output=True, text=True, check=True).stdout


def move(machine, address):
    run_on(machine, "ip", "address", "flush", "dev", "eth0")
    run_on(machine, "ip", "address", "add", f"{address}/24", "dev", "eth0")
    machine.address = address


def wait_for_log(machine, text):
    def is_logged():
        assert text in whole_log(machine), whole_log(machine)
        return True

    wait_until(is_logged, SECONDS, f"'{text}' in the log of {machine.name}")


class AgentOnMachine(GossipAgent):
    """It has no address of another machine. Its ports are on the loopback of its own machine."""

    def __init__(self, network, machine, key, has_cluster=True):
        super().__init__(network.cli, key)
        self.machine, self.endpoints = machine, []
        self.address = self.listen = f"{machine.address}:7380"
        self.prefix = ["nsenter", f"--net={machine.namespace}", "env", f"STATE_DIRECTORY={self.path}"]
        if has_cluster:
            self.source = ""
            self.options = ["--discovery-mdns", "prod", "--cacert", f"{network.certs}/ca.crt"]

    def write(self, text=""):
        super().write("mdns: {}\n" + text)

    def _curl(self, path, *options):
        return run_on(self.machine, "curl", "-fsS", "--noproxy", "*", *options, f"http://127.0.0.1:{self.port}{path}")

    def get(self, path):
        return json.loads(self._curl(path))

    def answer(self, service):
        """Returns the source and the ids of the healthy instances."""
        head, _, body = self._curl(f"/v1/registry/discover?service={service}&only_healthy", "-i").partition("\n\n")
        headers = dict(line.lower().split(": ", 1) for line in head.splitlines()[1:])
        return headers["x-cairn-source"], [each["id"] for each in json.loads(body)["instances"]]

    def dig(self, *question):
        return run_on(self.machine, "dig", "@127.0.0.1", "-p", self.dns_port, "+tries=1", *question)


class MulticastNetwork(NamespacedCluster):
    """`members` are the machines m1, m2, … Nothing runs on them yet."""

    def __init__(self, program, cli, machines):
        self.cli, self.agents = cli, []
        super().__init__(program, machines, start=False)
        self.certs = self.directory / "certs"
        Cairn(cli)("cert", "init", "--dir", self.certs)
        for number, machine in enumerate(self.members, 1):
            machine.name = f"m{number}"

    def install(self, machine, name=None, cluster="prod", certs=None):
        """Gives the machine certificates and the command line of a member."""
        name, certs = name or machine.name, certs or self.certs
        Cairn(self.cli)("cert", "issue", name, "--host", f"{name}-{cluster}.local", "--dir", certs, "--force")
        machine.command = ["nsenter", f"--net={machine.namespace}", self.program]
        machine.set_flags(
            name=name, data_dir=self.directory / f"{machine.name}.data",
            discovery_mdns=cluster, discovery_names="m1,m2,m3", bcrypt_cost=4,
            listen_client_urls="https://0.0.0.0:2379", insecure_listen="true",
            cert_file=f"{certs}/{name}.crt", key_file=f"{certs}/{name}.key",
            peer_cert_file=f"{certs}/{name}-peer.crt", peer_key_file=f"{certs}/{name}-peer.key",
            peer_trusted_ca_file=f"{certs}/peer-ca.crt",
        )  # fmt: skip
        return machine

    def add_agent(self, machine, key, text="", has_cluster=True):
        self.agents.append(agent := AgentOnMachine(self, machine, key, has_cluster))
        agent.write(text)
        agent.start()
        return agent

    def client(self, tls=True, cluster="prod"):
        options = ["--cacert", self.certs / "ca.crt"] if tls else []
        return Cairn(self.cli, "--discovery-mdns", cluster, *options, XDG_CACHE_HOME=str(self.directory), **DEAD_PROXY)

    def close(self):
        for agent in self.agents:
            agent.close()
        super().close()
