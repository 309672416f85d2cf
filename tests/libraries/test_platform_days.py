"""Real programs live through the days of a platform while a release rolls out. All days run at the same time."""

import concurrent.futures
import contextlib
import itertools
import os
import subprocess
import sys
import time

import pytest
from harness import wait_until
from harness.api import SOURCE_ROOT
from harness.auth import AuthCluster
from harness.logins import Cairn
from projects import HERE

PATIENCE = 400


class Day:
    """A deployment with random ids. Like Kubernetes, it restarts a replica that crashes."""

    def __init__(self, endpoints, cli, folder):
        self.namespace, self._folder, self._endpoints = f"acme/prod/{folder.name}", folder, ",".join(endpoints)
        self.cairn = Cairn(cli, "--endpoints", self._endpoints, "--timeout", "30s")
        self.replicas, self._numbers = {}, itertools.count()
        self.cairn("config", "set", self.namespace, "mode", "old")

    def start(self, name=None):
        name = name or f"pod-{next(self._numbers)}"
        variables = {"CAIRN_ENDPOINTS": self._endpoints, "PYTHONPATH": str(SOURCE_ROOT / "client/python/src")}
        with (self._folder / name).open("a") as modes:
            command = [sys.executable, HERE / "python/replica.py", self.namespace, name]
            self.replicas[name] = subprocess.Popen(command, env=os.environ | variables, stdout=modes)
        wait_until(lambda: self.modes(name), PATIENCE, "the first configuration", 0.2)
        return name

    def scale_to(self, count):
        while len(self.replicas) < count:
            self.start()
        time.sleep(30)  # allowed-sleep: only clients that are older than a bake count toward the size

    def delete(self, name, kill=False):
        with self.replicas.pop(name) as process:
            process.kill() if kill else process.terminate()

    def modes(self, name):
        return (self._folder / name).read_text().splitlines()

    def having(self, mode):
        return [name for name in self.replicas if mode in self.modes(name)]

    def roll_out(self, mode, *options, bake="15s"):
        self.cairn("config", "set", self.namespace, "mode", mode, "--draft", "next")
        self.cairn("config", "rollout", "start", self.namespace, "next", "--bake", bake, *options)

    def await_reach(self, mode, count):
        wait_until(lambda: len(self.having(mode)) >= count, PATIENCE, f"{count} canaries", 0.2)

    def status(self):
        return self.cairn.json("config", "rollout", "status", self.namespace)["rollout"]

    def await_end(self):
        """Returns the state and the reason."""

        def ended():
            for name, process in list(self.replicas.items()):
                if process.poll() is not None:
                    self.start(name)
            return (rollout := self.status())["state"] != "running" and f"{rollout['state']}: {rollout.get('reason')}"

        return wait_until(ended, PATIENCE, "the end of the rollout", 2)

    def close(self):
        for name in list(self.replicas):
            self.delete(name, kill=True)


def a_crash_spares_one_of_two(day):
    day.scale_to(2)
    day.roll_out("crash")
    assert "within five seconds of applying" in day.await_end()
    assert len(day.having("crash")) == 1
    assert "next: " in day.cairn("config", "rollout", "watch", day.namespace, code=3)


def a_preempted_replica_holds_nothing(day):
    day.scale_to(6)
    day.roll_out("new")
    day.await_reach("new", 6)
    time.sleep(7)  # allowed-sleep: a crash within five seconds would be held against the release
    day.delete("pod-0", kill=True)
    assert day.await_end().startswith("completed")


def a_deployment_kills_replicas_after_their_successors_have_started(day):
    day.scale_to(3)
    day.roll_out("new")
    day.await_reach("new", 3)
    time.sleep(7)  # allowed-sleep: a crash within five seconds would be held against the release
    for old in list(day.replicas):
        day.start()
        day.delete(old, kill=True)
    assert day.await_end().startswith("completed")


def the_start_that_takes_a_free_place_shows_the_harm(day):
    day.scale_to(3)
    day.roll_out("crash at a start", bake="30s")
    (canary,) = wait_until(lambda: day.status().get("canaries"), PATIENCE, "the canary", 0.5)
    day.await_reach("crash at a start", 1)
    assert day.having("crash at a start") == [canary["id"]]
    day.delete(canary["id"])
    time.sleep(10)  # allowed-sleep: no status shows when the leader has freed the place
    assert day.modes(day.start()) == ["crash at a start"]
    assert "starts on release 2 were lost" in day.await_end()


def a_replica_says_that_it_is_unhealthy(day):
    day.scale_to(3)
    day.roll_out("sick")
    assert "1 of 1 clients have been unhealthy" in day.await_end()
    assert len(day.having("sick")) == 1


def a_repair_reaches_all_replicas_at_once(day):
    day.cairn("config", "set", day.namespace, "mode", "sick")
    day.scale_to(3)
    day.roll_out("new", "--repair")
    assert "completed: the repair skipped its steps" in day.await_end()
    day.await_reach("new", 3)


def a_replica_that_stays_away_ends_at_the_deadline(day):
    day.scale_to(2)
    day.roll_out("new", "--deadline=45s")
    day.await_reach("new", 1)
    day.delete(day.having("new")[0])
    assert "aborted: guard: step 1 did not end within 45s: 0 of 1 canaries" in day.await_end()


DAYS = [
    a_crash_spares_one_of_two,
    a_preempted_replica_holds_nothing,
    a_deployment_kills_replicas_after_their_successors_have_started,
    the_start_that_takes_a_free_place_shows_the_harm,
    a_replica_says_that_it_is_unhealthy,
    a_repair_reaches_all_replicas_at_once,
    a_replica_that_stays_away_ends_at_the_deadline,
]


@pytest.fixture(scope="module")
def outcomes(server, cli, tmp_path_factory):
    def play(script, folder):
        with contextlib.closing(Day(cluster.endpoints, cli, folder)) as day:
            script(day)

    with (
        AuthCluster(server, members=3, flags=["--election-timeout=3000"]) as cluster,
        concurrent.futures.ThreadPoolExecutor(len(DAYS)) as pool,
    ):
        yield {script: pool.submit(play, script, tmp_path_factory.mktemp("day")) for script in DAYS}


@pytest.mark.parametrize("script", DAYS, ids=lambda script: script.__name__)
def test_day(outcomes, script):
    outcomes[script].result()


def test_a_start_without_a_quorum_gets_the_base(server, cli, tmp_path):
    with AuthCluster(server, members=3) as cluster, contextlib.closing(Day(cluster.endpoints, cli, tmp_path)) as day:
        day.scale_to(2)
        day.roll_out("new")
        day.await_reach("new", 1)
        day.delete(day.having("new")[0])
        time.sleep(6)  # allowed-sleep: no status shows when the leader has freed the place
        leader = cluster.leader()
        for number, member in enumerate(cluster.members):
            if number != leader:
                member.kill()
        assert day.modes(day.start()) == ["old"]
