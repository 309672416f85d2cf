"""Runs lint.py with the real clang-tidy on clones of a tiny tree."""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import lint_cache
import pytest

HERE = pathlib.Path(__file__).resolve().parent
HEADER = "#pragma once\nstruct Shape {};\n"
FINDING = "struct Implicit { Implicit(int); };\n"
FILES = {
    ".clang-tidy": "Checks: '-*,google-explicit-constructor'\n",
    ".gitignore": "/build/\n",
    "tests/checks/lint_exempt.txt": "",
    "server/shape.h": HEADER,
    "server/shape.cc": '#include "server/shape.h"\n',
    "server/other.cc": "#include <library.h>\n",
}
ALL = ["server/other.cc", "server/shape.cc", "server/shape.h"]


class Clone:
    def __init__(self, root):
        self.root = root
        for name, text in FILES.items():
            self.write(name, text)
        for script in [*HERE.glob("lint*.py"), *HERE.glob("tidy*.py")]:
            shutil.copy(script, root / "tests/checks")
        self.configure()
        subprocess.run(["git", "init", "-q"], cwd=root, check=True)
        self.commit()

    def commit(self):
        """Commits all files, and returns the commit's short name."""
        commit = "git -c user.name=test -c user.email=test@example.org -c commit.gpgSign=false commit -qm change"
        command = f"git add -A && {commit} && git rev-parse --short HEAD"
        return subprocess.check_output(command, shell=True, cwd=self.root, text=True).strip()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def configure(self, flags=""):
        self.write("build/Unity/server.cc", '#include "server/shape.cc"\n#include "server/other.cc"\n')
        source = f"{self.root}/build/Unity/server.cc"
        flags += f" -I{self.root} -DROOT={self.root} -isystem {self.root.parent}/system"
        command = f"c++ {flags} -o CMakeFiles/server.dir/server.cc.o -c {source}"
        self.write("build/compile_commands.json", json.dumps([{"file": source, "command": command}]))

    def lint(self, **variables):
        """Returns the exit code and the files that clang-tidy read."""
        environment = {**os.environ, "CAIRN_CACHE": f"{self.root.parent}/cache", "CAIRN_LINT": "all", **variables}
        command = [sys.executable, "-B", "tests/checks/lint.py", "clang-tidy", "build"]
        done = subprocess.run(command, cwd=self.root, env=environment, stdout=subprocess.PIPE, text=True, check=False)
        print(done.stdout)
        return done.returncode, re.search(r"checks \d+ files:(.*)", done.stdout)[1].split()


@pytest.fixture
def clone(tmp_path):
    (tmp_path / "system").mkdir()
    (tmp_path / "system/library.h").write_text("")
    return Clone(tmp_path / "first")


@pytest.fixture
def warm(clone):
    assert clone.lint() == (0, ALL)
    return clone


def test_a_second_clone_hits(warm, tmp_path):
    assert Clone(tmp_path / "second").lint() == (0, [])


def test_a_changed_header_is_linted_again_with_its_users(warm):
    warm.write("server/shape.h", HEADER + "struct Circle {};\n")
    assert warm.lint() == (0, ["server/shape.cc", "server/shape.h"])


def test_system_headers_flags_and_settings_are_in_the_key(warm, tmp_path):
    (tmp_path / "system/library.h").write_text("struct Newer {};\n")
    assert warm.lint() == (0, ["server/other.cc"])
    warm.configure("-DOTHER")
    assert warm.lint() == (0, ALL)
    warm.write(".clang-tidy", "Checks: '-*,modernize-use-override'\n")
    assert warm.lint() == (0, ALL)


def test_a_finding_fails_twice_in_a_row(clone):
    clone.write("server/shape.h", HEADER + FINDING)
    assert clone.lint() == (1, ALL)
    assert clone.lint() == (1, ["server/shape.cc", "server/shape.h"])


@pytest.mark.parametrize("text", ['#include "missing.h"\n', "Unknown value;\n"])
def test_a_compile_error_fails_twice_in_a_row(warm, text):
    warm.write("server/other.cc", text)
    assert warm.lint() == warm.lint() == (1, ["server/other.cc"])


def test_a_file_that_relies_on_its_unit_has_the_verdict_of_a_cold_cache(warm, tmp_path):
    warm.write("server/user.cc", "Shape shape;\n")
    assert warm.lint() == (0, ["server/user.cc"])
    assert warm.lint(CAIRN_CACHE=f"{tmp_path}/cold")[0] == 0


def test_a_cache_that_cannot_be_written_falls_back_to_the_build(clone, tmp_path):
    (tmp_path / "cache").write_text("This file is in the way, even for root.")
    assert clone.lint() == (0, ALL)
    assert clone.lint() == (0, [])


def test_concurrent_clones_get_their_own_verdicts(clone, tmp_path):
    second = Clone(tmp_path / "second")
    second.write("server/other.cc", FINDING)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert [code for code, _ in pool.map(Clone.lint, [clone, second, clone, second])] == [0, 1, 0, 1]


def test_braces_around_one_json_value_are_a_finding(clone):
    json_class = "struct basic_json {};\nusing Json = basic_json;\n"
    clone.write("server/other.cc", json_class + "Json Copy(const Json& json) { return Json(json); }\n")
    assert clone.lint() == (0, ALL)
    clone.write("server/other.cc", json_class + "Json Copy(const Json& json) { return Json{json}; }\n")
    for _ in range(2):
        assert clone.lint() == (1, ["server/other.cc"])


def test_the_quick_mode_lints_what_differs_from_the_last_commit(clone):
    assert clone.lint(CAIRN_LINT="changed") == (0, [])
    clone.write("server/untracked.cc", FINDING)
    assert clone.lint(CAIRN_LINT="changed") == (1, ["server/untracked.cc"])
    clone.write("server/untracked.cc", "")
    clone.write("server/shape.h", HEADER + FINDING)
    assert clone.lint(CAIRN_LINT="changed") == (1, ["server/shape.cc", "server/shape.h", "server/untracked.cc"])


def test_without_ci_only_the_clones_own_changes_are_linted(clone):
    clone.write("server/other.cc", "// released\n")
    clone.write(f"tests/released/{clone.commit()}/SHA256SUMS", "")
    clone.write("server/other.cc", FINDING)
    clone.commit()
    assert clone.lint(CAIRN_LINT="own") == (1, ["server/other.cc"]), "without an origin, all new code counts"

    origin = shutil.move(clone.root, clone.root.with_name("origin"))
    subprocess.run(["git", "clone", "--quiet", origin, clone.root], check=True)
    clone.configure()
    assert clone.lint(CAIRN_LINT="own") == (0, [])
    clone.write("server/shape.h", HEADER + FINDING)
    clone.commit()
    clone.write("server/untracked.cc", "")
    assert clone.lint(CAIRN_LINT="own") == (1, ["server/shape.h", "server/untracked.cc"])


def test_ci_lints_what_differs_from_the_newest_release(clone):
    for name in ("first", "second"):
        clone.write("server/other.cc", f"// {name}\n")
        clone.write(f"tests/released/{clone.commit()}/SHA256SUMS", "")
    assert clone.lint(CAIRN_LINT="unreleased") == (0, [])
    clone.write("server/shape.h", HEADER + FINDING)
    clone.commit()
    assert clone.lint(CAIRN_LINT="unreleased") == (1, ["server/shape.h"])


def test_a_copy_without_the_release_is_linted_completely(clone):
    clone.write("tests/released/c814ed1/SHA256SUMS", "")
    assert clone.lint(CAIRN_LINT="unreleased") == (0, ALL)


def test_the_least_recently_used_passes_are_removed(tmp_path):
    passes = lint_cache.Passes(tmp_path, limit=2)
    passes.add("abc")
    for age, key in enumerate("abc"):
        os.utime(tmp_path / key, (age, age))
    assert passes.use("a")
    passes.trim()
    assert sorted(os.listdir(tmp_path)) == ["a", "c"]
