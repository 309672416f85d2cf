"""Reads at several members, with and without a quorum."""

import concurrent.futures

import pytest
from harness.auth import AuthCluster, metric_total
from harness.waiting import wait_until
from spring_tenant import Tenant

pytestmark = pytest.mark.default_times


@pytest.fixture(scope="module")
def three_members(server):
    with AuthCluster(server, members=3) as running:
        yield running


def confirmed(tenant, path, member):
    """Returns the text of a read that a leader has confirmed. A busy machine can cause an election."""

    def ask():
        status, headers, _ = answer = tenant.ask(path, member)
        return answer if status not in (503, 504) and "x-cairn-stale-ms" not in headers else None

    status, _, text = wait_until(ask, 60, "a leader")
    assert status == 200, text
    return text


def test_every_member_shows_a_release_at_once_and_with_the_same_version(three_members):
    tenant = Tenant(three_members, "fresh")
    for number in range(10):
        tenant.publish("prod/shop", {"n": f"value-{number}"})
        answers = {confirmed(tenant, "shop/prod", member) for member in (2, 1, 0)}
        assert len(answers) == 1 and f"value-{number}" in answers.pop()


def test_sources_never_show_two_releases_of_their_common_parent(tenant):
    tenant.publish("base/common", {"n": "first"})
    for below in ("prod/shop", "default/application"):
        tenant.config("parents", below, f"{tenant.name}/base/common")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writes = [pool.submit(tenant.publish, "base/common", {"n": str(number)}) for number in range(100)]
        for write in writes:
            strong, weak = tenant.sources("shop/a,b,c,prod").values()
            assert strong == weak
            write.result()


def test_a_member_without_a_quorum_answers_from_its_own_data_and_says_so(three_members):
    tenant = Tenant(three_members, "alone")
    tenant.publish("prod/shop", {"a": "1"})
    before = confirmed(tenant, "shop/prod", 0)
    for member in three_members.members[1:]:
        member.kill()
    try:
        wait_until(lambda: "x-cairn-stale-ms" in tenant.ask("shop/prod")[1], 60, "an answer without a leader")
        status, headers, text = tenant.ask("shop/prod")
        assert (status, text) == (200, before) and int(headers["x-cairn-stale-ms"]) > 0
        assert metric_total(three_members.members[0], "cairn_spring_config_stale_answers_total") >= 2
    finally:
        three_members.start()
    assert confirmed(tenant, "shop/prod", 0) == before
