#!/usr/bin/python3
"""Checks the manual's links and index, and each page that a message, a comment or a test names."""

import functools
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
INDEX = ROOT / "docs/README.md"


def git(*arguments):
    done = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout.splitlines()


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(), flags=re.S | re.M)


@functools.cache
def anchors(page):
    """Returns the anchors that GitHub gives the headings."""
    headings = re.findall(r"^#+ (.*)", prose(page), flags=re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links():
    """Yields the file that has a link, the link, and the file and the anchor that it leads to."""
    names = git("ls-files", "--cached", "--others", "--exclude-standard", "*.md")
    for page in {ROOT / name for name in names} | set(ROOT.glob("docs/**/*.md")):
        text = re.sub(r"`[^`\n]*`", "", prose(page)) if page.exists() else ""
        for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", text):
            path, _, anchor = link.partition("#")
            yield page, link, (page.parent / path).resolve() if path else page, anchor
    for found in git("grep", "-I", "--only-matching", "-P", r"(?<![/\w])docs/[a-z/-]+\.md(#[a-z0-9-]+)?"):
        name, _, link = found.rpartition(":")
        path, _, anchor = link.partition("#")
        yield ROOT / name, link, ROOT / path, anchor


def main():
    problems, indexed = [], {INDEX}
    for source, link, target, anchor in links():
        if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target)):
            problems.append(f"{source.relative_to(ROOT)}: {link} leads nowhere")
        if source == INDEX:
            indexed.add(target)
    problems += [f"docs/README.md lacks {page.relative_to(ROOT)}" for page in set(ROOT.glob("docs/**/*.md")) - indexed]
    print(*sorted(problems), sep="\n")
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
