"""Folders that tests build once and that all clones on a machine share. Any of them may be deleted between runs."""

import contextlib
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

from .api import SOURCE_ROOT
from .program import find_build_directory
from .time_limit import untimed

KEPT_FOLDERS = 3
# Another run may still read a folder that it asked for within this time.
IN_USE_SECONDS = 3600
# Package managers leave these in a developer's checkout. No build of a test reads them.
LEFTOVERS = ("node_modules", "dist", "*.tgz")


def key_of(sources, *tools):
    """Hashes the names and contents of files and folders of the checkout, and the output of each tool's command."""
    digest = hashlib.sha256()
    for path in sorted(file for source in sources for file in _files(source)):
        digest.update(f"{path.relative_to(SOURCE_ROOT)}\0".encode() + hashlib.sha256(path.read_bytes()).digest())
    for command in tools:
        digest.update(hashlib.sha256(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout).digest())
    return digest.hexdigest()[:32]


@untimed()
def cached_folder(name, key, fill):
    """Returns the folder that `fill(folder)` has built for this key. The caller must not change it.

    The folder is built in its final place, because installed packages may hold its path.
    """
    parent = _parent(name)
    folder, complete = parent / key, parent / f"{key}.complete"
    with open(parent / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (complete.exists() and folder.exists()):
            _remove(folder)
            folder.mkdir()
            fill(folder)
        complete.touch()
        _trim(parent)
    return folder


def _files(path):
    if not path.is_dir():
        return [path]
    entries = [entry for entry in path.iterdir() if not any(entry.match(pattern) for pattern in LEFTOVERS)]
    return [file for entry in entries for file in _files(entry)]


def _parent(name):
    """Returns a folder in the cache, or in the build directory if the cache cannot be written."""
    caches = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    shared = pathlib.Path(os.environ.get("CAIRN_CACHE") or f"{caches}/cairn", "tests", name).absolute()
    with contextlib.suppress(OSError):
        shared.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=shared).close()
        return shared
    local = find_build_directory().absolute() / "cache" / name
    local.mkdir(parents=True, exist_ok=True)
    return local


def _remove(folder):
    # The mark is removed first, so an interrupted removal leaves no folder that counts as complete.
    folder.with_suffix(".complete").unlink(missing_ok=True)
    shutil.rmtree(folder, ignore_errors=True)


def _trim(parent):
    """Removes the folders of failed builds, and the least recently used ones beyond the limit."""
    used = {mark.stem: mark.stat().st_mtime for mark in parent.glob("*.complete")}
    newest = sorted(used, key=used.get, reverse=True)[:KEPT_FOLDERS]
    for folder in parent.iterdir():
        if folder.is_dir() and folder.name not in newest and used.get(folder.name, 0) < time.time() - IN_USE_SECONDS:
            _remove(folder)
