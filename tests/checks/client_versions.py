#!/usr/bin/python3
"""Each linked version in the table of tested clients must stand in the file that it links to."""

import pathlib
import re
import sys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/clients.md"

links = re.findall(r"\[([\d.]+)\]\((.*?)\)", PAGE.read_text())
outdated = [
    f"{PAGE.name}: {path} no longer has {version}; write the version that the test now uses"
    for version, path in links
    if not re.search(rf"(?<![\d.]){re.escape(version)}(?!\d)", (PAGE.parent / path).read_text())
]
sys.exit("\n".join(outdated) or (0 if links else f"{PAGE.name} links to no version"))
