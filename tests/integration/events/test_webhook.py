"""The webhook, with real receivers. test_paging.py verifies the signature with its makers' library."""

import base64
import hmac
import json
import pathlib
import re
import shutil
import ssl
import subprocess

import pytest
from harness.auth import AuthCluster, metric_total
from harness.logins import client_of
from harness.protections import edit_of
from harness.receivers import SECRET, Receiver, write_receivers
from harness.waiting import despite_elections, wait_until

PATIENCE = 90


def publish(caller, name, value, **fields):
    return despite_elections(lambda: caller.Config.Publish(namespace=name, edit=edit_of(pool=value), **fields))


def releases(receiver):
    return [int(each["release"]) for each in receiver.events()]


def findings(cairn):
    return [each["text"] for each in cairn.json("doctor", code=None)["findings"] if each["check"] == "receiver"]


def test_each_receiver_gets_its_events_signed_and_harmless(server, cli, tmp_path):
    with (
        Receiver(prefixes=["shop/"]) as chat,
        Receiver("record", kinds=["instance"]) as record,
        AuthCluster(server, flags=[write_receivers(tmp_path, chat, record)]) as cluster,
    ):
        cairn, record.keeps_connections = client_of(cli, cluster), False
        cluster.root.Registry.Register(instances=[{"service": "web", "id": str(n), "address": "a"} for n in range(50)])
        publish(cluster.root, "other/prod/cart", 1)
        publish(cluster.root, "shop/prod/cart", "a-value", author="@ann", comment="<!channel> `*now*`\nhttp://x")
        post = chat.await_post("release.published")
        assert post.text == (
            "Release 1 of `shop/prod/cart` was published by `\uff20ann` from `127.0.0.1`: "
            "`\u2039!channel\u203a '*now*'\\nhttp\u2236//x`"
        )
        assert (post.event["user"], post.event["cause"]) == ("@ann", "<!channel> `*now*`\nhttp://x")
        assert list(json.loads(post.body)) == ["text", "event"] and b"a-value" not in post.body
        signed = f"{post.event['id']}.{post.headers['webhook-timestamp']}.".encode() + post.body
        digest = hmac.digest(base64.b64decode(SECRET.removeprefix("whsec_")), signed, "sha256")
        assert post.headers["webhook-signature"] == "v1," + base64.b64encode(digest).decode()

        assert "chat has accepted a trial event" in cairn("events", "try", "chat")
        assert [each["type"] for each in chat.events()] == ["release.published", "receiver.trial"]
        wait_until(lambda: len(record.posts) >= 50, PATIENCE, "all registrations")
        assert [post.event["item"] for post in record.posts] == [str(n) for n in range(50)]
        assert "it has chat, record" in cairn("events", "try", "Chat", code=1)


def test_a_failing_receiver_is_named_delays_no_other_and_loses_nothing(server, cli, tmp_path):
    with (
        Receiver("hangs") as hangs,
        Receiver("refuses") as refuses,
        Receiver("works") as works,
        AuthCluster(server, flags=[write_receivers(tmp_path, hangs, refuses, works)]) as cluster,
    ):
        cairn, member = client_of(cli, cluster), cluster.members[0]
        hangs.status, refuses.status, refuses.headers = None, 307, {"Location": works.url}
        for number in range(5):
            publish(cluster.root, "shop/prod/cart", number)
        wait_until(lambda: releases(works) == [1, 2, 3, 4, 5], PATIENCE, "the events of the sound receiver")
        assert "HTTP 307, and cairn follows no redirect" in cairn("events", "try", "refuses", code=1)
        found = wait_until(lambda: len(findings(cairn)) == 2 and findings(cairn), PATIENCE, "two findings", 0.5)
        assert [text.split()[1] for text in found] == ["hangs", "refuses"]
        assert metric_total(member, "cairn_receiver_behind_seconds", receiver="refuses") >= 10
        assert metric_total(member, "cairn_receiver_behind_seconds", receiver="works") == 0
        assert "secret-path" not in member.log(1 << 20) + str(found)

        member.terminate()
        hangs.status = refuses.status = 204
        cluster.start()
        for each in (hangs, refuses):
            wait_until(lambda each=each: releases(each) == [1, 2, 3, 4, 5], PATIENCE, f"the events of {each.name}")
        wait_until(lambda: not findings(cairn), PATIENCE, "the end of the findings", 0.2)
        assert len(works.posts) == 5


def test_no_event_is_lost_or_reordered_when_leaders_are_killed(server, tmp_path):
    with (
        Receiver() as chat,
        AuthCluster(server, members=3, flags=["--election-timeout=2000", write_receivers(tmp_path, chat)]) as cluster,
    ):
        for round_ in range(3):
            leader = cluster.leader()
            caller = cluster.caller((leader + 1) % 3)
            if round_ == 1:
                chat.stop()
            for number in range(150):
                newest = publish(caller, "shop/prod/cart", f"{round_}.{number}").release.number
                if number == 100:
                    cluster.members[leader].kill()
            cluster.members[leader].start()
            cluster.wait_until_ready()
        chat.start()
        wait_until(lambda: newest in releases(chat), PATIENCE, "the last release", 0.2)
        assert releases(chat) == list(range(1, newest + 1))


def test_a_member_that_was_away_posts_the_events_of_others_in_their_order(server, tmp_path):
    chat = Receiver(kinds=["audit.call"])
    with AuthCluster(server, members=3, flags=["--election-timeout=2000", write_receivers(tmp_path, chat)]) as cluster:
        cluster.lead_from(0)
        cluster.members[2].terminate()
        for number in range(4):
            despite_elections(lambda number=number: cluster.caller(number % 2).Auth.RoleAdd(name=f"role-{number}"))
            other, search = cluster.caller(1 - number % 2).Events, f"role-{number}"
            wait_until(lambda at=other, text=search: at.ListEvents(search=text).events, PATIENCE, "the copy")
        cluster.members[2].start()
        cluster.wait_until_ready()
        cluster.lead_from(2)

        def roles():
            return re.findall(r"role-(\d)", "".join(each["text"] for each in chat.events()))

        with chat:
            wait_until(lambda: len(roles()) == 4, PATIENCE, "the events")
        assert roles() == list("0123")


def flip_a_bit(file):
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    file.write_bytes(content)


def publish_twenty(cluster):
    """An event of another lane follows. So a member that loses releases has still seen a later change of the log."""
    for number in range(20):
        publish(cluster.caller(0), "shop/prod/cart", str(number))
    cluster.caller(0).Registry.Register(instances=[{"service": "web", "id": "a", "address": "10.0.0.1"}])
    for member in range(len(cluster.members)):
        at = cluster.caller(member).Events
        wait_until(lambda at=at: at.ListEvents(kinds=["instance"]).events, PATIENCE, "the last event")


def restart_after(cluster, member, harm):
    cluster.members[member].terminate()
    harm(cluster.directory / f"m{member}/events/changes.1")
    cluster.members[member].start()
    cluster.wait_until_ready()


@pytest.mark.parametrize("harm", [flip_a_bit, pathlib.Path.unlink])
def test_a_leader_whose_journal_has_a_hole_posts_from_that_of_another_member(server, tmp_path, harm):
    chat = Receiver()
    with AuthCluster(server, members=3, flags=["--election-timeout=2000", write_receivers(tmp_path, chat)]) as cluster:
        cluster.lead_from(0)
        publish_twenty(cluster)
        restart_after(cluster, 2, harm)
        cluster.lead_from(2)
        assert len(cluster.caller(2).Events.ListEvents(kinds=["release"]).events) < 20
        publish(cluster.caller(2), "shop/prod/cart", "last")
        with chat:
            wait_until(lambda: 21 in releases(chat), PATIENCE, "the last release", 0.2)
        assert releases(chat) == list(range(1, 22))


def test_a_member_copies_no_hole_while_another_journal_is_whole(server, tmp_path):
    with AuthCluster(server, members=3, flags=["--election-timeout=2000"]) as cluster:
        cluster.lead_from(0)
        publish_twenty(cluster)
        restart_after(cluster, 2, flip_a_bit)
        restart_after(cluster, 1, lambda file: shutil.rmtree(file.parent))
        at = cluster.caller(1).Events
        wait_until(lambda: at.ListEvents(kinds=["instance"]).events, PATIENCE, "the copies")
        assert len(at.ListEvents(kinds=["release"]).events) == 20


def test_holes_in_different_places_at_all_members_lose_nothing(server, tmp_path):
    chat = Receiver()
    with AuthCluster(server, members=3, flags=["--election-timeout=2000", write_receivers(tmp_path, chat)]) as cluster:
        cluster.lead_from(0)
        publish_twenty(cluster)
        for member in (0, 1):
            restart_after(cluster, member, lambda file: flip_a_bit(file.with_name("instances.1")))
        restart_after(cluster, 2, flip_a_bit)
        cluster.lead_from(2)
        publish(cluster.caller(2), "shop/prod/cart", "last")
        with chat:
            wait_until(lambda: 21 in releases(chat), PATIENCE, "the last release", 0.2)
        assert releases(chat) == list(range(1, 22))


def test_holes_at_all_members_that_run_stop_no_receiver(server, tmp_path):
    chat = Receiver()
    with AuthCluster(server, members=3, flags=["--election-timeout=2000", write_receivers(tmp_path, chat)]) as cluster:
        cluster.lead_from(0)
        publish_twenty(cluster)
        for member in (1, 2):
            restart_after(cluster, member, flip_a_bit)
        cluster.members[0].kill()
        newest = publish(cluster.caller(1), "shop/prod/cart", "last").release.number
        with chat:
            wait_until(lambda: newest in releases(chat), PATIENCE, "the last release", 0.2)
        assert releases(chat)[:3] == [1, 2, 3]


@pytest.mark.parametrize("copy", [1, 2])
def test_a_single_member_keeps_its_backlog_when_a_file_of_progress_is_damaged(server, tmp_path, copy):
    chat = Receiver()
    with AuthCluster(server, flags=[write_receivers(tmp_path, chat)]) as cluster:
        publish_twenty(cluster)
        wait_until((cluster.directory / "m0/events/receivers.2").exists, PATIENCE, "the progress")
        restart_after(cluster, 0, lambda file: flip_a_bit(file.with_name(f"receivers.{copy}")))
        with chat:
            wait_until(lambda: 20 in releases(chat), PATIENCE, "the last release", 0.2)
        assert releases(chat) == list(range(1, 21))


def test_a_repaired_receiver_does_not_wait_out_its_pause_and_its_body_does_not_count(server, cli, tmp_path):
    with Receiver() as chat, AuthCluster(server, flags=[write_receivers(tmp_path, chat)]) as cluster:
        chat.status, chat.headers = 503, {"Retry-After": "3600"}
        publish(cluster.root, "shop/prod/cart", 1)
        cluster.members[0].await_log("cannot post to a receiver")
        chat.status, chat.headers, chat.keeps_connections = 200, {"Content-Length": "10"}, False
        client_of(cli, cluster)("events", "try", "chat")
        publish(cluster.root, "shop/prod/cart", 2)
        wait_until(lambda: len(chat.posts) >= 3, PATIENCE, "the events")
        assert [post.event["release"] for post in chat.posts] == ["0", "1", "2"]


def test_doctor_names_a_file_that_differs_from_that_of_the_leader(server, cli, tmp_path):
    with AuthCluster(server, members=3, flags=["--election-timeout=2000"], start=False) as cluster:
        for number, member in enumerate(cluster.members):
            (folder := tmp_path / str(number)).mkdir()
            same = Receiver("same", prefixes=["a", "b"] if number else ["b", "a"])
            member.command.append(write_receivers(folder, same, Receiver(prefixes=["a", "b"] if number else ["a"])))
        cluster.start()
        found = wait_until(lambda: findings(client_of(cli, cluster)), PATIENCE, "a finding", 0.5)
        assert all(text.endswith("the leader has other kinds or prefixes for receiver chat") for text in found)


def test_a_new_receiver_needs_no_restart_and_gets_no_old_events(server, cli, tmp_path):
    with Receiver() as chat, AuthCluster(server, flags=[write_receivers(tmp_path)]) as cluster:
        cairn = client_of(cli, cluster)
        publish(cluster.root, "shop/prod/cart", 1)
        write_receivers(tmp_path, chat)
        wait_until(lambda: cairn("events", "try", "chat"), PATIENCE, "the new receiver", 0.2)
        (tmp_path / "receivers.yaml").write_text("receivers: [{name: chat}]")
        assert "a receiver needs a name and a url" in wait_until(lambda: findings(cairn), PATIENCE, "a finding", 0.2)[0]
        publish(cluster.root, "shop/prod/cart", 2)
        assert chat.await_post("release.published").event["release"] == "2"


def test_an_https_receiver_is_verified(server, cli, tmp_path):
    key, certificate = tmp_path / "key.pem", tmp_path / "ca.pem"
    subject = ["-subj", "/CN=chat", "-addext", "subjectAltName=IP:127.0.0.1"]
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate]
    subprocess.run([*command, *subject], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with (
        Receiver("trusted", tls, **{"ca-file": "ca.pem"}) as trusted,
        Receiver("unknown", tls) as unknown,
        AuthCluster(server, flags=[write_receivers(tmp_path, trusted, unknown)]) as cluster,
    ):
        publish(cluster.root, "shop/prod/cart", 1)
        trusted.await_post("release.published")
        assert "TLS (check the receiver's ca-file)" in client_of(cli, cluster)("events", "try", "unknown", code=1)
        assert unknown.attempts == 0


GOOD = "receivers:\n  - name: chat\n    url: https://chat.example/secret-path\n"


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (GOOD.replace("\n", "\r\n").encode("utf-16"), None),
        (GOOD + "    kinds: release\n    secret-file: windows.secret\n", None),
        (GOOD + "    kinds: [releases]\n", 'no event is of the kind "releases": choose from audit, draft'),
        (GOOD + "    kinds: []\n", "line 4: kinds must be a list"),
        (GOOD + "    secret_file: x\n", 'line 4: a receiver has no "secret_file"'),
        (GOOD + "    secret-file: whsec_secret-path\n", "cannot read the secret file that secret-file names"),
        (GOOD + "    prefixes: shop/, pay/\n", 'line 4: "shop/, pay/" is no prefix'),
        (GOOD + "    prefixes: [shop/*]\n", "without a *"),
        (GOOD + "    kinds: [audit]\n    prefixes: [shop/]\n", "audit events have no name"),
        (GOOD + "    secret-file: short.secret\n", "24 to 64 bytes in base64"),
        (GOOD.replace("https://", "ftp://"), "line 3: write the url like"),
        (GOOD + GOOD.partition("\n")[2], "two receivers have the name chat"),
        ("", "it must have one key, receivers"),
    ],
)
def test_the_file_is_checked_before_a_start(server, tmp_path, content, cause):
    (tmp_path / "short.secret").write_text("abcd")
    (tmp_path / "windows.secret").write_bytes(f"{SECRET}\r\n".encode("utf-8-sig"))
    (tmp_path / "receivers.yaml").write_bytes(content if isinstance(content, bytes) else content.encode())
    command = [server, "--check", f"--data-dir={tmp_path}/data", f"--receivers-file={tmp_path}/receivers.yaml"]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (ended.returncode == 0) == (cause is None), ended
    assert (cause or "") in ended.stderr and "secret-path" not in ended.stderr
