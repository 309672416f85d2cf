"""Floods beside a program under test: first from another user, and then from its own user under a limit."""

import contextlib
import subprocess

from .auth import PATIENCE_SECONDS, READWRITE, add_user, change, password_of
from .program import find_build_directory
from .waiting import wait_until

FLOODED_KEYS = (READWRITE, b"a", b"{")


@contextlib.contextmanager
def flood(endpoints, user, outstanding, *options):
    """Puts keys that begin with a letter, until the block ends."""
    command = ["setpriv", "--pdeathsig", "KILL", find_build_directory() / "cairn-load", "put", "--keys=100"]
    command += ["--endpoints", ",".join(endpoints), "--seconds=600", f"--outstanding={outstanding}", *options]
    with subprocess.Popen([*command, f"--user={user}", f"--password={password_of(user)}"]) as process:
        try:
            yield
            assert process.poll() is None, "the flood has ended early"
        finally:
            process.kill()


def hard_times(root, endpoints, user, rate, outstanding, *options):
    """Yields twice. `root` is a Caller, `user` may write FLOODED_KEYS, and `options` are those of cairn-load.

    The first time, another user floods the members without a limit. The second time, `user` is limited to `rate`, and
    keeps `outstanding` further calls waiting.
    """
    add_user(root, "neighbour", FLOODED_KEYS)
    with flood(endpoints, "neighbour", 1000, *options):
        wait_until(lambda: "neighbour" in _over_limit(root), PATIENCE_SECONDS, "the flood", every=0.2)
        yield
    change(root.Access.SetLimits, user=user, limits={"rate": rate})
    with flood(endpoints, user, outstanding, *options):
        wait_until(lambda: _over_limit(root).get(user), PATIENCE_SECONDS, "the limit to bite", every=0.2)
        yield
    change(root.Access.SetLimits, user=user)


def _over_limit(root):
    return {caller.user: caller.over_limit_per_s for caller in root.Admin.ListUsage().callers}
