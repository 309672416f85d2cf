"""The version of a build. A tiny project uses cairn's own CMake files, so that each build takes a moment."""

import itertools
import re
import shutil

import pytest
from commands import commit, copy_sources, run

FILES = [
    ".gitattributes",
    "cmake/CairnVersion.cmake",
    "cmake/archived_commit.txt",
    "cmake/write_version.cmake",
    "common/version.cc.in",
    "common/version.h",
]
PROJECT = """
cmake_minimum_required(VERSION 3.25)
project(cairn VERSION 0.1.0 LANGUAGES CXX)
add_library(cairn_flags INTERFACE)
target_include_directories(cairn_flags INTERFACE .)
add_executable(cairn main.cc)
add_executable(cairnd main.cc)
include(cmake/CairnVersion.cmake)
"""
MAIN = """
#include <cstdio>
#include "common/version.h"
int main() { std::fputs(cairn::server::kVersion, stdout); }
"""


@pytest.fixture
def source(tmp_path):
    folder = tmp_path / "source folder"
    copy_sources(FILES, folder)
    (folder / "CMakeLists.txt").write_text(PROJECT)
    (folder / "main.cc").write_text(MAIN)
    (folder / "notes.txt").write_text("")
    return folder


class Build:
    def __init__(self, source):
        self.folder = source.with_name(source.name + " build")
        run("cmake", "-G", "Ninja", "-S", source, "-B", self.folder)

    def update(self):
        # This time zone is 14 hours ahead of UTC, so a version with the local date would differ.
        return run("ninja", "-C", self.folder, TZ="XXX-14")

    def version(self):
        self.update()
        return run(self.folder / "cairnd")

    def package_version(self):
        self.update()
        return re.search(r" (.*)\)", (self.folder / "version_info/version.cmake").read_text())[1]


def test_a_new_commit_recompiles_only_the_version(source):
    first = commit(source, "2021-02-03T23:30:00-02:00")
    build = Build(source)
    assert build.version() == f"0.1.0+20210204.{first}"
    assert "no work to do" in build.update()

    second = commit(source, "2021-02-05T23:00:00Z")
    assert re.findall(r"Building CXX object .*/(.*)", build.update()) == ["version.cc.o"]
    assert build.version() == f"0.1.0+20210205.{second}"

    run("git", "pack-refs", "--all", cwd=source)
    assert "Building" not in build.update()
    run("git", "reset", "--soft", "HEAD~", cwd=source)
    assert build.version() == f"0.1.0+20210204.{first}"


def test_changes_to_tracked_files_mark_the_version(source):
    clean = f"0.1.0+20210203.{commit(source)}"
    (source / "untracked.txt").write_text("")
    build = Build(source)
    assert build.version() == clean
    (source / "notes.txt").write_text("changed")
    assert build.version() == f"{clean}.dirty"
    (source / "notes.txt").write_text("")
    assert build.version() == clean
    (source / "notes.txt").unlink()
    assert build.version() == f"{clean}.dirty"


def test_an_archive_has_the_version_of_its_commit(source, tmp_path):
    expected = f"0.1.0+20210203.{commit(source)}"
    run("git", "archive", "--prefix=unpacked/", "--output", tmp_path / "source.tar", "HEAD", cwd=source)
    run("tar", "-xf", "source.tar", cwd=tmp_path)
    assert Build(tmp_path / "unpacked").version() == expected


def test_a_copy_inside_another_repository_has_an_unknown_version(source, tmp_path):
    commit(tmp_path)
    assert Build(source).version() == "0.1.0+unknown"


@pytest.mark.skipif(not shutil.which("dpkg"), reason="needs dpkg")
def test_the_package_of_a_later_commit_is_newer(source):
    build = Build(source)
    versions = [build.package_version()]
    shutil.rmtree(build.folder)
    commit(source, "2021-02-03T09:59:59Z")
    build = Build(source)
    versions.append(build.package_version())
    for time in ["2021-02-03T10:00:00Z"] * 4 + ["2021-02-03T10:00:01Z", "2021-02-04T00:00:00Z"]:
        commit(source, time)
        versions.append(build.package_version())
    for older, newer in itertools.pairwise(versions):
        run("dpkg", "--compare-versions", older, "lt", newer)
