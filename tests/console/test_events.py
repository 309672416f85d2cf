"""The page of events, and services that have died."""

HTML = "<b data-injected>ticket</b>"


def test_events_appear_by_themselves_and_can_be_searched(console, calls):
    calls.publish("told/prod/cart", {"pool": "5"}, comment=HTML, author="ann")
    console.open("events", prefix="told/")
    console.expect(f"Release 1 of told/prod/cart was published by ann from 127.0.0.1: {HTML}")
    calls.publish("told/prod/cart", {"pool": "6"}, author="bob")
    console.expect("Release 2 of told/prod/cart was published by bob")
    console.fill("User, address, cause or name", "bob")
    console.expect_gone("Release 1 of")
    console.expect("Release 2 of")


def test_a_service_that_has_died_while_callers_watch_it_stays_a_failure(console, calls, watch):
    watch("registry", service="vanishes")
    calls.register({"service": "vanishes", "id": "a", "ttl_s": 2, "remove_after_s": 1})
    sentence = "Service default/vanishes has no healthy instance"
    console.open("services", prefix="vanishes")
    console.expect("Services that have died while callers want them", sentence)
    console.open("overview")
    console.expect("vanishes (no instance left)")
    calls.register({"service": "vanishes", "id": "b"})
    console.expect_gone("vanishes (no instance left)")
    calls.post("/v1/registry/deregister", instances=[{"service": "vanishes", "id": "b"}])
