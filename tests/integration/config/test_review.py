"""The words of a review: an editor's reason, and a reviewer who turns a draft down."""

import pytest
from harness.auth import grant, outcome, password_of, secured
from harness.logins import client_of
from harness.protections import edit_of


@pytest.fixture(scope="module")
def cluster(server):
    with secured(server) as running:
        running.users = {name: running.user(name) for name in ("ann", "bob", "cat")}
        for name, actions in (("ann", ["draft"]), ("bob", ["draft", "publish"]), ("cat", ["draft", "publish"])):
            for action in actions:
                grant(running.root, name, f"config {action}", "shop", prefix=True)
        yield running


@pytest.fixture
def people(cli, cluster):
    return [client_of(cli, cluster).using(f"--user={name}:{password_of(name)}") for name in ("ann", "bob", "cat")]


def protected(cluster, name):
    cluster.root.Config.Publish(namespace=name, edit=edit_of(pool=5))
    cluster.root.Config.Protect(protection={"scope": name, "review": True})
    return name


def release(reviewer, name, *options):
    revision = reviewer.json("config", "draft", "show", name, "next")["draft"]["revision"]
    reviewer("config", "publish", name, "next", f"--draft-revision={revision}", *options)


def test_the_reason_reaches_the_reviewer_and_the_history(cluster, people, tmp_path):
    (ann, bob, _), name = people, protected(cluster, "shop/prod/reason")
    ann("config", "set", name, "pool", "30", "--draft", "next", "-m", "first thought")
    (tmp_path / "more.properties").write_text("size=2\n")
    ann("config", "import", name, tmp_path / "more.properties", "--draft", "next", "-m", "ticket 4711")
    ann("config", "set", name, "pool", "31", "--draft", "next")
    assert "ticket 4711" in bob("config", "draft", "waiting")
    assert "comment: ticket 4711" in bob("config", "draft", "show", name, "next")
    release(bob, name)
    assert cluster.root.Config.GetRelease(namespace=name).release.comment == "ticket 4711"
    ann("config", "draft", "comment", name, "typo", "-m", "x", code=3)


def test_a_rejection_lasts_until_an_editor_answers_it(cluster, people):
    (ann, bob, cat), name = people, protected(cluster, "shop/prod/rejected")
    ann("config", "set", name, "pool", "30", "--draft", "next", "-m", "ticket 4711")
    assert "config publish" in ann("config", "draft", "reject", name, "next", "-m", "no", code=1)
    assert "give a reason" in bob("config", "draft", "reject", name, "next", "-m", " ", code=None)
    assert "has changed meanwhile" in bob(
        "config", "draft", "reject", name, "next", "-mx", "--draft-revision=1", code=1
    )
    bob("config", "draft", "reject", name, "next", "-m", "the database takes 20")
    told = "turned down by bob: the database takes 20"
    for command in (["draft", "show", name, "next"], ["draft", "list", name], ["describe", name]):
        assert told in ann("config", *command)
    assert f"Draft next of {name} was turned down by bob from 127.0.0.1: the database takes 20" in ann("events")
    assert name not in cat("config", "draft", "waiting")

    cluster.root.Config.Publish(namespace=name, edit=edit_of(other=1), emergency="moves the base")
    assert told in ann("config", "draft", "rebase", name, "next") + ann("config", "draft", "list", name)
    code, text = outcome(cluster.users["cat"].Config.Publish, namespace=name, draft="next")
    assert code == "FAILED_PRECONDITION" and 'bob has turned the draft next down: "the database takes 20"' in text
    assert cluster.users["cat"].Config.GetDraft(namespace=name, draft="next").draft.comment == "ticket 4711"

    cluster.users["cat"].Config.EditDraft(namespace=name, draft="next")
    assert "blank" in cat("config", "draft", "comment", name, "next", "-m", " ", code=None)
    assert told in ann("config", "draft", "list", name)
    assert ann("events", "--kind=draft.waiting", f"--prefix={name}").count("waits for a review") == 1
    cat("config", "draft", "comment", name, "next", "-m", "it takes 50 since Monday")
    assert ann("events", "--kind=draft.waiting", f"--prefix={name}").count("waits for a review") == 2
    revision = cat.json("config", "draft", "show", name, "next")["draft"]["revision"]
    assert "edited" in cat("config", "publish", name, "next", f"--draft-revision={revision}", code=1)
    assert "it takes 50" in bob("config", "draft", "waiting")
    release(bob, name, "-m", "checked")
    assert cluster.root.Config.GetRelease(namespace=name).release.comment == "checked"
