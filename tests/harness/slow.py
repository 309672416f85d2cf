"""Slow disks and thin links for real members."""

import contextlib
import socket
import threading
import time

from .cluster import free_port
from .peer_relay import copy_both_ways
from .program import find_build_directory

FOREVER_MS = 3_600_000
FAILING_SYNCS = find_build_directory() / "tests" / "libfailing_syncs.so"


class SlowDisks:
    """Delays the syncs of a cluster's members. Create it before the cluster starts."""

    def __init__(self, cluster):
        assert FAILING_SYNCS.is_file(), f"no {FAILING_SYNCS}: build failing_syncs"
        self._rules = {member: cluster.directory / f"{member.name}.syncs" for member in cluster.members}
        self._skips = cluster.directory / "skip.syncs"
        for member, rule in self._rules.items():
            member.preload([FAILING_SYNCS], SLOW_SYNCS_FILE=rule, SKIP_SYNCS_FILE=self._skips)

    def skip_syncs(self):
        """From now on, the syncs of all members do nothing."""
        self._skips.touch()

    def delay(self, members, milliseconds=FOREVER_MS):
        for member in members:
            self._rules[member].write_text(str(milliseconds))

    def heal(self):
        for rule in self._rules.values():
            rule.unlink(missing_ok=True)


class ThinLink:
    """Relays a port on loopback to another. The attributes limit what reaches that port, and may change at any time.

    `rate` is in bytes a second. The link stands still once it has carried `limit` bytes. Each new connection waits
    for `hold` seconds, and is closed at once while the event `accepts` is clear.
    """

    def __init__(self, target, port=None, rate=float("inf"), limit=float("inf"), hold=0.0):
        self.port, self.rate, self.limit, self.hold, self.carried = port or free_port(), rate, limit, hold, 0
        self._target, self._closed = target, threading.Event()
        self.accepts = threading.Event()
        self.accepts.set()
        self._listener = socket.create_server(("127.0.0.1", self.port))
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        threading.Thread(target=self._accept, daemon=True).start()

    @classmethod
    def before(cls, member, **limits):
        """Puts a link before the peer port of a member that does not run."""
        advertised, hidden = int(member.flag("initial-advertise-peer-urls").rpartition(":")[2]), free_port()
        member.set_flags(listen_peer_urls=f"http://127.0.0.1:{hidden}")
        return cls(hidden, advertised, **limits)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._closed.set()
        self._listener.shutdown(socket.SHUT_RDWR)  # This ends the wait in accept().
        self._listener.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._relay, args=self._listener.accept()[:1], daemon=True).start()

    def _relay(self, near):
        if not self.accepts.is_set():
            near.close()
            return
        self._closed.wait(self.hold)
        with near, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self._target)) as far:
            copy_both_ways(near, far, self._slow_down, part_bytes=16384)

    def _slow_down(self, data):
        while self.carried >= self.limit and not self._closed.wait(0.02):
            pass
        self.carried += len(data)
        time.sleep(len(data) / self.rate)  # allowed-sleep: the link is slow
