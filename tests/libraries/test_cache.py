"""The cache in which the tests of the libraries keep their projects."""

import concurrent.futures
import os
import shutil

import pytest
from harness import cache


@pytest.fixture(autouse=True)
def own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("CAIRN_CACHE", str(tmp_path / "shared"))
    monkeypatch.setenv("CAIRN_BUILD_DIR", str(tmp_path / "build"))


def add_line(folder):
    with open(folder / "builds", "a") as file:
        file.write("built\n")


def test_concurrent_runs_build_a_folder_once():
    builds = []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        folders = set(pool.map(lambda _: cache.cached_folder("project", "a", builds.append), range(8)))
    assert builds == list(folders)


def test_a_failed_build_is_not_kept():
    def fail(folder):
        add_line(folder)
        raise RuntimeError

    with pytest.raises(RuntimeError):
        cache.cached_folder("project", "a", fail)
    assert (cache.cached_folder("project", "a", add_line) / "builds").read_text() == "built\n"


def test_a_deleted_folder_is_built_again():
    shutil.rmtree(cache.cached_folder("project", "a", add_line))
    assert (cache.cached_folder("project", "a", add_line) / "builds").exists()


def test_only_old_folders_beyond_the_limit_are_removed():
    folders = [cache.cached_folder("project", key, add_line) for key in "abcde"]
    os.utime(folders[0].with_suffix(".complete"), (0, 0))
    cache.cached_folder("project", "f", add_line)
    assert [folder.name for folder in folders if folder.exists()] == list("bcde")


def test_a_cache_that_cannot_be_written_falls_back_to_the_build(tmp_path):
    (tmp_path / "shared").write_text("This file is in the way, even for root.")
    assert cache.cached_folder("project", "a", add_line).is_relative_to(tmp_path / "build")


def test_the_key_follows_names_contents_and_tools_but_not_the_clone(tmp_path, monkeypatch):
    def key(clone, name="a.ts", text="1", tool="1"):
        root = tmp_path / clone
        monkeypatch.setattr(cache, "SOURCE_ROOT", root)
        (root / "library/dist").mkdir(parents=True)
        (root / "library/dist/leftover.js").write_text(clone)
        (root / "library" / name).write_text(text)
        return cache.key_of([root / "library"], ["echo", tool])

    first = key("first")
    assert key("second") == first
    assert len({first, key("name", name="b.ts"), key("text", text="2"), key("tool", tool="2")}) == 4
