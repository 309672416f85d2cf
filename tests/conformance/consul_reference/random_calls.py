"""Seeded random calls of Consul's API. A call is (method, path, body).

Session ids and indexes differ between servers, so a call has placeholders for them: <session N>, and <index N>
for the ModifyIndex that was first seen in step N.
"""

import base64
import json
import random

KEYS = ["a", "a/", "a/b", "a/b/c", "a-b", "A", "b%20c", "%C3%BC"]
NEVER_LOCKED = tuple(KEYS[4:])
TXN_VERBS = ["set", "cas", "lock", "unlock", "get", "get-tree", "check-index", "check-session", "check-not-exists"]
TXN_VERBS += ["delete", "delete-tree", "delete-cas"]
STATUSES = ["passing", "warning", "critical"]
NAMES = ["web", "Web", "db"]
TAGS = ["blue", "Blue", "v2"]


class Calls:
    """All names contain `word`, which is the seed's own."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.word = f"{type(self).__name__.lower()}{seed}x"

    def one(self, *choices):
        return self.random.choice(choices)

    def some(self, **fields):
        return {name: value for name, value in fields.items() if self.random.random() < 0.5}


class KeyCalls(Calls):
    """Keys, transactions and sessions."""

    def __init__(self, seed):
        super().__init__(seed)
        self.sessions = 0
        self.state_reads = [f"kv/{self.word}/?recurse", "session/list"]

    def key(self):
        return f"{self.word}/{self.one(*KEYS)}"

    def value(self, key):
        """Consul's put sets LockIndex to 0, which counts as a change. So only unlocked keys repeat a value."""
        return self.one("", "1") if key.endswith(NEVER_LOCKED) else f"\0{self.random.random()}"

    def session(self):
        return f"<session {max(self.sessions - self.one(1, 1, 1, 2, 3), 0)}>"

    def index(self, step):
        return self.one("0", "1", *(f"<index {step - back}>" for back in (1, 1, 2, 3, 5)))

    def operation(self, step):
        verb = self.one(*TXN_VERBS)
        fields = {"Verb": verb, "Key": f"{self.word}/{self.one(*KEYS[: 4 if verb == 'lock' else 6])}"}
        if verb in ("set", "cas", "lock", "unlock"):
            # Consul 1.7.3 reports a new ModifyIndex for an operation that changes nothing.
            fields |= {"Value": base64.b64encode(self.random.randbytes(8)).decode(), **self.some(Flags=7)}
        if verb in ("lock", "unlock", "check-session"):
            fields["Session"] = self.session()
        text = json.dumps({"KV": fields})
        return text[:-2] + f', "Index": {self.index(step)}}}}}' if "cas" in verb or "index" in verb else text

    def write(self, step):
        kind = self.one(*["put"] * 3, *["acquire", "txn"] * 3, "cas", "cas", "release", "delete", "create", "end")
        key = f"kv/{self.word}/{self.one(*KEYS[: 4 if kind == 'acquire' else None])}"
        value = self.value(key)
        if kind == "create" or self.sessions == 0:
            self.sessions += 1
            # A seed ends long before a delay of a minute or a TTL of an hour.
            fields = self.some(Behavior=self.one("delete", "release"), TTL=self.one("1h", "3600s", "0s"))
            return "PUT", "session/create", {"Name": self.word, "LockDelay": self.one("0s", "0s", "1m", 60), **fields}
        if kind == "end":
            return "PUT", f"session/{self.one('destroy', 'destroy', 'renew')}/{self.session()}", None
        if kind == "txn":
            return "PUT", "txn", f"[{', '.join(self.operation(step) for _ in range(self.one(1, 1, 2, 3)))}]"
        if kind == "delete":
            return "DELETE", key + self.one("", "?recurse", f"?cas={self.index(step)}"), None
        query = {"put": "", "cas": f"cas={self.index(step)}"}.get(kind, f"{kind}={self.session()}")
        return "PUT", f"{key}?{query}{self.one('', '&flags=7', '&flags=18446744073709551615')}", value

    def read(self):
        options = ["", "?raw", "?recurse", "?keys", "?keys&separator=/", "?keys&separator=b", "?stale", "?consistent"]
        return self.one(f"kv/{self.key()}{self.one(*options)}", f"session/info/{self.session()}")


class ServiceCalls(Calls):
    """The agent, the catalog, health and checks."""

    def __init__(self, seed):
        super().__init__(seed)
        self.maintains = self.one(True, False)
        self.state_reads = ["agent/services", "agent/checks", "catalog/services", "health/state/any"]
        self.state_reads += [f"health/service/{name}-{self.word}" for name in ("web", "db")]

    def name(self):
        return self.name_of(self.service_id())

    def service_id(self):
        return f"{self.word}-{self.one(0, 1, 2)}"

    def name_of(self, service_id):
        """An ID keeps its name, because cairn drops the checks of an ID that moves to another service."""
        return f"{NAMES[int(service_id[-1])]}-{self.word}"

    def node(self):
        return f"node{self.one(1, 2)}-{self.word}"

    def check_id(self):
        return self.one(f"service:{self.service_id()}", f"service:{self.service_id()}:1", f"own-{self.service_id()}")

    def ttl_check(self):
        return {"TTL": "1h", **self.some(Status=self.one(*STATUSES), Notes="noted")}

    def service(self, name_field):
        service_id = self.service_id()
        fields = self.some(
            Tags=self.random.sample(TAGS, self.one(1, 2)),
            Meta={"rack": self.one("1", "2")},
            Port=self.one(80, 8080),
            Weights={"Passing": 5, "Warning": 2},
            EnableTagOverride=False,
        )
        address = self.one("10.0.0.1", "host.test")
        return {"ID": service_id, name_field: self.name_of(service_id), "Address": address, **fields}

    def agent_write(self):
        service_id = self.service_id()
        kinds = [*["register", "report"] * 4, "check", "check", "deregister", "uncheck"]
        kind = self.one(*kinds, *["maintain"] * self.maintains)
        if kind == "register":
            checks = self.one({}, {"Check": self.ttl_check()}, {"Checks": [self.ttl_check(), self.ttl_check()]})
            # In Consul, this parameter also ends a maintenance.
            query = "" if self.maintains else self.one("", "?replace-existing-checks=true")
            return "PUT", f"agent/service/register{query}", self.service("Name") | checks
        if kind == "check":
            owner = self.one({"ID": f"own-{service_id}", "ServiceID": service_id}, {"ID": f"node-{self.word}"})
            return "PUT", "agent/check/register", {"Name": "extra", **owner, **self.ttl_check()}
        check = self.one(self.check_id(), self.check_id(), self.check_id(), f"node-{self.word}")
        if kind == "report":
            update = ("PUT", f"agent/check/update/{check}", {"Status": self.one(*STATUSES)})
            return self.one(update, ("PUT", f"agent/check/{self.one('pass', 'pass', 'warn', 'fail')}/{check}", None))
        path = {
            "deregister": f"service/deregister/{service_id}",
            "uncheck": f"check/deregister/{check}",
            "maintain": f"service/maintenance/{service_id}?enable={self.one('true', 'false', 'false')}&reason=work",
        }
        return "PUT", f"agent/{path[kind]}", None

    def catalog_write(self):
        node, service = self.node(), self.service("Service")
        owner = self.one(service["ID"], self.service_id(), "")
        check = {"CheckID": f"up-{owner or self.word}", "Name": "up", "ServiceID": owner}
        if self.random.random() < 0.25:
            return "PUT", "catalog/deregister", {"Node": node, **self.some(ServiceID=owner, CheckID=check["CheckID"])}
        check |= self.some(Status=self.one(*STATUSES))
        fields = self.some(Service=service, Check=check, NodeMeta={"site": self.one("a", "b")})
        return "PUT", "catalog/register", {"Node": node, "Address": self.one("10.0.1.1", "10.0.1.2"), **fields}

    def write(self, _):
        return self.one(self.agent_write, self.agent_write, self.catalog_write)()

    def read(self):
        name, node = self.one(self.name(), self.name().upper()), self.one(self.node(), self.node().upper(), "127.0.0.1")
        tags = self.one("", f"tag={self.one(*TAGS)}", "tag=BLUE&tag=v2", "node-meta=site:a")
        filters = ["Service.Port==80", "blue+in+Service.Tags", "Service.Meta.rack!=1", "Checks.Status==warning"]
        return self.one(
            f"health/service/{name}?{tags}{self.one('', '&passing')}",
            f"health/service/{name}?filter={self.one(*filters)}",
            f"catalog/service/{name}?{tags}",
            f"health/checks/{name}",
            f"health/state/{self.one(*STATUSES)}",
            f"{self.one('catalog/node', 'catalog/node-services', 'health/node')}/{node}",
            "catalog/nodes",
            f"agent/service/{self.service_id()}",
            f"agent/health/service/{self.one(f'id/{self.service_id()}', f'name/{self.name()}')}",
        )
