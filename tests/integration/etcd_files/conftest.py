import contextlib

import pytest
from harness.etcd_files import MovingCluster, find_etcd


@pytest.fixture(scope="session")
def etcd():
    return find_etcd() or pytest.skip("CAIRN_ETCD_DIR lacks etcd or etcdutl: run tests/reference/build.py")


@pytest.fixture
def new_cluster():
    """new_cluster(program, members): a cluster that is not started, and that ends with the test."""
    with contextlib.ExitStack() as stack:

        def make(*arguments, **options):
            cluster = stack.enter_context(MovingCluster(*arguments, **options))
            stack.callback(lambda: print(cluster.logs()))
            return cluster

        yield make
