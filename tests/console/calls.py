"""Prepares and inspects a cluster over HTTP, beside the console."""

import base64
import json

from harness.auth import ask_http, password_of
from harness.waiting import wait_until


def encode(data):
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


class Calls:
    def __init__(self, endpoint, token=None):
        self.endpoint = endpoint
        self._headers = {"Authorization": f"Bearer {token}"} if token else {}

    def log_in(self, user):
        """Returns the calls of that user."""
        return Calls(self.endpoint, self.post("/v3/auth/authenticate", name=user, password=password_of(user))["token"])

    def post(self, path, **body):
        """Repeats the call while an election makes the member unavailable."""

        def attempt():
            status, _, text = ask_http(self.endpoint, "POST", path, body, self._headers)
            return status < 503 and (status, text)

        status, text = wait_until(attempt, 60, f"an answer to {path}")
        assert status == 200, text
        return json.loads(text)

    def register(self, *instances):
        complete = [{"address": "10.0.0.1", **instance} for instance in instances]
        results = self.post("/v1/registry/register", instances=complete)["results"]
        assert not any(result["code"] for result in results), results

    def instances(self, service):
        return {each["id"]: each for each in self.post("/v1/registry/discover", service=service)["instances"]}

    def publish(self, namespace, items, edit=None, **fields):
        edit = {"set": [{"key": key, "value": value} for key, value in items.items()], **(edit or {})}
        return self.post("/v1/config/publish", namespace=namespace, edit=edit, **fields)

    def edit_draft(self, namespace, items, edit=None, **fields):
        edit = {"set": [{"key": key, "value": value} for key, value in items.items()], **(edit or {})}
        return self.post("/v1/config/edit-draft", namespace=namespace, edit=edit, **fields)

    def drafted(self, namespace, draft="draft"):
        edit = self.post("/v1/config/draft", namespace=namespace, draft=draft)["edit"]
        return {item["key"]: item["value"] for item in edit["set"]}

    def items(self, namespace):
        return {item["key"]: item["value"] for item in self.post("/v1/config/get", namespace=namespace)["items"]}

    def put(self, key, value, **fields):
        return self.post("/v3/kv/put", key=encode(key), value=encode(value), **fields)["header"]["revision"]

    def put_all(self, keys):
        """Writes up to 128 keys at once."""
        self.post("/v3/kv/txn", success=[{"request_put": {"key": encode(key), "value": encode("v")}} for key in keys])

    def get(self, key):
        kvs = self.post("/v3/kv/range", key=encode(key)).get("kvs")
        return base64.b64decode(kvs[0].get("value", "")) if kvs else None
