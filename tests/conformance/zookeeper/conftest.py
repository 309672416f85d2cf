"""Clusters with the ZooKeeper port."""

import pytest
from harness import find_server
from harness import zookeeper as zk
from harness.cluster import free_port


class MirroringCluster(zk.ZooKeeperCluster):
    """Registers the instances below /services, and answers DNS."""

    def __init__(self, program, members, flags):
        super().__init__(program, members=members, flags=[*flags, "--zookeeper-services-path=/services"])

    def _describe(self, count, flags):
        members = super()._describe(count, flags)
        for member in members:
            member.set_flags(listen_dns_urls=f"dns://127.0.0.1:{free_port()}")
        return members


@pytest.fixture
def cluster(request):
    """Three members for one test. The mark `mirror` chooses a MirroringCluster."""
    kind = MirroringCluster if request.node.get_closest_marker("mirror") else zk.ZooKeeperCluster
    with kind(find_server(request.config.getoption("--server")), members=3, flags=zk.STEADY) as running:
        yield running


def pytest_configure(config):
    config.addinivalue_line("markers", "mirror: the cluster registers the instances below /services")
