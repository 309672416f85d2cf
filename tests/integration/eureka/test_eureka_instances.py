"""Registrations, heartbeats, overrides and metadata through Eureka's API, and their form in the registry."""

import concurrent.futures
import contextlib
import json
import resource
import socket
import urllib.parse

import pytest
from harness import wait_until
from harness.auth import AuthCluster
from harness.eureka import DATA_CENTER_CLASS, Eureka, instance_of

STARTING, PASSING, WARNING, CRITICAL, DRAINING = range(1, 6)

SPRING = {
    "instanceId": "host.test:shop:8080",
    "hostName": "host.test",
    "app": "SHOP",
    "ipAddr": "127.0.0.9",
    "status": "UP",
    "overriddenStatus": "UNKNOWN",
    "port": {"$": 8080, "@enabled": "true"},
    "securePort": {"$": 8443, "@enabled": "false"},
    "countryId": 2,
    "dataCenterInfo": {"@class": DATA_CENTER_CLASS, "name": "MyOwn"},
    "leaseInfo": {
        "renewalIntervalInSecs": 10,
        "durationInSecs": 600,
        "registrationTimestamp": 0,
        "lastRenewalTimestamp": 0,
        "evictionTimestamp": 0,
        "serviceUpTimestamp": 0,
    },
    "metadata": {"management.port": "8080", "zone": "north", "version": "1.10", "weight": "7"},
    "appGroupName": "STORE",
    "asgName": "shop-v1",
    "homePageUrl": "http://host.test:8080/",
    "statusPageUrl": "http://host.test:8080/actuator/info",
    "healthCheckUrl": "http://host.test:8080/actuator/health",
    "secureHealthCheckUrl": "https://host.test:8443/actuator/health",
    "vipAddress": "shop,store",
    "secureVipAddress": "shop",
    "isCoordinatingDiscoveryServer": "false",
    "lastUpdatedTimestamp": "1700000000000",
    "lastDirtyTimestamp": "1700000000000",
    "actionType": "ADDED",
}


@pytest.fixture(scope="module")
def cluster(server):
    with AuthCluster(server) as running:
        yield running


@pytest.fixture(scope="module")
def eureka(cluster):
    return Eureka(cluster.members[0])


def stored(cluster, service):
    (instance,) = cluster.root.Registry.Discover(service=service).instances
    return instance


def register_natively(cluster, service, instance_id, **fields):
    instance = {"service": service, "id": instance_id, "address": "127.0.0.8", **fields}
    assert cluster.root.Registry.Register(instances=[instance]).results[0].error == ""


def shown(eureka, app, instance_id="a"):
    instance = eureka.instance(app, instance_id)
    return instance["status"], instance["overriddenStatus"]


def test_a_registration_comes_back_unchanged_and_fills_the_registrys_fields(cluster, eureka):
    assert eureka.ask("POST", "apps/SHOP", {"instance": SPRING}).status == 204
    assert eureka.instance("SHOP", SPRING["instanceId"]) == SPRING
    instance = stored(cluster, "shop")
    assert (instance.id, instance.address, instance.state) == (SPRING["instanceId"], "127.0.0.9", PASSING)
    assert [(port.name, port.number) for port in instance.ports] == [("http", 8080)]
    assert (instance.zone, instance.version, instance.weight) == ("north", "1.10", 7)
    assert (instance.ttl_s, instance.remove_after_s) == (1200, 1)
    assert [key for key in instance.metadata if not key.startswith("eureka-")] == ["management.port"]


def test_an_xml_answer_can_be_registered_again(eureka):
    fields = {**SPRING, "app": "XML", "instanceId": "a", "metadata": {"a_b": '<&>\r\n"é', "empty": ""}}
    eureka.register("XML", "a", **fields)
    document = eureka.ask("GET", "apps/XML/a").body
    assert eureka.status("DELETE", "apps/XML/a") == 200
    declared = b'<?xml version="1.0" encoding="UTF-8"?>\n' + document.replace(b"<status>", b"\n  <status>")
    assert eureka.ask("POST", "apps/XML", declared, {"Content-Type": "application/xml"}).status == 204
    assert {**eureka.instance("XML", "a"), "actionType": "ADDED"} == fields


def test_an_instance_of_another_api_gets_defaults(cluster, eureka):
    metadata = {"rack": "12", "consul-secret": "x", "eureka-renewal": "often", "eureka-dc": "Mars", "@class": "x"}
    ports = [{"name": "grpc", "number": 5000}, {"name": "admin", "number": 5001}]
    register_natively(cluster, "native", "a", ports=ports, zone="south", weight=0, metadata=metadata)
    instance = eureka.instance("NATIVE", "a")
    assert (instance["hostName"], instance["vipAddress"], instance["app"]) == ("127.0.0.8", "native", "NATIVE")
    assert instance["port"] == {"$": 5000, "@enabled": "true"}
    assert instance["securePort"] == {"$": 443, "@enabled": "false"}
    assert instance["dataCenterInfo"] == {"@class": DATA_CENTER_CLASS, "name": "MyOwn"}
    assert instance["leaseInfo"]["renewalIntervalInSecs"] == 30
    assert instance["metadata"] == {"rack": "12", "zone": "south", "weight": "0"}
    for state, status in {STARTING: "STARTING", WARNING: "UP", CRITICAL: "DOWN"}.items():
        register_natively(cluster, "native", "a", state=state, metadata={"eureka-status": "UP"})
        assert shown(eureka, "NATIVE") == (status, "UNKNOWN")
    cluster.root.Registry.Drain(instance={"service": "native", "id": "a"})
    assert shown(eureka, "NATIVE") == ("OUT_OF_SERVICE", "OUT_OF_SERVICE")


def test_another_namespace_stays_hidden(cluster, eureka):
    register_natively(cluster, "elsewhere", "a", namespace="other")
    assert eureka.status("GET", "apps/ELSEWHERE") == eureka.status("PUT", "apps/ELSEWHERE/a") == 404


@pytest.mark.parametrize(
    ("status", "state"),
    [("UP", PASSING), ("STARTING", STARTING), ("DOWN", CRITICAL), ("OUT_OF_SERVICE", CRITICAL), ("UNKNOWN", CRITICAL)],
)
def test_a_status_keeps_its_exact_name(cluster, eureka, status, state):
    eureka.register("OWN", "a", status=status)
    assert (shown(eureka, "OWN"), stored(cluster, "own").state) == ((status, "UNKNOWN"), state)


def test_numbers_and_booleans_may_be_strings_and_fields_may_be_null(cluster, eureka):
    eureka.register(
        "LOOSE",
        None,
        ipAddr="[::1]",
        port="8080",
        securePort={"$": "8443", "@enabled": True},
        leaseInfo={"durationInSecs": "0", "renewalIntervalInSecs": None},
        lastDirtyTimestamp=5,
        status=None,
        vipAddress=None,
        metadata={"@class": "java.util.Collections$EmptyMap", "n": 1.50, "b": False, "no": None, "weight": "heavy"},
    )
    instance = eureka.instance("LOOSE", "host.test")
    assert (instance["port"], instance["securePort"]) == tuple({"$": n, "@enabled": "true"} for n in (8080, 8443))
    assert instance["metadata"] == {"n": "1.5", "b": "false", "weight": "heavy"}
    assert (instance["status"], instance["lastDirtyTimestamp"], instance["ipAddr"]) == ("UP", "5", "::1")
    assert stored(cluster, "loose").ttl_s == 180
    assert "@class" not in stored(cluster, "loose").metadata


def test_a_registration_cannot_write_hidden_keys(cluster, eureka):
    eureka.register("HIDDEN", "a", hostName="127.0.0.9", metadata={"eureka-host": "x", "consul-node-address": "x"})
    assert sorted(stored(cluster, "hidden").metadata) == ["eureka-dirty", "eureka-duration"]


def test_amazons_data_centre_keeps_its_metadata_and_supplies_the_id(eureka):
    metadata = {"instance-id": "i-1", "availability-zone": "eu-1a"}
    center = {"@class": "com.netflix.appinfo.AmazonInfo", "name": "Amazon", "metadata": metadata}
    eureka.register("CLOUD", ..., dataCenterInfo=center)
    instance = eureka.instance("CLOUD", "i-1")
    assert (instance["dataCenterInfo"], instance["metadata"]) == (center, {})


@pytest.mark.parametrize("instance_id", ["10.0.0.1:paths:80", "a/b", "a b+é", "a/status", "a/metadata"])
def test_paths_vary(eureka, instance_id):
    quoted = urllib.parse.quote(instance_id, safe=":")
    assert eureka.ask("POST", "v2/apps/paths/", {"instance": instance_of("Paths", instance_id)}).status == 204
    for path in ("apps", "apps/", "v2/apps", "v2/apps/"):
        assert ("PATHS", instance_id) in eureka.listed(path)[0]
    assert eureka.json("apps/paths/")["application"]["name"] == "PATHS"
    assert eureka.json(f"v2/instances/{quoted}")["instance"]["instanceId"] == instance_id
    assert eureka.status("PUT", f"v2/apps/Paths/{quoted}") == 200
    assert eureka.status("PUT", f"apps/PATHS/{quoted}/status?value=DOWN") == 200
    assert shown(eureka, "paths", instance_id) == ("DOWN", "DOWN")
    assert [eureka.status("DELETE", f"apps/paths/{quoted}") for _ in range(2)] == [200, 404]
    for path in ("apps/paths", f"apps/paths/{quoted}", f"instances/{quoted}"):
        assert eureka.status("GET", path) == 404


def test_a_heartbeat_gets_404_if_the_instance_is_unknown_or_the_client_has_a_newer_form(eureka):
    unknown = eureka.ask("PUT", "apps/BEAT/a")
    assert (unknown.status, unknown.body) == (404, b"")
    eureka.register("BEAT", "a", lastDirtyTimestamp="100")
    assert [eureka.status("PUT", f"apps/BEAT/a?lastDirtyTimestamp={n}") for n in (99, 100, 101)] == [200, 200, 404]
    assert eureka.status("PUT", "apps/BEAT/a") == 200
    eureka.register("BEAT", "a")
    assert eureka.status("PUT", "apps/BEAT/a?lastDirtyTimestamp=101") == 200


def test_a_heartbeat_changes_nothing_and_needs_no_log_entry(cluster, eureka):
    eureka.register("QUIET", "a")
    before, index = stored(cluster, "quiet"), cluster.root.Maintenance.Status().raftIndex
    for _ in range(50):
        assert eureka.status("PUT", "apps/QUIET/a?status=DOWN&overriddenstatus=OUT_OF_SERVICE") == 200
    assert stored(cluster, "quiet") == before
    assert cluster.root.Maintenance.Status().raftIndex - index < 25  # The member also writes entries of its own.


def test_only_an_instance_without_heartbeats_expires(eureka):
    eureka.register("LEASE", "alive", leaseInfo={"durationInSecs": 3})
    eureka.register("LEASE", "silent", leaseInfo={"durationInSecs": 3})

    def is_gone():
        eureka.status("PUT", "apps/LEASE/alive")
        return eureka.status("GET", "apps/LEASE/silent") == 404

    wait_until(is_gone, 60, "the silent instance to be removed", every=0.1)
    assert eureka.instance("LEASE", "alive")["status"] == "UP"
    assert eureka.status("PUT", "apps/LEASE/silent") == 404


def test_a_late_registration_changes_nothing(cluster, eureka):
    eureka.register("LATE", "a", status="UP", lastDirtyTimestamp="200")
    before = stored(cluster, "late")
    eureka.register("LATE", "a", status="STARTING", lastDirtyTimestamp="199")
    assert stored(cluster, "late") == before


def test_the_newest_of_concurrent_registrations_wins(eureka):
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda n: eureka.register("RACE", "a", lastDirtyTimestamp=n), range(12, 0, -1)))
    assert eureka.instance("RACE", "a")["lastDirtyTimestamp"] == "12"


def test_out_of_service_is_a_drain_that_survives_a_registration(cluster, eureka):
    eureka.register("DRAIN", "a")
    assert eureka.status("PUT", "apps/DRAIN/a/status?value=OUT_OF_SERVICE") == 200
    eureka.register("DRAIN", "a", status="STARTING", overriddenStatus="UP")
    assert stored(cluster, "drain").state == DRAINING
    assert shown(eureka, "DRAIN") == ("OUT_OF_SERVICE", "OUT_OF_SERVICE")
    assert eureka.status("DELETE", "apps/DRAIN/a/status") == 200
    assert shown(eureka, "DRAIN") == ("STARTING", "UNKNOWN")


@pytest.mark.parametrize("status", ["DOWN", "STARTING", "UNKNOWN"])
def test_another_override_replaces_a_drain_and_deleting_cancels_both(cluster, eureka, status):
    eureka.register("MANUAL", "a", status="OUT_OF_SERVICE")
    for value in ("OUT_OF_SERVICE", status):
        assert eureka.status("PUT", f"apps/MANUAL/a/status?value={value}") == 200
    assert shown(eureka, "MANUAL") == (status, status)
    assert stored(cluster, "manual").set_state and not stored(cluster, "manual").draining
    assert eureka.status("PUT", "apps/MANUAL/a/status?value=OUT_OF_SERVICE") == 200
    assert eureka.status("DELETE", "apps/MANUAL/a/status?value=UP") == 200
    assert shown(eureka, "MANUAL") == ("UP", "UNKNOWN")
    assert not stored(cluster, "manual").set_state and not stored(cluster, "manual").draining


def test_an_instance_that_starts_out_of_service_stays_up_when_it_registers_again(eureka):
    eureka.register("STAGED", "a", status="OUT_OF_SERVICE")
    assert eureka.status("PUT", "apps/STAGED/a/status?value=UP") == 200
    for own, expected in (("OUT_OF_SERVICE", "UP"), ("DOWN", "DOWN"), ("OUT_OF_SERVICE", "OUT_OF_SERVICE")):
        eureka.register("STAGED", "a", status=own)
        assert shown(eureka, "STAGED")[0] == expected


def test_up_ends_an_override_and_hides_no_later_failure(cluster, eureka):
    for own in ("UP", "OUT_OF_SERVICE"):
        eureka.register("BACK", "a", status=own)
        for value in ("DOWN", "OUT_OF_SERVICE", "UP"):
            assert eureka.status("PUT", f"apps/BACK/a/status?value={value}") == 200
        assert shown(eureka, "BACK") == ("UP", "UNKNOWN")
        eureka.register("BACK", "a", status="DOWN", overriddenStatus="UP")
        assert (shown(eureka, "BACK")[0], stored(cluster, "back").state) == ("DOWN", CRITICAL)


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
@pytest.mark.parametrize("own", ["STARTING", "DOWN"])
def test_up_puts_an_instance_in_service_until_it_registers_another_status(eureka, method, own):
    eureka.register("WAITING", "a", status=own)
    assert eureka.status(method, "apps/WAITING/a/status?value=UP") == 200
    assert eureka.status("PUT", f"apps/WAITING/a?status={own}") == 200
    assert shown(eureka, "WAITING")[0] == "UP"
    eureka.register("WAITING", "a", status=own)
    assert shown(eureka, "WAITING")[0] == own


def test_up_hides_no_failure_that_another_api_has_reported(cluster, eureka):
    register_natively(cluster, "failing", "a", state=CRITICAL)
    assert eureka.status("PUT", "apps/FAILING/a/status?value=UP") == 200
    assert shown(eureka, "FAILING")[0] == "DOWN"


def test_the_status_that_an_instance_has_already_becomes_no_override(eureka):
    eureka.register("SAME", "a", status="STARTING")
    assert eureka.status("PUT", "apps/SAME/a/status?value=STARTING") == 200
    eureka.register("SAME", "a", status="UP")
    assert shown(eureka, "SAME") == ("UP", "UNKNOWN")


def test_the_value_of_a_removed_override_becomes_the_own_status(eureka):
    eureka.register("VALUE", "a")
    assert eureka.status("DELETE", "apps/VALUE/a/status?value=DOWN") == 200
    assert shown(eureka, "VALUE") == ("UP", "UNKNOWN")
    assert eureka.status("PUT", "apps/VALUE/a/status?value=OUT_OF_SERVICE") == 200
    assert eureka.status("DELETE", "apps/VALUE/a/status?value=STARTING") == 200
    assert shown(eureka, "VALUE") == ("STARTING", "UNKNOWN")


@pytest.mark.parametrize(
    ("duration", "renewal", "ttl_s"),
    [(40, 39, 80), (40, 60, 80), (20, None, 40), (2_000_000, 30, 2_592_000), (2**31 - 1, 30, 0)],
)
def test_a_lease_lasts_twice_as_long(cluster, eureka, duration, renewal, ttl_s):
    eureka.register("TWICE", "a", leaseInfo={"durationInSecs": duration, "renewalIntervalInSecs": renewal})
    assert stored(cluster, "twice").ttl_s == ttl_s
    assert eureka.instance("TWICE", "a")["leaseInfo"]["durationInSecs"] == duration
    assert eureka.status("PUT", "apps/TWICE/a") == 200


@pytest.mark.parametrize("metadata", [{"routes": "r" * 30_000}, {f"route.{number}": "x" for number in range(500)}])
def test_metadata_may_have_long_values_and_many_pairs(eureka, metadata):
    eureka.register("ROUTES", "a", metadata=metadata)
    assert eureka.instance("ROUTES", "a")["metadata"] == metadata


@pytest.mark.parametrize(
    ("fields", "url"),
    [
        ({"ports": [{"number": 8080}]}, "http://127.0.0.8:8080/actuator/health"),
        ({"ports": [{"name": "https", "number": 8443}], "address": "::1"}, "https://[::1]:8443/actuator/health"),
        ({"checks": [{"id": "web", "port": 9, "http": {"path": "/ready?x=1"}}]}, "http://127.0.0.8:9/ready?x=1"),
        ({"metadata": {"eureka-health": "http://a.test/own"}}, "http://a.test/own"),
    ],
)
def test_an_instance_of_another_api_has_a_health_url(cluster, eureka, fields, url):
    register_natively(cluster, "watched", "a", **fields)
    assert eureka.instance("WATCHED", "a")["healthCheckUrl"] == url
    assert [each.text for each in eureka.xml("apps/WATCHED/a").iter("healthCheckUrl")] == [url]


@pytest.mark.parametrize("fields", [{"ttl_s": 600}, {"checks": [{"id": "disk", "ttl": {"ttl_s": 600}}]}])
def test_metadata_of_an_instance_that_another_api_monitors_changes_nothing_else(cluster, eureka, fields):
    register_natively(cluster, "owned", "a", **fields)
    before = stored(cluster, "owned")
    assert eureka.status("PUT", "apps/OWNED/a/metadata?k=v") == 200
    after = stored(cluster, "owned")
    assert (after.metadata, after.generation, after.state) == ({"k": "v"}, before.generation, before.state)
    assert (after.ttl_s, after.checks, after.check_status) == (before.ttl_s, before.checks, before.check_status)


def test_a_heartbeat_gets_through_when_idle_clients_fill_the_port(eureka):
    count = 10_001
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    if most < 12_000:
        pytest.skip("needs 12,000 file descriptors")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    eureka.register("CROWD", "a")
    host, port = eureka.endpoint.split(":")
    with contextlib.ExitStack() as stack:
        idle = [stack.enter_context(socket.create_connection((host, port), 60)) for _ in range(count)]
        assert eureka.status("PUT", "apps/CROWD/a") == 200
        assert idle[0].recv(1) == b""


def test_a_registration_can_bring_an_override(cluster, eureka):
    eureka.register("BROUGHT", "a", overriddenstatus="OUT_OF_SERVICE")
    assert stored(cluster, "brought").draining


def test_a_change_of_metadata_keeps_everything_else(cluster, eureka):
    register_natively(cluster, "meta", "a", state=WARNING, tags=["blue"], metadata={"a": "1", "b": "1"})
    cluster.root.Registry.Drain(instance={"service": "meta", "id": "a"})
    assert eureka.status("PUT", "apps/META/a/metadata?b=2&c=x%20y&zone=west") == 200
    assert eureka.instance("META", "a")["metadata"] == {"a": "1", "b": "2", "c": "x y", "zone": "west"}
    instance = stored(cluster, "meta")
    assert (instance.zone, list(instance.tags), instance.draining) == ("west", ["blue"], True)
    assert eureka.status("DELETE", "apps/META/a/status") == 200
    assert stored(cluster, "meta").state == WARNING


def test_services_that_differ_in_case_form_one_application(cluster, eureka):
    register_natively(cluster, "Cased", "both", zone="capital")
    register_natively(cluster, "Cased", "only")
    register_natively(cluster, "cased", "both", zone="lower")

    def zones():
        instances = eureka.json("apps/CASED")["application"]["instance"]
        return sorted((one["instanceId"], one["metadata"].get("zone", "")) for one in instances)

    assert zones() == [("both", "lower"), ("only", "")]
    assert eureka.status("PUT", "apps/CASED/only/status?value=OUT_OF_SERVICE") == 200
    assert shown(eureka, "CASED", "only")[0] == "OUT_OF_SERVICE"
    assert eureka.status("DELETE", "apps/CASED/both") == 200
    assert zones() == [("both", "capital"), ("only", "")]


def body_with(**fields):
    return json.dumps({"instance": instance_of("BAD", "a", **fields)})


BAD_BODIES = {
    "empty": ("", "not valid JSON"),
    "cut JSON": ('{"instance": {', "not valid JSON: line 1"),
    "not UTF-8": (body_with(hostName="HOST").encode().replace(b"HOST", b"\xff"), "not valid JSON"),
    "deep JSON": ("[" * 100_000, "100 levels"),
    "a list": ("[]", "has no instance"),
    "a text": ('{"instance": "x"}', "has no instance"),
    "cut XML": ("<instance><app>", "not valid XML: line 1"),
    "crossed XML": ("<instance><a></instance></a>", "mismatched tag"),
    "deep XML": ("<a>" * 40_000, "100 levels"),
    "deep empty element": ("<a>" * 100 + "<a/>", "100 levels"),
    "DTD": ('<!DOCTYPE instance [<!ENTITY a "BAD">]><instance><app>&a;</app></instance>', "DTD is not allowed"),
    "empty DTD": ("<!DOCTYPE instance><instance/>", "DTD is not allowed"),
    "unknown entity": ("<instance><app>&a;</app></instance>", "undefined entity"),
    "another root": ("<application><name>x</name></application>", "has no instance"),
    "no app": (body_with(app=...), '"app" is missing'),
    "another app": (body_with(app="GOOD"), "differs from"),
    "no host": (body_with(hostName=" "), '"hostName" is missing'),
    "no address": (body_with(ipAddr=None), '"ipAddr" is missing'),
    "no data centre": (body_with(dataCenterInfo=...), '"dataCenterInfo.name" is missing'),
    "a list as a text": (body_with(hostName=["a"]), '"hostName" is not a text'),
    "large port": (body_with(port=65536), "from 0 to 65535"),
    "bad switch": (body_with(port={"$": 80, "@enabled": "perhaps"}), "neither true nor false"),
    "long lease": (body_with(leaseInfo={"durationInSecs": 2**31}), "from 0 to 2147483647"),
    "negative timestamp": (body_with(lastDirtyTimestamp=-1), "whole number"),
    "metadata as a list": (body_with(metadata=[1]), "is not an object"),
    "nested metadata": (body_with(metadata={"a": {"b": 1}}), '"a" is not a text'),
    "much metadata": (body_with(metadata={f"k{n}": "" for n in range(512)}), "at most 512 pairs"),
    "control character": (body_with(instanceId="a\n"), "control character"),
}


@pytest.mark.parametrize("case", BAD_BODIES)
def test_a_bad_registration_gets_400_with_its_cause(eureka, case):
    body, cause = BAD_BODIES[case]
    answer = eureka.ask("POST", "apps/BAD", body)
    assert answer.status == 400 and cause in json.loads(answer.body)["message"], answer
    assert eureka.status("GET", "apps/BAD") == 404


def test_the_largest_metadata_fits_and_a_larger_body_gets_413(eureka):
    metadata = {f"{n:0128}": "v" * 1024 for n in range(63)}
    eureka.register("LARGE", "a", metadata=metadata)
    assert eureka.instance("LARGE", "a")["metadata"] == metadata
    assert eureka.status("PUT", "apps/LARGE/a/metadata?one=" + "more" * 300) == 400
    assert eureka.ask("POST", "apps/LARGE", " " * (128 * 1024 + 1)).status == 413


@pytest.mark.parametrize(
    ("method", "path", "status"),
    [
        ("PUT", "a/status", 400),
        ("PUT", "a/status?value=FINE", 400),
        ("PUT", "a?lastDirtyTimestamp=now", 400),
        ("PUT", "a/metadata?k=%FF", 400),
        ("PUT", "a/metadata?eureka-host=x", 400),
        ("DELETE", "a/status?value=FINE", 400),
        ("DELETE", "a/metadata", 404),
        ("POST", "a", 400),
        ("PUT", "b/status?value=UP", 404),
        ("PUT", "b/metadata?k=v", 404),
        ("DELETE", "b/status", 404),
        ("DELETE", "", 404),
        ("PUT", "%FF", 404),
    ],
)
def test_a_bad_change_is_refused(cluster, eureka, method, path, status):
    eureka.register("KEPT", "a")
    before = stored(cluster, "kept")
    assert eureka.status(method, f"apps/KEPT/{path}") == status
    assert stored(cluster, "kept") == before
