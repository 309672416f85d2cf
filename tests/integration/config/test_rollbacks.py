"""A rollback keeps the current secrets, finds its release, and needs no room."""

import json
import time

import pytest
from harness import wait_until
from harness.auth import OK, AuthCluster, ask_http, outcome
from harness.folders import Folder, cluster_with_secrets
from harness.logins import SECONDS, client_of, own_settings
from harness.protections import edit_of

TRIAL = {"steps": [{"selectors": [{"labels": {"env": "test"}}]}]}


@pytest.fixture
def cluster(server, tmp_path):
    with own_settings(tmp_path), cluster_with_secrets(server, tmp_path) as running:
        yield running


@pytest.fixture
def shop(cli, cluster, tmp_path):
    return Folder(client_of(cli, cluster), tmp_path / "folder")


@pytest.fixture
def publish(cluster, shop):
    def publish_items(name=shop.shop, **values):
        edit = edit_of(**values)
        for item in edit["set"]:
            item["secret"] = item["key"] == "password"
        return cluster.root.Config.Publish(namespace=name, edit=edit).release.number

    return publish_items


def test_a_rotated_secret_stays_through_each_interface(cluster, shop, publish):
    publish(pool=5, password="leaked")
    publish(password="fresh")
    body = {"namespace": shop.shop, "to": "1"}
    for roll_back in (
        lambda: shop.config("rollback", 1),
        lambda: ask_http(cluster.endpoints[0], "POST", "/v1/config/rollback", body),
        lambda: (
            shop.config("rollout start", "--to", 1, "--step", "50%"),
            shop.config("rollout promote", "--complete"),
        ),
    ):
        publish(pool=0)
        roll_back()
        assert shop.values() == {"pool": "5", "password": "fresh"}
        assert shop.releases()[0]["restored"] == 1
    assert "is so already" in shop.config("rollback", 1)
    shop.config("rollback", 1, "--restore-secrets")
    assert shop.values() == {"pool": "5", "password": "leaked"}


def test_the_caller_chooses_if_only_secrets_differ(shop, publish):
    publish(pool=5, password="old")
    publish(password="new")
    refusal = shop.config("rollback", 1, "--yes", code=1)
    assert "only secrets differ" in refusal and "--restore-secrets" in refusal
    assert shop.values()["password"] == "new"


def test_the_caller_chooses_if_a_secret_has_changed_with_other_items(cluster, shop, publish):
    publish(host="a", password="of a")
    publish(host="b", password="of b")
    publish(pool=5)
    publish(pool=0)
    assert "release 2 has changed the secret" in shop.config("rollback", 1, code=1)
    assert outcome(cluster.root.Config.Rollback, namespace=shop.shop, to=1)[0] == "FAILED_PRECONDITION"
    shop.config("rollback", 3)

    edit = {"set": [{"key": "host", "value": "c"}, {"key": "password", "value": "of c", "secret": True}]}
    aborted = cluster.root.Config.Publish(namespace=shop.shop, edit=edit, rollout=TRIAL).release.number
    shop.config("rollout abort")
    assert f"release {aborted} has changed the secret" in shop.config("rollback", aborted, code=1)
    shop.config("rollback", 1, "--keep-secrets")
    assert shop.values() == {"host": "a", "password": "of b"}


def test_the_caller_chooses_if_an_earlier_pin_has_another_password(shop, publish):
    common = "acme/prod/common"
    for values in ({"password": "old"}, {"password": "new"}, {"region": "north"}):
        shop.config("parents", f"{common}@{publish(common, **values)}")
    assert "earlier parents give other values" in shop.config("rollback", 1, code=1)
    shop.config("rollback", 2)
    shop.config("rollback", 1, "--restore-secrets")


def test_a_password_that_has_moved_into_a_parent_is_not_lost(shop, publish):
    publish("acme/prod/common", password="new")
    publish(pool=5)
    publish(password="old")
    shop.config("parents", "acme/prod/common")
    shop.config("remove", "password")
    assert "other values, or none" in shop.config("rollback", 2, code=1)
    shop.config("rollback", 1)


def test_a_rollback_beyond_the_size_of_a_request_keeps_secrets(shop, publish):
    for letter in "ab":
        for key in range(4):
            publish(**{f"large{key}": letter * 900_000})
        publish(password=letter)
    shop.config("rollback", 5)
    assert shop.values() == {f"large{key}": "a" * 900_000 for key in range(4)} | {"password": "b"}


@pytest.fixture(params=["quota", "store"])
def fill(request, cluster, shop):
    def fill_it():
        if request.param == "quota":
            shop.cairn("quota", "set", "config", shop.tenant, "1")
        else:
            cluster.root.Maintenance.Alarm(
                action=1, alarm=1, memberID=cluster.root.Maintenance.Status().header.member_id
            )
        wait_until(
            lambda: outcome(cluster.root.Config.Publish, namespace="acme/test/x", edit=edit_of(at=time.time())) != OK,
            SECONDS,
            "a refusal",
        )

    return fill_it


UNDOS = {
    "a rollback": lambda shop: shop.config("rollback", 2),
    "a rollback with the old secret": lambda shop: shop.config("rollback", 2, "--restore-secrets"),
    "a rollout": lambda shop: (
        shop.config("rollout start", "--to", 2, "--step", "50%"),
        shop.config("rollout promote", "--complete"),
    ),
    "an edit": lambda shop: shop.config("set", "pool", 5, "--format", "json"),
    "a draft": lambda shop: shop.config("publish", "back"),
    "a revert": lambda shop: (shop.declare_shop("pool: 5", secrets=["password"]), shop.apply()),
}


@pytest.mark.parametrize("form", UNDOS)
def test_an_undo_needs_no_room_and_other_changes_do(shop, publish, fill, form):
    publish(password="old")
    shop.config("parents", shop.shop, name="acme/prod/child")
    shop.config("schema set", "-", stdin=json.dumps({"properties": {"pool": {"maximum": 9}}}), name="acme/prod/child")
    for pool in (5, 0):
        shop.declare_shop(f"pool: {pool}", secrets=["password"])
        shop.apply()
    publish(password="new")
    shop.config("rollback", 2, "--draft", "back")
    fill()
    shop.config("set", "pool", 7, code=1)
    UNDOS[form](shop)
    assert shop.values() == {"pool": "5", "password": "old" if "old secret" in form else "new"}
    if form == "a revert":
        assert "agrees with the folder" in shop.apply() and not shop.releases()[0].get("restored")


def test_an_edit_that_becomes_a_rollback_is_checked_by_its_schema(shop, publish, fill):
    publish(pool=5)
    shop.config("schema set", "-", stdin=json.dumps({"properties": {"pool": {"pattern": "^[0-9]$"}}}))
    publish(pool=0)
    fill()
    publish(pool=5)
    assert shop.values() == {"pool": "5"}


def test_a_revert_that_would_need_a_draft_needs_no_room(shop, fill):
    def apply(letter):
        shop.declare_shop(json.dumps({f"large{key}": letter * 500_000 for key in range(4)}))
        shop.apply()

    apply("a")
    apply("b")
    fill()
    apply("a")
    assert set(shop.values().values()) == {"a" * 500_000}


def test_a_release_ages_from_its_replacement(cluster, shop, publish):
    def keeps_from(name, oldest):
        api = cluster.root.Config
        api.SetRetention(namespace=name, retention={"max_age_s": 2})
        return api.DescribeConfig(namespace=name).oldest == oldest

    for pool in (4, 5):
        publish(pool=pool)
    cluster.root.Config.Publish(namespace=shop.shop, edit=edit_of(pool=6), rollout=TRIAL)
    shop.config("rollout abort")
    cluster.root.Config.Publish(namespace=shop.shop, edit=edit_of(pool=0), rollout=TRIAL)
    for pool in (1, 2):
        publish("acme/test/clock", pool=pool)
    wait_until(lambda: keeps_from("acme/test/clock", 2), SECONDS, "the age", 0.2)

    # Release 2 is replaced now, although it and both later releases are old.
    shop.config("rollout promote", "--complete")
    cluster.root.Config.SetRetention(namespace=shop.shop, retention={"max_age_s": 2})
    assert [release["number"] for release in shop.releases()] == [4, 3, 2]
    wait_until(lambda: keeps_from(shop.shop, 4), SECONDS, "the age", 0.2)


def test_an_edit_after_a_rollback_to_a_forced_release_checks_all_items(server):
    def setting(key, value, **more):
        return {"set": [{"key": key, "value": value}], **more}

    with AuthCluster(server) as cluster:
        config, name = cluster.root.Config, {"namespace": "acme/prod/shop"}
        config.Publish(**name, edit=setting("a", "1", schema='{"required": ["b"]}'), force=True)
        config.Publish(**name, edit=setting("a", "2", schema=""))
        config.Rollback(**name, to=1)
        assert "Missing required property 'b'" in outcome(config.Publish, **name, edit=setting("a", "3"))[1]
        config.Publish(**name, edit=setting("b", "1"))
        config.Publish(**name, edit=setting("a", "3"))
