"""Moves the wall clocks of a cluster's members."""

import pathlib

from harness import find_build_directory

FAKETIME = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
REAL_TIMERS = find_build_directory() / "tests" / "libreal_timers.so"


class Clocks:
    """The members' offsets from the true time, in seconds."""

    def __init__(self, cluster):
        assert FAKETIME, "libfaketime is missing: install Debian's package faketime"
        assert REAL_TIMERS.is_file(), f"no {REAL_TIMERS}: build real_timers"
        self._files = []
        for member in cluster.members:
            file = cluster.directory / f"{member.name}.clock"
            self._files.append(file)
            member.preload(
                [REAL_TIMERS, FAKETIME],
                FAKETIME_TIMESTAMP_FILE=file,
                FAKETIME_NO_CACHE=1,
                FAKETIME_DONT_FAKE_MONOTONIC=1,
                NO_FAKE_STAT=1,
            )
        self.set(*[0] * len(self._files))

    def set(self, *offsets):
        for file, offset in zip(self._files, offsets, strict=False):
            new = file.with_suffix(".new")
            new.write_text(f"{offset:+d}\n")
            new.rename(file)
