"""Streamed ranges, watches, hashes, tokens and metrics behave as the users of etcd 3.7 expect."""

import json
import queue
import subprocess

import grpc
import pytest
from harness import Cluster, despite_elections, find_build_directory, prometheus, wait_until
from harness.auth import BAD_TOKEN, PATIENCE_SECONDS, AuthCluster, Caller, ask_http, metric_total, outcome, secured


@pytest.fixture
def on_both(server):
    """Runs a function of a caller against new members of etcd 3.7 and of cairn, and returns the equal results."""
    etcd = find_build_directory() / "reference" / "etcd"
    if not etcd.exists() or "Version: 3.7." not in subprocess.check_output([etcd, "--version"], text=True):
        pytest.skip(f"{etcd} is not etcd 3.7: run tests/reference/build.py {etcd.parent}")

    def run(converse):
        results = []
        for program in (etcd, server):
            with Cluster(program, 1, ["--metrics=extensive"]) as cluster, Caller(cluster.endpoints[0]) as caller:
                results.append(converse(caller))
        assert results[1] == results[0]
        return results[1]

    return run


def scrape(endpoint):
    """Returns the samples of the metrics that the tests compare. The strict parser refuses etcd's summaries."""
    lines = ask_http(endpoint, "GET", "/metrics")[2].splitlines()
    return {line.rpartition(" ")[0]: float(line.rpartition(" ")[2]) for line in lines if not line.startswith("#")}


ALL = {"key": b"k", "range_end": b"l"}
STREAMED = [
    ALL,
    {**ALL, "limit": 3},
    {**ALL, "limit": 20},
    {**ALL, "limit": 39},
    {**ALL, "limit": 40},
    {**ALL, "limit": -1, "serializable": True},
    {**ALL, "keys_only": True, "sort_order": "ASCEND"},
    {**ALL, "count_only": True, "limit": 1},
    {**ALL, "revision": 30},
    {**ALL, "revision": 30, "limit": 25},
    {"key": b"k07"},
    {"key": b"missing"},
    {"key": b"k30", "range_end": b"\0"},
    {"key": b"l", "range_end": b"k"},
    {},
    {**ALL, "revision": 2},
    {**ALL, "revision": 99},
    {**ALL, "sort_order": "DESCEND"},
    {**ALL, "sort_order": "ASCEND", "sort_target": "MOD"},
    {**ALL, "min_mod_revision": 3},
]


def test_a_streamed_range_equals_that_of_etcd(on_both):
    def merged(caller, request):
        try:
            *first, last = (chunk.range_response for chunk in caller.KV.RangeStream.stream(**request))
        except grpc.RpcError as error:
            return error.code().name, error.details()
        assert not any(chunk.HasField("header") or chunk.more or chunk.count for chunk in first)
        assert last.header.cluster_id and last.header.member_id and last.header.raft_term
        pairs = [pair for chunk in (*first, last) for pair in chunk.kvs]
        assert pairs == list(caller.KV.Range(**request).kvs)
        return last.header.revision, last.more, last.count, [(pair.key, pair.mod_revision) for pair in pairs]

    def converse(caller):
        for number in range(40):
            caller.KV.Put(key=b"k%02d" % number, value=bytes([number]) * 50_000)
        caller.KV.DeleteRange(key=b"k05")
        caller.KV.Compact(revision=10)
        return [merged(caller, request) for request in STREAMED]

    assert on_both(converse)[0][:3] == (42, False, 39)


def test_negative_starts_and_repeated_cancellations_get_the_answers_of_etcd(on_both):
    def create(**fields):
        return {"create_request": {"key": b"a", **fields}}

    def cancel(watch_id):
        return {"cancel_request": {"watch_id": watch_id}}

    # Each step has the number of its answers. An unexpected answer would take the place of a later one.
    steps = [(create(start_revision=-1), 1), (create(watch_id=5), 1), (cancel(5), 1), (cancel(5), 0)]
    steps += [(create(start_revision=2, watch_id=7), 2), (cancel(7), 1), (cancel(7), 0), (create(watch_id=7), 1)]

    def converse(caller):
        for _ in range(4):
            caller.KV.Put(key=b"a")
        caller.KV.Compact(revision=4)
        watch, requests, seen = caller.Watch.Watch, queue.Queue(), []
        call = caller.channel.stream_stream(watch.path, response_deserializer=watch.response_type.FromString)
        answers = call(iter(requests.get, None), **caller.call_options())
        for request, count in steps:
            requests.put(watch.request_type(**request).SerializeToString())
            seen += [next(answers) for _ in range(count)]
        requests.put(None)
        answers.cancel()
        return [
            (a.header.revision, a.watch_id, a.created, a.canceled, a.compact_revision, a.cancel_reason) for a in seen
        ]

    assert on_both(converse)[0][1:4] == (-1, True, True)


COUNTERS = [f"etcd_mvcc_{name}_total" for name in ("range", "put", "delete", "txn")]
COUNTERS += ["etcd_debugging_mvcc_total_put_size_in_bytes", "etcd_debugging_lease_renewed_total"]
GET, PUT = {"request_range": {"key": b"a"}}, {"request_put": {"key": b"b", "value": b"22"}}
HOLDS, FAILS = {"key": b"none", "target": "VERSION", "version": 0}, {"key": b"none", "target": "VERSION", "version": 9}
COUNTED = [
    ("KV", "Put", {"key": b"a", "value": b"1"}),
    ("KV", "Put", {"key": b"a", "value": b"1", "prev_kv": True}),
    ("KV", "Put", {"key": b"a", "ignore_value": True}),
    ("KV", "Put", {"key": b"a", "lease": 99}),
    ("KV", "Range", {"key": b"a", "range_end": b"z"}),
    ("KV", "Range", {"key": b"a", "revision": 99}),
    ("KV", "Txn", {"success": [GET]}),
    ("KV", "Txn", {"compare": [HOLDS], "success": [GET]}),
    ("KV", "Txn", {"compare": [FAILS, HOLDS], "success": [GET]}),
    ("KV", "Txn", {"compare": [HOLDS], "success": [PUT]}),
    ("KV", "Txn", {"compare": [HOLDS, HOLDS], "success": [PUT, GET]}),
    ("KV", "Txn", {"compare": [FAILS], "success": [PUT], "failure": [GET]}),
    ("KV", "Txn", {"success": [{"request_txn": {"success": [{"request_put": {"key": b"c", "prev_kv": True}}]}}]}),
    ("KV", "DeleteRange", {"key": b"none"}),
    ("KV", "DeleteRange", {"key": b"a", "range_end": b"z", "prev_kv": True}),
    ("Lease", "LeaseGrant", {"ID": 7, "TTL": 600}),
    ("KV", "Put", {"key": b"a", "lease": 7}),
    ("KV", "Put", {"key": b"b", "lease": 7}),
    ("Lease", "LeaseKeepAlive", {"ID": 7}),
    ("Lease", "LeaseRevoke", {"ID": 7}),
]


def test_each_operation_counts_as_in_etcd(on_both):
    def converse(caller):
        growth, before = [], scrape(caller.endpoint)
        for service, method, request in COUNTED:
            outcome(getattr(getattr(caller, service), method), **request)
            after = scrape(caller.endpoint)
            growth.append((method, request, [after[name] - before[name] for name in COUNTERS]))
            before = after
        return growth

    assert on_both(converse)[0][2] == [0, 1, 0, 0, 2, 0]


def test_calls_and_their_latency_count_as_in_etcd_also_over_json(on_both):
    def converse(caller):
        caller.KV.Put(key=b"a")
        assert outcome(caller.KV.Put)[0] == "INVALID_ARGUMENT"
        assert ask_http(caller.endpoint, "POST", "/v3/kv/put", {"key": "YQ=="})[0] == 200
        counts = {}
        for series, value in scrape(caller.endpoint).items():
            name, _, labels = series.partition("{")
            if 'grpc_method="Put"' in labels and value and not name.endswith(("_sum", "_bucket")):
                counts[name, 'grpc_code="OK"' in labels] = value
        return counts

    assert on_both(converse)["grpc_server_handling_seconds_count", False] == 3


def test_latency_has_the_buckets_of_etcd_and_leaves_out_waits_over_http(server):
    with AuthCluster(server) as cluster:
        endpoint = cluster.endpoints[0]
        cluster.root.KV.Put(key=b"a")
        before = prometheus.parse(ask_http(endpoint, "GET", "/metrics")[2])
        puts = {dict(labels)["le"] for labels in before["grpc_server_handling_seconds_bucket"]}
        assert set(map(float, puts)) > {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10}
        assert sum(before["grpc_server_handling_seconds_sum"].values()) > 0
        consul = cluster.members[0].ports["consul"]
        index = ask_http(consul, "GET", "/v1/kv/a")[1]["X-Consul-Index"]
        assert ask_http(consul, "GET", f"/v1/kv/a?index={index}&wait=50ms")[0] == 200
        after = prometheus.parse(ask_http(endpoint, "GET", "/metrics")[2])
        assert after["cairn_http_request_duration_seconds_count"][(("port", "consul"),)] == 1


def test_an_expired_lease_counts(server):
    with AuthCluster(server) as cluster:
        member = cluster.members[0]
        cluster.root.KV.Put(key=b"a", lease=cluster.root.Lease.LeaseGrant(TTL=3).ID)
        wait_until(lambda: metric_total(member, "etcd_mvcc_delete_total") == 1, PATIENCE_SECONDS, "the end", every=0.2)
        assert metric_total(member, "etcd_debugging_server_lease_expired_total") == 1


def test_the_hash_is_equal_on_all_members_and_follows_the_keys(server):
    with AuthCluster(server, members=3) as cluster:
        callers, hashes = [cluster.caller(member) for member in range(3)], []
        for value in (b"1", b"2"):
            revision = despite_elections(lambda value=value: cluster.root.KV.Put(key=b"a", value=value)).header.revision
            for caller in callers:
                despite_elections(lambda caller=caller: caller.KV.Range(key=b"a"))
            answers = [caller.Maintenance.Hash() for caller in callers]
            assert {(answer.header.revision, answer.hash) for answer in answers} == {(revision, answers[0].hash)}
            hashes.append(answers[0].hash)
        assert hashes[0] != hashes[1]
        assert json.loads(ask_http(cluster.endpoints[0], "POST", "/v3/maintenance/hash")[2])["hash"] == hashes[1]


def test_the_setting_for_jwt_starts_a_member_whose_tokens_have_its_ttl(server):
    flags = ["--auth-token=jwt,priv-key=/no/such.pem,sign-method=RS256,ttl=3s", "--auth-token-ttl=3000"]
    with secured(server, flags=flags) as cluster:
        member = cluster.members[0]
        wait_until(lambda: metric_total(member, "cairn_auth_tokens") == 0, PATIENCE_SECONDS, "the end", every=0.2)
        assert outcome(cluster.root.KV.Put, key=b"a") == BAD_TOKEN
        assert cluster.root.log_in("root").KV.Put(key=b"a").header.revision == 2
        (line,) = (line for line in member.log_path.read_text().splitlines() if "JWT" in line)
        assert "end after 3s without use" in line and "such.pem" not in line
