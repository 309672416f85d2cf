"""KV.RangeStream with large ranges and slow clients. test_etcd_habits.py compares its answers with etcd's."""

import base64
import contextlib
import json

import grpc
import pytest
from harness import wait_until
from harness.api import CHANNEL_OPTIONS
from harness.auth import DENIED, PATIENCE_SECONDS, READ, ask_http, change, metric_total, outcome, secured

COUNT, VALUE_BYTES, CHUNK_BYTES = 400, 100_000, 512 << 10
LARGE = {"key": b"large/", "range_end": b"large0"}
KEYS = [b"large/%03d" % number for number in range(COUNT)]


@pytest.fixture(scope="module")
def filled(server):
    with secured(server) as cluster:
        for key in KEYS:
            cluster.root.KV.Put(key=key, value=bytes(VALUE_BYTES))
        yield cluster


@contextlib.contextmanager
def begun_stream(caller):
    """Yields the first chunk and the stream. A fixed window keeps the client from reading far ahead."""
    method = caller.KV.RangeStream
    with grpc.insecure_channel(caller.endpoint, options=[*CHANNEL_OPTIONS, ("grpc.http2.bdp_probe", 0)]) as channel:
        call = channel.unary_stream(method.path, method.request_type.SerializeToString, method.response_type.FromString)
        chunks = call(method.request_type(**LARGE), **caller.call_options())
        yield next(chunks), chunks


def keys_of(chunks):
    return [pair.key for chunk in chunks for pair in chunk.range_response.kvs]


def test_a_slow_client_costs_one_chunk_and_sees_one_revision(filled):
    member, root = filled.members[0], filled.root
    revision, reads = root.KV.Range(key=b"a").header.revision, metric_total(member, "etcd_mvcc_range_total")
    with begun_stream(root) as (first, rest):
        wait_until(lambda: metric_total(member, "cairn_grpc_queued_bytes") > 0, PATIENCE_SECONDS, "a full window")
        for _ in range(100):
            root.KV.Put(key=b"large/new")
            root.KV.Put(key=KEYS[-1], value=b"x" * VALUE_BYTES)
        root.KV.DeleteRange(key=b"large/new")
        assert metric_total(member, "cairn_grpc_queued_bytes") < 2 * CHUNK_BYTES
        assert metric_total(member, "etcd_mvcc_range_total") - reads < COUNT * VALUE_BYTES / CHUNK_BYTES / 2
        chunks = [first, *rest]
    assert keys_of(chunks) == KEYS
    assert max(chunk.ByteSize() for chunk in chunks) <= CHUNK_BYTES
    last = chunks[-1].range_response
    assert (last.header.revision, last.count, last.kvs[-1].value) == (revision, COUNT, bytes(VALUE_BYTES))


def test_a_compaction_ends_the_stream_with_an_error(filled):
    with begun_stream(filled.root) as (_, rest):
        filled.root.KV.Compact(revision=filled.root.KV.Put(key=b"a").header.revision)
        assert outcome(list, rest) == ("OUT_OF_RANGE", "etcdserver: mvcc: required revision has been compacted")


def test_the_stream_needs_the_right_on_the_whole_range_until_its_end(filled):
    ann = filled.user("ann", (READ, LARGE["key"], LARGE["range_end"]))
    assert outcome(ann.KV.RangeStream, key=b"large/", range_end=b"m") == DENIED
    with begun_stream(ann) as (first, rest):
        change(filled.root.Auth.RoleRevokePermission, role="ann", **LARGE)
        received = [first]
        with pytest.raises(grpc.RpcError):
            received.extend(rest)
    assert 0 < len(keys_of(received)) < COUNT


def test_a_client_that_leaves_frees_the_stream(filled):
    with begun_stream(filled.root) as (_, rest):
        rest.cancel()
        wait_until(lambda: metric_total(filled.members[0], "cairn_grpc_calls") == 0, PATIENCE_SECONDS, "the end")


def test_small_keys_and_pairs_above_the_size_of_a_chunk_all_arrive(filled):
    keys = [b"mixed/%05d" % number for number in range(12_000)]
    for start in range(0, len(keys), 120):
        filled.root.KV.Txn(success=[{"request_put": {"key": key}} for key in keys[start : start + 120]])
    for key in (keys[0], keys[10_000], keys[-1]):
        filled.root.KV.Put(key=key, value=bytes(2 * CHUNK_BYTES))
    for keys_only in (False, True):
        chunks = list(filled.root.KV.RangeStream.stream(key=b"mixed/", range_end=b"mixed0", keys_only=keys_only))
        assert keys_of(chunks) == keys and len(chunks) > 1
        assert all(chunk.ByteSize() <= CHUNK_BYTES or len(chunk.range_response.kvs) == 1 for chunk in chunks)


def test_the_gateway_sends_one_line_for_each_chunk(filled):
    def ask(**fields):
        request = {name: base64.b64encode(key).decode() for name, key in LARGE.items()} | fields
        login = {"Authorization": filled.root.token}
        status, _, text = ask_http(filled.endpoints[0], "POST", "/v3/kv/rangestream", request, login)
        return status, [json.loads(line) for line in text.splitlines()]

    status, lines = ask(limit=30)
    chunks = [line["result"]["range_response"] for line in lines]
    assert [base64.b64decode(pair["key"]) for chunk in chunks for pair in chunk["kvs"]] == KEYS[:30]
    assert (status, len(chunks), chunks[-1]["more"], chunks[-1]["count"]) == (200, 6, True, str(COUNT))
    status, (line,) = ask(sort_target="MOD")
    assert (status, line["error"]["message"]) == (501, "RangeStream does not support custom sort orders")
