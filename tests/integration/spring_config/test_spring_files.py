"""Whole files as Spring reads them, plain files, and the warnings about what is not served."""

import pytest
import yaml

ROUTES = """\
routes:
  tickets: {path: /api/tickets/**}
  anything: {path: /api/**}
cors: {"[/b]": 1, "[/a]": 2}
"""


def source_of(tenant, name, text):
    tenant.publish("default/shop", {name: ("properties" if name.endswith("properties") else "yaml", text)})
    return tenant.sources("shop/default")["default/shop"]


def test_unquoted_scalars_have_the_types_of_yaml_1_1(tenant):
    expected = {"off": False, "Yes": True, "yEs": "yEs", "n": "n", '"off"': "off", "!!str no": "no", "~": ""}
    expected |= {"45_000": 45000, "0644": 420, "08": "08", "0o17": "0o17", "-0x1F": -31, "0b101": 5, "1:30": 90}
    expected |= {"8080:80": "8080:80", "1.10": 1.1, "1e3": 1000.0, "-.inf": "-Infinity", "2001-12-14": "2001-12-14"}
    expected |= {"'0644'": "0644", "9" * 30: int("9" * 30)}
    source = source_of(tenant, "application.yml", "".join(f"k{n}: {text}\n" for n, text in enumerate(expected)))
    assert [(value, type(value)) for value in source.values()] == [(value, type(value)) for value in expected.values()]
    assert "k0: false\n" in tenant.text("shop-default.properties")


def test_other_items_and_other_apis_keep_yaml_1_2(tenant):
    tenant.publish("default/shop", {"other": ("yaml", "a: off"), "application.yml": ("yaml", "b: off")})
    assert tenant.sources("shop/default")["default/shop"] == {"b": False, "other.a": "off"}
    assert tenant.config("get", "default/shop", "application.yml", "--value-only").strip() == "b: off"


def test_keys_that_are_no_strings_get_brackets_and_still_merge_as_a_map(tenant):
    text = "pages: {404: a, 'no': b}\n---\npages: {500: c}\n"
    assert source_of(tenant, "application.yml", text) == {"pages[404]": "a", "pages.no": "b", "pages[500]": "c"}


def test_a_properties_file_has_lists_with_commas(tenant):
    source = source_of(tenant, "application.properties", "mirrors[]=east, west\\,south,\nplain=a,b\n")
    assert source == {"mirrors[0]": "east", "mirrors[1]": "west,south", "plain": "a,b"}


def test_every_answer_keeps_the_order_of_the_file(tenant):
    keys = ["routes.tickets.path", "routes.anything.path", "cors[/b]", "cors[/a]"]
    assert list(source_of(tenant, "application.yml", ROUTES)) == keys
    tenant.publish("default/shop", {"routes.tickets.path": "/t/**"})
    assert list(tenant.sources("shop/default")["default/shop"]) == keys
    assert [line.split(":")[0] for line in tenant.text("shop-default.properties").splitlines()] == keys
    for merged in (tenant.json("shop-default.json"), yaml.safe_load(tenant.text("shop-default.yml"))):
        assert [list(each) for each in merged.values()] == [["tickets", "anything"], ["[/b]", "[/a]"]]


def test_a_client_gets_a_later_document_first_and_a_merged_document_has_it_last(tenant):
    assert list(source_of(tenant, "application.yml", "b: 1\na: 1\n---\nc: 2\na: 2\n")) == ["c", "a", "b"]
    assert list(tenant.json("shop-default.json")) == ["b", "a", "c"]


def test_merged_entries_stand_at_their_merge_key(tenant):
    source = source_of(tenant, "application.yml", "a: &a {p: 1, q: 2}\nb: {r: 3, <<: *a, s: 5, p: 4}\n")
    assert list(source.items())[2:] == [("b.r", 3), ("b.p", 4), ("b.q", 2), ("b.s", 5)]


def test_a_plain_file_is_served_with_its_placeholders_resolved(tenant):
    text = '<root level="${log.level:INFO}" home="${HOME}"/>'
    tenant.publish("default/shop", {"logback.xml": text, "loop": "${loop}"})
    tenant.publish("prod/application", {"log.level": "WARN"})
    for path in ("shop/prod/main/logback.xml", "shop/prod/logback.xml?useDefaultLabel"):
        assert tenant.text(path) == '<root level="WARN" home="${HOME}"/>'
        assert tenant.ask(path)[1]["Content-Type"].startswith("text/plain")
    assert tenant.text("shop/prod/main/logback.xml?resolvePlaceholders=false") == text
    assert tenant.text("shop/prod/main/logback.xml", headers={"Accept": "application/octet-stream"}) == text
    assert tenant.refusal("shop/prod/main/other.xml") == (404, 'no source has the file "other.xml"')


def test_a_profile_has_its_own_plain_file_and_a_slash_keeps_a_file_out_of_the_properties(tenant):
    tenant.publish("default/application", {"/web/a.conf": "common", "/web/a-eu.conf": "eu"})
    tenant.publish("prod/shop", {"/web/a.conf": "prod"})
    texts = [tenant.text(f"shop/{profiles}/main/web/a.conf") for profiles in ("dev", "eu", "prod")]
    assert texts == ["common", "eu", "prod"]
    assert tenant.text("shop/dev/web(_)a.conf?useDefaultLabel") == "common"
    assert tenant.sources("shop/prod") == {}


def test_a_whole_file_is_a_plain_file_under_its_name_on_the_config_server(tenant):
    for below in ("default/application", "default/shop", "prod/shop"):
        tenant.publish(below, {"application.yml": ("yaml", f"from: {below}")})
    assert tenant.text("shop/dev/main/application.yml") == "from: default/application"
    assert tenant.text("shop/dev/main/shop.yml") == "from: default/shop"
    assert tenant.text("shop/prod/main/shop.yml") == "from: prod/shop"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("db: {password: '{cipher}Qx7'}", "encrypt.key"),
        ("spring.config.import: Qx7.yml", "spring.config.import"),
        ("spring: {config: {import: [Qx7.yml]}}", "spring.config.import"),
        ("spring: {profiles.include: Qx7}", "spring.profiles.include"),
        ("spring.profiles.group: {prod: Qx7}", "spring.profiles.group"),
        ("spring.config.activate.onCloudPlatform: Qx7", "on-cloud-platform"),
    ],
)
def test_what_only_the_config_server_acts_on_gets_a_warning(tenant, text, words):
    options = ["--format", "yaml"]
    as_file = tenant.config(
        "set", "default/shop", "application.yml", "--file", "-", *options, stdin=f"---\n---\n{text}"
    )
    as_items = tenant.config("import", "default/cart", "-", *options, stdin=text)
    for said in (as_file, as_items):
        assert said.count("warning") == 1 and words in said and "Qx7" not in said
    assert "warning" not in tenant.config("set", "default/shop", "spring.config.importer", "a {cipher}")
