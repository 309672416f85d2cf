"""`cairn config import --keys` gives Spring the values that it has read from Consul's keys."""

import base64
import json

import pytest
from harness.auth import ask_http
from harness.consul import ConsulApi
from harness.folders import cluster_with_secrets
from harness.logins import client_of, own_settings

LAYOUTS = {
    "key-value": {
        "": "",
        "application/region": "eu",
        "application/db/host": "shared",
        "application,prod/db/pool": "10",
        "application,prod/level": "warn",
        "shop/": "",
        "shop/db/host": "own",
        "shop/db/pool": "5",
        "shop/tags[0]": "a",
        "shop/empty": "",
        "shop,prod/db/password": "s3cret",
    },
    "yaml": {
        "application/data": "region: eu\ndb: {host: shared}",
        "application,prod/data": "db.pool: 10\nlevel: warn",
        "shop/data": "db:\n  host: own\n  pool: 5\ntags: [a]\nempty:",
        "shop,prod/data": "db: {password: s3cret}",
    },
    "properties": {
        "application/data": "region=eu\ndb.host=shared",
        "application,prod/data": "db.pool=10\nlevel=warn",
        "shop/data": "db.host=own\r\ndb.pool=5\r\ntags[0]=a\r\nempty=",
        "shop,prod/data": "db.password=s3cret",
    },
    "files": {
        "application.yml": "region: eu\ndb: {host: shared}",
        "application,prod.properties": "db.pool=10\nlevel=warn",
        "shop.yaml": "db: {host: own, pool: 5}\ntags: [a]",
        "shop.properties": "empty=",
        "shop,prod.yml": "db: {password: s3cret}",
    },
}
# In Consul, `shop` wins over `application,prod`.
OF_SHOP_IN_PROD = {
    "region": "eu",
    "db.host": "own",
    "db.pool": "5",
    "level": "warn",
    "tags[0]": "a",
    "empty": "",
    "db.password": "s3cret",
}


@pytest.fixture(scope="module")
def cluster(server, tmp_path_factory):
    with cluster_with_secrets(server, tmp_path_factory.mktemp("keys")) as running:
        yield running


@pytest.fixture
def cairn(cli, cluster, tmp_path):
    with own_settings(tmp_path):
        yield client_of(cli, cluster)


def export_of(keys, prefix="config/"):
    return json.dumps(
        [
            {"key": prefix + key, "flags": 0, "value": base64.b64encode(value.encode()).decode()}
            for key, value in keys.items()
        ]
    )


def spring_reads(cluster, tenant, application, profile):
    text = ask_http(cluster.members[0].ports["spring-config"], "GET", f"/{tenant}/{application}-{profile}.properties")[
        2
    ]
    return {key: value.strip() for key, _, value in (line.partition(":") for line in text.splitlines())}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_each_layout_gives_the_values_that_spring_had(cairn, cluster, layout):
    for key, value in LAYOUTS[layout].items():
        ConsulApi(cluster.endpoints[0]).put(f"kv/{layout}/{key}", value)
    ConsulApi(cluster.endpoints[0]).put(f"kv/{layout}-other/shop/region", "wrong")
    command = ["config", "import", layout, "--keys", layout, "--secret", "*password"]
    if layout in ("yaml", "properties"):
        assert "--layout" in cairn(*command, code=2)
        command += ["--layout", layout]
    assert cairn(*command, "--dry-run").count("would be published") == 4
    assert layout + "/" not in cairn("config", "list")
    assert "s3cret" not in cairn(*command) + cairn("config", "get", f"{layout}/prod/shop")
    assert spring_reads(cluster, layout, "shop", "prod") == OF_SHOP_IN_PROD
    assert spring_reads(cluster, layout, "other", "prod")["db.pool"] == "10"
    assert cairn(*command).count("unchanged") == 4


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_an_export_with_other_names_as_a_shell_has_saved_it(cairn, cluster, tmp_path, encoding):
    keys = {"all/conf": "a: ü", "shop::prod/conf": "b: 2", "shop/notes": "unread"}
    (file := tmp_path / "keys.json").write_text(export_of(keys, "apps/"), encoding=encoding)
    options = ["--layout=yaml", "--profile-separator=::", "--data-key=conf", "--default-context=all"]
    assert "apps/shop/notes is left out" in cairn("config", "import", encoding, file, "--keys=apps/", *options)
    assert spring_reads(cluster, encoding, "shop", "prod") == {"a": r"\u00fc", "b": "2"}


def test_yaml_has_the_values_of_springs_reader_and_a_hyphen_needs_the_profiles(cairn, cluster):
    document = "a: 010\nb: 1_000\nc: off\nd: '010'\nm: {'[x.y]': 1}\nlist: []\n---\ne: 1.10"
    keys = export_of({"order-service.yml": document, "order-service-prod.yml": "e: 2"})
    command = ["config", "import", "hyphen", "-", "--keys=config/", "--profile-separator=-"]
    assert "--profile prod" in cairn(*command, stdin=keys, code=2)
    cairn(*command, "--profile=prod", stdin=keys)
    items = {one["key"]: one["value"] for one in cairn.json("config", "get", "hyphen/default/order-service")["items"]}
    assert items == {"a": "8", "b": "1000", "c": "false", "d": "010", "m[x.y]": "1", "list": "", "e": "1.1"}
    assert "hyphen/prod/order-service" in cairn("config", "list")


def test_a_value_that_was_needed_to_win_does_not_stay_unnoticed(cairn, cluster):
    command = ["config", "import", "again", "-", "--keys=config/"]
    cairn(*command, stdin=export_of({"shop/pool": "1", "application,prod/pool": "9"}))
    cairn("config", "set", "again/prod/shop", "by-hand", "1")
    keys = export_of({"shop/pool": "2", "application,prod/other": "9"})
    assert "again/prod/shop keeps pool" in cairn(*command, stdin=keys)
    cairn(*command, "--replace", stdin=keys)
    assert spring_reads(cluster, "again", "shop", "prod") == {"pool": "2", "other": "9", "by-hand": "1"}


def test_a_prefix_becomes_one_namespace_or_its_draft(cairn):
    command = ["config", "import", "one/prod/shop", "-", "--keys", "config/shop"]
    cairn(*command, stdin=export_of({"shop/db/pool": "5", "shop/old": "1", "other/a": "1"}))
    cairn(*command, "--replace", "--draft", "next", stdin=export_of({"shop/db/pool": "6"}))
    cairn("config", "publish", "one/prod/shop", "next")
    assert [(one["key"], one["value"]) for one in cairn.json("config", "get", "one/prod/shop")["items"]] == [
        ("db.pool", "6")
    ]


def test_more_keys_than_one_page(cairn, cluster):
    for part in range(20):
        value = base64.b64encode(b"1").decode()
        operations = [{"KV": {"Verb": "set", "Key": f"many/shop/{part}/{each}", "Value": value}} for each in range(60)]
        ConsulApi(cluster.endpoints[0]).put("txn", operations)
    cairn("config", "import", "many", "--keys", "many/")
    assert len(cairn.json("config", "get", "many/default/shop")["items"]) == 1200


@pytest.mark.parametrize(
    ("content", "options", "cause"),
    [
        ("", [], "consul kv export"),
        (export_of({"shop/a": "1"})[:-5], [], "consul kv export"),
        (export_of({"shop/a": "1"}, "elsewhere/"), [], "check --keys"),
        (export_of({"shop/a": "1"}), ["--layout=files"], "config/shop/a"),
        (export_of({"cart/a": "1", "shop/a/b": "1", "shop/a.b": "2"}), [], "both set a.b"),
        (export_of({"cart.yml": "a: 1", "shop.yml": "a: [1"}), [], "config/shop.yml cannot be read"),
        (export_of({"shop.yml": "a: 1\n---\nspring.config.activate.on-profile: b"}), [], "profile's own key"),
        (export_of({"shop,default/a": "1"}), [], "profile default"),
        (export_of({"shop/a": "1"}), ["--secret=*pasword"], "matches no whole key"),
        (export_of({"cart/a": "1", "shop,a b/a": "1"}), [], "config/shop,a b/"),
    ],
)
def test_a_mistake_is_named_and_publishes_nothing(cairn, content, options, cause):
    assert cause in cairn("config", "import", "bad", "-", "--keys=config/", *options, stdin=content, code=None)
    assert "bad/" not in cairn("config", "list")
