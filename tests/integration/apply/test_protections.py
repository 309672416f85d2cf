"""Folders declare protections, and pipelines work under them."""

import pytest
from harness.folders import Folder
from harness.protections import Tenant, cluster_with_people

ROLLOUT = {"bake": "5m"}


@pytest.fixture(scope="module")
def cluster(server, tmp_path_factory):
    with cluster_with_people(server, tmp_path_factory.mktemp("settings")) as running:
        yield running


@pytest.fixture
def tenant(cli, cluster):
    return Tenant(cli, cluster)


@pytest.fixture
def folders(tenant, tmp_path):
    """The same folder for each user."""
    return {user: Folder(cairn, tmp_path / "folder", tenant.name) for user, cairn in tenant.cairn.items()}


def with_releases(tenant, folder, *pools):
    for pool in pools:
        folder.declare_shop(f"pool: {pool}")
        folder.apply()
    tenant.protect()


def test_a_protection_comes_after_the_releases_of_its_commit_and_goes_before_them(tenant, folders, tmp_path):
    root, scope = folders["root"], f"{tenant.name}/prod"
    shop = {tenant.shop: {"values": "shop.yaml"}}
    wanted = {scope: {"review": True, "min-bake": "1d", "pipeline": ["robot", "deploy"]}}
    root.write("shop.yaml", "pool: 1")
    root.declare(configs=shop, users={"robot": {"roles": []}}, protections=wanted)
    assert [name for _, name, _ in root.steps()] == ["robot", tenant.shop, scope]
    assert root.steps("--check") == []
    root.cairn("export", tmp_path / "exported", "--rights")
    assert 'min-bake: "24h"' in (tmp_path / "exported" / "cairn.yaml").read_text()
    root.cairn("apply", tmp_path / "exported", "--check")

    root.write("shop.yaml", "pool: 2")
    assert f"is protected by {scope}" in root.apply(code=1)
    root.declare(configs=shop, protections={scope: {"absent": True}})
    assert [name for _, name, _ in root.steps()] == [scope, tenant.shop]
    assert root.values() == {"pool": "2"}


@pytest.mark.parametrize(
    ("entry", "code", "advice"),
    [
        ({}, 2, "write review: true"),
        ({"min-bake": "5"}, 2, "1s to 7d"),
        ({"min-bake": "5m", "pipeline": ["deploy"]}, 2, "needs review"),
        ({"review": True, "reviewers": 2}, 2, "reviewers"),
        ({"review": True, "pipeline": ["nobody"]}, 1, 'no user "nobody"'),
    ],
)
def test_a_wrong_protection_is_named_with_its_line(tenant, folders, entry, code, advice):
    folders["root"].declare(protections={tenant.shop: entry})
    printed = folders["root"].apply(code=code)
    assert advice in printed and "cairn.yaml:4" in printed


def test_a_pipeline_needs_no_second_person_but_its_bake_and_a_pull_request_needs_neither(tenant, folders):
    deploy = folders["deploy"]
    with_releases(tenant, deploy, 1)
    deploy.declare_shop("pool: 2")
    assert "bake of at least 5m" in folders["drafter"].apply("--dry-run", code=1)
    deploy.declare_shop("pool: 2", rollout=ROLLOUT)
    folders["drafter"].apply("--dry-run")
    assert "a second person" in folders["ann"].apply(code=1)
    assert "bake of at least 5m" in deploy.apply("--no-rollout", code=1)
    assert deploy.steps() == [("publish", tenant.shop, "rolling-out")]
    assert "must be 5m old" in deploy.apply("--no-rollout", code=1)
    folders["chief"].apply("--no-rollout", "--emergency", "it burns")
    assert tenant.values() == {"pool": "2"} and tenant.releases()[0].emergency == "it burns"


@pytest.mark.parametrize("user", ["deploy", "ann"])
def test_one_command_applies_a_revert_at_once(tenant, folders, user):
    with_releases(tenant, folders["deploy"], 1, 2)
    folders[user].declare_shop("pool: 1", rollout=ROLLOUT)
    folders[user].apply("--no-rollout")
    assert tenant.values() == {"pool": "1"} and tenant.releases()[0].undo


def test_a_revert_far_back_is_no_repair_and_bakes(tenant, folders):
    deploy = folders["deploy"]
    with_releases(tenant, deploy, 1, 2, 3)
    deploy.declare_shop("pool: 1", rollout=ROLLOUT)
    assert deploy.steps() == [("publish", tenant.shop, "rolling-out")]
    assert not tenant.api["root"].GetRollout(namespace=tenant.shop).rollout.plan.repair


def test_first_content_after_a_secret_gets_its_rollout(tenant, folders):
    deploy = folders["deploy"]
    tenant.protect()
    deploy.set_secret("password", "first")
    deploy.declare_shop("pool: 1", rollout=ROLLOUT, secrets=["password"])
    assert deploy.steps() == [("publish", tenant.shop, "rolling-out")]


def test_the_record_of_an_agreement_needs_no_review(tenant, folders):
    tenant.publish(pool=1)
    tenant.protect()
    folders["ann"].declare_shop('pool: "1"')
    assert folders["ann"].steps() == [("record", tenant.shop, "done")]


def test_a_deletion_is_refused_before_the_first_write(tenant, folders):
    chief, cart = folders["chief"], f"{tenant.name}/test/cart"
    with_releases(tenant, chief, 1)
    chief.declare(configs={cart: {"values": {}}, tenant.shop: {"absent": True}})
    assert "add --emergency" in chief.apply(code=1)
    assert cart not in chief.cairn("config", "list")
    chief.apply("--emergency", "the shop is closed")
    assert tenant.values() == {}
