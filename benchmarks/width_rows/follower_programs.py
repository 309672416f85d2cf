"""Builds the programs of benchmarks/followers, each with its library as a user installs it."""

import pathlib
import shutil
import subprocess
import sys

from harness import build_go, find_build_directory, node
from harness.api import SOURCE_ROOT
from harness.cache import cached_folder, key_of
from harness.java import build_java

SOURCES = SOURCE_ROOT / "benchmarks/followers"


def _build_go(folder: pathlib.Path) -> None:
    shutil.copytree(SOURCE_ROOT / "client/go", folder, dirs_exist_ok=True)
    shutil.copytree(SOURCES / "go", folder / "program")
    build_go(folder, folder / "follower", "./program")


def _build_node(folder: pathlib.Path) -> None:
    library = node.install_library(folder)
    shutil.copy(SOURCES / "follower.mts", folder)
    node.compile_strictly(library, folder, "follower.mts")


def service_followers() -> dict[str, list[str]]:
    go = cached_folder("go-follower", key_of([SOURCES / "go", SOURCE_ROOT / "client/go"], ["go", "version"]), _build_go)
    node_sources = [SOURCES / "follower.mts", *(SOURCE_ROOT / name for name in node.SOURCES)]
    script = cached_folder("node-follower", key_of(node_sources, ["node", "--version"]), _build_node)
    return {
        "C++": [str(find_build_directory() / "cairn-follower")],
        "Go": [str(go / "follower")],
        "Node": ["node", str(script / "out/follower.mjs")],
        "Python": [
            "env",
            f"PYTHONPATH={SOURCE_ROOT}/client/python/src",
            sys.executable,
            "-B",
            f"{SOURCES}/follower.py",
        ],
    }


def java_follower() -> list[str]:
    """The Java library follows only configurations."""
    java: list[str] = build_java(SOURCE_ROOT / "client/java", find_build_directory() / "follower")
    classes = java[-1].split(":")[0]
    subprocess.run(["javac", "-cp", java[-1], "-d", classes, SOURCES / "FollowerBench.java"], check=True)
    return [*java, "FollowerBench"]
