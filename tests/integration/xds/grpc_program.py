"""Runs grpc_client.py, and gives it commands."""

import json
import os
import pathlib
import subprocess

from harness import wait_until
from harness.xds import PATIENCE_SECONDS, grpc_python


class Program:
    """A process of grpc_client.py. By default, it uses PyPI's grpcio."""

    def __init__(self, uri, credentials=None, zone="", python=None):
        server = {"server_uri": uri, "channel_creds": [credentials or {"type": "insecure"}]}
        server["server_features"] = ["xds_v3"]  # Without this, older versions of gRPC speak version 2.
        bootstrap = {"xds_servers": [server], "node": {"id": "python", "locality": {"zone": zone}}}
        self._process = subprocess.Popen(
            [python or grpc_python(), pathlib.Path(__file__).with_name("grpc_client.py")],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, "GRPC_XDS_BOOTSTRAP_CONFIG": json.dumps(bootstrap)},
        )

    def do(self, command, **arguments):
        print(json.dumps({"command": command, **arguments}), file=self._process.stdin, flush=True)
        return json.loads(self._process.stdout.readline())

    def calls(self, service, count=50, **arguments):
        return self.do("calls", service=service, count=count, **arguments)

    def wait_for(self, service, *outcomes):
        """Waits until 50 calls in a row have exactly these outcomes."""

        def check():
            assert set(self.calls(service)) == set(outcomes)
            return True

        wait_until(check, PATIENCE_SECONDS, f"calls to end with {outcomes}")

    def close(self):
        self._process.kill()
        self._process.communicate()
