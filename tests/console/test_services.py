"""Services, instances and dependencies."""

from browser import HTML
from harness.cluster import free_port


def test_the_list_has_pages_and_filters(console, calls):
    names = [f"paged-{number:03}" for number in range(60)]
    calls.register(*({"service": name, "id": "a"} for name in names))
    calls.register({"namespace": "other", "service": "paged-elsewhere", "id": "a", "state": "INSTANCE_STATE_CRITICAL"})
    console.open("services")
    console.fill("Name contains", "AGED-")
    console.expect_rows(["paged-elsewhere", *names[:49]])
    console.expect("1 of 61 services failing", "1 to 50 of 61")
    assert console.command() == "cairn service list --all-namespaces --search AGED-"
    console.click("Next page")
    console.expect_rows(names[49:])
    console.click("Not healthy")
    console.expect_rows(["paged-elsewhere"])
    console.expect("none healthy", "0 of 1")
    console.fill("Namespace", "default")
    console.expect("No service matches.")


def test_a_service_says_why_its_instances_are_unhealthy(console, calls):
    check = {"id": "ready", "tcp": {}, "port": free_port(), "intervalMs": 1000, "failingAfter": 1}
    calls.register(
        {"service": "why", "id": "fine", "zone": "north", "version": "4.12", "weight": 7, "ports": [{"number": 80}]},
        {"service": "why", "id": "fine-too"},
        {"service": "why", "id": "fine-three"},
        {"service": "why", "id": "closed", "address": "127.0.0.1", "checks": [check]},
        {"service": "why", "id": "silent", "ttlS": 2, "removeAfterS": 3600},
    )
    console.open("services", prefix="why")
    console.click("why")
    console.expect("3 of 5 instances healthy", "Check ready is critical", "No heartbeat within")
    console.expect_rows(["closed", "silent", "fine", "fine-three", "fine-too"])
    assert console.texts("tbody tr:nth-child(3) td") == ["passing", "10.0.0.1:80", "north", "4.12", "7"]
    console.click("closed")
    console.expect("ready", f"TCP connection on port {check['port']}, every 1 s", within="aside")
    console.fill("Id, address, zone:Z, version:V or tag:T", "zone:north fi")
    console.expect_rows(["fine"])
    calls.post("/v1/registry/deregister", instances=[{"service": "why", "id": "closed"}])


def test_an_instance_is_registered_drained_set_and_deregistered(console, calls):
    console.open("service", service="life")
    fields = {"Instance id": "a", "Address": "[::2]:8080", "Zone": "south", "Tags": "blue, big"}
    command = console.act("Register", fields)
    assert command == "cairn service register life '[::2]:8080' --id a --new --zone south --tag blue --tag big"
    instance = calls.instances("life")["a"]
    assert (instance["address"], instance["ports"][0]["number"], instance["zone"]) == ("::2", 8080, "south")

    console.click("a")
    console.act("Drain")
    console.expect("Drained")
    assert calls.instances("life")["a"]["draining"]
    console.click("End the drain")
    console.expect("1 of 1 instance healthy")

    console.act("Set state", {"State": "critical", "Reason": "wrong data"})
    console.expect("Set to critical: wrong data")
    assert console.act("Set state", {"State": "automatic"}) == "cairn service status life a --clear"
    console.expect("1 of 1 instance healthy")

    console.act("Deregister", confirm="a")
    assert not calls.instances("life")


def test_weight_and_metadata_are_edited(console, calls):
    untouched = {"consul-node-id": "7", "lines": "one\ntwo"}
    calls.register({"service": "edited", "id": "a", "metadata": {"rack": "12", "team": "shop", **untouched}})
    console.open("service", service="edited", instance="a")
    command = console.act("Edit", {"Weight": "5", "Metadata": "team=shop\n canary = a=b "})
    assert command == "cairn service edit edited a --weight 5 --meta canary=a=b --remove-meta rack"
    console.expect("5, priority 0", "a=b", within="aside")
    assert calls.instances("edited")["a"]["metadata"] == {"team": "shop", "canary": "a=b", **untouched}
    console.submit("Edit", {"Metadata": "no pair"})
    console.expect("as KEY=VALUE", within="dialog [role=alert]")


def test_a_registration_does_not_replace_an_instance(console, calls):
    calls.register({"service": "taken", "id": "a"})
    console.open("service", service="taken")
    console.submit("Register", {"Instance id": "a", "Address": "10.0.0.2"})
    console.wait(lambda: console.text("dialog [role=alert]"), "the refusal")
    assert calls.instances("taken")["a"]["address"] == "10.0.0.1"


def test_watches_show_which_service_uses_which(console, calls, watch):
    calls.register(
        {"service": "checkout", "id": "a"}, {"service": "bank", "id": "a", "state": "INSTANCE_STATE_CRITICAL"}
    )
    watch("registry", service="checkout", client_name="frontend")
    watch("registry", service="checkout", client_name="frontend")
    watch("registry", service="bank", client_name="checkout")
    console.open("service", service="checkout")
    console.expect("Watchers", "frontend", "m1")
    console.click("Dependencies", near="checkout")
    console.expect("frontend\tcheckout\tdefault\t2", "checkout\tbank\tdefault\t1")
    console.expect("bank", "0 of 1 healthy", within=".web .bad")
    assert console.command() == "cairn service subscribers checkout"


def test_html_in_services_is_shown_as_text(console, calls, watch):
    instance = {name: HTML for name in ("service", "id", "zone", "version")}
    checks = [{"id": "own", "ttl": {"ttlS": 3600}}]
    calls.register({**instance, "tags": [HTML], "metadata": {HTML: HTML}, "checks": checks})
    name = {"service": HTML}
    beat = {"instance": {**name, "id": HTML}, "check": "own", "state": "INSTANCE_STATE_WARNING", "note": HTML}
    calls.post("/v1/registry/heartbeat", heartbeats=[beat])
    watch("registry", **name, client_name=HTML)

    console.open("services", prefix="<img")
    console.expect_rows([HTML])
    assert console.text("tbody").count(HTML) == 2
    console.click(HTML)
    console.expect(f"Check own is warning: {HTML}")
    console.click(HTML, near="Check own")
    console.act("Set state", {"Reason": HTML})
    console.expect(f"Set to critical: {HTML}", within="aside")
    assert console.text(".facts").count(HTML) == 5
    console.check_clean()
    console.open("graph", **name)
    console.expect(f"{HTML}\t{HTML}\tdefault")
    console.expect(HTML, within=".web")


def test_the_history_draws_the_healthy_count_beside_events_and_releases(console, calls):
    calls.register(*({"service": "past", "id": name, "address": "10.9.0.1"} for name in (HTML, "stays")))
    calls.post("/v1/config/publish", namespace="past/prod/shop", comment="a new pool", edit={"set": [{"key": "a"}]})
    calls.post("/v1/registry/drain", instance={"service": "past", "id": HTML}, note=HTML)
    calls.post("/v1/registry/deregister", instances=[{"service": "past", "id": HTML}])
    console.open("service", service="past", instance="stays")
    console.expect("Registered", "State since", within="aside")
    console.click("History", near="past")
    console.expect("Healthy instances", "1 of 1", "The events of past reach back to", "past/prod/shop", "a new pool")
    assert console.texts("section:first-of-type tbody td:nth-of-type(3)")[:2] == ["removed", "draining"]
    assert HTML in console.texts("tbody td")
    assert console.script("return document.querySelectorAll('.plot .line.five').length") >= 1
    console.check_command("cairn service history past")
    console.open("history", address="10.9.0.1")
    console.fill("Instance id", "stays")
    console.expect_gone("deregistered")
    console.expect("registered", "past")
