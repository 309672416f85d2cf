"""Finds the skipped tests and cases of a ctest run, and compares them with expected_skips.toml."""

import collections
import dataclasses
import pathlib
import platform
import re
import tomllib
from collections.abc import Iterator
from xml.etree import ElementTree

EXPECTED = pathlib.Path(__file__).with_name("expected_skips.toml")
COLOUR = re.compile(r"\[NON-XML-CHAR-0x1B\]\[[0-9;]*m")
PYTEST_SKIP = re.compile(r"^SKIPPED \[(\d+)\] (?:[^:\n]*/)?([^:\n]+)(?::\d+)?: (.*)", re.MULTILINE)
OTHER_SKIPS = (
    re.compile(r"^\[  SKIPPED \] (\S+).* \(\d+ ms\)$", re.MULTILINE),  # GoogleTest
    re.compile(r"^Skipped: (.*)", re.MULTILINE),  # a script that leaves out a part of its work
)


@dataclasses.dataclass(frozen=True)
class Skip:
    test: str
    message: str


def ctest_options(results: pathlib.Path) -> list[str]:
    """Returns the options that make ctest write the file for `read`. By default, it would cut each output at 1 KiB."""
    return ["--output-junit", str(results.absolute()), "--test-output-size-passed", str(100 << 20)]


def pytest_skips(output: str) -> list[str]:
    """Returns one line for each file and reason."""
    cases: collections.Counter[str] = collections.Counter()
    for count, file, reason in PYTEST_SKIP.findall(output):
        cases[f"{file}: {reason}"] += int(count)
    return [f"{count} in {what}" for what, count in cases.items()]


def read(results: pathlib.Path) -> Iterator[Skip]:
    for test in ElementTree.parse(results).iter("testcase"):
        output = COLOUR.sub("", test.findtext("system-out", ""))
        messages = pytest_skips(output) + [message for pattern in OTHER_SKIPS for message in pattern.findall(output)]
        # ctest also marks a test as skipped if its fixture has failed. Its summary already counts that as a failure.
        is_skipped = any(mark.get("message", "").startswith("SKIP_") for mark in test.iter("skipped"))
        if not messages and (is_skipped or test.get("status") == "disabled"):
            messages = [output.strip().rpartition("\n")[2] or "It gives no reason."]
        for message in messages:
            yield Skip(test.attrib["name"], message)


def is_expected(skip: Skip) -> bool:
    system = platform.freedesktop_os_release().get("VERSION_CODENAME")
    return any(
        entry["reason"]
        and re.fullmatch(entry["tests"], skip.test)
        and re.search(entry["message"], skip.message)
        and entry.get("system", system) == system
        for entry in tomllib.loads(EXPECTED.read_text())["skip"]
    )
