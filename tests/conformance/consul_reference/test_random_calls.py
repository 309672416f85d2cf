"""Sends the same random calls to cairn and to Consul, and compares the answers. CAIRN_SEEDS=FIRST:END picks seeds."""

import collections
import os
import re

import pytest
from differences import comparable, trimmed
from random_calls import KeyCalls, ServiceCalls

PROGRAMS = ["consul"]
SEEDS = range(*map(int, os.environ.get("CAIRN_SEEDS", "0:30").split(":")))
STEPS = 100
NO_SESSION = "00000000-0000-4000-8000-000000000000"


class Difference(AssertionError):
    """Has the call, cairn's answer, Consul's answer and the writes so far."""


class Side:
    """One server. It numbers sessions by their creation, and indexes of keys by the step that first showed them."""

    def __init__(self, api, word):
        self.api, self.word = api, word
        self.step = 0
        self.sessions, self.steps, self.states, self.missed = [], {}, {}, []

    def fill(self, text):
        indexes = {step: index for index, step in self.steps.items()}
        text = re.sub(r"<session (\d+)>", lambda found: [*self.sessions, NO_SESSION][int(found[1])], text)
        return re.sub(r"<index (-?\d+)>", lambda found: str(indexes.get(int(found[1]), 0)), text)

    def ask(self, method, path, body=None):
        answer = self.api.ask(method, self.fill(path), self.fill(body) if isinstance(body, str) else body)
        if path == "session/create":
            self.sessions.append(answer.json["ID"])
        if answer.headers.get_content_type() != "application/json" or not answer.text:
            return answer.status, answer.text if answer.status == 200 else None
        known = dict(self.steps)
        shown = self.plain(answer.json)
        if path == "txn":
            # One that creates a key and deletes it again changes nothing, so cairn gives its index to the next write.
            self.steps = known
        if method == "GET" and "X-Consul-Index" in answer.headers:
            # A blocking query misses a change that leaves the index where it was.
            state = trimmed(shown)
            before, index = self.states.get(path, (state, 0))
            if answer.index <= index and state != before:
                self.missed.append(path)
            self.states[path] = state, answer.index
        return answer.status, shown

    def plain(self, value):
        if isinstance(value, list):
            return [self.plain(entry) for entry in value]
        if isinstance(value, dict):
            fields = {name: self.plain(field) for name, field in value.items()}
            for name in {"CreateIndex", "ModifyIndex"} & fields.keys():
                fields[name] = self.steps.setdefault(value[name], self.step) if "Key" in value else None
            return fields
        return f"<session {self.sessions.index(value)}>" if value in self.sessions else value

    def clear(self):
        for session in self.sessions:
            self.api.put(f"session/destroy/{session}")
        for service in self.api.get("agent/services"):
            self.api.put(f"agent/service/deregister/{service}")
        for check in self.api.get("agent/checks"):
            self.api.put(f"agent/check/deregister/{check}")
        for node in self.api.get("catalog/nodes"):
            if self.word in node["Node"]:
                self.api.put("catalog/deregister", {"Node": node["Node"]})


def compare(calls, cairn, consul, statuses):
    ours, theirs, history = Side(cairn, calls.word), Side(consul, calls.word), []
    try:
        for step in range(STEPS):
            ours.step = theirs.step = step
            history.append(calls.write(step))
            reads = [*calls.state_reads, calls.read(), calls.read()]
            for call in [history[-1], *(("GET", path, None) for path in reads)]:
                found, expected = comparable(call, ours.ask(*call), theirs.ask(*call))
                if found != expected:
                    raise Difference(call, found, expected, history)
                assert not ours.missed, f"these answers have changed, but not their index: {ours.missed}\n{history}"
                statuses[call[0], found[0]] += 1
    finally:
        ours.clear()
        theirs.clear()


@pytest.mark.parametrize(
    ("kind", "wanted"),
    [
        (KeyCalls, [("PUT", 200), ("PUT", 409), ("PUT", 500), ("DELETE", 200), ("GET", 200), ("GET", 404)]),
        (ServiceCalls, [("PUT", 200), ("PUT", 404), ("GET", 200), ("GET", 404), ("GET", 429), ("GET", 503)]),
    ],
)
def test_the_same_calls_get_the_same_answers(cairn, consul, kind, wanted):
    statuses = collections.Counter()
    for seed in SEEDS:
        compare(kind(seed), cairn, consul, statuses)
    print(f"{statuses.total()} calls: {statuses}")
    assert set(wanted) <= statuses.keys()
