"""`cairn migrate keys`, and the keys in `status` and `finish`."""

import base64
import os
import re
import shlex

import pytest
from harness.auth import add_user, fixed_token, grant
from harness.logins import Cairn

pytestmark = pytest.mark.parametrize("protocol", ["consul"])


def put(side, **values):
    for key, value in values.items():
        side.api().put(f"kv/app/{key}", value)


def delete(side, key):
    side.api().must("DELETE", f"kv/app/{key}")


def values(side):
    answer = side.api().ask("GET", "kv/app/?recurse")
    entries = answer.json if answer.status == 200 else []
    return {one["Key"].removeprefix("app/"): base64.b64decode(one["Value"] or "").decode("latin-1") for one in entries}


def states(move):
    return {one["key"].removeprefix("app/"): one["state"] for one in move.status()["keys"]}


def run_offered_command(move, printed, code=0):
    return move.cairn(*shlex.split(re.search(r"To copy them, run: cairn (.*)", printed)[1]), code=code)


def test_a_change_in_consul_is_named_and_copied_and_one_on_both_sides_stays(move):
    put(move.old, consul="1", cairn="1", both="1", same="1", gone="1", revived="1")
    move.old.api().put("kv/app/a%20b%3F/?flags=18446744073709551615", b"\xff\x00")
    assert "Keys to copy to cairn: 7" in move.run("keys", "--dry-run") and not values(move.new)
    run_offered_command(move, move.run("status", code=3))
    assert values(move.new) == values(move.old)
    assert move.new.api().get("kv/app/a%20b%3F/")[0]["Flags"] == 2**64 - 1
    assert "The keys are equal" in move.run("status")

    put(move.old, consul="2", both="2", same="2", new="2", revived="2")
    put(move.new, cairn="3", both="3", same="2")
    delete(move.old, "gone")
    delete(move.new, "revived")
    conflicts = dict.fromkeys(("both", "revived"), "changed on both sides")
    news = {"consul": "changed in Consul", "new": "only in Consul", "gone": "deleted in Consul"}
    assert states(move) == conflicts | news | {"cairn": "changed in cairn"}
    refusal = move.run("finish", code=1)
    assert "app/consul" in refusal and "cairn migrate keys" in refusal and "app/cairn" not in refusal
    assert "--yes" in move.run("keys", code=None) and values(move.new)["consul"] == "1"
    move.run("keys", "--yes", code=3)
    assert values(move.new) == {"a b?/": "\xff\x00", "consul": "2", "cairn": "3", "both": "3", "same": "2", "new": "2"}

    put(move.old, consul="4", same="4")
    move.run("keys", "--keep", "app/both", "--keep", "app/revived")
    assert [values(move.new)[key] for key in ("consul", "same", "both")] == ["4", "4", "3"]
    move.run("status")
    move.run("finish")
    assert "--back" in move.run("finish", "--back", code=1)
    move.run("keys", "--back", "--yes")
    assert values(move.old) == values(move.new)
    move.run("finish", "--back")


def test_keys_of_a_plain_import_are_overwritten_only_if_nothing_else_has_written_them(move):
    for side in (move.old, move.new):
        put(side, imported="1", equal="1", edited="1")
    put(move.new, edited="2", own="2")
    put(move.old, own="1", late="1")
    move.start_bridge()
    put(move.new, late="2")
    put(move.old, imported="3", edited="3", late="3")
    run_offered_command(move, move.run("status", code=3), code=3)
    assert values(move.new) == {"imported": "3", "equal": "1", "edited": "2", "own": "2", "late": "2"}


def test_a_key_that_may_be_cairns_own_or_older_in_consul_needs_a_yes(move):
    put(move.new, own="cairn's")
    for value in "12":
        put(move.old, own=value)
    assert "may be its own" in move.run("keys", code=None) and values(move.new) == {"own": "cairn's"}
    move.run("keys", "--yes")
    put(move.new, later="cairn's")
    for value in "12":
        put(move.old, later=value)
    move.run("keys", "--yes", code=3)
    assert values(move.new) == {"own": "2", "later": "cairn's"}
    # After a restore of Consul, a key's index is below the recorded one.
    record = move.new.api().ask("GET", "kv/cairn-bridge/consul/app/own?raw").text
    move.new.api().put("kv/cairn-bridge/consul/app/own", record + "000")
    put(move.old, own="1")
    assert "seems to be restored" in move.run("keys", code=None) and values(move.new)["own"] == "2"


def test_odd_names_cross_or_are_named(move):
    move.new.api().put(
        "txn", [{"KV": {"Verb": "set", "Key": key, "Value": "MQ=="}} for key in ("app/a//b", "app/a\tb")]
    )
    move.run("keys", "--back")
    assert values(move.old) == values(move.new) == {"a//b": "1", "a\tb": "1"}
    move.old.api().put("kv/app/lat%E9in", "1")
    assert "is not UTF-8" in move.run("keys", code=1)
    move.run("status", "--except-keys", "app/lat")


def test_a_lock_with_an_equal_value_holds_up_the_end_and_a_name_must_be_given(move):
    put(move.old, lock="")
    move.run("keys", "--name", "dc1")
    move.start_bridge("--name", "dc1").terminate()
    assert "pass --name" in move.run("keys", code=1)
    assert move.old.api().acquire("app/lock", move.old.api().session(TTL="600s"))
    assert "held as a lock in Consul" in move.run("finish", "--name", "dc1", code=1)


def test_a_held_lock_is_not_copied_and_holds_up_only_the_end(move):
    old = move.old.api()
    session = old.session(TTL="600s")
    assert old.acquire("app/lock", session)
    old.put("kv/vault/secret", "1")
    move.run("keys", "--except-keys", "vault/")
    assert not values(move.new) and move.new.api().ask("GET", "kv/vault/secret").status == 404
    move.run("status", "--only-keys", "app/")
    assert "held as a lock in Consul: app/lock" in move.run("finish", "--only-keys", "app/", code=1)
    move.run("finish", "--no-keys")


def test_keys_that_the_login_may_not_read_never_pass(move):
    root = move.cluster.root
    put(move.old, a="1")
    move.run("keys")
    move.cluster.enable()
    for name, *permissions in (("blind",), ("reader", ("READ", b"\0", b"\0"))):
        add_user(root, name, *permissions)
        for name_space in ("default", "consul-nodes"):
            grant(root, name, "service write", name_space, prefix=True)
        (move.folder / name).write_text(fixed_token(root, name))
    anybody = move.cairn
    move.cairn = Cairn(*anybody.command, "--token-file", move.folder / "blind")
    assert "cannot read the keys of cairn" in move.run("status", code=3)
    assert "cannot read the keys of cairn" in move.run("finish", code=1)
    move.cairn = Cairn(*anybody.command, "--token-file", move.folder / "reader")
    move.run("status")
    move.run("finish")
    put(move.old, a="2")
    assert "cannot write the keys of cairn" in move.run("keys", code=1)


def test_more_keys_than_one_answer_of_cairn_holds(move):
    large = {f"large/{number}": os.urandom(250_000).hex() for number in range(70)}
    put(move.old, **large, small="1")
    assert "Keys copied to cairn: 71" in move.run("keys")
    put(move.old, **{"large/69": "2"})
    assert states(move) == {"large/69": "changed in Consul"}
