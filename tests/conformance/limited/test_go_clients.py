"""etcd's and Consul's Go clients keep their lock and their watch beside a flood, and far over their own limit."""

import pathlib
import subprocess
import threading

import pytest
from harness import build_go, find_server
from harness.auth import fixed_token, password_of, secured
from harness.flood import FLOODED_KEYS, hard_times

SESSION_SECONDS = 10


@pytest.mark.parametrize("client", ["etcd", "consul"])
def test_a_lock_and_a_watch_survive(request, build_directory, client):
    program = build_directory / "go_holder"
    build_go(pathlib.Path(__file__).parent / "go", program)
    with secured(find_server(request.config.getoption("--server")), flags=["--election-timeout=5000"]) as cluster:
        cluster.user("app", FLOODED_KEYS)
        login = password_of("app") if client == "etcd" else fixed_token(cluster.root, "app")
        command = ["timeout", "300", program, client, cluster.endpoints[0], login]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
            try:
                assert holder.stdout.readline() == "ready\n"
                for _ in hard_times(cluster.root, cluster.endpoints, "app", rate=20, outstanding=900):
                    for _ in range(SESSION_SECONDS * 3):
                        cluster.root.KV.Put(key=b"app/watched", value=b"earlier")
                        threading.Event().wait(0.5)  # allowed-sleep: the flood must outlast the session's TTL
                cluster.root.KV.Put(key=b"app/watched", value=b"last")
                assert holder.communicate("last\n")[0] == "ok\n"
            finally:
                holder.terminate()
