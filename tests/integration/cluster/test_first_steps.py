"""What an operator tries first: units in settings, a check of settings, and a member that was added by mistake."""

import pytest
from harness import Cluster
from harness.auth import metric_total
from harness.logins import Cairn, client_of, own_settings


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with own_settings(tmp_path):
        yield


def test_sizes_and_days_have_the_units_of_the_command_line(server):
    flags = ["--quota-backend-bytes=1.5GiB", "--auto-compaction-retention=7d", "--zookeeper-watch-bytes=64MB"]
    with Cluster(server, 1, [*flags, "--finish-upgrades-after=2d"]) as cluster:
        assert metric_total(cluster.members[0], "etcd_server_quota_backend_bytes") == 3 << 29
    check = Cairn(server, "--check")
    assert "or 8GiB" in check("--quota-backend-bytes=8G", code=2)
    assert "only 8 bytes" in check("--quota-backend-bytes=8")
    assert "milliseconds" in check("--election-timeout=1s", code=2)
    assert "so it is 10485760 setting=--max-request-bytes" in check("--max-request-bytes=1GiB")
    assert "168h" in check("--max-expiry-delay=7d", code=2)


def test_a_check_reads_the_named_files_and_writes_nothing(server, cli, tmp_path):
    Cairn(cli)("cert", "init")
    for name in ("m1", "m2"):
        Cairn(cli)("cert", "issue", name, "--host", "127.0.0.1")

    def check(text, code):
        (tmp_path / "cairnd.yaml").write_text(f"name: m1\n{text}")
        return Cairn(server)("--config-file", "cairnd.yaml", "--check", code=code)

    tls = "listen-client-urls: https://127.0.0.1:2379\n"
    assert "m1 are valid" in check(f"{tls}cert-file: certs/m1.crt\nkey-file: certs/m1.key\n", 0)
    assert "m1 are valid" in check(f"{tls}auto-tls: true\n", 0)
    assert "TLS of the client port" in check(f"{tls}cert-file: certs/m1.crt\nkey-file: certs/m2.key\n", 2)
    assert "missing.keys" in check("secret-key-file: missing.keys\n", 2)
    assert "m1 are valid" in check("audit-log: ./audit.log\n", 0)
    assert "audit log" in check("audit-log: missing/audit.log\n", 2)
    assert "unknown setting" in check("quota: 8GiB\n", 2)
    assert "no member named" in check("initial-cluster: m2=http://127.0.0.1:2380\n", 2)
    assert sorted(path.name for path in tmp_path.iterdir()) == ["cairnd.yaml", "certs"]


def test_a_check_runs_beside_the_member(server, cli):
    with Cluster(server, 1) as cluster:
        member = cluster.members[0]
        flags = [word for word in member.command if word.startswith("--") and "=" in word]
        assert "are valid" in Cairn(server)(*flags, "--check")
        client_of(cli, cluster)("put", "still", "serving")


def test_a_member_is_removed_by_name_before_it_has_started(server, cli):
    with Cluster(server, 1) as cluster:
        cairn = client_of(cli, cluster)
        cairn("member", "add", "new", "--peer-urls", "http://127.0.0.1:1")
        assert " new " in cairn("member", "list")
        assert "new has been added and never started" in cairn("doctor", code=None)
        cairn("member", "replace", "new", "newer", "--peer-urls", "http://127.0.0.1:2", "--yes")
        assert "no member has the name" in cairn("member", "remove", "new", "--yes", code=1)
        assert "member newer removed" in cairn("member", "remove", "newer", "--yes")
        assert len(cairn.json("member", "list")["members"]) == 1


def test_a_removal_points_out_a_new_member_of_the_same_name(server, cli):
    with Cluster(server, 1) as cluster:
        cairn = client_of(cli, cluster)
        cairn("member", "replace", "m0", "--peer-urls", "http://127.0.0.1:1", "--yes")
        (new,) = (each["id"] for each in cairn.json("member", "list")["members"] if not each["started"])
        assert f"cairn member remove {new}" in cairn("member", "remove", "m0", code=1)


def test_a_far_too_large_value_names_the_setting(server, cli):
    with Cluster(server, 1) as cluster:
        assert "--max-request-bytes" in client_of(cli, cluster)("put", "large", stdin="x" * 3_000_000, code=1)


def test_removing_a_schema_creates_no_namespace(server, cli):
    with Cluster(server, 1) as cluster:
        cairn = client_of(cli, cluster)
        cairn("config", "schema", "remove", "acme/prod/typo", code=3)
        assert "typo" not in cairn("config", "list")
