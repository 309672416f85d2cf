"""Starts members, runs the workloads of histories/ beside faults, and returns their verdicts."""

import contextlib
import json
import random
import subprocess

import faults
import go_tests
import power
import pytest
from harness import Cluster, find_build_directory, find_server, wait_until
from harness.clocks import Clocks
from harness.logins import Cairn, own_settings, set_up
from harness.peer_relay import PeerRelay
from harness.slow import SlowDisks
from harness.tls import TlsCluster
from harness.zookeeper import open_port

PROGRAM = go_tests.build("histories")
BUILD = find_build_directory()
OF_ETCD = ["locks-of-etcd", "locks-of-service", "sessions-of-etcd"]
OF_CONSUL = ["locks-of-consul", "sessions-of-consul"]
OF_ZOOKEEPER = ["nodes", "moving-session", "locks-of-zookeeper", "sessions-of-zookeeper"]
WORKLOADS = ["keys", "configurations", "registry", *OF_ETCD, *OF_CONSUL, *OF_ZOOKEEPER]
FLAGS = ["--heartbeat-interval=50", "--election-timeout=500"]
SHORT_LOG = "--snapshot-count=400"
# In these two lists, all links of a member fail together, and a disk loses whole writes.
FAULTS = [
    faults.kill_the_leader,
    faults.kill_all,
    faults.depose_the_leader_unnoticed,
    faults.cut_off_the_leader_beyond_its_sessions,
    faults.stall_the_leaders_disk,
    faults.slow_down_a_followers_disk,
]
POWER_CUTS = [
    faults.cut_the_power_of_the_leader,
    faults.cut_the_power_of_a_majority,
    faults.cut_the_power_of_all_who_have_a_write,
    faults.cut_the_power_of_all,
    faults.cut_the_power_in_a_compaction,
]
ONE_WAY_CUTS = [faults.deafen_the_leader, faults.mute_the_leader, faults.deafen_a_follower]
SPLITS_OF_FIVE = [faults.cut_off_two_of_five, faults.bridge_two_halves, faults.bridge_two_leaders]
# An empty history would be legal too.
LEAST_COUNTS = {"operations": 10, "holders": 2, "refused": 1, "expiries": 1, "moves": 1}
needs_power = pytest.mark.skipif(power.why_not() is not None, reason=str(power.why_not()))


def judge(folder, cluster, servers, workloads, troubles):
    """Runs the workloads, demands successes of each after each fault, and returns their verdicts."""
    command = ["setpriv", "--pdeathsig", "KILL", PROGRAM, "-test.run=TestHistories", "-test.timeout=10m"]
    command += [f"-servers={json.dumps(servers)}", f"-workloads={','.join(workloads)}", f"-folder={folder}"]
    checker = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(line):
        print(line, file=checker.stdin, flush=True)
        return json.loads(checker.stdout.readline())

    def await_successes():
        before = ask("progress")

        def all_succeed():
            assert not [name for name, count in ask("progress").items() if count < before[name] + 5]
            return True

        wait_until(all_succeed, faults.PATIENCE, "successes of all workloads", every=0.1)

    try:
        await_successes()
        for fault in troubles:
            print("fault:", getattr(fault, "func", fault).__name__)
            fault(cluster)
            await_successes()
        verdicts = ask("end")
    except Exception:
        if checker.poll() is None:
            print(ask("end"))  # The history may show the cause.
        raise
    finally:
        checker.kill()
        checker.wait()
    for name, verdict in verdicts.items():
        print(f"{name}: {verdict['result']};", ", ".join(f"{n} {what}" for what, n in verdict["counts"].items()))
        print(f"  last error: {verdict['last_error'] or 'none'}")
    return verdicts


def assert_legal(verdicts):
    assert {name: each["result"] for name, each in verdicts.items() if each["result"] != "legal"} == {}
    for name, verdict in verdicts.items():
        assert all(count >= LEAST_COUNTS.get(what, 0) for what, count in verdict["counts"].items()), name
        # A kind of write that always fails would hide among the unknown ones.
        assert verdict["counts"].get("unknown", 0) <= 20 + verdict["counts"]["operations"] / 50, name


def add_user(cluster):
    """Turns logins on. Returns the credentials of a user who has no certificate, and is not root."""
    root = Cairn(BUILD / "cairn", "--endpoints", f"https://{cluster.endpoints[0]}", "--cacert", cluster.trusted)
    root = root.using("--cert", cluster.root.cert, "--key", cluster.root.key, "--timeout=60s")
    set_up(root, "--closed", "--yes")
    root.add_user("checker", "")
    for grant in ("service write --all", "config publish --all", "zookeeper write --path /"):
        root("role", "grant", "checker", *grant.split())
    token = root("user", "token", "add", "checker").split()[0]
    return {"Authority": str(cluster.trusted), "User": "checker", "Password": "checker secret", "Token": token}


@contextlib.contextmanager
def cairn(folder, members=3, secured=False, cuts=False, names=False, clocks=False, server=None, flags=(SHORT_LOG,)):
    """Gives a running cluster, and its description for the Go program. `names` lets power cuts forget names."""
    with contextlib.ExitStack() as stack:
        stack.enter_context(own_settings(folder) if secured else contextlib.nullcontext())
        kind, more = (TlsCluster, ["--client-cert-optional"]) if secured else (Cluster, [])
        cluster = stack.enter_context(kind(find_server(server), members, [*FLAGS, *flags, *more], start=False))
        stack.callback(lambda: [(folder / f"{m.name}.log").write_text(m.log(1 << 24)) for m in cluster.members])
        cluster.relay = stack.enter_context(contextlib.closing(PeerRelay(cluster)))
        cluster.syncs = SlowDisks(cluster)
        if clocks:
            cluster.clocks = Clocks(cluster)
        if cuts:
            cluster.power = stack.enter_context(power.own_disks(cluster, folder))
        if names:
            cluster.power.record_folders()
        for member in cluster.members:
            open_port(member, "zks" if secured else "zk")
        zookeeper = [member.zookeeper for member in cluster.members]
        cluster.start()
        for member in cluster.members:
            member.await_log("the feature level has risen")
        servers = {"Etcd": cluster.endpoints, "Consul": cluster.endpoints, "ZooKeeper": zookeeper}
        yield cluster, servers | (add_user(cluster) if secured else {})


def shuffled(troubles):
    return random.sample(troubles, len(troubles))
