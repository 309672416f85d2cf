"""A member that is given an older copy of its data directory is refused, under load, and comes back by `replace`."""

import shutil
import subprocess

import pytest
from harness.waiting import wait_until
from test_membership import Writer, count, describe, members, running

FAILED = 1  # exit code


def copy_of(cluster, member):
    return cluster.directory / f"{member.name}.copy"


def copy_before_a_start(cluster, member):
    """The copy and the directory itself are both started after it was made."""
    member.kill()
    shutil.copytree(cluster.directory / member.name, copy_of(cluster, member))
    member.start()
    cluster.wait_until_ready(members=[cluster.members.index(member)])


def copy_of_a_running_one(cluster, member):
    """The directory itself is not started again: all that is newer in it is the log."""
    member.pause()
    shutil.copytree(cluster.directory / member.name, copy_of(cluster, member))
    member.resume()


@pytest.mark.parametrize("make_copy, reason", [
    (copy_before_a_start, "of the directory was another one"),
    (copy_of_a_running_one, "its disk"),
], ids=["started-since", "not-started-since"])
def test_an_older_copy_is_refused_and_replaced(cluster, cli, make_copy, reason):
    old = cluster.members[next(i for i in range(3) if i != cluster.leader())]
    with Writer(cluster) as writer:
        wait_until(lambda: writer.written > 50, 20, "the cluster takes writes")
        make_copy(cluster, old)
        before = writer.written
        index = cluster.members.index(old)
        wait_until(lambda: writer.written > before + 50, 20, "the cluster goes on")
        wait_until(lambda: count(cluster, index) >= before, 30, "the member has what came after the copy")
        old.kill()
        shutil.rmtree(cluster.directory / old.name)
        copy_of(cluster, old).rename(cluster.directory / old.name)
        old.start()
        assert old.process.wait(40) == FAILED
        assert "runs on an older copy of its data directory" in old.log()
        assert reason in old.log() and "cairn member replace" in old.log()
        old.start()
        assert old.process.wait(40) == FAILED
        assert "is not to be used any more" in old.log()

        def cairn(*arguments):
            endpoint = cluster.members[running(cluster)].endpoint
            return subprocess.run([cli, "--endpoints", endpoint, *arguments], capture_output=True, text=True,
                                  timeout=60, check=True).stdout

        gone = next(m.ID for m in members(cluster, running(cluster)) if m.name == old.name)
        new, peer_url = describe(cluster)

        def replaced():
            """One whose answer was lost may be in the list already."""
            there = any(peer_url in m.peerURLs for m in members(cluster, running(cluster)))
            return there or cairn("member", "replace", old.name, new.name, "--peer-urls", peer_url, "--yes")

        # Refused while one of the two that are left is not heard for a moment.
        wait_until(replaced, 30, "the replacement to be accepted", every=0.2)
        cluster.members.append(new)
        new.start()
        cairn("member", "wait", new.name)
        written = writer.written
    assert gone not in [m.ID for m in members(cluster, running(cluster))]
    wait_until(lambda: count(cluster, 3, serializable=False) >= written, 30, "every write is there")
    assert writer.written > before + 50
