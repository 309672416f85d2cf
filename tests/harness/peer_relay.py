"""Cuts links between members on loopback, without root. Their clients still reach them."""

import contextlib
import itertools
import os
import pathlib
import socket
import threading

from .cluster import free_port


def copy_both_ways(near, far, before_far, before_near=lambda _: None, part_bytes=1 << 16):
    """Relays until both directions have ended. The callbacks see each part before it is sent, and may block."""

    def copy(source, sink, before):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(part_bytes):
                before(data)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    back = threading.Thread(target=copy, args=(far, near, before_near), daemon=True)
    back.start()
    copy(near, far, before_far)
    back.join()


class PeerRelay:
    """Carries the peer traffic of a cluster. Create it before the cluster starts."""

    def __init__(self, cluster):
        self._members, self._cut = cluster.members, frozenset()
        self._changed = threading.Condition()
        self._listeners = []
        for member in self._members:
            host, _, port = member.flag("listen-peer-urls").rpartition(":")
            advertised, hidden = int(port), free_port()
            member.set_flags(listen_peer_urls=f"{host}:{hidden}")
            self._listeners.append(socket.create_server(("127.0.0.1", advertised)))
            threading.Thread(target=self._accept, args=(self._listeners[-1], member, hidden), daemon=True).start()

    def cut(self, links):
        """Holds back the bytes of each pair (sender, receiver), as a network that loses its packets does.

        All other links work again.
        """
        with self._changed:
            self._cut = frozenset(links)
            self._changed.notify_all()

    def split(self, one_side, other_side):
        """Cuts the links between the sides in both directions. A member on neither side still reaches both."""
        self.cut([*itertools.product(one_side, other_side), *itertools.product(other_side, one_side)])

    def cut_off(self, member):
        self.split([member], self._members)

    def heal(self):
        self.cut([])

    def close(self):
        self.heal()
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)  # This ends the wait in accept().
            listener.close()

    def _accept(self, listener, target, port):
        with contextlib.suppress(OSError):
            while True:
                link, (_, source_port) = listener.accept()
                threading.Thread(target=self._relay, args=(link, source_port, target, port), daemon=True).start()

    def _relay(self, link, source_port, target, port):
        with link, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as onward:
            source = self._owner(source_port, link.getsockname()[1])
            copy_both_ways(link, onward, lambda _: self._wait(source, target), lambda _: self._wait(target, source))

    def _wait(self, sender, receiver):
        with self._changed:
            self._changed.wait_for(lambda: (sender, receiver) not in self._cut)

    def _owner(self, port, remote_port):
        """Returns the member that has dialled from this port. All members have the same address."""
        rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
        ends = (f":{port:04X}", f":{remote_port:04X}")
        sockets = {f"socket:[{row[9]}]" for row in rows if (row[1][-5:], row[2][-5:]) == ends}
        for member in (member for member in self._members if member.running):
            for descriptor in pathlib.Path(f"/proc/{member.pid}/fd").iterdir():
                with contextlib.suppress(OSError):
                    if os.readlink(descriptor) in sockets:
                        return member
        raise ConnectionError("the connection has ended")
