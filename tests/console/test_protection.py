"""Reviews, emergencies and deletions in the console. test_sign_on.py has two people of one user."""

from harness.protections import edit_of

HTML = "<b data-injected>down</b>"


def with_a_draft(guarded, name, edit):
    guarded.root.Config.Publish(namespace=name, edit=edit_of(pool=5))
    guarded.root.Config.Protect(protection={"scope": name, "review": True, "min_bake_s": 1200})
    guarded.ann.EditDraft(namespace=name, draft="next", edit=edit)


def test_a_draft_waits_for_the_other_person_who_rolls_it_out_with_the_bake(guarded, logged_in):
    name = "review/prod/shop"
    with_a_draft(guarded, name, edit_of(pool=20) | {"schema": '{"title": "the new schema"}'})
    console = logged_in("ann")
    console.expect("Your configurations", name)
    assert "wait for your review" not in console.text()
    console.open("draft", namespace=name, draft="next")
    console.expect("The content passes its checks", "you have edited the draft")
    assert not console.texts(".well button")

    console = logged_in("bob")
    console.expect("Drafts that wait for your review")
    console.click(f"{name} next")
    console.expect("The draft can be published", "the new schema")
    assert "--bake 20m" in console.act("Roll out in steps")
    console.submit("Complete")
    console.expect("must be 20m old", within="dialog")
    console.click("Cancel")
    console.open("config", namespace=name)
    console.expect("written by ann, released by bob", f"Protected by {name}")


def test_a_reviewer_sees_the_new_guard_and_rolls_out_by_it(guarded, logged_in):
    name = "guarded/prod/shop"
    guarded.root.Config.Publish(namespace=name, edit=edit_of(pool=5) | {"guard": {"plan": {"bake_s": 3600}}})
    guarded.root.Config.Protect(protection={"scope": name, "review": True})
    plan = {"bake_s": 90, "guard": {"max_lost": 0}}
    guarded.ann.EditDraft(namespace=name, draft="next", edit=edit_of(pool=20) | {"guard": {"plan": plan}})
    console = logged_in("bob")
    console.open("draft", namespace=name, draft="next")
    console.expect("The draft can be published", "Guard: bake 60m", "New guard: bake 90s; max-lost 0")
    assert console.texts(".well button") == ["Roll out in steps"]
    assert "--bake" not in console.act("Roll out in steps")
    assert guarded.root.Config.GetRollout(namespace=name).rollout.plan.bake_s == 90
    console.open("config", namespace=name)
    console.expect("Guard: bake 90s; max-lost 0")


def test_root_overrides_a_protection_and_the_reason_stays_text(guarded, logged_in):
    name = "urgent/prod/shop"
    with_a_draft(guarded, name, edit_of(pool=20))
    console = logged_in("root")
    console.open("draft", namespace=name, draft="next")
    assert "--emergency" in console.act("Publish in an emergency", {"Reason for an emergency": HTML})
    console.expect(f"emergency: {HTML}")
    console.act("Roll back", confirm=name)
    console.expect("undo")
    console.submit("Delete", confirm=name)
    console.expect("no rollback could undo its deletion", within="dialog")
    console.fill("Reason for an emergency", "closed")
    console.click("Delete")
    console.expect_gone(name)


def test_a_deletion_names_the_clients_and_the_children(console, calls, watch):
    name, child = "in-use/prod/base", "in-use/prod/shop"
    calls.publish(name, {"pool": "5"})
    calls.publish(child, {}, edit={"parents": {"parents": [{"namespace": name}]}})
    watch("config", namespace=name, id=HTML)
    console.open("config", namespace=name)
    console.click("Delete")
    console.expect(f"in use by 1 client: {HTML}", f"must drop it first: {child}", within="dialog")
    console.click("Cancel")
    calls.publish(child, {}, edit={"parents": {}})
    console.submit("Delete", confirm=name)
    console.expect("clients watch it", within="dialog")
    console.click("Cancel")
    console.act("Delete", {"Delete it although clients may use it": True}, confirm=name)
    assert calls.items(name) == {}


def test_a_reviewer_turns_a_draft_down_and_its_editor_asks_again(guarded, logged_in):
    name = "words/prod/shop"
    with_a_draft(guarded, name, edit_of(pool=20))
    guarded.ann.EditDraft(namespace=name, draft="next", comment="for the sale")
    console = logged_in("bob")
    console.expect("Drafts that wait for your review", "for the sale")
    console.click(f"{name} next")
    console.check_command(console.act("Turn down", {"Reason": HTML}))

    console = logged_in("ann")
    console.open("draft", namespace=name, draft="next")
    console.expect("bob has turned it down", HTML)
    console.check_command(console.act("Ask again", {"Reason": "the database allows 50"}))
    console.expect_gone("bob has turned it down")
    assert guarded.ann.GetDraft(namespace=name, draft="next").draft.comment == "the database allows 50"
