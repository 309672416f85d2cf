"""Rollouts while one member runs the programs of level 13, as leader and as follower."""

import contextlib
import subprocess

import pytest
from harness import wait_until
from harness.auth import AuthCluster
from harness.logins import Cairn
from released.programs import released_programs, why_unavailable

RELEASE = "046c71c"
OLD, NEW = 0, 1
SECONDS = 90


@pytest.fixture(scope="module")
def cluster(server):
    release = released_programs(RELEASE) or pytest.skip(why_unavailable(RELEASE))
    with AuthCluster(release / "cairnd", members=3, flags=["--election-timeout=3000"]) as mixed:
        for member in mixed.members[NEW:]:
            assert member.terminate() == 0
            member.command[0] = str(server)
            mixed.start()
        yield mixed


class Service:
    """One client with an instance at the old member, and one at a new member."""

    def __init__(self, cluster, cli, name, stack):
        self.name, self.namespace = name, f"acme/prod/{name}"
        self.at = [Cairn(cli, "--endpoints", endpoint, "--timeout", "30s") for endpoint in cluster.endpoints]
        self.at[NEW]("config", "set", self.namespace, "pool", "5")
        for member in (OLD, NEW):
            self.set_state(member, "passing")
            line = [*self.at[member].command, "config", "watch", self.namespace, f"--id=c{member}", "--report=applied"]
            stack.callback(stack.enter_context(subprocess.Popen(line, stdout=subprocess.DEVNULL)).kill)
        wait_until(lambda: "2 running" in self.at[NEW]("config", "describe", self.namespace), SECONDS, "the clients")

    def set_state(self, member, state):
        self.at[NEW]("service", "register", self.name, "10.0.0.7:80", f"--id=c{member}", f"--state={state}")

    def roll_out(self, through, *options, code=0):
        self.at[NEW]("config", "set", self.namespace, "pool", "6", "--draft", "next")
        start = ("config", "rollout", "start", self.namespace, "next", "--step=100%", f"--service={self.name}")
        return self.at[through](*start, *options, code=code)

    def status(self):
        return self.at[NEW].json("config", "rollout", "status", self.namespace)["rollout"]

    def await_status(self, holds, what):
        return wait_until(lambda: holds(status := self.status()) and status, SECONDS, what, 0.2)

    def await_end(self):
        return self.await_status(lambda status: status["state"] != "running", "the end")


@pytest.fixture
def service(cluster, cli, request):
    with contextlib.ExitStack() as stack:
        yield Service(cluster, cli, f"s{abs(hash(request.node.name))}", stack)


@pytest.mark.parametrize("leader", [OLD, NEW])
def test_a_plan_of_a_new_member_has_the_limits_of_level_12(cluster, service, leader, tmp_path):
    cluster.lead_from(leader)
    (tmp_path / "metrics").write_text("errors: {query: up, max: 1}")
    for member in (OLD, NEW):
        assert "feature level 14" in service.roll_out(member, "--bake=1h", "--repair", code=1)
        assert "feature level 14" in service.roll_out(member, "--bake=1h", f"--metrics={tmp_path}/metrics", code=1)
    service.roll_out(NEW, "--bake=1h")
    status = service.await_status(lambda status: status["applied"] == 2, "the reports")
    assert not {"names_canaries", "lost_limit_is_implied"} & set(status["guard"])
    service.set_state(NEW, "critical")
    assert "at most 10 % may: c1" in service.await_end()["reason"]
    service.set_state(NEW, "passing")
    service.roll_out(NEW, "--bake=1s")
    assert service.await_end()["state"] == "completed"


def test_an_old_leader_waits_with_its_own_plan_and_a_new_one_judges_it(cluster, service):
    cluster.lead_from(OLD)
    service.roll_out(OLD, "--bake=1s")
    service.await_status(lambda status: status["applied"] == 2, "the reports")
    service.set_state(NEW, "critical")
    with pytest.raises(subprocess.TimeoutExpired):
        watch = [*service.at[NEW].command, "config", "rollout", "watch", service.namespace]
        subprocess.run(watch, stdout=subprocess.DEVNULL, timeout=12, check=False)
    status = service.status()
    assert status["wait"] == "member" and "promote" in status["concern"] and "--no-rollout" in status["concern"]
    cluster.lead_from(NEW)
    assert "at most 10 % may: c1" in service.await_end()["reason"]
    service.set_state(NEW, "passing")
    service.roll_out(OLD, "--bake=1s")
    assert service.await_end()["state"] == "completed"


@pytest.mark.parametrize(("leader", "victim"), [(OLD, NEW), (NEW, OLD)])
def test_a_service_without_a_bake_is_guarded_at_members_of_both_builds(cluster, service, leader, victim):
    cluster.lead_from(leader)
    service.roll_out(victim)
    service.await_status(lambda status: status["applied"] == 2, "the reports")
    service.set_state(victim, "critical")
    assert "do not recover" in service.await_end()["reason"]
