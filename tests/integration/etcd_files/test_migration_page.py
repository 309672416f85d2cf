"""The commands of docs/protocols/migration.md, as they stand."""

import base64
import datetime
import json
import os
import pathlib
import shutil
import subprocess
import urllib.parse

import pytest
from harness import Member, wait_until
from harness.api import SOURCE_ROOT
from harness.auth import PATIENCE_SECONDS, ask_http, password_of
from harness.cluster import free_port
from harness.etcd_files import history_of, present_of, write_history
from harness.pages import contains, read_steps

MACHINES = ("m1", "m2", "m3")
STEPS = read_steps((SOURCE_ROOT / "docs/protocols/migration.md").read_text(), (*MACHINES, "consul", "eureka"))
CONSUL_KEYS = ["app/", "app/db/url", "a space", "q?x=1&y#z", "100%", "p%2Fq", "größe/键", "a//b", "a/../c"]


def run_step(step, work, variables):
    ended = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", step.text],
        env=os.environ | variables | {"PATH": f"{work}/bin:{os.environ['PATH']}"},
        cwd=work,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=PATIENCE_SECONDS,
        check=False,
    )
    where = f"docs/protocols/migration.md:{step.line}\n$ {step.text}\n{ended.stdout}"
    assert ended.returncode == 0, f"{where}ended with {ended.returncode}"
    assert contains(ended.stdout, step.expected), f"{where}does not contain\n" + "\n".join(step.expected)


def move(section, work, etcd, cairn, target, before_start=lambda: None):
    """Runs a section that restores the members of `target`."""
    variables = {
        "ETCD": etcd.endpoints[0],
        "CAIRN": cairn.endpoints[0],
        "MEMBERS": target.members[0].flag("initial-cluster"),
        "NOW": datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        "ETCDCTL_USER": f"root:{password_of('root')}",
        "CAIRN_USER": "root",
        "CAIRN_PASSWORD": password_of("root"),
        "CAIRN_FROM_PASSWORD": password_of("root"),
    }
    for member in target.members:
        member.set_flags(initial_cluster_token=None)
    target.has_auth = True
    steps = [step for step in STEPS if step.section == section]
    assert len(steps) >= 6
    for step in steps:
        if step.kind == "directive":
            assert step.text == "start the members"
            before_start()
            target.start()
            continue
        member = target.members[MACHINES.index(step.machine or "m1")]
        own = {"NAME": member.name, "DATA": member.flag("data-dir"), "PEER": member.flag("listen-peer-urls")}
        run_step(step, work, variables | own)


@pytest.fixture
def programs(etcd, cli, tmp_path):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/cairn").symlink_to(pathlib.Path(cli).resolve())
    (tmp_path / "bin/etcdutl").symlink_to(etcd.etcdutl)


@pytest.mark.usefixtures("programs")
def test_the_way_back_notices_an_instance_that_expired_after_the_snapshot(etcd, server, new_cluster, tmp_path):
    cairn = new_cluster(server).start()
    cairn.enable_auth()
    instance = {"service": "web", "id": "a", "address": "127.0.0.1"}
    cairn.root.Registry.Register(instances=[instance])

    def expire():
        cairn.root.Registry.Register(instances=[{**instance, "ttl_s": 1, "remove_after_s": 1}])
        wait_until(lambda: not cairn.root.Registry.ListServices().services, PATIENCE_SECONDS, "the expiry")

    back = new_cluster(etcd.server, members=3)
    with pytest.raises(AssertionError, match=r"(?s)revision: the source is at \d+, and the target only.*ended with 3"):
        move("Back to etcd", tmp_path, back, cairn, target=back, before_start=expire)


@pytest.mark.usefixtures("programs")
def test_the_way_in_and_the_way_back(etcd, server, new_cluster, tmp_path):
    old = new_cluster(etcd.server).start()
    compacted = write_history(old.root)
    old.enable_auth()

    cairn = new_cluster(server, members=3)
    move("From etcd", tmp_path, old, cairn, target=cairn)
    assert history_of(cairn.callers[2], compacted) == history_of(old.root, compacted)
    old.members[0].kill()
    cairn.root.KV.Put(key=b"written in cairn", value=b"v")

    back = new_cluster(etcd.server, members=3)
    move("Back to etcd", tmp_path, back, cairn, target=back)
    assert present_of(back.callers[2]) == present_of(cairn.root)
    assert history_of(back.callers[2], compacted) == history_of(cairn.root, compacted)


def consul_entries():
    entries = [{"key": key, "flags": flags, "value": key.encode()} for flags, key in enumerate(CONSUL_KEYS)]
    entries += [
        {"key": "empty", "flags": 2**64 - 1, "value": b""},
        {"key": "full", "flags": 0, "value": bytes(512 << 10)},
    ]
    return sorted(entries, key=lambda entry: entry["key"].encode())


def put_as_consul_kv_import(endpoint, entries):
    for entry in entries:
        target = f"/v1/kv/{urllib.parse.quote(entry['key'])}" + (f"?flags={entry['flags']}" if entry["flags"] else "")
        assert ask_http(endpoint, "PUT", target, entry["value"])[::2] in ((200, "true"), (200, "true\n"))


def list_as_consul_kv_export(endpoint):
    pairs = json.loads(ask_http(endpoint, "GET", "/v1/kv/?recurse=")[2])
    return [
        {"key": pair["Key"], "flags": pair["Flags"], "value": base64.b64decode(pair["Value"] or "")} for pair in pairs
    ]


def test_the_requests_of_consuls_import_and_export_keep_keys_and_flags(server, new_cluster):
    endpoint = new_cluster(server).start().endpoints[0]
    put_as_consul_kv_import(endpoint, consul_entries())
    assert list_as_consul_kv_export(endpoint) == consul_entries()


@pytest.mark.skipif(shutil.which("consul") is None, reason="needs the program consul in PATH, which Debian lacks")
def test_the_way_from_consul(server, new_cluster, tmp_path):
    port = free_port()
    ports = {"http": port, "server": free_port(), "serf-lan": free_port(), "serf-wan": -1, "dns": -1, "grpc": -1}
    command = ["consul", "agent", "-dev", "-bind=127.0.0.1", "-hcl=disable_update_check=true"]
    consul = Member("consul", command + [f"-{name}-port={at}" for name, at in ports.items()], port, tmp_path / "log")
    # Consul itself redirects a path with two slashes or dots.
    entries = [entry for entry in consul_entries() if entry["key"] not in ("a//b", "a/../c")]
    cairn = new_cluster(server).start()
    consul.start()
    try:
        wait_until(lambda: ask_http(consul.endpoint, "GET", "/v1/kv/none")[0] == 404, PATIENCE_SECONDS, "Consul")
        put_as_consul_kv_import(consul.endpoint, entries)
        for step in [step for step in STEPS if step.section == "From Consul"]:
            run_step(step, tmp_path, {"CONSUL": consul.endpoint, "CAIRN": cairn.endpoints[0]})
    finally:
        consul.kill()
    assert list_as_consul_kv_export(cairn.endpoints[0]) == entries
