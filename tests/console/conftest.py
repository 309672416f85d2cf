"""One browser and one cluster of three members serve all tests. Each test uses names of its own."""

import contextlib
import pathlib
import sys
import urllib.parse

import pytest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent), str(pathlib.Path(__file__).resolve().parents[1])]

from browser import MEMBER_FLAGS, Console, chromium  # noqa: E402
from calls import Calls  # noqa: E402
from harness import Cluster, find_build_directory, find_server  # noqa: E402
from harness.auth import grant, secured, send_http  # noqa: E402
from harness.mock_prometheus import MockPrometheus  # noqa: E402
from harness.secret_keys import new_key, write_keys  # noqa: E402


@pytest.fixture(scope="session")
def driver():
    with chromium() as running:
        yield running


@pytest.fixture(scope="session")
def prometheus():
    with MockPrometheus() as running:
        yield running


@pytest.fixture(scope="session")
def cluster(tmp_path_factory, prometheus):
    keys = write_keys(tmp_path_factory.mktemp("keys") / "keys", new_key())
    flags = [*MEMBER_FLAGS, f"--secret-key-file={keys}", f"--prometheus-url={prometheus.url}"]
    with Cluster(find_server(None), flags=flags) as running:
        yield running


@pytest.fixture
def calls(cluster):
    return Calls(cluster.endpoints[1])


@pytest.fixture
def console(driver, cluster):
    opened = Console(driver, cluster.endpoints[0], str(find_build_directory() / "cairn"))
    yield opened
    opened.check_clean()


@pytest.fixture(scope="session")
def guarded():
    """A member with authentication, on which ann and bob may release every configuration."""
    with secured(find_server(None), flags=MEMBER_FLAGS) as running:
        running.ann = running.user("ann").Config
        running.user("bob")
        for user in ("ann", "bob"):
            for action in ("draft", "publish", "rollout"):
                grant(running.root, user, f"config {action}", prefix=True)
        running.calls_of = Calls(running.endpoints[0]).log_in
        yield running


@pytest.fixture
def logged_in(driver, guarded):
    """Returns the console of a user of `guarded`."""
    opened = Console(driver, guarded.endpoints[0], str(find_build_directory() / "cairn"))
    yield opened.become
    opened.check_clean()


@pytest.fixture
def watch(cluster):
    """Starts a watch over HTTP that lasts until the test ends."""
    with contextlib.ExitStack() as connections:

        def start(api, **parameters):
            target = f"/v1/{api}/watch?{urllib.parse.urlencode(parameters)}"
            connection = connections.enter_context(contextlib.closing(send_http(cluster.endpoints[1], "GET", target)))
            response = connections.enter_context(connection.getresponse())
            assert response.status == 200, response.read()

        yield start
