"""The text of docs/reference/instances.md. tests/integration/manual/reference.py writes the page."""

import json

from instance_rows import AGENT, FIELDS, GOSSIP, ROWS, STATES, WAYS_IN, WAYS_OUT

INTRODUCTION = """An instance that registers through one API is found through the others. These tables show how each API
writes and shows its meanings. A test registers each row through every API that can write it, and reads it through all
of them. The rules are in the [registry's](registry.md#standbys-and-ports) reference."""
ONE_WAY = """Gossip carries only the instances of agents, so it has a dash where they lack a form. Curator's nodes only
go in, so ZooKeeper's clients find only each other."""
WRITING = """A dash means that the API lacks this form, and *plain* that any registration will do. The agent's column
has the settings of a service in its file."""


def settings_of(fields, prefix=""):
    """Returns texts such as Meta.zone=north. It leaves out the class names that Eureka's clients need."""
    for name, value in fields.items():
        if isinstance(value, dict):
            yield from settings_of(value, f"{prefix}{name}.")
        elif name != "@class":
            yield f"{prefix}{name}={value if isinstance(value, str) else json.dumps(value)}"


def written_cell(row, way):
    written = row.written.get(way)
    if written is None:
        return "–"
    if isinstance(written, str):
        return f"`{written}`"
    if row.operator:
        return f"plain, then `{row.operator[0]}`"
    return ", ".join(f"`{setting}`" for setting in settings_of(written)) or "plain"


def shown_cell(row, way):
    return "–" if way == GOSSIP and AGENT not in row.written else row.shown.get(way, "**lost**")


def blocks(paragraph, table):
    """The arguments format a paragraph and a table."""

    def shown(rows):
        return table(["", *WAYS_OUT], [[row.title, *(shown_cell(row, way) for way in WAYS_OUT)] for row in rows])

    written = [[row.title, *(written_cell(row, way) for way in WAYS_IN)] for row in ROWS]
    return [
        paragraph(INTRODUCTION),
        paragraph(ONE_WAY),
        "## Where a caller finds a field",
        shown(FIELDS),
        "## What a caller sees of a state",
        "Consul's column is that of `health/service`, and Eureka's that of its lists.",
        shown(STATES),
        "## How an owner writes it",
        paragraph(WRITING),
        table(["", *WAYS_IN], written),
    ]
