"""The rollouts of `cairn apply`."""

import contextlib
import json
import os
import shlex
import subprocess

from harness import wait_until
from harness.agent import Agent
from harness.logins import SECONDS

BY_HAND = {"steps": ["10%"]}


def start_rollout(folder):
    folder.declare_shop("pool: 5", rollout=BY_HAND)
    assert folder.steps() == [("publish", folder.shop, "done")]
    folder.declare_shop("pool: 0", rollout=BY_HAND)
    assert folder.steps() == [("publish", folder.shop, "rolling-out")]


def states(folder):
    return [release["state"] for release in reversed(folder.releases())]


def test_a_second_run_follows_the_rollout(folder, cluster):
    start_rollout(folder)
    assert folder.steps() == [("follow", folder.shop, "rolling-out")]
    folder.apply("--check", code=3)
    with folder.start(cluster.endpoints[0], "--wait") as waiting:
        assert "rollout promote" in waiting.stdout.readline()
        folder.config("rollout promote", "--complete")
        (step,) = json.loads(waiting.stdout.read())["steps"]
    assert (waiting.returncode, step["action"], step["outcome"]) == (0, "follow", "done")
    assert states(folder) == ["past", "current"]


def test_no_merge_sends_an_aborted_release_again(folder):
    start_rollout(folder)
    folder.config("rollout abort", "--reason", "no connections")
    assert "release 2 had these changes, and was aborted: no connections" in folder.apply("--overwrite", code=1)
    folder.set_secret("password", "a newer release")
    assert "was aborted" in folder.apply(code=1)
    folder.declare_shop("pool: 1")
    folder.apply()
    folder.declare_shop("pool: 0")
    assert "was aborted" in folder.apply(code=1)
    folder.apply("--retry")
    assert folder.values()["pool"] == "0"


def test_an_unrelated_change_does_not_carry_an_aborted_one(folder):
    start_rollout(folder)
    folder.config("rollback", 1, "--abort-rollout")
    folder.declare_shop("pool: 0\nother: 1", rollout=BY_HAND)
    assert "add seen: 3" in folder.apply(code=1)
    folder.declare_shop("pool: 0\nother: 1", rollout=BY_HAND, seen=3)
    folder.apply()
    folder.config("rollout abort")
    assert "add seen: 4" in folder.apply(code=1)
    folder.declare_shop("pool: 5\nother: 1")
    folder.apply()


def test_seen_covers_a_change_by_hand_and_a_later_abort(folder):
    folder.config("set", "pool", "5")
    folder.declare_shop("pool: 0", rollout=BY_HAND, seen=1)
    folder.apply()
    folder.config("rollout abort")
    assert "add seen: 2" in folder.apply(code=1)
    folder.declare_shop("pool: 0", rollout=BY_HAND, seen=2)
    folder.apply()


def test_a_release_that_was_only_replaced_may_return(folder):
    start_rollout(folder)
    folder.declare_shop("pool: 0\nother: 1", rollout=BY_HAND)
    folder.apply()
    folder.config("rollout abort")
    folder.declare_shop("pool: 0", rollout=BY_HAND)
    assert folder.steps() == [("publish", folder.shop, "rolling-out")]


def test_only_a_revert_ends_a_paused_rollout(folder):
    for values in ("pool: 5", "pool: 0"):
        folder.declare_shop(values, rollout={"bake": "1h"})
        folder.apply()
    folder.config("rollout pause", "--author", "ann")
    folder.declare_shop("pool: 0\nother: 1", rollout={"bake": "1h"})
    assert "is paused by ann" in folder.apply(code=1)
    folder.declare_shop("pool: 5", rollout={"bake": "1h"})
    assert folder.steps() == [("abort", folder.shop, "done")]


def test_a_pin_does_not_send_an_aborted_release(folder):
    start_rollout(folder)
    folder.config("rollout abort")
    for pin, refusal in ((2, "has not completed"), (7, "there is no release")):
        folder.declare(configs={f"{folder.tenant}/prod/child": {"parents": [f"{folder.shop}@{pin}"]}})
        assert refusal in folder.apply("--dry-run", code=1)


def declare_two(folder, first, second, **entry):
    """Returns the name of the second namespace."""
    other = f"{folder.tenant}/prod/second"
    folder.write("shop.yaml", first)
    folder.write("other.yaml", second)
    shop = {"values": "shop.yaml", "rollout": BY_HAND}
    folder.declare(configs={folder.shop: shop, other: {"values": "other.yaml", **entry}})
    return other


def test_a_revert_does_not_wait_behind_another_rollout(folder):
    for values in ("a: 1", "a: 2"):
        other = declare_two(folder, values, values, rollout=BY_HAND)
        folder.apply()
    declare_two(folder, "a: 2", "a: 1", rollout=BY_HAND)
    assert folder.steps("--dry-run") == [("abort", other, "planned"), ("follow", folder.shop, "planned")]
    folder.config("set", "a", "by hand", "--format", "text", "--abort-rollout")
    declare_two(folder, "a: 2", "a: 1", rollout=BY_HAND, secrets=["missing"])
    assert f"cairn config rollout abort {other}" in folder.apply(code=1), "a fault in the files stops all writes"
    declare_two(folder, "a: 2", "a: 1", rollout=BY_HAND)
    assert folder.steps(code=1) == [("abort", other, "done"), ("publish", folder.shop, "refused")]


def test_a_run_notices_what_an_older_one_writes_while_it_waits(folder, cluster):
    other = declare_two(folder, "a: 1", "b: 1")
    folder.apply()
    declare_two(folder, "a: 2", "b: 1")
    folder.apply()
    with folder.start(cluster.endpoints[0], "--wait") as newer:
        assert "rollout promote" in newer.stdout.readline()
        declare_two(folder, "a: 2", "b: 2")
        folder.apply()
        folder.config("rollout promote", "--complete")
        assert f"somebody else has changed {other}" in newer.stdout.read()
    assert newer.returncode == 3


def test_a_newer_commit_ends_the_rollout_of_an_older_one(folder):
    start_rollout(folder)
    folder.declare_shop("pool: 1", rollout=BY_HAND)
    assert [step[0] for step in folder.steps()] == ["abort", "publish"]
    folder.declare_shop("pool: 5", rollout=BY_HAND)
    folder.apply("--check", code=3)
    assert folder.steps() == [("abort", folder.shop, "done")]
    assert states(folder) == ["current", "aborted", "aborted"] and folder.steps() == []


def test_a_rollout_by_hand_is_left_alone(folder):
    folder.declare_shop("pool: 5")
    folder.apply()
    folder.config("set", "pool", "9", "--draft", "next")
    folder.config("rollout start", "next", "--step", "10%", "--author", "ann")
    assert "release 2 by ann" in folder.apply(code=1)
    folder.apply("--overwrite")
    assert states(folder) == ["current", "aborted"]


def test_a_child_waits_for_its_parent_and_an_abort_stops_the_run(folder, cluster):
    child, other = f"{folder.tenant}/prod/child", f"{folder.tenant}/prod/other"

    def declare(values, others):
        folder.write("shop.yaml", values)
        folder.write("other.yaml", others)
        entry = {"values": "shop.yaml"}
        configs = {child: entry | {"parents": [folder.shop]}, folder.shop: entry | {"rollout": BY_HAND}}
        folder.declare(configs=configs | {other: {"values": "other.yaml"}})

    declare("a: 1", "b: 1")
    folder.apply()
    declare("a: 2", "b: 2")
    assert [step[2] for step in folder.steps(code=1)] == ["rolling-out", "held", "done"]
    declare("a: 3", "b: 3")
    with folder.start(cluster.endpoints[0], "--wait") as waiting:
        assert "rollout promote" in waiting.stdout.readline()
        folder.config("rollout abort")
        answer = json.loads(waiting.stdout.read().splitlines()[0])
    assert waiting.returncode == 3
    assert [step["outcome"] for step in answer["steps"]] == ["done", "aborted", "planned", "planned"]
    assert (folder.values(child), folder.values(other)) == ({"a": "1"}, {"b": "2"})


def test_a_wait_for_a_restart_lets_other_steps_go_on_and_has_its_own_exit_code(folder, cluster, cli):
    child, other = f"{folder.tenant}/prod/child", f"{folder.tenant}/prod/unrelated"

    def declare(values):
        folder.write("shop.yaml", values)
        entry, rollout = {"values": "shop.yaml"}, {"steps": ["100%"], "bake": "2s"}
        configs = {child: entry | {"parents": [folder.shop]}, folder.shop: entry | {"rollout": rollout}}
        folder.declare(configs=configs | {other: entry})

    def status():
        return folder.cairn.json("config", "rollout", "status", folder.shop)["rollout"]

    declare("a: 1")
    folder.apply()
    with contextlib.closing(Agent(cli, cluster.endpoints)) as agent:
        (agent.path / "template").write_text("{{a}}")
        paths = {name: str(agent.path / name) for name in ("template", "target", "start-marker")}
        agent.write(f"files: [{json.dumps({'config': folder.shop} | paths)}]\n")
        agent.start()
        clients = ["config", "clients", folder.shop]
        wait_until(lambda: folder.cairn.json(*clients)["clients"][0]["watching_ms"] > 2000, SECONDS, "a bake")
        declare("a: 2")
        printed = folder.apply("--wait", code=5)
        assert f"release 2 of {folder.shop} waits for a restart" in printed and "restart them, and run" in printed
        assert [folder.values(each)["a"] for each in (folder.shop, child, other)] == ["1", "1", "2"]
        (agent.path / "start-marker").touch()
        wait_until(lambda: "awaits_restart" not in status(), SECONDS, "the restart")
        folder.apply("--wait")
        assert [folder.values(each)["a"] for each in (folder.shop, child)] == ["2", "2"]


@contextlib.contextmanager
def service(folder, name, canary):
    command = [*folder.cairn.command, "config", "watch", folder.shop, "--id", name, "--label", f"canary={canary}"]
    with (
        (folder.path.parent / name).open("w") as log,
        subprocess.Popen([*command, "--report", "applied"], stdout=log) as process,
    ):
        try:
            yield process
        finally:
            process.kill()


def test_a_bad_commit_kills_its_canaries_and_a_revert_mends_it(folder):
    def git(*words):
        person = ["-c", "user.name=example", "-c", "user.email=example@example.com"]
        variables = os.environ | {"GIT_CONFIG_GLOBAL": os.devnull}
        subprocess.run(["git", *person, *words], cwd=folder.path, env=variables, timeout=2 * SECONDS, check=True)

    def saw_the_bad_value(name):
        return "empty" in (folder.path.parent / name).read_text()

    rollout = {"steps": ["label:canary=yes"], "bake": "10m", "max-lost": 0}
    git("init", "-q")
    hook, result = folder.path / ".git/hooks/post-commit", folder.path.parent / "result"
    hook.parent.mkdir(exist_ok=True)
    pipeline = f'{shlex.join(folder.cairn.command)} apply . -m "$(git log -1 --oneline)" --wait'
    hook.write_text(f"#!/bin/sh\n({pipeline}; echo ended with $?) > {result} 2>&1 &\n")
    hook.chmod(0o755)

    def await_pipeline():
        wait_until(lambda: result.exists() and "ended with" in result.read_text(), 2 * SECONDS, "the hook")
        printed = result.read_text()
        result.unlink()
        return printed

    folder.declare_shop("pool: large", rollout=rollout)
    git("add", ".")
    git("commit", "-qm", "Open the shop")
    assert "ended with 0" in await_pipeline()
    with contextlib.ExitStack() as stack:
        canaries = {name: stack.enter_context(service(folder, name, "yes")) for name in ("web-1", "web-2")}
        stack.enter_context(service(folder, "web-3", "no"))
        wait_until(lambda: "3 running" in folder.config("describe"), SECONDS, "the services")
        folder.declare_shop("pool: empty", rollout=rollout)
        git("commit", "-qam", "Empty the pool")
        for name, process in canaries.items():
            wait_until(lambda name=name: saw_the_bad_value(name), SECONDS, "the bad release")
            process.kill()
        printed = await_pipeline()
        assert "lost" in printed and "was aborted" in printed and "ended with 3" in printed
        assert not saw_the_bad_value("web-3")
    assert "Empty the pool" in folder.releases()[0]["comment"]
    folder.apply("--check", code=3)
    git("revert", "--no-edit", "HEAD")
    assert "ended with 0" in await_pipeline()
    folder.apply("--check")
    assert states(folder) == ["current", "aborted"]
