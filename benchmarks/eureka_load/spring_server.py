"""Builds and starts Spring's Eureka server."""

import contextlib
import pathlib
import subprocess
import sys
from collections.abc import Iterator

from harness import find_build_directory
from harness.cluster import free_port
from harness.java import QUICK_START, build_java


@contextlib.contextmanager
def spring_server(more_properties: dict[str, str]) -> Iterator[tuple[int, subprocess.Popen[bytes]]]:
    """Yields the port and the process, which does not answer yet."""
    java = build_java(pathlib.Path(__file__).resolve().parents[1] / "eureka_server", find_build_directory())
    port = free_port()
    url = f"http://127.0.0.1:{port}/eureka/"
    properties = {
        "server.address": "127.0.0.1",
        "server.port": port,
        "server.tomcat.max-connections": 100_000,  # With -1, the default of 8,192 stays.
        "spring.cloud.inetutils.ignored-interfaces": ".*",
        "spring.cloud.inetutils.default-ip-address": "127.0.0.1",
        "eureka.instance.hostname": "127.0.0.1",
        # The server is its own only peer, so it replicates nothing.
        "eureka.client.service-url.defaultZone": url,
        "eureka.server.my-url": url,
        "eureka.client.register-with-eureka": "false",
        "eureka.client.fetch-registry": "false",
        **more_properties,
    }
    command = ["setpriv", "--pdeathsig", "KILL", *(word for word in java if word not in QUICK_START), "peer.Server"]
    command += [f"--{name}={value}" for name, value in properties.items()]
    log_path = find_build_directory() / "eureka_server" / "server.log"
    print(f"Spring's Eureka server logs to {log_path}", file=sys.stderr, flush=True)
    with log_path.open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            yield port, process
        finally:
            process.kill()
