"""Members as real processes on loopback: started, killed, paused, restarted, and always cleaned up."""

import atexit
import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
import weakref

import grpc

from .api import Api, Client
from .program import find_build_directory
from .waiting import wait_until

START_SECONDS = 60
STOP_SECONDS = 30
_RETRY_SECONDS = 0.02  # between two questions to a member that answers, but is not ready

_open_clusters = weakref.WeakSet()
_claims = []  # sockets whose names say which ports are ours, until this process ends


@atexit.register
def _close_all():
    for cluster in list(_open_clusters):
        cluster.close()


def free_port(used=frozenset()):
    """A port below those the kernel takes for outgoing connections, so that none of them takes it meanwhile.

    No test beside this one is given it either, though nobody listens there yet, or not while a member is down.
    """
    while True:
        port = random.SystemRandom().randrange(12000, 32000)
        if port not in used and claim_port(port):
            return port


def claim_port(port):
    """Keeps other tests from getting this port from free_port. Returns false if it is in use, or already claimed."""
    claim = socket.socket(socket.AF_UNIX)
    with socket.socket() as probe, contextlib.suppress(OSError):
        claim.bind(f"\0cairn-test-port-{port}")  # a name without a file
        probe.bind(("127.0.0.1", port))
        _claims.append(claim)
        return True
    claim.close()
    return False


class Member:
    """One process. A signal goes to its pid alone; a second `start` uses the same data and the same ports."""

    def __init__(self, name, command, client_port, log_path):
        self.name = name
        self.command = command
        self.endpoint = f"127.0.0.1:{client_port}"
        self.log_path = log_path
        self.process = None
        self.earlier_exit_codes = []
        self.environment, self._preloaded = {}, []

    @property
    def pid(self):
        return self.process.pid

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def flag(self, name):
        return next(flag.partition("=")[2] for flag in self.command if flag.startswith(f"--{name}="))

    def set_flags(self, **flags):
        """Changes the next start: cert_file=PATH sets --cert-file, and None removes a flag."""
        for key, value in flags.items():
            name = "--" + key.replace("_", "-")
            self.command = [flag for flag in self.command if flag.partition("=")[0] != name]
            if value is not None:
                self.command.append(f"{name}={value}")

    def preload(self, libraries, **variables):
        """Adds libraries to LD_PRELOAD, and sets their variables, for all later starts."""
        self._preloaded += map(str, libraries)
        self.environment |= {"LD_PRELOAD": ":".join(self._preloaded), **variables}

    def start(self):
        assert not self.running, f"{self.name} already runs"
        if self.process is not None:
            self.earlier_exit_codes.append(self.process.returncode)
        variables = (
            ["env", *(f"{name}={value}" for name, value in self.environment.items())] if self.environment else []
        )
        with open(self.log_path, "ab") as log:
            # setpriv becomes the server: the kernel kills it should the test itself be killed.
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *variables, *self.command],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def kill(self):
        """kill -9; returns when the process is gone."""
        if self.running:
            self.process.kill()
        if self.process is not None:
            self.process.wait(STOP_SECONDS)

    def terminate(self, timeout=STOP_SECONDS):
        """SIGTERM, as soon as the program handles it (in its first moment no program can); returns the exit code."""
        wait_until(self._handles_sigterm, timeout, f"{self.name} handles SIGTERM", every=0.002)
        self.process.terminate()
        return self.process.wait(timeout)

    def _handles_sigterm(self):
        if not self.running:
            return True  # nothing to wait for
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text().splitlines():
            if line.startswith("SigCgt:"):
                return int(line.split()[1], 16) >> (signal.SIGTERM - 1) & 1
        return False

    def pause(self):
        """SIGSTOP; returns when the kernel has stopped it."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.pid, os.WSTOPPED)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)

    def log(self, last_bytes=6000):
        try:
            return self.log_path.read_bytes()[-last_bytes:].decode(errors="replace")
        except FileNotFoundError:
            return ""

    def await_log(self, pattern):
        """A thread of its own writes the log, so a line can come after its effect."""
        wait_until(lambda: re.search(pattern, self.log(1 << 20)), 60, f"the log's line {pattern!r}")


class Cluster:
    """`members` processes of `program` (cairnd or etcd). A context manager; started and ready after construction.

    `observers` more follow the voters in the list `members`. With CAIRN_OBSERVERS=1, all of that list are observers
    of a hidden voter, and the first that runs counts as the leader. Neither works for members with TLS.
    """

    # For several members whose flags name none. None is the server's default. See integration/conftest.py.
    election_timeout_ms = None

    def __init__(self, program, members=3, flags=(), api=None, start=True, observers=0):
        self.program = str(program)
        names_timeout = any(flag.startswith("--election-timeout") for flag in flags)
        if self.election_timeout_ms and members + observers > 1 and not names_timeout:
            flags = [f"--election-timeout={self.election_timeout_ms}", *flags]
        self.api = api or Api()
        memory = pathlib.Path("/dev/shm")
        self.directory = pathlib.Path(
            tempfile.mkdtemp(prefix="cairn-test-", dir=memory if os.access(memory, os.W_OK) else None)
        )
        self.members = self._describe(members + observers, list(flags))
        self._unadded, self._hidden_voter = self.members[members:], None
        if os.environ.get("CAIRN_OBSERVERS") and self._flag(self.members[0], "listen-peer-urls").startswith("http:"):
            (self._hidden_voter,) = Cluster._describe(self, 1, list(flags))
            self._hidden_voter.name, self._hidden_voter.log_path = "voter", self.directory / "voter.log"
            self._hidden_voter.set_flags(name="voter", data_dir=self.directory / "voter")
            self._unadded = list(self.members)
        _open_clusters.add(self)
        if start:
            try:
                self.start()
            except BaseException:
                self.close()
                raise

    @property
    def is_etcd(self):
        return pathlib.Path(self.program).name == "etcd"

    @property
    def endpoints(self):
        return [member.endpoint for member in self.members]

    def _describe(self, count, flags):
        ports = []
        while len(ports) < 2 * count:
            ports.append(free_port(ports))
        peer_urls = [f"http://127.0.0.1:{port}" for port in ports[count:]]
        initial = ",".join(f"m{i}={url}" for i, url in enumerate(peer_urls))
        if self.is_etcd:
            flags = ["--logger=zap", "--log-outputs=stderr", "--log-level=warn", *flags]
        members = []
        for i in range(count):
            client_url = f"http://127.0.0.1:{ports[i]}"
            command = [
                self.program,
                f"--name=m{i}",
                f"--data-dir={self.directory}/m{i}",
                f"--listen-client-urls={client_url}",
                f"--advertise-client-urls={client_url}",
                f"--listen-peer-urls={peer_urls[i]}",
                f"--initial-advertise-peer-urls={peer_urls[i]}",
                f"--initial-cluster={initial}",
                "--initial-cluster-state=new",
                f"--initial-cluster-token={self.directory.name}",
                *flags,
            ]
            members.append(Member(f"m{i}", command, ports[i], self.directory / f"m{i}.log"))
        return members

    def start(self):
        if self._unadded:
            self.add_observers()
        for member in self.members:
            if not member.running:
                member.start()
        self.wait_until_ready()

    def add_observers(self):
        """Starts the voters, and adds the observers without starting them."""
        voters = [member for member in self.members if member not in self._unadded] or [self._hidden_voter]
        founders = ",".join(f"{voter.name}={voter.flag('initial-advertise-peer-urls')}" for voter in voters)
        for voter in voters:
            voter.set_flags(initial_cluster=founders)
            voter.start()
        cli = [find_build_directory() / "cairn", "--endpoints", voters[0].endpoint, "--timeout=60s", "-o", "json"]
        wait_until(lambda: subprocess.check_output([*cli, "member", "wait", voters[0].name]), START_SECONDS, "a voter")
        for member in self._unadded:
            url = member.flag("initial-advertise-peer-urls")
            added = subprocess.check_output([*cli, "member", "add", member.name, "--observer", "--peer-urls", url])
            member.set_flags(initial_cluster=json.loads(added)["initial_cluster"], initial_cluster_state="existing")
        self._unadded = []

    def connect(self, member):
        return Client(self.api, self.members[member].endpoint)

    def wait_until_ready(self, timeout=START_SECONDS, members=None):
        """Returns when each running member (or those given by number) is ready.

        Ready is who answers a linearizable read and knows the client URLs of all members.
        """
        deadline = time.monotonic() + timeout
        for index in range(len(self.members)) if members is None else members:
            if members is None and not self.members[index].running:
                continue
            with self.connect(index) as client:
                self._retry(deadline, index, lambda: self._check_ready(client))

    def leader(self, timeout=START_SECONDS):
        """The number of the member that leads, by what the running members say."""
        deadline = time.monotonic() + timeout
        ask = next(i for i, member in enumerate(self.members) if member.running)
        if self._hidden_voter is not None:
            return ask

        def find(client):
            status = client.Maintenance.Status(self.api.StatusRequest(), timeout=1, wait_for_ready=True)
            if not status.leader:
                raise LookupError("no leader")
            listed = client.Cluster.MemberList(self.api.MemberListRequest(), timeout=1).members
            name = next(member.name for member in listed if member.ID == status.leader)
            # Others may name a leader that just died, until they hold an election.
            return next(i for i, member in enumerate(self.members) if member.name == name and member.running)

        with self.connect(ask) as client:
            return self._retry(deadline, ask, lambda: find(client))

    def lead_from(self, target, timeout=START_SECONDS):
        """Makes that member lead. Asked for again when nothing came of it: somebody else had begun to lead, or it stood still."""
        if self._hidden_voter is not None:
            return
        with self.connect(target) as client:
            status = client.Maintenance.Status(self.api.StatusRequest(), timeout=10, wait_for_ready=True)

        def leads():
            leader = self.leader()
            if leader != target:
                with self.connect(leader) as client:
                    client.Maintenance.MoveLeader(self.api.MoveLeaderRequest(targetID=status.header.member_id), timeout=10)
            return leader == target

        wait_until(leads, timeout, f"{self.members[target].name} to lead")

    def wipe(self, member):
        """Its disk is lost."""
        shutil.rmtree(self._flag(member, "data-dir"))

    def give_new_identity(self, member):
        """Its next start, on an empty disk, joins the running cluster under a new name and peer address, which is returned."""
        host = self._flag(member, "initial-advertise-peer-urls").rpartition(":")[0]
        # As an operator would name a new machine: m1, m1-2, m1-3, …
        base, _, number = member.name.partition("-")
        member.name = f"{base}-{int(number or 1) + 1}"
        urls = {other.name: self._flag(other, "initial-advertise-peer-urls") for other in self.members}
        urls[member.name] = f"{host}:{free_port()}"
        new = {
            "name": member.name,
            "listen-peer-urls": urls[member.name],
            "initial-advertise-peer-urls": urls[member.name],
            "initial-cluster": ",".join(f"{name}={url}" for name, url in urls.items()),
            "initial-cluster-state": "existing",
        }
        for i, flag in enumerate(member.command):
            name = flag.partition("=")[0].removeprefix("--")
            if name in new:
                member.command[i] = f"--{name}={new[name]}"
        return urls[member.name]

    @staticmethod
    def _flag(member, name):
        return next(flag.partition("=")[2] for flag in member.command if flag.startswith(f"--{name}="))

    def logs(self):
        """Returns the end of each log. It leaves out the lines on slow requests, which would hide their cause."""
        logs = {member.name: re.sub(r".* slow request .*\n", "", member.log(1 << 20)) for member in self.members}
        return "\n".join(f"--- log of {name} ---\n{log[-6000:]}" for name, log in logs.items())

    def close(self):
        """Kills what runs and removes the data. Safe to call twice."""
        _open_clusters.discard(self)
        for member in filter(None, [*self.members, self._hidden_voter]):
            with contextlib.suppress(subprocess.TimeoutExpired):
                member.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _check_ready(self, client):
        client.KV.Range(self.api.RangeRequest(key=b"ready?"), timeout=1, wait_for_ready=True)
        # Each member tells the others its client URLs after its start.
        listed = client.Cluster.MemberList(self.api.MemberListRequest(), timeout=1).members
        if not all(member.clientURLs for member in listed):
            raise LookupError("some member's client URLs are not known yet")

    def _retry(self, deadline, index, action):
        while True:
            member = self.members[index]
            try:
                return action()
            except (grpc.RpcError, LookupError, StopIteration) as error:
                if not member.running:
                    raise RuntimeError(f"{member.name} ended while it was waited for\n{self.logs()}") from error
                if time.monotonic() > deadline:
                    raise TimeoutError(f"{member.name} is not ready: {error}\n{self.logs()}") from error
            threading.Event().wait(_RETRY_SECONDS)
