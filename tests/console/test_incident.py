"""The pages find the failures among more rows than they load."""

import contextlib
import re

from harness.auth import send_http
from selenium.webdriver.common.keys import Keys
from test_config import report

FILTER = "Id, address, zone:Z, version:V or tag:T"
COLOUR = """
const label = [...document.querySelectorAll("dt .st")].find((each) => each.innerText === arguments[0]);
return getComputedStyle(label).color;
"""
# Returns the cells whose text is hidden in part, or takes several lines.
CUT_CELLS = """
return [...document.querySelectorAll("tbody :is(th, td), tbody a")].filter((cell) => {
  const range = document.createRange();
  range.selectNodeContents(cell);
  const isWrapped = !cell.children.length && range.getClientRects().length > 1;
  return isWrapped || cell.scrollWidth > cell.clientWidth;
}).map((cell) => cell.textContent);
"""


def largest_answer(console):
    return console.script("return Math.max(...performance.getEntriesByType('resource').map((a) => a.transferSize))")


def register_many(calls, service, kind, count, state):
    instances = [{"service": service, "id": f"{kind}-{n:04}", "state": f"INSTANCE_STATE_{state}"} for n in range(count)]
    for first in range(0, count, 1000):
        calls.register(*instances[first : first + 1000])
    return [each["id"] for each in instances]


def test_the_failures_of_a_large_service_are_counted_and_come_first(console, calls):
    well = register_many(calls, "wide", "5d9c", 1700, "PASSING")
    failed = register_many(calls, "wide", "f84c", 300, "CRITICAL")
    console.open("service", service="wide")
    console.expect("1,700 of 2,000 instances healthy", within=".head .warning")
    console.expect_rows(failed[:50])
    console.click("Last page")
    console.expect_rows(well[-50:])
    console.click("Previous page")
    console.expect("1,901 to 1,950 of 2,000")
    console.click("Not healthy")
    console.expect("1 to 50 of 300")
    console.open("service", service="wide", show="failing", after="1000")
    console.expect("251 to 300 of 300")
    console.fill(FILTER, "F84C-029")
    console.expect_rows(failed[290:])
    console.expect("1,700 of 2,000 instances healthy", "10 instances found, 10 not healthy")
    console.open("service", service="wide", instance=well[-1])
    console.expect(well[-1], "Drain", within="aside")
    console.open("service", service="wide", instance="replaced", filter="zone:a zone:b", afterSecond="{damaged")
    console.expect("The instance replaced is not registered.", "give only one “zone:”")
    console.fill(FILTER, "5d9c")
    console.expect("No client watches this service.")
    console.open("overview")
    console.expect("partly healthy")


def test_an_address_shows_what_runs_on_the_host(console, calls):
    calls.register(
        {"service": "hosted", "id": "fine", "address": "10.7.0.7"},
        {"service": "hosted", "id": "next-door", "address": "10.7.0.71"},
        {"namespace": "data", "service": "db", "id": "down", "address": "10.7.0.7", "state": "INSTANCE_STATE_CRITICAL"},
    )
    console.open("leases")
    console.expect("Leases")
    console.press(Keys.CONTROL, "k")
    console.fill("Find or do", "10.7.0.7")
    console.expect("instances at this address", within="dialog")
    console.press(Keys.ENTER)
    console.expect_rows(["down", "fine"])
    assert console.command() == "cairn service find 10.7.0.7"
    console.click("down")
    console.expect("Reported as critical", within="aside")
    console.click("10.7.0.7")
    console.expect_rows(["down", "fine"])


def test_names_from_a_cloud_take_the_room_that_the_table_has(console, calls):
    names = {"id": "checkout-api-7d9f8b6c5d-x2x9q", "zone": "northamerica-northeast2-b", "version": "2027.1.3-4f9c2ab"}
    address = "ip-10-24-113-207.ec2.internal"
    calls.register({"service": "cloudy", "address": address, "ports": [{"number": 8443}], **names})
    console.open("service", service="cloudy")
    console.expect(*names.values(), f"{address}:8443", within="table")
    assert not console.script(CUT_CELLS)


def test_long_tags_leave_room_for_the_name_of_a_service(console, calls):
    name = "tagged-catalog-event-consumer"
    calls.register({"service": name, "id": "a", "tags": [f"traefik.http.routers.{n}={'x' * 60}" for n in range(4)]})
    console.open("services", prefix=f" {name} ")
    console.expect(name, "traefik.http.routers.3", within="table")
    assert name not in console.script(CUT_CELLS)


def test_a_tag_for_each_instance_is_only_counted(console, calls):
    calls.register(*({"service": "podded", "id": str(n), "tags": ["blue", f"pod={'x' * 40}{n}"]} for n in range(9)))
    console.open("services", prefix="podded")
    console.expect("blue and 9 more", within="table")


def test_the_picture_of_dependencies_finds_the_namespace_and_shows_a_failing_service(console, calls, watch):
    calls.register(*({"namespace": "mall", "service": name, "id": "a"} for name in ("till", *"abcdefgh")))
    calls.register({"namespace": "mall", "service": "z-dead", "id": "a", "state": "INSTANCE_STATE_CRITICAL"})
    for used in (*"abcdefgh" * 2, "z-dead", "z-gone"):
        watch("registry", namespace="mall", service=used, client_name="till")
    watch("registry", namespace="mall", service="till", client_name="shopper")
    console.open("graph", service="till")
    console.expect("In mall", "shopper", "Uses (8 of 10)", within="svg.web")
    console.expect("z-dead", "z-gone", within="svg.web .bad")
    console.open("graph", service="z-gone", namespace="another")
    console.expect_gone("z-dead")
    console.expect("In mall", "till", within="svg.web")


def test_the_overview_names_rollouts_and_the_latest_releases(console, calls):
    plan = {"steps": [{"selectors": [{"percent": 10}]}]}
    for name in ("quiet", "running", "stopped"):
        calls.publish(f"latest/prod/{name}", {"k": "1"})
    for name in ("running", "stopped"):
        calls.publish(f"latest/prod/{name}", {"k": "2"}, rollout=plan, author="ann", comment=f"why {name}")
    calls.post("/v1/config/abort-rollout", namespace="latest/prod/stopped")
    console.open("overview")
    console.expect("aborted, with no release since", "latest/prod/stopped", "latest/prod/running", within=".finds")
    console.expect("latest/prod/stopped\t2\taborted\tann\twhy stopped", "latest/prod/running\t2\trolling out")
    console.open("configs", prefix="latest/")
    console.expect_rows(f"latest/prod/{name}" for name in ("stopped", "running", "quiet"))
    calls.publish("latest/prod/stopped", {"k": "3"})
    console.expect_rows(f"latest/prod/{name}" for name in ("running", "quiet", "stopped"))
    console.click("Newest first")
    console.expect_rows(f"latest/prod/{name}" for name in ("stopped", "running", "quiet"))
    calls.post("/v1/config/promote-rollout", namespace="latest/prod/running", complete=True)
    console.expect_rows(f"latest/prod/{name}" for name in ("running", "stopped", "quiet"))


def test_the_client_that_rejects_a_rollout_comes_first_and_no_zero_is_red(console, calls, watch):
    name = "crowded/prod/shop"
    calls.publish(name, {"k": "1"})
    clients = [f"web-{number:02}" for number in range(60)]
    for client in clients:
        watch("config", namespace=name, id=client)
    plan = {"steps": [{"selectors": [{"percent": 100}]}], "guard": {"maxRejected": 1}}
    calls.publish(name, {"k": "2"}, rollout=plan)
    console.open("rollout", namespace=name)
    console.expect("60 watching", "0 of 60 selected clients")
    grey = console.script(COLOUR, "Applied")
    assert console.script(COLOUR, "Rejected") == console.script(COLOUR, "Lost") == grey
    assert report(calls, name, clients[-1], rejected=True, reason="no")
    console.wait(lambda: console.script(COLOUR, "Rejected") != grey, "a red count")
    console.wait(lambda: console.texts("tbody th .m") == [clients[-1], *clients[:49]], "the rejection on top")
    console.click("Next page")
    console.wait(lambda: console.texts("tbody th .m") == clients[49:-1], "the other clients")
    console.open("config", namespace=name)
    console.expect("Release 2 is rolling out, rejected by 1 client", within=".head .critical")
    console.click("List the clients")
    console.wait(lambda: console.texts("tbody th .m")[:1] == clients[-1:], "the clients' own page")
    assert console.command() == f"cairn config clients {name}"
    newer = [f"crowded/prod/newer-{number}" for number in range(6)]
    for other in newer:
        calls.publish(other, {"k": "1"})
        calls.publish(other, {"k": "2"}, rollout={"steps": [{"selectors": [{"percent": 100}]}]})
    console.open("overview")
    console.expect("running, 1 rejected by clients", f"{name} (rejected by 1 client)", within=".finds")
    console.press(Keys.CONTROL, "k")
    console.fill("Find or do", "crowded/ ")
    console.click("crowded/all configurations with this text")
    console.expect_rows([name, *newer])
    for each in (name, *newer):
        calls.post("/v1/config/delete", namespace=each, abortRollout=True, despiteClients=True)


def test_a_large_configuration_loads_in_pages(console, calls):
    name, keys = "bulky/prod/shop", [f"route-{number:04}" for number in range(1500)]
    for first in range(0, len(keys), 500):
        calls.publish(name, {key: f"{'x' * 2000} end of {key}" for key in keys[first : first + 500]})
    console.open("config", namespace=name)
    console.expect_rows(keys[:50])
    console.click("Last page")
    console.expect_rows(keys[-50:])
    console.fill("Key or value", "end of route-077")
    console.expect_rows(keys[770:780])
    console.click(keys[777])
    console.expect(f"end of {keys[777]}", within="aside")
    assert not set(console.script(CUT_CELLS)) & set(keys)
    console.open("config", namespace=name, item="removed")
    console.expect("no such item", within="aside")
    calls.publish(name, dict.fromkeys(keys[:500], "y"), rollout={"steps": [{"selectors": [{"percent": 10}]}]})
    console.open("rollout", namespace=name)
    console.expect("Show the differences")
    assert largest_answer(console) < 200_000
    console.click("Show the differences")
    console.expect("1 to 50 of 500")
    calls.post("/v1/config/delete", namespace=name, abortRollout=True)


def test_a_folder_of_large_values_loads_only_the_first(console, calls):
    for number in range(5):
        calls.put(f"charts/{number}", "x" * 300_000)
    console.open("keys", prefix="charts/")
    console.expect("x…", "(not loaded)")
    assert largest_answer(console) < 500_000


def test_the_watchers_of_all_members_are_counted_and_paged(console, cluster):
    with contextlib.ExitStack() as connections:
        for number in range(120):
            target = f"/v1/registry/watch?service=famous&client_name=fan-{number // 2:02}"
            connection = send_http(cluster.endpoints[number % 3], "GET", target)
            connections.enter_context(contextlib.closing(connection))
            assert connections.enter_context(connection.getresponse()).status == 200
        console.open("service", service="famous")
        console.expect("120 watches", "fan-24")
        console.click("Next page")
        console.expect("fan-25", "fan-49")
        console.open("graph", service="famous")
        console.expect("120 watches", "fan-49\tfamous\tdefault\t2")
        own_watch = send_http(cluster.endpoints[0], "GET", "/v1/registry/watch?service=its-db&client_name=famous")
        connections.enter_context(contextlib.closing(own_watch))
        console.expect("its-db", within="svg.web")
        console.click("Next page")
        console.expect("fan-50")
        assert re.findall(r"fan-(\d+)\tfamous\tdefault\t2", console.text("tbody")) == [str(n) for n in range(50, 60)]
