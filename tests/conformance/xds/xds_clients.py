"""One small gRPC client for each language.

A client reads lines of "ID TARGET METHOD KEY SECONDS". For each line it starts a call with KEY in the header cairn-key.
When the call ends, the client prints "ID CODE TEXT". CODE is the number of the gRPC status, and TEXT is the answer or
the error.
"""

import collections
import concurrent.futures
import itertools
import os
import pathlib
import shutil
import subprocess
import threading

import grpc
import pytest
from harness import build_go
from harness.cache import cached_folder, key_of
from harness.java import build_java
from harness.node import build, install_packages, run

SOURCES = pathlib.Path(__file__).resolve().parent
PATIENCE = 60
PARALLEL_CALLS = 8
# The version in go/go.mod.
OLDEST_GO = (1, 26)

Answer = collections.namedtuple("Answer", ["code", "text"])


def _node(_):
    def install(folder):
        for name in ("package.json", "package-lock.json"):
            shutil.copy(SOURCES / "node" / name, folder)
        install_packages(folder)

    packages = cached_folder("xds-node", key_of([SOURCES / "node/package-lock.json"]), install)
    return ["env", f"NODE_PATH={packages / 'node_modules'}", "node", SOURCES / "node/client.js"]


def _go(build_directory):
    version = run(["go", "env", "GOVERSION"], build_directory).removeprefix("go").split(".")
    if tuple(map(int, version[:2])) < OLDEST_GO:
        pytest.skip("this test needs Go {}.{} or later".format(*OLDEST_GO))
    build_go(SOURCES / "go", build_directory / "xds_go")
    # Otherwise Go asks the system's DNS server for a TXT record of each host name.
    return ["env", "GRPC_ENABLE_TXT_SERVICE_CONFIG=false", build_directory / "xds_go"]


def _java(build_directory):
    return [*build_java(SOURCES / "java", build_directory / "xds"), "probe.Client"]


def _cpp(_):
    def compile_into(folder):
        flags = run(["pkg-config", "--cflags", "--libs", "grpc++"], folder).split()
        build(["g++", "-std=c++17", SOURCES / "cpp/client.cc", *flags, "-o", "client"], folder)

    key = key_of([SOURCES / "cpp"], ["g++", "--version"], ["pkg-config", "--modversion", "grpc++"])
    return [cached_folder("xds-cpp", key, compile_into) / "client"]


# Each function builds its client and returns the command that runs it.
BUILDERS = {"node": _node, "go": _go, "java": _java, "cpp": _cpp}


class XdsClient:
    """A running client. Several threads may call it."""

    def __init__(self, command, bootstrap):
        environment = {**os.environ, "GRPC_XDS_BOOTSTRAP_CONFIG": bootstrap}
        environment.pop("GRPC_XDS_BOOTSTRAP", None)
        self._process = subprocess.Popen(
            command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1
        )
        self._lock = threading.Lock()
        self._ids = itertools.count()
        self._running = {}
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self._process.stdout:
            number, code, text = line.rstrip("\n").split(" ", 2)
            status = next(each for each in grpc.StatusCode if each.value[0] == int(code))
            self._running.pop(int(number)).set_result(Answer(status.name, text))
        for future in list(self._running.values()):
            future.set_exception(RuntimeError(f"the client ended with {self._process.wait()}"))

    def start(self, service, key="key", method="Name", seconds=PATIENCE):
        """Returns the future of an Answer."""
        with self._lock:
            number, future = next(self._ids), concurrent.futures.Future()
            self._running[number] = future
            self._process.stdin.write(f"{number} xds:///{service} test.Backend/{method} {key} {seconds}\n")
        return future

    def answers(self, service, keys):
        """Makes one call for each key, a few at a time."""
        answers = []
        for first in range(0, len(keys), PARALLEL_CALLS):
            calls = [self.start(service, key) for key in keys[first : first + PARALLEL_CALLS]]
            answers += [call.result(2 * PATIENCE) for call in calls]
        return answers

    def count(self, service, calls):
        """Counts the calls of each backend. Each call has another key, and must succeed."""
        answers = self.answers(service, [f"key-{number}" for number in range(calls)])
        failed = [answer for answer in answers if answer.code != "OK"]
        assert not failed, f"{len(failed)} calls failed, the first with {failed[0]}"
        return collections.Counter(answer.text for answer in answers)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._reader.join()
        self._process.communicate()
