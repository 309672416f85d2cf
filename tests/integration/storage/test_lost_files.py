"""Another program removes files from the data directory."""

import concurrent.futures
import os
import pathlib
import re
import shutil

import pytest
from harness.auth import AuthCluster, metric_total
from harness.logins import Cairn
from harness.memory import ALL_KEYS, FLAGS, put_keys


@pytest.fixture
def alone(server, cli):
    with AuthCluster(server, flags=FLAGS) as cluster:
        cluster.member = cluster.members[0]
        cluster.data = pathlib.Path(cluster.member.flag("data-dir"))
        cluster.doctor = lambda: Cairn(cli, "--endpoints", cluster.endpoints[0])("doctor", code=None)
        cluster.root.KV.Put(key=b"early")
        yield cluster


def keys_after_a_crash(cluster):
    cluster.member.kill()
    cluster.member.start()
    cluster.wait_until_ready()
    return [pair.key for pair in cluster.root.KV.Range(key=b"a", range_end=b"z").kvs]


def change_logs(folder, way):
    for path in list(folder.rglob("*.log")):
        content = path.read_bytes()
        if way not in ("empty", "shorten"):
            path.unlink()
        if way != "delete":
            path.write_bytes({"copy": content, "shorten": content[:20]}.get(way, b""))


@pytest.mark.parametrize("way", ["delete", "empty", "shorten", "rotate", "copy"])
def test_a_write_right_after_a_clean_up_survives_a_crash(alone, way):
    change_logs(alone.data, way)
    alone.root.KV.Put(key=b"late")
    assert keys_after_a_crash(alone) == [b"early", b"late"]


def test_an_idle_member_saves_its_log_again_and_doctor_warns(alone):
    change_logs(alone.data, "delete")
    alone.member.await_log("its data is saved again")
    assert re.search(r"WARNING +files: .*write-ahead log", alone.doctor())
    assert keys_after_a_crash(alone) == [b"early"]


def test_writes_wait_while_another_file_is_missing(alone):
    path = alone.data / "raft" / "CURRENT"
    aside = path.rename(alone.directory / "aside")
    alone.member.await_log("a data file is missing")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        put = pool.submit(alone.root.KV.Put, key=b"held")
        assert re.search(r"CRITICAL +files: .*CURRENT is missing", alone.doctor())
        assert metric_total(alone.member, "cairn_data_file_lost") == 1
        assert concurrent.futures.wait([put], timeout=0.5).not_done or put.exception()
        assert alone.root.KV.Range(key=b"early", serializable=True).count == 1
        aside.rename(path)
    alone.member.await_log("stores writes again")
    alone.root.KV.Put(key=b"late")
    assert {b"early", b"late"} <= set(keys_after_a_crash(alone))


def test_a_member_whose_directory_is_gone_keeps_its_data_readable(alone, cli):
    aside = alone.data.rename(alone.directory / "aside")
    alone.member.await_log("no longer names the directory")
    Cairn(cli, "--endpoints", alone.endpoints[0])("snapshot", "save", alone.directory / "saved.db")
    assert alone.root.KV.Range(key=b"early", serializable=True).count == 1
    # The member would go on writing into the files that it has open.
    shutil.copytree(aside, alone.data)
    assert re.search(r"CRITICAL +files: .* no longer names", alone.doctor())
    assert keys_after_a_crash(alone) == [b"early"]


def test_a_directory_that_is_copied_back_slowly_keeps_its_log(alone):
    aside = alone.data.rename(alone.directory / "aside")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        put = pool.submit(alone.root.KV.Put, key=b"~held")
        alone.member.await_log("no longer names the directory")
        # The copy has created CURRENT, but not yet filled it.
        partial = shutil.copytree(aside, alone.directory / "partial")
        (partial / "raft/CURRENT").write_bytes(b"")
        partial.rename(alone.data)
        assert concurrent.futures.wait([put], timeout=2).not_done or put.exception()
        shutil.copy(aside / "raft/CURRENT", alone.data / "raft")
        assert keys_after_a_crash(alone) == [b"early"]


def test_the_files_that_a_member_removes_itself_are_no_loss(alone):
    first_files = set(alone.data.glob("raft/*.log"))
    for _ in range(4):
        put_keys(alone.root, 300, key_bytes=20, value=os.urandom(100_000))
        alone.root.KV.Compact(revision=alone.root.KV.DeleteRange(**ALL_KEYS).header.revision, physical=True)
    assert first_files - set(alone.data.glob("raft/*.log"))
    assert " files: " not in alone.doctor()
    assert "is missing" not in alone.member.log()


@pytest.mark.parametrize("way", ["delete", "empty", "folder"])
def test_recover_saves_a_state_without_its_log(alone, cli, way):
    keys_after_a_crash(alone)  # The log now has a table, so it may open without its newest entries.
    alone.root.Maintenance.Defragment()  # This writes the state to its files.
    alone.member.terminate()
    if way == "folder":
        shutil.rmtree(alone.data / "raft")
    change_logs(alone.data, way)
    warning = r"The log of m0 is lost or damaged.* revision 2\. Later writes .*may be missing"
    assert re.search(warning, Cairn(cli)("recover", alone.data))
    new, url = alone.directory / "new", alone.member.flag("initial-advertise-peer-urls")
    options = ["--from", alone.data, "--data-dir", new, "--name=m0", f"--initial-cluster=m0={url}", "--yes"]
    assert re.search(warning, Cairn(cli)("recover", *options))
    alone.member.set_flags(data_dir=new)
    assert keys_after_a_crash(alone) == [b"early"]
