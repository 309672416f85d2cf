"""Two Patroni nodes with PostgreSQL. Patroni uses kazoo."""

import pytest
from harness import zookeeper as zk
from harness.patroni import needs_postgresql, start_with_a_table, two_nodes

pytest.importorskip("kazoo")
pytestmark = needs_postgresql


@pytest.fixture
def nodes(cluster):
    with two_nodes([{"zookeeper": {"hosts": cluster.hosts.split(",")}}] * 2, loop_wait=5) as both:
        yield both


def test_the_standby_takes_over_when_the_primary_and_the_leader_are_lost(cluster, nodes):
    first, second = nodes
    cluster.lead_from(0)
    start_with_a_table(first, second)

    first.crash()
    cluster.members[0].kill()
    second.wait_for("SELECT pg_is_in_recovery()", [(False,)])
    second.sql("INSERT INTO orders VALUES (2)")
    with cluster.session(1) as client:
        assert client.do(zk.get("/service/db/leader"))[0] == b"second"
    assert second.sql("SELECT id FROM orders ORDER BY id") == [(1,), (2,)]
