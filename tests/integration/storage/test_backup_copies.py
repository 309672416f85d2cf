"""cairn backup copy with the real restic. The repository is a folder here; tests/packages has one on S3."""

import json
import os
import re
import shutil
import signal
import subprocess

import pytest
from harness import Cluster, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import ask_http, metric_total
from harness.backups import Backup
from harness.logins import SECONDS, Cairn, client_of, own_settings
from harness.pages import contains, read_steps

restic = Cairn("restic")


@pytest.fixture
def cluster(server, tmp_path, monkeypatch):
    with own_settings(tmp_path), Cluster(server, members=1) as running:
        (tmp_path / "password").write_text("restic secret\n")
        monkeypatch.chdir(tmp_path)
        monkeypatch.setenv("RESTIC_REPOSITORY", "repository")
        monkeypatch.setenv("RESTIC_PASSWORD_FILE", "password")
        monkeypatch.setenv("RESTIC_CACHE_DIR", "cache")
        yield running


@pytest.fixture
def cairn(cli, cluster):
    return client_of(cli, cluster)


@pytest.fixture
def backup(server, cli, cairn, tmp_path):
    made = Backup(server, cli, tmp_path)
    cairn("put", "color", "a readable value")
    made.start(cairn)
    yield made
    made.kill()


def copies():
    return [each["id"] for each in json.loads(restic("snapshots", "--json"))]


def late_copies(cairn):
    return [each for each in cairn.json("doctor", code=None)["findings"] if "is late" in each["text"]]


def has_damage(cairn):
    return "is gone, or has copies that cannot be read" in cairn("doctor")


def missing_steps(cairn):
    findings = cairn.json("doctor", "--production", code=1)["findings"]
    return {each["check"] for each in findings if each["severity"] == "critical"} & {"backup", "copy"}


def wrap_restic(tmp_path, script, command="backup"):
    """Returns a PATH in which the script runs in place of restic's command. $RESTIC is the real program."""
    (tmp_path / "bin").mkdir()
    real = shutil.which("restic")
    (tmp_path / "bin/restic").write_text(
        f'#!/bin/sh\nRESTIC={real}\n[ "$1" = {command} ] || exec $RESTIC "$@"\n{script}\n'
    )
    (tmp_path / "bin/restic").chmod(0o755)
    return f"{tmp_path}/bin:{os.environ['PATH']}"


def test_the_page_runs_and_the_copy_alone_restores_the_cluster(cli, cluster, backup, tmp_path):
    variables = {"BACKUP": backup.folder, "FETCHED": tmp_path / "fetched", "COPY": "latest"}
    variables |= {"CAIRN_ENDPOINTS": cluster.endpoints[0], "PATH": f"{os.path.dirname(cli)}:{os.environ['PATH']}"}
    shell = Cairn("bash", "-ec", **variables)
    steps = read_steps((SOURCE_ROOT / "docs/operation/backups.md").read_text())
    first, *others = [step for step in steps if step.section == "Copies at another site"]
    assert contains(printed := shell(first.text), first.expected), printed
    assert not (backup.folder / "outgoing").exists()
    backup.kill()
    shutil.rmtree(backup.folder)
    for step in others:
        assert contains(printed := shell(step.text), step.expected), printed

    assert not any(b"readable" in file.read_bytes() for file in tmp_path.glob("repository/data/*/*"))
    backup.folder = tmp_path / "fetched"
    with backup.restored() as restored:
        assert "a readable value" in client_of(cli, restored)("get", "color")


def test_a_copy_is_whole_although_all_files_vanish_during_the_upload(cairn, backup, tmp_path):
    path = wrap_restic(tmp_path, f'rm -r {backup.folder}/chain-*\nexec $RESTIC "$@"')
    backup.stop()
    copy = cairn.using(PATH=path).json("backup", "copy", backup.folder)
    restic("restore", copy["copy"], "--target", "fetched")
    assert cairn.json("snapshot", "status", "fetched")["periods"][-1]["to"] == copy["until"]


def test_an_emptied_folder_pushes_no_copy_out(cairn, backup):
    copy = ["backup", "copy", backup.folder, "--keep=1s"]
    for _ in range(3):
        backup.catch_up()
        newest = cairn.json(*copy)["copy"]
    good = copies()
    assert len(good) == 2 and newest in good

    backup.kill()
    shutil.rmtree(next(backup.folder.glob("chain-*")))
    assert "cannot be restored" in cairn(*copy, code=1)
    shutil.rmtree(backup.folder)
    assert "holds no continuous backup" in cairn(*copy, code=1)
    backup.start(cairn)
    for _ in range(2):
        backup.catch_up()
        assert f"their newest is {newest[:8]}" in cairn(*copy)
    assert set(good) < set(copies())


def test_a_copy_that_never_succeeds_or_has_nothing_new_is_late(cairn, cluster, backup):
    copy = ["backup", "copy", backup.folder]
    restic("init")
    wrong = cairn.using(RESTIC_PASSWORD_FILE="", RESTIC_PASSWORD="another")
    assert "wrong password" in wrong(*copy, "--warn-after=2s", code=1)
    (finding,) = wait_until(lambda: late_copies(cairn), SECONDS, "a warning", every=0.5)
    assert "/repository" in finding["text"]
    wait_until(lambda: metric_total(cluster.members[0], "cairn_backup_copy_late") == 1, SECONDS, "the metric")
    # The alert for a stopped backup would fire between two copies.
    assert ask_http(cluster.endpoints[0], "GET", "/metrics")[2].count("cairn_backup_last_report_age_seconds{") == 1

    backup.stop()
    cairn(*copy, "--warn-after=5s")
    wait_until(lambda: late_copies(cairn), SECONDS, "a second warning", every=0.5)
    assert "nothing newer" in cairn(*copy, code=1)
    assert late_copies(cairn) and len(copies()) == 1
    backup.start(cairn)
    cairn(*copy)
    assert not late_copies(cairn)


def test_an_incomplete_copy_does_not_stay(cairn, backup, tmp_path):
    failing = cairn.using(PATH=wrap_restic(tmp_path, '$RESTIC "$@"\nexit 3'))
    assert "restic backup has failed" in failing("backup", "copy", backup.folder, code=1)
    assert copies() == []


def test_a_read_error_creates_no_repository(cairn, backup, tmp_path):
    # restic 0.14 prints this for a 403 of S3. Its `init` would then overwrite the repository's keys.
    message = "Fatal: unable to open config file: Stat: Access Denied. Is there a repository at the following location?"
    refused = cairn.using(PATH=wrap_restic(tmp_path, f"echo '{message}' >&2\nexit 1", "snapshots"))
    assert "Access Denied" in refused("backup", "copy", backup.folder, code=1)
    assert not (tmp_path / "repository").exists()


def test_a_refused_access_key_creates_no_repository(cairn, backup, tmp_path):
    (tmp_path / "restic").write_text(f'#!/bin/sh\necho $1 >>{tmp_path}/calls\necho "$SAYS" >&2\nexit $CODE\n')
    (tmp_path / "restic").chmod(0o755)
    remote = cairn.using(PATH=str(tmp_path), RESTIC_REPOSITORY="s3:http://127.0.0.1:1/bucket")
    for cause, code, creates in [
        ("The AWS Access Key Id you provided does not exist in our records.", "1", False),
        ("open key.json: no such file or directory", "1", False),
        ("The specified key does not exist.", "1", True),
        ("any words of a newer restic", "10", True),
    ]:
        (tmp_path / "calls").unlink(missing_ok=True)
        says = f"Fatal: unable to open config file: Stat: {cause}"
        assert cause in remote.using(SAYS=says, CODE=code)("backup", "copy", backup.folder, code=1)
        assert ("init" in (tmp_path / "calls").read_text()) == creates, cause


def test_the_folder_and_the_cluster_each_remember_a_repository(cli, cairn, backup, tmp_path):
    copy = ["backup", "copy", backup.folder]
    cairn(*copy)
    away = (tmp_path / "repository").rename(tmp_path / "away")
    without_cluster = Cairn(cli, "--endpoints=127.0.0.1:1", "--timeout=100ms", RESTIC_REPOSITORY="./repository/")
    assert "is gone" in without_cluster(*copy, code=1)
    backup.kill()
    shutil.rmtree(backup.folder)
    backup.start(cairn)
    assert "the cluster cannot tell" in without_cluster(*copy, code=1)
    printed = cairn.using(RESTIC_REPOSITORY="repository/")(*copy, code=1)
    assert "is gone" in printed
    cairn("backup", "end", re.search(r"backup end (\w+)", printed)[1])
    assert "is gone" in cairn(*copy, code=1)
    assert has_damage(cairn) and not (tmp_path / "repository").exists()

    away.rename(tmp_path / "repository")
    assert "stored copy" in cairn(*copy)
    assert not has_damage(cairn)


@pytest.mark.parametrize("damage", ["removed", "changed", "index"])
def test_a_copy_that_needs_a_damaged_file_is_not_called_stored(cairn, cluster, backup, tmp_path, damage):
    copy = ["backup", "copy", backup.folder, "--keep=1s"]
    first = cairn.json(*copy)["copy"]
    cached = {each.name for each in tmp_path.glob("cache/*/data/*/*")}
    files = tmp_path.glob("repository/index/*" if damage == "index" else "repository/data/*/*")
    packs = {each: each.read_bytes() for each in files if each.name not in cached}
    for pack, content in packs.items():
        pack.unlink()
        if damage == "changed":
            pack.write_bytes(content[::-1])
    printed = cairn(*copy, code=1)
    assert "may not restore" in printed and "stored copy" not in printed
    if damage == "changed":  # Only the cluster remembers the damage now, and the sizes are right.
        next(backup.folder.glob("damaged-*")).unlink()
        cairn(*copy, "--verify=files", code=1)
    assert has_damage(cairn) and missing_steps(cairn) == {"copy"} and first in copies()
    wait_until(lambda: metric_total(cluster.members[0], "cairn_backup_copy_late") == 1, SECONDS, "the metric")

    for pack, content in packs.items():
        pack.write_bytes(content)
    assert "stored copy" in cairn(*copy[:-1])
    assert not has_damage(cairn) and not missing_steps(cairn)


def test_a_storage_that_stops_answering_is_not_called_damaged(cairn, backup, tmp_path):
    script = f"printf '#!/bin/sh\\nexit 1' >new; chmod +x new; mv new {tmp_path}/bin/restic; exit 1"
    failing = cairn.using(PATH=wrap_restic(tmp_path, script, "dump"))
    assert "uploaded copy" in failing("backup", "copy", backup.folder, "--verify=files")
    assert "may not restore" in failing("backup", "copy", backup.folder, code=1)
    assert not has_damage(cairn)


@pytest.mark.parametrize("end", ["kill -9 $$", "exit 130", "echo runtime: out of memory >&2; seq 500 >&2; exit 2"])
def test_a_restic_that_is_killed_while_it_reads_back_is_no_damage(cairn, backup, tmp_path, end):
    killed = cairn.using(PATH=wrap_restic(tmp_path, end, command="dump"))
    assert "may not restore" in killed("backup", "copy", backup.folder, code=1)
    assert not has_damage(cairn) and not list(backup.folder.glob("damaged-*"))


def test_the_variable_for_the_host_hides_no_copy(cairn, backup, tmp_path):
    like_version_18 = 'exec $RESTIC "$@" ${RESTIC_HOST:+--host $RESTIC_HOST}'
    copier = cairn.using(RESTIC_HOST="db1", PATH=wrap_restic(tmp_path, like_version_18, command="snapshots"))
    for _ in range(2):
        backup.catch_up()
        assert "no longer has" not in copier("backup", "copy", backup.folder)


def test_the_reason_of_a_retry_is_shown_while_restic_runs(cairn, backup, tmp_path):
    path = wrap_restic(tmp_path, "echo 'retrying: connection refused' >&2\nexec sleep 60", "snapshots")
    command = [*cairn.command, "backup", "copy", backup.folder]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=os.environ | {"PATH": path}) as copier:
        line = copier.stderr.readline()
        copier.terminate()
    assert line == "cairn: restic snapshots: retrying: connection refused\n"


def test_neither_a_failed_copy_nor_an_inherited_one_counts_for_production(cli, cairn, backup):
    cairn.using(PATH="/none")("backup", "copy", backup.folder, code=1)
    assert missing_steps(cairn) == {"copy"}
    os.makedirs("repository/keys")  # An interrupted restic init leaves this.
    assert "created the repository" in cairn("backup", "copy", backup.folder)
    assert not missing_steps(cairn)
    backup.catch_up()
    backup.stop()
    with backup.restored() as restored:
        assert missing_steps(client_of(cli, restored)) == {"backup", "copy"}
        backup.start(client_of(cli, restored))
        assert missing_steps(client_of(cli, restored)) == {"copy"}


def test_a_restic_that_outlives_a_killed_copy_keeps_its_files(cairn, backup, tmp_path):
    script = f"exec >/dev/null 2>&1\necho $$ >{tmp_path}/pid\nkill -9 $PPID\nexec sleep 600"
    killed = cairn.using(PATH=wrap_restic(tmp_path, script))
    killed("backup", "copy", backup.folder, code=-signal.SIGKILL)
    try:
        assert "another cairn backup copy" in cairn("backup", "copy", backup.folder, code=1)
        assert list(backup.folder.glob("outgoing/chain-*/*.base"))
    finally:
        os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
    local = cairn.using(RESTIC_REPOSITORY="local:repository")
    wait_until(lambda: "stored copy" in local("backup", "copy", backup.folder), SECONDS, "the end of the lock")


def test_a_copy_without_a_password_becomes_late(cairn, backup):
    cairn.using(RESTIC_PASSWORD_FILE="")("backup", "copy", backup.folder, "--warn-after=2s", code=2)
    wait_until(lambda: late_copies(cairn), SECONDS, "a warning", every=0.5)


def test_a_running_copier_waits_for_the_backup_and_stops_restic_on_a_signal(cairn, server, cli, tmp_path):
    backup, log = Backup(server, cli, tmp_path), tmp_path / "copier.log"
    script = f'[ -e {tmp_path}/once ] || {{ touch {tmp_path}/once; exec $RESTIC "$@"; }}\necho pid $$\nexec sleep 600'
    command = ["setpriv", "--pdeathsig", "KILL", *cairn.command, "backup", "copy", backup.folder, "--every=1s"]
    with open(log, "wb") as output:
        variables = os.environ | {"PATH": wrap_restic(tmp_path, script)}
        copier = subprocess.Popen(command, stdout=output, stderr=output, env=variables)
    try:
        wait_until(lambda: "holds no continuous backup" in log.read_text(), SECONDS, "the first attempt")
        backup.start(cairn)
        pid = wait_until(lambda: log.read_text().split("\npid ")[1].strip(), SECONDS, "the second copy")
        assert "stored copy" in log.read_text()
        assert "another cairn backup copy" in cairn("backup", "copy", backup.folder, code=1)
        copier.terminate()
        assert copier.wait(SECONDS) == 0
        assert not os.path.exists(f"/proc/{pid}") and not (backup.folder / "outgoing").exists()
    finally:
        copier.kill()
        backup.kill()


def test_missing_settings_are_named_and_a_login_in_the_url_stays_secret(cairn, backup):
    copy = ["backup", "copy", backup.folder]
    assert "RESTIC_REPOSITORY" in cairn.using(RESTIC_REPOSITORY="")(*copy, code=2)
    assert "password" in cairn.using(RESTIC_PASSWORD_FILE="")(*copy, code=2)
    assert "--warn-after" in cairn(*copy, "--every=1d", code=2)
    without_restic = cairn.using(PATH="/none", RESTIC_REPOSITORY="rest:https://me:hidden@127.0.0.1:1/cairn")
    assert "apt install restic" in without_restic(*copy, "--warn-after=2s", code=1)
    (finding,) = wait_until(lambda: late_copies(cairn), SECONDS, "a warning", every=0.5)
    assert "rest:https://127.0.0.1:1/cairn" in finding["text"]
