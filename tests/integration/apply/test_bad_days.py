"""`cairn apply` lets a repair through, and holds a bad change back."""

import json

import pytest
from harness import wait_until
from harness.auth import ask_http
from harness.logins import SECONDS

BY_HAND = {"steps": ["100%"]}
BAKE = BY_HAND | {"bake": "1h"}


def declare(folder, **entries):
    """Each keyword is an application, with the value of its one item and the rest of its entry."""
    configs = {}
    for name, (value, entry) in entries.items():
        folder.write(f"{name}.yaml", f"a: {value}")
        configs[f"{folder.tenant}/prod/{name}"] = {"values": f"{name}.yaml", **entry}
    folder.declare(configs=configs)
    return list(configs)


def outcomes(folder, *options, code=0):
    return [outcome for _, _, outcome in folder.steps(*options, code=code)]


def test_drift_holds_back_new_content_but_no_revert(folder):
    for value in (1, 2):
        _, cart, mail = declare(folder, shop=(value, {}), cart=(value, {}), mail=(value, {}))
        folder.apply()
    folder.config("set", "a", "9")
    declare(folder, shop=(2, {}), cart=(1, {}), mail=(3, {}))
    assert outcomes(folder, "--dry-run", code=1) == ["refused", "planned", "planned"]
    said = folder.apply(code=1)
    assert "only the reverts" in said and "--only" in said
    assert [folder.values(name)["a"] for name in (None, cart, mail)] == ["9", "1", "2"]
    assert folder.steps("--only", mail) == [("publish", mail, "done")]
    assert "no such entry" in folder.apply("--only", f"{mail}x", code=2)


def test_earlier_content_that_staging_has_aborted_does_not_pass_as_a_revert(folder):
    for value in (1, 2):
        declare(folder, shop=(value, {}), cart=(value, {}))
        folder.apply()
    declare(folder, shop=(1, {"rollout": BY_HAND}), cart=(1, {}))
    folder.apply("--only", folder.shop)
    folder.config("rollout abort")
    assert outcomes(folder, code=1) == ["refused", "planned"]


def test_no_rollout_does_not_complete_a_paused_one(folder):
    for value in (1, 2):
        declare(folder, shop=(value, {"rollout": BAKE}))
        folder.apply()
    folder.config("rollout pause", "--author", "ann")
    assert "paused by ann" in folder.apply("--only", folder.shop, "--no-rollout", code=1)


@pytest.mark.parametrize(("parents_value", "outcome"), [(1, "planned"), (2, "done")])
def test_a_revert_waits_for_a_drifted_parent_only_if_it_changes_that_too(folder, parents_value, outcome):
    child = {"parents": [folder.shop]}
    for value in (1, 2):
        declare(folder, shop=(value, {}), child=(value, child))
        folder.apply()
    folder.config("set", "b", "by hand")
    declare(folder, shop=(parents_value, {}), child=(1, child))
    assert outcomes(folder, code=1) == ["refused", outcome]


def test_a_revert_with_a_bake_arrives_by_itself_while_the_service_is_down(folder):
    for values in ("pool: 5", "pool: 0"):
        folder.declare_shop(values)
        folder.apply()
    folder.declare_shop("pool: 5", rollout=BAKE | {"repair": False})
    assert "healthy for a minute" not in folder.apply("--dry-run")
    folder.declare_shop("pool: 5", rollout=BAKE | {"service": "shop", "deadline": "2h"})
    assert "the repair skipped its steps" in folder.apply("--wait")
    assert folder.values() == {"pool": "5"}


@pytest.mark.parametrize("obstacle", ["no instance", "a rollout that waits", "an abort"])
def test_a_revert_arrives_through_the_option_that_is_named(folder, obstacle):
    for values in ("pool: 5", "pool: 0"):
        folder.declare_shop(values)
        folder.apply()
    folder.declare_shop("pool: 5", rollout=BY_HAND | ({"service": "shop"} if obstacle == "no instance" else {}))
    if obstacle == "an abort":
        folder.apply()
        folder.config("rollout abort")
    assert f"--only {folder.shop} --no-rollout" in folder.apply(code=None)
    assert folder.values() == {"pool": "0"}
    folder.apply("--only", folder.shop, "--no-rollout")
    assert folder.values() == {"pool": "5"} and folder.steps() == []


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("application.yml", "cache: {{ttl: {}, port: {}}}"),
        ("application.yaml", "port: {1}\n---\nspring.config.activate.on-profile: prod\nttl: {0}"),
        ("application.properties", "ttl={}\nport={}"),
        ("limits.json", '{{"ttl": {}, "port": {}}}'),
        ("nginx.conf", "ttl {};\nport {};"),
    ],
)
def test_an_aborted_change_in_a_whole_file_stays_out(folder, file, text):
    def commit(ttl, port, *options, code=0):
        folder.write(file, text.format(ttl, port))
        return folder.apply(*options, code=code)

    folder.declare(configs={folder.shop: {"files": {file: file}, "rollout": BAKE}})
    commit(60, 80)
    commit(0, 80)
    folder.config("rollout abort")
    assert "was aborted" in commit(0, 81, code=1)
    assert "was aborted" in commit(0, 81, "--no-rollout", code=1)
    assert "is rolling out" in commit(90, 81)


def test_a_new_spring_profile_rolls_out_and_a_new_application_does_not(folder):
    folder.write("a.yml", "a: 1")
    spring = {"files": {"application.yml": "a.yml"}, "rollout": BAKE}
    plain = {"values": "a.yml", "rollout": BAKE}
    configs = {}
    for added, expected in (
        ({"default/shop": spring, "test/shop": spring, "test/mail": plain}, ["done"] * 3),
        ({"prod/shop": spring, "eu/shop": plain, "prod/application": spring}, ["rolling-out"] * 3),
        ({"prod/cart": spring, "prod/mail": plain}, ["done"] * 2),
    ):
        configs |= {f"{folder.tenant}/{name}": entry for name, entry in added.items()}
        folder.declare(configs=configs)
        assert outcomes(folder)[-len(added) :] == expected


def test_the_plan_names_spring_clients_that_the_guard_cannot_see(folder, cluster):
    folder.declare_shop("a: 1", rollout=BAKE)
    folder.apply()
    ask_http(cluster.members[0].ports["spring-config"], "GET", f"/{folder.tenant}/shop/prod", source=9)
    folder.declare_shop("a: 2", rollout=BAKE)
    for options in (["--dry-run"], []):
        assert "Spring clients at 1 address (127.0.0.9)" in folder.apply(*options)


def test_a_namespace_without_clients_is_put_off_and_a_wait_can_end(folder, cluster):
    def commit(value):
        child = {"parents": [folder.shop]}
        return declare(folder, shop=(value, {"rollout": BAKE}), child=(value, child), cart=(value, {}))

    commit(1)
    folder.apply()
    _, child, cart = commit(2)
    assert outcomes(folder, "--wait", "--wait-timeout", "1s", code=1) == ["rolling-out", "planned", "planned"]
    with folder.start(cluster.endpoints[0], "--wait", "--wait-timeout", "2m") as waiting:
        assert "the other steps go first" in waiting.stdout.readline()
        wait_until(lambda: folder.values(cart) == {"a": "2"}, SECONDS, "the namespace behind it")
        assert folder.values(child) == {"a": "1"}
        folder.config("rollout promote", "--complete")
        assert [step["outcome"] for step in json.loads(waiting.stdout.read())["steps"]] == ["done"] * 3
    assert waiting.returncode == 0


def test_a_secret_that_is_rotated_during_a_bake_blocks_nothing(folder):
    folder.set_secret("password", "old")
    for values in ("pool: 5", "pool: 6"):
        folder.declare_shop(values, rollout=BAKE, secrets=["password"])
        folder.apply()
    rotate = ("set", "password", "--file", "-")
    assert "--abort-rollout" in folder.config(*rotate, stdin="new", code=1)
    for value in ("new", "newer"):
        folder.config(*rotate, "--abort-rollout", stdin=value)
        assert outcomes(folder) == ["rolling-out"]
    folder.config("rollout promote", "--complete")
    assert folder.values() == {"pool": "6", "password": "newer"}


def test_the_plan_notes_a_file_without_an_entry_and_a_parent_without_a_guard(folder):
    for name in ("README.md", ".ci.yaml", "shop-eu.yml"):
        folder.write(name, "a: 1")
    declare(folder, shop=(1, {}), child=(1, {"parents": [folder.shop], "rollout": BAKE}))
    said = folder.apply()
    assert "shop-eu.yml has no effect" in said and said.count("has no effect") == 1
    assert f"{folder.shop} has no rollout" in said
    declare(folder, shop=(1, {}), child=(1, {"parents": [f"{folder.shop}@1"], "rollout": BAKE}))
    assert "has no rollout" not in folder.apply("--dry-run")
