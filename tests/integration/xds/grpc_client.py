"""A proxyless gRPC program. It reads one JSON command from each line, and prints how many calls got each outcome.

An outcome is the backend's name or the name of an error code. GRPC_XDS_BOOTSTRAP_CONFIG names the members.
"""

import collections
import functools
import json
import sys
import threading
import time

import grpc

PATIENCE_SECONDS = 60


@functools.cache
def channel_to(service):
    # Turn proxies off, because gRPC would take the service's name for a host behind one.
    return grpc.insecure_channel(f"xds:///{service}", options=[("grpc.enable_http_proxy", 0)])


def call(service, method="Name", metadata=None):
    stub = channel_to(service).unary_unary(f"/test.Backend/{method}")
    try:
        return stub(b"", timeout=PATIENCE_SECONDS, metadata=list((metadata or {}).items())).decode()
    except grpc.RpcError as error:
        return error.code().name


class Commands:
    def __init__(self):
        self._stopping = threading.Event()
        self._outcomes = collections.Counter()
        self._thread = None

    def calls(self, count, **arguments):
        return collections.Counter(call(**arguments) for _ in range(count))

    def hold(self, service, count):
        """Starts calls of Hold, which stay open together. `stop` waits for them."""
        stub, calls = channel_to(service).unary_unary("/test.Backend/Hold"), []
        for number in range(count):
            calls.append(stub.future(b"", timeout=PATIENCE_SECONDS))
            if number % 20 == 0:
                time.sleep(0.01)  # allowed-sleep: a backend refuses calls that come faster than it accepts them
        self._outcomes.clear()
        self._thread = threading.Thread(target=lambda: self._outcomes.update(each.code().name for each in calls))
        self._thread.start()
        return {}

    def start(self, **arguments):
        """Makes calls in the background until `stop`."""

        def run():
            while not self._stopping.is_set():
                self._outcomes[call(**arguments)] += 1

        self._stopping.clear()
        self._outcomes.clear()
        self._thread = threading.Thread(target=run, daemon=True)
        self._thread.start()
        return {}

    def stop(self):
        self._stopping.set()
        self._thread.join()
        return self._outcomes


if __name__ == "__main__":
    commands = Commands()
    for line in sys.stdin:
        fields = json.loads(line)
        print(json.dumps(getattr(commands, fields.pop("command"))(**fields)), flush=True)
