"""A release that clients reject shows in the summaries, the doctor and the metrics."""

import contextlib
import subprocess

from harness import prometheus, wait_until
from harness.auth import ask_http, grant, secured
from harness.logins import SECONDS, Cairn, client_of

SHOP = "acme/prod/shop"


@contextlib.contextmanager
def service(cli, endpoint, name, report, reason=None):
    command = [cli, "--endpoints", endpoint, "config", "watch", SHOP, "--id", name, "--report", report]
    command += ["--reason", reason] if reason else []
    with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdout=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


def wait_for_counts(cairn, **wanted):
    def matches():
        return wanted.items() <= cairn.json("config", "describe", SHOP)["summary"]["clients"].items()

    wait_until(matches, SECONDS, f"the counts {wanted}", every=0.1)


def test_rejections_at_all_members_show_everywhere(cli, cluster):
    cairn = client_of(cli, cluster)
    cairn("config", "set", SHOP, "workers", "many")
    cairn("config", "set", "acme/prod/cart", "workers", "2")
    with contextlib.ExitStack() as services:
        services.enter_context(service(cli, cluster.endpoints[0], "web-0", "applied"))
        for number in (1, 2):
            services.enter_context(
                service(cli, cluster.endpoints[number], f"web-{number}", "rejected", "no \x1b[2Jnumber")
            )
        wait_for_counts(cairn, running=1, rejecting=2, rejected=True)

        described, listed, doctor = cairn("config", "describe", SHOP), cairn("config", "list"), cairn("doctor")
        assert "clients    1 running, 2 rejecting\n" in described
        assert " and 1 more: no " in described
        assert "1 running, 2 rejecting: no " in listed
        assert listed.count("rejecting") == 1
        assert f"clients reject release 1 of {SHOP} (1 running, 2 rejecting); web-" in doctor
        assert "\x1b" not in described + listed + doctor
        metrics = ask_http(cluster.endpoints[1], "GET", "/metrics")[2]
        assert 'cairn_config_clients{state="rejecting"} 1' in metrics
        assert sum(prometheus.parse(metrics)["cairn_config_clients"].values()) == 1

    wait_for_counts(cairn, running=0, rejecting=0, left_after_rejecting=2, rejected=True)
    assert "2 left after rejecting" in cairn("doctor")
    cairn("config", "set", SHOP, "workers", "2")
    wait_for_counts(cairn, left_after_rejecting=0, rejected=False)
    wait_until(lambda: "reject" not in cairn("doctor"), SECONDS, "the finding to end", every=0.1)

    cluster.members[2].kill()
    wait_until(lambda: "1 member are not counted" in cairn("config", "list", code=None), SECONDS, "a note", every=0.1)


def test_a_narrow_role_gets_the_counts_without_the_names_and_reasons_of_others(server, cli):
    common = "acme/prod/common"
    with secured(server) as cluster:
        root = cluster.root
        root.Config.Publish(namespace=common, edit={"set": [{"key": "region", "value": "north"}]})
        root.Config.Publish(namespace=SHOP, edit={"parents": {"parents": [{"namespace": common}]}})
        root.Config.Publish(namespace=common, edit={"set": [{"key": "region", "value": "nowhere"}]})
        watch = root.Config.WatchConfig.stream(namespace=SHOP, client={"id": "web-1"})
        report = {"client_id": "web-1", "version": next(watch).version, "rejected": True, "reason": "private"}
        assert root.Config.ReportConfig(namespace=SHOP, **report).counted

        cluster.user("ann")
        ann = Cairn(*client_of(cli, cluster).command, CAIRN_USER="ann", CAIRN_PASSWORD="password-of-ann")
        grant(root, "ann", "cluster read")
        printed = ann("doctor")
        assert "1 client rejects the current release of a configuration" in printed
        grant(root, "ann", "config read", common)
        printed += ann("doctor") + ann("config", "list") + ann("config", "describe", common)
        assert f"clients reject release 2 of {common} (1 rejecting)" in printed
        assert not any(word in printed for word in (SHOP, "web-1", "private"))
