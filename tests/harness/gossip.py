"""Agents that gossip on loopback. They use members only if they get endpoints."""

import http.client
import json
import subprocess

from .agent import SECONDS, Agent
from .cluster import free_port
from .waiting import wait_until


def new_key(cli):
    return subprocess.run([cli, "gossip", "keygen"], capture_output=True, text=True, check=True).stdout


def wait_for_healthy(agent, service, ids):
    wait_until(lambda: agent.healthy(service) == ids, 2 * SECONDS, f"{service} to have {ids}")


def call(port, method, path, body=None, headers=None):
    """Returns the status, the JSON and the headers of the answer. A body that is no text is sent as JSON."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=SECONDS)
    try:
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        connection.request(method, path, text, headers or {})
        answer = connection.getresponse()
        return answer.status, json.load(answer), answer.headers
    finally:
        connection.close()


class GossipAgent(Agent):
    def __init__(self, cli, key, endpoints=None):
        super().__init__(cli, endpoints or [f"127.0.0.1:{free_port()}"])
        self.source = "" if endpoints else "cluster: none\n"
        self.gossip_port, self.dns_port = free_port(), free_port()
        self.address = f"127.0.0.1:{self.gossip_port}"
        self.listen = self.address
        self.key_file = self.path / "gossip.key"
        self.key_file.write_text(key)
        self.join = []

    def write(self, text=""):
        gossip = {"listen": self.listen, "advertise": self.address, "key-file": str(self.key_file), "join": self.join}
        super().write(f"{self.source}dns: 127.0.0.1:{self.dns_port}\ngossip: {json.dumps(gossip)}\n{text}")

    def call(self, method, path, body=None, headers=None):
        return call(self.port, method, path, body, headers)

    def register(self, name, address, **fields):
        status, answer, _ = self.call("POST", "/register", {"name": name, "address": address, **fields})
        assert status == 200, answer
        return answer

    def report(self):
        return self.get("/health")["gossip"]

    def members(self):
        return {member["address"]: member["state"] for member in self.get("/gossip/members")["members"]}

    def healthy(self, service):
        return self.ids(service, "&only_healthy")

    def dig(self, *question):
        command = ["dig", "@127.0.0.1", "-p", str(self.dns_port), "+tries=1", f"+time={SECONDS}", *question]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout


class Pool:
    """Each agent joins the first one, which has no `join` itself."""

    def __init__(self, cli):
        self.cli, self.key, self.agents = cli, new_key(cli), []

    def add(self, text="", key=None, start=True, endpoints=None):
        agent = GossipAgent(self.cli, key or self.key, endpoints)
        agent.join = [first.address for first in self.agents[:1]]
        self.agents.append(agent)
        agent.write(text)
        if start:
            agent.start()
        return agent

    def wait_until_known(self, agents=None):
        agents = agents or self.agents

        def knows_all(agent):
            return agent.report()["ready"] and all(agent.members()[each.address] == "alive" for each in agents)

        wait_until(lambda: all(map(knows_all, agents)), 2 * SECONDS, "every agent to know the others")

    def __enter__(self):
        return self

    def __exit__(self, *error):
        for agent in self.agents:
            agent.close()
