"""The commands of docs/operation/operations.md, upgrades.md and recovery.md, run as they stand against real members.

A block ```sh runs anywhere, ```sh m2 on the machine m2; a block ```text behind it is what its output must contain, line by line,
with … for anything. What the page cannot do itself (a machine that dies) stands in comments: <!-- test: kill m2 -->. So the commands
run in the state that they are for. Without root m1 has no small disk of its own, and the commands of a full one run with room.

The released build founds the cluster, so that the page's upgrade has a level to raise. Without the released programs,
this build plays both parts.
"""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

import pytest

from harness import wait_until
from harness.api import SOURCE_ROOT
from harness.cluster import free_port
from harness.pages import contains, read_steps
from released.programs import released_programs

PAGES = ("operation/operations.md", "operation/upgrades.md", "operation/recovery.md", "operation/backups.md")
# One cluster goes through all sections that have commands, in this order. The first is the top of operations.md.
SECTIONS = ("", "Adding and removing members", "Rolling restart", "Rolling upgrade", "A dead member", "Replacing a member",
            "Alarms and quota", "A full disk", "One snapshot", "Restore", "A lost quorum")
MACHINES = [f"m{number}" for number in range(1, 8)]
BLOCK_SECONDS = 60
QUOTA = 32 << 20
SMALL_DISK = "size=400m"


# --- The machines ---

# A stand-in for systemd's: starts, stops and restarts the member of the machine it is called on.
SYSTEMCTL = """#!/bin/bash
set -eu
[ "$#" = 2 ] && [ "$2" = cairnd ] || { echo "systemctl $*: not in this test" >&2; exit 64; }
pid_file=$MACHINE_DIR/pid
stop() {
  [ -f "$pid_file" ] || return 0
  local pid; pid=$(cat "$pid_file"); rm "$pid_file"
  kill -TERM "$pid" 2>/dev/null || return 0
  tail --pid="$pid" -f /dev/null
}
start() {
  # The member is to die with the tests, its parent once this script is gone: not with the script.
  (
    while kill -0 $$ 2>/dev/null; do sleep 0.01; done
    exec setsid setpriv --pdeathsig KILL "$BIN/cairnd" --config-file="$CONFIG"
  ) </dev/null >>"$MACHINE_DIR/log" 2>&1 &
  echo $! > "$pid_file"
}
case $1 in
  start) start ;;
  stop) stop ;;
  restart) stop; start ;;
  *) echo "systemctl $*: not in this test" >&2; exit 64 ;;
esac
"""


class Machines:
    """A folder for each, with its configuration file, its data directory and its log."""

    def __init__(self, server, cli):
        memory = pathlib.Path("/dev/shm")
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="cairn-operations-", dir=memory if memory.is_dir() else None))
        self.server = server
        ports = []
        while len(ports) < 2 * len(MACHINES):
            ports.append(free_port(ports))
        self.client = {name: f"127.0.0.1:{ports[2 * i]}" for i, name in enumerate(MACHINES)}
        self.peer = {name: f"http://127.0.0.1:{ports[2 * i + 1]}" for i, name in enumerate(MACHINES)}
        programs = self.directory / "bin"
        programs.mkdir()
        (programs / "systemctl").write_text(SYSTEMCTL)
        (programs / "systemctl").chmod(0o755)
        (programs / "cairn").symlink_to(pathlib.Path(cli).resolve())
        (programs / "cairnd").symlink_to(pathlib.Path(server).resolve())
        (self.directory / "backup").mkdir()
        for name in MACHINES:
            (self.directory / name).mkdir()
            (self.directory / f"bin-{name}").mkdir()
            (self.directory / f"bin-{name}" / "cairnd").symlink_to(programs / "cairnd")
        self.small_disk = self.directory / "m1"
        mounted = subprocess.run(["mount", "-t", "tmpfs", "-o", SMALL_DISK, "cairn-test", str(self.small_disk)], check=False,
                                 capture_output=True)
        self.has_small_disk = mounted.returncode == 0
        for name in MACHINES:
            self.write_configuration(name)
        self.environment = {
            "PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(self.directory), "LANG": "C.UTF-8",
            "NEW": str(programs), "OLD": str(released_programs() or programs), "BACKUP": str(self.directory / "backup"),
            "CAIRN_ENDPOINTS": ",".join(self.client.values()),
            **{f"{name.upper()}_PEER": url for name, url in self.peer.items()},
            **{f"{name.upper()}_DATA": str(self.directory / name / "data") for name in MACHINES},
            **{f"{name.upper()}_CLIENT": endpoint for name, endpoint in self.client.items()},
        }

    def write_configuration(self, name):
        lines = {
            "name": name, "data-dir": self.directory / name / "data",
            "listen-client-urls": f"http://{self.client[name]}", "advertise-client-urls": f"http://{self.client[name]}",
            "listen-peer-urls": self.peer[name], "initial-advertise-peer-urls": self.peer[name],
            "initial-cluster": f"{name}={self.peer[name]}", "initial-cluster-token": self.directory.name,
            "quota-backend-bytes": QUOTA,
        }
        (self.directory / name / "cairnd.yaml").write_text("".join(f"{key}: {value}\n" for key, value in lines.items()))

    def configure(self, machine, lines):
        """Each line replaces the one of the same name. The page's http://10.0.0.N:2380 is the peer URL of mN."""
        lines = re.sub(r"http://10\.0\.0\.(\d):2380", lambda url: self.peer[f"m{url[1]}"], lines)
        file = self.directory / machine / "cairnd.yaml"
        settings = dict(line.split(": ", 1) for line in file.read_text().splitlines() + lines.splitlines())
        file.write_text("".join(f"{key}: {value}\n" for key, value in settings.items()))
        code, output = self.run("cairnd --config-file $CONFIG --check", machine)
        assert code == 0, output

    def add(self, machine):
        """Repeats the page's steps for a further member."""
        code, output = self.run("cairn member add $NAME --peer-urls $PEER", machine)
        assert code == 0, output
        options = re.findall(r"--(initial-cluster(?:-state)?)=(\S+)", output)
        self.configure(machine, "\n".join(f"{name}: {value}" for name, value in options))
        code, output = self.run("systemctl start cairnd; cairn member wait $NAME; cairn --timeout 30s health --cluster", machine)
        assert code == 0, output

    def run(self, script, machine=None):
        """The script as somebody types it on that machine: it stops at the first command that fails."""
        environment = dict(self.environment)
        if machine is not None:
            folder = self.directory / machine
            environment.update(MACHINE_DIR=str(folder), CONFIG=str(folder / "cairnd.yaml"), DATA=str(folder / "data"),
                               BIN=str(self.directory / f"bin-{machine}"), NAME=machine, PEER=self.peer[machine])
        # The output through a file: a member that a block starts would keep a pipe open.
        with open(self.directory / "output", "w+", encoding="utf-8") as output:
            ended = subprocess.run(["timeout", str(BLOCK_SECONDS), "bash", "-euo", "pipefail", "-c", script],
                                   env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, check=False,
                                   cwd=self.directory)
            output.seek(0)
            return ended.returncode, output.read()

    def pid(self, machine):
        with contextlib.suppress(FileNotFoundError, ValueError):
            return int((self.directory / machine / "pid").read_text())
        return None

    def kill(self, machine):
        pid = self.pid(machine)
        if pid is None:
            return
        (self.directory / machine / "pid").unlink()
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        wait_until(lambda: not pathlib.Path(f"/proc/{pid}").exists() or is_zombie(pid), 10, f"{machine} to be gone")

    def lose(self, machine):
        """The machine with its disk."""
        self.kill(machine)
        shutil.rmtree(self.directory / machine / "data", ignore_errors=True)

    def install(self, machine, build):
        """Starts or restarts the member with the build in $OLD or $NEW."""
        script = (f"install ${build}/cairnd $BIN/cairnd; systemctl restart cairnd\n"
                  f"cairn --timeout 30s --endpoints ${machine.upper()}_CLIENT health")
        code, output = self.run(script, machine)
        assert code == 0, output

    def fill(self, what):
        """The store up to its quota, or the disk of m1 with something else; until the cluster says so."""
        if what == "store":
            self.fill_store()
        elif self.has_small_disk:
            assert self.small_disk == self.directory / what
            space = os.statvfs(self.small_disk)
            with open(self.small_disk / "something-else", "wb") as other:
                os.posix_fallocate(other.fileno(), 0, int(0.95 * space.f_bavail * space.f_frsize))
        else:
            return
        wait_until(lambda: "NOSPACE" in self.run("cairn alarm list")[1], 30, f"the alarm of {what}")

    def fill_store(self):
        """Until the alarm stays: a put made again after an election counts twice until it is on the disk."""
        puts = 2 * QUOTA // 1_000_000
        for first in range(0, 10 * puts, puts):
            code, output = self.run(f"for i in {{{first + 1}..{first + puts}}}; do head -c 1000000 /dev/zero | cairn put scratch/$i; done")
            assert code != 0, output
            with contextlib.suppress(TimeoutError):
                wait_until(lambda: "no alarm is raised" in self.run("cairn alarm list")[1], 5, "room again", every=0.2)
                continue
            assert "mvcc: database space exceeded" in output, output
            return
        raise AssertionError("the alarm does not stay")

    def free(self, machine):
        (self.directory / machine / "something-else").unlink(missing_ok=True)

    def wait_for(self, what):
        assert what == "no-alarm"
        wait_until(lambda: "no alarm is raised" in self.run("cairn alarm list")[1], 60, "the alarm to clear by itself")

    def logs(self):
        return "\n".join(f"--- {name} ---\n{(self.directory / name / 'log').read_text(errors='replace')[-3000:]}"
                         for name in MACHINES if (self.directory / name / "log").exists())

    def close(self):
        for name in MACHINES:
            self.kill(name)
        if self.has_small_disk:
            subprocess.run(["umount", "-l", str(self.small_disk)], check=False, capture_output=True)
        shutil.rmtree(self.directory, ignore_errors=True)


def is_zombie(pid):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] == "Z"
    return True


@pytest.fixture
def machines(server, cli):
    running = Machines(server, cli)
    try:
        yield running
    finally:
        running.close()


def all_steps():
    """Pairs of a page and a step. A section that SECTIONS lacks is an error."""
    steps = [(page, step) for page in PAGES for step in read_steps((SOURCE_ROOT / "docs" / page).read_text(), MACHINES)]
    # storage/test_continuous_backup.py and test_backup_copies.py run these sections.
    elsewhere = ("Restore from a continuous backup", "A continuous backup", "Copies at another site")
    steps = [(page, step) for page, step in steps if step.section not in elsewhere]
    return sorted(steps, key=lambda pair: SECTIONS.index(pair[1].section))


def follow(machines, page, step):
    if step.kind == "settings":
        machines.configure(step.machine, step.text)
        return
    if step.kind == "directive":
        action, _, names = step.text.partition(" ")
        for name in names.split():
            {"add": machines.add, "kill": machines.kill, "lose": machines.lose, "fill": machines.fill, "free": machines.free,
             "await": machines.wait_for, "downgrade": lambda machine: machines.install(machine, "OLD")}[action](name)
        return
    code, output = machines.run(step.text, step.machine)
    where = f"docs/{page}:{step.line} ({step.section}, on {step.machine or 'any machine'})\n$ {step.text}\n{output}"
    # What doctor calls critical is what some sections are about.
    assert code == 0 or (step.text.strip() == "cairn doctor" and code == 1), f"{where}ended with {code}\n{machines.logs()}"
    if step.section == "A full disk" and not machines.has_small_disk:
        return
    assert contains(output, step.expected), f"{where}does not contain\n" + "\n".join(step.expected) + f"\n{machines.logs()}"
    print(where)


def test_every_command_of_the_page_does_what_it_says(machines):
    steps = all_steps()
    assert len(steps) > 20 and {step.section for _, step in steps} == set(SECTIONS)
    machines.install("m1", "OLD")
    machines.install("m1", "NEW")
    code, output = machines.run("cairn --timeout 30s --endpoints $M1_CLIENT put greeting hello", "m1")
    assert code == 0, output
    for page, step in steps:
        follow(machines, page, step)
    # The page's upgrade saves this backup only if the level really rises.
    assert (machines.directory / "backup" / "before-upgrade.db").exists() == (released_programs() is not None)


@pytest.mark.parametrize("command", ["cairn snapshot restore", "cairn recover --from", "cairn member add"])
def test_nothing_is_started_where_a_command_has_failed(tmp_path, command):
    """Who pastes a block into a shell goes on behind the command that fails."""
    block = next(step.text for _, step in all_steps() if step.kind == "run" and command in step.text)
    (tmp_path / "data").mkdir()
    (tmp_path / "config").write_text("initial-cluster-state: existing\n")
    script = f'cairn() {{ return 1; }}; systemctl() {{ echo "systemctl $*"; }}\n{block}'
    environment = {"PATH": os.environ["PATH"], "DATA": str(tmp_path / "data"), "CONFIG": str(tmp_path / "config"),
                   "BACKUP": str(tmp_path), "M1_PEER": "http://127.0.0.1:2380"}
    ended = subprocess.run(["bash", "-c", script], env=environment, cwd=tmp_path, capture_output=True, text=True, check=False,
                           timeout=60)
    assert "systemctl" not in ended.stdout, ended
    assert (tmp_path / "data").is_dir() and "existing" in (tmp_path / "config").read_text()


@pytest.mark.parametrize("output, expected, found", [
    ("a b\nc  d", ["a …", "c d"], True), ("c d\na b", ["a b", "c d"], False), ("x\ny\nz", ["x", "…", "z"], True),
    ("member 7 gone", ["member … gone"], True), ("a", ["b"], False), ("", [], True),
])
def test_expected_output_is_compared(output, expected, found):
    assert contains(output, expected) is found
