"""Follows docs/operation/production.md as printed, with the archive, systemd, Prometheus, restic, S3 and a browser.

Only scp is a stand-in. CAIRN_ARCHIVES names a folder with a finished archive. Without it, the test builds one.
"""

import contextlib
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys

import pytest
from commands import BUILD, SOURCE, run

sys.path.insert(0, str(SOURCE / "tests"))
sys.path.insert(0, str(SOURCE / "tests/console"))
from browser import Console, chromium
from harness import namespaces, wait_until
from harness.pages import contains, read_steps
from harness.time_limit import untimed
from machines import SECONDS, Machine, make_network

NAMES = ("m1", "m2", "m3", "backup", "monitor", "app", "admin")
ADDRESSES = {name: f"10.0.0.{i}" for i, name in enumerate(NAMES, 1)}
OWN_ADDRESS = "10.0.0.254"
PAGE = (SOURCE / "docs/operation/production.md").read_text()
STEPS = read_steps(PAGE.replace("YOUR-BUCKET", "bucket"), ADDRESSES)
SCP = """#!/bin/bash
target=${*: -1} && path=${target#*:} && path=${path:-/root}
exec cp "${@:1:$#-1}" "/machines/${target%%:*}${path/#\\/usr\\/local//local}"
"""


@pytest.fixture(scope="module")
def archive(tmp_path_factory):
    if reason := namespaces.available():
        pytest.skip(reason)
    if platform.machine() != "x86_64" or not shutil.which("micromamba"):
        pytest.skip("this test needs amd64 and micromamba")
    folder = pathlib.Path(os.environ.get("CAIRN_ARCHIVES") or tmp_path_factory.mktemp("dist"))
    if not any(folder.glob("cairn-*-linux-amd64.tar.gz")):
        with untimed():
            run(SOURCE / "deploy/release", "--output", folder)
    (found,) = folder.glob("cairn-*-linux-amd64.tar.gz")
    return found


@pytest.fixture(scope="module")
def weed(archive):
    tools = BUILD / "production-tools"
    if not (tools / "bin/weed").exists():
        with untimed():
            run("micromamba", "create", "-y", "-q", "-p", tools, "-c", "conda-forge", "seaweedfs")
    return tools / "bin/weed"


@pytest.fixture
def storage(weed, tmp_path):
    """Starts s3.example.com in a new network that has no link to any other. Returns its certificate."""
    namespaces.enter_own_network()
    make_network(OWN_ADDRESS)
    folder = tmp_path / "storage"
    folder.mkdir()
    names = ["-subj", "/CN=s3.example.com", "-addext", "subjectAltName=DNS:s3.example.com"]
    run("openssl", "req", "-x509", "-nodes", *names, "-keyout", "s3.key", "-out", "s3.crt", cwd=folder)
    command = ["setpriv", "--pdeathsig", "KILL", weed, "server", f"-dir={folder}", f"-ip={OWN_ADDRESS}", "-s3"]
    command += ["-s3.port=443", "-s3.cert.file=s3.crt", "-s3.key.file=s3.key", "-volume.max=20"]
    command += ["-master.volumeSizeLimitMB=64", "-volume.minFreeSpace=0"]
    keys = {"AWS_ACCESS_KEY_ID": "YOUR-KEY", "AWS_SECRET_ACCESS_KEY": "YOUR-SECRET", "PATH": os.environ["PATH"]}
    with open(folder / "log", "wb") as log:
        server = subprocess.Popen(command, stdout=log, stderr=log, env=keys, cwd=folder)
    try:
        ask = ["curl", "-sk", "--noproxy", "*", f"https://{OWN_ADDRESS}/bucket"]
        wait_until(lambda: "AccessDenied" in run(*ask), SECONDS, "the storage", every=0.5)
        yield (folder / "s3.crt").read_text()
    finally:
        server.kill()
        server.wait()


class Site:
    """The seven machines of the page."""

    def __init__(self, folder):
        self.machines = {name: Machine(folder / name, address) for name, address in ADDRESSES.items()}
        self.admin, self.backup = self.machines["admin"], self.machines["backup"]

    def follow(self, *titles, only=None):
        """Runs the sections with these numbers or first words, on all machines or only on one."""
        for title in titles:
            steps = [step for step in STEPS if re.match(rf"{title}\b", step.section) and only in (None, step.machine)]
            assert steps, title
            for step in steps:
                self._take(step)

    def _take(self, step):
        if step.kind == "run":
            output = self.machines[step.machine].shell(step.text)
            assert contains(output, step.expected), output
        elif step.text == "wait for the backup":
            journal = "journalctl -u cairn-backup"
            wait_until(lambda: "the backup is up to date" in self.backup.shell(journal), SECONDS, "a backup", every=0.5)
        elif step.text == "wait for Prometheus":
            self.await_scrapes()
        elif step.text == "lose m3":
            lose = "systemctl kill -s KILL cairnd; systemctl disable --now cairnd"
            self.machines["m3"].shell(f"{lose}; rm -rf /var/lib/private /var/lib/cairn /usr/local/etc/cairn")
            self.follow(1, only="m3")
        elif step.text == "set up m3":
            self.follow(3, only="m3")
        else:
            self.follow(*step.text.removeprefix("steps ").split())

    def query(self, expression):
        answer = self.admin.shell(f"curl -s 10.0.0.5:9090/api/v1/query --data-urlencode 'query={expression}'")
        return json.loads(answer)["data"]["result"]

    def await_scrapes(self):
        wait_until(lambda: len(self.query("up == 1")) == 3, SECONDS, "the first scrapes", every=1)

    def as_root(self, script, code=0):
        return self.admin.shell(f"source cairn-keys/root.sh; {script}", code)

    def missing_steps(self):
        output = self.as_root("cairn doctor --production --prometheus http://10.0.0.5:9090", code=1)
        return re.findall(r"^CRITICAL +([\w-]+):", output, re.MULTILINE)


@pytest.fixture
def new_site(archive, storage, tmp_path):
    @contextlib.contextmanager
    def boot():
        site = Site(tmp_path / "site")
        site.admin.write("local/bin/scp", SCP)
        (site.admin.root / "local/bin/scp").chmod(0o755)
        others = [f"--bind={each.root}:/machines/{each.address}:norbind" for each in site.machines.values()][:-1]
        with contextlib.ExitStack() as stack:
            for name, machine in site.machines.items():
                machine.write("etc/hosts", f"127.0.0.1 localhost\n{OWN_ADDRESS} s3.example.com\n")
                machine.write("etc/ssl/certs/ca-certificates.crt", storage)
                machine.variables = {"N": name[1], "COPY": "latest"}
                shutil.copy(archive, machine.root / "root")
                stack.enter_context(machine.running(*(others if name == "admin" else [])))
                stack.callback(
                    lambda each=machine: print(each.shell("journalctl -n 25 -u 'cairn*' -u prometheus", None))
                )
            yield site
        shutil.rmtree(tmp_path / "site")

    return boot


def log_in_with_a_browser(site, home):
    keys = site.admin.root / "root/cairn-keys"
    (home / ".pki/nssdb").mkdir(parents=True)
    run("certutil", "-d", f"sql:{home}/.pki/nssdb", "-A", "-t", "C,,", "-n", "cairn", "-i", keys / "certs/ca.crt")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOME", str(home))
        with chromium(host="10.0.0.1") as driver:
            console = Console(driver, "10.0.0.1:2379", None, scheme="https")
            driver.get(re.search(r"<(https://10.*?)>", PAGE)[1])
            console.log_in("root", (keys / "root.password").read_text().strip())
            console.wait(lambda: "m3" in console.text(), "the members")


def keep_what_the_page_names(site, safe):
    table = PAGE.split("| File | Without it |")[1].split("\n\n")[0]
    names = [name for row in table.splitlines()[2:] for name in re.findall("`(.*?)`", row.split("|")[1])]
    safe.mkdir()
    run("cp", "-a", *names, safe, cwd=site.admin.root / "root/cairn-keys")


def test_the_recipe_survives_the_loss_of_all_machines(new_site, tmp_path):
    with new_site() as site:
        site.follow(1, 2)
        keep_what_the_page_names(site, tmp_path / "safe")
        site.follow(3, 4)
        assert site.missing_steps() == ["logins", "metrics", "alerts", "backup", "copy"]
        site.follow(5)
        site.as_root("cairn put color green; printf hunter2 | cairn config set acme/prod/db password --secret --file -")
        log_in_with_a_browser(site, tmp_path / "browser")
        site.follow(6, 7)
        site.await_scrapes()
        assert site.missing_steps() == ["copy"]
        site.follow(8, 9)
        assert len(site.query('cairn_loop_busy_seconds_total{state="running"} > 0')) == 3
        site.backup.shell("systemctl is-active cairn-backup-copy.timer")
        as_backup = "set -a; source /usr/local/etc/cairn/backup.env; cairn put color red"
        assert "permission denied" in site.backup.shell(as_backup, code=1)

        site.follow(10)
        site.admin.shell("cp cairn-keys/certs/m3.crt lost.crt")
        site.follow("Replace a member")
        verify = "openssl verify -crl_check -CAfile cairn-keys/certs/ca.crt -CRLfile cairn-keys/certs/ca.crl lost.crt"
        assert "revoked" in site.admin.shell(verify, code=2)
        on_m3 = "cairn --endpoints https://10.0.0.3:2379"
        assert "hunter2" in site.as_root(f"{on_m3} config get acme/prod/db password --reveal")
        assert "10.0.0.6:8080" in site.as_root(f"{on_m3} service discover web --healthy")

    with new_site() as site:
        shutil.copytree(tmp_path / "safe", site.admin.root / "root/cairn-keys")
        site.follow("After the loss")
        assert "green" in site.as_root("cairn get color")
        assert "hunter2" in site.as_root("cairn config get acme/prod/db password --reveal")
        log_in_with_a_browser(site, tmp_path / "new browser")


def test_the_recipe_fails_without_the_step_for_the_backup(new_site):
    with new_site() as site:
        site.follow(1, 2, 3, 4, 5, 6)
        with pytest.raises(AssertionError, match=r"cairn-backup-copy\.service failed"):
            site.follow(8)
        with pytest.raises(AssertionError, match=r"CRITICAL +backup"):
            site.follow(9)
        assert site.missing_steps() == ["backup", "copy"]

        change = "sed -i '{}' /etc/prometheus/prometheus.yml; systemctl stop prometheus; rm -r /var/lib/prometheus/*"
        for edit, steps in [("/rule_files/d", ["alerts"]), ("s/job_name: cairn/job_name: kv/", ["metrics", "alerts"])]:
            site.machines["monitor"].shell(change.format(edit) + "; systemctl start prometheus")
            site.await_scrapes()
            assert site.missing_steps() == [*steps, "backup", "copy"]
