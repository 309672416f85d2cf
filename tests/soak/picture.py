"""Draws the samples of a soak as SVG, with one panel for each resource."""

from resources import RESOURCES

WIDTH, LEFT, RIGHT, PANEL, GAP, TOP = 820, 56, 20, 110, 56, 76
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #24292f }
.small { font-size: 11px; fill: #57606a }
.title { font-size: 15px; font-weight: 600 }
polyline { fill: none; stroke: #8c959f; stroke-opacity: .6 }
.steady { stroke: #2f6feb; stroke-opacity: 1; stroke-width: 1.5 }
line { stroke: #8c959f; stroke-opacity: .35 }
@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .small { fill: #9198a1 } .steady { stroke: #58a6ff } }
"""


def panel(samples, resource, top):
    seconds = max(series[-1]["second"] for series in samples.values())
    most = max(each[resource] for series in samples.values() for each in series)

    def x(second):
        return round(LEFT + (WIDTH - LEFT - RIGHT) * second / seconds)

    def y(value):
        return round(top + PANEL * (1 - value / most))

    yield f'<text x="{LEFT}" y="{top - 10}">{RESOURCES[resource].title}</text>'
    for value in (0, round(most / 2), round(most)):
        yield f'<line x1="{LEFT}" x2="{WIDTH - RIGHT}" y1="{y(value)}" y2="{y(value)}"/>'
        yield f'<text class="small" x="{LEFT - 6}" y="{y(value) + 4}" text-anchor="end">{value}</text>'
    for second in range(0, int(seconds) + 1, 60 * max(1, round(seconds / 540))):
        yield f'<text class="small" x="{x(second)}" y="{y(0) + 16}" text-anchor="middle">{second // 60} min</text>'
    for number, series in reversed(list(enumerate(samples.values()))):
        points = " ".join(f"{x(each['second'])},{y(each[resource])}" for each in series)
        yield f'<polyline class="{"restarted" if number else "steady"}" points="{points}"/>'


def draw(samples):
    """The first member of `samples` is the one that never restarts."""
    title = "A member that never restarts (blue), and two that take turns (grey)"
    height = TOP + len(RESOURCES) * (PANEL + GAP) - GAP + 30
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" role="img">',
        f'<title>{title}</title><style>{STYLE}</style><text class="title" x="12" y="24">{title}</text>',
    ]
    for number, resource in enumerate(RESOURCES):
        lines += panel(samples, resource, TOP + number * (PANEL + GAP))
    return "\n".join([*lines, "</svg>\n"])
