"""What the commands for configurations print for a person."""

import json

from harness.logins import client_of


def test_json_escapes_what_could_command_a_terminal(cli, cluster):
    cairn, value = client_of(cli, cluster), "ä\u009b2J\u202eevil"
    cairn("config", "set", "acme/prod/shown", "text", value)
    printed = cairn("-o", "json", "config", "get", "acme/prod/shown")
    assert "ä\\u009b2J\\u202eevil" in printed
    assert json.loads(printed)["items"][0]["value"] == value


def test_an_import_of_toml_names_the_command_for_whole_files(cli, cluster, tmp_path):
    (tmp_path / "x.toml").write_text("a = 1\n")
    refusal = client_of(cli, cluster)("config", "import", "acme/prod/shown", tmp_path / "x.toml", code=2)
    assert "cairn config set NAMESPACE KEY --file FILE" in refusal
