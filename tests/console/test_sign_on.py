"""Chromium signs on to the console at npm's oidc-provider."""

import pathlib
import shutil

import pytest
from browser import MEMBER_FLAGS, Console
from harness import Member, find_build_directory, find_server, node, wait_until
from harness.auth import password_of, secured
from harness.cluster import free_port
from harness.logins import Cairn, own_settings
from harness.tls import Authority
from selenium.webdriver.common.by import By

BUTTON = "Sign on with staff"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """The group `platform` signs on as the user operator, who has role root."""
    folder = tmp_path_factory.mktemp("sign-on")
    project = shutil.copytree(pathlib.Path(__file__).parent / "provider", folder / "provider")
    node.install_packages(project)
    ca, port = Authority(folder / "ca"), free_port()
    own = ca.issue("provider", ["127.0.0.1"])
    with own_settings(folder), secured(find_server(None), flags=MEMBER_FLAGS) as running:
        command = ["node", project / "provider.mjs", port, own.cert, own.key, f"http://{running.endpoints[0]}/console"]
        running.members.append(Member("provider", list(map(str, command)), port, folder / "provider.log"))
        running.members[1].start()
        cairn = Cairn(find_build_directory() / "cairn", "--endpoints", running.endpoints[0])
        root = cairn.using(f"--user=root:{password_of('root')}")
        add = ["issuer", "add", "staff", f"--url=https://127.0.0.1:{port}", "--audience=cairn-console", "--replace"]
        add += ["--ca-file", ca.cert, "--console", "--scope=groups"]
        wait_until(lambda: root.json(*add)["issuers"][0]["key_ids"], 60, "the provider", every=0.3)
        root("user", "add", "operator", "--no-password")
        root("user", "grant-role", "operator", "root")
        root("issuer", "bind", "staff", "operator", "--claim", "groups=platform")
        yield running


@pytest.fixture
def console(driver, cluster):
    opened = Console(driver, cluster.endpoints[0], str(find_build_directory() / "cairn"))
    opened.devtools("Security.setIgnoreCertificateErrors", ignore=True)
    opened.devtools("Network.clearBrowserCookies")
    yield opened
    opened.check_clean()


def sign_on(console, name):
    console.click(BUTTON)
    console.wait(lambda: console.driver.find_element(By.NAME, "login"), "the provider's page").send_keys(name)
    console.driver.find_element(By.NAME, "password").send_keys("any")
    console.click("Sign-in")
    console.click("Continue")


def test_a_person_returns_to_their_page_and_is_named_in_the_audit_log(console, cluster):
    console.open("audit")
    sign_on(console, "ann")
    console.expect("operator", within="nav")
    assert console.driver.current_url.startswith(f"{console.url}#/audit")
    token = console.script("return JSON.parse(sessionStorage['cairn-login']).token")
    cluster.caller(0, token).Auth.RoleAdd(name="made-by-ann")
    console.driver.refresh()
    console.fill("User, call, target or address", "ann@example.com")
    console.expect("made-by-ann")
    console.driver.get(f"{console.url}?code=used&state=old")
    console.expect("operator", within="nav")


def test_a_person_without_a_binding_is_told_so_and_can_choose_another_account(console):
    console.open("overview")
    sign_on(console, "bob")
    console.expect("cairn issuer bind", BUTTON)
    console.click(BUTTON)
    console.expect("Sign-in", within="body")


def test_a_refusal_and_a_foreign_answer_lead_back_to_the_login(console):
    console.open("overview")
    console.click(BUTTON)
    console.click("[ Cancel ]")
    console.expect("staff has refused the sign-on")
    console.click(BUTTON)
    console.expect("Sign-in", within="body")
    console.driver.get(f"{console.url}?code=stolen&state=other")
    console.expect("belongs to no sign-on of this tab")


def test_two_people_of_one_user_review_each_other(console, cluster):
    name = "acme/prod/shop"
    cluster.root.Config.Publish(namespace=name, edit={"set": [{"key": "pool", "value": "5"}]})
    cluster.root.Config.Protect(protection={"scope": name, "review": True})
    console.open("config", namespace=name)
    sign_on(console, "ann")
    console.act("Add an item", {"Key": "timeout", "Value": "3s"})
    console.expect("you have edited the draft")
    assert console.texts(".well button") == ["Publish in an emergency"]

    console.script("sessionStorage.clear()")
    console.devtools("Network.clearBrowserCookies")
    console.open("overview")
    console.driver.refresh()
    sign_on(console, "cid")
    console.expect("Drafts that wait for your review")
    console.click(f"{name} draft")
    console.act("Publish")
    console.expect("written by operator (ann", "released by operator (cid", "timeout")
