"""Consul's API beside three of Consul's servers."""

import base64
import concurrent.futures
import contextlib
import functools
import json
import pathlib
import re
from collections.abc import Iterator
from typing import Any

from harness import wait_until
from harness.consul import CONSUL_VERSION, ConsulApi, conda_program, real_consul

from .suite import Suite, data_folder
from .timing import Case, Request, Servers, alone, read

PER_NODE = 5
ROUTES = [
    "health/service/web?passing",
    "health/service/web?tag=rare",
    "health/service/web?filter=Service.Meta.rack==r7",
    "health/checks/web",
    "health/state/critical",
    "health/state/any",
    "health/node/n1",
    "catalog/services",
    "catalog/service/web",
    "catalog/nodes",
    "catalog/node/n1",
    "kv/app/0",
    "kv/large",
    "kv/app/?recurse",
    "kv/app/?keys",
]
SHARED_FIELDS = {
    "Node",
    "Service",
    "ServiceID",
    "ID",
    "Checks",
    "CheckID",
    "Status",
    "Services",
    "Key",
    "Value",
    "Port",
}


@contextlib.contextmanager
def consul_servers() -> Iterator[Servers]:
    with contextlib.ExitStack() as stack:
        apis: list[Any] = []
        for number in range(3):
            own = pathlib.Path(stack.enter_context(data_folder()))
            first = f"127.0.0.1:{apis[0].settings['ports']['serf_lan']}" if apis else None
            joins = {"bootstrap": False, "node_name": f"server{number}", "retry_join": [first]} if first else {}
            apis.append(stack.enter_context(real_consul(conda_program("consul", CONSUL_VERSION), own, **joins)))
        wait_until(lambda: len(apis[0].get("status/peers")) == len(apis), 90, "three voters")
        yield Servers({"client": apis[0].endpoint}, [api.server.pid for api in apis])


def registration(service: str, number: int, version: str = "1") -> dict[str, Any]:
    node, name = number // PER_NODE, f"{service}-{number}"
    fields = {"Service": service, "ID": name, "Port": 8000 + number % PER_NODE}
    fields |= {"Tags": ["http", "rare" if number % 100 == 0 else "usual"], "Meta": {"rack": f"r{number}", "v": version}}
    check = {"CheckID": name, "Name": "up", "ServiceID": name, "Status": "critical" if number == 3 else "passing"}
    return {"Node": f"n{node}", "Address": f"10.0.{node // 250}.{node % 250 + 1}", "Service": fields, "Check": check}


def fill(api: ConsulApi, is_large: bool) -> None:
    # The instances of the service `web`, the further services with ten instances each, and the keys.
    instances, services, keys = (5000, 100, 50_000) if is_large else (10, 5, 10)
    bodies = [registration("web", number) for number in range(instances)]
    bodies += [registration(f"s{service}", number) for service in range(services) for number in range(10)]
    value = base64.b64encode(b"a usual value of some forty or fifty bytes").decode()
    operations = [{"KV": {"Verb": "set", "Key": f"app/{number}", "Value": value}} for number in range(keys)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(functools.partial(api.put, "catalog/register"), bodies))
        list(pool.map(functools.partial(api.put, "txn"), (operations[at : at + 64] for at in range(0, keys, 64))))
    api.put("kv/large", "x" * (100_000 if is_large else 1000))


def essence(value: Any, is_map: bool = False) -> Any:
    """Leaves out the order, the indexes, and what only one of the two has: its own nodes and their checks."""
    if isinstance(value, list):
        texts = (json.dumps(essence(each), sort_keys=True) for each in value)
        return sorted(text for text in texts if not re.search(r'serfHealth|"Node": "(127|server)', text.split("[")[0]))
    if not isinstance(value, dict):
        return value
    kept = {name: each for name, each in value.items() if (name != "consul" if is_map else name in SHARED_FIELDS)}
    if "Node" in kept:
        kept.pop("ID", None)
    return {name: essence(each, name == "Services") for name, each in kept.items()}


def essence_of_route(route: str, text: str) -> Any:
    return essence(json.loads(text), route == "catalog/services")


def prepare(servers: Servers, is_large: bool) -> list[Case]:
    fill(ConsulApi(servers.ports["client"]), is_large)
    register = Request("/v1/catalog/register", "PUT", json.dumps(registration("web", 7, "COUNT")))
    put = Request("/v1/kv/app/1", "PUT", "COUNT")
    cases = []
    for route in ROUTES:
        write = put if route.startswith("kv/") else register
        cases += read(route, Request(f"/v1/{route}"), write, functools.partial(essence_of_route, route))
    cases.append(alone("kv/app/0, on one connection", Request("/v1/kv/app/0"), 1))
    various = json.dumps(registration("otherTURN", 50, "COUNT"))
    return [*cases, alone("PUT catalog/register", Request(register.path, "PUT", various)), alone("PUT kv/app/1", put)]


SUITE = Suite(prepare, f"Consul {CONSUL_VERSION}", consul_servers)
