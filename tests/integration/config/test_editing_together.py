"""No save and no rebase undoes somebody else's change unnoticed."""

import concurrent.futures
import random

import grpc
import pytest
from harness.auth import OK, AuthCluster, outcome
from harness.logins import client_of, own_settings


@pytest.fixture(scope="module")
def cluster(server, tmp_path_factory):
    with own_settings(tmp_path_factory.mktemp("settings")), AuthCluster(server, members=1) as running:
        yield running


@pytest.fixture
def config(cluster):
    return cluster.caller(0).Config


@pytest.fixture
def name(request):
    return f"t{abs(hash(request.node.name))}/prod/shop"


def edit_of(items, **fields):
    """None removes an item."""
    values = [{"key": key, "value": value} for key, value in items.items() if value is not None]
    return {"set": values, "remove": [key for key, value in items.items() if value is None], **fields}


def values_of(config, name):
    return {item.key: item.value for item in config.GetConfig(namespace=name).items}


def test_a_save_is_refused_only_if_its_item_has_changed(config, name):
    def save(items, **seen):
        return outcome(config.EditDraft, namespace=name, edit=edit_of(items), seen=seen)

    config.Publish(namespace=name, edit=edit_of({"a": "1", "b": "1", "c": "1"}))
    config.Publish(namespace=name, edit=edit_of({"a": "2", "c": None, "d": "2"}))
    for items in ({"a": "3"}, {"a": None}, {"c": "3"}, {"d": "3"}):
        code, text = save(items, release=1)
        assert (code, "as release 2 has it" in text) == ("ABORTED", True)
    assert save({"a": "2", "b": "3"}, release=1) == OK

    revision = config.GetDraft(namespace=name).draft.revision
    assert 'an earlier edit of "b"' in save({"b": "4"}, release=2)[1]
    config.EditDraft(namespace=name, edit=edit_of({"e": "1"}))
    assert save({"b": "4"}, release=2, draft_revision=revision) == OK
    assert save({"e": None}, release=2, draft_revision=revision)[0] == "ABORTED"
    (warning,) = config.EditDraft(namespace=name, edit=edit_of({"e": "2"})).warnings
    assert 'replaces an earlier edit of "e"' in warning
    for schema, parents in (("{}", []), ("", [{"namespace": "a/b/c"}])):
        warnings = config.EditDraft(namespace=name, edit={"schema": schema, "parents": {"parents": parents}}).warnings
    assert "the schema and the parents" in warnings[0]
    config.Publish(namespace=name, edit=edit_of({"a": "4"}))
    assert "draft rebase" in config.EditDraft(namespace=name, edit=edit_of({"f": "1"})).warnings[0]


def test_of_simultaneous_saves_at_most_one_succeeds_without_a_warning(config, name):
    def save(key, value):
        try:
            return not config.EditDraft(namespace=name, edit=edit_of({key: value}), seen={"release": 1}).warnings
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.ABORTED
            return False

    config.Publish(namespace=name, edit=edit_of({"other": "1"}))
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for key in "abcdefghij":
            assert sum(pool.map(save, key * 8, "12345678")) <= 1


def test_a_rebase_keeps_the_edits_that_arrive_at_the_same_moment(config, name):
    config.EditDraft(namespace=name, edit=edit_of({"first": "1"}))
    for number in range(400):  # Few rounds hit the moment.
        config.Publish(namespace=name, edit=edit_of({"other": str(number)}))
        edit = config.EditDraft.future(namespace=name, edit=edit_of({f"key{number}": "1"}))
        result = outcome(config.RebaseDraft, namespace=name)
        assert result == OK or "has just changed" in result[1]
        edit.result()
        assert config.GetDraft(namespace=name).draft.edits == number + 2


def test_the_command_line_names_conflicts_and_takes_choices(cli, cluster, config, name):
    cairn = client_of(cli, cluster)
    config.Publish(namespace=name, edit=edit_of({"a": "1", "b": "1", "c": "1"}))
    mine = edit_of({"a": "mine", "b": None, "c": "mine"}, schema='{"type": "object"}')
    config.EditDraft(namespace=name, draft="next", edit=mine)
    config.Publish(namespace=name, edit=edit_of({"a": "theirs", "b": "theirs", "d": "theirs"}, schema="{}"))
    assert outcome(config.Publish, namespace=name, draft="next")[0] == "ABORTED"
    assert f"cairn config draft rebase {name} next" in cairn("config", "publish", name, "next", code=1)

    def rebase(*options, code=0):
        return cairn("config", "draft", "rebase", name, "next", *options, code=code)

    refusal = rebase(code=1)
    assert all(text in refusal for text in ('"a", "b" and the schema', "- theirs", "+ mine", "--keep KEY"))
    assert "has no conflict" in rebase("--drop", "c", code=1)
    assert "has these conflicts" in rebase("--keep-all", "--dry-run")
    assert "the schema" in rebase("--keep", "a", "--drop", "b", code=1)
    assert config.GetDraft(namespace=name, draft="next").draft.base == 1
    assert "on top of release 2" in rebase("--keep", "a", "--drop-all")
    assert config.Publish(namespace=name, draft="next").release.schema == "{}"
    assert values_of(config, name) == {"a": "mine", "b": "theirs", "c": "mine", "d": "theirs"}


def test_a_rebase_is_refused_if_the_user_has_seen_something_else(config, name):
    revision = config.EditDraft(namespace=name, edit=edit_of({"a": "mine"})).draft.revision
    for value in ("first", "second"):
        config.Publish(namespace=name, edit=edit_of({"a": value}))
    request = {"namespace": name, "keep": ["a"]}
    assert outcome(config.RebaseDraft, seen={"release": 1, "draft_revision": revision}, **request)[0] == "ABORTED"
    assert config.RebaseDraft(seen={"release": 2, "draft_revision": revision}, **request).draft.base == 2


def test_a_draft_survives_the_loss_of_its_base(config, name):
    config.Publish(namespace=name, edit=edit_of({"a": "1"}))
    config.EditDraft(namespace=name, edit=edit_of({"a": "mine", "b": "mine"}))
    config.SetRetention(namespace=name, retention={"releases": 1})
    config.Publish(namespace=name, edit=edit_of({"c": "theirs"}))
    assert [each.key for each in config.RebaseDraft(namespace=name, keep=["a"]).conflicts.items] == ["a"]
    config.Publish(namespace=name, draft="draft")
    assert values_of(config, name) == {"a": "mine", "b": "mine", "c": "theirs"}


def test_a_draft_that_is_too_large_to_move_stays_whole(config, name):
    for key in "ab":
        config.EditDraft(namespace=name, edit=edit_of({key: "x" * 1_000_000}))
    config.Publish(namespace=name, edit=edit_of({"c": "1"}))
    assert "--max-request-bytes" in outcome(config.RebaseDraft, namespace=name)[1]
    assert config.GetDraft(namespace=name).draft.edits == 2


def test_random_rebases_keep_the_changes_of_both_sides(config, name):
    dice = random.Random(71)

    def changes():
        return {key: dice.choice([None, "1", "2"]) for key in dice.sample("abcdef", 3)}

    config.Publish(namespace=name, edit=edit_of({"a": "1"}))
    for _ in range(40):
        base, mine, clears = values_of(config, name), changes(), dice.random() < 0.3
        config.EditDraft(namespace=name, edit=edit_of(mine, clear=clears))
        config.Publish(namespace=name, edit=edit_of(changes()))
        drafted, released = mine if clears else base | mine, values_of(config, name)
        changed = set(mine).union(base if clears else ())
        conflicts = sorted(key for key in changed if released.get(key) not in (base.get(key), drafted.get(key)))
        drop = [key for key in conflicts if dice.random() < 0.5]
        answer = config.RebaseDraft(namespace=name, drop=drop, others="REBASE_CHOICE_KEEP")
        assert [each.key for each in answer.conflicts.items] == conflicts
        config.Publish(namespace=name, draft="draft")
        merged = released | {key: drafted.get(key) for key in changed.difference(drop)}
        assert values_of(config, name) == {key: value for key, value in merged.items() if value is not None}


@pytest.mark.parametrize("verb", ["discard", "restart"])
def test_the_end_of_a_draft_can_demand_its_revision(cli, cluster, config, name, verb):
    cairn = client_of(cli, cluster)
    seen = config.EditDraft(namespace=name, edit=edit_of({"a": "1"})).draft.revision
    now = config.EditDraft(namespace=name, edit=edit_of({"b": "1"})).draft.revision
    assert "has changed meanwhile" in cairn("config", "draft", verb, name, f"--draft-revision={seen}", "--yes", code=1)
    assert config.GetDraft(namespace=name).draft.edits == 2
    cairn("config", "draft", verb, name, f"--draft-revision={now}", "--yes")
    assert outcome(config.GetDraft, namespace=name) != OK or config.GetDraft(namespace=name).draft.edits == 0


def test_a_draft_that_is_up_to_date_drops_single_edits(config, name):
    config.Publish(namespace=name, edit=edit_of({"a": "1", "b": "1", "c": "1"}))
    config.EditDraft(namespace=name, edit=edit_of({"a": "2", "b": None, "d": "2"}))
    assert 'does not change item "c"' in outcome(config.RebaseDraft, namespace=name, drop=["c"])[1]
    config.RebaseDraft(namespace=name, drop=["a", "b"])
    config.Publish(namespace=name, draft="draft")
    assert values_of(config, name) == {"a": "1", "b": "1", "c": "1", "d": "2"}
