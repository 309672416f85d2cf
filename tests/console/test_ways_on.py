"""Each advice has its button, each page has its link, and input and errors are fit for people."""

import re

import pytest
from browser import LAPTOP, PHONE
from calls import encode
from harness.auth import READ, grant
from selenium.webdriver.common.action_chains import ActionChains


@pytest.mark.parametrize("size", [LAPTOP, PHONE])
def test_each_page_is_reachable_at_each_width(logged_in, size):
    console = logged_in("root")
    console.resize(size)
    for section, page in (("Overview", "Load"), ("Services", "History"), ("Keys", "Leases"), ("Keys", "ZooKeeper")):
        console.click(section)
        console.click(page)
        console.wait(lambda page=page: f"#/{page.lower()}" in console.driver.current_url, page)
    console.expect("root", within=".phone-menu" if size == PHONE else "nav")


def test_the_drafts_and_the_history_begin_on_a_laptops_first_screen(console, calls):
    calls.publish("fold/prod/shop", {f"item-{number}": "v" for number in range(18)})
    console.resize(LAPTOP)
    console.open("config", namespace="fold/prod/shop")
    console.expect("Release 1", within=".past")
    assert console.script("return document.querySelector('.past').getBoundingClientRect().top") < LAPTOP[1] / 2


def test_the_bar_keeps_its_command_while_the_pointer_goes_to_it(console, calls):
    calls.register({"service": "pointed", "id": "a"})
    console.open("service", service="pointed", instance="a")
    console.expect("Deregister")
    button = console.driver.find_element("xpath", "//button[.='Deregister']")
    ActionChains(console.driver).move_to_element(button).perform()
    console.expect("service deregister", within=".cli")
    for selector in ("h1", ".cli button"):
        ActionChains(console.driver, duration=0).move_to_element(
            console.driver.find_element("css selector", selector)
        ).perform()
    assert "service deregister" in console.command()


def test_a_busy_key_can_be_replaced_and_deleted_on_purpose(console, calls):
    calls.put("busy/a", "1")
    console.open("keys", prefix="busy/", key="busy/a")
    console.fill("Value", "mine")
    calls.put("busy/a", "2")
    console.expect("Overwrite any change")
    calls.put("busy/a", "not yet seen")
    console.click("Overwrite any change")
    console.expect("Version 4")
    console.click("Delete")
    (box,) = console.texts("dialog .pick")
    console.fill(box, True)
    console.fill("Type busy/a to confirm", "busy/a")
    calls.put("busy/a", "3")
    console.click("Delete")
    console.wait(lambda: calls.get("busy/a") is None, "the deletion")


def test_keys_have_a_previous_page(console, calls):
    calls.put_all(f"paged/{number:03}" for number in range(120))
    console.open("keys", prefix="paged/")
    for label, first in (("Next page", 50), ("Next page", 100), ("Previous page", 50)):
        console.click(label)
        console.expect_rows(f"{number:03}" for number in range(first, min(first + 50, 120)))


def test_a_protection_marks_the_free_undo_and_offers_a_draft_for_the_rest(guarded, logged_in):
    name, root = "marked/prod/shop", guarded.calls_of("root")
    for pool in "123":
        root.publish(name, {"pool": pool})
    guarded.root.Config.Protect(protection={"scope": name, "review": True})
    console = logged_in("ann")
    console.open("config", namespace=name)
    console.expect("free undo")
    assert console.texts(".past button") == ["Roll back", "Open as a draft"]
    console.act("Open as a draft")
    assert root.drafted(name, "from-1") == {"pool": "1"}


def test_an_aborted_secret_rolls_out_again_until_a_later_release_comes(console, calls):
    name = "again/prod/shop"
    calls.publish(name, {}, {"set": [{"key": "password", "value": "old", "secret": True}]})
    rollout = {"steps": [{"selectors": [{"percent": 50}]}]}
    calls.publish(name, {}, {"set": [{"key": "password", "value": "new", "secret": True}]}, rollout=rollout)
    calls.post("/v1/config/abort-rollout", namespace=name)
    console.open("rollout", namespace=name)
    assert "--restore-secrets" in console.act("Roll out again", {"Secrets": "Restore the earlier values"})
    console.expect("Release 3 is rolling out")
    calls.post("/v1/config/abort-rollout", namespace=name)
    console.expect("Roll out again")
    calls.publish(name, {"hotfix": "1"})
    console.expect_gone("Roll out again")


def test_a_reader_meets_no_refusal_and_leaves_none_in_the_audit_log(guarded, logged_in):
    root = guarded.calls_of("root")
    guarded.user("reader", (READ, b"mine/", b"mine0"))
    grant(guarded.root, "reader", "service read", prefix=True)
    root.register({"service": "read", "id": "a"})
    console = logged_in("reader")
    console.open("keys")
    console.expect("mine/")
    console.open("service", service="read")
    console.expect("Watchers")
    console.expect_gone("Loading")
    assert "Refused" not in console.text()
    console = logged_in("root")
    console.open("audit")
    console.expect('add user "reader"')
    assert not [row for row in console.texts("tbody tr") if "\tfailed" in row and re.search("reader|no login", row)]


def test_a_lease_of_another_team_leaves_the_page_usable(guarded, logged_in):
    root = guarded.calls_of("root")
    guarded.user("tenant", (READ, b"ours/", b"ours0"))
    for lease, key in ((0xA1, "ours/a"), (0xB2, "theirs/a")):
        root.post("/v3/lease/grant", ID=lease, TTL=600)
        root.put(key, "v", lease=lease)
    console = logged_in("tenant")
    console.open("leases")
    console.expect_rows(["a1"])


def test_names_are_trimmed_and_values_are_not(console, calls):
    console.open("services")
    console.act("Register", {"Service": "trimmed ", "Instance id": " a", "Address": " 10.0.0.1:80 "})
    assert calls.instances("trimmed")["a"]["address"] == "10.0.0.1"
    console.open("keys")
    console.act("New key", {"Key": " trimmed/a ", "Value": " v "})
    assert calls.post("/v3/kv/range", key=encode("trimmed/a"))["kvs"][0]["value"] == encode(" v ")


def test_errors_are_in_plain_words(logged_in):
    console = logged_in("root")
    console.open("access", user="root")
    for label, fields, confirm, words in (
        ("Change the password", {"New password": "x" * 73}, None, "72 bytes at most"),
        ("Delete", {}, "root", "must stay while authentication is on"),
        ("New token", {"Lifetime in hours": "9" * 30}, None, "A number is not valid"),
    ):
        console.click(label)
        for name, value in (fields | ({f"Type {confirm} to confirm": confirm} if confirm else {})).items():
            console.fill(name, value)
        console.click(label)
        console.expect(words, within="dialog footer")
        console.click("Cancel")
