"""Clients that vanish without a word: their machine is gone, or a cable. Needs root."""

import contextlib
import http.client
import subprocess
import sys
import threading

from harness import wait_until
from harness.namespaces import SUBNET, NamespacedCluster


def ask_inside(member, method, path, body=""):
    """Asks a member from its own machine."""
    script = (
        "import http.client, sys; host, method, path, body = sys.argv[1:]; c = http.client.HTTPConnection(host, timeout=10); "
        "c.request(method, path, body); r = c.getresponse(); print(r.read().decode()); sys.exit(r.status >= 300)"
    )
    command = ["nsenter", f"--net={member.namespace}", sys.executable, "-c", script, member.endpoint, method, path, body]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def connections(member):
    """Of gRPC, and of HTTP without the one that asks."""
    values = dict(line.rsplit(" ", 1) for line in ask_inside(member, "GET", "/metrics").splitlines() if line[:1] not in ("#", ""))
    of_http = sum(float(value) for name, value in values.items() if name.startswith("cairn_http_connections"))
    return int(float(values["cairn_grpc_connections"])), int(of_http) - 1


def test_who_vanishes_without_a_word_is_noticed_in_a_minute(server, own_network):
    end = threading.Event()
    with NamespacedCluster(server, members=1) as cluster, contextlib.ExitStack() as opened:
        member = cluster.members[0]
        opened.callback(end.set)
        wait_until(lambda: connections(member) == (0, 0), 20, "the connections of the start to end")
        for key in ("quiet", "busy"):
            stream = opened.enter_context(contextlib.closing(http.client.HTTPConnection(member.endpoint, timeout=10)))
            stream.request("GET", f"/kv/{key}?watch")
            events = opened.enter_context(stream.getresponse())
            assert events.status == 200

            def requests(key=key):
                create = cluster.api.WatchCreateRequest(key=key.encode())
                yield cluster.api.WatchRequest(create_request=create)
                end.wait()

            client = opened.enter_context(cluster.connect(0))
            assert next(client.Watch.Watch(requests())).created
        # The connection of whoever asked before may be ending yet.
        wait_until(lambda: connections(member) == (2, 2), 10, "four clients to be connected")
        member.drop(incoming=[f"{SUBNET}.254"])
        ask_inside(member, "PUT", "/kv/busy", "which is never taken")
        wait_until(lambda: connections(member) == (2, 2), 10, "all four to count as connected still")
        wait_until(lambda: connections(member) == (0, 0), 100, "the member to notice", every=1)
