"""A message states what the member has answered, and old data is marked as old."""

from browser import MEMBER_FLAGS, Console
from calls import Calls, encode
from harness import Cluster, find_build_directory, find_server
from selenium.webdriver.common.action_chains import ActionChains
from test_config import report

CRITICAL = "INSTANCE_STATE_CRITICAL"


def drain(calls, service, id):
    calls.post("/v1/registry/drain", instance={"service": service, "id": id})


def test_a_double_click_saves_once(console, calls):
    calls.put("twice/a", "old")
    console.open("keys", prefix="twice/", key="twice/a")
    console.fill("Value", "new")
    ActionChains(console.driver).double_click(console.driver.find_element("css selector", ".side .btn.main")).perform()
    console.expect("Version 2")
    (message,) = console.texts(".toast")
    assert "The key is saved" in message


def test_a_button_waits_for_its_answer(console, calls):
    calls.register({"service": "waited", "id": "a"})
    console.open("service", service="waited", instance="a")
    with console.slow_answer("/v1/registry/drain"):
        console.submit("Drain", {"Reason": "new disk"})
        console.expect("Drain", within="dialog [aria-disabled=true]")
    console.expect("new disk")
    with console.slow_answer("/v1/registry/drain"):
        console.click("End the drain")
        console.wait(lambda: console.texts(".side [aria-disabled=true]"), "the button to wait")
    console.expect("a is passing, and is offered to callers", within=".toasts")


def test_an_instance_that_gets_no_calls_is_not_called_usable(console, calls):
    calls.register({"service": "unusable", "id": "dead", "state": CRITICAL}, {"service": "unusable", "id": "idle"})
    drain(calls, "unusable", "dead")
    drain(calls, "unusable", "idle")
    console.open("service", service="unusable", instance="dead")
    console.click("End the drain")
    console.expect("dead is critical, and gets no calls", within=".toasts")
    console.open("service", service="unusable", instance="idle")
    console.expect("idle", within=".side h2")
    console.act("Set state", {"State": "passing"})
    console.expect("idle is draining, and gets no calls", within=".toasts")


def test_a_rollout_is_not_called_published_and_holds_back_the_next_draft(console, calls):
    name = "behind/prod/shop"
    calls.publish(name, {"pool": "5"})
    calls.edit_draft(name, {"pool": "6"})
    console.open("draft", namespace=name)
    assert "--bake 90s" in console.act("Roll out in steps", {"Time for each step": "90s"})
    console.expect("Release 2 is rolling out.", within=".toasts")
    calls.edit_draft(name, {"pool": "7"})
    console.open("draft", namespace=name)
    console.expect("but release 2 is rolling out")
    assert "can be published" not in console.text()


def test_an_open_draft_says_who_has_published_it(guarded, logged_in):
    name, bob = "fate/prod/shop", guarded.calls_of("bob")
    guarded.calls_of("ann").edit_draft(name, {"pool": "5"})
    console = logged_in("ann")
    console.open("draft", namespace=name)
    console.expect("The draft can be published")
    bob.post("/v1/config/publish", namespace=name, draft="draft")
    console.expect("The draft was published as release 1 by bob.")


def test_a_publication_whose_answer_is_lost_is_found_again(console, calls):
    name = "lost-answer/prod/shop"
    calls.edit_draft(name, {"pool": "5"})
    console.open("draft", namespace=name)
    console.expect("The draft can be published")
    console.lose_answer("/v1/config/publish")
    console.submit("Publish")
    console.expect("may or may not have happened", within="dialog")
    console.expect("The draft was published as release 1")
    console.click("Publish")
    console.expect("The draft was published as release 1", within="dialog")


def test_all_parts_of_a_page_agree_on_held_instances(console, calls):
    calls.register(*({"service": "silent", "id": id, "ttlS": 1, "removeAfterS": 3600} for id in "abcd"))
    console.open("service", service="silent", instance="a")
    console.expect("0 of 4 instances healthy", "4 failed instances still offered", "4 not healthy")
    console.expect("held", within=".side .tag")
    assert console.texts("tbody .st").count("held") >= 4
    console.open("services", prefix="silent")
    console.expect("0 of 4", "degraded")
    calls.post("/v1/registry/deregister", instances=[{"service": "silent", "id": id} for id in "abcd"])


def test_the_overview_names_failures_before_drains(driver):
    with Cluster(find_server(None), 1, MEMBER_FLAGS) as own:
        calls = Calls(own.endpoints[0])
        for service in "abcde":
            calls.register({"service": service, "id": "1"}, {"service": service, "id": "2"})
            drain(calls, service, "1")
        calls.register(*({"service": "sixth", "id": str(n), "state": CRITICAL if n < 3 else 0} for n in range(10)))
        console = Console(driver, own.endpoints[0], str(find_build_directory() / "cairn"))
        console.open("overview")
        console.expect("sixth (7 of 10)", "a (1 draining)")
        assert console.text().index("sixth (") < console.text().index("a (1 draining)")
        console.check_clean()


def test_a_search_respects_the_port_and_offers_the_history(console, calls):
    ports = {"first": 8001, "second": 8002}
    calls.register(
        *({"service": "ported", "id": id, "address": "10.9.9.9", "ports": [{"number": n}]} for id, n in ports.items())
    )
    console.open("instances", address="10.9.9.9:8002")
    console.expect_rows(["second"])
    calls.post("/v1/registry/deregister", instances=[{"service": "ported", "id": "second"}])
    console.click("Search the history")
    console.expect("second", "deregistered")


def test_the_counts_of_an_ended_rollout_say_when_they_were_taken(console, calls, watch):
    name = "counted/prod/shop"
    calls.publish(name, {"pool": "5"})
    for client in "abc":
        watch("config", namespace=name, id=client, zone="north")
    steps = [{"selectors": [{"zones": [zone]}]} for zone in ("north", "south")]
    calls.publish(name, {"pool": "6"}, rollout={"steps": steps, "guard": {"maxRejected": 0}})
    console.wait(lambda: report(calls, name, "a"), "the first report")
    console.wait(lambda: report(calls, name, "b", rejected=True, reason="too many"), "the rejection")
    console.open("config", namespace=name)
    console.click("Its rollout")
    console.expect("When the guard decided: 1 of 3", "By its end, 1 of 3 selected clients had applied it")
    console.expect("a, b, c", within=".canaries")


def test_live_changes_keep_all_rows_of_a_large_deletion(console, calls):
    calls.put_all(f"wiped/{number:03}" for number in range(100))
    console.open("keys", prefix="wiped/", live="on")
    console.expect("watching")
    calls.post("/v3/kv/deleterange", key=encode("wiped/"), range_end=encode("wiped0"))
    console.expect("wiped/099", "of 100")
    console.click("Next page")
    console.expect("wiped/000")
