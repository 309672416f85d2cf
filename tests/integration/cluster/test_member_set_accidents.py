"""One set is one cluster, also after a restore, with a second pod of one name, and behind a published port."""

import pathlib
import shutil

import pytest
from harness import wait_until
from harness.logins import Cairn, own_settings
from harness.multicast import wait_for_log
from harness.pods import SECONDS, Pods
from harness.tls import whole_log


@pytest.fixture
def pods(own_network, own_mounts, server, cli, tmp_path):
    """The backup has `red` in the key `color`, and the running cluster has `blue`."""
    with own_settings(tmp_path), Pods(server, cli, count=4) as running:
        running.run(range(3))
        running.wait_until_whole(3)
        running.cairn()("put", "color", "red")
        running.cairn()("snapshot", "save", running.directory / "backup.db")
        running.cairn()("put", "color", "blue")
        yield running


def restore(pods, number, host=None):
    pod = pods.members[number]
    shutil.rmtree(pod.flag("data-dir"), ignore_errors=True)
    plan = ["--name", pod.name, "--initial-cluster", f"{pod.name}=https://{host or pods.host(number)}:2380"]
    Cairn(pods.cli)("snapshot", "restore", pods.directory / "backup.db", "--data-dir", pod.flag("data-dir"), *plan)


def test_a_restored_pod_beside_old_volumes_serves_nothing_until_they_are_emptied(pods):
    pods.members[0].kill()
    restore(pods, 0)
    pods.run([0])
    wait_for_log(pods.members[0], "the set needs an operator")
    assert "to keep this member's data, empty those of cairn-1, cairn-2" in whole_log(pods.members[0])
    assert pods.passes(0, "/livez")
    assert not pods.is_ready(0)
    # A write that names the waiting pod first must move on to a member, and not end as unknown.
    everybody = ",".join(pod.endpoint for pod in pods.members[:3])
    for _ in range(6):
        Cairn(pods.cli, "--endpoints", everybody, "--timeout", "30s")("txn", stdin='if\nthen\nput color "blue"\n')
    for number in 1, 2:
        pods.lose_volume(number)
    pods.run([1, 2])
    pods.wait_until_whole(3)
    assert "red" in pods.cairn(2)("get", "color")


def test_an_empty_pod_that_ran_alone_yields_to_the_set(pods):
    for number in range(3):
        pods.members[number].kill()
    pods.lose_volume(0)
    pods.run([0], size=1)
    wait_until(lambda: pods.is_ready(0), SECONDS, "the cluster of one")
    pods.run([1, 2])
    wait_for_log(pods.members[0], "so this member serves nothing")
    wait_until(lambda: not pods.is_ready(0) and pods.is_ready(1), SECONDS, "one cluster")
    assert "blue" in pods.cairn(1)("get", "color")


def test_a_further_member_restores_the_running_set_and_leaves(pods):
    source = pods.members[3]
    source.set_flags(member_set_take_over="true")
    source.start()
    assert source.process.wait(SECONDS) == 2
    assert "make it with cairn snapshot restore" in source.log()
    restore(pods, 3)
    pods.lose_volume(2)
    pods.run([2, 3])
    assert source.process.wait(SECONDS) == 0
    pods.wait_until_whole(3)
    assert "red" in pods.cairn(2)("get", "color")
    (aside,) = pathlib.Path(pods.directory).glob("cairn-0.data.before-restore-*")
    Cairn(pods.cli)("verify", aside)

    pods.cairn()("put", "color", "green")
    source.start()
    assert source.process.wait(SECONDS) == 0
    assert "green" in pods.cairn()("get", "color")


def test_a_further_member_that_is_stopped_early_fails_and_another_can_take_over(pods):
    for number in range(3):
        pods.members[number].kill()
    source = pods.members[3]
    source.set_flags(member_set_take_over="true")
    restore(pods, 3)
    source.start()
    wait_for_log(source, "cairn-0 has no vote in the restored cluster yet")
    assert source.terminate() == 1
    assert "start again to finish" in whole_log(source)
    restore(pods, 3)
    pods.run(range(4))
    assert source.process.wait(SECONDS) == 0
    pods.wait_until_whole(3)
    assert "red" in pods.cairn(2)("get", "color")


def test_a_member_that_was_restored_under_another_address_names_the_command(pods):
    for number in range(3):
        pods.members[number].kill()
    restore(pods, 0, host="localhost")
    pods.run([0])
    wait_for_log(pods.members[0], f"--peer-urls https://{pods.host(0)}:2380")
    assert "cairn member update " in whole_log(pods.members[0])


def test_the_successor_of_a_member_that_returns_is_dropped(pods):
    ids = pods.wait_until_whole(3)
    copy = pods.members[3]
    copy.set_flags(name="cairn-2")
    assert pods.members[2].terminate() == 0
    copy.start()
    wait_until(lambda: len(pods.listed()) == 4, SECONDS, "the successor")
    copy.kill()
    pods.run([2])
    assert pods.wait_until_whole(3) == ids


def test_doctor_through_a_published_port_calls_no_member_silent(pods):
    """This process cannot resolve the members' names."""
    report = Cairn(pods.cli, "--endpoints", pods.members[0].endpoint, "--timeout", "2s").json("doctor", code=None)
    assert {each["name"]: each["answers"] for each in report["members"]} == {f"cairn-{n}": n == 0 for n in range(3)}
    findings = [each for each in report["findings"] if each["check"] in ("peer", "quorum")]
    assert [(each["severity"], "was not examined" in each["text"]) for each in findings] == [("note", True)] * 2
