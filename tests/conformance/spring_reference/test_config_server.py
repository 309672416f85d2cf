"""Sends the same files and URLs to cairn and to Spring's Config Server.

docs/reference/spring-config.md lists the differences.
"""

import json
import re
import subprocess

import pytest
from harness.auth import ask_http
from harness.java import needs_maven
from harness.program import find_build_directory
from random_files import PROFILES, RandomFiles

pytestmark = needs_maven
CONDITION = "spring.config.activate.on-profile"


class Servers:
    """A folder is a label on the Config Server, and a tenant on cairn."""

    def __init__(self, root, reference, member):
        self.root, self.reference, self.member = root, reference, member

    def load(self, label, files):
        for name, text in files.items():
            (self.root / label / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / label / name).write_text(text)
        line = [find_build_directory() / "cairn", "--endpoints", self.member.endpoint, "--timeout=60s", "config"]
        subprocess.run([*line, "import", label, self.root / label, "--profile", ",".join(PROFILES)], check=True)

    def ask(self, label, path, **options):
        """Returns the status and the text of the Config Server, and those of cairn."""
        targets = [(self.reference, f"/{path}"), (self.member.ports["spring-config"], f"/{label}/{path}")]
        return [ask_http(endpoint, "GET", target, **options)[::2] for endpoint, target in targets]

    def texts(self, label, path):
        answers = self.ask(label, path)
        assert [status for status, _ in answers] == [200, 200], (path, answers)
        return [text for _, text in answers]


@pytest.fixture(scope="module")
def servers(start_spring, member, tmp_path_factory):
    root = tmp_path_factory.mktemp("folders")
    properties = {
        "spring.profiles.active": "native",
        "spring.cloud.config.server.native.search-locations": f"file:{root}/{{label}}/",
        "spring.cloud.config.server.native.default-label": "main",
        "eureka.client.enabled": "false",
    }
    with start_spring("ConfigServer", properties) as reference:
        yield Servers(root, reference, member)


def parsed(text):
    return json.loads(text, parse_float=lambda spelling: ("float", float(spelling)))


def bound(text):
    """Returns the properties in the order in which a client binds them. The strongest source supplies a list."""
    properties, owners = {}, {}
    for number, source in enumerate(parsed(text)["propertySources"]):
        for key, value in source["source"].items():
            if key != CONDITION and owners.setdefault(re.split(r"\[\d]", key)[0], number) == number:
                properties[key] = (value, type(value))
    return list(properties.items())


def flat(node, key=""):
    if isinstance(node, dict):
        return [pair for name, child in node.items() for pair in flat(child, f"{key}.{name}".lstrip("."))]
    if isinstance(node, list):
        return [pair for index, child in enumerate(node) for pair in flat(child, f"{key}[{index}]")]
    return [] if key == CONDITION else [(key, (node, type(node)))]


def lines_of(text):
    """Returns the pairs of a merged properties document. Only cairn escapes them."""
    lines = text.encode("latin-1", "backslashreplace").decode("unicode_escape").splitlines()
    return [tuple(line.split(": ", 1)) for line in lines if not line.startswith(CONDITION)]


def without_lists(pairs):
    return [key for key, _ in pairs if "[" not in key]


def test_a_client_binds_the_same_properties_in_the_same_order(servers, seed):
    files, label = RandomFiles(seed, brackets=True), f"sources{seed}"
    servers.load(label, files.folder())
    for _ in range(8):
        path = "/".join([*files.names(), label])
        expected, served = servers.texts(label, path)
        assert bound(served) == bound(expected), path


def test_merged_documents_and_plain_files_are_the_same(servers, seed):
    files, label = RandomFiles(seed, brackets=False), f"merged{seed}"
    servers.load(label, files.folder())
    for _ in range(5):
        applications, profiles = files.names()
        query = files.random.choice(["", "", "?resolvePlaceholders=false"])
        path = f"{label}/{applications}-{profiles}"
        expected, served = (flat(parsed(text)) for text in servers.texts(label, f"{path}.json{query}"))
        assert dict(served) == dict(expected), path
        expected, served = map(lines_of, servers.texts(label, f"{path}.properties{query}"))
        assert dict(served) == dict(expected), path
        assert without_lists(served) == without_lists(expected), path
        expected, served = servers.ask(label, f"{applications}/{profiles}/{label}/log/back.xml{query}")
        assert served == expected or served[0] == expected[0] == 404, path


def test_fixed_urls_get_the_same_answers(servers):
    files = {"shop.yml": "z: 1\nm: {b: on, a: [x]}\n", "list.yml": "[a, b]", "a.txt": "${z}\n", "dir/b": "${m.b}"}
    servers.load("main", files)
    for path in ("shop/x/a.txt?useDefaultLabel", "shop/x/main/dir/b"):
        assert len(set(servers.texts("main", path))) == 1, path
    for path in ("shop/x/main/shop.yml", "shop-x.yml?resolvePlaceholders=false"):
        expected, served = servers.texts("main", path)
        assert served.split() == expected.split(), path
    assert len(set(servers.ask("main", "shop/x/main/a.txt", headers={"Accept": "application/octet-stream"}))) == 1
    expected, served = servers.texts("main", "list/x")
    assert bound(served) == bound(expected)
    for path in ("shop", "shop.yml", "shop/x/main/absent.txt", "shop/x/absent.txt?useDefaultLabel"):
        assert [status for status, _ in servers.ask("main", path)] == [404, 404], path


def test_the_listed_differences_exist(servers):
    files = {"shop.properties": "a=é\n", "shop-default.yml": "b: 1", "cart.yml": "m: {'[a]': 1}\n---\nm: {'[b]': 2}"}
    servers.load("known", files | {"a.txt": "\\\\${a}"})
    expected, served = (dict(bound(text)) for text in servers.texts("known", "shop/default/known"))
    assert (expected, served) == ({"b": (1, int), "a": ("Ã©", str)}, {"b": (1, int), "a": ("é", str)})
    assert servers.texts("known", "known/cart-x.properties") == ["m[b]: 2", "m[a]: 1\nm[b]: 2\n"]
    assert servers.texts("known", "shop/x/known/a.txt") == ["${a}", "\\${a}"]
    assert [status for status, _ in servers.ask("known", "shop/x/known/cart.yml")] == [200, 404]
    with pytest.raises(subprocess.CalledProcessError):
        servers.load("refused", {"shop.yml": "a:\n-\nb: 1\n"})
    assert servers.ask("refused", "shop/x/refused")[0][0] == 200
