"""Runs the commands and settings of the three pages on security against real members.

The page's addresses 10.0.0.x become loopback addresses. Comments in the page stand for the operator's other work:

    <!-- test: start with NAME... -->     writes these settings and starts all members
    <!-- test: restart with NAME... -->   adds these settings and restarts the members in turn
    <!-- test: copy -->                   copies the members' files from certs/ and waits until they are in use
"""

import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import tempfile

import pytest
from harness.api import SOURCE_ROOT
from harness.cluster import Member
from harness.pages import contains, read_steps
from harness.waiting import wait_until

PATIENCE = 120
NETWORK = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}."
PAGES = ("security.md", "certificates.md", "securing-a-running-cluster.md")
PAGE = "".join((SOURCE_ROOT / "docs/operation" / name).read_text() for name in PAGES).replace("10.0.0.", NETWORK)
STEPS = read_steps(PAGE)
MAKE_CERTIFICATES = next(step for step in STEPS if step.section == "Make the certificates")
SECTIONS_OF_A_RUNNING_CLUSTER = ("Make the certificates", "Moving to TLS", "Logins for a cluster in use")

# The page's YAML blocks, in order. "plain" is the cluster before its move to TLS, and "address" a new one with TLS.
BLOCKS = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
SETTINGS = dict(zip(("plain", "tls", "both", "advertised", "secure"), BLOCKS, strict=True))
SETTINGS["address"] = SETTINGS["plain"].replace("http://", "https://").replace("insecure-listen: true\n", "")


class Machine:
    """One member with its settings file and its copy of the certificates."""

    def __init__(self, number, server, folder):
        self.name, self.host = f"m{number}", f"{NETWORK}{number}"
        self.folder = folder / self.name
        self.folder.mkdir()
        self.settings = {"data-dir": self.folder / "data", "bcrypt-cost": 4}
        command = [server, f"--config-file={self.folder / 'cairnd.yaml'}"]
        self.member = Member(self.name, command, 2379, self.folder / "log")

    def configure(self, block):
        for line in block.splitlines():
            key, value = line.split(": ")
            if key != "initial-cluster":
                value = value.replace("m1", self.name).replace(f"{NETWORK}1", self.host)
            self.settings[key] = value.replace("/usr/local/etc/cairn", str(self.folder / "tls"))
        (self.folder / "cairnd.yaml").write_text("".join(f"{key}: {value}\n" for key, value in self.settings.items()))

    def receive(self, certs):
        """Replaces all files in one step, so that each port reloads exactly once."""
        files = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        for pattern in ("*ca.crt", "*ca.crl", f"{self.name}*"):
            for path in certs.glob(pattern):
                shutil.copy(path, files)
        (self.folder / "next").symlink_to(files)
        (self.folder / "next").replace(self.folder / "tls")

    def reload(self, certs):
        def reloads():
            return self.member.log(last_bytes=1 << 24).count("TLS files reloaded")

        before = reloads()
        self.receive(certs)
        self.member.process.send_signal(signal.SIGHUP)
        wait_until(lambda: reloads() == before + 2, PATIENCE, f"{self.name} to reload the files of both ports")


class Operator:
    """A shell that keeps its exported variables from block to block, and three machines."""

    def __init__(self, cli, server, folder):
        self.folder = folder
        self.machines = [Machine(number, server, folder) for number in (1, 2, 3)]
        (folder / "bin").mkdir()
        (folder / "bin" / "cairn").symlink_to(pathlib.Path(cli).resolve())
        self.environment = {
            "PATH": f"{folder / 'bin'}:{os.environ['PATH']}",
            "HOME": str(folder),
            "DATA": str(self.machines[0].settings["data-dir"]),
            "CAIRN_ENDPOINTS": ",".join(f"http://{machine.host}:2379" for machine in self.machines),
        }

    def run(self, script):
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", script + "\nenv -0 > variables"],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        print(f"$ {script}\n{done.stdout}")
        assert done.returncode == 0, f"$ {script}\n{done.stdout}"
        variables = (self.folder / "variables").read_text().split("\0")[:-1]
        self.environment = dict(variable.split("=", 1) for variable in variables)
        return done.stdout

    def direct(self, action, _with=None, *names):
        assert action in ("start", "restart", "copy"), action
        for machine in self.machines:
            if action == "copy":
                machine.reload(self.folder / "certs")
                continue
            if action == "restart":
                machine.member.terminate()
            machine.receive(self.folder / "certs")
            for name in names:
                machine.configure(SETTINGS[name])
            machine.member.start()
            if action == "restart":
                self.wait_for_health()
        if names == ("plain",):
            self.wait_for_health()

    def wait_for_health(self):
        wait_until(lambda: self.run("cairn health"), PATIENCE, "all members to serve", every=0.2)

    def follow(self, steps):
        for step in steps:
            if step.kind == "directive":
                self.direct(*step.text.split())
                continue
            output = self.run(step.text)
            assert contains(output, step.expected), f"{step.section}: {step.text}\n{output}lacks {step.expected}"


@pytest.fixture
def operator(cli, server, own_ports, tmp_path):
    running = Operator(cli, server, tmp_path)
    yield running
    for machine in running.machines:
        if machine.member.process is not None:
            machine.member.kill()
            print(machine.name, machine.member.log())


def test_a_new_cluster_is_secured_and_maintained(operator):
    operator.follow([MAKE_CERTIFICATES, *(step for step in STEPS if step.section not in SECTIONS_OF_A_RUNNING_CLUSTER)])
    assert "blue" in operator.run("cairn get shop/color")

    # Only a member with TLS has these metrics.
    login = "--cacert $CAIRN_CACERT --cert $CAIRN_CERT --key $CAIRN_KEY"
    metrics = operator.run(f"curl --silent --show-error {login} https://{NETWORK}1:2379/metrics")
    expected = """
        certificate_expiry_timestamp_seconds handshake_failures_total handshakes_open handshakes_running
        handshakes_total plain_connections_open plain_connections_total reload_failed reloads_total
        revoked_connections_total authority_expiry_timestamp_seconds client_certificate_expiry_timestamp_seconds
    """
    assert set(re.findall(r"^cairn_tls_(\w+)", metrics, re.MULTILINE)) == set(expected.split())


def test_a_plain_cluster_moves_to_tls_and_logins(operator):
    operator.follow(step for step in STEPS if step.section in SECTIONS_OF_A_RUNNING_CLUSTER)
    members = operator.run("cairn member list")
    assert "https://" in members and "http://" not in members
