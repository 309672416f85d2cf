"""The four-letter words."""

import pytest
from harness import zookeeper as zk


@pytest.mark.parametrize(
    ("word", "text"),
    [
        ("ruok", "imok"),
        ("isro", "rw"),
        ("srvr", "Zookeeper version: 3.9.0-cairn"),
        ("stat", "Clients:"),
        ("mntr", "zk_server_state\t"),
        ("envi", "zookeeper.version=3.9.0-cairn"),
        ("conf", "minSessionTimeout=1000"),
        ("dump", "Sessions with Ephemerals"),
        ("wchs", "Total watches:"),
    ],
)
def test_one_read_gets_the_whole_answer(trio, word, text):
    with zk.dial(trio.members[0].zookeeper) as link:
        link.sendall(word.encode())
        assert text in link.recv(8192).decode()
        assert zk.read_to_end(link) == b""


def test_srvr_names_each_members_role(trio):
    leader = trio.leader()
    for number, member in enumerate(trio.members):
        assert f"Mode: {'leader' if number == leader else 'follower'}\n" in zk.four_letters(member.zookeeper, "srvr")


@pytest.mark.parametrize("word", ["wchc", "wchp", "crst"])
def test_other_words_are_refused(trio, word):
    assert zk.four_letters(trio.members[0].zookeeper, word).startswith(f"{word} is not executed")
