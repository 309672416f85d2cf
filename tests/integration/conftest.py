"""Options and fixtures of the tests with real processes."""

import contextlib
import os
import pathlib
import subprocess
import sys

import pytest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent), str(pathlib.Path(__file__).resolve().parents[1])]

from harness import Api, Cluster, find_build_directory, find_server  # noqa: E402
from harness.agent import Agent  # noqa: E402
from harness.gossip import Pool  # noqa: E402
from harness.namespaces import available, enter_own_network  # noqa: E402


def pytest_addoption(parser):
    parser.addoption("--server", help="program under test, a path or a name; default build/cairnd")


def pytest_configure(config):
    config.addinivalue_line("markers", "default_times: the test is about elections or lost members, or needs short TTLs")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """With the server's default of one second, a busy machine brings about elections, and calls fail."""
    Cluster.election_timeout_ms = None if item.get_closest_marker("default_times") else 5000


@pytest.fixture(scope="session")
def api():
    return Api()


@pytest.fixture(scope="session")
def server(request):
    return find_server(request.config.getoption("--server"))


@pytest.fixture(scope="session")
def cli():
    """The command-line program."""
    path = pathlib.Path(os.environ.get("CAIRN_CLI", find_build_directory() / "cairn"))
    assert path.is_file(), f"no {path}: build cairn"
    return str(path)


@pytest.fixture(scope="module")
def shared_cluster(server, request):
    """Three members that stay for all tests of a file, with the file's FLAGS."""
    with Cluster(server, flags=getattr(request.module, "FLAGS", ())) as running:
        yield running


@pytest.fixture
def cluster(server):
    """Three members for one test."""
    with Cluster(server) as running:
        yield running


@pytest.fixture(scope="module")
def own_network():
    """This process goes on in a network of its own, where members can have namespaces (harness/namespaces.py)."""
    if reason := available():
        pytest.skip(reason)
    enter_own_network()


@pytest.fixture(scope="session")
def own_mounts():
    """For tests that give a process its own files in /etc. That is impossible in a plain chroot."""
    tried = subprocess.run(["unshare", "--mount", "true"], capture_output=True, text=True, check=False)
    if tried.returncode != 0:
        pytest.skip(f"this test needs a mount namespace: {tried.stderr.strip()}")


@pytest.fixture(scope="module")
def own_ports():
    """For tests of fixed ports: in a network of its own, where one can be made, nobody else takes them."""
    if available() is None:
        with contextlib.suppress(OSError):
            enter_own_network()


@pytest.fixture
def agent(cli, cluster):
    """One that is not started yet, beside three members."""
    running = Agent(cli, cluster.endpoints)
    yield running
    print(running.log() if (running.path / "log").exists() else "")
    running.close()


@pytest.fixture
def pool(cli):
    """For agents that gossip. It has none yet."""
    with Pool(cli) as agents:
        yield agents
        for each in agents.agents:
            print(each.address, each.log() if (each.path / "log").exists() else "", sep="\n")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """Shows the members' logs with a failure."""
    outcome = yield
    report = outcome.get_result()
    if not report.failed:
        return
    for value in getattr(item, "funcargs", {}).values():
        if isinstance(value, Cluster):
            report.sections.append(("logs of the members", value.logs()))
