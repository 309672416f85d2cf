"""The lines of backup scripts that were written for etcd, with `cairn` as the program and a backup in cairn's form."""

import json

import pytest
from harness.etcd_files import MovingCluster, run


@pytest.fixture(scope="module")
def backup(server, cli, tmp_path_factory):
    path = tmp_path_factory.mktemp("saved") / "nightly.db"
    with MovingCluster(server) as cluster:
        for value in (b"1", b"2"):
            cluster.start().root.KV.Put(key=b"a", value=value)
        run(cli, "--endpoints", cluster.endpoints[0], "snapshot", "save", path)
    return path


def test_status_prints_the_forms_of_etcdutl(cli, backup):
    checksum, size = backup.read_bytes()[-32:-28], backup.stat().st_size
    number = int.from_bytes(checksum, "big")
    status = json.loads(run(cli, "--write-out=json", "snapshot", "status", backup).stdout)
    assert status == {"hash": number, "revision": 3, "totalKey": 1, "totalSize": size, "version": ""}
    table = run(cli, "snapshot", "status", backup, "-w", "table").stdout.splitlines()
    head, row = ([cell.strip() for cell in table[line].split("|")[1:4]] for line in (1, 3))
    assert (head, row) == (["HASH", "REVISION", "TOTAL KEYS"], [f"{number:x}", "3", "1"])
    assert run(cli, "snapshot", "status", "-w", "simple", backup).stdout.startswith(f"{number:x}, 3, 1, ")
    assert '"Revision" : 3\n"Keys" : 1\n' in run(cli, "snapshot", "status", backup, "-w", "fields").stdout


def test_other_commands_refuse_write_out(cli, tmp_path):
    assert "Use --output" in run(cli, "verify", tmp_path, "-w", "json", code=2).stderr


def test_restore_needs_no_option(cli, backup, tmp_path):
    done = run(cli, "snapshot", "restore", backup, cwd=tmp_path)
    assert "--initial-cluster=default=http://127.0.0.1:2380" in done.stdout
    assert (tmp_path / "default.cairn/identity").exists()


def test_restore_takes_every_option_of_etcdutl(cli, server, backup, new_cluster, tmp_path):
    cluster = new_cluster(server)
    options = ["--skip-hash-check", "--bump-revision=100", "--mark-compacted", "--timeout=10s", "-w", "json"]
    done = cluster.restore(cli, backup, *options, f"--wal-dir={tmp_path}/wal", "--initial-memory-map-size=1000000")
    assert json.loads(done.stdout)["revision"] == 103
    assert "--wal-dir is ignored" in done.stderr and "--initial-memory-map-size is ignored" in done.stderr
    assert cluster.start().root.KV.Range(key=b"a").kvs[0].value == b"2"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (
            ["--initial-cluster=default=http://127.0.0.1:1", "--initial-advertise-peer-urls=http://127.0.0.1:2"],
            "same URLs",
        ),
        (["--mark-compacted", "--keep-watches"], "Choose one"),
        (["--initial-cluster=default=http://127.0.0.1:1,other=http://127.0.0.1:2"], "--restored-at"),
    ],
)
def test_restore_refuses_options_that_disagree(cli, backup, tmp_path, options, message):
    assert message in run(cli, "snapshot", "restore", backup, *options, code=2, cwd=tmp_path).stderr
    assert list(tmp_path.iterdir()) == []
