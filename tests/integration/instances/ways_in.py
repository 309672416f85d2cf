"""Registers the instances of the matrix. Each class is one way in."""

import dataclasses
import json

from harness import zookeeper as zk
from harness.auth import ask_http
from harness.consul import ConsulApi
from harness.eureka import Eureka, instance_of
from instance_rows import AGENT, CONSUL, CURATOR, EUREKA, NATIVE

SPRING_CLASS = "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"


@dataclasses.dataclass(frozen=True)
class Place:
    """What every registration has."""

    service: str
    id: str
    address: str
    port: int


def is_within(part, whole):
    """True if `whole` has all that `part` has. Its maps may have more keys."""
    if isinstance(part, dict):
        return isinstance(whole, dict) and all(is_within(value, whole.get(key)) for key, value in part.items())
    if isinstance(part, list):
        return len(part) == len(whole or []) and all(map(is_within, part, whole or []))
    return part == whole


class Grpc:
    column = NATIVE

    def __init__(self, cluster):
        self.cluster = cluster

    @staticmethod
    def body(place, fields):
        ports = [{"number": place.port}]
        return {"service": place.service, "id": place.id, "address": place.address, "ports": ports} | fields

    def register(self, place, fields):
        (result,) = self.cluster.root.Registry.Register(instances=[self.body(place, fields)]).results
        assert result.code == 0, result.error

    def send(self, place, _request):
        instance = {"service": place.service, "id": place.id}
        self.cluster.root.Registry.SetStatus(instance=instance, state="INSTANCE_STATE_CRITICAL")

    def check_read_back(self, place, fields):
        sent = self.cluster.root.Registry.Register.request_type(instances=[self.body(place, fields)]).instances[0]
        found = self.cluster.root.Registry.Discover(namespace=sent.namespace, service=place.service).instances
        (shown,) = [one for one in found if one.id == place.id]
        for name in ("address", "ports", "zone", "version", "weight", "priority", "tags", "metadata", "ttl_s"):
            assert getattr(shown, name) == getattr(sent, name), name


class Http(Grpc):
    def _post(self, path, body):
        status, _, text = ask_http(self.cluster.endpoints[0], "POST", path, body)
        assert status == 200, text
        return json.loads(text)

    def register(self, place, fields):
        (result,) = self._post("/v1/registry/register", {"instances": [self.body(place, fields)]})["results"]
        assert not result.get("code"), result

    def send(self, place, request):
        instance = {"service": place.service, "id": place.id}
        self._post(request.split()[1], {"instance": instance, "state": "INSTANCE_STATE_CRITICAL"})


class Consul:
    column = CONSUL

    def __init__(self, cluster):
        self.api = ConsulApi(cluster.endpoints[0])

    def register(self, place, fields):
        self.api.register(place.service, **{"ID": place.id, "Address": place.address, "Port": place.port} | fields)

    def send(self, place, request):
        self.api.must(*request.replace("ID", place.id).split())

    def check_read_back(self, place, fields):
        defaults = {"Tags": [], "Meta": {}, "Weights": {"Passing": 1, "Warning": 1}}
        sent = defaults | {"Address": place.address, "Port": place.port} | fields
        sent.pop("Check", None)
        shown = self.api.get(f"agent/service/{place.id}")
        assert {name: shown[name] for name in sent} == sent


class EurekaApi:
    column = EUREKA

    def __init__(self, cluster):
        self.api = Eureka(cluster.members[0])

    @staticmethod
    def _fields(place, fields):
        port = {"$": place.port, "@enabled": "true"}
        return {"hostName": place.address, "ipAddr": place.address, "port": port, "status": "UP"} | fields

    def register(self, place, fields):
        self.api.register(place.service, place.id, **self._fields(place, fields))

    def send(self, place, request):
        method, path = request.split()
        assert self.api.status(method, path.replace("APP/ID", f"{place.service}/{place.id}")) == 200

    def check_read_back(self, place, fields):
        sent = instance_of(place.service, place.id, **self._fields(place, fields))
        shown = self.api.instance(place.service, place.id)
        assert is_within({"securePort": {"@enabled": "false"}} | sent, shown), (sent, shown)
        assert shown["metadata"] == sent.get("metadata", {})
        assert self.api.status("PUT", f"apps/{place.service}/{place.id}") == 200


class Curator:
    column = CURATOR

    def __init__(self, session):
        self.session = session

    @staticmethod
    def _data(place, fields):
        node = {"name": place.service, "id": place.id, "address": place.address, "port": place.port} | fields
        return json.dumps(node | {"payload": {"@class": SPRING_CLASS} | node.get("payload", {})}).encode()

    def register(self, place, fields):
        folder = f"/services/{place.service}"
        node = zk.create(f"{folder}/{place.id}", self._data(place, fields))
        assert not self.session.pipeline([zk.create("/services"), zk.create(folder), node])[-1].code

    def check_read_back(self, place, fields):
        assert self.session.do(zk.get(f"/services/{place.service}/{place.id}"))[0] == self._data(place, fields)


class AgentFile:
    """Collects the services for an agent's file."""

    column = AGENT

    def __init__(self):
        self.services = []

    def register(self, place, fields):
        service = {"service": place.service, "id": place.id, "address": place.address, "ports": [str(place.port)]}
        self.services.append(service | {"ttl": "10m"} | fields)
