"""npm consul: node/consul_client.js against three members. Its packages are installed into the build directory."""

import pathlib
import shutil
import subprocess

import pytest

from harness import node

SOURCES = pathlib.Path(__file__).parent / "node"


@pytest.fixture(scope="module")
def program(build_directory):
    directory = build_directory / "node-consul"
    directory.mkdir(exist_ok=True)
    lock = (SOURCES / "package-lock.json").read_bytes()
    installed = directory / "installed-lock.json"
    for name in ("package.json", "package-lock.json", "consul_client.js"):
        shutil.copy(SOURCES / name, directory)
    if not installed.exists() or installed.read_bytes() != lock:
        node.install_packages(directory)
        installed.write_bytes(lock)
    return directory / "consul_client.js"


def test_what_a_user_of_npm_consul_does(cluster, doors, program):
    ports = [str(member.consul) for member in doors]
    ran = subprocess.run(["node", program, *ports], capture_output=True, text=True, timeout=120)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    print(ran.stdout)
