"""The part of test_histories.py that CI runs: all workloads, under one fault of each kind."""

import random

import faults
import unsynced
from history_runs import WORKLOADS, assert_legal, cairn, judge, needs_power, shuffled


def test_partitions_and_clocks(tmp_path):
    troubles = [faults.kill_the_leader, faults.deafen_the_leader, faults.bridge_two_leaders, faults.jump_the_clocks]
    with cairn(tmp_path, members=5, clocks=True) as (cluster, servers):
        assert_legal(judge(tmp_path, cluster, servers, WORKLOADS, shuffled(troubles)))
        faults.assert_no_crash(cluster)


@needs_power
def test_power_cuts(tmp_path):
    troubles = [faults.cut_the_power_of_all_who_have_a_write, faults.tear_sectors, faults.forget_unsynced_names]
    with cairn(tmp_path, cuts=True, names=True) as (cluster, servers):
        assert_legal(judge(tmp_path, cluster, servers, ["keys", "configurations", "registry"], shuffled(troubles)))
        faults.assert_no_crash(cluster)


def test_a_tear_mixes_whole_sectors_and_keeps_what_was_synced():
    dice, sector = random.Random(1), unsynced.SECTOR
    stored = b"s" * 700
    written = stored + b"w" * 1500
    results = {unsynced.mix_sectors(stored, written, dice) for _ in range(500)}
    assert {len(result) for result in results} == {700, 1024, 1536, 2048, 2200}
    for result in results:
        assert result.startswith(stored)
        for at in range(0, len(result), sector):
            assert result[at : at + sector] in (written[at:][:sector], stored.ljust(len(result), b"\0")[at:][:sector])
    assert any(b"\0w" in result for result in results), "a later sector must be able to overtake an earlier one"
