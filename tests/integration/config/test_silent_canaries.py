"""A rollout does not take silence for good news: neither a member's, nor a client's."""

import contextlib
import select
import signal
import subprocess

from harness import wait_until
from harness.auth import AuthCluster
from harness.logins import Cairn

SHOP = "acme/prod/shop"
PATIENCE = 90


@contextlib.contextmanager
def rollout_with_a_canary(cli, canarys_member, callers_member):
    cairn = Cairn(cli, "--endpoints", callers_member.endpoint, "--timeout", "20s")
    cairn("config", "set", SHOP, "pool", "5")
    watch = [cli, "--endpoints", canarys_member.endpoint, "config", "watch", SHOP, "--id=web-1", "--report=applied"]
    with subprocess.Popen(watch, stdout=subprocess.DEVNULL) as canary, contextlib.ExitStack() as stack:
        stack.callback(canary.kill)
        cairn("config", "set", SHOP, "pool", "0", "--draft", "next")
        cairn("config", "rollout", "start", SHOP, "next", "--step", "100%", "--bake", "7d")

        def status():
            return cairn.json("config", "rollout", "status", SHOP)["rollout"]

        wait_until(lambda: status()["applied"] == 1 and "wait" not in status(), PATIENCE, "the clock", every=0.5)
        yield canary, status


def test_a_canary_that_hangs_stops_the_clock_and_is_lost(server, cli):
    with (
        AuthCluster(server, flags=["--grpc-keepalive-timeout=10s"]) as cluster,
        rollout_with_a_canary(cli, cluster.members[0], cluster.members[0]) as (canary, status),
    ):
        canary.send_signal(signal.SIGSTOP)
        wait_until(lambda: "wait" in status(), PATIENCE, "the clock to stand", every=0.5)
        wait_until(lambda: status()["state"] == "aborted", PATIENCE, "the abort", every=0.5)
        assert status()["lost_clients"] == ["web-1"]


def test_the_clients_of_a_frozen_member_stop_counting(server, cli):
    with AuthCluster(server, members=3) as cluster:
        cluster.lead_from(0)
        with rollout_with_a_canary(cli, cluster.members[1], cluster.members[0]) as (_, status):
            cluster.members[1].pause()
            wait_until(lambda: status()["selected"] == 0, PATIENCE, "the end of the old totals", every=0.5)
            cluster.members[1].resume()
            wait_until(lambda: status()["applied"] == 1, PATIENCE, "the canary's return", every=0.5)


def test_until_applied_waits_until_a_new_leader_has_all_counts(server, cli):
    with AuthCluster(server, members=3) as cluster:
        cluster.lead_from(0)
        with rollout_with_a_canary(cli, cluster.members[0], cluster.members[0]):
            cluster.lead_from(1)
            cairn = Cairn(cli, "--endpoints", cluster.endpoints[0])
            watch = cairn("config", "rollout", "watch", SHOP, "--until-applied")
            assert "1 of 1 applied" in watch and "completes in" in watch.splitlines()[-1]


def test_until_applied_waits_for_the_clients_of_a_frozen_member(server, cli):
    with AuthCluster(server, members=3) as cluster, contextlib.ExitStack() as stack:

        def start(member, *arguments, **streams):
            command = [cli, "--endpoints", member.endpoint, "config", *arguments]
            process = stack.enter_context(subprocess.Popen(command, text=True, **streams))
            stack.callback(process.kill)
            return process

        cluster.lead_from(0)
        leader, frozen = cluster.members[:2]
        cairn = Cairn(cli, "--endpoints", leader.endpoint, "--timeout", "20s")
        cairn("config", "set", SHOP, "pool", "5")
        start(leader, "watch", SHOP, "--id=web-1", "--report=applied", stdout=subprocess.DEVNULL)
        start(frozen, "watch", SHOP, "--id=web-2", "--report=applied", stdout=subprocess.DEVNULL)
        wait_until(lambda: "2 running" in cairn("config", "describe", SHOP), PATIENCE, "both clients", every=0.5)
        cairn("config", "set", SHOP, "pool", "0", "--draft", "next")
        frozen.pause()
        cairn("config", "rollout", "start", SHOP, "next", "--step", "100%")

        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        watch = start(leader, "rollout", "watch", SHOP, "--until-applied", **pipes)
        assert select.select([watch.stderr], [], [], PATIENCE)[0]
        assert "does not answer: waiting" in watch.stderr.readline()
        with contextlib.suppress(subprocess.TimeoutExpired):
            watch.wait(6)  # The leader's client alone must not end the watch.
        frozen.resume()
        assert "2 of 2 applied" in watch.communicate(timeout=PATIENCE)[0].splitlines()[-1]
        assert watch.returncode == 0


def test_until_applied_ends_with_a_warning_while_a_member_is_down(server, cli):
    with AuthCluster(server, members=3) as cluster:
        cluster.lead_from(0)
        with rollout_with_a_canary(cli, cluster.members[0], cluster.members[0]):
            cluster.members[2].kill()
            command = [cli, "--endpoints", cluster.endpoints[0], "config", "rollout", "watch", SHOP, "--until-applied"]
            watch = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=True)
            assert "1 of 1 applied" in watch.stdout and "may not be counted" in watch.stderr
