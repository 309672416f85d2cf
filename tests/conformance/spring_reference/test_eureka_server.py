"""Sends the same calls to cairn and to Spring's Eureka server. docs/reference/eureka.md lists the differences."""

import json
import random
import types

import pytest
from harness import wait_until
from harness.auth import ask_http
from harness.eureka import JSON, Eureka
from harness.java import needs_maven

pytestmark = needs_maven
STATUSES = ["UP", "DOWN", "STARTING", "OUT_OF_SERVICE"]
CALLS = 150


@pytest.fixture(scope="module")
def sides(start_spring, member):
    """Eureka's server, and then cairn."""
    url = "http://127.0.0.1:PORT/eureka/"
    properties = {
        # The server is its own only peer, so it replicates nothing.
        "eureka.client.service-url.defaultZone": url,
        "eureka.server.my-url": url,
        "eureka.client.fetch-registry": "false",
        "eureka.server.response-cache-auto-expiration-in-seconds": "0",
        "eureka.server.use-read-only-response-cache": "false",
    }
    with start_spring("EurekaServer", properties) as endpoint:
        reference = Eureka(types.SimpleNamespace(ports={"eureka": endpoint}))
        wait_until(lambda: reference.status("GET", "apps") == 200, 60, "Eureka's server")
        yield reference, Eureka(member)


def comparable(instance):
    """Leaves out what docs/reference/eureka.md lists as different."""
    kept = {name: value for name, value in instance.items() if name not in ("lastUpdatedTimestamp", "actionType")}
    kept["leaseInfo"] = {name: value for name, value in kept["leaseInfo"].items() if not name.endswith("Timestamp")}
    kept["metadata"] = {name: value for name, value in kept["metadata"].items() if name != "@class"}
    return kept | {"overriddenStatus": kept["overriddenStatus"].replace("UP", "UNKNOWN")}


def read(eureka, path, app):
    """Returns the status of a read, and the instances of `app` in its answer."""
    answer = eureka.ask("GET", path, headers=JSON)
    if answer.status != 200:
        return answer.status, {}
    body = json.loads(answer.body)
    applications = body["applications"]["application"] if "applications" in body else [body.get("application")]
    instances = [body["instance"]] if "instance" in body else [one for each in applications for one in each["instance"]]
    return 200, {one["instanceId"]: comparable(one) for one in instances if one["app"] == app}


def is_listed_difference(call, value, instance):
    """`instance` is what Eureka's server has before the call."""
    if instance is None:
        return False
    status, override = instance["status"], instance["overriddenStatus"]
    if call == "register":
        if value in ("DOWN", "STARTING"):
            return override not in ("UNKNOWN", "UP", value)
        if override != "UNKNOWN":
            return override == "UP" and value != "UP"
        return status in ("UP", "OUT_OF_SERVICE") and value != status
    if call != "restore":
        return False
    if override == "UNKNOWN":
        return value == "UP" and status != "UP"
    return value is None or (override == "UP" and value != "UP")


def registration(choose, app, status, step):
    fields = {
        "status": status,
        "lastDirtyTimestamp": str(1000 + step - choose.choice([0, 0, 0, 20])),
        "vipAddress": choose.choice([app.lower(), f"{app.lower()},shared"]),
        "secureVipAddress": choose.choice([app.lower(), "secure"]),
        "port": {"$": choose.choice([80, 8080]), "@enabled": choose.choice(["true", "false"])},
        "securePort": {"$": choose.choice([443, 8443]), "@enabled": choose.choice(["true", "false"])},
        "leaseInfo": {"durationInSecs": choose.choice([600, 604_800, 2_000_000]), "renewalIntervalInSecs": 900},
        "metadata": choose.choice([{}, {"zone": "a", "weight": "7"}, {"long": "é" * 3000}, {"a.b": "", "c": "<&>"}]),
    }
    optional = {"healthCheckUrl": "http://host.test/health", "appGroupName": "STORE", "countryId": 2}
    return fields | dict(choose.sample(sorted(optional.items()), choose.randrange(3)))


def test_the_same_calls_give_the_same_answers(sides, seed):
    choose, app, history = random.Random(seed), f"APP{seed}", []
    for step in range(CALLS):
        instance_id, value = f"host:{seed}:{choose.randrange(2)}", choose.choice(STATUSES)
        path = f"apps/{app}/{instance_id}"
        call = choose.choice(["register"] * 3 + ["override", "restore"] * 2 + ["renew", "metadata", "remove"])
        value = None if call == "restore" and choose.random() < 0.2 else value
        before = sides[0].ask("GET", path, headers=JSON)
        if is_listed_difference(call, value, json.loads(before.body)["instance"] if before.status == 200 else None):
            continue
        history.append((call, instance_id, value))
        if call == "register":
            fields = registration(choose, app, value, step)
            codes = [side.post(app, instance_id, **fields).status for side in sides]
        else:
            method, rest = {
                "override": ("PUT", f"/status?value={value}"),
                "restore": ("DELETE", f"/status?value={value}" if value else "/status"),
                "renew": ("PUT", f"?status={value}&lastDirtyTimestamp={1000 + choose.randrange(step + 1)}"),
                "metadata": ("PUT", f"/metadata?{choose.choice(['zone=b', 'k=x%20y&weight=3', 'c='])}"),
                "remove": ("DELETE", ""),
            }[call]
            codes = [side.status(method, path + rest) for side in sides]
        assert codes[1] == codes[0], history
        others = [f"apps/{app}", f"instances/{instance_id}", "apps", f"vips/{app.lower()}", f"svips/{app.lower()}"]
        for target in (path, choose.choice(others)):
            assert read(sides[1], target, app) == read(sides[0], target, app), (target, history)
    for side in sides:
        for number in range(2):
            side.status("DELETE", f"apps/{app}/host:{seed}:{number}")


@pytest.mark.parametrize(
    ("steps", "expected", "served"),
    [
        (["UP", "PUT OUT_OF_SERVICE", "DOWN"], "DOWN", "OUT_OF_SERVICE"),
        (["UP", "OUT_OF_SERVICE"], "UP", "OUT_OF_SERVICE"),
        (["OUT_OF_SERVICE", "UP"], "OUT_OF_SERVICE", "UP"),
        (["DOWN", "PUT UP", "OUT_OF_SERVICE"], "UP", "OUT_OF_SERVICE"),
        (["STARTING", "DELETE UP"], "STARTING", "UP"),
        (["UP", "PUT DOWN", "DELETE UNKNOWN"], "UNKNOWN", "UP"),
    ],
)
def test_the_listed_differences_exist(sides, steps, expected, served):
    statuses = []
    for side in sides:
        for number, step in enumerate(steps):
            method, _, value = step.rpartition(" ")
            if method:
                assert side.status(method, f"apps/KNOWN/a/status?value={value}") == 200
            else:
                side.register("KNOWN", "a", status=value, lastDirtyTimestamp=number + 1)
        statuses.append(side.instance("KNOWN", "a")["status"])
        assert side.status("DELETE", "apps/KNOWN/a") == 200
    assert statuses == [expected, served]


def test_both_answer_the_probes(sides):
    for side in sides:
        assert [ask_http(side.endpoint, "GET", path)[0] for path in ("/", "/actuator/health")] == [200, 200]
