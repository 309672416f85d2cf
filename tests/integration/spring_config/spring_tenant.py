"""One tenant's configurations: published over gRPC, and read from the Spring Cloud Config port."""

import json
import subprocess

from harness.auth import PATIENCE_SECONDS, ask_http
from harness.waiting import despite_elections


def item_of(key, value):
    """`value` is a text, or a pair of a format and a text."""
    kind, text = ("text", value) if isinstance(value, str) else value
    return {"key": key, "value": text, "format": f"CONFIG_FORMAT_{kind.upper()}"}


class Tenant:
    def __init__(self, cluster, name, cli=None):
        self.cluster, self.name, self.cli = cluster, name, cli

    def publish(self, below, items):
        """`below` is "environment/application"."""
        edit = {"set": [item_of(key, value) for key, value in items.items()]}
        despite_elections(lambda: self.cluster.root.Config.Publish(namespace=f"{self.name}/{below}", edit=edit))

    def config(self, command, below, *arguments, stdin="", code=0):
        """Runs `cairn config COMMAND NAMESPACE ARGUMENTS`, and returns all its output."""
        line = [self.cli, "--endpoints", self.cluster.endpoints[0], "--timeout", f"{PATIENCE_SECONDS}s", "config"]
        line += [*command.split(), f"{self.name}/{below}", *arguments]
        done = subprocess.run(line, input=stdin, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == code, done
        return done.stdout + done.stderr

    def ask(self, path, member=0, method="GET", **options):
        """Returns the status, the headers and the text."""
        return ask_http(self.cluster.members[member].ports["spring-config"], method, f"/{self.name}/{path}", **options)

    def text(self, path, **options):
        status, _, text = self.ask(path, **options)
        assert status == 200, text
        return text

    def json(self, path, **options):
        return json.loads(self.text(path, **options))

    def sources(self, path, **options):
        """Returns the properties by the name of their source without "cairn:TENANT/", strongest first."""
        listed = self.json(path, **options)["propertySources"]
        return {each["name"].removeprefix(f"cairn:{self.name}/"): each["source"] for each in listed}

    def refusal(self, path, **options):
        """Returns the status and the message of an error."""
        status, _, text = self.ask(path, **options)
        assert status != 200, path
        error = json.loads(text)
        assert error["hint"]
        return status, error["message"]
