#!/usr/bin/python3 -I
"""Runs a test with a time limit that does not count its downloads and builds. ctest's own limit would count them.

usage: time_limit.py SECONDS COMMAND...

The clock stops while some process holds a shared lock on the file CAIRN_UNTIMED. Python code uses `untimed()` for
that, and a script uses `flock --shared --close "${CAIRN_UNTIMED:-/dev/null}" COMMAND...`.
"""

import contextlib
import fcntl
import os
import select
import signal
import subprocess
import sys
import tempfile
import time

TICK_SECONDS = 0.25
CLEAN_UP_SECONDS = 20
TIMED_OUT = 124


@contextlib.contextmanager
def untimed():
    """Stops the test's clock. It also works as a decorator, and does nothing in a test without such a limit."""
    with open(os.environ.get("CAIRN_UNTIMED", os.devnull)) as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        yield


def _clock_runs(lock):
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    fcntl.flock(lock, fcntl.LOCK_UN)
    return True


def _family(pid):
    """Returns the process and its descendants. Members have sessions of their own, so a group would miss them."""
    listing = subprocess.check_output(["ps", "-e", "-o", "pid=,ppid="])
    pairs = [[int(number) for number in line.split()] for line in listing.splitlines()]
    family = [pid]
    for member in family:
        family.extend(child for child, parent in pairs if parent == member)
    return family


def _end(test):
    """Acts like Ctrl-C, so pytest prints where it was and stops its servers. Whatever is left then is killed."""
    handles = []
    for pid in _family(test.pid):
        with contextlib.suppress(ProcessLookupError):
            handles.append(os.pidfd_open(pid))
            if os.getpgid(pid) == os.getpgid(0):
                signal.pidfd_send_signal(handles[-1], signal.SIGINT)
    with contextlib.suppress(subprocess.TimeoutExpired):
        test.wait(CLEAN_UP_SECONDS)
    for handle in handles:
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(handle, signal.SIGKILL)
    test.wait()


def main(limit, command):
    with tempfile.NamedTemporaryFile(prefix="cairn-untimed-") as lock:
        os.chmod(lock.name, 0o644)  # Some tests run programs as another user.
        test = subprocess.Popen(command, env=os.environ | {"CAIRN_UNTIMED": lock.name})
        # The terminal sends Ctrl-C to the test too. This script ignores it, and waits while the test cleans up.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda received, _frame: test.send_signal(received))
        ended, used, before = os.pidfd_open(test.pid), 0.0, time.monotonic()
        while not select.select([ended], [], [], TICK_SECONDS)[0]:
            now = time.monotonic()
            used += now - before if _clock_runs(lock) else 0
            before = now
            if used > limit:
                print(f"Timeout: the test has run for {limit:g} s, without its downloads and builds.", flush=True)
                _end(test)
                return TIMED_OUT
    code = test.wait()
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main(float(sys.argv[1]), sys.argv[2:]) if len(sys.argv) > 2 else __doc__)
