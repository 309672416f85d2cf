"""Keeps figures of the local build, which ./run and ./test make, from being taken for those of a release."""

import argparse
import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
ADVICE = "For the release build, run: cmake/configure.sh release -DCAIRN_BENCHMARKS=ON && ninja -C build"


def checked(options: argparse.Namespace) -> argparse.Namespace:
    """Returns a benchmark's options. For the local build, it warns, and exits if the results would be stored."""
    given = vars(options)
    folder = pathlib.Path(os.environ.get("CAIRN_BUILD_DIR", ROOT / "build"))
    if given.get("cairnd"):
        folder = pathlib.Path(given["cairnd"]).parent
    cache = folder / "CMakeCache.txt"
    is_local = cache.exists() and b"\nCAIRN_LOCAL_BUILD:BOOL=ON\n" in cache.read_bytes()
    if is_local and not given.get("smoke") and not given.get("show"):
        if given.get("json"):
            sys.exit(f"--json stores no figures of the local build, which is only partly optimised. {ADVICE}")
        print(f"This measures the local build, which is only partly optimised. {ADVICE}", file=sys.stderr)
    return options
