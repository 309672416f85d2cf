"""Stock clients use keys, locks, sessions, configurations and the registry under faults. histories/ judges them."""

import contextlib
import json
import os
import random
import signal
import subprocess

import faults
import go_tests
import power
import pytest
from harness import Cluster, find_build_directory, find_server, wait_until
from harness.consul import CONSUL_VERSION, ConsulApi, conda_program, real_consul
from harness.consul_agent import ConsulAgent
from harness.logins import Cairn, own_settings, set_up
from harness.peer_relay import PeerRelay
from harness.slow import SlowDisks
from harness.tls import TlsCluster
from harness.zookeeper import open_port
from harness.zookeeper_ensemble import Ensemble, needs_zookeeper

PROGRAM = go_tests.build("histories")
BUILD = find_build_directory()
OF_ETCD = ["locks-of-etcd", "locks-of-service", "sessions-of-etcd"]
OF_CONSUL = ["locks-of-consul", "sessions-of-consul"]
OF_ZOOKEEPER = ["nodes", "moving-session", "locks-of-zookeeper", "sessions-of-zookeeper"]
WORKLOADS = ["keys", "configurations", "registry", *OF_ETCD, *OF_CONSUL, *OF_ZOOKEEPER]
FLAGS = ["--heartbeat-interval=50", "--election-timeout=500"]
SHORT_LOG = "--snapshot-count=400"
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
            print("fault:", fault.__name__)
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
def cairn(folder, members=3, secured=False, cuts=False, server=None, flags=(SHORT_LOG,)):
    """Gives a running cluster, and its description for the Go program."""
    with contextlib.ExitStack() as stack:
        stack.enter_context(own_settings(folder) if secured else contextlib.nullcontext())
        kind, more = (TlsCluster, ["--client-cert-optional"]) if secured else (Cluster, [])
        cluster = stack.enter_context(kind(find_server(server), members, [*FLAGS, *flags, *more], start=False))
        stack.callback(lambda: [(folder / f"{m.name}.log").write_text(m.log(1 << 24)) for m in cluster.members])
        cluster.relay = stack.enter_context(contextlib.closing(PeerRelay(cluster)))
        cluster.syncs = SlowDisks(cluster)
        if cuts:
            cluster.power = stack.enter_context(power.own_disks(cluster, folder))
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


@needs_power
@pytest.mark.parametrize("run", range(int(os.environ.get("CAIRN_HISTORY_RUNS", "1"))))
def test_power_cuts(tmp_path, run):
    # The snapshot comes first, because a leader that has sent one keeps its log for a minute.
    troubles = [faults.cut_the_power_in_a_snapshots_installation, *shuffled(POWER_CUTS + random.sample(FAULTS, 2))]
    with cairn(tmp_path, cuts=True) as (cluster, servers):
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, troubles))
        faults.assert_no_crash(cluster)
        print(cluster.power.cuts, "power cuts")


@pytest.mark.parametrize("shape", [{"members": 5}, {"secured": True}], ids=["five_members", "tls_and_logins"])
def test_other_faults(tmp_path, shape):
    with cairn(tmp_path, **shape) as (cluster, servers):
        # The replacement comes last, because the relay does not know the new member.
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, [*shuffled(FAULTS), faults.replace_the_leader]))
        faults.assert_no_crash(cluster)


def test_locks_through_agents(tmp_path):
    with cairn(tmp_path) as (cluster, _), contextlib.ExitStack() as stack:
        hosts = [{"address": f"127.0.0.{number}", "host_ttl": "20s"} for number in (11, 12, 13)]
        agents = [stack.enter_context(ConsulAgent(BUILD / "cairn", cluster.endpoints, **host)) for host in hosts]

        def freeze_a_holders_agent_beyond_its_ttl(_):
            def freeze_the_holders():
                node = direct.get(f"session/info/{direct.get('kv/locks-of-consul')[0]['Session']}")[0]["Node"]
                agent = next(each for each in agents if each.report()["node"] == node)
                agent.process.send_signal(signal.SIGSTOP)
                if direct.get(f"session/node/{node}"):
                    return agent, node
                agent.process.send_signal(signal.SIGCONT)
                return None

            direct = ConsulApi(cluster.endpoints[0])
            frozen, node = wait_until(freeze_the_holders, faults.PATIENCE, "a holder")
            wait_until(lambda: not direct.get(f"session/node/{node}"), faults.PATIENCE, "its sessions to end")
            frozen.process.send_signal(signal.SIGCONT)

        def kill_all_agents(_):
            for agent in agents:
                agent.stop(signal.SIGKILL)
                agent.start()

        servers = {"Consul": [agent.endpoint for agent in agents], "ThroughAgents": True}
        troubles = shuffled([*FAULTS, freeze_a_holders_agent_beyond_its_ttl, kill_all_agents])
        assert_legal(judge(tmp_path, cluster, servers, ["locks-of-consul", "keys"], troubles))
        faults.assert_no_crash(cluster)


def test_a_restart_does_not_hide_a_crash(tmp_path):
    with cairn(tmp_path) as (cluster, _):
        faults.kill_all(cluster)
        faults.assert_no_crash(cluster)
        cluster.members[0].process.send_signal(signal.SIGABRT)
        cluster.members[0].process.wait(faults.PATIENCE)
        faults.kill_all(cluster)
        with pytest.raises(AssertionError, match="has ended by itself"):
            faults.assert_no_crash(cluster)


@needs_power
@pytest.mark.parametrize(("fault", "result"), [(faults.kill_all, "legal"), (faults.cut_the_power_of_all, "illegal")])
def test_only_a_power_cut_exposes_syncs_that_do_nothing(tmp_path, fault, result):
    def skip_syncs(cluster):
        cluster.syncs.skip_syncs()

    with cairn(tmp_path, cuts=True, flags=()) as (cluster, servers):
        verdicts = judge(tmp_path, cluster, servers, ["keys", "configurations", "registry"], [skip_syncs, fault])
    assert all(each["result"].startswith(result) for each in verdicts.values())
    assert (tmp_path / "keys.html").exists() == (result == "illegal")


@needs_power
def test_a_folder_that_is_not_on_its_image_is_never_shut_down(tmp_path, monkeypatch):
    monkeypatch.setattr(power.fcntl, "ioctl", lambda *_: pytest.fail("this would stop the machine's disk"))
    with pytest.raises(RuntimeError, match="is not on"):
        power.Disk(tmp_path / "image", tmp_path / "unmounted").shut_down()


def let_time_pass(cluster):
    faults.outlast_sessions(cluster, at=0)


SLOW = [faults.slow_down_a_followers_disk] * 3
# For each bug: the workloads that must all find it, and the faults.
PLANTED_BUGS = {
    "node-read-before-it-is-applied": (["keys", "nodes"], SLOW),
    "registry-fresh-list-is-answered-alone": (["registry"], SLOW),
    "config-publication-on-another-base": (["configurations"], SLOW),
    "consul-lock-is-taken-from-its-holder": (["locks-of-consul"], SLOW),
    "storage-compare-holds-for-a-missing-key": (["locks-of-etcd", "locks-of-service"], []),
    "zookeeper-check-passes-for-a-missing-node": (["locks-of-zookeeper"], []),
    "zookeeper-session-resumes-at-a-lagging-member": (["moving-session"], SLOW),
    "lease-renewal-forgets-the-schedule": ([name for name in WORKLOADS if "sessions" in name], [let_time_pass] * 4),
}


@pytest.mark.parametrize("bug", PLANTED_BUGS)
def test_each_workload_finds_a_planted_bug(tmp_path, monkeypatch, bug):
    monkeypatch.setenv("CAIRN_PLANTED_BUG", bug)
    with cairn(tmp_path, server=str(BUILD / "cairnd_mutated")) as (cluster, servers):
        verdicts = judge(tmp_path, cluster, servers, *PLANTED_BUGS[bug])
    assert all(each["result"].startswith("illegal") for each in verdicts.values())


def test_the_models_tell_small_histories_apart():
    subprocess.run([PROGRAM, "-test.run=TestModels"], check=True)


def test_the_models_accept_etcd(tmp_path):
    with Cluster(BUILD / "reference/etcd") as etcd:
        troubles = [faults.kill_the_leader, faults.kill_all]
        assert_legal(judge(tmp_path, etcd, {"Etcd": etcd.endpoints}, ["keys", *OF_ETCD], troubles))


def test_the_models_accept_consul(tmp_path):
    def kill_the_server(server):
        server.kill()
        server.start()

    program = conda_program("consul", CONSUL_VERSION) or pytest.skip("the real Consul needs micromamba")
    with real_consul(program, tmp_path) as consul:
        servers = {"Consul": [consul.server.endpoint] * 3}
        assert_legal(judge(tmp_path, consul.server, servers, ["keys", *OF_CONSUL], [kill_the_server] * 2))


@needs_zookeeper
def test_the_models_accept_zookeeper(tmp_path):
    def kill_the_leader(ensemble):
        ensemble.members[ensemble.leader()].kill()
        ensemble.start()

    with Ensemble(members=3) as ensemble:
        servers = {"ZooKeeper": [member.zookeeper for member in ensemble.members]}
        assert_legal(judge(tmp_path, ensemble, servers, OF_ZOOKEEPER, [kill_the_leader, faults.kill_all]))
