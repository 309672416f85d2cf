"""A client for Consul's HTTP API, and the real programs from conda-forge."""

import contextlib
import http.client
import json
import shutil
import subprocess
import threading
import typing

from .cache import cached_folder
from .cluster import Member, free_port
from .waiting import wait_until

WAIT_SECONDS = 90
CONSUL_VERSION = "1.7.3"


class Answer(typing.NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    text: str

    @property
    def json(self):
        return json.loads(self.text)

    @property
    def index(self):
        return int(self.headers["X-Consul-Index"])


class ConsulApi:
    """Paths begin behind /v1/. `source` is the caller's own address, and `headers` go with each request."""

    def __init__(self, endpoint, source=None, headers=None):
        self.endpoint, self._source, self._headers = endpoint, source and (source, 0), headers or {}

    def ask(self, method, path, body=None, base="/v1/"):
        data = body if body is None or isinstance(body, bytes | str) else json.dumps(body)
        connection = http.client.HTTPConnection(self.endpoint, timeout=WAIT_SECONDS, source_address=self._source)
        with contextlib.closing(connection):
            # A server may refuse a large body before it has read all of it.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.request(method, base + path, data, self._headers)
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read().decode(errors="replace"))

    def must(self, method, path, body=None):
        """Returns the JSON of a successful answer, or None if it has no body."""
        answer = self.ask(method, path, body)
        assert answer.status == 200, f"{method} {path} at {self.endpoint}: {answer.status} {answer.text}"
        return answer.json if answer.text else None

    def get(self, path):
        return self.must("GET", path)

    def put(self, path, body=None):
        return self.must("PUT", path, body)

    def register(self, name, **fields):
        self.put("agent/service/register", {"Name": name, **fields})

    def session(self, **fields):
        return self.put("session/create", fields)["ID"]

    def acquire(self, key, session):
        return self.put(f"kv/{key}?acquire={session}")

    def service_ids(self, path):
        """Returns the sorted IDs in an answer of health/service."""
        return sorted(entry["Service"]["ID"] for entry in self.get(f"health/service/{path}"))


def in_background(call):
    """Starts the call, and returns a list that gets its result."""
    result = []
    threading.Thread(target=lambda: result.append(call()), daemon=True).start()
    return result


def conda_program(name, version):
    """Returns the path of that version from conda-forge, or None if there is no micromamba to install it."""
    if shutil.which("micromamba") is None:
        return None

    def install(folder):
        command = ["micromamba", "create", "-y", "-q", "-p", folder / "env", "-c", "conda-forge", f"{name}={version}"]
        subprocess.run(command, check=True)

    return cached_folder(name, version.replace(".", "-"), install) / "env" / "bin" / name


@contextlib.contextmanager
def real_consul(program, folder, headers=None, **more_settings):
    """One server with default limits and times. Its node has the name that cairn gives to a caller on loopback."""
    port = free_port()
    closed = dict.fromkeys(("dns", "serf_wan", "grpc"), -1)
    settings = {
        "server": True,
        "bootstrap": True,
        "node_name": "127.0.0.1",
        "bind_addr": "127.0.0.1",
        "data_dir": str(folder / "consul"),
        "disable_update_check": True,
        "disable_coordinates": True,
        "ports": {"http": port, "server": free_port(), "serf_lan": free_port(), **closed},
        **more_settings,
    }
    file = folder / "consul.json"
    file.write_text(json.dumps(settings))
    server = Member("consul", [str(program), "agent", f"-config-file={file}"], port, folder / "consul.log")
    server.start()
    try:
        api = ConsulApi(server.endpoint, headers=headers)
        # The agent has synchronised once when its node has metadata.
        wait_until(lambda: api.get("catalog/nodes")[0]["Meta"], WAIT_SECONDS, "Consul", every=0.2)
        api.server, api.settings = server, settings
        yield api
    finally:
        server.kill()
