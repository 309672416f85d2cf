"""`cairn doctor` tells a refused login, a silent member and a missing quorum apart."""

import pytest
from harness import Cluster, wait_until
from harness.logins import SECONDS, Cairn, as_root, client_of, own_settings, set_up


@pytest.fixture
def cluster(server, cli, tmp_path):
    with own_settings(tmp_path), Cluster(server, flags=["--bcrypt-cost=4"]) as running:
        set_up(client_of(cli, running), "--closed", "--yes")
        yield running


def findings_of(cairn):
    return {(one["severity"], one["check"], one["text"]) for one in cairn.json("doctor", code=None)["findings"]}


def has(findings, severity, check, text):
    return any(one[:2] == (severity, check) and text in one[2] for one in findings)


def test_a_missing_or_wrong_login_is_called_refused(cli, cluster, tmp_path):
    nobody = client_of(cli, cluster)
    (tmp_path / "token").write_text("not-a-token")
    for caller in (nobody, as_root(nobody, "wrong"), nobody.using("--token-file", tmp_path / "token")):
        findings = findings_of(caller)
        assert has(findings, "critical", "access", "the login is refused"), findings
        assert not [one for one in findings if one[1] == "peer" or "nobody answers" in one[2]], findings


@pytest.mark.default_times
def test_a_password_is_enough_to_learn_of_silent_members_and_a_lost_quorum(cli, cluster):
    running, killed, paused = cluster.members
    root = as_root(Cairn(cli, "--endpoints", ",".join(cluster.endpoints), "--timeout", "3s"))
    killed.kill()

    def says(*expected):
        findings = findings_of(root)
        assert all(has(findings, *one) for one in expected), findings
        return findings

    wait_until(lambda: says(("warning", "peer", f"{killed.name} does not answer")), SECONDS, "the dead member")
    paused.pause()
    lost = ("critical", "quorum", f"there is no quorum at the endpoints given: {running.endpoint} runs")
    silent = [("warning", "peer", f"{member.endpoint} does not answer") for member in (killed, paused)]
    findings = wait_until(lambda: says(lost, *silent), SECONDS, "the lost quorum")
    assert len(findings) == 3, findings
