"""Configurations: items, drafts, history and rollouts."""

import json

from browser import HTML, Document
from harness.mock_prometheus import vector


def report(calls, namespace, client, **fields):
    clients = calls.post("/v1/config/clients", namespace=namespace)["clients"]
    (version,) = (each["version"] for each in clients if each["clientId"] == client)
    return calls.post("/v1/config/report", namespace=namespace, clientId=client, version=version, **fields)["counted"]


def test_the_list_has_pages(console, calls):
    names = [f"many/prod/app-{number:02}" for number in range(52)]
    for name in names:
        calls.post("/v1/config/edit-draft", namespace=name, edit={"set": [{"key": "k"}]})
    console.open("configs")
    console.fill("Name contains", "ANY/prod")
    console.expect_rows(names[:50])
    console.click("Next page")
    console.expect_rows(names[50:])
    console.click("First page")
    console.expect_rows(names[:50])


def test_items_show_their_origin_and_are_hidden_and_removed(console, calls):
    calls.publish("origin/prod/common", {"currency": "EUR", "debug": "on", "port": "80"})
    parents = {"parents": {"parents": [{"namespace": "origin/prod/common"}]}}
    calls.publish("origin/prod/shop", {"port": "8080"}, parents)
    console.open("config", namespace="origin/prod/shop")
    console.expect("currency\tEUR\ttext\torigin/prod/common, release 1", "port\t8080\ttext\town, release 1")
    assert console.command() == "cairn config get origin/prod/shop"
    console.click("Inherited")
    console.expect_rows(["currency", "debug"])
    console.click("debug")
    console.act("Hide")
    console.open("config", namespace="origin/prod/shop", item="port")
    console.act("Remove")
    console.expect("debug\thidden", "port\tremoved")
    console.act("Publish")
    console.expect("(hides the parent's value)")
    assert calls.items("origin/prod/shop") == {"currency": "EUR", "port": "80"}


def test_two_distant_lines_of_a_long_file_stay_two_lines(console, calls):
    name, middle = "long/prod/shop", "".join(f"line {number % 3000}\n" for number in range(20_000))
    calls.post("/v1/config/publish", namespace=name, edit={"set": [{"key": "file", "value": f"a\n{middle}z"}]})
    calls.post("/v1/config/edit-draft", namespace=name, edit={"set": [{"key": "file", "value": f"A\n{middle}line 7"}]})
    console.open("draft", namespace=name)
    console.expect("What changes", "line 7")
    assert (console.texts(".diff .del"), console.texts(".diff .add")) == (["a", "z"], ["A", "line 7"])


def test_a_configuration_is_created_changed_rolled_back_and_deleted(console, calls):
    name = "life/prod/shop"
    console.open("configs")
    fields = {"Configuration": name, "Key": "limits", "Format": "yaml", "Value": Document("a: 1\nb: 2\nc: 3")}
    console.act("New configuration", fields)
    console.expect("The first release", "The draft can be published.")
    revision = calls.post("/v1/config/draft", namespace=name)["draft"]["revision"]
    command = f"cairn config publish {name} draft --draft-revision {revision} --comment first"
    assert console.act("Publish", {"Comment": "first"}) == command

    console.click("limits")
    console.act("Edit", {"Value": Document("a: 1\nb: 20\nc: 3\nd: 4")})
    console.expect("What changes", "b: 20")
    assert (console.texts(".diff .del"), console.texts(".diff .add")) == (["b: 2"], ["b: 20", "d: 4"])
    console.act("Add an item", {"Key": "offset", "Value": "-1"})
    console.act("Edit", {"Value": "-2"}, near="offset")
    console.expect("-2", within=".diff")
    assert calls.items(name) == {"limits": "a: 1\nb: 2\nc: 3"}
    console.act("Publish", {"Comment": "second"})
    console.expect("Release 2 current", "second", "first", within="aside")
    assert calls.items(name)["offset"] == "-2"

    console.click("Release 2")
    console.expect("From release 1 to release 2", "b: 20")
    assert console.command() == f"cairn config diff {name} 1 2"
    console.click(name)
    console.act("Roll back", {"Comment": "back"}, confirm=name, near="Release 1")
    console.expect("restores release 1")
    assert calls.items(name) == {"limits": "a: 1\nb: 2\nc: 3"}
    console.act("Delete", confirm=name)
    assert not calls.post("/v1/config/list", prefix=name)["configs"]


def test_a_draft_shows_a_broken_schema_and_a_newer_release(console, calls):
    name = "checked/prod/shop"
    calls.publish(name, {"port": "80"}, {"schema": '{"properties": {"port": {"pattern": "^[0-9]+$"}}}'})
    console.open("config", namespace=name)
    console.act("Add an item", {"Key": "port", "Value": "eighty", "Draft": "next"})
    console.expect("port", within=".well [role=alert]")
    calls.publish(name, {"port": "81"})
    console.expect("Release 2 was published in the meantime")
    console.act("Start over", confirm="next")
    console.expect("Builds on release 2", "The draft changes no item.")
    console.act("Discard", confirm="next")
    assert not calls.post("/v1/config/describe", namespace=name)["drafts"]


def test_edits_that_the_user_has_not_seen_are_not_published(console, calls):
    name = "raced/prod/shop"
    calls.post("/v1/config/edit-draft", namespace=name, edit={"set": [{"key": "seen"}]})
    console.open("draft", namespace=name)
    console.click("Publish")
    console.expect("Cancel", within="dialog")
    calls.post("/v1/config/edit-draft", namespace=name, author="ben", edit={"set": [{"key": "unseen"}]})
    console.click("Publish")
    console.expect("ben has changed the draft", within="dialog")
    assert calls.post("/v1/config/describe", namespace=name)["summary"]["release"] == "0"


def test_a_rollback_names_rotated_secrets_and_keeps_them(console, calls):
    name = "rotated/prod/shop"
    for value in ("old", "new"):
        items = [{"key": "password", "value": value, "secret": True}, {"key": "port", "value": value}]
        calls.post("/v1/config/publish", namespace=name, edit={"set": items})
    console.open("config", namespace=name)
    console.click("Roll back")
    console.expect("have changed since release 1: password", within="dialog")
    console.click("Cancel")
    console.submit("Roll back", confirm=name)
    console.expect("together with other items", within="dialog")
    console.click("Cancel")
    assert console.act("Roll back", {"Secrets": "Keep the current values"}, confirm=name).endswith("--keep-secrets")
    assert calls.items(name) == {"password": "new", "port": "old"}


def test_a_step_keeps_all_values_of_a_label(console, calls):
    name = "hosts/prod/shop"
    calls.post("/v1/config/edit-draft", namespace=name, edit={"set": [{"key": "port"}]})
    console.open("draft", namespace=name)
    console.act("Roll out in steps", {"Steps": "label:host=a, label:host=b, 50%"})
    console.expect("label:host=a, 50% | label:host=b, 50%")


def test_the_dialog_proposes_a_guard(console, calls, watch):
    name = "guarded/prod/shop"
    calls.publish(name, {"port": "80"})
    watch("config", namespace=name, id="a")
    console.open("config", namespace=name, item="port")
    console.act("Edit", {"Value": "81"})
    assert "--max-rejected 0 --bake 10m --draft-revision" in console.act("Roll out in steps", {"Steps": "100%"})
    console.expect("0 of 1 selected client", "keep crashing, or stay away")
    assert report(calls, name, "a", rejected=True)
    console.expect("is aborted")


def test_a_rollout_shows_live_counts_and_is_completed(console, calls, watch):
    name = "steps/prod/shop"
    calls.publish(name, {"port": "80"})
    for client in "abc":
        watch("config", namespace=name, id=client, labels="canary:yes")
    watch("config", namespace=name, id="d", zone="north")
    console.open("config", namespace=name, item="port")
    console.act("Edit", {"Value": "81"})
    by_hand = {"Steps": "label:canary=yes\nzone:north", "Rejections allowed": "5", "Time for each step": ""}
    command = console.act("Roll out in steps", by_hand)
    assert "--step label:canary=yes --step zone:north --max-rejected 5 --draft-revision" in command
    console.expect("Release 2 is rolling out", "0 of 3 selected clients", "More than 5 rejections")
    assert report(calls, name, "a")
    assert report(calls, name, "b", rejected=True, reason="the port is closed")
    console.wait(lambda: console.texts(".legend dd") == ["1", "1", "0", "1", "0"], "the counts")
    console.expect("the port is closed")
    assert console.command() == f"cairn config rollout status {name}"

    assert "--force" in console.act("Go to step 2", confirm=name)
    console.expect("1 of 4 selected clients")
    assert report(calls, name, "b")
    console.expect("2 of 4 selected clients")
    assert "--force" not in console.act("Complete")
    console.expect("is completed")
    assert calls.items(name) == {"port": "81"}


def test_a_rollout_with_a_clock_is_paused_and_shows_its_canaries_and_unhealthy_instances(console, calls, watch):
    name = "clock/prod/shop"
    calls.publish(name, {"port": "80"})
    for client in ("a", HTML):
        calls.register({"service": "clocked", "id": client})
        watch("config", namespace=name, id=client, labels="canary:yes")
    console.open("config", namespace=name, item="port")
    console.act("Edit", {"Value": "81"})
    fields = {"Steps": "label:canary=yes", "Time for each step": "10m", "Service": "clocked"}
    assert "--bake 10m --service clocked --draft-revision" in console.act("Roll out in steps", fields)
    console.expect("waits for clients to apply the release", "2. 100%", "The step's deadline")
    console.expect(HTML, within=".canaries")
    assert report(calls, name, "a")
    console.expect("ends in 10 min")
    console.click("Pause")
    console.expect("paused by console")
    console.click("Resume")
    console.expect("ends in")
    assert console.act("Go to step 2").endswith("--from-step 1")
    console.expect("ends in")

    calls.register({"service": "clocked", "id": HTML, "state": "INSTANCE_STATE_CRITICAL"})
    console.expect("1 of 2 canaries are unhealthy")
    console.expect(HTML, within=".finds")
    assert console.texts(".legend dd") == ["1", "1", "0", "0", "0", "1"]
    assert report(calls, name, "a", rejected=True)
    console.expect("is aborted", "roll it out again")
    console.check_clean()


def test_a_rollout_draws_its_metrics_and_names_the_clients_that_need_a_restart(console, calls, watch, prometheus):
    name = "metrics/prod/shop"
    calls.publish(name, {"port": "80"})
    for client in ("a", HTML):
        watch("config", namespace=name, id=client)
    prometheus.answers |= {HTML: vector(0.3), "orders": (503, json.dumps({"error": HTML}))}
    prometheus.earlier[HTML] = vector(0.01)
    metrics = [
        {"name": "errors", "query": HTML, "max": 0.05, "for_s": 600},
        {"name": "orders", "query": "orders", "min": 2},
    ]
    steps = [{"selectors": [{"percent": 100}]}]
    calls.publish(name, {"port": "81"}, rollout={"bake_s": 100, "steps": steps, "guard": {"metrics": metrics}})
    console.open("rollout", namespace=name)
    console.expect("0 of 2 selected clients")
    assert report(calls, name, "a")
    assert report(calls, name, HTML, needs_restart=True, reason="only a restart changes port")
    console.expect(
        "waits for its metrics", "errors above 0.05 for 10 min of a step", f"1 client needs a restart: {HTML}"
    )
    console.expect("0.3", "beyond its limit", "at most 0.05", "It was 0.01", "Step 1", within=".metrics")
    console.expect("no value", "at least 2", HTML, within=".metrics")
    calls.post("/v1/config/promote-rollout", namespace=name, complete=True)
    console.expect("is completed", "It was 0.01")
    console.open("config", namespace=name)
    console.click("Show why")
    console.expect("Clients that need a restart", "1 watching", "only a restart changes port")


def test_html_in_a_configuration_and_its_aborted_rollout_is_shown_as_text(console, calls, watch):
    name = "html/prod/shop"
    calls.publish(name, {HTML: HTML}, author=HTML, comment=HTML)
    watch("config", namespace=name, id=HTML, zone=HTML)
    console.open("config", namespace=name)
    console.expect(f"{HTML}\t{HTML}\ttext")
    console.wait(lambda: console.text("aside").count(HTML) == 2, "the author and the comment")
    console.click(HTML)
    console.act("Edit", {"Value": HTML * 2})
    console.expect(HTML * 2, within=".diff")
    console.check_clean()
    console.act("Roll out in steps", {"Steps": f"zone:{HTML}", "Rejections allowed": "1", "Comment": HTML})
    console.expect(f"1. zone:{HTML}", "0 of 1 selected client")
    assert report(calls, name, HTML, rejected=True, reason=HTML)
    console.expect(HTML, within=".finds")
    console.check_clean()
    console.act("Abort", {"Reason": HTML}, confirm=name)
    console.expect("is aborted", f"Reason: {HTML}")
    assert calls.items(name) == {HTML: HTML}


def test_a_secret_is_masked_until_it_is_asked_for(console, calls):
    name = "secret/prod/shop"
    console.open("configs")
    fields = {"Configuration": name, "Key": "password", "Value": "planted-1", "Store it as a secret": True}
    assert "planted" not in console.act("New configuration", fields)
    console.expect("its values are not shown", "The draft can be published.")
    console.act("Publish")
    console.click("password")
    console.expect("(secret)", within="aside")
    assert "planted" not in console.driver.page_source
    console.click("Reveal")
    console.expect("planted-1", within="aside")
    console.click("Mask")
    console.expect_gone("planted-1")

    command = console.act("Edit", {"New value": "planted-2"})
    assert command == f"cairn config set {name} password --secret --format text --draft draft"
    console.act("Publish")
    console.expect("Release 2 current")
    assert "planted" not in console.driver.page_source
    assert calls.items(name) == {"password": "planted-2"}


def test_a_rejected_release_and_a_failing_service_show(console, calls, watch):
    name = "rejected/prod/shop"
    calls.publish(name, {"workers": "many"})
    calls.register({"service": "a-failing-one", "id": "1", "state": "INSTANCE_STATE_CRITICAL"})
    for client in ("web-1", "web-2"):
        watch("config", namespace=name, id=client)
    assert report(calls, name, "web-1")
    assert report(calls, name, "web-2", rejected=True, reason=HTML)
    console.open("config", namespace=name)
    console.expect("rejected by 1", HTML, "web-2", "Release 1 current, rejected", "Running\n1\nRejecting\n1")
    console.open("configs", prefix="rejected/")
    console.expect("rejected by 1")
    console.open("overview")
    console.expect("rejected by clients", name, "failing", "a-failing-one", "the current release of a configuration")
    calls.publish(name, {"workers": "2"})
    console.expect(f"{name}\t2\tcurrent")
    console.expect_gone(name, within=".finds")
