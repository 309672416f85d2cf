"""Another CMake project fetches cairn from a git URL, and builds only the client library."""

import json
import os
import re
import sys

import pytest
from commands import BUILD, CONSUMER, SOURCE, commit, copy_sources, run

sys.path.insert(0, str(SOURCE / "tests"))

from harness import Cluster  # noqa: E402
from harness.time_limit import untimed  # noqa: E402

LIBRARIES = {
    "balance",
    "client",
    "common",
    "durable_file",
    "messages",
    "proto",
    "proto_grpc",
    "x509",
}
SERVER_DEPENDENCIES = (
    "rocksdb|boost|cli11|yaml|spdlog|nlohmann|valijson|ctemplate|nghttp2|ldns|toml|prometheus|tcmalloc|cjose"
)


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    """Returns the URL of a repository with the files of the working tree, so that uncommitted changes are tested."""
    folder = tmp_path_factory.mktemp("repository")
    names = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=SOURCE).split("\0")
    copy_sources([name for name in names if (SOURCE / name).is_file()], folder)
    commit(folder)
    return folder.as_uri()


def configure(url, folder, *options):
    run("cmake", "-G", "Ninja", "-S", CONSUMER, "-B", folder, f"-DCAIRN_URL={url}", *options)


def test_the_project_keeps_its_own_settings(url, tmp_path):
    configure(url, tmp_path)
    assert not (tmp_path / "compile_commands.json").exists()
    cache = (tmp_path / "CMakeCache.txt").read_text()
    assert "\nCMAKE_BUILD_TYPE:STRING=\n" in cache
    names = re.findall(r"^([\w-]+):\w+=", cache, re.M)
    assert not [name for name in names if re.search(f"{SERVER_DEPENDENCIES}|gtest|^benchmark|^cpack", name, re.I)]
    assert not list(tmp_path.rglob("CTestTestfile.cmake"))

    configure(url, tmp_path, "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
    commands = json.loads((tmp_path / "compile_commands.json").read_text())
    (own,) = [entry["command"] for entry in commands if entry["file"] == str(CONSUMER / "main.cc")]
    assert not re.findall(r" (-W|-O|--param|-DBOOST|-include)", own)

    run("cmake", "--install", tmp_path, "--prefix", tmp_path / "installed")
    assert not (tmp_path / "installed").exists()


def test_only_the_library_is_built_and_it_works(url, tmp_path):
    configure(url, tmp_path)
    with untimed():
        run("cmake", "--build", tmp_path, "--parallel", str(os.cpu_count()))
    built = {re.search(r"CMakeFiles/(\w+)\.dir/", str(path))[1] for path in tmp_path.rglob("*.o")}
    assert built == {"consumer", *(f"cairn_{name}" for name in LIBRARIES)}
    with Cluster(BUILD / "cairnd", members=1) as cluster:
        assert run(tmp_path / "consumer", cluster.endpoints[0]) == "web-1 10.0.0.7\n"


def test_the_programs_are_available_on_request(url, tmp_path):
    configure(url, tmp_path, "-DCAIRN_PROGRAMS=ON")
    run("ninja", "-C", tmp_path, "-n", "cairn", "cairnd")
