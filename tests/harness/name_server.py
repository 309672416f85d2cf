"""A name server on port 53 with A and SRV records. It needs a network namespace of its own."""

import ipaddress
import socketserver
import struct
import threading

A, SRV = 1, 33


def _wire(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


class NameServer:
    """`hosts` maps names to addresses, and `services` maps names to lists of (host, port)."""

    def __init__(self, folder, address="127.0.0.1"):
        self.hosts, self.services, self.fails = {}, {}, False
        self._settings = folder / "resolv.conf"
        self._settings.write_text("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
        answer = self._answer

        class Handler(socketserver.BaseRequestHandler):
            def handle(self):
                query, own = self.request
                own.sendto(answer(query), self.client_address)

        self._server = socketserver.UDPServer((address, 53), Handler)
        threading.Thread(target=self._server.serve_forever, args=[0.02], daemon=True).start()

    @property
    def prefix(self):
        """A command that starts with these words asks this server."""
        return ["unshare", "--mount", "sh", "-c", f'mount --bind {self._settings} /etc/resolv.conf && exec "$@"', "sh"]

    def _answer(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode().lower())
            at += 1 + query[at]
        name, (kind,) = ".".join(labels), struct.unpack_from(">H", query, at + 1)
        records = []
        if kind == A and name in self.hosts:
            records = [ipaddress.ip_address(self.hosts[name]).packed]
        elif kind == SRV:
            records = [struct.pack(">3H", 0, 0, port) + _wire(host) for host, port in self.services.get(name, [])]
        code = 0 if name in self.hosts or name in self.services else 3
        if self.fails:
            code, records = 2, []
        header = query[:2] + struct.pack(">5H", 0x8580 | code, 1, len(records), 0, 0)
        answers = (struct.pack(">3HIH", 0xC00C, kind, 1, 0, len(data)) + data for data in records)
        return header + query[12 : at + 5] + b"".join(answers)

    def close(self):
        self._server.shutdown()
        self._server.server_close()
