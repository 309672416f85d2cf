"""Calls of Eureka's API, and the cache that a Java client keeps of its answers."""

import collections
import contextlib
import json
import urllib.parse
import xml.etree.ElementTree as ElementTree

from .auth import send_http

Answer = collections.namedtuple("Answer", "status headers body")
JSON = {"Accept": "application/json"}
DATA_CENTER_CLASS = "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo"
# Eureka's clients do not repeat a request when a busy machine causes an election.
STEADY = ["--election-timeout=5000"]


def instance_of(app, instance_id, /, **fields):
    """Returns the smallest usual registration. A field that is `...` is left out."""
    instance = {
        "instanceId": instance_id,
        "app": app.upper(),
        "hostName": "host.test",
        "ipAddr": "127.0.0.9",
        "port": {"$": 8080, "@enabled": "true"},
        "dataCenterInfo": {"@class": DATA_CENTER_CLASS, "name": "MyOwn"},
        "leaseInfo": {"durationInSecs": 3600},
        **fields,
    }
    return {name: value for name, value in instance.items() if value is not ...}


class Eureka:
    """One member's Eureka port. Every request has `headers`."""

    def __init__(self, member, headers=None):
        self.endpoint = member.ports["eureka"]
        self.url = f"http://{self.endpoint}/eureka"
        self.headers = headers or {}

    def ask(self, method, path, body=None, headers=None):
        headers = {**self.headers, **(headers or {})}
        with contextlib.closing(send_http(self.endpoint, method, f"/eureka/{path}", body, headers)) as connection:
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read())

    def status(self, method, path):
        return self.ask(method, path).status

    def post(self, app, instance_id, /, **fields):
        body = {"instance": instance_of(app, instance_id, **fields)}
        return self.ask("POST", f"apps/{urllib.parse.quote(app)}", body, {"Content-Type": "application/json"})

    def register(self, app, instance_id, /, **fields):
        answer = self.post(app, instance_id, **fields)
        assert (answer.status, answer.body) == (204, b""), answer

    def json(self, path):
        answer = self.ask("GET", path, headers=JSON)
        assert (answer.status, answer.headers["content-type"]) == (200, "application/json"), answer
        return json.loads(answer.body)

    def xml(self, path):
        answer = self.ask("GET", path)
        assert (answer.status, answer.headers["content-type"]) == (200, "application/xml"), answer
        return ElementTree.fromstring(answer.body)

    def instance(self, app, instance_id):
        return self.json(f"apps/{app}/{urllib.parse.quote(instance_id, safe='')}")["instance"]

    def listed(self, path="apps"):
        """Returns the instances of a list by (application, id), and the list's hash code."""
        answer = self.json(path)["applications"]
        pairs = [((app["name"], one["instanceId"]), one) for app in answer["application"] for one in app["instance"]]
        assert len(dict(pairs)) == len(pairs), "the list has an instance twice"
        return dict(pairs), answer["apps__hashcode"]


def statuses_of(instances):
    return {key: instance["status"] for key, instance in instances.items()}


def hash_code(statuses):
    return "".join(f"{status}_{count}_" for status, count in sorted(collections.Counter(statuses.values()).items()))


class ClientCache:
    """Starts from the full list, and then merges deltas."""

    def __init__(self, eureka):
        self.statuses = statuses_of(eureka.listed()[0])

    def merge_delta(self, eureka):
        """Returns False if the hash code tells the client to fetch the full list."""
        changes, code = eureka.listed("apps/delta")
        for key, instance in changes.items():
            if instance["actionType"] == "DELETED":
                self.statuses.pop(key, None)
            else:
                self.statuses[key] = instance["status"]
        return hash_code(self.statuses) == code
