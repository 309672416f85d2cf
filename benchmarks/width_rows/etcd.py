"""etcd's APIs beside three members of etcd: v2 beside Debian's etcd 3.4, and the others beside the reference."""

import base64
import concurrent.futures
import contextlib
import functools
import json
import statistics
from collections.abc import Iterator
from typing import Any

from comparison.cluster import PROGRAMS, etcd_version
from harness import Cluster
from harness.api import Api

from .suite import Suite, data_folder
from .timing import Case, Request, Servers, alone, grpc, load, post, read

VALUE = "a-usual-value-of-some-forty-or-fifty-bytes"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


@contextlib.contextmanager
def etcd_members(program: str, *flags: str) -> Iterator[Servers]:
    with (
        data_folder() as data,
        Cluster(program, members=3, flags=["--election-timeout=5000", *flags], start=False) as cluster,
    ):
        for member in cluster.members:
            member.set_flags(data_dir=f"{data}/{member.name}")
        cluster.start()
        leader = cluster.members[cluster.leader()]
        members = sorted(cluster.members, key=lambda member: member is not leader)
        yield Servers({"client": leader.endpoint}, [one.pid for one in members], [one.endpoint for one in members])


def reference_members() -> contextlib.AbstractContextManager[Servers]:
    etcd_version()  # It builds the program.
    return etcd_members(PROGRAMS["etcd"])


def send_all(servers: Servers, requests: list[Request]) -> None:
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(functools.partial(Request.send, servers=servers), requests))


def values_in(text: str) -> list[tuple[str, str]]:
    pairs = []

    def note(node: dict[str, Any]) -> None:
        if "value" in node:
            pairs.append((node["key"], node["value"]))

    json.loads(text, object_hook=note)
    return sorted(pairs)


def prepare_v2(servers: Servers, is_large: bool) -> list[Case]:
    def put(key: str, value: str) -> Request:
        return Request(f"/v2/keys/{key}", "PUT", f"value={value}", headers=FORM)

    send_all(servers, [put(f"app/{number}", VALUE) for number in range(9000 if is_large else 10)])
    put("one", "x" * (100_000 if is_large else 100)).send(servers)
    write = put("app/1", "COUNT")
    cases = read("v2 get", Request("/v2/keys/one"), write, values_in)
    cases += read("v2 list", Request("/v2/keys/app?recursive=true"), write, values_in)
    return [*cases, alone("v2 put", put("other", "x" * (100_000 if is_large else 100)))]


def prepare_v3(servers: Servers, is_large: bool) -> list[Case]:
    def encoded(**fields: str) -> dict[str, str]:
        return {name: base64.b64encode(text.encode()).decode() for name, text in fields.items()}

    puts = [{"requestPut": encoded(key=f"app/{number}", value=VALUE)} for number in range(10_000 if is_large else 10)]
    send_all(servers, [post("/v3/kv/txn", {"success": puts[at : at + 64]}) for at in range(0, len(puts), 64)])
    value = "x" * (100_000 if is_large else 100)
    put = post("/v3/kv/put", encoded(key="one", value=value))
    put.send(servers)
    write, api = post("/v3/kv/put", encoded(key="app/1", value=VALUE)), Api()
    calls = {
        "get": ("Range", api.RangeRequest(key=b"one")),
        "list": ("Range", api.RangeRequest(key=b"app/", range_end=b"app0")),
        "put": ("Put", api.PutRequest(key=b"one", value=value.encode())),
    }
    return [
        *read("gateway get", post("/v3/kv/range", encoded(key="one")), write, values_in),
        *read("gateway list", post("/v3/kv/range", encoded(key="app/", range_end="app0")), write, values_in),
        alone("gateway put", put),
        *(
            grpc(f"gRPC {name}", f"/etcdserverpb.KV/{rpc}", one.SerializeToString())
            for name, (rpc, one) in calls.items()
        ),
    ]


def snapshot_us(servers: Servers) -> float:
    return 1e6 * statistics.median(
        load(servers, "snapshot", endpoints=servers.endpoints[1])["took_s"] for _ in range(3)
    )


def watch_us(servers: Servers) -> float:
    """The watcher's one connection goes to the first endpoint, which is a follower's."""
    endpoints = ",".join(reversed(servers.endpoints))
    options = {"connections": 1, "streams": 1, "watchers": 1, "rate": 1500, "seconds": 3 * servers.seconds}
    return load(servers, "watch", endpoints=endpoints, **options)["p50_us"]


def prepare_waits(servers: Servers, is_large: bool) -> list[Case]:
    keys = 1_000_000 if is_large else 100_000
    load(servers, "fill", connections=6, outstanding=12, keys=keys, key_bytes=64, value_bytes=256)
    cases = [Case("snapshot, wall time", snapshot_us, goal=0.8)]
    return cases if is_large else [*cases, Case("put to watcher, p50", watch_us, goal=1)]


V2 = Suite(prepare_v2, "etcd 3.4", functools.partial(etcd_members, "etcd", "--enable-v2"))
V3 = Suite(prepare_v3, "etcd", reference_members)
WAITS = Suite(prepare_waits, "etcd", reference_members)
