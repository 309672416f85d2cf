"""A real Prometheus scrapes ten Go programs, and rollouts obey the manual's queries. All days run at the same time."""

import concurrent.futures
import contextlib
import os
import subprocess
import time

import pytest
import yaml
from harness import build_go, wait_until
from harness.auth import AuthCluster
from harness.cluster import free_port
from harness.folders import Folder
from harness.logins import client_of
from harness.real_prometheus import FURTHER_METRICS, GO_METRICS, Prometheus, needs_prometheus
from projects import HERE

pytestmark = needs_prometheus

PATIENCE = 600
SHOP = "acme/prod/shop"


class Day:
    """Has its own cluster and its own Prometheus."""

    def __init__(self, server, cli, program, path, stack):
        self.prometheus = stack.enter_context(contextlib.closing(Prometheus(path)))
        flags = ["--election-timeout=3000", f"--prometheus-url={self.prometheus.url}"]
        self.cluster = stack.enter_context(AuthCluster(server, members=3, flags=flags))
        self.cairn = client_of(cli, self.cluster)
        self.folder, self.metrics = Folder(self.cairn, path / "git"), path / "shop.yaml"
        self.metrics.write_text(GO_METRICS)
        self.commit("old")
        addresses = [f"127.0.0.1:{free_port()}" for _ in range(10)]
        variables = os.environ | {"CAIRN_ENDPOINTS": ",".join(self.cluster.endpoints)}
        for address in addresses:
            stack.callback(stack.enter_context(subprocess.Popen([program, SHOP, address], env=variables)).kill)
        self.prometheus.scrape(addresses)
        self.prometheus.await_series("increase(http_requests_total[1m])", 10)

    def commit(self, mode, *options):
        self.folder.declare_shop(f"mode: {mode}", rollout={"bake": "1m", "metrics": yaml.safe_load(GO_METRICS)})
        return self.folder.apply(*options)

    def roll_out(self, mode, *options, code=0):
        self.cairn("config", "set", SHOP, "mode", mode, "--draft", "next")
        start = ("config", "rollout", "start", SHOP, "next", "--bake=1m", f"--metrics={self.metrics}")
        return self.cairn(*start, *options, code=code)

    def status(self):
        return self.cairn.json("config", "rollout", "status", SHOP)["rollout"]

    def await_status(self, holds, what):
        return wait_until(lambda: holds(status := self.status()) and status, PATIENCE, what, 2)

    def await_end(self):
        return self.await_status(lambda status: status["state"] != "running", "the end")

    def lose_leader_and_prometheus(self):
        self.cluster.members[self.cluster.leader()].kill()
        self.prometheus.close()
        self.await_status(lambda status: "cannot ask Prometheus" in status.get("concern", ""), "the gap")
        self.prometheus.start()


def expect_abort_in_step_1(day, metric):
    end = day.await_end()
    print(f"{metric}: aborted {time.time() - end['time_ms'] / 1000:.0f} s after the start: {end['reason']}")
    assert (end["state"], end["step"], end["selected"], end["unhealthy"]) == ("aborted", 0, 1, 0)
    assert end["reason"].startswith(f"guard: {metric} was above 0.05 for 2m on release 2, lately 0.")
    assert end["reason"].endswith("; it was 0 before")


def errors_abort(day):
    assert "warning" not in day.roll_out("fails")
    expect_abort_in_step_1(day, "errors")


def slow_answers_abort_a_commit(day):
    day.commit("slow")
    expect_abort_in_step_1(day, "latency")


def errors_abort_through_a_lost_leader_and_a_restart_of_prometheus(day):
    day.roll_out("fails")
    day.await_status(lambda status: status["metrics"][0]["beyond_s"] >= 40, "a sum in the log")
    day.lose_leader_and_prometheus()
    assert day.status()["metrics"][0]["beyond_s"] >= 40
    expect_abort_in_step_1(day, "errors")


def a_good_release_completes_through_a_lost_leader_and_a_restart_of_prometheus(day):
    day.roll_out("new")
    day.await_status(lambda status: status["step"] == 1, "step 2")
    day.lose_leader_and_prometheus()
    assert day.await_end()["state"] == "completed"


def wrong_queries_are_refused_and_a_good_release_completes(day):
    for query, cause in [
        ("sum(http_requests_total", "parse error"),
        ("max(http_request_total)", "matches nothing"),
        ("http_requests_total", "gives 10 series"),
        ("http_requests_total[1m]", "gives a range"),
        ("up + on() up", "many-to-many"),
    ]:
        day.metrics.write_text(yaml.safe_dump({"wrong": {"query": query, "max": 1}}))
        assert cause in day.roll_out("new", code=1)
    day.metrics.write_text(GO_METRICS)
    day.roll_out("new")
    assert day.await_end()["state"] == "completed"


def without_prometheus_only_the_deadline_ends_a_step(day):
    day.prometheus.close()
    assert "cannot ask Prometheus" in day.roll_out("new", "--deadline=3m")
    end = day.await_end()
    assert end["reason"].startswith("guard: step 1 did not end within 3m: errors has no value: cannot ask Prometheus")


def a_revert_completes_while_requests_fail(day):
    day.commit("fails", "--no-rollout")
    day.prometheus.await_series('increase(http_requests_total{code="500"}[1m]) > 60', 10)
    assert "The repair goes on without it" in day.commit("old")
    assert day.await_end()["state"] == "completed"


def a_revert_completes_although_the_errors_show_only_after_its_start(day):
    # A revert skips its steps while the clients are younger than a minute.
    day.prometheus.await_series("count_over_time(http_requests_in_flight[5m]) > 5", 10)
    day.commit("fails", "--no-rollout")
    day.commit("old")
    day.await_status(lambda status: "which stops no repair" in status.get("concern", ""), "the errors")
    assert day.await_end()["state"] == "completed"


def requests_that_never_end_abort(day):
    day.metrics.write_text(GO_METRICS + FURTHER_METRICS)
    day.roll_out("hangs")
    assert day.await_end()["reason"].startswith("guard: unfinished was above 100 for 2m")


def a_canary_that_cannot_be_scraped_aborts(day):
    day.metrics.write_text(GO_METRICS + FURTHER_METRICS)
    day.roll_out("mute")
    assert day.await_end()["reason"].startswith("guard: scraped was below 1 for 2m")


DAYS = [
    errors_abort,
    slow_answers_abort_a_commit,
    errors_abort_through_a_lost_leader_and_a_restart_of_prometheus,
    a_good_release_completes_through_a_lost_leader_and_a_restart_of_prometheus,
    wrong_queries_are_refused_and_a_good_release_completes,
    without_prometheus_only_the_deadline_ends_a_step,
    a_revert_completes_while_requests_fail,
    a_revert_completes_although_the_errors_show_only_after_its_start,
    requests_that_never_end_abort,
    a_canary_that_cannot_be_scraped_aborts,
]


@pytest.fixture(scope="module")
def outcomes(server, cli, tmp_path_factory):
    program = tmp_path_factory.mktemp("go") / "shop"
    build_go(HERE / "go_metrics", program)

    def play(script, path):
        with contextlib.ExitStack() as stack:
            script(Day(server, cli, program, path, stack))

    with concurrent.futures.ThreadPoolExecutor(len(DAYS)) as pool:
        yield {script: pool.submit(play, script, tmp_path_factory.mktemp("day")) for script in DAYS}


@pytest.mark.parametrize("script", DAYS, ids=lambda script: script.__name__)
def test_day(outcomes, script):
    outcomes[script].result()
