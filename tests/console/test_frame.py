"""What all pages share: the keyboard, the themes and the phone's width."""

from browser import PHONE
from selenium.webdriver.common.keys import Keys

BACKGROUND = "return getComputedStyle(document.documentElement).backgroundColor"
LIGHT, DARK = "rgb(255, 255, 255)", "rgb(18, 22, 23)"


def expect_title(console, title):
    console.wait(lambda: console.driver.title == f"{title} · cairn", f"the page {title}")


def test_g_and_a_letter_open_each_page(console):
    console.open("nowhere")
    console.expect("no such page")
    titles = ["Services", "Instances", "Dependencies", "xDS", "Configuration", "Keys", "ZooKeeper", "Access", "Audit"]
    for key, title in zip("sigxckzauo", [*titles, "Overview"], strict=True):
        console.press("g", key)
        expect_title(console, title)
        assert console.command()


def test_an_instance_is_found_drained_and_deregistered_by_keyboard(console, calls):
    calls.register(*({"service": "typed", "id": name} for name in "ab"))
    console.open("services")
    expect_title(console, "Services")
    console.press("/")
    console.press("typed")
    console.expect_filter("typed")
    console.expect_rows(["typed"])
    console.press(Keys.ESCAPE)
    console.press("j")
    console.press(Keys.ENTER)
    console.expect_rows(["a", "b"])
    for key, row in zip("jjkj", "abab", strict=True):
        console.press(key)
        assert console.focused() == row
    console.press(Keys.ENTER)
    console.expect("Drain", within="aside")
    console.press(Keys.ESCAPE)
    console.wait(lambda: not console.texts("aside") and console.focused() == "b", "the focus back on the row")

    console.press(Keys.ENTER)
    console.expect("Drain", within="aside")
    console.press(Keys.TAB, Keys.TAB)
    assert console.command() == "cairn service drain typed b"
    console.devtools("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
    console.press("y")
    copied = console.wait(lambda: console.script("return navigator.clipboard.readText()"), "the clipboard")
    assert copied == "cairn service drain typed b"
    console.press(Keys.ENTER)
    console.expect("Drain b", within="dialog")
    console.press(Keys.ENTER)
    console.expect("End the drain")
    console.expect("cairn service drain typed b --cancel", within=".cli")

    console.press(Keys.TAB, Keys.TAB, Keys.TAB, Keys.ENTER)
    console.expect("Deregister b?", within="dialog")
    console.press(Keys.ESCAPE)
    console.wait(lambda: console.focused() == "Deregister", "the focus back on the button")
    console.press(Keys.ENTER)
    console.expect("Deregister b?", within="dialog")
    console.press("wrong", Keys.ENTER)
    assert set(calls.instances("typed")) == {"a", "b"}
    console.press(Keys.BACKSPACE * 5, "b", Keys.ENTER)
    console.expect_rows(["a"])


def test_the_finder_opens_services_configurations_and_actions(console, calls):
    calls.register({"service": "findable", "id": "a"})
    calls.publish("findable/prod/app", {"k": "v"})
    console.open("leases")
    expect_title(console, "Leases")
    for keys, title in (([], "findable"), ([Keys.DOWN], "findable/prod/app")):
        console.press(Keys.CONTROL, "k")
        console.fill("Find or do", "INDAB")
        console.expect("service in default", "configuration", "keys with this prefix", within="dialog")
        console.press(*keys, Keys.ENTER)
        expect_title(console, title)
    console.press(Keys.CONTROL, "k")
    console.fill("Find or do", "add an")
    console.press(Keys.ENTER)
    console.expect("Clients see the change", within="dialog")


def test_the_theme_follows_the_system_until_the_user_chooses(console):
    console.open("leases")
    for scheme, background in (("dark", DARK), ("light", LIGHT)):
        console.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        assert console.script(BACKGROUND) == background
    console.click("Switch between light and dark")
    console.driver.refresh()
    assert console.script(BACKGROUND) == DARK
    console.script("localStorage.clear()")


def test_every_page_fits_a_phone(console, calls, watch):
    long = "phone" + "w" * 55
    name = {"namespace": f"{long}/prod/app"}
    calls.register({"service": long, "id": long, "tags": [long], "metadata": {long: long}})
    watch("registry", service=long, client_name=long)
    calls.publish(name["namespace"], {long: long}, comment=long)
    plan = {"steps": [{"selectors": [{"zones": [long]}]}]}
    calls.publish(name["namespace"], {long: long * 2}, rollout=plan)
    calls.post("/v1/config/edit-draft", **name, edit={"set": [{"key": long, "value": long * 3}]})
    calls.put(f"{long}/{long}", long)
    calls.post("/v3/auth/role/add", name=long)
    console.resize(PHONE)
    for page, parameters, text in (
        ("overview", {}, "Members"),
        ("services", {"prefix": long}, "1 of 1 healthy"),
        ("graph", {"service": long}, "Watches"),
        ("configs", {"prefix": long}, "running"),
        ("config", name, "Release 1 current"),
        ("diff", {**name, "from": 1, "to": 2}, "changed"),
        ("compare", {**name, "with": f"{long}/test/{long}"}, "there: (missing)"),
        ("draft", name, "What changes"),
        ("rollout", name, "Everybody"),
        ("keys", {"prefix": f"{long}/", "key": f"{long}/{long}"}, "Created"),
        ("leases", {}, "leases"),
        ("access", {"role": long}, "Grant keys"),
        ("audit", {}, "Result"),
        ("service", {"service": long}, "Watchers"),
    ):
        console.open(page, **parameters)
        console.expect(text)
        console.expect_gone("Loading")
        assert console.script("const page = document.documentElement; return page.scrollWidth <= page.clientWidth"), (
            page
        )
    console.click(long, near="passing")
    console.act("Set state", {"State": "warning"})
    console.click("Close")
    console.click("Find or do")
    console.fill("Find or do", "leases")
    console.press(Keys.ENTER)
    expect_title(console, "Leases")
