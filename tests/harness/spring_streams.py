"""The stream and the verdicts of Spring's API, and one application's configuration as its team changes it."""

import itertools
import json

from .auth import ask_http, send_http
from .waiting import despite_elections, wait_until

SECONDS = 240
_numbers = itertools.count()


class Team:
    """Owns TENANT/prod/shop, in a new tenant. `caller` is a connection to a member."""

    def __init__(self, caller):
        self.caller, self.tenant = caller, f"team{next(_numbers)}"
        self.namespace = f"{self.tenant}/prod/shop"

    def publish(self, values, below="prod/shop", secret=False, **fields):
        """A value of None removes its key."""
        items = [
            {"key": key, "value": str(value), "secret": secret} for key, value in values.items() if value is not None
        ]
        edit = {"set": items, "remove": [key for key, value in values.items() if value is None]}
        return despite_elections(
            lambda: self.caller.Config.Publish(namespace=f"{self.tenant}/{below}", edit=edit, **fields)
        )

    def roll_out(self, values, bake_s=600, selector=None, **guard):
        steps = [{"selectors": [selector or {"percent": 100}]}]
        return self.publish(values, rollout={"steps": steps, "bake_s": bake_s, "guard": guard})

    def rollout(self):
        return despite_elections(lambda: self.caller.Config.GetRollout(namespace=self.namespace)).rollout

    def await_applied(self, count):
        wait_until(lambda: self.rollout().applied == count, SECONDS, f"{count} clients to apply the release", 0.2)

    def await_end(self):
        """Returns the reason of an abort, or "completed"."""
        running, completed = 1, 2
        try:
            wait_until(lambda: self.rollout().state != running, SECONDS, "the rollout's end", 0.2)
        except TimeoutError as error:
            error.add_note(f"{self.rollout()}{self.clients()}")
            raise
        return "completed" if self.rollout().state == completed else self.rollout().reason

    def clients(self, below="prod/shop"):
        return self.caller.Config.ListConfigClients(namespace=f"{self.tenant}/{below}", reveal_reasons=True).clients

    def verdict(self, values, below="prod/shop", **options):
        """Publishes, and returns "applied" or the reason of the only client."""
        number = self.publish(values, below, **options).release.number

        def said():
            return [each.reason or "applied" for each in self.clients(below) if each.release == number and each.state]

        return wait_until(said, SECONDS, "a verdict")[0]


class Events:
    """One stream of server-sent events."""

    def __init__(self, endpoint, target, headers=None):
        self.endpoint, self.path, self.headers = endpoint, target.partition("?")[0], headers or {}
        self.connection = send_http(endpoint, "GET", target, headers={"Accept": "text/event-stream", **self.headers})
        self.answer, self.last_id = self.connection.getresponse(), None

    def next(self, expected="environment"):
        """Returns the data of the next event."""
        assert self.answer.status == 200, self.answer.read()
        fields = {}
        while "data" not in fields:
            line = self.answer.readline()
            assert line, "the stream has ended"
            name, _, fields[name] = line.decode().strip().partition(": ")
        assert fields["event"] == expected, fields
        self.last_id = fields.get("id", self.last_id)
        return json.loads(fields["data"])

    def report(self, **verdict):
        """Returns the status and the answer."""
        status, _, text = ask_http(self.endpoint, "POST", self.path, verdict, self.headers)
        return status, json.loads(text)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.answer.close()
        self.connection.close()
