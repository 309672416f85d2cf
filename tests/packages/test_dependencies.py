"""Runs deploy/install-dependencies.sh on imitated systems. apt and dpkg are scripts that only record their calls."""

import contextlib
import os
import shutil
import signal
import subprocess

import pytest
from commands import SOURCE

DEBIAN = 'ID=debian\nVERSION_ID="13"\nVERSION_CODENAME=trixie\nPRETTY_NAME="Debian 13"\n'
UBUNTU_22 = 'ID=ubuntu\nID_LIKE=debian\nUBUNTU_CODENAME=jammy\nPRETTY_NAME="Ubuntu 22.04"\n'
UBUNTU_24 = 'ID=ubuntu\nID_LIKE=debian\nUBUNTU_CODENAME=noble\nPRETTY_NAME="Ubuntu 24.04"\n'
FEDORA = 'ID=fedora\nPRETTY_NAME="Fedora Linux 42"\n'
ISOLATED = ["unshare", "--map-root-user", "--mount"]
TOOLS = "bash cat chmod dirname env id install ln ls mkdir mktemp mv readlink rm sed sleep tail tr uname"
APT = """
case " $* " in
  *" update "*) ;;
  *" --simulate "*"$NOT_OFFERED"*) echo "E: $NOT_OFFERED is not installable"; exit 100 ;;
  *" --simulate "*) ;;
  *) trap "" HUP INT TERM # Like dpkg, it finishes its work after a signal.
     echo "apt-get $*"
     [ -z "$SLOW" ] || { read -r folder; ls "$folder"; } ;;
esac
"""


class System:
    """A system on which only the packages of `missing` are not installed."""

    def __init__(self, folder, release, missing="cmake|clang-19"):
        self.folder = folder
        for name in ("bin", "sbin", "tmp"):
            (folder / name).mkdir()
        (folder / "os-release").write_text(release)
        for tool in TOOLS.split():
            (folder / "bin" / tool).symlink_to(shutil.which(tool))
        self.add("apt-get", APT)
        self.add("dpkg", "")
        self.add("dpkg-query", f'case "$3" in {missing}) exit 1 ;; esac; echo installed 99')

    def add(self, program, script):
        path = self.folder / "bin" / program
        path.unlink(missing_ok=True)
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)

    def start(self, program="deploy/install-dependencies.sh build", **variables):
        mounts = "mount --bind os-release /etc/os-release; mount --bind sbin /usr/sbin"
        script = f'{mounts}; PATH=$PWD/bin; exec "$0"/{program}'
        return subprocess.Popen(
            ["env", "--default-signal", *ISOLATED, "sh", "-ec", script, SOURCE],
            cwd=self.folder,
            env={"PATH": os.defpath, "TMPDIR": self.folder / "tmp", "NOT_OFFERED": "nothing", **variables},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )

    def run(self, *program, **variables):
        with self.start(*program, **variables) as process:
            output = process.stdout.read()
        return process.returncode, output


@pytest.fixture(autouse=True)
def _needs_namespaces():
    if subprocess.run([*ISOLATED, "true"], capture_output=True, check=False).returncode:
        pytest.skip("this test needs the right to create namespaces")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGKILL])
def test_no_signal_leaves_a_rule_against_services(tmp_path, number):
    with System(tmp_path, DEBIAN).start("deploy/install-dependencies.sh test", SLOW="yes") as installer:
        call = next(line for line in installer.stdout if line.startswith("apt-get "))
        os.killpg(installer.pid, number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            installer.wait(1)  # A script that does not wait for apt would clean up now.
        output, _ = installer.communicate(call.partition("DPkg::Path=")[2].partition(":")[0] + "\n")
    assert number == signal.SIGKILL or {"invoke-rc.d", "deb-systemd-invoke", "deb-systemd-helper"} <= {*output.split()}
    assert installer.returncode != 0
    assert not os.listdir(tmp_path / "sbin")
    assert number == signal.SIGKILL or not os.listdir(tmp_path / "tmp")


@pytest.mark.parametrize(
    ("release", "kernel", "name"),
    [(UBUNTU_22, "Linux", "Ubuntu 22.04"), (FEDORA, "Linux", "Fedora Linux 42"), ("", "Darwin", "macOS")],
)
def test_run_shows_another_system_one_way_that_works(tmp_path, release, kernel, name):
    system = System(tmp_path, release)
    system.add("uname", f"echo {kernel}")
    code, output = system.run("run")
    assert code == 1
    assert output.startswith("cairn cannot be built here")
    assert name in output
    assert "apt-get" not in output
    commands = [line.strip() for line in output.splitlines() if line.startswith("  ")]
    assert commands
    assert set(commands) <= set((SOURCE / "docs/operation/installation.md").read_text().splitlines())


def test_another_system_with_the_libraries_goes_on(tmp_path):
    system = System(tmp_path, FEDORA)
    for program in ("cmake", "ninja", "protoc", "grpc_cpp_plugin"):
        system.add(program, "")
    code, output = system.run()
    assert code == 0
    assert "nothing is installed" in output


def test_an_unknown_system_installs_all_packages_or_none(tmp_path):
    system = System(tmp_path, UBUNTU_24)
    code, output = system.run(NOT_OFFERED="cmake")
    assert code == 1
    assert "cmake is not installable\ncairn cannot be built here" in output
    assert "apt-get" not in output
    code, output = system.run()
    assert code == 0
    assert output.endswith(" satisfy cmake (>= 3.25) clang-19\n")


def test_clang_is_optional(tmp_path):
    system = System(tmp_path, DEBIAN)
    code, output = system.run(NOT_OFFERED="clang-19")
    assert code == 0
    assert output.endswith(" satisfy cmake (>= 3.25)\n")
    system.add("dpkg-query", '[ "$3" != clang-19 ] && echo installed 99')
    assert system.run(NOT_OFFERED="clang-19") == (0, "")
