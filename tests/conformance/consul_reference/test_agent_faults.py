"""One seeded list of faults, played against hosts with Consul's agent and with cairn's at the same time."""

import concurrent.futures
import contextlib
import random
import shutil
import subprocess
import sys
import time

from harness import find_build_directory, find_server, wait_until
from harness.consul import ConsulApi
from harness.consul_agent import Host, consul_agent_command, host_with_agent
from harness.namespaces import SUBNET, NamespacedCluster

PROGRAMS = ["consul"]
SEED, HOSTS, SECONDS = 150, 3, 240
LONG_S = 45  # Both systems have then given the host up.
FAULTS = ["restart", "long restart", "pause", "long pause", "cut", "long cut", "reused address", "pause of a server"]


class Fleet:
    """The hosts of one system. Each has a page on loopback, which the checks of `/` find and those of `/no` do not."""

    def __init__(self, stack, hosts, servers):
        self.hosts, self.servers = hosts, servers
        for host in hosts:
            stack.callback(lambda one=host: (one.kill(), print(one.log())))
            host.start_and_wait()
            command = [sys.executable, "-m", "http.server", "80", "-b", "127.0.0.1"]
            quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
            page = subprocess.Popen(["nsenter", f"--net={host.namespace}", *command], cwd=host.state.parent, **quiet)
            stack.callback(lambda one=page: (one.kill(), one.wait()))

    def write(self, host, path, body=None):
        """As a program that tries again. An earlier attempt may have deregistered the service."""

        def is_done():
            try:
                host.ask("PUT", path, body)
            except subprocess.CalledProcessError as error:
                return "Unknown service" in error.stdout
            return True

        wait_until(is_done, SECONDS, path, every=0.5)

    def play(self, fault, number, change):
        host = self.hosts[number]
        seconds = LONG_S if fault.startswith(("long", "reused")) else 3
        if fault == "pause of a server":
            for server in self.servers:
                server.pause()
                try:
                    self.change(host, change)
                finally:
                    server.resume()
                time.sleep(seconds)  # allowed-sleep: the server carries out what it still has
            return
        self.change(host, change)
        if "pause" in fault:
            begin, end = host.pause, host.resume
        elif "cut" in fault:
            begin, end = host.unplug, lambda: host.unplug(False)
        else:
            begin, end = host.kill, host.start_and_wait
        begin()
        time.sleep(seconds)  # allowed-sleep: the length of the fault
        if fault == "reused address":
            shutil.rmtree(host.state)
        end()
        self.change(host, [("register", f"after-{fault.replace(' ', '-')}", None)])

    def change(self, host, change):
        for verb, name, path in change:
            if verb == "deregister":
                self.write(host, f"agent/service/deregister/{name}")
                continue
            check = {"Check": {"HTTP": f"http://localhost{path}", "Interval": "1s"}} if path else {}
            self.write(host, "agent/service/register", {"Name": name, "Port": 80} | check)

    def healthy(self):
        api = ConsulApi(self.servers[0].endpoint)
        numbers = {host.address: number for number, host in enumerate(self.hosts)}
        entries = [entry for name in api.get("catalog/services") for entry in api.get(f"health/service/{name}?passing")]
        named = {(one["Node"]["Node"], one["Service"]["ID"]) for one in entries}
        return {(numbers[node], name) for node, name in named if node in numbers}


def plan_of(seed):
    """Returns the steps, and the services that run after them."""
    chance = random.Random(seed)
    steps, running = [], {}
    for step, fault in enumerate(chance.sample(FAULTS, len(FAULTS))):
        number = chance.randrange(HOSTS)
        change = [("register", f"s{step}-{i}", path) for i, path in enumerate((None, "/", "/no"))]
        own = sorted(name for host, name in running if host == number)
        change += [("deregister", name, None) for name in chance.sample(own, min(len(own), 1))]
        for verb, name, path in change:
            running[number, name] = path != "/no"
            if verb == "deregister":
                del running[number, name]
        if fault == "reused address":
            running = {key: passes for key, passes in running.items() if key[0] != number}
        if fault != "pause of a server":
            running[number, f"after-{fault.replace(' ', '-')}"] = True
        steps.append((fault, number, change))
    return steps, {key for key, passes in running.items() if passes}


def test_both_agents_end_with_the_same_healthy_services(programs, request):
    cli, server = find_build_directory() / "cairn", find_server(request.config.getoption("--server"))
    steps, expected = plan_of(SEED)
    with NamespacedCluster(server, 3) as cluster, contextlib.ExitStack() as stack:

        def consul_host(number, **settings):
            address = f"{SUBNET}.{number}"
            peers = [f"{SUBNET}.{100 + i}" for i in range(3)]
            # Otherwise a new machine could not take a dead one's name for 72 hours.
            settings |= {"retry_join": peers, "retry_interval": "1s", "disable_host_node_id": True}
            settings |= {"node_id": f"00000000-0000-4000-8000-{number:012}"}
            command = consul_agent_command(programs["consul"], cluster.directory, address, **settings)
            host = Host(cluster, number, command)
            host.state = cluster.directory / address
            return host

        servers = [consul_host(100 + i, server=True, bootstrap_expect=3, client_addr="0.0.0.0") for i in range(3)]
        for one in servers:
            stack.callback(one.kill)
            one.start()
        ours = Fleet(stack, [host_with_agent(cli, cluster, 10 + i) for i in range(HOSTS)], cluster.members)
        theirs = Fleet(stack, [consul_host(110 + i) for i in range(HOSTS)], servers)

        def play_all(fleet):
            for step in steps:
                fleet.play(*step)
            with contextlib.suppress(AssertionError, TimeoutError):
                wait_until(lambda: fleet.healthy() == expected, SECONDS, "the end", every=1)
            time.sleep(15)  # allowed-sleep: a late write or a wrong heartbeat needs this time to show
            return fleet.healthy()

        with concurrent.futures.ThreadPoolExecutor() as pool:
            of_cairn, of_consul = pool.map(play_all, (ours, theirs))
        assert of_cairn == of_consul == expected, steps
