"""Logins, refusals, users, roles and audit events, on a cluster with authentication."""

import pytest
from browser import HTML, MEMBER_FLAGS
from harness import find_server
from harness.auth import OK, READ, WRITE, add_user, grant, outcome, password_of, secured


@pytest.fixture(scope="module")
def cluster():
    with secured(find_server(None), members=3, flags=MEMBER_FLAGS) as running:
        yield running


@pytest.fixture
def as_root(console):
    console.open("access")
    console.log_in("root", password_of("root"))
    console.expect("Authentication is on")
    return console


def check_right(console, user, kind, action, target=None):
    for label, value in {"May this user": user, "Kind": kind, "Action": action, **(target or {})}.items():
        console.fill(label, value)
    console.click("Check")
    answer = console.wait(lambda: console.text(".ask .yes"), "the answer")
    assert console.command().startswith(f"cairn auth can {user}")
    return answer


def test_a_login_survives_a_reload_without_a_cookie(console):
    console.open("keys")
    console.log_in("root", "wrong")
    console.expect("invalid user ID or password")
    console.log_in("root", password_of("root"))
    console.expect("revision")
    console.expect("root", within=".nav")
    assert console.devtools("Storage.getCookies")["cookies"] == []
    token = console.script("return JSON.parse(sessionStorage['cairn-login']).token")
    assert token not in console.script("return JSON.stringify(localStorage)")
    console.driver.refresh()
    console.expect("root", within=".nav")
    console.click("Log out")
    console.expect("Log in to cairn")
    assert console.script("return sessionStorage.length") == 0
    console.driver.refresh()
    console.click("Continue without a login")
    console.expect("Refused", "Log in", within="[role=alert]")


def test_a_new_tab_gets_the_login_and_a_logout_ends_all_tabs(as_root):
    console = as_root
    with console.new_tab():
        console.open("keys")
        console.expect("revision")
        console.expect("root", within=".nav")
        console.click("Log out")
        console.expect("Log in to cairn")
    console.expect("Your login has ended.")
    assert console.script("return sessionStorage.length") == 0


def test_a_tab_that_missed_the_logout_has_no_login_either(as_root):
    console = as_root
    with console.new_tab():
        console.open("keys")
        console.expect("root", within=".nav")
        console.driver.get(console.url.replace("/console", "/livez"))
        with console.new_tab():
            console.open("keys")
            console.click("Log out")
        assert console.script("return sessionStorage.length") == 1
        console.open("keys")
        console.expect("Log in to cairn")
        assert console.script("return sessionStorage.length") == 0


def test_a_developer_starts_at_their_own_services_configurations_and_keys(console, cluster):
    root = cluster.root
    add_user(root, "dev", (READ, b"team/cart/", b"team/cart0"), (READ, b"motd", b""), (WRITE, b"drop/", b"drop0"))
    grant(root, "dev", "service read", namespace="default", name="cart")
    grant(root, "dev", "config read", namespace="acme/prod/cart")
    root.KV.Put(key=b"team/cart/size", value=b"twelve")
    console.driver.get(console.url.removesuffix("console"))
    console.log_in("dev", password_of("dev"))
    console.expect("There is no service that you may read.", "There is no configuration that you may read.")

    for name in ("billing", "cart"):
        root.Registry.Register(instances=[{"service": name, "id": "1", "address": "10.0.0.1"}])
        root.Config.Publish(namespace=f"acme/prod/{name}", edit={"set": [{"key": "port", "value": "1"}]})
    console.expect_rows(["cart", "acme/prod/cart", "acme/prod/cart", "motd", "team/cart/*"])
    console.expect("Latest releases", "acme/prod/cart\t1\tcurrent\troot")
    assert "Refused" not in console.text()

    console.click("Keys")
    console.expect_rows(["motd", "team/cart/*"])
    console.click("team/cart/*")
    console.expect("twelve", within="tbody")
    console.click("team")
    console.expect_rows(["team/cart/*"])


def test_refusals_are_messages_and_replace_the_data(console, cluster):
    add_user(cluster.root, "reader", (READ, b"open/", b"open0"), (WRITE, b"open/key"))
    cluster.root.KV.Put(key=b"open/key", value=b"readable")
    console.open("keys", prefix="open/", key="open/key")
    console.log_in("reader", password_of("reader"))
    console.fill("Value", "changed")
    # The test holds back WhoAmI, so the page keeps its buttons after the right is revoked.
    console.script(
        "const send = fetch; fetch = (url, all) => url.endsWith('WhoAmI') ? new Promise(() => {}) : send(url, all)"
    )
    cluster.root.Auth.RoleRevokePermission(role="reader", key=b"open/key")
    console.click("Save")
    console.expect("Refused", "permission denied", within=".toast")
    console.submit("Delete", confirm="open/key")
    console.expect("Refused", within="dialog")
    console.click("Cancel")

    console.expect("readable", within="tbody")
    cluster.root.Auth.UserRevokeRole(name="reader", role="reader")
    console.expect("Refused", within="[role=alert]")
    console.expect_gone("readable")
    console.open("leases")
    console.click("Discard my edit")
    for page in ("access", "audit"):
        console.open(page)
        console.wait(lambda page=page: console.driver.title.lower().startswith(page), page)
        console.expect("Refused", within="[role=alert]")


def test_a_fixed_token_logs_in_until_it_is_removed(as_root, cluster):
    console = as_root
    add_user(cluster.root, "bot", (READ, b"bot/", b"bot0"))
    console.click("bot")
    command = console.submit("New token", {"Remark": HTML, "Lifetime in hours": "2"})
    assert command.startswith("cairn user token add bot --ttl 2h")
    token = console.wait(lambda: console.text("dialog output"), "the token")
    console.click("Close")
    console.expect(HTML, "expires", within="aside")
    other = cluster.root.Access.AddToken(user="bot").info.id
    console.act("Remove", confirm=other, near=other)
    (left,) = cluster.root.Access.ListTokens(user="bot").tokens
    assert left.remark == HTML
    console.check_clean()

    console.click("Log out")
    console.open("keys", prefix="bot/")
    console.fill("Password", token)
    console.click("Log in")
    console.expect("There are no keys here.")
    cluster.root.Access.RemoveToken(user="bot", id=left.id)
    console.expect("Your login has ended.")


def test_a_role_gets_and_loses_rights(as_root, cluster):
    console = as_root
    add_user(cluster.root, "ann")
    assert console.act("New role", {"Name": "shop"}) == "cairn role add shop"
    for action, field in (("Grant keys", "Key"), ("Grant service", "Service")):
        # `submit` demands a command that `cairn` takes.
        console.click(action)
        console.expect("Cancel", within="dialog")
        console.fill(field, "shop-*")
        console.click(action)
        console.expect("is no wildcard", within="dialog")
        console.click("Cancel")
    console.act("Grant keys", {"Action": "readwrite", "Key": "shop/"})
    console.act("Grant service", {"Action": "write", "Service": "web"})
    console.act("Grant cluster", {"Action": "read"})
    fields = {"Action": "publish", "Configuration": "acme/prod", "Also everything below it": True}
    assert console.act("Grant config", fields) == "cairn role grant shop config publish --namespace acme/prod --prefix"
    fields = {"Action": "write", "Path": "/shop"}
    assert console.act("Grant zookeeper", fields) == "cairn role grant shop zookeeper write --path /shop"
    rights = [
        "keys readwrite shop/*",
        "service write default/web",
        "cluster read",
        "config publish acme/prod and below",
        "zookeeper write /shop and below",
    ]
    console.expect(*rights, within="aside")

    shop = {"Configuration": "acme/prod/shop"}
    assert check_right(console, "ann", "config", "publish", shop) == "No role allows this"
    cluster.root.Auth.UserGrantRole(user="ann", role="shop")
    assert check_right(console, "ann", "config", "publish", shop) == "Yes, by role shop"
    assert check_right(console, "ann", "service", "write", {"[Namespace/]service": "web"}) == "Yes, by role shop"
    assert check_right(console, "ann", "key", "write", {"Key": "shop/a"}) == "Yes, by role shop"
    assert check_right(console, "ann", "cluster", "backup") == "No role allows this"
    assert check_right(console, "ann", "zookeeper", "read", {"Path": "/shop/cart"}) == "Yes, by role shop"

    for right in (rights[0], rights[3], rights[4]):
        console.act("Revoke", confirm="shop", near=right)
        console.expect_gone(right)
    (role,) = cluster.root.Access.ListRoles(role="shop").roles
    assert (len(role.keys), len(role.grants)) == (0, 2)
    console.act("Delete", confirm="shop")
    assert "shop" not in cluster.root.Auth.RoleList().roles


def test_many_users_and_roles_are_searched_and_paged(as_root, cluster):
    console, names = as_root, [f"node-{number:02}" for number in range(60)]
    for name in names:
        cluster.root.Auth.UserAdd(name=name, options={"no_password": True})
        cluster.root.Auth.RoleAdd(name=name)
    try:
        console.fill("User or role", "NODE-")
        console.expect_rows(names[:50] * 2)
        console.click("Next page")
        console.expect_rows(names[50:] + names[:50])
        console.click("Next page")
        console.expect_rows(names[50:] * 2)
        console.fill("User or role", "de-59")
        console.expect_rows(["node-59"] * 2)
        console.open("access", user="node-58")
        console.expect("node-58", "Fixed tokens", within="aside")
        console.open("access", role="node-57")
        console.expect("node-57", within="aside")
        console.open("access", user="node-60")
        console.expect("node-60 cannot be shown: there is no such user")
    finally:
        for name in names:
            cluster.root.Auth.UserDelete(name=name)
            cluster.root.Auth.RoleDelete(role=name)


def test_a_user_with_html_in_the_name_is_added_changed_and_audited(as_root, cluster):
    console = as_root
    cluster.root.Auth.RoleAdd(name=f"role {HTML}")
    assert "secret" not in console.act("New user", {"Name": HTML, "Password": "first secret"})
    console.act("Grant a role", {"Role": f"role {HTML}"})
    console.expect(f"{HTML}\trole {HTML}\tset")
    console.act("Change the password", {"New password": "second secret"})
    assert outcome(cluster.caller(1).log_in, HTML, "first secret") != OK
    assert outcome(cluster.caller(1).log_in, HTML, "second secret") == OK
    console.check_clean()
    console.act("Revoke", confirm=f"role {HTML}")
    assert not cluster.root.Auth.UserGet(name=HTML).roles
    console.act("Delete", confirm=HTML)
    assert HTML not in cluster.root.Auth.UserList().users

    console.click("Audit")
    console.expect("members do not record logins by password")
    console.fill("User, call, target or address", "data-injected")
    console.expect(HTML, "m0", "m1", "ok")
    assert "secret" not in console.text()
    assert console.command() == "cairn auth audit"
    console.click("Refused or failed")
    console.expect("1 event,")
    console.click(console.text("tbody th a"))
    console.expect(HTML, "127.0.0.1", "invalid user ID or password", within="aside")


def test_a_login_without_a_quorum_says_so(console, cluster):
    console.open("keys")
    console.expect("Log in to cairn")
    for member in cluster.members[1:]:
        member.kill()
    try:
        console.log_in("root", password_of("root"))
        console.expect("A login by password needs a quorum", within="[role=alert]")
    finally:
        cluster.start()


def test_a_user_sees_only_the_buttons_that_the_rights_allow(console, cluster):
    root, name = cluster.root, "buttons/prod/shop"
    for value in ("1", "2"):
        root.Config.Publish(namespace=name, edit={"set": [{"key": "port", "value": value}]})
    root.Registry.Register(instances=[{"service": "buttons", "id": "a", "address": "10.0.0.1"}])
    root.KV.Put(key=b"buttons/a", value=b"1")
    add_user(root, "rita", (READ, b"buttons/", b"buttons0"))
    grant(root, "rita", "config read", "buttons", prefix=True)
    grant(root, "rita", "config draft", "buttons/production", prefix=True)
    grant(root, "rita", "service read", "default", "buttons")
    changes = {"Edit", "Remove", "Delete", "Import", "Add an item", "Roll back", "Drain", "Register", "Save", "New key"}

    def offered():
        return changes.intersection(console.texts("main button"))

    console.open("config", namespace=name)
    console.log_in("rita", password_of("rita"))
    for page, parameters, text in (
        ("service", {"service": "buttons", "instance": "a"}, "priority 0"),
        ("keys", {"prefix": "buttons/", "key": "buttons/a"}, "History"),
        ("config", {"namespace": name, "item": "port"}, "Origin"),
        ("config", {"namespace": name}, "Release 2 current"),
    ):
        console.open(page, **parameters)
        console.expect(text)
        assert offered() == set()

    grant(root, "rita", "config draft", "buttons/prod", prefix=True)
    console.driver.refresh()
    console.act("Add an item", {"Key": "host", "Value": "a"})
    console.expect("Somebody with the right “config publish”")
    console.open("config", namespace="other/prod/shop")
    console.expect("Refused", "permission denied")
    assert "etcdserver" not in console.text()
