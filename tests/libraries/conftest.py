"""Options and fixtures of the tests of the client libraries."""

import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from harness import Cluster, find_build_directory, find_server  # noqa: E402
from harness.auth import secured  # noqa: E402

pytest.register_assert_rewrite("logins")


def pytest_addoption(parser):
    parser.addoption("--server", help="program under test, a path or a name; default build/cairnd")


@pytest.fixture(scope="session")
def server(request):
    return find_server(request.config.getoption("--server"))


@pytest.fixture(scope="session")
def cli():
    """The command-line program."""
    return str(find_build_directory() / "cairn")


@pytest.fixture(scope="module")
def guarded(server):
    """One member with authentication, and without TLS."""
    with secured(server) as cluster:
        yield cluster


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    """Shows the members' logs with a failure."""
    report = (yield).get_result()
    for value in getattr(item, "funcargs", {}).values():
        if report.failed and isinstance(value, Cluster):
            report.sections.append(("logs of the members", value.logs()))
