"""Compares and copies configurations between namespaces with the command line."""

import json

import pytest
from harness import Cluster
from harness.logins import client_of, own_settings
from harness.secret_keys import new_key, write_keys

STAGING, PROD = "acme/staging/shop", "acme/prod/shop"


@pytest.fixture
def cairn(server, cli, tmp_path):
    flags = [f"--secret-key-file={write_keys(tmp_path / 'keys', new_key())}"]
    with own_settings(tmp_path), Cluster(server, members=1, flags=flags) as cluster:
        yield client_of(cli, cluster)


def publish(cairn, name, items):
    cairn("config", "import", name, "-", "--format", "json", stdin=json.dumps(items))


def set_secret(cairn, name, key, value):
    cairn("config", "set", name, key, "--secret", "--file", "-", stdin=value)


def ask(cairn, *words):
    return json.loads(cairn("-o", "json", "config", *words))


def own_items(cairn, name):
    return {item["key"]: item["value"] for item in ask(cairn, "get", name, "--own", "--reveal")["items"]}


def differing_keys(cairn, *options):
    return [item["key"] for item in ask(cairn, "diff", STAGING, "--with", PROD, *options)["diff"]["items"]]


def test_a_comparison_shows_what_differs_in_own_or_effective_items(cairn):
    publish(cairn, STAGING, {"same": "1", "port": "80", "debug": "yes", "zone": "a"})
    publish(cairn, "acme/prod/common", {"zone": "a"})
    publish(cairn, PROD, {"same": "1", "port": "443", "replicas": "3"})
    cairn("config", "parents", PROD, "acme/prod/common")
    shown = cairn("config", "diff", STAGING, "--with", PROD)
    for line in ("removed  debug", "changed  port", "- 80", "+ 443", "added    replicas", "other parents"):
        assert line in shown
    assert differing_keys(cairn) == ["debug", "port", "replicas", "zone"]
    assert differing_keys(cairn, "--effective") == ["debug", "port", "replicas"]
    cairn("config", "diff", STAGING, "--with", "acme/prod/mistyped", code=3)


def test_a_copy_is_one_release_and_removes_only_with_replace(cairn):
    publish(cairn, STAGING, {"db": {"host": "new", "pool": 5}, "hosts": {"example.com": 1}, "port": "80"})
    publish(cairn, PROD, {"db": {"host": "old", "legacy": "x"}, "replicas": "3"})
    before = own_items(cairn, PROD)
    assert "dry run" in cairn("config", "copy", STAGING, PROD, "--dry-run")
    cairn("config", "copy", STAGING, PROD, "--draft", "next")
    cairn("config", "copy", STAGING, PROD, "port", "mistyped", code=3)
    assert own_items(cairn, PROD) == before

    release = ask(cairn, "copy", STAGING, PROD, "port")["release"]
    assert (release["number"], release["comment"]) == (2, f"copied from {STAGING}, release 1")
    assert own_items(cairn, PROD) == {**before, "port": "80"}
    cairn("config", "copy", STAGING, PROD, "--prefix", "db.", "--replace")
    assert own_items(cairn, PROD) == {"db.host": "new", "db.pool": "5", "port": "80", "replicas": "3"}
    cairn("config", "copy", STAGING, PROD, "--replace")
    assert cairn("config", "export", PROD) == cairn("config", "export", STAGING)
    assert ask(cairn, "copy", STAGING, PROD)["unchanged"]


def test_a_copy_of_an_older_release_makes_a_new_namespace(cairn):
    publish(cairn, STAGING, {"port": "1"})
    publish(cairn, STAGING, {"port": "2"})
    cairn("config", "copy", STAGING, PROD, "--release", "1")
    assert own_items(cairn, PROD) == {"port": "1"}
    cairn("config", "copy", "acme/staging/mistyped", PROD, "--replace", code=3)


def test_secrets_are_copied_and_compared_only_on_request(cairn):
    publish(cairn, STAGING, {"port": "80", "token": "clear in staging"})
    set_secret(cairn, STAGING, "password", "of staging")
    set_secret(cairn, STAGING, "new", "only in staging")
    of_prod = {"password": "of prod", "token": "of prod", "old": "only in prod"}
    for key, value in of_prod.items():
        set_secret(cairn, PROD, key, value)

    assert ask(cairn, "diff", STAGING, "--with", PROD)["not_compared"] == ["password"]
    assert "of prod" not in cairn("config", "diff", STAGING, "--with", PROD)
    assert "password" in differing_keys(cairn, "--reveal")

    cairn("config", "copy", STAGING, PROD, "password", code=1)
    cairn("config", "copy", STAGING, PROD, "--replace")
    assert own_items(cairn, PROD) == {**of_prod, "port": "80"}

    cairn("config", "copy", STAGING, PROD, "--replace", "--with-secrets")
    assert own_items(cairn, PROD) == own_items(cairn, STAGING)
    withheld = [item["key"] for item in ask(cairn, "get", PROD)["items"] if item.get("withheld")]
    assert withheld == ["new", "password", "token"]


def test_a_copy_does_not_override_a_secret_that_the_target_inherits(cairn):
    publish(cairn, STAGING, {"port": "80", "password": "clear in staging"})
    set_secret(cairn, "acme/prod/db", "password", "of prod")
    cairn("config", "parents", PROD, "acme/prod/db")
    cairn("config", "copy", STAGING, PROD)
    assert own_items(cairn, PROD) == {"port": "80"}
    cairn("config", "copy", STAGING, PROD, "--with-secrets")
    assert own_items(cairn, PROD) == own_items(cairn, STAGING)
