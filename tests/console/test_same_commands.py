"""Takes each action on one cluster, runs its command in bash on a twin, and compares the two."""

import contextlib
import pathlib
import re

import pytest
from browser import MEMBER_FLAGS, Console, Document
from calls import Calls, encode
from harness import find_build_directory, find_server, wait_until
from harness.auth import password_of, secured

SOURCES = pathlib.Path(__file__).resolve().parents[2] / "server/api/console/web/src/pages"
AWKWARD = """it's "$HOME" & `more`"""
SHOP, BASE, TEST = "acme/prod/shop", "acme/prod/base", "acme/test/shop"
# These differ between any two clusters, or name the program that has called.
UNLIKE = re.compile(r"header|.*(Ms|InS|UnixS)|member_?I[dD]|TTL|authorRemark")
# Leaders also write by themselves, so each cluster has its own revisions. Tokens have random ids.
OWN_NUMBER = re.compile(r".*([rR]evision|/generation|/rollout/id|/tokens/\d+/id)")
NAMED_NUMBER = re.compile(r"(--draft-revision |--generation |--id |\) = |token remove \w+ )(\d+\b|[0-9a-f]{16})")


def facts_of(value, path=""):
    """Returns the pairs of a path and a value, so that a failure names what differs."""
    if not isinstance(value, dict | list):
        return {(path, value)}
    parts = value.items() if isinstance(value, dict) else enumerate(value)
    return {fact for key, part in parts if not UNLIKE.fullmatch(str(key)) for fact in facts_of(part, f"{path}/{key}")}


def state_of(calls):
    state = {
        "keys": calls.post("/v3/kv/range", key=encode("\0"), range_end=encode("\0")),
        "leases": calls.post("/v3/lease/leases"),
        "alarms": calls.post("/v3/maintenance/alarm", action="GET"),
        "instances": calls.post("/v1/registry/discover", namespace="shop", service="cart"),
        "users": calls.post("/cairn.v1.Access/DescribeAccess"),
        "roles": calls.post("/cairn.v1.Access/ListRoles"),
    }
    for user in state["users"]["users"]:
        tokens = calls.post("/cairn.v1.Access/ListTokens", user=user["name"])["tokens"]
        user["tokens"] = [token | {"expires": token["expiresUnixS"] != "0"} for token in tokens]
    for name in (each["namespace"] for each in calls.post("/v1/config/list")["configs"]):
        state[name] = calls.post("/v1/config/describe", namespace=name)
        state[name]["items"] = calls.post("/v1/config/get", namespace=name)
        for draft in state[name]["drafts"]:
            draft["edit"] = calls.post("/v1/config/draft", namespace=name, draft=draft["draft"])["edit"]
    return facts_of(state)


def meaning_of(state):
    return {(path, value) for path, value in state if not OWN_NUMBER.fullmatch(path)}


class Twins:
    def __init__(self, console, clusters):
        self.console, self.labels = console, set()
        self.calls = [Calls(cluster.endpoints[0]).log_in("root") for cluster in clusters]
        self.differences()

    def differences(self):
        """Also notes the first cluster's state, and which numbers of the twin stand for its own."""
        own, twin = map(state_of, self.calls)
        self.state, theirs = meaning_of(own), dict(twin)
        self.numbers = {value: theirs.get(path) for path, value in own if OWN_NUMBER.fullmatch(path)}
        return sorted(map(str, self.state ^ meaning_of(twin)))

    def prepare(self, change):
        for calls in self.calls:
            change(calls)
        self.differences()

    def run(self, command, typed=""):
        """A person at a terminal would answer the command's questions."""
        words = (self.calls[1].endpoint, f"--user=root:{password_of('root')}")
        done = self.console.run_command(command, *words, typed=typed)
        for asked, answer in (("--password-file", "--password-file /dev/stdin"), ("--yes", "--yes")):
            if done.returncode and asked in done.stderr:
                done = self.console.run_command(f"{command} {answer}", *words, typed=typed)
        assert done.returncode == 0, f"{command}: {done.stderr}"
        return done.stdout

    def compare(self, label, command, typed=""):
        self.labels.add(label)
        self.run(NAMED_NUMBER.sub(lambda found: found[1] + self.numbers[found[2]], command), typed)
        earlier = self.state
        # Each leader takes its first look at a rollout in its own time.
        with contextlib.suppress(TimeoutError):
            wait_until(lambda: not self.differences(), 20, "equal states")
        assert not self.differences(), command
        return self.state != earlier

    def act(self, label, fields=None, typed="", **options):
        assert self.compare(label, self.console.act(label, fields, **options), typed), f"{label} has changed nothing"

    def click(self, label):
        """For an action without a dialog."""
        find = "return [...document.querySelectorAll('button:enabled')].find((b) => b.textContent === arguments[0])"
        button = self.console.wait(lambda: self.console.script(find, label), label)
        self.console.script("arguments[0].focus()", button)
        self.console.expect(button.get_attribute("data-cli"), within=".cli")
        command = self.console.command()
        self.console.click(label)
        self.console.wait(lambda: meaning_of(state_of(self.calls[0])) != self.state, f"the effect of {label}")
        self.compare(label, command)

    def open(self, page, *texts, **parameters):
        """Loads the page anew, so that it shows nothing from before the last action."""
        self.console.open(page, **parameters)
        self.console.driver.refresh()
        self.console.expect(*texts)


@pytest.fixture
def twins(driver):
    program = find_server(None)
    with secured(program, flags=MEMBER_FLAGS) as first, secured(program, flags=MEMBER_FLAGS) as second:
        console = Console(driver, first.endpoints[0], str(find_build_directory() / "cairn")).become("root")
        yield Twins(console, (first, second))
        console.check_clean()


def change_keys(twins):
    console = twins.console
    twins.open("keys")
    twins.act("New key", {"Key": "b/\\xff", "Value": "\\x00", "The value is binary, and written as the key is": True})
    twins.act("New key", {"Key": "a", "Value": AWKWARD})
    console.expect(AWKWARD, within=".side")
    console.fill("Value", "two\nlines")
    twins.click("Save")
    console.fill("Value", "mine")
    twins.prepare(lambda calls: calls.put("a", "theirs"))
    twins.click("Overwrite any change")
    console.fill("Value", "again")
    twins.prepare(lambda calls: calls.post("/v3/kv/deleterange", key=encode("a")))
    twins.click("Create it again")
    twins.open("keys", key="a")
    twins.act("Delete", confirm="a")
    twins.prepare(lambda calls: (calls.post("/v3/lease/grant", ID=255, TTL=900), calls.put("leased", "v", lease=255)))
    twins.open("leases", lease=255)
    twins.act("Revoke", confirm="ff")


def change_instances(twins):
    twins.open("services")
    names = {"Namespace": "shop", "Service": "cart", "Instance id": "a", "Address": "[::1]:80"}
    twins.act("Register", names | {"Zone": "z", "Version": "1", "Tags": "x, y"})
    twins.open("service", namespace="shop", service="cart", instance="a")
    twins.act("Drain", {"Reason": AWKWARD})
    twins.click("End the drain")
    twins.act("Set state", {"State": "warning", "Reason": "slow"})
    twins.act("Set state", {"State": "automatic"})
    twins.act("Edit", {"Weight": "5", "Metadata": f"rack={AWKWARD}"})
    twins.act("Deregister", confirm="a")


def change_drafts(twins):
    twins.open("configs")
    twins.act(
        "New configuration", {"Configuration": "acme/new/shop", "Key": "k", "Format": "json", "Value": Document("1")}
    )
    twins.prepare(lambda calls: calls.publish(BASE, {"debug": "on"}))
    parents = {"parents": {"parents": [{"namespace": BASE}]}}
    twins.prepare(lambda calls: calls.publish(SHOP, {"pool": "5", "old": "1"}, parents))
    twins.open("config", namespace=SHOP)
    twins.act("Add an item", {"Key": "motto", "Value": AWKWARD})
    for label, item, fields in (("Edit", "pool", {"Value": "-6"}), ("Remove", "old", {}), ("Hide", "debug", {})):
        twins.open("config", namespace=SHOP, item=item)
        twins.act(label, fields)
    twins.act("Drop", near="debug")
    twins.act("Give a reason", {"Reason": AWKWARD})
    twins.act("Turn down", {"Reason": "not today"})
    twins.act("Ask again", {"Reason": "today"})
    twins.prepare(lambda calls: calls.publish(SHOP, {"pool": "7"}))
    twins.console.click("Keep the draft's")
    twins.click("Rebase")
    twins.act("Publish", {"Comment": AWKWARD})

    twins.open("config", namespace=SHOP)
    twins.act("Import", {"Format": "properties", "Content": Document("a=1"), "Prefix for each key": "p."}, typed="a=1")
    twins.act("Start over", confirm="draft")
    twins.act("Discard", confirm="draft")
    twins.open("compare", namespace=SHOP, item="pool", **{"with": TEST})
    twins.act("Copy")
    twins.open("compare", namespace=SHOP, **{"with": TEST})
    twins.act("Copy all")


def change_releases(twins):
    twins.prepare(lambda calls: calls.edit_draft(SHOP, {"pool": "8"}))
    twins.open("draft", namespace=SHOP)
    twins.act("Roll out in steps", {"Steps": "zone:a, label:k=v | 5%\n50%", "Time for each step": "90m"})
    twins.click("Pause")
    twins.click("Resume")
    twins.act("Go to step 2")
    twins.act("Abort", {"Reason": AWKWARD}, confirm=SHOP)
    twins.act("Roll out again")
    twins.act("Complete")
    twins.open("config", namespace=SHOP)
    twins.act("Roll back", confirm=SHOP, near="Release 1")
    twins.prepare(lambda calls: calls.post("/v1/config/protect", protection={"scope": SHOP, "review": True}))
    twins.open("config", "Protected by", namespace=SHOP)
    twins.act("Open as a draft", near="Release 2")
    twins.act("Publish in an emergency", {"Reason for an emergency": "outage"})
    twins.open("config", namespace=TEST)
    twins.act("Delete", confirm=TEST)


def export(twins, folder):
    twins.console.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(folder / "browser"))
    twins.open("config", namespace=SHOP)
    command = twins.console.act("Export", {"Format": "json", "Include inherited items": True})
    twins.compare("Export", f"cd '{folder}'; {command}")
    (written,) = folder.glob("*.json")
    twins.console.wait(lambda: (folder / "browser" / written.name).exists(), "the download")
    assert (folder / "browser" / written.name).read_text() == written.read_text()


def change_access(twins):
    console = twins.console
    twins.open("access")
    twins.act("New role", {"Name": "team"})
    twins.act("Grant keys", {"Key": "team/"})
    twins.act("Grant keys", {"Action": "write", "All keys": True})
    twins.act("Grant config", {"Action": "draft", "Configuration": "acme", "Also everything below it": True})
    twins.act("Grant service", {"Namespace": "shop"})
    twins.act("Grant service", {"Action": "write", "Namespace": ""})
    twins.act("Grant zookeeper", {"Path": "/kafka"})
    twins.act("Grant cluster", {"Action": "backup"})
    twins.act("Revoke", confirm="team", near="service read")
    twins.act("Revoke", confirm="team", near="keys read team/")
    twins.act("New user", {"Name": "ann", "Password": "first password"}, typed="first password")
    twins.act("Grant a role", {"Role": "team"})
    twins.act("Revoke", confirm="team")
    twins.compare("Change the password", console.act("Change the password", {"New password": " 2 "}), typed=" 2 ")
    twins.prepare(lambda calls: calls.post("/v3/auth/authenticate", name="ann", password=" 2 "))

    command = console.submit("New token", {"Remark": AWKWARD, "Lifetime in hours": "2"})
    console.expect("Copy the token now", within="dialog")
    console.click("Close")
    assert twins.compare("New token", command)
    (token,) = twins.calls[0].post("/cairn.v1.Access/ListTokens", user="ann")["tokens"]
    twins.act("Remove", confirm=token["id"])
    twins.act("Delete", confirm="ann")
    twins.open("access", role="team")
    twins.act("Delete", confirm="team")


def raise_alarm(calls):
    member = calls.post("/v3/maintenance/status")["header"]["member_id"]
    calls.post("/v3/maintenance/alarm", action="ACTIVATE", memberID=member, alarm="NOSPACE")


def test_each_action_and_its_command_have_the_same_result(twins, tmp_path):
    change_keys(twins)
    change_instances(twins)
    change_drafts(twins)
    change_releases(twins)
    export(twins, tmp_path)
    change_access(twins)
    twins.prepare(raise_alarm)
    twins.open("overview")
    twins.act("Clear the alarm", confirm="m0")

    labels = re.findall(
        r"<Action\b.*\n(?:.*key=.*\n)?\s*label=(.*)", "".join(map(pathlib.Path.read_text, SOURCES.iterdir()))
    )
    assert set(re.findall(r'"([^"]+)"', "".join(labels))) <= twins.labels
