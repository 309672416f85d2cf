"""Waiting for something to become true, instead of for time to pass."""

import threading
import time

import grpc

# What a call may be told while leadership moves, or because members were not heard for a moment.
_ELECTION = (
    "etcdserver: leader changed", "etcdserver: no leader", "etcdserver: request timed out", "etcdserver: unhealthy cluster",
)  # fmt: skip


def wait_until(condition, timeout, what, every=0.02):
    """Asks `condition` until it gives something true, and returns that. TimeoutError, naming `what`, after `timeout` s.

    An assertion or a call that fails is a "not yet"; the last one is shown when time is up.
    """
    deadline = time.monotonic() + timeout
    pause = threading.Event()
    while True:
        last = None
        try:
            result = condition()
            if result:
                return result
        except Exception as error:  # grpc.RpcError, OSError, AssertionError: whatever the question runs into
            last = error
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {timeout} s for {what}") from last
        pause.wait(every)


def despite_elections(call, timeout=30, done=None):
    """What `call` gives. Made again while its error says that leadership moves, as it may at any moment on a busy machine.

    For calls that may happen twice, where the test is not about elections. Every other error is the caller's at once.
    `done` is a part of what a repeat is told when only the answer was lost before: there is nothing to give then (None).
    The call's own time limit is to be longer than the server's (7 s), or the client gives up before it is told.
    """
    deadline = time.monotonic() + timeout
    repeated = False
    while True:
        try:
            return call()
        except grpc.RpcError as error:
            text = error.details() or ""
            if repeated and done is not None and done in text:
                return None
            if not text.startswith(_ELECTION) or time.monotonic() > deadline:
                raise
        repeated = True
        threading.Event().wait(0.02)
