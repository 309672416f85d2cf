"""The soak's parts. A whole run takes 45 minutes, so no tier includes it (README.md)."""

import contextlib
import random
import time
import xml.etree.ElementTree as ElementTree

import picture
import pytest
import soak
import traffic
from harness import find_server
from harness.auth import metric_total
from resources import RESOURCES, levels_off


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(soak.Cluster, "election_timeout_ms", 5000)  # A busy machine must cause no election.
        with soak.soak_of(find_server(None), tmp_path_factory.mktemp("soak")) as one:
            for member in one.cluster.members:
                member.await_log("the feature level has risen")
            yield one


@pytest.mark.parametrize("one_round", traffic.PAUSES)
def test_each_round_succeeds(running, one_round):
    one_round(running.cluster.members[1], f"test-{time.time_ns()}")


def test_the_webhook_gets_posts(running):
    with traffic.short_lived_configuration(running.cluster.members[0], "soak/prod/announced"):
        running.receiver.await_post("release.published", "soak/prod/announced")


def test_no_picker_outlasts_its_service(running):
    member = running.cluster.members[2]
    with traffic.short_lived_service(member, "picked") as caller:
        traffic.http(member, "GET", "/discover/picked")
        assert metric_total(member, "cairn_registry_pickers") == 1
        caller.Registry.Deregister(instances=[{"service": "picked", "id": "a"}])
    assert metric_total(member, "cairn_registry_pickers") == 0


def test_connections_that_pile_up_are_found_and_drawn(running):
    member = running.cluster.members[0]
    with contextlib.ExitStack() as stack:
        for second in range(1, 31):
            for _ in range(5):
                stack.enter_context(traffic.connect(member)).KV.Range(key=b"a")
            running.take_sample(second)
    assert "m0: descriptors does not level off" in list(running.growth())
    lines = ElementTree.fromstring(picture.draw(running.samples)).findall("{*}polyline")
    assert [len(line.get("points").split()) for line in lines] == [30] * 3 * len(RESOURCES)


@pytest.mark.parametrize("has_crash", [False, True])
def test_a_run_tells_its_own_restarts_from_a_crash(tmp_path, monkeypatch, has_crash):
    monkeypatch.setattr(traffic, "PAUSES", {traffic.etcd_v2: 0.2})
    with soak.soak_of(find_server(None), tmp_path) as one:
        if has_crash:
            one.cluster.members[0].kill()
        one.run(seconds=5, restart_every=0.1)
    if has_crash:
        assert one.crashes[0].startswith("m0 has ended")
    else:
        assert one.restarts > 0 and one.crashes == []


@pytest.mark.parametrize(
    ("shape", "is_level"),
    [
        pytest.param(lambda at: 100, True, id="flat"),
        pytest.param(lambda at: min(at, 150), True, id="a cache that fills early"),
        pytest.param(lambda at: 100 + at % 70, True, id="a log that is cut"),
        pytest.param(lambda at: 400 if at > 530 else 100, True, id="a short peak at the end"),
        pytest.param(lambda at: 100 + at / 10, False, id="a leak"),
        pytest.param(lambda at: 100 + at % 70 + at / 5, False, id="a leak beside a log"),
        pytest.param(lambda at: 100 if at < 450 else 130, False, id="a late step"),
    ],
)
def test_the_rule_tells_leaks_from_ordinary_days(shape, is_level):
    dice = random.Random(1)
    values = [shape(at) + dice.uniform(-2, 2) for at in range(soak.SAMPLES)]
    assert levels_off(values, RESOURCES["memory"]) == is_level
