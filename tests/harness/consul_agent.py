"""`cairn agent` with its port for Consul's clients, and hosts that can die."""

import contextlib
import http.server
import json
import signal
import subprocess
import threading

from .agent import Agent
from .cluster import free_port
from .consul import WAIT_SECONDS, ConsulApi
from .logins import Cairn, set_up
from .namespaces import SUBNET, NamespacedMember
from .waiting import wait_until


class ConsulAgent(Agent):
    """`api` calls its port. `settings` go into the file's section, with hyphens for underscores."""

    def __init__(self, cli, endpoints, *options, port=None, other_settings="", **settings):
        super().__init__(str(cli), endpoints)
        self.other_settings, self.list_file = other_settings, self.path / "snapshots" / "consul.services"
        self.options, self.endpoint = [str(option) for option in options], f"127.0.0.1:{port or free_port()}"
        self.api = ConsulApi(self.endpoint)
        self.set(**settings)

    def set(self, **settings):
        section = {"listen": self.endpoint, "config-dir": "none"}
        section |= {name.replace("_", "-"): str(value) for name, value in settings.items()}
        self.write(f"{self.other_settings}consul: {json.dumps(section)}\n")

    def report(self):
        return self.get("/health")["consul"]

    def member_in_use(self, cluster):
        """Waits until its heartbeat has worked."""
        report = wait_until(lambda: (now := self.report())["heartbeat_confirmed"] and now, WAIT_SECONDS, "a heartbeat")
        return next(member for member in cluster.members if report["member"].endswith(member.endpoint))

    def restart(self, keeps_list=True):
        self.stop(signal.SIGKILL)
        if not keeps_list:
            self.list_file.unlink()
        self.start()

    def await_heartbeats(self, count=1):
        for _ in range(count):
            age = wait_until(lambda: (now := self.report()["heartbeat_age_ms"]) > 500 and now, WAIT_SECONDS, "a pause")
            wait_until(lambda age=age: self.report()["heartbeat_age_ms"] < age, WAIT_SECONDS, "a heartbeat", every=0.05)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        print(self.log())
        self.close()


def eventually(find, expected):
    wait_until(lambda: find() == expected, WAIT_SECONDS, str(expected), every=0.1)


@contextlib.contextmanager
def health_page():
    """Listens only on 127.0.0.1. Its `status` and `location` can be changed, and `check` is Consul's check of it."""

    class Page(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.server.headers = self.headers
            self.send_response(self.server.status)
            self.send_header("Location", self.server.location)
            self.end_headers()

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page) as page:
        page.status, page.location = 200, "/"
        page.check = {"HTTP": f"http://localhost:{page.server_port}/", "Interval": "1s"}
        threading.Thread(target=page.serve_forever, args=(0.05,), daemon=True).start()
        yield page
        page.shutdown()


def secure_for_agents(cli, cluster, folder):
    """Turns logins on in a TlsCluster. Returns root's command line, an agent's options and the file of a default token.

    The agent's certificate is root's, so that a test notices if the agent lends it.
    """
    tls = ["--cacert", cluster.ca.cert, "--cert", cluster.root.cert, "--key", cluster.root.key]
    root = Cairn(cli, "--endpoints", ",".join(cluster.endpoints), *tls, "--timeout=60s")
    set_up(root, "--closed", "--yes")
    root.add_user("programs", "")
    root("role", "grant", "programs", "service", "write", "--all")
    (token := folder / "default.token").write_text(root("user", "token", "add", "programs").split()[0] + "\n")
    return root, tls, token


class Host(NamespacedMember):
    """A program on a machine of its own, beside a NamespacedCluster. `ask` calls its loopback."""

    def __init__(self, cluster, number, command):
        address = f"{SUBNET}.{number}"
        namespace = cluster._make_namespace(len(cluster._holders), address)
        super().__init__(f"host{number}", command, address, 8500, cluster.directory / f"host{number}.log", namespace)

    def ask(self, method, path, body=None):
        command = ["curl", "-sS", "--noproxy", "*", "--fail-with-body", "-X", method, f"127.0.0.1:8500/v1/{path}"]
        text = self._inside(*command, *(["-d", json.dumps(body)] if body else [])).stdout
        return json.loads(text) if text else None

    def start_and_wait(self):
        self.start()
        wait_until(lambda: self.ask("GET", "status/leader"), WAIT_SECONDS, f"{self.name} to answer")

    def unplug(self, is_unplugged=True):
        everybody = [f"{SUBNET}.0/24"] if is_unplugged else []
        self.drop(everybody, everybody)

    def take_lock(self, key):
        session = self.ask("PUT", "session/create")["ID"]
        assert self.ask("PUT", f"kv/{key}?acquire={session}")
        return session

    def begin_read(self, path):
        command = ["curl", "-sS", "--noproxy", "*", "-w", "%{http_code}", f"127.0.0.1:8500/v1/{path}"]
        return subprocess.Popen(["nsenter", f"--net={self.namespace}", *command], stdout=subprocess.PIPE, text=True)


def host_with_agent(cli, cluster, number):
    """Its agent has the default settings, but reads no files of this machine. `state` is the folder of its list."""
    (file := cluster.directory / "agent.yaml").write_text("consul: {config-dir: none}\n")
    state = cluster.directory / f"state{number}"
    command = [str(cli), "agent", "--config", str(file), "--endpoints", ",".join(cluster.endpoints)]
    host = Host(cluster, number, ["env", f"STATE_DIRECTORY={state}", *command])
    host.state = state
    return host


def consul_agent_command(program, folder, address, **settings):
    """A real Consul on the default ports of `address`."""
    settings |= {"bind_addr": address, "node_name": address, "data_dir": str(folder / address)}
    (file := folder / f"{address}.json").write_text(json.dumps(settings | {"disable_update_check": True}))
    return [str(program), "agent", f"-config-file={file}"]
