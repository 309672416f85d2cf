"""Three applications on both versions of Boot, with Eureka's client. They reach three members through HAProxy."""

import contextlib
import shutil
import signal
import subprocess

import pytest
from applications import SECONDS, traffic
from harness import wait_until
from harness.auth import AuthCluster
from harness.cluster import free_port
from harness.eureka import Eureka
from harness.java import needs_maven
from harness.spring_streams import Team

pytestmark = needs_maven

CANARY = {"labels": {"canary": "yes"}}
PROXY = """\
global
  maxconn 200
defaults
  mode http
  balance roundrobin
  option redispatch 1
  option httpchk GET /actuator/health
  timeout connect 5s
  timeout client 50s
  timeout server 50s
"""


@pytest.fixture(scope="module")
def cluster(program):
    with AuthCluster(program, members=3, flags=["--election-timeout=2000"]) as running:
        yield running


@pytest.fixture(scope="module")
def proxy(cluster):
    """Gives a URL for each API."""
    ports, text = {"spring-config": free_port(), "eureka": free_port()}, PROXY
    for api, port in ports.items():
        text += f"listen {api}\n  bind 127.0.0.1:{port}\n"
        text += "".join(f"  server {member.name} {member.ports[api]} check\n" for member in cluster.members)
    (cluster.directory / "haproxy.cfg").write_text(text)
    line = [shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", cluster.directory / "haproxy.cfg"]
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *line]) as haproxy:
        yield {api: f"http://127.0.0.1:{port}" for api, port in ports.items()}
        haproxy.kill()


@pytest.fixture(scope="module")
def team(cluster):
    team = Team(cluster.root)
    team.publish({"pool.size": 5})
    return team


@pytest.fixture(scope="module")
def shops(shop_of, proxy, team, cluster):
    """The first one is the canary."""
    settings = {
        "cairn.urls": proxy["spring-config"],
        "eureka.client.enabled": True,
        "eureka.client.service-url.defaultZone": proxy["eureka"] + "/eureka",
    }
    with contextlib.ExitStack() as stack:
        started = [
            stack.enter_context(shop_of(boot, team.tenant, [], settings | {"cairn.labels.canary": canary})).start()
            for boot, canary in [("4.2.0", "yes"), ("3.5.16", "no"), ("4.2.0", "no")]
        ]
        await_registered(cluster)
        yield started


def await_registered(cluster):
    wait_until(lambda: Eureka(cluster.members[0]).listed()[1] == "UP_3_", SECONDS, "three instances", 0.2)


def test_a_bad_value_aborts_and_no_request_fails(team, shops):
    with traffic(shops):
        team.roll_out({"pool.size": "many"}, selector=CANARY, service="shop")
        assert "1 of 1 clients rejected it" in team.await_end()
    assert team.rollout().rejections[0].endswith(f":shop:{shops[0].port}: pool.size is not a valid int")


def test_ten_good_releases_complete_through_a_killed_leader(cluster, team, shops):
    def registrations():
        return {each.id: each.mod_revision for each in cluster.root.Registry.Discover(service="shop").instances}

    cluster.lead_from(1)
    before = registrations()
    with traffic(shops):
        for size in range(11, 21):
            team.roll_out({"pool.size": size}, bake_s=2, service="shop")
            if size == 13:
                cluster.members[1].kill()
            assert team.await_end() == "completed"
            for shop in shops:
                shop.await_size(size)
    assert registrations() == before
    cluster.members[1].start()
    cluster.wait_until_ready()


def test_a_rolling_deployment_aborts_nothing(cluster, team, shops):
    team.roll_out({"pool.size": 21}, bake_s=30, service="shop", max_lost=0, max_unhealthy=0)
    team.await_applied(3)
    cluster.root.Config.PauseRollout(namespace=team.namespace)
    for shop in shops:
        shop.stop(cleanly=True)
        shop.start()
        await_registered(cluster)
        assert not team.rollout().reason
    cluster.root.Config.PauseRollout(namespace=team.namespace, resume=True)
    assert team.await_end() == "completed"


@pytest.mark.parametrize(
    ("fault", "cause"),
    [(signal.SIGSTOP, "have been unhealthy or silent"), (signal.SIGKILL, "were lost")],
    ids=["frozen", "killed"],
)
def test_a_lost_canary_aborts(team, shops, fault, cause):
    size = shops[1].ask()["size"]
    team.roll_out({"pool.size": 99}, bake_s=30, selector=CANARY, service="shop")
    team.await_applied(1)
    shops[0].process.send_signal(fault)
    assert f"1 of 1 clients {cause}" in team.await_end()
    if fault == signal.SIGSTOP:
        shops[0].process.send_signal(signal.SIGCONT)
    else:
        shops[0].start()
    shops[0].await_size(size)


def test_an_application_leaves_a_frozen_member(cluster, shop_of):
    team = Team(cluster.root)
    with shop_of("3.5.16", team.tenant, cluster.members[1:]) as shop:
        shop.start()
        serves = team.clients()[0].member_id
        (frozen,) = [
            cluster.members[at] for at in (1, 2) if cluster.caller(at).Config.ListConfigs().header.member_id == serves
        ]
        cluster.lead_from(0)
        frozen.pause()
        try:
            assert team.verdict({"pool.size": 7}) == "applied"
        finally:
            frozen.resume()
