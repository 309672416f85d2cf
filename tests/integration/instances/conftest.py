import pytest
from harness import zookeeper as zk
from harness.cluster import free_port


class EveryApi(zk.ZooKeeperCluster):
    def _describe(self, count, flags):
        members = super()._describe(count, [*flags, "--zookeeper-services-path=/services"])
        for member in members:
            member.dns_port = free_port()
            member.set_flags(listen_dns_urls=f"dns://127.0.0.1:{member.dns_port}")
        return members


@pytest.fixture(scope="module")
def every_api(server):
    with EveryApi(server) as running:
        yield running
