#!/usr/bin/python3
"""Writes the generated pages of docs/reference, from the .proto files, errors.def and the built programs.

usage: reference.py        CAIRN_BUILD_DIR names another build than build/
"""

import pathlib
import re
import subprocess
import sys
import textwrap

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS), str(TESTS / "released"), str(TESTS / "integration/instances")]

import instance_page  # noqa: E402
import messages  # noqa: E402
from harness import find_build_directory, find_server  # noqa: E402
from interface_lists import help_entries  # noqa: E402
from served_metrics import agent_metrics, member_metrics  # noqa: E402

ROOT = TESTS.parent
FOLDER = ROOT / "docs/reference"
STATUS = re.compile(
    r"\b(INVALID_ARGUMENT|NOT_FOUND|ALREADY_EXISTS|PERMISSION_DENIED|RESOURCE_EXHAUSTED|FAILED_PRECONDITION|ABORTED"
    r"|OUT_OF_RANGE|UNAVAILABLE|UNAUTHENTICATED)\b"
)
# The words for the rules in route_rules.txt, where they are not the name of a grant.
RIGHTS = {
    "open": "Nothing",
    "login": "A login",
    "request": "[By the request](rights.md#keys)",
    "service-list": "A login",
    "config-list": "A login",
    "publish-or-draft": "`config publish`",
    "zookeeper-read": "`zookeeper read`",
    "everything": "Role `root`",
    "root": "Role `root`",
}
# The page shows no default for these settings, because an explicit value acts differently from none.
UNSET_BY_DEFAULT = ("--auto-compaction-retention", "--auto-compaction-soft-retention", "--health-floor-percent")


def plain(text):
    """Keeps Markdown from reading tags, emphasis or cells in a text. Code spans stay."""
    parts = re.split(r"(`[^`]*`)", " ".join(text.split()))
    escaped = (part if part.startswith("`") else re.sub(r"([<*\[]|(?<!\w)_)", r"\\\1", part) for part in parts)
    return "".join(escaped).replace("|", "\\|")


def code(text):
    return f"`{text}`".replace("|", "\\|") if text else ""


def table(header, rows):
    return "\n".join("| " + " | ".join(cells) + " |" for cells in (header, ["---"] * len(header), *rows))


def page(title, source, *blocks):
    note = f"<!-- tests/integration/manual/reference.py generates this page from {source}. -->"
    return "\n\n".join([note, f"# {title}", *filter(None, blocks)]) + "\n"


def paragraph(text):
    return textwrap.fill(" ".join(text.split()), 120, break_long_words=False, break_on_hyphens=False)


# --- gRPC ---


def rights_of_calls():
    """test_route_rules.py checks that list against a member."""
    lines = (line.split() for line in (TESTS / "integration/route_rules.txt").read_text().splitlines())
    return {words[2]: RIGHTS.get(words[1], f"`{words[1].replace('-', ' ')}`") for words in lines if words[0] == "grpc"}


def sentences(comment):
    return re.split(r"(?<=[.;])\s+(?=[A-Z`])", " ".join(comment.split()))


def comments_of(file):
    """Returns the comment of each element by its path. A service is (6, S), and a field is (4, MESSAGE, 2, FIELD)."""
    return {tuple(place.path): place.leading_comments for place in file.source_code_info.location}


def errors_of_requests(files):
    """Returns the sentences on errors in each message's fields, by the message's full name."""
    errors = {}
    for file in files:
        comments = comments_of(file)
        for at, message in enumerate(file.message_type):
            errors[f".{file.package}.{message.name}"] = [
                f"`{field.name}`: {sentence}"
                for number, field in enumerate(message.field)
                for sentence in sentences(comments.get((4, at, 2, number), ""))
                if STATUS.search(sentence)
            ]
    return errors


def calls():
    files = messages.compile_protos(("proto/cairn/v1", "proto/etcd")).file
    rights, field_errors = rights_of_calls(), errors_of_requests(files)
    own, of_etcd = {}, {}
    for file in files:
        comments = comments_of(file)
        for at, service in enumerate(file.service):
            name = f"{file.package}.{service.name}"
            rows = []
            for number, method in enumerate(service.method):
                parts = sentences(comments.get((6, at, 2, number), ""))
                call = f"`{method.name}`" + (" (stream)" if method.server_streaming else "")
                errors = [each for each in parts if STATUS.search(each)] + field_errors[method.input_type]
                purpose = " ".join(each for each in parts if not STATUS.search(each))
                rows.append([call, rights[f"/{name}/{method.name}"], plain(purpose), plain(" ".join(errors))])
            link = f"[{file.name.removeprefix('proto/')}](../../{file.name})"
            if file.package == "cairn.v1":
                about = paragraph(f"{comments.get((6, at), '')} The messages are in {link}.")
                own[name] = f"## {name}\n\n{about}\n\n{table(['Call', 'Needs', 'Purpose', 'Its own errors'], rows)}"
            else:
                of_etcd[name] = [[f"`{name}`", *row[:2]] for row in rows]
    first = ("cairn.v1.Registry", "cairn.v1.Config")
    introduction = """
        The client port serves these calls, and [A client in any language](../guides/any-language.md) shows how to
        use them.
        *Needs* is the right that a call takes while authentication is on. Some requests [need more](rights.md). Any
        call can also fail with `INVALID_ARGUMENT` for a malformed request, with `UNAUTHENTICATED` or
        `PERMISSION_DENIED`, with `RESOURCE_EXHAUSTED` at a [limit](limits.md), and with `UNAVAILABLE`.
        [Errors](errors.md) says which failed calls you may repeat."""
    return page(
        "gRPC calls",
        "the .proto files and tests/integration/route_rules.txt",
        paragraph(introduction),
        *(own[name] for name in (*first, *sorted(own.keys() - set(first)))),
        "## etcd's API",
        "These calls work as in etcd, apart from the [known differences](etcd.md).",
        table(["Service", "Call", "Needs"], [row for name in sorted(of_etcd) for row in of_etcd[name]]),
    )


def errors():
    text = r'"((?:[^"\\]|\\.)*)"'
    source = (ROOT / "proto/errors.def").read_text()
    found = re.findall(rf"^CAIRN_ERROR\(\w+, k(\w+), {text}, k(\w+), {text}\)", source, re.M)
    repeat = {"Never": "No", "Safe": "Yes", "Unknown": "Read first"}
    by_code = {}
    for status, message, retry, step in found[1:]:
        name = re.sub(r"(?<=.)([A-Z])", r"_\1", status).upper()
        by_code.setdefault(name, []).append([code(message), repeat[retry], plain(step)])
    introduction = """
        These errors have fixed texts, so a program can compare them. Other errors have a gRPC code and a free text that
        says what to do. *Repeat* tells whether to send the same request again. *Yes*: nothing has happened. *No*: the
        request is wrong, or is refused until somebody acts. *Read first*: the request may have taken effect."""
    head = ["Text", "Repeat", "Next step"]
    sections = (f"## {name}\n\n{table(head, rows)}" for name, rows in sorted(by_code.items()))
    return page("Errors", "proto/errors.def", paragraph(introduction), *sections)


# --- The programs ---


def help_of(*command):
    return subprocess.run([*command, "--help"], env={}, capture_output=True, text=True, check=True).stdout


def settings(cairnd):
    groups = {}
    for group, column, description in help_entries(help_of(cairnd)):
        default = re.search(r" \[([^\]]*)\]$", description)
        meaning = description[: default.start()] if default else description
        if group != "Options":
            shown = plain(default[1]) if default and column.split()[0] not in UNSET_BY_DEFAULT else ""
            row = [code(column.removeprefix("--")), shown, plain(meaning)]
            groups.setdefault(group, []).append(row)
    introduction = """
        Each setting is a flag such as `--data-dir`, a variable such as `CAIRN_DATA_DIR` or `ETCD_DATA_DIR`, and a key
        in the YAML file of `--config-file`, in that order of precedence. `BYTES` can have a unit, as in `8GiB`. A
        `DURATION` is like `500ms`, `1h30m` or `7d`. `cairnd --check` verifies the settings and the files that they
        name, without starting a member or opening its data. A member also takes
        [etcd's other settings](etcd.md)."""
    sections = (f"## {name}\n\n{table(['Setting', 'Default', 'Meaning'], rows)}" for name, rows in groups.items())
    return page("Settings of cairnd", "cairnd --help", paragraph(introduction), *sections)


def option_row(column, description):
    """The versions of CLI11 write a default as TEXT=5s or as TEXT [5s]."""
    names, _, rest = column.partition(" ")
    rest = re.split(r" ?(?:Excludes|Needs):", rest)[0]
    default = re.search(r"(?:[A-Z}\]]=(\S+)|(?:^| )\[([^\]\s]+)\])", rest)
    choices = re.search(r"\{([^}]*)\}", rest)
    value = re.match(r"[A-Z]+", rest)
    takes = choices[1].replace(",", "|") if choices else value[0] if value and value[0] != "REQUIRED" else ""
    shown = names.replace(",", ", ") + (f" {takes}" if takes else "") if names.startswith("-") else names.upper()
    notes = [f"Variable {name}" for name in re.findall(r"\(Env:(\w+)\)", column)]
    notes += ["Required"] * ("REQUIRED" in rest) + ["May repeat"] * (" ..." in rest)
    text = ". ".join(filter(None, [description.rstrip("."), *notes]))
    return [code(shown), code(default[1] or default[2]) if default else "", plain(text)]


def command_sections(cairn, path=()):
    text = help_of(cairn, *path)
    # Blank lines part the usage, the lists of arguments and of commands, and the footer.
    head, *blocks = text.strip().split("\n\n")
    lists = [block for block in blocks if re.match(r"\s*(Positionals|Options|[A-Z].*commands):\n", block)]
    footer = "\n\n".join(block.strip("\n") for block in blocks if block not in lists)
    entries = list(help_entries("\n".join(lists)))
    options = [
        option_row(column, description)
        for section, column, description in entries
        if not section.endswith("commands") and not column.startswith("-h,")
    ]
    children = [(column.split()[0].rstrip(","), about) for kind, column, about in entries if kind.endswith("commands")]
    if path:
        yield f"{'#' * min(len(path) + 1, 3)} cairn {' '.join(path)}"
        yield paragraph(plain(head.partition("\nUsage:")[0]).rstrip(".") + ".")
    else:
        yield table(["Command", "Purpose"], [[f"[{name}](#cairn-{name})", plain(about)] for name, about in children])
        yield "## Options of all commands"
    yield table(["Argument", "Default", "Meaning"], options) if options else ""
    yield f"```\n{footer}\n```" if footer else ""
    for name, _ in children:
        yield from command_sections(cairn, (*path, name))


def commands(cairn):
    introduction = """
        `cairn help COMMAND` prints the same for one command. [Command line](../../client/README.md#command-line)
        explains logins and exit codes."""
    return page("Commands of cairn", "cairn --help", paragraph(introduction), *command_sections(cairn))


def metrics(cairnd, cairn):
    def section(title, about, families):
        rows = [
            [code(name), kind, ", ".join(map(code, sorted(labels))), plain(meaning)]
            for name, (kind, meaning, labels) in sorted(families.items())
        ]
        return f"## {title}\n\n{paragraph(about)}\n\n{table(['Metric', 'Type', 'Labels', 'Meaning'], rows)}"

    of_member, of_agent = member_metrics(cairnd), agent_metrics(cairnd, cairn)
    own = {name: family for name, family in of_member.items() if name.startswith("cairn_")}
    others = {name: family for name, family in of_member.items() if name not in own}
    return page(
        "Metrics",
        "the /metrics of a member and of an agent",
        "Times are in seconds and sizes in bytes. "
        "[Metrics](../operation/metrics.md) covers alerts, the dashboard and probes.",
        section("A member's own metrics", "Some exist only with the port or the feature that they count.", own),
        section("Names from etcd", "Dashboards and alerts that were made for etcd find these.", others),
        section("The agent", "The [agent](agent.md#local-api) serves these at its local API.", of_agent),
    )


def instances():
    title = "An instance in each API"
    return page(title, "tests/integration/instances/instance_rows.py", *instance_page.blocks(paragraph, table))


def pages(cairnd, cairn):
    """Returns a function that makes each page, by the file's name."""
    return {
        "calls.md": calls,
        "errors.md": errors,
        "instances.md": instances,
        "settings.md": lambda: settings(cairnd),
        "commands.md": lambda: commands(cairn),
        "metrics.md": lambda: metrics(cairnd, cairn),
    }


if __name__ == "__main__":
    for file_name, make in pages(find_server(), find_build_directory() / "cairn").items():
        (FOLDER / file_name).write_text(make())
