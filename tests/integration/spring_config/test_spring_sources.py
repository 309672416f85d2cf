"""Which sources and values a request gets."""

import pytest

FILE = """\
server: {port: 8081}
hosts: [a, b]
---
spring:
  config:
    activate:
      on-profile: staging & !eu
server: {port: 8082}
hosts: [c]
---
spring.profiles: eu
region: eu
---
spring.config.activate.on-cloud-platform: kubernetes
server: {port: 1}
---
"""


def test_an_answer_has_the_fields_of_config_server_and_is_plain_json(tenant):
    tenant.publish("prod/shop", {"a": "1"})
    accept = {"Accept": "application/vnd.spring-cloud.config-server.v2+json"}
    assert tenant.ask("shop/prod", headers=accept)[1]["Content-Type"] == "application/json"
    answer = tenant.json("shop/prod,eu/release(_)1.json", headers=accept)
    assert answer.pop("version")
    assert answer == {
        "name": "shop",
        "profiles": ["prod", "eu"],
        "label": "release/1.json",
        "state": None,
        "propertySources": [{"name": f"cairn:{tenant.name}/prod/shop-prod", "source": {"a": "1"}}],
    }
    assert tenant.json("shop/prod/")["label"] is None


def test_later_profiles_come_first_and_their_sources_name_the_profile(tenant):
    for profile in ("default", "prod", "eu", "other"):
        for application in ("shop", "application"):
            tenant.publish(f"{profile}/{application}", {"from": f"{profile}/{application}"})
    expected = ["eu/shop-eu", "eu/application-eu", "prod/shop-prod", "prod/application-prod"]
    expected += ["default/shop", "default/application"]
    for profiles in ("prod,eu", "prod%2Ceu", "eu,prod,eu,default"):
        assert list(tenant.sources(f"shop/{profiles}")) == expected
    assert len(tenant.json("application/default")["propertySources"]) == 1


def test_a_shared_profile_beats_the_default_of_the_application(tenant):
    tenant.publish("default/shop", {"a": "shop", "b": "shop"})
    tenant.publish("prod/application", {"a": "prod"})
    assert list(tenant.sources("shop/prod")) == ["prod/application-prod", "default/shop"]
    assert tenant.json("shop-prod.json") == {"a": "prod", "b": "shop"}


def test_a_later_application_comes_first(tenant):
    for application in ("application", "shop", "db"):
        tenant.publish(f"default/{application}", {"a": "1"})
    assert list(tenant.sources("db,shop/default")) == ["default/shop", "default/db", "default/application"]


@pytest.mark.parametrize("path", ["shop/default", "shop/none", "shop/none/main", "My%20Shop/a+b", "%22%0A/%3Cb%3E"])
def test_unknown_names_get_the_shared_sources(tenant, path):
    assert tenant.sources(path) == {}
    tenant.publish("default/application", {"a": "1"})
    assert tenant.sources(path) == {"default/application": {"a": "1"}}


def test_a_source_has_the_items_of_its_parents_and_the_version_follows_them(tenant):
    tenant.publish("base/common", {"region": "north", "debug": "on", "hosts[0]": "a", "hosts[1]": "b", "port": "1"})
    tenant.publish("prod/shop", {"hosts": ("json", '["c"]'), "application.yml": ("yaml", "port: 2")})
    tenant.config("parents", "prod/shop", f"{tenant.name}/base/common")
    tenant.config("set", "prod/shop", "debug", "--hide")
    assert tenant.sources("shop/prod") == {"prod/shop-prod": {"region": "north", "hosts[0]": "c", "port": 2}}

    version = tenant.json("shop/prod")["version"]
    tenant.publish("prod/other", {"a": "1"})
    assert tenant.json("shop/prod")["version"] == version
    tenant.publish("base/common", {"region": "south"})
    assert tenant.json("shop/prod")["version"] != version
    assert tenant.sources("shop/prod")["prod/shop-prod"]["region"] == "south"


def test_documents_are_flattened_and_only_integers_and_booleans_keep_their_type(tenant):
    items = {
        "text": "8080",
        "servers": ("json", '[{"url": "u", "on": true}, [-7]]'),
        "n": ("yaml", "{v: 1.10, mode: 0644, big: 99999999999999999999, t: TRUE, none: ~, empty: [], '[a.b]': 1}"),
        "db": ("properties", "port=1\nhost=h"),
        "db.port": ("json", "2"),
        "t": ("toml", "a = [1, 'x']\n[b]\nc = false\nd = inf"),
    }
    tenant.publish("default/shop", items)
    expected = {"text": "8080", "servers[0].url": "u", "servers[0].on": True, "servers[1][0]": -7}
    expected |= {"n.v": "1.10", "n.mode": "0644", "n.big": "99999999999999999999", "n.t": True, "n.none": ""}
    expected |= {"n.empty": "", "n[a.b]": 1, "db.port": 2, "db.host": "h"}
    expected |= {"t.a[0]": 1, "t.a[1]": "x", "t.b.c": False, "t.b.d": "inf"}
    source = tenant.sources("shop/default")["default/shop"]
    assert source == expected
    assert {key: type(value) for key, value in source.items()} == {key: type(value) for key, value in expected.items()}


def test_a_yaml_file_is_stored_as_it_is_and_served_by_profile(tenant, tmp_path):
    (tmp_path / "application.yml").write_text(FILE)
    tenant.config("set", "default/shop", "application.yml", "--file", tmp_path / "application.yml")
    assert tenant.config("get", "default/shop", "application.yml", "--value-only").rstrip() == FILE.rstrip()
    common = {"server.port": 8081, "hosts[0]": "a", "hosts[1]": "b"}
    # Spring asks twice and keeps one source of each name, so other content needs another name.
    assert tenant.sources("shop/default") == {"default/shop (for default)": common}
    assert tenant.sources("shop/staging") == {"default/shop (for staging)": {"server.port": 8082, "hosts[0]": "c"}}
    assert tenant.sources("shop/staging,eu") == {"default/shop (for staging eu)": common | {"region": "eu"}}


def test_single_items_beat_a_properties_file_which_beats_a_yaml_file(tenant):
    properties = "a=p\nb=p\n#---\nspring.config.activate.on-profile=prod\nb=prod\n"
    files = {"application.properties": ("properties", properties), "application.yml": ("yaml", "{a: y, b: y, c: y}")}
    tenant.publish("default/shop", {"a": "item", **files})
    assert tenant.json("shop-default.json") == {"a": "item", "b": "p", "c": "y"}
    assert tenant.json("shop-prod.json") == {"a": "item", "b": "prod", "c": "y"}


def test_each_document_must_be_well_formed_and_a_schema_checks_the_first(tenant):
    def store(text, code):
        return tenant.config("set", "prod/shop", "file", "--file", "-", "--format", "yaml", stdin=text, code=code)

    store("port: 1\n", 0)
    schema = '{"properties": {"file": {"properties": {"port": {"type": "integer"}}}}}'
    tenant.config("schema set", "prod/shop", "-", stdin=schema)
    store("port: 2\n---\nport: many\n", 0)
    assert "[port]" in store("port: many\n---\nport: 2\n", 1)
    assert "line 4" in store("port: 2\n---\na: 1\na: 2\n", 1)


def test_import_takes_one_profile_of_a_file(tenant):
    def load(below, *arguments, code=0):
        return tenant.config("import", below, "-", "--format", "yaml", *arguments, stdin=FILE, code=code)

    assert "--profile NAME" in load("staging/shop", code=2)
    assert "use one of default, eu, staging" in load("staging/shop", "--profile", "stagign", code=2)
    load("staging/shop", "--profile", "staging")
    assert tenant.sources("shop/staging") == {"staging/shop-staging": {"server.port": 8082, "hosts[0]": "c"}}
    assert "nothing to import" in load("staging/shop", "--profile", "staging")
    load("eu/shop", "--profile", "staging,eu")
    assert tenant.json("shop-eu.json") == {"server": {"port": 8081}, "hosts": ["a", "b"], "region": "eu"}


def test_a_rollout_selects_by_label_network_and_percentage(tenant):
    def port(path="shop/prod", source=1):
        return tenant.sources(path, source=source)["prod/shop-prod"]["port"]

    tenant.publish("prod/shop", {"port": "old"})
    tenant.config("set", "prod/shop", "port", "new", "--draft", "next")
    steps = ["--step=label:spring-label=canary", "--step=cidr:127.0.0.2/32", "--step=50%"]
    tenant.config("rollout start", "prod/shop", "next", *steps)
    assert [port(), port("shop/prod/canary"), port("shop/prod/2"), port(source=2)] == ["old", "new", "old", "old"]
    assert tenant.json("canary/shop-prod.json") == {"port": "new"}
    assert tenant.json("shop/prod")["version"] != tenant.json("shop/prod/canary")["version"]

    tenant.config("rollout promote", "prod/shop")
    assert [port(source=2), port(source=3)] == ["new", "old"]

    tenant.config("rollout promote", "prod/shop")
    ports = [port(source=source) for source in range(3, 43)]
    assert set(ports) == {"old", "new"}
    assert [port(source=source) for source in range(3, 43)] == ports, "an address stays on its side"

    tenant.config("rollout abort", "prod/shop")
    assert port("shop/prod/canary", source=2) == "old"
