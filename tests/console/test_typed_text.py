"""No typed text is lost without a question."""

from calls import encode
from selenium.webdriver.common.keys import Keys

HOLDS_RELOAD = "return !dispatchEvent(new Event('beforeunload', {cancelable: true}))"


def typed(console):
    return console.field("Value").get_attribute("value")


def edit(console, calls, prefix, **fields):
    calls.put(f"{prefix}a", "stored", **fields)
    calls.put(f"{prefix}b", "other")
    console.open("keys", prefix=prefix, key=f"{prefix}a")
    console.fill("Value", "typed")


def test_leaving_an_edited_key_needs_an_answer(console, calls):
    edit(console, calls, "asked/")
    assert console.script(HOLDS_RELOAD)
    for leave in (lambda: console.press(Keys.ESCAPE), lambda: console.click("b"), lambda: console.click("Overview")):
        console.script("document.querySelector('.side').focus()")
        leave()
        console.expect("Discard your edit of asked/a?", within="dialog")
        console.click("Cancel")
        assert typed(console) == "typed"
    console.click("b")
    console.expect("Discard your edit", within="dialog")
    console.click("Discard my edit")
    console.wait(lambda: typed(console) == "other", "the other key")


def test_staying_leaves_the_browsers_history_whole(console, calls):
    console.open("services")
    console.open("leases")
    edit(console, calls, "stayed/")
    for _ in range(2):
        console.driver.back()
        console.click("Cancel")
        console.wait(lambda: "stayed" in console.driver.current_url, "the way back")
    console.fill("Value", "stored")
    console.driver.back()
    console.expect("Leases", within="h1")


def test_leaving_a_saved_key_needs_none(console, calls):
    edit(console, calls, "saved/")
    console.click("Save")
    console.expect("The key is saved", within=".toasts")
    assert not console.script(HOLDS_RELOAD)
    console.click("b")
    console.wait(lambda: typed(console) == "other", "the other key")


def test_the_text_outlasts_the_deletion_of_its_key(console, calls):
    edit(console, calls, "deleted/")
    calls.post("/v3/kv/deleterange", key=encode("deleted/a"))
    console.expect("The key was deleted while you were editing")
    console.click("Create it again")
    console.wait(lambda: calls.get("deleted/a") == b"typed", "the new key")


def test_the_text_outlasts_the_lease_of_its_key(console, calls):
    lease = calls.post("/v3/lease/grant", TTL=600)["ID"]
    edit(console, calls, "leased/", lease=lease)
    calls.post("/v3/lease/revoke", ID=lease)
    console.expect("its lease has ended")
    assert typed(console) == "typed"
    console.click("Discard my edit")


def test_what_is_typed_during_a_slow_save_stays(console, calls):
    edit(console, calls, "slow/")
    with console.slow_answer("/v3/kv/txn"):
        console.click("Save")
        console.wait(lambda: calls.get("slow/a") == b"typed", "the write")
        console.fill("Value", "typed on")
    console.expect("The key is saved", within=".toasts")
    assert typed(console) == "typed on"
    console.click("Save")
    console.wait(lambda: calls.get("slow/a") == b"typed on", "the second write")


def test_live_changes_outlast_a_look_at_a_key(console, calls):
    console.open("keys", prefix="visited/", live="on")
    console.expect("watching")
    calls.put("visited/deep/a", "first")
    console.click("visited/deep/a")
    console.wait(lambda: typed(console) == "first", "the key")
    console.driver.back()
    console.wait(lambda: not console.texts(".side"), "the panel to close")
    console.expect("visited/deep/a", "first")
