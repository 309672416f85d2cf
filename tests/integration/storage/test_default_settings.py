"""A member with default settings gives up history, and stops growth before its memory ends."""

import os
import pathlib
import re

import grpc
from harness import wait_until
from harness.auth import OK, PATIENCE_SECONDS, AuthCluster, ask_http, metric_total, outcome
from harness.logins import Cairn

QUOTA = 16 << 20
COMPACTED = ("OUT_OF_RANGE", "etcdserver: mvcc: required revision has been compacted")


def put_keys(caller, count):
    for first in range(0, count, 10_000):
        caller.KV.Txn(success=[{"request_put": {"key": b"shop/%d" % n}} for n in range(first, first + 10_000)])


def test_history_gives_way_and_a_clients_own_compactions_go_on(server):
    with AuthCluster(server, flags=[f"--quota-backend-bytes={QUOTA}"]) as cluster:
        kv = cluster.root.KV
        first = kv.Put(key=b"state").header.revision
        for _ in range(3 * QUOTA // 200_000):
            last = kv.Put(key=b"state", value=os.urandom(200_000)).header.revision
        cluster.members[0].await_log(r"compacted early.*revisions_given_up=\d+ short_of=quota")
        # Kubernetes logs this error, and compacts a later revision in its next round.
        assert outcome(kv.Compact, revision=first) == COMPACTED
        assert outcome(kv.Compact, revision=kv.Put(key=b"state").header.revision) == OK
        assert outcome(kv.Range, key=b"state", revision=last) == COMPACTED


def test_usage_names_what_has_filled_the_store(server, cli):
    with AuthCluster(server, flags=[f"--quota-backend-bytes={QUOTA}", "--auto-compaction-retention=0"]) as cluster:
        root, cairn = cluster.root, Cairn(cli, "--endpoints", cluster.endpoints[0])
        root.Registry.Register(instances=[{"service": "web", "id": one, "address": "10.0.0.1"} for one in "ab"])
        root.Config.Publish(namespace="shop/prod/web", edit={"set": [{"key": "a", "value": "v" * 30_000}]})
        session = ask_http(cluster.endpoints[0], "PUT", "/v1/session/create")[2].split('"')[3]
        for number in range(10):
            root.KV.Put(key=b"bank/%d" % number, value=bytes(10_000))
        puts = 0
        while outcome(root.KV.Put, key=b"shop/\xff", value=os.urandom(500_000)) == OK:
            puts += 1
        wait_until(lambda: root.Maintenance.Alarm().alarms, PATIENCE_SECONDS, "the alarm")

        usage = cairn.json("usage", "--limit=100")
        assert [part["table"] for part in usage["tables"]][:2] == ["keys", "releases"]
        assert usage["prefixes"][0] == {
            "table": "keys", "prefix": {"base64": "c2hvcC//"}, "records": 1, "live_bytes": 500_006,
            "old_versions": puts - 1, "history_bytes": (puts - 1) * 500_006,
        }  # fmt: skip
        records = {(part["table"], part["prefix"]): part["records"] for part in usage["prefixes"][1:]}
        assert (records["keys", "bank/"], records["instances", "default/web/"]) == (10, 2)
        assert ("releases", "shop/prod/web") in records
        assert session not in cairn("usage", "--limit=100")
        assert [part["records"] for part in cairn.json("usage", "bank/")["tables"]] == [10]


def test_a_leak_of_instances_is_stopped_below_the_memory_limit(server, cli):
    limit = 160 << 20
    with AuthCluster(server, flags=[f"--memory-limit-bytes={limit}"]) as cluster:
        member, registry = cluster.members[0], cluster.root.Registry

        def names(batch):
            return [{"service": f"web-{batch}", "id": str(number)} for number in range(1000)]

        def is_taken(batch):
            instances = [{**name, "address": "10.0.0.1"} for name in names(batch)]
            try:
                return not any(result.code for result in registry.Register(instances=instances).results)
            except grpc.RpcError as error:
                # The call fails as a whole if the member has raised the alarm before it.
                assert "database space exceeded" in error.details()
                return False

        batches = next(batch for batch in range(300) if not is_taken(batch))
        status = pathlib.Path(f"/proc/{member.pid}/status").read_text()
        assert 0.7 * limit < int(re.search(r"RssAnon:\s+(\d+)", status)[1]) * 1024 < limit
        member.await_log("nears its memory limit")
        assert metric_total(member, "cairn_memory_limit_bytes") == limit
        assert "memory: " in Cairn(cli, "--endpoints", member.endpoint)("doctor", code=None)
        for batch in range(batches // 2):
            registry.Deregister(instances=names(batch))
        wait_until(lambda: is_taken(0), PATIENCE_SECONDS, "room for instances")


def test_a_write_that_would_read_for_seconds_is_refused_without_an_effect(server):
    with AuthCluster(server, flags=["--max-txn-ops=10000"]) as cluster:
        kv = cluster.root.KV
        put_keys(cluster.root, 50_000)
        prefix = {"key": b"shop/", "range_end": b"shop0"}
        oldest = {"request_range": {**prefix, "limit": 1, "sort_order": "ASCEND", "sort_target": "CREATE"}}
        put = {"request_put": {"key": b"written"}}
        code, text = outcome(kv.Txn, success=[put, *[oldest] * 128])
        assert (code, kv.Range(key=b"written").count) == ("INVALID_ARGUMENT", 0) and "a write may read" in text
        assert len(kv.Txn(success=[oldest] * 128).responses) == 128
        assert len(kv.Txn(success=[put, *[oldest] * 64]).responses) == 65
        assert kv.Txn(success=[put, oldest]).responses[1].response_range.kvs[0].key == b"shop/0"
