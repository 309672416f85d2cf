"""No action rests on something that the person has not seen."""

import pytest
from calls import encode


def test_a_reviewer_reads_a_changed_draft_again_before_he_can_publish_it(guarded, logged_in):
    name, root, ann = "reread/prod/shop", guarded.calls_of("root"), guarded.calls_of("ann")
    root.publish(name, {"pool": "5"})
    guarded.root.Config.Protect(protection={"scope": name, "review": True})
    ann.edit_draft(name, {"pool": "20"})
    console = logged_in("bob")
    console.open("draft", namespace=name)
    console.expect("The draft can be published")
    ann.edit_draft(name, {"pool": "2000"})
    console.expect("last by ann", "since you read it", "2000", within=".unread")
    console.click(name)
    console.expect("History")
    console.driver.back()
    console.expect("last by ann", "since you read it", "2000", within=".unread")
    assert "Publish" not in console.texts("button")

    console.click("I have read the change")
    console.click("Publish")
    console.expect("Cancel", within="dialog")
    ann.edit_draft(name, {"pool": "3000"})
    console.click("Publish")
    console.expect("ann has changed the draft", within="dialog")
    assert root.items(name) == {"pool": "5"}
    console.click("Cancel")
    console.click("I have read the change")
    console.act("Publish")
    assert root.items(name) == {"pool": "3000"}


def test_an_own_edit_does_not_hide_one_that_has_overtaken_it(console, calls):
    name = "overtaken/prod/shop"
    calls.edit_draft(name, {"pool": "20"})
    console.open("draft", namespace=name)
    console.expect("The draft can be published")
    with console.slow_request("/v1/config/edit-draft"):
        console.submit("Add an item", {"Key": "timeout", "Value": "3s"})
        console.wait(lambda: console.script("return window.isHeld"), "the request")
        calls.edit_draft(name, {"pool": "2000"})
    console.expect("2000", "timeout", within=".unread")


def test_a_reason_answers_only_a_rejection_that_its_editor_has_seen(console, calls):
    name = "answered/prod/shop"
    revision = calls.edit_draft(name, {"pool": "20"})["draft"]["revision"]
    console.open("draft", namespace=name)
    console.click("Give a reason")
    console.fill("Reason", "for the sale")
    calls.post("/v1/config/reject-draft", namespace=name, reason="an outage", draftRevision=revision)
    console.click("Give a reason")
    console.expect("has just turned it down: an outage", within="dialog")
    assert calls.post("/v1/config/draft", namespace=name)["draft"]["rejection"]
    console.click("Ask again")
    console.expect("for the sale")


@pytest.mark.parametrize("label", ["Discard", "Start over"])
def test_the_end_of_a_draft_spares_an_edit_that_has_come_meanwhile(console, calls, label):
    name = f"spared/prod/{label.split()[0].lower()}"
    calls.edit_draft(name, {"ann": "1"})
    console.open("draft", namespace=name)
    console.click(label)
    console.fill("Type draft to confirm", "draft")
    calls.edit_draft(name, {"bob": "2"})
    console.click(label)
    console.expect("has changed meanwhile", within="dialog")
    assert calls.drafted(name) == {"ann": "1", "bob": "2"}
    console.click("Cancel")
    console.click("I have read the change")
    console.act(label, confirm="draft")


def test_a_reviewer_can_read_a_long_file_to_its_end(console, calls):
    calls.edit_draft("readable/prod/shop", {"hosts": "\n".join(f"host-{number}" for number in range(1, 601))})
    console.open("draft", namespace="readable/prod/shop")
    console.click("Show 100 more lines")
    console.expect("host-600")


def test_a_draft_names_its_parents_and_both_formats(console, calls):
    old, new, name = (f"named/prod/{each}" for each in ("old", "new", "shop"))
    calls.publish(old, {"a": "1"})
    calls.publish(new, {"a": "1"})
    calls.publish(name, {"limits": "{}"}, {"parents": {"parents": [{"namespace": old}]}})
    item = {"key": "limits", "value": "{}", "format": "CONFIG_FORMAT_JSON"}
    calls.edit_draft(name, {}, {"set": [item], "parents": {"parents": [{"namespace": new}]}})
    console.open("draft", namespace=name)
    console.expect(f"The parents change from {old} to {new}.", "text → json")


def test_two_people_with_one_name_for_their_drafts_are_asked_and_can_drop_an_edit(guarded, logged_in):
    name, ann = "joined/prod/shop", guarded.calls_of("ann")
    ann.publish(name, {"pool": "5"})
    ann.edit_draft(name, {"pool": "20"})
    console = logged_in("bob")
    console.open("draft", namespace=name)
    console.expect("pool")
    console.click(name)
    console.expect("History")
    console.submit("Add an item", {"Key": "timeout", "Value": "3s"})
    console.expect("has changes by ann", within="dialog")
    assert ann.drafted(name) == {"pool": "20"}
    console.click("Add to that draft")
    console.expect("Edited by ann, bob")
    console.act("Drop", near="timeout")
    assert ann.drafted(name) == {"pool": "20"}


def test_nobody_is_asked_about_a_draft_of_their_own(guarded, logged_in):
    name, ann = "alone/prod/shop", guarded.calls_of("ann")
    ann.publish(name, {"pool": "5"})
    ann.edit_draft(name, {"pool": "20"})
    console = logged_in("ann")
    console.open("config", namespace=name)
    console.act("Add an item", {"Key": "timeout", "Value": "3s"})
    console.act("Add an item", {"Key": "retries", "Value": "2"})
    console.expect("retries", "The draft can be published")


def test_the_question_before_a_revocation_has_the_present_count(console, calls):
    lease = calls.post("/v3/lease/grant", TTL=600)["ID"]
    calls.put("counted/1", "v", lease=lease)
    console.open("leases", lease=lease)
    console.click("Revoke")
    console.expect("deletes 1 key.", within="dialog")
    calls.put("counted/2", "v", lease=lease)
    calls.put("counted/3", "v", lease=lease)
    console.expect("deletes 3 keys.", within="dialog")
    console.fill(f"Type {int(lease):x} to confirm", f"{int(lease):x}")
    console.click("Revoke")
    console.expect("revoked, with 3 keys", within=".toasts")


def test_a_right_on_keys_needs_a_key_and_adds_to_the_earlier_right(guarded, logged_in):
    root = guarded.calls_of("root")
    root.post("/v3/auth/role/add", name="team")
    console = logged_in("root")
    console.open("access", role="team")
    console.submit("Grant keys")
    console.expect("Give a key", within="dialog footer")
    assert not root.post("/v3/auth/role/get", role="team").get("perm")
    console.click("Cancel")
    console.act("Grant keys", {"Key": "team/"})
    console.expect("keys read team/*")
    console.act("Grant keys", {"Action": "write", "Key": "team/"})
    both = {"permType": "READWRITE", "key": encode("team/"), "range_end": encode("team0")}
    assert root.post("/v3/auth/role/get", role="team")["perm"] == [both]
