"""cairn's own routes, which have no peer. They stand beside an earlier build, a smaller size, or a put."""

import json
from collections.abc import Iterable, Iterator
from typing import Any

from .suite import Row, Start, Suite
from .timing import Case, Request, Servers, alone, load, post, read, wrk

APP = "shop/default/app"
SCHEMA = json.dumps({"type": "object", "additionalProperties": {"type": "string", "maxLength": 100}})
# Headers and revisions differ between two clusters, and a later build has further fields.
COMPARED_FIELDS = {"instances", "id", "address", "metadata", "items", "key", "value", "propertySources", "source"}


def instance(service: str, number: int, version: str = "1") -> dict[str, Any]:
    address = f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}"
    fields: dict[str, Any] = {
        "ports": [{"number": 8080}],
        "tags": ["http", "v1"],
        "metadata": {"rack": f"r{number}", "v": version},
    }
    return {"service": service, "id": f"{service}-{number}", "address": address, **fields}


def register(servers: Servers, instances: list[dict[str, Any]]) -> None:
    for at in range(0, len(instances), 500):
        post("/v1/registry/register", {"instances": instances[at : at + 500]}).send(servers)


def publication(name: str, numbers: Iterable[int], value: str = "1", **edit: Any) -> Request:
    items = [
        {"key": f"pool{one // 50}.setting{one}", "value": f"postgres://db-{one}.internal/{value}"} for one in numbers
    ]
    return post("/v1/config/publish", {"namespace": name, "edit": {"set": items, **edit}})


def essence(text: str) -> Any:
    def shared(fields: dict[str, Any]) -> dict[str, Any]:
        return {name: value for name, value in fields.items() if name in COMPARED_FIELDS or name.startswith("pool")}

    return json.loads(text, object_hook=shared) if text.startswith("{") else text


def prepare_json(servers: Servers, is_large: bool) -> list[Case]:
    size, goal = (5000, 0.1) if is_large else (10, 1)
    register(servers, [instance("web", number) for number in range(size)])
    publication(APP, range(size)).send(servers)
    change, publish = (
        post("/v1/registry/register", {"instances": [instance("web", 7, "COUNT")]}),
        publication(APP, [7], "COUNT"),
    )
    cases = read("registry/discover", Request("/v1/registry/discover?service=web"), change, essence, goal)
    cases += read("config/get", Request(f"/v1/config/get?namespace={APP}"), publish, essence, goal)
    for path in ("app/default", "app-default.yml", "app-default.properties"):
        spring = Request(f"/shop/{path}", port="spring-config")
        cases.append(read(f"Spring's {path}", spring, publish, essence, goal)[0])
    # wrk has one port, so Python sends these writes.
    return [*cases, Case("Spring's app/default, after a write", spring_after_write, goal=goal)]


def spring_after_write(servers: Servers) -> float:
    rounds, before = 40, servers.cpu_us()
    for number in range(rounds):
        publication(APP, [7], f"round-{number}").send(servers)
        Request("/shop/app/default", port="spring-config").send(servers)
    return (servers.cpu_us() - before) / rounds


def prepare_publishing(servers: Servers, is_large: bool) -> list[Case]:
    size = 5000 if is_large else 10
    plain, checked, compared = (f"shop/{size}/{name}" for name in ("plain", "checked", "compared"))
    for name in (plain, checked, compared):
        publication(name, range(size), schema=SCHEMA if name == checked else "").send(servers)
    publication(compared, [7], "2").send(servers)
    register(servers, [instance("web", number) for number in range(size)])
    change = post("/v1/registry/register", {"instances": [instance("web", 7, "COUNT")]})
    pick = Request("/v1/registry/pick?service=web")
    return [
        alone("publish one value", publication(plain, [7], "COUNT"), 1, goal=2),
        alone("publish one value, with a schema", publication(checked, [7], "COUNT"), 1, goal=2),
        alone("the difference of one value", Request(f"/v1/config/diff?namespace={compared}&from=1&to=2"), 1, goal=2),
        Case("pick an instance, after a write", lambda one: wrk(one, [change, pick], 1), goal=2),
    ]


def hash_us(servers: Servers) -> float:
    before = servers.cpu_us()
    post("/v3/maintenance/hashkv", {}).send(servers)
    return servers.cpu_us() - before


def prepare_lists(servers: Servers, is_large: bool) -> list[Case]:
    size = 5000 if is_large else 500
    register(servers, [instance(f"s{number // 100}", number) for number in range(10 * size)])
    if not is_large:
        publication("base/all/common", [0]).send(servers)
        post("/v1/config/protect", {"protection": {"scope": "shop", "minBakeS": 60}}).send(servers)
    parents = {"parents": [{"namespace": "base/all/common"}]}
    for number in range(500 if is_large else 0, size):
        publication(f"shop/prod/app{number}", [0], parents=parents).send(servers)
    load(servers, "fill", connections=6, outstanding=12, keys=100 * size, key_bytes=64, value_bytes=256)
    page = {"allNamespaces": True, "limit": 50}
    configs = {"limit": 50, "countClients": True}
    return [
        alone("console: 50 instances", post("/v1/registry/instances", page), 1, goal=2),
        alone("console: 50 services", post("/v1/registry/services", page | {"worstFirst": True}), 1, goal=2),
        alone(
            "console: 50 configurations",
            post("/v1/config/list", configs | {"order": "CONFIG_ORDER_WORST_FIRST"}),
            1,
            goal=2,
        ),
        alone(
            "console: the newest configurations",
            post("/v1/config/list", configs | {"order": "CONFIG_ORDER_NEWEST_FIRST"}),
            1,
            goal=2,
        ),
        alone(
            "console: a search for an instance",
            post("/v1/registry/instances", page | {"search": ["s3-377"]}),
            1,
            goal=12,
        ),
        Case("doctor --hash", hash_us, goal=12),
        alone("a namespace under a protection", publication("shop/new/appCOUNT", [0], parents=parents), 1, goal=2),
    ]


def beside_a_put(start: Start, seconds: int, text: str) -> Iterator[Row]:
    workloads = {"publish into 1,000 namespaces": ("config-edit", 1000), "register": ("registry-register", 10_000)}
    with start() as servers:
        servers.seconds = 2 * seconds
        put = load(servers, "put")["server_cpu_us"]
        for name, (workload, keys) in workloads.items():
            if text in name:
                own = load(servers, workload, keys=keys)["server_cpu_us"]
                yield Row(f"{name}, 64 at once", own, put, "a put by gRPC", 4)


PUBLISHING = Suite(prepare_publishing, "10 in place of 5,000")
LISTS = Suite(prepare_lists, "a tenth of the size")
