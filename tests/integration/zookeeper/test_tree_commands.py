"""`cairn zookeeper ls` and `get`, and the calls behind them."""

import base64
import json
import subprocess

import pytest
from harness import zookeeper as zk
from harness.auth import ask_http, grant, outcome, password_of
from harness.logins import client_of, own_settings
from harness.pages import contains
from harness.zookeeper_import import ANN, LOGIN, write

GET_NODE = "/cairn.v1.ZooKeeperTree/GetZooKeeperNode"


@pytest.fixture(scope="module", autouse=True)
def settings(tmp_path_factory):
    with own_settings(tmp_path_factory.mktemp("settings")):
        yield


@pytest.fixture
def cairn(cli, trio):
    return client_of(cli, trio)


def names_of(page):
    return [child.name for child in page.children]


def test_ls_lists_names_and_with_r_all_paths(cairn, client, top):
    write(client, *(zk.create(f"{top}/{name}", b"12") for name in ("b", "a", "a/größe", "a/größe/x", "a-")))
    assert cairn("zookeeper", "ls", top) == "a\na-\nb\n"
    assert cairn("zookeeper", "ls", f"{top}/b") == ""
    assert cairn("zookeeper", "ls", "-R", top).replace(top, "") == "/a\n/a/größe\n/a/größe/x\n/a-\n/b\n"
    assert {top[1:], "zookeeper"} <= set(cairn("zookeeper", "ls").split())
    first = cairn.json("zookeeper", "ls", top)
    assert first == {"path": f"{top}/a", "name": "a", "stat": cairn.json("zookeeper", "get", f"{top}/a")["stat"]}


def test_a_long_list_comes_in_pages(cairn, trio, client, top):
    names = [f"{number:04}" for number in range(1002)]
    write(client, *(zk.create(f"{top}/{name}") for name in names), zk.create(f"{top}/0999/below"))
    expected = [f"{top}/{name}" for name in sorted([*names, "0999/below"])]
    assert cairn("zookeeper", "ls", "-R", top).split() == expected
    list_children = trio.root.ZooKeeperTree.ListZooKeeperChildren
    assert [len(list_children(path=top, limit=limit).children) for limit in (0, 1, 2**32 - 1)] == [100, 1, 1000]
    last = list_children(path=top, after="0999", limit=2)
    assert (names_of(last), last.more, last.stat.num_children) == (["1000", "1001"], False, 1002)


def test_large_nodes_shorten_a_page_and_are_listed_after_a_restart(server, cli):
    names = [f"{number:03}" for number in range(200)]
    with zk.ZooKeeperCluster(server) as cluster:
        with cluster.session() as client:
            write(client, zk.create("/n"), *(zk.create(f"/n/{name}", b"x" * 30_000) for name in names))
        page = cluster.root.ZooKeeperTree.ListZooKeeperChildren(path="/n", limit=1000)
        assert page.more and 0 < len(page.children) < len(names)
        # A member that has just started has no values in its memory.
        cluster.members[0].terminate()
        cluster.start()
        lines = client_of(cli, cluster)("-o", "json", "zookeeper", "ls", "/n").splitlines()
    assert [(node["name"], node["stat"]["data_length"]) for node in map(json.loads, lines)] == [
        (name, 30_000) for name in names
    ]


def test_get_shows_the_data_the_stat_and_the_acl(cairn, client, top):
    path = f"{top}/node"
    write(client, zk.create(path, mode=zk.EPHEMERAL, acl=[(zk.READ | zk.WRITE, "world", "anyone")]))
    stat = client.do(zk.set_data(path, b"hello"))
    assert cairn("zookeeper", "get", path) == "hello\n"
    printed = cairn("zookeeper", "get", path, "--stat", "--acl")
    lines = ["hello", "kind…ephemeral", f"ephemeralOwner…{stat.owner:#x}", f"mzxid…{stat.mzxid:#x}", "world…anyone…rw"]
    assert contains(printed, lines), printed
    zxids = {name: f"{getattr(stat, name):016x}" for name in ("czxid", "mzxid", "pzxid")}
    assert cairn.json("zookeeper", "get", path) == {
        "path": path,
        "kind": "ephemeral",
        "data": "hello",
        "stat": {
            **zxids,
            **{"ctime_ms": stat.ctime, "mtime_ms": stat.mtime, "version": 1, "cversion": 0, "aversion": 0},
            **{"data_length": 5, "num_children": 0, "ephemeral_owner": f"{client.session:016x}"},
        },
        "acl": [{"scheme": "world", "id": "anyone", "permissions": "rw"}],
    }


def test_get_tells_null_from_empty_and_names_the_kind(cairn, client, top):
    write(client, zk.create(f"{top}/c", None, zk.CONTAINER), zk.create(f"{top}/t", b"", zk.TTL, ttl_ms=3_600_000))
    container, ttl = (cairn.json("zookeeper", "get", f"{top}/{name}") for name in "ct")
    assert (container["kind"], "data" in container) == ("container", False)
    assert (ttl["kind"], ttl["ttl_ms"], ttl["data"]) == ("ttl", 3_600_000, "")


def test_the_text_of_nodes_stays_text(cairn, client, top):
    data, path = b"\x1b[2J\nfake\xff", f"{top}/a\u202eb"
    write(client, zk.create(path, data, acl=[*zk.OPEN_ACL, (zk.READ, "x509", "CN=\x1b[2J\n")]))
    printed = cairn("zookeeper", "get", path, "--acl") + cairn("zookeeper", "ls", "-R", top)
    assert printed.startswith("\\x1b[2J\\nfake\\xff\n") and not {"\x1b", "\u202e"} & set(printed), printed
    assert cairn.json("zookeeper", "get", path)["data"] == {"base64": base64.b64encode(data).decode()}
    assert subprocess.check_output([*cairn.command, "zookeeper", "get", path, "--raw"]) == data


@pytest.mark.parametrize("command", ["ls", "get"])
def test_a_missing_node_and_a_bad_path_have_their_own_exit_codes(cairn, top, command):
    assert f'there is no node "{top}/none"' in cairn("zookeeper", command, f"{top}/none", code=3)
    assert "not a valid path" in cairn("zookeeper", command, f"{top}/", code=2)


def test_a_member_refuses_a_bad_request(trio):
    get = trio.root.ZooKeeperTree.GetZooKeeperNode
    for fields in ({}, {"path": "/a\0b"}, {"path": "/", "digests": [b"u%d:p" % n for n in range(1000)]}):
        assert outcome(get, **fields)[0] == "INVALID_ARGUMENT"


def test_each_member_shows_a_write_at_once(trio, client, top):
    members = [trio.caller(number).ZooKeeperTree for number in range(3)]
    for number in range(30):
        client.do(zk.set_data(top, b"%d" % number))
        assert members[number % 3].GetZooKeeperNode(path=top).node.data == b"%d" % number


def test_acls_hold_and_digests_open_them(cairn, client, top, tmp_path):
    private, shared = f"{top}/private", f"{top}/shared"
    write(client, zk.auth(LOGIN), zk.create(private, b"secret", acl=[ANN]), zk.create(f"{private}/inner"))
    write(client, zk.create(shared, acl=[(zk.READ, "world", "anyone"), ANN]))
    for command in ("ls", "get"):
        assert "does not let you read it: give digest credentials" in cairn("zookeeper", command, private, code=1)
    printed = cairn("zookeeper", "ls", "-R", top)
    assert f"{private}\n{shared}\n" in printed and "hides its children" in printed
    assert "stat" not in cairn.json("zookeeper", "ls", top)
    assert cairn.json("zookeeper", "get", shared)["acl"][1]["id"] == "ann:x"

    (digests := tmp_path / "digests").write_text(f"bob:wrong\n{LOGIN}\n")
    assert cairn("zookeeper", "get", private, "--digest-file", digests) == "secret\n"
    ann = cairn.using(CAIRN_ZOOKEEPER_DIGEST=LOGIN)
    assert f"{private}/inner\n" in ann("zookeeper", "ls", "-R", top)
    assert ann.json("zookeeper", "get", shared)["acl"][1]["id"] == ANN[2]


def test_an_acl_sees_the_callers_address_also_over_http(cairn, trio, client, top):
    write(client, zk.set_acl(top, [(zk.READ, "ip", "127.0.0.1")]))
    cairn("zookeeper", "get", top)
    statuses = [ask_http(trio.endpoints[0], "POST", GET_NODE, {"path": top}, source=source)[0] for source in (1, 2)]
    assert statuses == [200, 403]


def test_a_role_sees_its_subtree_and_the_way_there_and_root_passes_acls(server, cli, tmp_path):
    with zk.ZooKeeperCluster(server, flags=["--audit-reads", f"--audit-log={tmp_path}/audit"]) as cluster:
        with cluster.session() as client:
            paths = ("/apps", "/apps/shop", "/apps/shop/a", "/apps/shop2", "/other")
            write(client, *(zk.create(path, b"data") for path in paths), zk.create("/apps/shop/b", b"hid", acl=[ANN]))
        cluster.enable()
        caller = cluster.user("shop")
        nobody = client_of(cli, cluster)
        shop, root = (nobody.using(CAIRN_USER=user, CAIRN_PASSWORD=password_of(user)) for user in ("shop", "root"))
        assert "log in" in nobody("zookeeper", "ls", code=1)
        assert "zookeeper read" in shop("zookeeper", "ls", code=1)

        grant(cluster.root, "shop", "zookeeper read", path="/apps/shop")
        listed = [line for line in shop("zookeeper", "ls", "-R").splitlines() if "hides its children" not in line]
        assert listed == ["/apps", "/apps/shop", "/apps/shop/a", "/apps/shop/b"]
        children = caller.ZooKeeperTree.ListZooKeeperChildren(path="/apps/shop").children
        assert [(child.HasField("stat"), child.refused_by_acl) for child in children] == [(True, False), (False, True)]
        page = caller.ZooKeeperTree.ListZooKeeperChildren(path="/", limit=1)
        assert names_of(page) == ["apps"]
        assert not (page.more or page.HasField("stat") or page.children[0].HasField("stat"))
        assert shop("zookeeper", "get", "/apps/shop/a") == "data\n"
        for command, path in (("get", "/apps"), ("get", "/apps/shop2"), ("ls", "/other"), ("ls", "/missing")):
            assert f'zookeeper read on "{path}"' in shop("zookeeper", command, path, code=1)
        assert "ACL" in shop("zookeeper", "get", "/apps/shop/b", code=1)
        assert root("zookeeper", "get", "/apps/shop/b") == "hid\n"
        audit = root("auth", "audit")
        assert contains(audit, ['…shop…GetZooKeeperNode…"/apps/shop/a"…ok'])
        assert contains(audit, ['…shop…ListZooKeeperChildren…"/apps/shop"…ok'])
