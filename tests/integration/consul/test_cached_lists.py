"""Consul's lists consist of cached parts. After any change, they equal lists that are written anew."""

import itertools
import random

import pytest
from harness.auth import AuthCluster
from harness.consul import ConsulApi

# Each with a field for a filter. A filter that nobody has used has no cached parts.
LISTS = {
    "health/service/web?": "Service.ID",
    "health/service/WEB?passing&": "Service.ID",
    "health/service/web?tag=blue&": "Service.ID",
    "health/service/web?node-meta=rack:1&": "Service.ID",
    "health/checks/web?": "CheckID",
    "health/state/any?": "CheckID",
    "health/state/passing?": "CheckID",
    "health/state/critical?": "CheckID",
    "catalog/service/web?": "ServiceID",
    "catalog/service/web?tag=blue&": "ServiceID",
    "catalog/nodes?": "Node",
    "catalog/services?": "ServiceID",
    "catalog/node/n1?": "ID",
    "catalog/node-services/n1?": "ID",
    "health/node/n1?": "CheckID",
    "agent/services?": "ID",
}


def change(api, root, pick):
    node, service, status = (
        f"n{pick(range(4))}",
        pick(["web", "web", "db"]),
        pick(["passing"] * 3 + ["warning", "critical"]),
    )
    name = f"{service}-{pick(range(3))}"
    at = {"Node": node, "Address": f"10.0.0.{pick([1, 2])}", "NodeMeta": {"rack": pick("12")}}
    fields = {"Service": service, "ID": name, "Tags": [pick(["blue", "grün"])], "Meta": {"weight": pick("0111")}}
    check = {"CheckID": name, "Name": "up", "ServiceID": name, "Status": status}
    own = {"service": service, "id": f"{node}/own", "address": "10.0.0.9"}
    match pick(range(12)):
        case 0 | 1 | 2:
            api.put("catalog/register", at | {"Service": fields, "Check": check})
        case 3:
            api.put("catalog/register", at | {"Check": {"CheckID": "disk", "Name": "disk", "Status": status}})
        case 4:
            api.put("catalog/register", at)
        case 5:
            api.ask("PUT", "catalog/deregister", {"Node": node} | pick([{}, {"ServiceID": name}, {"CheckID": "disk"}]))
        case 6:
            api.register(service, ID=name, Check={"TTL": "1h", "Status": status})
        case 7:
            api.ask("PUT", f"agent/check/{pick(['pass', 'warn', 'fail'])}/service:{name}")
        case 8:
            api.ask(
                "PUT", f"agent/{pick(['maintenance', f'service/maintenance/{name}'])}?enable={pick(['true', 'false'])}"
            )
        case 9:
            api.ask("PUT", f"agent/service/deregister/{name}")
        case _:
            root.Registry.Register(instances=[own | {"priority": pick([0, 1])}])


def fill(api, count):
    for number in range(count):
        fields = {"Service": "web", "ID": f"filler-{number}", "Tags": ["blue"], "Meta": {"text": "x" * 500}}
        api.put("catalog/register", {"Node": f"f{number % 7}", "Address": "10.0.1.1", "Service": fields})


# With many instances, a worker writes the lists.
@pytest.mark.parametrize(("others", "steps"), [(0, 200), (550, 20)])
def test_lists_from_the_cache_equal_fresh_ones(server, others, steps):
    with AuthCluster(server) as cluster:
        api, pick, unused = ConsulApi(cluster.endpoints[0]), random.Random(others).choice, itertools.count()
        fill(api, others)

        for _ in range(steps):
            change(api, cluster.root, pick)
            index, texts = None, {}
            # The leader marks a failed host a moment later, so only answers of one index are compared.
            while index != (index := api.ask("GET", "health/state/any").index):
                for path, field in LISTS.items():
                    texts[path] = [api.get(path + query) for query in ("", f"filter={field}!=x{next(unused)}")]
            assert not [path for path, (kept, fresh) in texts.items() if kept != fresh]
            every, critical = (texts[f"health/state/{state}?"][0] for state in ("any", "critical"))
            assert critical == [one for one in every if one["Status"] == "critical"]
            every, blue = (texts[f"catalog/service/web?{query}"][0] for query in ("", "tag=blue&"))
            assert blue == [one for one in every if "blue" in one["ServiceTags"]]


def test_a_large_list_of_keys_shows_each_change(server):
    with AuthCluster(server) as cluster:
        api = ConsulApi(cluster.endpoints[0])
        for first in range(0, 1200, 60):
            api.put("txn", [{"KV": {"Verb": "set", "Key": f"a/{first + number}"}} for number in range(60)])
        changes = [("PUT", "a/5", "new"), ("DELETE", "a/6", None), ("PUT", "a/7?flags=3", None), ("PUT", "a/6", None)]
        for method, path, body in changes:
            before = api.get("kv/a/?recurse")
            assert api.get("kv/a/?recurse") == before
            api.must(method, f"kv/{path}", body)
            key, after = path.split("?")[0], api.get("kv/a/?recurse")
            assert [one for one in after if one["Key"] != key] == [one for one in before if one["Key"] != key]
            assert [one for one in after if one["Key"] == key] == ([] if method == "DELETE" else api.get(f"kv/{key}"))
