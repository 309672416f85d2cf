"""Builds a tiny project with a precompiled header through cmake/cached_compiler.sh, in several clones."""

import os
import pathlib
import shutil
import subprocess

import pytest

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "cmake"
PROJECT = """
cmake_minimum_required(VERSION 3.25)
project(tiny CXX)
set(CMAKE_CXX_COMPILER_LAUNCHER ${PROJECT_SOURCE_DIR}/cmake/cached_compiler.sh ${PROJECT_SOURCE_DIR})
add_executable(tiny main.cc)
target_include_directories(tiny PRIVATE ${PROJECT_SOURCE_DIR})
target_precompile_headers(tiny PRIVATE <answer.h>)
"""


def build(root, compiler, answer):
    """Returns the program's exit code, and whether its object came from the cache."""
    (root / "cmake").mkdir(parents=True)
    for name in ("cached_compiler.sh", "timed.sh"):
        shutil.copy(SCRIPTS / name, root / "cmake")
    files = {"CMakeLists.txt": PROJECT, "answer.h": f"#pragma once\nconst int kAnswer = {answer};\n"}
    for name, text in (files | {"main.cc": "int main() { return kAnswer; }\n"}).items():
        (root / name).write_text(text)
    log = root / "statistics"
    variables = {"PATH": os.environ["PATH"], "CXX": compiler, "CAIRN_CACHE": root.parent, "CCACHE_STATSLOG": log}
    for command in (["cmake", "-G", "Ninja", "-B", "build"], ["ninja", "-C", "build"]):
        subprocess.run(command, cwd=root, env=variables, check=True)
    was_cached = "cache_hit" in log.read_text().rpartition("main.cc")[2]
    return subprocess.run(root / "build/tiny", check=False).returncode, was_cached


def test_clones_share_the_users_of_clangs_precompiled_header_until_it_differs(tmp_path):
    compiler = shutil.which("clang++-19") or pytest.skip("this test needs clang 19")
    assert build(tmp_path / "first", compiler, 1) == (1, False)
    shutil.rmtree(tmp_path / "first")
    assert build(tmp_path / "second", compiler, 1) == (1, True)
    assert build(tmp_path / "third", compiler, 2) == (2, False)
