"""`cairn agent` as a process, with a directory of its own."""

import json
import pathlib
import signal
import subprocess
import tempfile
import urllib.error
import urllib.request

from .cluster import free_port
from .waiting import wait_until

SECONDS = 30


class Agent:
    def __init__(self, cli, endpoints):
        self.cli, self.endpoints = cli, endpoints
        self.directory = tempfile.TemporaryDirectory(prefix="cairn-agent-")
        self.path = pathlib.Path(self.directory.name)
        self.file = self.path / "agent.yaml"
        self.port = free_port()
        self.process = None
        self.starts = 0
        self.prefix, self.options = [], []

    def write(self, text):
        self.file.write_text(f"listen: 127.0.0.1:{self.port}\nsnapshot-dir: {self.path / 'snapshots'}\n{text}")

    def start(self):
        with open(self.path / "log", "ab") as log:
            command = [*self.prefix, self.cli, "agent", "--config", str(self.file), *self.options]
            command += ["--endpoints", ",".join(self.endpoints)] if self.endpoints else []
            self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.starts += 1
        self.wait_for_log("agent started", self.starts)

    def log(self):
        return (self.path / "log").read_text(errors="replace")

    def wait_for_log(self, text, count=1):
        wait_until(lambda: self.log().count(text) >= count or self.process.poll() is not None, SECONDS, f"'{text}' in\n{self.log()}")
        assert self.log().count(text) >= count, self.log()

    def get(self, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}{path}", timeout=SECONDS) as answer:
            return json.load(answer)

    def ids(self, service, query=""):
        """Of what the agent knows; None while it knows nothing."""
        try:
            answer = self.get(f"/v1/registry/discover?service={service}{query}")
        except urllib.error.HTTPError as error:
            assert error.code == 503
            return None
        return [instance["id"] for instance in answer["instances"]]

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        return self.process.wait(SECONDS)

    def close(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait(SECONDS)
        self.directory.cleanup()
