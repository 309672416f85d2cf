"""The histories must find bugs that are planted in the server: some for each workload, and one for each harsh fault."""

import pathlib
import tomllib

import faults
import pytest
from history_runs import BUILD, FAULTS, POWER_CUTS, WORKLOADS, assert_legal, cairn, judge, needs_power

MUTATED = str(BUILD / "cairnd_mutated")
CATALOGUE = tomllib.loads((pathlib.Path(__file__).parents[1] / "mutations/mutations.toml").read_text())["mutation"]
BUG_OF_FAULT = {bug["fault"]: bug["name"] for bug in CATALOGUE if "fault" in bug}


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
    with cairn(tmp_path, server=MUTATED) as (cluster, servers):
        verdicts = judge(tmp_path, cluster, servers, *PLANTED_BUGS[bug])
    assert all(each["result"].startswith("illegal") for each in verdicts.values())


# For each fault: the cluster, how often the fault comes, and what shows its bug. That is the workload whose history is
# illegal, or else the error that ends the run.
FINDINGS = {
    "deafen_the_leader": ({}, 1, {"error": "more writes"}),
    "cut_off_two_of_five": ({"members": 5}, 2, {"workload": "keys"}),
    "bridge_two_leaders": ({"members": 5}, 2, {"workload": "keys"}),
    "jump_the_clocks": ({"clocks": True}, 2, {"workload": "sessions-of-etcd"}),
    "tear_sectors": ({"cuts": True}, 10, {"error": "cannot start.*is damaged in the record"}),
    "forget_unsynced_names": ({"cuts": True, "names": True}, 1, {"error": r"cannot start.*state\.1"}),
}


@pytest.mark.parametrize(
    "fault", [pytest.param(name, marks=[needs_power] if "cuts" in FINDINGS[name][0] else []) for name in BUG_OF_FAULT]
)
def test_each_harsh_fault_finds_its_bug(tmp_path, monkeypatch, fault):
    shape, times, finding = FINDINGS[fault]
    monkeypatch.setenv("CAIRN_PLANTED_BUG", BUG_OF_FAULT[fault])
    with cairn(tmp_path, server=MUTATED, **shape) as (cluster, servers):
        workloads, troubles = (
            {"keys", finding.get("workload", "keys")},
            [getattr(faults, fault), faults.assert_no_crash] * times,
        )
        if "error" in finding:
            with pytest.raises((AssertionError, RuntimeError, TimeoutError), match=finding["error"]):
                judge(tmp_path, cluster, servers, workloads, troubles)
        else:
            verdicts = judge(tmp_path, cluster, servers, workloads, troubles)
            assert verdicts[finding["workload"]]["result"].startswith("illegal")


MILDER_RUNS = {
    "five_members": ({"members": 5}, [*FAULTS, faults.replace_the_leader]),
    "power_cuts": ({"cuts": True}, [faults.cut_the_power_in_a_snapshots_installation, *POWER_CUTS, *FAULTS]),
}
# Bugs share a run to save time. Two bugs of Raft may not, because together they would make a worse one.
TOGETHER = [
    ["deafen_the_leader", "jump_the_clocks", "tear_sectors", "forget_unsynced_names"],
    ["cut_off_two_of_five"],
    ["bridge_two_leaders"],
]


@pytest.mark.parametrize("run", ["five_members", pytest.param("power_cuts", marks=needs_power)])
@pytest.mark.parametrize("together", TOGETHER, ids=lambda together: together[0])
def test_the_milder_faults_miss_those_bugs(tmp_path, monkeypatch, together, run):
    shape, troubles = MILDER_RUNS[run]
    monkeypatch.setenv("CAIRN_PLANTED_BUG", ",".join(BUG_OF_FAULT[fault] for fault in together))
    with cairn(tmp_path, server=MUTATED, **shape) as (cluster, servers):
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, troubles))
        faults.assert_no_crash(cluster)
