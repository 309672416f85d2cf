"""A sign-on is renewed, works with a client secret, and loses no typed text when it ends."""

import contextlib
import time

import jwt
import pytest
from browser import MEMBER_FLAGS, Console
from harness import find_build_directory, find_server
from harness.auth import OK, outcome, password_of, secured
from harness.issuer import SUBJECT, Provider
from harness.secret_keys import new_key, write_keys

BUTTON = "Sign on with k8s"
NAMESPACE = "acme/prod/shop"


@pytest.fixture
def provider(tmp_path):
    with Provider(tmp_path) as running:
        yield running


@pytest.fixture
def sign_on(driver, provider, tmp_path):
    """Starts a member, signs on as root, and opens an item. The console has the member as `cluster`."""
    with contextlib.ExitStack() as stack:

        def start(has_key=True):
            keys = [f"--secret-key-file={write_keys(tmp_path / 'keys', new_key())}"] if has_key else []
            cluster = stack.enter_context(secured(find_server(None), flags=[*MEMBER_FLAGS, *keys]))
            provider.trust(cluster.root, "root", console=True, client_secret=(provider.secret or "").encode())
            cluster.root.Config.Publish(namespace=NAMESPACE, edit={"set": [{"key": "pool", "value": "5"}]})
            console = Console(driver, cluster.endpoints[0], str(find_build_directory() / "cairn"))
            console.cluster = cluster
            stack.callback(console.check_clean)
            console.wait(lambda: cluster.root.Access.ListSignOns().sign_ons, "the discovery")
            console.devtools("Security.setIgnoreCertificateErrors", ignore=True)
            console.open("config", namespace=NAMESPACE, item="pool")
            console.click(BUTTON)
            console.expect("root", within="nav")
            return console

        yield start


def token_of(console):
    return console.script("return JSON.parse(sessionStorage['cairn-login']).token")


def seconds_left(console):
    return jwt.decode(token_of(console), options={"verify_signature": False})["exp"] - time.time()


def await_end_of_token(console):
    caller = console.cluster.caller(0, token_of(console))
    console.wait(lambda: outcome(caller.Access.WhoAmI) != OK, "the token's end")


def type_into_editor(console):
    console.click("Edit")
    console.fill("Value", "typed words")


def save(console):
    console.expect("Cancel", within="dialog")
    console.click("Save")
    console.expect("typed words")
    console.expect_gone("Cancel", within="dialog")


@pytest.mark.parametrize("secret", [None, "the-secret"])
def test_two_tabs_renew_one_login_and_an_edit_is_saved(sign_on, provider, secret):
    provider.seconds, provider.secret = 6, secret
    console = sign_on()
    type_into_editor(console)
    with console.new_tab():
        console.devtools("Security.setIgnoreCertificateErrors", ignore=True)
        console.open("keys")
        console.expect("root", within="nav")
        await_end_of_token(console)
        # A reload in the middle of a renewal would lose the rotated refresh token.
        provider.seconds = 600
        console.wait(lambda: seconds_left(console) > 60, "a long token")
        console.driver.refresh()
        console.expect("revision")
    save(console)
    assert set(provider.grants) == {"authorization_code", "refresh_token"}
    assert "the-secret" not in console.script("return JSON.stringify(sessionStorage)")


def end_login(console, provider):
    provider.answers = {"/token": (400, {"Access-Control-Allow-Origin": "*"}, "{}")}
    console.expect("Your login has ended.", "Unsaved input comes back")
    provider.answers = {}


def test_typed_text_comes_back_after_the_next_sign_on(sign_on, provider):
    provider.seconds = 6
    console = sign_on()
    type_into_editor(console)
    end_login(console, provider)
    console.click(BUTTON)
    console.expect("Your unsaved input", "typed words")
    assert "typed words" not in console.script("return JSON.stringify(sessionStorage)")
    console.click("Edit")
    save(console)
    console.expect_gone("Your unsaved input")

    console.cluster.root.KV.Put(key=b"motd", value=b"old")
    console.open("keys", key="motd")
    console.fill("Value", "typed")
    end_login(console, provider)
    console.click(BUTTON)
    console.click("Save")
    console.expect("The key is saved", within=".toasts")
    assert console.cluster.root.KV.Range(key=b"motd").kvs[0].value == b"typed"


def test_another_person_does_not_get_the_text_and_a_logout_drops_it(sign_on, provider):
    provider.seconds = 6
    console = sign_on()
    type_into_editor(console)
    end_login(console, provider)
    console.log_in("root", password_of("root"))
    console.expect("pool")
    assert "typed words" not in console.text()
    console.click("Log out")
    console.expect("Log in to cairn")
    assert "Unsaved" not in console.text()


def test_a_login_outlasts_an_outage_of_the_provider(sign_on, provider):
    provider.seconds = 6
    console = sign_on()
    provider.answers = {"/token": (503, {"Access-Control-Allow-Origin": "*"}, "")}
    console.expect("does not renew your login")
    console.driver.refresh()
    console.expect("does not renew your login")
    provider.answers = {}
    console.expect("root", within="nav")
    console.expect("pool")


def test_a_member_without_a_key_uses_the_implicit_flow(sign_on, provider):
    provider.secret, provider.person = "the-secret", {"preferred_username": "ann@example.com"}
    console = sign_on(has_key=False)
    assert "id_token" not in console.driver.current_url and not provider.grants
    console.open("access", user="root")
    console.expect(f"sub={SUBJECT}", "Issuer k8s", within="aside")
    console.act("New role", {"Name": "made-by-ann"})
    console.open("audit", filter="ann@example.com")
    console.expect("made-by-ann")
