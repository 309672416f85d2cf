"""Stock clients use keys, locks, sessions, configurations and the registry under faults. histories/ judges them."""

import contextlib
import functools
import os
import random
import signal
import subprocess

import faults
import power
import pytest
from harness import Cluster, wait_until
from harness.consul import CONSUL_VERSION, ConsulApi, conda_program, real_consul
from harness.consul_agent import ConsulAgent
from harness.zookeeper_ensemble import Ensemble, needs_zookeeper
from history_runs import (
    BUILD,
    FAULTS,
    OF_CONSUL,
    OF_ETCD,
    OF_ZOOKEEPER,
    ONE_WAY_CUTS,
    POWER_CUTS,
    PROGRAM,
    SPLITS_OF_FIVE,
    WORKLOADS,
    assert_legal,
    cairn,
    judge,
    needs_power,
    shuffled,
)

RUNS = range(int(os.environ.get("CAIRN_HISTORY_RUNS", "1")))


@needs_power
@pytest.mark.parametrize("run", RUNS)
def test_power_cuts(tmp_path, run):
    # The snapshot comes first, because a leader that has sent one keeps its log for a minute.
    troubles = [faults.cut_the_power_in_a_snapshots_installation, *shuffled(POWER_CUTS + random.sample(FAULTS, 2))]
    with cairn(tmp_path, cuts=True) as (cluster, servers):
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, troubles))
        faults.assert_no_crash(cluster)
        print(dict(cluster.power.counts))


@needs_power
@pytest.mark.parametrize("run", RUNS)
def test_power_cuts_that_tear_sectors_and_forget_names(tmp_path, run):
    def harsh(fault):
        return functools.partial(fault, tears=True, forgets_names=True)

    troubles = [faults.tear_sectors, faults.forget_unsynced_names, harsh(faults.cut_the_power_in_a_start)] * 3
    troubles = shuffled([*troubles, harsh(faults.cut_the_power_in_a_compaction)])
    with cairn(tmp_path, cuts=True, names=True) as (cluster, servers):
        first = harsh(faults.cut_the_power_in_a_snapshots_installation)
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, [first, *troubles]))
        faults.assert_no_crash(cluster)
        print(dict(cluster.power.counts))
        assert cluster.power.counts["torn files"] and cluster.power.counts["forgotten names"]


@pytest.mark.parametrize("run", RUNS)
@pytest.mark.parametrize("members", [3, 5])
def test_partial_partitions_and_clocks(tmp_path, members, run):
    troubles = [*ONE_WAY_CUTS, faults.jump_the_clocks, *(SPLITS_OF_FIVE if members == 5 else [])]
    with cairn(tmp_path, members, clocks=True) as (cluster, servers):
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, shuffled(troubles)))
        faults.assert_no_crash(cluster)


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
