"""The linters' part of the cache that all clones on a machine share. Any file in it may be deleted between runs."""

import contextlib
import os
import pathlib
import tempfile
from collections.abc import Iterable

# One state of the tree has about 400 passes, and each pass is an empty file.
MOST_PASSES = 20_000


def folder(name: str, build: pathlib.Path) -> pathlib.Path:
    """Returns a folder in the cache, or in the build directory if the cache cannot be written."""
    caches = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    shared = pathlib.Path(os.environ.get("CAIRN_CACHE") or f"{caches}/cairn", "lint", name).absolute()
    try:
        shared.mkdir(parents=True, exist_ok=True)
        tempfile.TemporaryFile(dir=shared).close()
    except OSError:
        local = build / "lint" / name
        local.mkdir(parents=True, exist_ok=True)
        return local
    return shared


class Passes:
    """The keys of the inputs that had no finding. Creating a file is atomic, so concurrent runs need no lock."""

    def __init__(self, path: pathlib.Path, limit: int = MOST_PASSES) -> None:
        self.path = path
        self.limit = limit

    def use(self, key: str) -> bool:
        """Returns whether the key has passed, and marks it as recently used."""
        try:
            os.utime(self.path / key)
        except OSError:
            return False
        return True

    def add(self, keys: Iterable[str]) -> None:
        # A full disk only costs the next run its time.
        with contextlib.suppress(OSError):
            for key in keys:
                (self.path / key).touch()

    def trim(self) -> None:
        """Removes the passes beyond the limit, starting with the least recently used."""
        # Another run may trim at the same time, and then finishes the job.
        with contextlib.suppress(OSError):
            for path in sorted(self.path.iterdir(), key=lambda each: -each.stat().st_mtime_ns)[self.limit :]:
                path.unlink()
