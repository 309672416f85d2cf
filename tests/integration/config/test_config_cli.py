"""`cairn config` against real members: every command, both forms of answer, exit codes, files, rollouts; while members die."""

import json
import os
import pty
import pwd
import signal
import subprocess
import threading

import pytest

from harness import wait_until

OK, FAILED, USAGE, NO, UNKNOWN = 0, 1, 2, 3, 4


class Cli:
    """Cli(...)("get", name): `cairn config get NAME`; .json(...) gives the answer as an object."""

    def __init__(self, program, endpoints):
        self.program = program
        self.environment = {**os.environ, "CAIRN_ENDPOINTS": ",".join(endpoints), "CAIRN_AUTHOR": "ann"}

    def patient(self, arguments):
        """The program, with more time for a call than a person has: a machine may stand still, and hold an election after it."""
        return [self.program, *(() if "--timeout" in arguments else ("--timeout", "20s"))]

    def __call__(self, *arguments, code=OK, stdin=None, **environment):
        ended = subprocess.run([*self.patient(arguments), "config", *arguments], capture_output=True, text=True, timeout=60,
                               input=stdin or "", env={**self.environment, **environment})
        assert ended.returncode == code, ended
        if code in (FAILED, USAGE, UNKNOWN):
            assert ended.stderr.startswith("cairn: ") and not ended.stdout, ended
        return ended

    def json(self, *arguments, code=OK, stdin=None):
        return json.loads(self(*arguments, "-o", "json", code=code, stdin=stdin).stdout)

    def values(self, name, *arguments):
        got = self.json("get", name, *arguments)
        return {item["key"]: item.get("value") for item in got["items"]}

    def start(self, *arguments, **streams):
        return subprocess.Popen([self.program, "config", *arguments], stdin=subprocess.DEVNULL,
                                **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **streams}, text=True,
                                env=self.environment)


class Lines:
    """What a process prints, line by line, as it comes."""

    def __init__(self, process):
        self.seen = []
        self._process = process
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            self.seen.append(line.rstrip("\n"))

    def wait_for(self, text, timeout=30):
        try:
            wait_until(lambda: any(text in line for line in self.seen), timeout, f"a line with {text!r}")
        except TimeoutError as late:
            raise AssertionError(f"no line with {text!r} in\n" + "\n".join(self.seen)) from late

    def end(self, timeout=30):
        """The exit code."""
        code = self._process.wait(timeout)
        self._reader.join(timeout)
        return code


@pytest.fixture
def config(cli, shared_cluster):
    return Cli(cli, shared_cluster.endpoints)


# --- Items and releases ---


def test_set_get_remove(config):
    name = "cli/test/items"
    assert config("set", name, "port", "8080", "-m", "the first").stdout == f"published release 1 of {name}\n"
    assert config("set", name, "port", "8080").stdout == f"nothing to publish: {name} is so already, in release 1\n"
    assert config.json("set", name, "on", "true", "--format", "json")["release"]["number"] == 2
    assert config.values(name) == {"port": "8080", "on": "true"}
    assert config.values(name, "--prefix", "po") == {"port": "8080"}
    assert config("get", name, "port", "--value-only").stdout == "8080\n"
    table = config("get", name).stdout.splitlines()
    assert table[0].split() == ["KEY", "VALUE", "FORMAT", "RELEASE"] and table[1].split() == ["on", "true", "json", "2"]
    config("get", name, "port", "nothing", code=NO)
    config("remove", name, "port", "nothing")
    assert config.json("history", name, "--limit", "1")["releases"][0]["author"] == "ann", "as CAIRN_AUTHOR says"
    nobody = {key: value for key, value in config.environment.items() if key != "CAIRN_AUTHOR"}
    subprocess.run([config.program, "config", "set", name, "by", "me"], env=nobody, check=True, timeout=30)
    assert config.json("history", name, "--limit", "1")["releases"][0]["author"] == pwd.getpwuid(os.geteuid()).pw_name
    config("remove", name, "by")
    assert config.values(name) == {"on": "true"}
    assert [item["key"] for item in config.json("get", name, "--release", "1")["items"]] == ["port"]
    assert "release    1 of" in config("get", name, "--release", "1").stdout


def test_the_format_is_what_is_said_or_the_files_ending_or_what_it_was(config, tmp_path):
    name = "cli/test/formats"
    (tmp_path / "limits.json").write_text('{"rate": 5}')
    (tmp_path / "limits").write_text('{"rate": 6}')

    def format_now():
        return config.json("get", name)["items"][0]["format"]

    config("set", name, "limits", "--file", str(tmp_path / "limits.json"))
    assert format_now() == "json"
    config("set", name, "limits", "--file", str(tmp_path / "limits"))
    assert format_now() == "json" and config.values(name) == {"limits": '{"rate": 6}'}
    config("set", name, "limits", "--file", "-", "--format", "yaml", stdin="rate: 7\n")
    assert format_now() == "yaml" and config.values(name) == {"limits": "rate: 7\n"}
    assert "well-formed" in config("set", name, "limits", "a: [", code=FAILED).stderr
    config("set", name, "limits", "plain", "--format", "text")
    assert format_now() == "text"

    def format_in_draft():
        items = config.json("draft", "show", name, "next", "--items")["items"]
        return {item["key"]: item["format"] for item in items}["limits"]

    config("set", name, "limits", "1", "--format", "json", "--draft", "next")
    config("set", name, "limits", "2", "--draft", "next")
    assert format_in_draft() == "json" and format_now() == "text"
    config("remove", name, "limits", "--draft", "next")
    config("set", name, "limits", "no json", "--draft", "next")
    assert format_in_draft() == "text"


def test_history_diff_and_rollback(config):
    name = "cli/test/history"
    config("set", name, "port", "1", "-m", "one")
    config("set", name, "port", "2", "-m", "two", "--author", "bob")
    config("remove", name, "port")
    releases = config.json("history", name)["releases"]
    assert [(r["number"], r["state"], r["author"], r["comment"]) for r in releases] == [
        (3, "current", "ann", ""), (2, "past", "bob", "two"), (1, "past", "ann", "one")]  # fmt: skip
    assert "--before 3" in config("history", name, "--limit", "1").stderr
    assert config("diff", name).stdout == "release 2 → 3\nremoved  port (text)\n  - 2\n"
    assert config("diff", name, "1", "2").stdout == "release 1 → 2\nchanged  port (text)\n  - 1\n  + 2\n"
    assert config("diff", name, "3", "3").stdout == "release 3 → 3\nnothing differs\n"
    assert config.json("diff", name, "0", "1")["diff"]["items"][0]["after"]["value"] == "1"
    dry = config("rollback", name, "1", "--dry-run").stdout
    assert "added    port" in dry and f"it would be release 4 of {name}" in dry
    back = config.json("rollback", name, "1", "-m", "back")["release"]
    assert (back["number"], back["restored"]) == (4, 1) and config.values(name) == {"port": "1"}
    assert "release 9" in config("rollback", name, "9", code=NO).stderr
    assert "(restored release 1)" in config("history", name).stdout


def test_drafts(config):
    name = "cli/test/drafts"
    config("set", name, "a", "1")
    draft = config("set", name, "a", "2", "--draft", "next").stdout
    assert draft == f"draft next of {name}: 1 item changed, on top of release 1\n"
    config("set", name, "b", "1", "--draft", "next")
    config("set", name, "c", "1", "--draft", "other")
    assert [d["draft"] for d in config.json("draft", "list", name)["drafts"]] == ["next", "other"]
    shown = config("draft", "show", name, "next").stdout
    assert "changed  a (text)\n  - 1\n  + 2\nadded    b (text)\n  + 1\n" in shown
    assert [i["key"] for i in config.json("draft", "show", name, "next", "--items")["items"]] == ["a", "b"]
    assert config.values(name) == {"a": "1"}
    assert "would be release 2" in config("publish", name, "next", "--dry-run").stdout
    assert config.json("publish", name, "next")["release"]["number"] == 2
    assert config.values(name) == {"a": "2", "b": "1"}
    late = config("publish", name, "other", code=FAILED).stderr
    assert "release 2 is current, and this is based on 1" in late and "changed a" in late
    assert late.endswith("release 1 → 2\nchanged  a (text)\n  - 1\n  + 2\nadded    b (text)\n  + 1\n")
    config("draft", "restart", name, "other", code=FAILED)
    assert "on top of release 2" in config("draft", "restart", name, "other", "--yes").stdout
    config("draft", "discard", name, "other", "--yes")
    assert "draft" in config("draft", "show", name, "other", code=NO).stderr


def test_a_base_that_is_not_current_is_refused_with_what_differs(config):
    name = "cli/test/base"
    config("set", name, "a", "1", "--base", "0")
    config("set", name, "b", "1")
    refused = config("set", name, "a", "2", "--base", "1", code=FAILED).stderr
    assert "added b" in refused and "added    b (text)\n  + 1\n" in refused
    assert config.values(name) == {"a": "1", "b": "1"}


def test_parents(config):
    base, child = "cli/test/parent", "cli/test/child"
    config("set", base, "a", "base")
    config("set", base, "b", "base")
    config("set", child, "a", "own")
    config("parents", child, base)
    assert config.values(child) == {"a": "own", "b": "base"}
    assert base in config("get", child).stdout and config("parents", child).stdout == f"{base}\n"
    config("set", child, "b", "--hide")
    assert config.values(child) == {"a": "own"}
    assert "(hidden)" in config("get", child, "--own").stdout
    config("remove", child, "b")
    config("parents", child, f"{base}@1")
    assert config.values(child) == {"a": "own"}, "release 1 has no b"
    assert "ancestor" in config("parents", base, child, code=FAILED).stderr
    assert config.json("describe", base)["children"] == [child]
    config("parents", child, "--none")
    config("parents", child, code=NO)
    config("parents", child, "x/y/z@no", code=USAGE)


def test_a_schema_is_kept_to(config, tmp_path):
    name = "cli/test/schema"
    schema = tmp_path / "schema.json"
    schema.write_text('{"properties": {"port": {"type": "integer"}}}')
    config("set", name, "port", "8080", "--format", "json")
    config("schema", "show", name, code=NO)
    config("schema", "set", name, str(schema), "--dry-run")
    config("schema", "set", name, str(schema))
    assert json.loads(config("schema", "show", name).stdout) == json.loads(schema.read_text())
    assert "port" in config("set", name, "port", '"x"', code=FAILED).stderr
    asked = config("set", name, "port", '"x"', "--force", code=FAILED).stderr
    assert "say --yes" in asked and config.values(name) == {"port": "8080"}
    assert config.json("set", name, "port", '"x"', "--force", "--yes")["release"]["forced"]
    config("schema", "remove", name)
    config("schema", "show", name, code=NO)
    config("schema", "set", name, "-", code=USAGE)


def test_the_schema_of_an_imported_file_checks_that_file(config):
    name = "cli/test/nested-schema"
    window = {"type": "array", "prefixItems": [{"type": "integer"}, {"type": "integer"}]}
    database = {"type": "object", "properties": {"port": {"type": "integer"}}, "required": ["port"]}
    schema = {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$defs": {"Window": window, "Database": database},
        "properties": {"db": {"$ref": "#/$defs/Database"}, "window": {"$ref": "#/$defs/Window"}},
    }

    def load(text, code=OK):
        return config("import", name, "-", "--format", "yaml", stdin=text, code=code).stderr

    load("db: {host: x, port: 5432}\nwindow: [1, 5]\n")
    misspelled = config("schema", "set", name, "-", stdin='{"properties": {"bd": {"type": "object"}}}')
    assert "warning: the schema matches no item" in misspelled.stderr
    assert config("schema", "set", name, "-", stdin=json.dumps(schema)).stderr == ""
    load("db: {port: 5433.0}\n")
    assert "[db][port]" in load("db: {port: banana}\n", code=FAILED)
    assert "[window][1]" in load("window: [1, x]\n", code=FAILED)
    assert config.values(name, "db.port") == {"db.port": "5433.0"}


def test_keys_are_any_text(config):
    name = "cli/test/any-keys"
    keys = ["servers[0].url", "%dev.http.port", "/**", "$schema", "_JAVA_OPTIONS", "slow queries", "größe", "[a,b]"]
    config("import", name, "-", "--format", "json", stdin=json.dumps(dict.fromkeys(keys, "1")))
    assert set(config.values(name)) == set(keys)
    assert config.values(name, "[a,b]", "größe") == {"[a,b]": "1", "größe": "1"}
    for form in ("yaml", "json", "properties"):
        exported = config("export", name, "--format", form).stdout
        assert "nothing to import" in config("import", name, "-", "--format", form, stdin=exported).stdout
    config("set", name, "--", "-größe", "2")
    config("remove", name, "[a,b]", "/**")
    changes = config("diff", name, "1", "3").stdout
    assert all(line in changes for line in ("added    -größe", "removed  [a,b]", "removed  /**")), changes
    assert r'key "größe\t"' in config("set", name, "größe\t", "1", code=FAILED).stderr
    assert '"größe"' in config("set", "cli/test/größe", "a", "1", code=FAILED).stderr


def test_list_describe_retention_and_delete(config):
    name = "cli/gone/shop"
    config("set", name, "a", "1")
    config("set", name, "a", "2", "--draft", "next")
    summary = config.json("list", "cli/gone/")["configs"][0]
    assert (summary["namespace"], summary["release"], summary["items"], summary["drafts"]) == (name, 1, 1, 1)
    assert "draft      next" in config("describe", name).stdout
    assert config.json("retention", name)["retention"] == {"releases": 100, "max_age_s": 0}
    config("retention", name, "--releases", "5", code=FAILED)
    config("retention", name, "--max-age", "5 days", code=USAGE)
    kept = config.json("retention", name, "--releases", "5", "--max-age", "90d", "--yes")["retention"]
    assert kept == {"releases": 5, "max_age_s": 90 * 86_400}
    assert "say --yes" in config("delete", name, code=FAILED).stderr
    config("delete", name, "--base", "7", "--yes", code=FAILED)
    assert config.json("delete", name, "--yes")["was"] == 1
    assert config.json("list", "cli/gone/")["configs"] == []
    config("history", name, code=NO)
    assert config.json("set", name, "a", "1")["release"]["number"] == 2, "numbers go on"


# --- What is wrong ---


def test_wrong_command_lines_and_names(config, tmp_path):
    name = "cli/test/wrong"
    for arguments in (
        (), ("get",), ("nonsense",), ("set", name, "k"), ("set", name, "k", "v", "--file", "f"),
        ("set", name, "k", "v", "--format", "xml"), ("set", name, "k", "v", "--draft", "d", "--dry-run"),
        ("set", name, "k", "--file", str(tmp_path / "none")), ("get", name, "--label", "x"),
        ("rollback", name), ("rollback", name, "0"), ("rollout", "start", name, "--step", "all"),
        ("rollout", "start", name, "--step", "10%", "--min-applied-percent", "5"),
        ("import", name, str(tmp_path / "x.txt")), ("import", name, "-"), ("export", name, str(tmp_path / "x.txt")),
        ("watch", name, "--report", "applied"), ("watch", name, "--report", "maybe", "--id", "x"),
        ("get", name, "--own", "--id", "x"), ("diff", name, "1", "--draft", "d"), ("get", name, "--max-age", "soon"),
    ):  # fmt: skip
        config(*arguments, code=USAGE)
    config("set", "only/two", "k", "v", code=FAILED)
    config("set", name, "line\nbreak", "v", code=FAILED)


def test_a_namespace_that_is_not_there(config):
    name = "cli/test/nowhere"
    assert f"there is no configuration {name}" in config("get", name, code=NO).stderr
    for arguments in (("history", name), ("diff", name), ("describe", name), ("rollback", name, "1"), ("export", name),
                      ("publish", name, "next"), ("rollout", "status", name), ("rollout", "watch", name),
                      ("rollout", "promote", name), ("delete", name, "--yes"), ("retention", name), ("parents", name),
                      ("schema", "show", name), ("draft", "list", name), ("get", name, "--own")):  # fmt: skip
        assert "no" in config(*arguments, code=NO).stderr, arguments


def test_what_takes_everything_away_by_mistake(config):
    name, mistyped = "cli/test/emptied", "cli/test/emptyed"
    config("set", name, "a", "1")
    emptied = config("import", name, "-", "--format", "yaml", "--replace", code=FAILED)
    assert "has no items" in emptied.stderr and "--yes" in emptied.stderr
    assert config.values(name) == {"a": "1"}
    config("remove", mistyped, "a", code=NO)
    config("get", mistyped, code=NO)
    config("import", name, "-", "--format", "yaml", "--replace", "--yes")
    config("get", name, code=NO)


def test_errors_as_json(config):
    ended = subprocess.run([config.program, "-o", "json", "config", "history", "cli/test/nowhere"], capture_output=True,
                           text=True, timeout=30, env=config.environment)
    error = json.loads(ended.stderr)["error"]
    assert ended.returncode == NO and error["code"] == "NOT_FOUND" and not error["outcome_unknown"]
    config("set", "cli/test/errors", "a", "1")
    ended = subprocess.run([config.program, "-o", "json", "config", "set", "cli/test/errors", "a", "2", "--base", "0"],
                           capture_output=True, text=True, timeout=30, env=config.environment)
    error, differs = (json.loads(line) for line in ended.stderr.splitlines())
    assert error["error"]["code"] == "ABORTED" and [i["key"] for i in differs["diff"]["items"]] == ["a"]


def test_without_a_cluster(cli):
    alone = Cli(cli, ["127.0.0.1:1"])
    for arguments in (("get", "a/b/c"), ("set", "a/b/c", "k", "v", "--format", "text"), ("list",), ("clients",)):
        assert "next: see that cairnd runs there" in alone(*arguments, "--timeout", "300ms", code=FAILED).stderr


# --- Files ---

YAML = """\
db:
  host: db.example
  port: 5432
hosts:
  - a
  - b
name: shop
old: ~
ratio: 0.5
"""


def test_an_import_into_a_draft_makes_it_though_nothing_differs(config):
    name = "cli/test/same-draft"
    config("set", name, "a", "1")
    made = config.json("import", name, "-", "--format", "env", "--draft", "next", stdin="a=1\n")
    assert (made["draft"]["draft"], made["draft"]["edits"]) == ("next", 0), made


def test_import_and_export_of_each_format(config, tmp_path):
    name = "cli/test/files"
    source = tmp_path / "shop.yaml"
    source.write_text(YAML)
    dry = config("import", name, str(source), "--dry-run").stdout
    assert "added    db.host (text)\n  + db.example\n" in dry and "it would be release 1" in dry
    config("export", name, code=NO)
    config("import", name, str(source), "-m", "moved")
    items = {item["key"]: item for item in config.json("get", name, "--own")["items"]}
    assert (items["db.port"]["format"], items["db.host"]["format"], items["hosts"]["value"]) == ("json", "text", '["a","b"]')
    assert items["old"]["hidden"]
    assert config("export", name).stdout == YAML
    assert "name a file in it" in config("export", name, str(tmp_path), "--format", "yaml", code=USAGE).stderr

    for format in ("yaml", "json", "properties", "env"):
        file, copy = tmp_path / f"out.{format}", f"cli/test/copy-{format}"
        config("export", name, str(file))
        assert "nothing to import" in config("import", name, str(file)).stdout, "it is so already"
        same = config.json("import", name, str(file), "--dry-run")
        assert same["unchanged"] and same["dry_run"] and same["release"]["number"] == 1 and same["header"], same
        assert "exists" in config("export", name, str(file), code=FAILED).stderr
        file.chmod(0o640)
        config("export", name, str(file), "--yes")
        assert file.stat().st_mode & 0o777 == 0o640
        config("import", copy, str(file))
        assert config.values(copy) == config.values(name)
    assert config("export", name, "--format", "env", "--env-names").stdout.splitlines()[0] == "DB_HOST=db.example"
    assert config("export", name, "--prefix", "db.", "--format", "properties").stdout == "host = db.example\nport = 5432\n"

    (tmp_path / "db.env").write_text("host=other\n")
    config("import", name, str(tmp_path / "db.env"), "--prefix", "db.", "--replace")
    assert config("export", name, "--prefix", "db.", "--format", "env").stdout == "host=other\n"
    assert "port" not in config("export", name, "--prefix", "db.").stdout
    assert "line 1" in config("import", name, "-", "--format", "yaml", stdin="a: [", code=USAGE).stderr
    config("import", name, "-", "--format", "env", "--draft", "later", stdin="new=1\n")
    assert "new" not in config.values(name) and "added    new" in config("draft", "show", name, "later").stdout


def test_names_with_dots_are_exported_as_they_were_imported(config):
    name, text = "cli/test/dots", "hosts:\n  a.example:\n    port: 1.10\n  b:\n    example: 0x1F\n"
    importing = ("import", name, "-", "--format", "yaml", "--prefix", "app.")
    config(*importing, stdin=text)
    assert config.values(name) == {"app.hosts.a.example.port": "1.10", "app.hosts.b.example": "0x1F"}
    assert config("export", name, "--prefix", "app.").stdout == text
    assert "nothing to import" in config(*importing, stdin=text).stdout
    config("set", name, "app.hosts.a.example.port", "2")
    assert config("export", name, "--prefix", "app.").stdout == text.replace("1.10", "2")


def test_files_are_read_as_windows_saves_them(config, tmp_path):
    files = {
        "SHOP.YML": "a: grün\nb: |-\n  x\n  y\n",
        "appsettings.JSON": '{\n  // said\n  "a": "grün",\n  "b": "x\\ny",\n}\n',
        "Shop.Properties": "a=grün\nb=x\\ny\n",
        ".env.production": 'a=grün\nb="x\ny"\n',
    }
    for number, (file, text) in enumerate(files.items()):
        name = f"cli/test/windows-{number}"
        (tmp_path / file).write_text(text, encoding="utf-16", newline="\r\n")
        config("import", name, str(tmp_path / file))
        assert config.values(name) == {"a": "grün", "b": "x\ny"}
    for encoding in ("utf-8-sig", "utf-16"):
        (tmp_path / "item.json").write_text("[1]", encoding=encoding)
        config("set", name, encoding, "--file", str(tmp_path / "item.json"))
        assert config.values(name)[encoding] == "[1]"


def test_broken_files_are_refused_with_line_and_key_and_change_nothing(config):
    name = "cli/test/broken"
    config("set", name, "port", "8080")
    for kind, text, cause in (
        ("yaml", 'a: 1\ngröße: "hello\nport: 1\n', "(in größe)"),
        ("yaml", "a: 1\ntimeout\n", "colon"),
        ("yaml", "db: {a: 1}\ndb: {b: 2}\n", "db is there twice"),
        ("json", '{"db": 1,\n"db": 2}', "db is there twice"),
    ):
        imported = config("import", name, "-", "--format", kind, "--replace", stdin=text, code=USAGE).stderr
        item = config("set", name, "file", "--file", "-", "--format", kind, stdin=text, code=FAILED).stderr
        assert all("line 2, column" in message and cause in message for message in (imported, item)), (imported, item)
    profiles = "a=1\n#---\nb=2\n"
    assert "line 2" in config("import", name, "-", "--format", "properties", stdin=profiles, code=USAGE).stderr
    assert config.values(name) == {"port": "8080"}


def test_a_large_import_is_one_release(config, tmp_path):
    name = "cli/test/large"
    file = tmp_path / "large.json"
    file.write_text(json.dumps({f"k{i}": chr(ord("a") + i) * 900_000 for i in range(5)}))
    config("import", name, str(file), "--dry-run")
    config("export", name, code=NO)
    assert config.json("import", name, str(file))["release"]["number"] == 1
    assert len(config.values(name)) == 5 and config.json("draft", "list", name)["drafts"] == []
    assert "nothing to import" in config("import", name, str(file)).stdout


# --- Watching ---


def test_a_watch_that_ends_has_its_last_answer_counted(config):
    name = "cli/test/answered"
    config("set", name, "a", "1")
    with config.start("watch", name, "--id", "web-1", "--report", "rejected", "--reason", "no", "--count", "1") as watch:
        try:
            Lines(watch).wait_for("release 1, 1 item")
            started = config.json("set", name, "a", "2", "--draft", "next")
            assert started["draft"]["base"] == 1
            config("rollout", "start", name, "next", "--step", "100%", "--max-rejected", "0")
            assert watch.wait(30) == OK
        finally:
            watch.kill()
    # It has gone by now, and what it said ends the rollout.
    assert "aborted: 0 of 1 applied, 1 rejected, 0 silent, 0 lost\n" in config("rollout", "watch", name, code=NO).stdout


def test_a_watch_goes_on_while_members_die(cli, cluster):
    here, name = Cli(cli, cluster.endpoints), "cli/test/watched"
    here("set", name, "n", "0")
    with here.start("watch", name, "-o", "json", "--count", "8") as watch:
        try:
            first = json.loads(watch.stdout.readline())
            assert first["full_state"] and first["items"][0]["value"] == "0"
            for number in range(1, 9):
                here("set", name, "n", str(number), "--format", "text")
                line = json.loads(watch.stdout.readline())
                assert (line["release"], line["items"][0]["value"], line["full_state"]) == (number + 1, str(number), False)
                if number in (2, 5):
                    cluster.wait_until_ready()  # the one that was killed before is back: the others are a quorum
                    victim = cluster.members[number // 5]
                    victim.kill()
                    victim.start()
            assert watch.wait(30) == OK
        finally:
            watch.kill()


def test_what_a_step_before_had_applied_does_not_end_until_applied(config):
    name = "cli/test/promoted"
    config("set", name, "a", "1")
    config("set", name, "a", "2", "--draft", "next")
    with (
        config.start("watch", name, "--id", "web-1", "--label", "canary=yes", "--report", "applied") as applies,
        config.start("watch", name, "--id", "web-2", "--zone", "south") as silent,
    ):
        try:
            for watch in (applies, silent):
                Lines(watch).wait_for("release 1, 1 item")
            config("rollout", "start", name, "next", "--step", "label:canary=yes", "--step", "zone:south")
            assert "1 of 1 applied" in config("rollout", "watch", name, "--until-applied").stdout
            config("rollout", "promote", name)
            with config.start("rollout", "watch", name, "--until-applied") as follower:
                try:
                    followed = Lines(follower)
                    followed.wait_for("step 2 of 2: 1 of 2 applied, 0 rejected, 1 silent")
                    config("rollout", "abort", name)
                    assert followed.end() == NO
                finally:
                    follower.kill()
        finally:
            applies.kill()
            silent.kill()


def test_a_rollout_is_followed_though_a_member_is_killed(cli, cluster):
    here, name = Cli(cli, cluster.endpoints), "cli/test/rolled"
    here("set", name, "a", "1")
    assert "no rollout" in here("rollout", "status", name, code=NO).stdout
    here("set", name, "a", "2", "--draft", "next")
    canary = ("--id", "web-1", "--label", "canary=yes")
    with (
        here.start("watch", name, *canary, "--report", "applied") as good,
        here.start("watch", name, "--id", "web-2", "--zone", "south", "--report", "rejected", "--reason", "cannot bind") as bad,
    ):
        try:
            for watch in (good, bad):
                Lines(watch).wait_for("release 1, 1 item")
            started = here("rollout", "start", name, "next", "--step", "label:canary=yes", "--step", "zone:south", "--max-rejected", "1").stdout
            assert started.startswith(f"release 2 of {name} is rolling out, step 1 of 2 (rollout ")
            assert "rollout" in here("set", name, "a", "3", code=FAILED).stderr, "one rollout at a time"
            with here.start("rollout", "watch", name) as follower:
                try:
                    followed = Lines(follower)
                    followed.wait_for("step 1 of 2: 1 of 1 applied, 0 rejected, 0 silent")
                    assert here("rollout", "watch", name, "--until-applied").stdout
                    assert here.values(name, *canary) == {"a": "2"} and here.values(name) == {"a": "1"}
                    cluster.members[0].kill()  # the one that all of them talk to
                    here("rollout", "promote", name, "--timeout", "20s")
                    # Nobody is counted where they were, too; and the good one's report is sent again.
                    followed.wait_for("step 2 of 2: 1 of 2 applied, 1 rejected, 0 silent")
                    status = here("rollout", "status", name).stdout
                    assert "web-2: cannot bind" in status and "step 2     zone:south" in status
                    assert "promoted   by ann" in status
                    states = {c["client_id"]: c["state"] for c in here.json("clients", name)["clients"]}
                    assert states == {"web-1": "applied", "web-2": "rejected"}
                    here("rollout", "abort", name, "--reason", "web-2 cannot")
                    assert followed.end() == NO and "reason: web-2 cannot" in followed.seen
                    assert here.json("rollout", "status", name)["rollout"]["moved_by"] == "ann"
                finally:
                    follower.kill()
            assert here.values(name, *canary) == {"a": "1"}
            assert here.json("history", name)["releases"][0]["state"] == "aborted"
            again = here.json("rollout", "start", name, "--to", "2", "--step", "0%", "--max-rejected", "5")
            assert again["release"]["restored"] == 2 and again["rollout"]["guard"]["max_rejected"] == 5
            here("rollout", "promote", name, "--complete")
            assert here("rollout", "watch", name).stdout.startswith("completed: ") and here.values(name) == {"a": "2"}
        finally:
            good.kill()
            bad.kill()


# --- On a terminal ---


def on_terminal(config, *arguments, stream="stdout", **environment):
    """What the command writes to a terminal."""
    master, slave = pty.openpty()
    process = subprocess.Popen([config.program, "config", *arguments], stdin=subprocess.DEVNULL,
                               **{"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, stream: slave},
                               env={**config.environment, "TERM": "xterm", **environment})
    os.close(slave)
    written = b""
    while True:
        try:
            block = os.read(master, 4096)
        except OSError:  # the terminal's other end is closed
            break
        if not block:
            break
        written += block
    os.close(master)
    assert process.wait(30) in (OK, NO)
    return written.decode()


def test_colours_and_progress_are_for_terminals(config):
    name = "cli/test/colours"
    config("set", name, "a", "1")
    config("set", name, "a", "2")
    assert "\x1b[31m  - 1\x1b[0m" in on_terminal(config, "diff", name)
    assert "\x1b" not in on_terminal(config, "diff", name, NO_COLOR="1")
    assert "\x1b" not in on_terminal(config, "diff", name, TERM="dumb")
    assert "\x1b" not in config("diff", name).stdout
    config("set", name, "a", "3", "--draft", "draft")
    config("rollout", "start", name, "--step", "0%")
    config("rollout", "promote", name)
    assert "\r\x1b[Kcompleted: 0 of 0 applied" in on_terminal(config, "rollout", "watch", name, stream="stderr")


def test_help_and_completion(cli):
    for command in ("", "get", "set", "draft show", "publish", "rollout start", "schema set", "import", "export", "delete"):
        ended = subprocess.run([cli, "config", *command.split(), "--help"], capture_output=True, text=True, timeout=30)
        assert ended.returncode == OK and "Example" in ended.stdout, command
    script = subprocess.run([cli, "completion", "bash"], capture_output=True, text=True, timeout=30).stdout
    ask = script + "COMP_WORDS=(cairn config rollout '')\nCOMP_CWORD=3\n_cairn\necho \"${COMPREPLY[*]}\"\n"
    offered = subprocess.run(["bash", "-c", ask], capture_output=True, text=True, timeout=30).stdout.split()
    assert {"start", "status", "promote", "abort", "watch"} <= set(offered)


def test_an_interrupted_watch_ends(config):
    name = "cli/test/interrupted"
    config("set", name, "a", "1")
    with config.start("watch", name) as watch:
        assert "release 1" in watch.stdout.readline()
        watch.send_signal(signal.SIGINT)
        assert watch.wait(30) != OK
