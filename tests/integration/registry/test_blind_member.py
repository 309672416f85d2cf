"""A firewall rule keeps one member from the instances that it checks."""

import socket
import subprocess

import pytest
from harness import namespaces, prometheus, wait_until
from harness.auth import PATIENCE_SECONDS, Caller
from harness.consul import ConsulApi
from harness.logins import Cairn

COUNT = 30


def metric(member, name):
    page = ConsulApi(member.endpoint).ask("GET", "metrics", base="/").text
    return sum(prometheus.parse(page)[name].values())


def test_another_member_takes_over_and_doctor_names_the_blind_one(server, cli):
    if reason := namespaces.available():
        pytest.skip(reason)
    namespaces.enter_own_network()
    address = f"{namespaces.SUBNET}.200"
    with (
        namespaces.NamespacedCluster(server) as cluster,
        Caller(cluster.endpoints[0]) as caller,
        socket.create_server(("", 0), backlog=4096) as target,
    ):
        subprocess.run(["ip", "address", "add", f"{address}/24", "dev", namespaces.BRIDGE], check=True)
        check = {"id": "open", "tcp": {}, "port": target.getsockname()[1], "interval_ms": 2000, "failing_after": 1}
        common = {"service": "web", "address": address, "checks": [check]}
        caller.Registry.Register(instances=[{**common, "id": str(number)} for number in range(COUNT)])
        blind, cairn = cluster.members[2], Cairn(cli, "--endpoints", cluster.endpoints[0])
        counts = set()

        def listed():
            return len(caller.Registry.Discover(service="web", selector={"only_healthy": True}).instances)

        def handed_over():
            counts.add(listed())
            return metric(blind, "cairn_health_checks_handed_over")

        own = wait_until(lambda: metric(blind, "cairn_health_checks"), PATIENCE_SECONDS, "its checks")
        wait_until(lambda: listed() == COUNT, PATIENCE_SECONDS, "all instances")
        blind.drop(incoming=[address])
        wait_until(lambda: handed_over() >= own, PATIENCE_SECONDS, "the takeover", every=0.2)
        assert "m2 cannot reach instances" in cairn("doctor", code=None)
        blind.drop()
        wait_until(lambda: handed_over() == 0, PATIENCE_SECONDS, "the return of its checks", every=0.2)
        assert "cannot reach instances" not in cairn("doctor", code=None)
        assert counts == {COUNT}
