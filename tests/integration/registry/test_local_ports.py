"""A member that has no free local port for its checks."""

import pathlib
import socket
import subprocess

from harness import wait_until
from harness.auth import PATIENCE_SECONDS, AuthCluster

PORT_RANGE = pathlib.Path("/proc/sys/net/ipv4/ip_local_port_range")


def test_a_lack_of_ports_delays_checks_and_a_lack_of_addresses_fails_them(own_network, server):
    def states():
        found = cluster.root.Registry.Discover(service="web").instances
        return {one.id: (one.check_status[0].state, one.check_status[0].note) for one in found}

    def register(name, address):
        check = {"id": "open", "tcp": {}, "port": live.getsockname()[1], "interval_ms": 1000, "failing_after": 1}
        cluster.root.Registry.Register(
            instances=[{"service": "web", "id": name, "address": address, "checks": [check]}]
        )

    subprocess.run(["ip", "-6", "address", "flush", "dev", "lo"], check=True)
    with AuthCluster(server) as cluster, socket.create_server(("127.0.0.1", 0), backlog=1000) as live:
        register("live", "127.0.0.1")
        register("no-address", "::1")
        before = wait_until(lambda: all(note for _, note in states().values()) and states(), PATIENCE_SECONDS, "runs")
        assert before["live"][1] == "connected" and before["no-address"][1].startswith("connecting: ")

        # A port that is bound is not free for connections. The test's own connection is open already.
        usual = PORT_RANGE.read_text()
        with socket.create_server(("0.0.0.0", 0)) as taken:
            PORT_RANGE.write_text(f"{taken.getsockname()[1]} {taken.getsockname()[1]}")
            wait_until(lambda: "no free local port" in str(cluster.root.Admin.Diagnose()), 60, "the finding", 0.5)
            assert states() == before
        PORT_RANGE.write_text(usual)
        live.close()
        wait_until(lambda: "refused" in states()["live"][1], PATIENCE_SECONDS, "the next run")
