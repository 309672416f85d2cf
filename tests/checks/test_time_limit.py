"""Runs small programs under tests/harness/time_limit.py."""

import os
import pathlib
import select
import subprocess
import sys

HARNESS = pathlib.Path(__file__).resolve().parents[1] / "harness"
TIMED_OUT = 124


def limited(seconds, *command):
    wrapped = [HARNESS / "time_limit.py", str(seconds), *command]
    return subprocess.run(wrapped, capture_output=True, text=True, check=False)


def test_the_output_and_the_exit_code_are_those_of_the_test():
    done = limited(600, "sh", "-c", "echo skipped; exit 77")
    assert (done.returncode, done.stdout) == (77, "skipped\n")
    assert limited(600, "sh", "-c", "kill -KILL $$").returncode == 137


def test_a_hanging_test_fails_and_its_servers_end():
    program = """
import os, subprocess
quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
server = subprocess.Popen(["tail", "-f", "/dev/null"], start_new_session=True, **quiet)
print(server.pid, flush=True)
input()
os.close(9)
server.wait()
"""
    # The program holds the lock until this test has opened the server's pidfd, so the limit cannot expire earlier.
    script = 'exec 9<"$CAIRN_UNTIMED"; flock --shared 9; exec "$@"'
    command = [HARNESS / "time_limit.py", "2", "sh", "-c", script, "sh", sys.executable, "-c", program]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(command, text=True, **pipes) as test:
        server = os.pidfd_open(int(test.stdout.readline()))
        output, _ = test.communicate("\n")
    assert test.returncode == TIMED_OUT
    assert "Timeout: the test has run for 2 s" in output
    assert select.select([server], [], [], 60)[0], "the server is still running"


def test_a_build_that_is_longer_than_the_limit_does_not_count():
    program = f"""
import os, sys, threading
sys.path.insert(0, {str(HARNESS)!r})
from time_limit import untimed
with untimed():
    threading.Event().wait(6)
    os._exit(0)
"""
    assert limited(5, sys.executable, "-B", "-c", program).returncode == 0
