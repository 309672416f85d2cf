"""The path of a data directory or of a backup's folder leads elsewhere while a program uses it."""

import os
import pathlib
import re
import shutil
import signal
import subprocess

import pytest
from harness import wait_until
from harness.auth import (
    BAD_TOKEN,
    DENIED,
    PATIENCE_SECONDS,
    READ,
    WRONG_PASSWORD,
    AuthCluster,
    metric_total,
    outcome,
    password_of,
    secured,
)
from harness.backups import Backup
from harness.cluster import free_port
from harness.fingerprints import fingerprint
from harness.logins import Cairn, client_of

NOTICED = "no longer names the directory that this member has opened"


def data_of(member):
    return pathlib.Path(member.flag("data-dir"))


def displace(member):
    """Moves the member's directory away, and returns where it is."""
    aside = data_of(member).rename(data_of(member).with_suffix(".aside"))
    member.await_log(NOTICED)
    return aside


def as_root(cli, *endpoints):
    return Cairn(cli, "--endpoints", ",".join(endpoints), CAIRN_USER="root", CAIRN_PASSWORD=password_of("root"))


def restore_options(member, data_dir):
    return ["--data-dir", data_dir, "--name", member.name, "--initial-cluster", member.flag("initial-cluster")]


def in_mounts_of(member, *command):
    subprocess.run(["nsenter", f"--target={member.pid}", "--mount", *command], check=True)


def test_the_log_doctor_and_a_metric_name_the_opened_directory_until_it_is_back(server, cli):
    with AuthCluster(server) as cluster:
        member = cluster.members[0]
        aside = displace(member)
        data_of(member).mkdir()
        finding = rf"CRITICAL +files: {data_of(member)} no longer names .* is now {aside},.*\n.*put that directory"
        assert re.search(finding, client_of(cli, cluster)("doctor", code=None))
        assert f"opened={aside}" in member.log()
        assert metric_total(member, "cairn_data_directory_displaced") == 1
        assert metric_total(member, "cairn_data_file_lost") == 0

        aside.rename(data_of(member))
        cluster.root.KV.Put(key=b"late")
        member.await_log("stores writes again")
        assert metric_total(member, "cairn_data_directory_displaced") == 0


def test_a_copy_that_is_put_in_its_place_has_every_acknowledged_write(server):
    with AuthCluster(server) as cluster:
        member = cluster.members[0]
        cluster.root.KV.Put(key=b"early")
        aside = data_of(member).rename(cluster.directory / "aside")
        shutil.copytree(aside, data_of(member), ignore=shutil.ignore_patterns("OBSERVED*"))
        put = cluster.root.KV.Put.future(key=b"late")
        member.await_log(NOTICED)
        assert member.terminate() == 0
        assert put.exception() is not None
        cluster.start()
        assert cluster.root.KV.Range(key=b"early").count == 1


@pytest.mark.usefixtures("own_mounts")
def test_a_late_volume_over_the_working_directory_is_noticed(server, cli, tmp_path):
    with AuthCluster(server, start=False) as cluster:
        member, home = cluster.members[0], cluster.directory / "home"
        home.mkdir()
        member.set_flags(data_dir="relative")
        member.command[:0] = ["unshare", "--mount", f"--wd={home}"]
        cluster.start()
        in_mounts_of(member, "mount", "--bind", tmp_path, home)
        member.await_log(NOTICED)
        assert re.search(r"is under a mount .*\n.*unmount", client_of(cli, cluster)("doctor", code=None))
        in_mounts_of(member, "umount", home)
        cluster.root.KV.Put(key=b"late")

        # A relative path stays right when the working directory moves.
        home.rename(cluster.directory / "moved")
        cluster.root.KV.Put(key=b"later")
        # A supervisor would restart the member in a new directory of the old name.
        home.mkdir()
        wait_until(lambda: metric_total(member, "cairn_data_directory_displaced"), PATIENCE_SECONDS, "the metric")
        assert member.terminate() == 0
    assert not list(tmp_path.iterdir())


@pytest.mark.usefixtures("own_mounts")
def test_without_proc_a_member_runs_and_warns(server):
    with AuthCluster(server, start=False) as cluster:
        member = cluster.members[0]
        member.command[:0] = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"]
        cluster.start()
        cluster.root.KV.Put(key=b"early")
        member.await_log("mount /proc")


def test_a_self_signed_certificate_stays_in_the_opened_directory(server):
    with AuthCluster(server, flags=["--auto-tls"], start=False) as cluster:
        member = cluster.members[0]
        member.set_flags(listen_client_urls=f"http://{member.endpoint},https://127.0.0.1:{free_port()}")
        cluster.start()
        aside = displace(member)
        shutil.rmtree(aside / "fixtures")
        member.process.send_signal(signal.SIGHUP)
        wait_until((aside / "fixtures/client/cert.pem").exists, PATIENCE_SECONDS, "a new certificate")
        assert not data_of(member).exists()


@pytest.mark.parametrize("deletes", [False, True])
@pytest.mark.parametrize("kind", ["restored", "older"])
def test_a_snapshot_and_a_stop_keep_a_copy_that_was_written_over_the_members_files(server, cli, kind, deletes):
    with AuthCluster(server) as cluster:
        member, copy, saved = cluster.members[0], cluster.directory / "copy", cluster.directory / "saved.db"
        cluster.root.KV.Put(key=b"saved")
        client_of(cli, cluster)("snapshot", "save", saved)
        member.terminate()
        if kind == "restored":
            Cairn(cli)("snapshot", "restore", saved, *restore_options(member, copy))
        else:
            shutil.copytree(data_of(member), copy)
        cluster.start()
        cluster.root.KV.Put(key=b"later")
        # rsync --delete keeps the directories and replaces the files. cp writes into the files.
        member.pause()
        for path in [path for path in data_of(member).rglob("*") if deletes and path.is_file()]:
            path.unlink()
        shutil.copytree(copy, data_of(member), dirs_exist_ok=True)
        member.resume()
        member.await_log("a data file is missing or was replaced")
        client_of(cli, cluster)("snapshot", "save", cluster.directory / "rescued.db", code=1)
        assert member.terminate() == 0
        for part in ("raft", "state.1/db"):
            assert fingerprint(copy / part).items() <= fingerprint(data_of(member) / part).items()
        if deletes:
            cluster.start()
            assert [pair.key for pair in cluster.root.KV.Range(key=b"a", range_end=b"z").kvs] == [b"saved"]


# --- The rescues, with a password ---


@pytest.mark.default_times
@pytest.mark.parametrize(("members", "displaced"), [(1, 1), (3, 2), (3, 3)])
def test_a_password_saves_the_data_while_writes_are_held(server, cli, members, displaced):
    with secured(server, members, flags=["--auth-token-ttl=3"]) as cluster:
        cluster.root.KV.Put(key=b"precious", value=b"yes")
        cluster.wait_until_ready()
        for member in cluster.members[:displaced]:
            displace(member)
        root, saved = as_root(cli, *cluster.endpoints), cluster.directory / "saved.db"
        assert "yes" in root("--timeout=60s", "get", "precious", "--serializable")
        root("--timeout=60s", "snapshot", "save", saved)
        assert Cairn(cli).json("snapshot", "status", saved)["keys"] == 1


def test_a_password_reads_the_keys_of_a_deleted_directory(server, cli):
    with secured(server, flags=["--auth-token-ttl=3"]) as cluster:
        member = cluster.members[0]
        cluster.root.KV.Put(key=b"precious", value=b"yes")
        member.pause()
        shutil.rmtree(data_of(member))
        member.resume()
        member.await_log("a data file is missing.*do not stop it")
        root = as_root(cli, member.endpoint).using("--timeout=60s")
        assert "yes" in root("get", "precious", "--serializable")
        rescuer = cluster.caller()
        put = rescuer.log_in("root").KV.Put.future(key=b"held")
        wait_until(lambda: "stall" in str(rescuer.log_in("root").Admin.Diagnose()), PATIENCE_SECONDS, "the stall")
        put.cancel()
        found = root("doctor", code=None)
        assert re.search(r"CRITICAL +files: .* is missing", found) and "stall:" not in found, found


def test_a_rescue_token_has_its_users_rights_and_ends_with_the_trouble(server):
    with secured(server) as cluster:
        member = cluster.members[0]
        cluster.user("ann", (READ, b"a"))
        aside = displace(member)
        assert outcome(cluster.caller().Auth.Authenticate, name="ann", password="wrong") == WRONG_PASSWORD
        ann = cluster.caller().log_in("ann")
        ann.KV.Range(key=b"a", serializable=True)
        assert outcome(ann.KV.Range, key=b"b", serializable=True) == DENIED

        aside.rename(data_of(member))
        member.await_log("stores writes again")
        assert outcome(cluster.caller(token=ann.token).KV.Range, key=b"a") == BAD_TOKEN
        cluster.caller().log_in("ann").KV.Range(key=b"a")


@pytest.mark.default_times
def test_beside_a_healthy_majority_a_held_member_serves_no_login_and_no_snapshot(server, cli):
    with secured(server, 3) as cluster:
        cluster.lead_from(1)
        cluster.user("eve", (READ, b"a"))
        displace(cluster.members[0])
        healthy = cluster.caller(1, cluster.root.token)
        healthy.Auth.UserDelete(name="eve")
        assert outcome(cluster.caller().Auth.Authenticate, name="eve", password=password_of("eve"))[0] == "UNAVAILABLE"
        assert "its data is old" in outcome(cluster.root.Maintenance.Snapshot)[1]

        # The held member is the first endpoint.
        root, saved = as_root(cli, *cluster.endpoints).using("--timeout=60s"), cluster.directory / "saved.db"
        root("put", "late", "yes")
        root("snapshot", "save", saved)
        assert Cairn(cli).json("snapshot", "status", saved)["keys"] == 1
        found = as_root(cli, cluster.endpoints[2])("doctor", code=None)
        assert re.search(r"CRITICAL +files: \S+/m0 no longer names", found) and "refuses the login" not in found, found


# --- Commands ---


def test_a_backup_changes_nothing_in_a_folder_that_takes_the_place_of_its_own(server, cli, tmp_path):
    backup = Backup(server, cli, tmp_path)
    with AuthCluster(server) as cluster:
        try:
            backup.start(client_of(cli, cluster), "--keep=1s")
            backup.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, backup.process.pid, os.WSTOPPED)
            own = backup.folder.rename(tmp_path / "own")
            shutil.copytree(own, backup.folder)
            before = fingerprint(backup.folder)
            backup.process.send_signal(signal.SIGCONT)
            assert backup.process.wait(PATIENCE_SECONDS) == 1
        finally:
            backup.kill()
    assert f"{backup.folder} was removed or replaced" in backup.log()
    assert fingerprint(backup.folder) == before


def test_recover_reads_the_directory_that_the_operator_has_confirmed(server, cli):
    with AuthCluster(server) as cluster:
        member, older, new = cluster.members[0], cluster.directory / "older", cluster.directory / "new"
        member.terminate()
        shutil.copytree(data_of(member), older)
        cluster.start()
        cluster.root.KV.Put(key=b"late")
        member.terminate()
        before = fingerprint(older)

        ours, its = os.openpty()
        command = [cli, "recover", "--from", data_of(member), *restore_options(member, new)]
        with subprocess.Popen(command, stdin=its, stdout=its, stderr=its) as recover, open(ours, "r+b", 0) as terminal:
            os.close(its)
            asked = b""
            while b"may ever be started again" not in asked:
                asked += terminal.read(4096)
            data_of(member).rename(cluster.directory / "aside")
            older.rename(data_of(member))
            terminal.write(b"yes\n")
            assert recover.wait(PATIENCE_SECONDS) == 0
        assert fingerprint(data_of(member)) == before
        member.set_flags(data_dir=new)
        cluster.start()
        assert cluster.root.KV.Range(key=b"late").count == 1
