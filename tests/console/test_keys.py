"""Keys and leases."""

from browser import HTML
from calls import encode


def test_keys_are_grouped_into_folders_and_pages(console, calls):
    for start in range(0, 300, 100):
        calls.put_all(f"tree/big/{number:03}" for number in range(start, start + 100))
    calls.put_all(["tree/a", "tree/big.txt", "tree/big0", "tree/small/1", "tree/small/deep/2"])
    console.open("keys")
    console.click("tree/")
    console.expect_rows(["a", "big.txt", "big/", "big0", "small/"])
    console.expect("305 keys", "big/\t(a folder with 300 keys)", "small/\t(a folder with 2 keys)", "a\tv\t1 B")
    console.click("big/")
    console.expect_rows(f"{number:03}" for number in range(50))
    assert console.command() == "cairn get tree/big/ --prefix"
    console.click("Next page")
    console.expect_rows(f"{number:03}" for number in range(50, 100))
    console.fill("Key begins with", "tree/big/29")
    console.expect_rows(f"29{digit}" for digit in range(10))


def test_a_key_is_created_edited_and_deleted(console, calls):
    console.open("keys", prefix="life/")
    console.act("New key", {"Key": "life/größe", "Value": "eins"})
    console.expect("Created", within="aside")
    console.fill("Value", "zwei ✓")
    console.click("Save")
    console.expect("Version 2", within="aside")
    assert calls.get("life/größe") == "zwei ✓".encode()
    assert (console.texts(".diff .del"), console.texts(".diff .add")) == (["eins"], ["zwei ✓", "eins"])

    console.submit("New key", {"Key": "life/größe"})
    console.expect("The key exists already.", within="dialog")
    console.click("Cancel")
    console.act("Delete", confirm="life/größe")
    assert calls.get("life/größe") is None


def test_an_edit_does_not_overwrite_a_newer_value(console, calls):
    revision = calls.put("race", "first")
    console.open("keys", prefix="race", key="race")
    console.fill("Value", "mine")
    calls.put("race", "theirs")
    console.expect("The key has changed while you were editing.")
    console.click("Save")
    console.expect(f"changed after revision {revision}. Nothing was written.", within=".toast")
    assert calls.get("race") == b"theirs"
    assert console.field("Value").get_attribute("value") == "mine"
    console.click("Discard my edit")
    assert console.field("Value").get_attribute("value") == "theirs"


def test_the_history_has_pages_and_ends_at_a_compaction(console, calls):
    revisions = [calls.put("past", f"value {number}") for number in range(1, 16)]
    calls.post("/v3/kv/compaction", revision=revisions[2])
    console.open("keys", prefix="past", key="past")
    console.expect("Version 15", "Version 6")
    console.click("Show older versions")
    console.expect("Version 3", "Older versions were compacted.")


def test_binary_keys_and_values_survive_an_edit_and_its_command(console, calls, cluster):
    key = b"binary/\xff'\"\\ $x"
    calls.put(key, b"\x00\xfe\r\n")
    console.open("keys", prefix="binary/")
    console.click("\\xff'\"\\\\ $x")
    assert console.field("Value").get_attribute("value") == "\\x00\\xfe\\x0d\\x0a"
    console.fill("Value", "\\x00\\\\\\xfd")
    console.click("Save")
    console.expect("Version 2")
    assert calls.get(key) == b"\x00\\\xfd"

    console.fill("Value", "by 'the' \"command\" \\xff")
    console.press("\t")
    assert console.focused() == "Save"
    assert console.run_command(console.command(), cluster.endpoints[0], "--timeout", "60s").returncode == 0
    assert calls.get(key) == b"by 'the' \"command\" \xff"


def test_control_characters_are_escaped_in_pages_and_commands(console, calls, cluster):
    prefix = "controls/'\t\n\u202e\u2028/"
    calls.put(f"{prefix}key", "left\u202eright")
    console.open("keys", prefix=prefix)
    console.expect("left\\u202eright")
    command = console.command()
    assert command.isascii() and command.isprintable()
    assert "right" in console.run_command(command, cluster.endpoints[0], "--timeout", "60s").stdout

    console.open("keys", prefix="controls/\0/")
    console.expect("cannot hold the NUL byte", within=".cli code")


def test_live_changes_show_html_as_text(console, calls):
    console.open("keys", prefix="live/")
    console.click("Watch live")
    console.expect("No key has changed yet.")
    calls.put(f"live/{HTML}", HTML)
    calls.put("live/short", "lived")
    calls.post("/v3/kv/deleterange", key=encode("live/short"))
    calls.put("outside", "unseen")
    console.expect("live/short\tdeleted", "live/short\tlived", f"live/{HTML}\t{HTML}")
    assert "unseen" not in console.text()
    console.click("Stop watching")
    console.expect_rows([HTML])
    console.click(HTML)
    console.expect(HTML, within=".diff")
    assert console.field("Value").get_attribute("value") == HTML


def test_a_saved_key_keeps_its_lease_until_the_lease_is_revoked(console, calls):
    lease = calls.post("/v3/lease/grant", TTL=3600)["ID"]
    name = f"{int(lease):x}"
    calls.put("leased", "old", lease=lease)
    console.open("keys", prefix="leased", key="leased")
    console.fill("Value", "new")
    console.click("Save")
    console.expect("Version 2")
    console.click(name)
    console.expect("1 lease", "60 min")
    console.expect("leased", within="aside")
    for number in range(60):
        calls.put(f"leased/{number:02}", "v", lease=lease)
    console.expect("1 to 50 of 61", within="aside")
    console.click("Next page")
    console.expect("51 to 61 of 61", "leased/59", within="aside")
    assert console.act("Revoke", confirm=name) == f"cairn lease revoke {name}"
    console.expect("There are no leases.")
    assert calls.get("leased") is None
