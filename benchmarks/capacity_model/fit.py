"""The model, linear in everything that happens a second, and its coefficients by least squares.

What the members together need a second is, for k members,

    idle * k  +  sum over the kinds of work of  rate * (once + each * k)

`once` is done by one member, `each` by every one. Memory has the same form, of what there is instead of what happens.
"""

# What a coefficient stands for; `cairn plan` and docs/capacity.json use the same names.
WORK = {
    "changes": "registrations, deregistrations and changes of state",
    "heartbeat_calls": "calls that bring heartbeats",
    "heartbeats": "heartbeats in them",
    "polls": "discoveries",
    "polled": "instances in their answers",
    "events": "changes delivered to watches, each to each",
    "releases": "releases of configurations that change one item",
    "deliveries": "releases delivered to clients, each to each",
    "check_runs": "runs of HTTP checks without TLS",
}
HOLDINGS = {
    "instances": "instances registered",
    "watches": "watches open",
    "config_watches": "clients that watch a configuration",
    "checks": "instances that have a check instead of a TTL",
}


def solve(matrix, right):
    """Gauss with pivots; a column that is nowhere gets 0."""
    size = len(right)
    rows = [list(row) + [value] for row, value in zip(matrix, right)]
    for at in range(size):
        best = max(range(at, size), key=lambda i: abs(rows[i][at]))
        rows[at], rows[best] = rows[best], rows[at]
        if abs(rows[at][at]) < 1e-12:
            continue
        for i in range(size):
            if i != at:
                factor = rows[i][at] / rows[at][at]
                rows[i] = [a - factor * b for a, b in zip(rows[i], rows[at])]
    return [rows[i][size] / rows[i][i] if abs(rows[i][i]) >= 1e-12 else 0.0 for i in range(size)]


def least_squares(rows, values):
    """Coefficients that are not negative: no work gives time back. The most negative one is dropped, and the rest fitted anew."""
    columns = len(rows[0])
    scale = [max(abs(row[i]) for row in rows) or 1.0 for i in range(columns)]
    used = [i for i in range(columns) if any(row[i] for row in rows)]
    while True:
        scaled = [[row[i] / scale[i] for i in used] for row in rows]
        normal = [[sum(row[a] * row[b] for row in scaled) for b in range(len(used))] for a in range(len(used))]
        right = [sum(row[a] * value for row, value in zip(scaled, values)) for a in range(len(used))]
        found = solve(normal, right)
        if not used or min(found) >= 0:
            break
        used.pop(found.index(min(found)))
    result = [0.0] * columns
    for i, value in zip(used, found):
        result[i] = value / scale[i]
    return result


def terms(kinds, amounts, members):
    """One row: idle, then (once, each) for each kind."""
    row = [members]
    for kind in kinds:
        row += [amounts.get(kind, 0), amounts.get(kind, 0) * members]
    return row


def fit(kinds, points, value):
    """`points` have "members" and "amounts". Gives {"idle": …, kind: {"once": …, "each": …}}."""
    found = least_squares([terms(kinds, point["amounts"], point["members"]) for point in points], [point[value] for point in points])
    model = {"idle": found[0]}
    for i, kind in enumerate(kinds):
        model[kind] = {"once": found[1 + 2 * i], "each": found[2 + 2 * i]}
    return model


def predict(model, amounts, members):
    return model["idle"] * members + sum(
        amounts.get(kind, 0) * (part["once"] + part["each"] * members) for kind, part in model.items() if kind != "idle"
    )


def error(pairs):
    """Of predictions beside measurements: how much all of them together are off, as a share of what was measured."""
    return sum(abs(predicted - measured) for predicted, measured in pairs) / sum(measured for _, measured in pairs)


def conclude(measured):
    """The model of what was measured, and how far it is off: of the points it was fitted to, and of those it was not."""
    points, held_out = measured["points"], measured["held_out"]
    model = {
        "cpu_us": fit(WORK, points, "cpu_us"),
        "network_bytes": fit(WORK, points, "network_bytes"),
        "memory_bytes": fit(HOLDINGS, measured["memory"], "memory_bytes"),
    }
    off_by = {}
    for value in ("cpu_us", "network_bytes"):
        for name, each in (("fitted", points), ("held_out", held_out)):
            off_by[f"{value}, {name}"] = error(
                [(predict(model[value], point["amounts"], point["members"]), point[value]) for point in each]
            )
    return model, off_by
