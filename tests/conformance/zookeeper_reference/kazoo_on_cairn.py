"""A pytest plugin that points kazoo's own tests at three members of cairn."""

import signal
import sys
import types

import kazoo_races
import pytest
from harness import find_server
from harness import zookeeper as zk

# kazoo's harness imports these two only to make key stores for ZooKeeper's JVM.
for _name in ("OpenSSL", "jks"):
    sys.modules[_name] = types.ModuleType(_name)

import kazoo.testing.harness  # noqa: E402

# cairn refuses reconfiguration, read-only mode and SASL. The TLS tests need the key stores.
LEFT_OUT = ("TestReconfig", "TestReadOnlyMode", "SASL", "TestSSLClient", "TestBuildEnvironment")
TEST_SECONDS = 180


class Server:
    """The part of kazoo's ManagedZooKeeper that its tests use."""

    def __init__(self, cluster, member):
        self._cluster, self._member = cluster, member
        self.address = member.zookeeper

    @property
    def running(self):
        return self._member.running

    def run(self):
        self._cluster.start()

    def stop(self):
        self._member.terminate()


class Servers(list):
    def __init__(self, cluster):
        super().__init__(Server(cluster, member) for member in cluster.members)
        self.start, self.get_logs = cluster.start, lambda: [cluster.logs()]

    def terminate(self):
        """Each test has its own chroot, so all classes share the members."""


@pytest.fixture(scope="session", autouse=True)
def _members():
    with zk.ZooKeeperCluster(find_server(None), members=3) as cluster:
        servers = Servers(cluster)
        kazoo.testing.harness.get_global_cluster = lambda: servers
        yield


@pytest.fixture(autouse=True)
def _without_races(request, monkeypatch):
    for name in (request.node.name, f"{request.cls.__name__}.{request.node.name}"):
        if name in kazoo_races.REMEDIES:
            kazoo_races.REMEDIES[name](monkeypatch, request.cls)


@pytest.fixture(autouse=True)
def _time_limit():
    """Many tests wait without a limit. The alarm repeats, because their clean-up can hang too."""
    signal.signal(signal.SIGALRM, lambda *_: pytest.fail(f"the test has hung for {TEST_SECONDS} s"))
    signal.setitimer(signal.ITIMER_REAL, TEST_SECONDS, TEST_SECONDS)
    yield
    signal.setitimer(signal.ITIMER_REAL, 0)


def _runs_on_cairn(item):
    """Some classes without kazoo's harness dial fixed hosts and ports, so none of them runs."""
    uses_harness = issubclass(item.cls or object, kazoo.testing.harness.KazooTestHarness)
    return uses_harness and not any(word in item.cls.__name__ for word in LEFT_OUT)


def pytest_collection_modifyitems(config, items):
    config.hook.pytest_deselected(items=[item for item in items if not _runs_on_cairn(item)])
    items[:] = filter(_runs_on_cairn, items)
