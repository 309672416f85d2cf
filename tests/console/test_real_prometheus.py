"""The page of a rollout whose guard asks a real Prometheus."""

import contextlib

import pytest
from browser import MEMBER_FLAGS
from harness import Cluster, find_server
from harness.real_prometheus import Prometheus, needs_prometheus
from test_config import report

pytestmark = needs_prometheus


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    with contextlib.closing(Prometheus(tmp_path_factory.mktemp("prometheus"))) as running:
        running.scrape([running.address], interval="1s")
        running.await_series("up == 1", 1)
        yield running


@pytest.fixture(scope="module")
def cluster(real):
    with Cluster(find_server(None), flags=[*MEMBER_FLAGS, f"--prometheus-url={real.url}"]) as running:
        yield running


def test_a_rollout_shows_the_values_and_then_the_loss_of_prometheus(console, calls, watch, real):
    name = "acme/prod/shop"
    calls.publish(name, {"pool": "5"})
    watch("config", namespace=name, id="a")
    metrics = [{"name": "targets", "query": "sum(up) * 7", "min": 2}]
    plan = {"bake_s": 100, "steps": [{"selectors": [{"percent": 100}]}], "guard": {"metrics": metrics}}
    calls.publish(name, {"pool": "6"}, rollout=plan)
    console.wait(lambda: report(calls, name, "a"), "the report")
    console.open("rollout", namespace=name)
    console.expect("targets", "at least 2", within=".metrics")
    console.expect("7", within=".metrics .big")
    real.close()
    console.expect("no value", within=".metrics")
    console.expect("waits for its metrics")
