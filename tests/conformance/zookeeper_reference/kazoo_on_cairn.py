"""A pytest plugin that points kazoo's own tests at three members of cairn."""

import sys
import types

import pytest
from harness import find_server
from harness import zookeeper as zk

# kazoo's harness imports these two only to make key stores for ZooKeeper's JVM.
for _name in ("OpenSSL", "jks"):
    sys.modules[_name] = types.ModuleType(_name)

import kazoo.testing.harness  # noqa: E402
from kazoo.client import KazooClient  # noqa: E402

# cairn refuses reconfiguration, read-only mode and SASL. The TLS tests need the key stores.
LEFT_OUT = ("TestReconfig", "TestReadOnlyMode", "SASL", "TestSSLClient", "TestBuildEnvironment")
# These tests read a node that another session has just created. ZooKeeper promises to find it only after a sync,
# because the reader's member can be behind.
NEED_A_SYNC = ("test_lock_ephemeral",)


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
def _sync_before_reads(request, monkeypatch):
    get = KazooClient.get

    def sync_and_get(client, path, watch=None):
        client.sync(path)
        return get(client, path, watch)

    if request.node.name in NEED_A_SYNC:
        monkeypatch.setattr(KazooClient, "get", sync_and_get)


def _runs_on_cairn(item):
    """Some classes without kazoo's harness dial fixed hosts and ports, so none of them runs."""
    uses_harness = issubclass(item.cls or object, kazoo.testing.harness.KazooTestHarness)
    return uses_harness and not any(word in item.cls.__name__ for word in LEFT_OUT)


def pytest_collection_modifyitems(config, items):
    config.hook.pytest_deselected(items=[item for item in items if not _runs_on_cairn(item)])
    items[:] = filter(_runs_on_cairn, items)
