"""Reads the subject of a service as the usual client of each API does.

Each reader returns the meanings that it has found, by the keys of instance_rows.py. `gets_calls` says whether that
client would call the subject, and `answer` has all that the client has received about it.
"""

import json
import subprocess

from google.protobuf import json_format
from harness.auth import ask_http
from harness.consul import ConsulApi
from harness.eureka import Eureka
from harness.xds import EDS, Ads
from instance_rows import (
    CONSUL,
    DNS,
    EUREKA,
    FILE,
    GOSSIP,
    LATER,
    LEFT_OUT,
    LISTED,
    NATIVE,
    ONLY_SRV,
    PORT,
    STANDBY,
    XDS,
)

OTHER_PORT = 8080  # of every instance but the subject
MISSING = {"state": LEFT_OUT, "gets_calls": False}
# More picks than the weights of a service add up to.
PICKS = 7


def only(items):
    items = list(items)
    assert len(items) <= 1, items
    return items[0] if items else None


def from_metadata(metadata):
    return {
        "zone": metadata.get("zone"),
        "version": metadata.get("version"),
        "weight": int(metadata.get("weight", 1)),
        "grpc_port": int(metadata.get("gRPC_port", 0)),
        "rack": metadata.get("rack"),
    }


def from_instances(instances, picked_ports):
    """`instances` have protobuf's JSON form."""
    one = only(each for each in instances if each["ports"][0]["number"] == PORT)
    if one is None:
        return MISSING
    metadata, ports = one.get("metadata", {}), one["ports"]
    has_tls = any(port.get("protocol") == "https" and port["number"] == PORT for port in ports)
    named = {port.get("name"): port["number"] for port in ports}
    return {
        "answer": one,
        "gets_calls": PORT in picked_ports,
        "state": f"`{one['state'].removeprefix('INSTANCE_STATE_')}`" + (", `held`" if one.get("held") else ""),
        "id": one["id"].rpartition("/")[2],
        "target": (one["address"], PORT),
        "tls": has_tls or metadata.get("secure") == "true",
        "grpc_port": named.get("grpc") or int(metadata.get("gRPC_port", 0)),
        "tag": only(one.get("tags", [])),
        "rack": metadata.get("rack"),
        "ttl_s": one.get("ttlS"),
        "revisions": (int(one.get("createRevision", 0)), int(one.get("modRevision", 0))),
    } | {name: one.get(name) for name in ("zone", "version", "weight", "note")}


def port_in(answer):
    return int(answer["address"].rpartition(":")[2])


class Grpc:
    column = NATIVE

    def __init__(self, cluster):
        self.registry = cluster.root.Registry

    def read(self, namespace, service):
        name = {"namespace": namespace, "service": service}
        instances = [json_format.MessageToDict(one) for one in self.registry.Discover(**name).instances]
        return from_instances(instances, [self.registry.Pick(**name).instance.ports[0].number for _ in range(PICKS)])


class Http:
    column = NATIVE

    def __init__(self, cluster):
        self.endpoint = cluster.endpoints[0]

    def _get(self, path):
        status, _, text = ask_http(self.endpoint, "GET", path)
        assert status == 200, text
        return json.loads(text)

    def read(self, namespace, service):
        query = f"namespace={namespace}&service={service}"
        picked = [self._get(f"/v1/registry/pick?{query}")["instance"]["ports"][0]["number"] for _ in range(PICKS)]
        return from_instances(self._get(f"/v1/registry/discover?{query}")["instances"], picked)


class Gossip:
    """An agent without a cluster. It knows only the instances of other agents."""

    column = GOSSIP

    def __init__(self, agent):
        self.agent = agent

    def read(self, namespace, service):
        picked = [port_in(self.agent.get(f"/discover/{service}?namespace={namespace}")) for _ in range(PICKS)]
        found = self.agent.get(f"/v1/registry/discover?namespace={namespace}&service={service}")
        return from_instances(found["instances"], picked)


class Consul:
    column = CONSUL

    def __init__(self, cluster):
        self.api = ConsulApi(cluster.endpoints[0])

    def _subject(self, path):
        return only(entry for entry in self.api.get(f"health/service/{path}") if entry["Service"]["Port"] == PORT)

    def read(self, _namespace, service):
        entry = self._subject(service)
        assert (PORT in [one["ServicePort"] for one in self.api.get(f"catalog/service/{service}")]) == bool(entry)
        if entry is None:
            return MISSING
        one = entry["Service"]
        status = max((check["Status"] for check in entry["Checks"]), key=["passing", "warning", "critical"].index)
        assert bool(self._subject(f"{service}?passing")) == (status == "passing")
        found = from_metadata(one["Meta"])
        weight = one["Weights"]["Warning" if status == "warning" else "Passing"]
        return found | {
            "answer": entry,
            "gets_calls": status != "critical",
            "state": f"`{status}`",
            "id": one["ID"],
            "target": (one["Address"], one["Port"]),
            "tls": one["Meta"].get("secure") == "true" or "secure=true" in one["Tags"],
            "zone": found["zone"] or one.get("Locality", {}).get("Zone"),
            "weight": found["weight"] if "weight" in one["Meta"] else weight,
            "tag": only(one["Tags"]),
            "note": only(check["Output"] for check in entry["Checks"] if check["Status"] == "warning"),
            "revisions": (one["CreateIndex"], one["ModifyIndex"]),
        }


class EurekaApi:
    column = EUREKA

    def __init__(self, cluster):
        self.api = Eureka(cluster.members[0])

    @staticmethod
    def _port(one):
        return one["securePort" if one["securePort"]["@enabled"] == "true" else "port"]["$"]

    def read(self, _namespace, service):
        one = only(each for each in self.api.listed(f"vips/{service}")[0].values() if self._port(each) != OTHER_PORT)
        if one is None:
            return MISSING
        found = from_metadata(one["metadata"])
        return found | {
            "answer": one,
            "gets_calls": one["status"] == "UP",
            "state": f"`{one['status']}`",
            "id": one["instanceId"].rpartition("/")[2],
            "target": (one["hostName"], self._port(one)),
            "tls": one["securePort"]["@enabled"] == "true",
            "zone": found["zone"] or one["dataCenterInfo"].get("metadata", {}).get("availability-zone"),
            "ttl_s": one["leaseInfo"]["durationInSecs"],
        }


class Dns:
    column = DNS

    def __init__(self, cluster):
        self.port = cluster.members[0].dns_port

    def _dig(self, *questions):
        """Returns the name, the type and the words of each record."""
        command = ["dig", "@127.0.0.1", "-p", str(self.port), "+noall", "+answer", "+additional", "+time=30"]
        command += [word for question in questions for word in question]
        lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
        return [(words[0], words[3], words[4:]) for words in map(str.split, lines)]

    def read(self, namespace, service):
        domain = f"service.{namespace}.ns.cairn."
        plain, tcp, https, grpc = (
            f"{service}.{domain}",
            *(f"_{service}._{each}.{domain}" for each in ("tcp", "https", "grpc")),
        )
        north, blue = f"{service}.service.north.zone.{namespace}.ns.cairn.", f"blue.{plain}"
        records = self._dig((plain, "A"), (tcp, "PTR"), *((name, "SRV") for name in (tcp, https, grpc, north, blue)))

        def data(name, kind):
            return [words for owner, found, words in records if (owner, found) == (name, kind)]

        def subject_at(name):
            return only(words for words in data(name, "SRV") if int(words[2]) != OTHER_PORT)

        srv = subject_at(tcp)
        if srv is None:
            return MISSING
        texts = self._dig(*((name, "TXT") for (name,) in data(tcp, "PTR")))
        text = dict(word.strip('"').split("=", 1) for _, _, words in texts for word in words if "=" in word)
        assert (bool(subject_at(north)), bool(subject_at(blue))) == ("zone" in text, text.get("tags") == "blue")
        address = only({words[0] for words in data(srv[3], "A")})
        has_address = [address] in data(plain, "A")
        return {
            "answer": (records, texts),
            "gets_calls": has_address,
            "state": LISTED if has_address else ONLY_SRV,
            "target": (address, int(srv[2])),
            "tls": subject_at(https) == srv,
            "grpc_port": int((subject_at(grpc) or [0, 0, 0])[2]),
            "weight": int(srv[1]),
            "zone": text.get("zone"),
            "version": text.get("version"),
            "tag": text.get("tags"),
        }


class Xds:
    column = XDS

    def __init__(self, cluster):
        self.endpoint = cluster.endpoints[0]

    def read(self, namespace, service):
        with Ads(self.endpoint) as stream:
            (assignment,) = stream.ask(EDS, [f"{namespace}/{service}"])
        endpoints = [
            (group, each.endpoint.address.socket_address)
            for group in assignment.endpoints
            for each in group.lb_endpoints
        ]
        found = only((group, socket) for group, socket in endpoints if socket.port_value != OTHER_PORT)
        if found is None:
            return MISSING
        group, socket = found
        lightest = min(other.load_balancing_weight.value for other in assignment.endpoints)
        return {
            "answer": str(assignment),
            "gets_calls": group.priority == 0,
            "state": LISTED if group.priority == 0 else LATER,
            "target": (socket.address, socket.port_value),
            "tls": False,
            "grpc_port": socket.port_value,
            "zone": group.locality.zone,
            "version": group.locality.sub_zone.split("/")[1],
            "weight": round(group.load_balancing_weight.value / lightest),
        }


class RenderedFile:
    column = FILE
    INSTANCE = (
        '"id": "{{CAIRN_ID}}", "host_port": "{{CAIRN_HOST_PORT}}", "weight": {{CAIRN_WEIGHT}},'
        ' "zone": "{{CAIRN_ZONE}}", "version": "{{CAIRN_VERSION}}", "rack": "{{CAIRN_META_rack}}",'
        ' "tag": "{{#CAIRN_TAG_blue}}blue{{/CAIRN_TAG_blue}}",'
        ' "tls": "{{#CAIRN_TLS}}yes{{/CAIRN_TLS}}", "standby": "{{#CAIRN_STANDBY}}yes{{/CAIRN_STANDBY}}"'
    )

    def __init__(self, target):
        self.target = target

    @classmethod
    def template_of(cls, service):
        """One line of JSON for each healthy instance, and one more for each that gets calls."""
        name = service.replace("-", "_")
        healthy, active = f"CAIRN_SERVICE_{name}", f"CAIRN_ACTIVE_{name}"
        return "".join(
            "{{#" + section + '}}{ "section": "' + section + '", ' + cls.INSTANCE + " }\n{{/" + section + "}}"
            for section in (healthy, active)
        )

    def read(self, _namespace, service):
        name = service.replace("-", "_")
        lines = map(json.loads, self.target.read_text().splitlines())
        sections = {line["section"]: line for line in lines if line["host_port"].endswith(f":{PORT}")}
        one = sections.get(f"CAIRN_SERVICE_{name}")
        if one is None:
            assert f"CAIRN_ACTIVE_{name}" not in sections
            return MISSING
        return one | {
            "answer": one,
            "gets_calls": f"CAIRN_ACTIVE_{name}" in sections,
            "state": STANDBY if one["standby"] else LISTED,
            "id": one["id"].rpartition("/")[2],
            "target": (one["host_port"].rpartition(":")[0], PORT),
            "tls": bool(one["tls"]),
        }
