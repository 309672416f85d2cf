"""A server that takes the posts of the webhook, and the file that tells members of it."""

import base64
import contextlib
import dataclasses
import http.server
import json
import socket
import threading
import time

from .cluster import free_port
from .waiting import wait_until

SECRET = "whsec_" + base64.b64encode(b"a secret that only the tests know").decode()


@dataclasses.dataclass
class Post:
    headers: dict
    body: bytes
    arrived: float

    @property
    def text(self):
        return json.loads(self.body)["text"]

    @property
    def event(self):
        return json.loads(self.body)["event"]


class Receiver:
    """Keeps the posts that it has accepted. `status` and `headers` are those of its answers. None gives no answer."""

    def __init__(self, name="chat", tls=None, **fields):
        self.name, self.fields, self.tls, self.port = name, fields, tls, free_port()
        self.posts, self.attempts = [], 0
        self.status, self.headers, self.keeps_connections = 200, {}, True
        self._server, self._connections, self._closing = None, set(), threading.Event()

    @property
    def url(self):
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.port}/hooks/secret-path"

    def start(self):
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def handle(self):
                receiver._connections.add(self.connection)
                with contextlib.suppress(OSError):
                    super().handle()
                receiver._connections.discard(self.connection)

            def do_POST(self):  # noqa: N802
                length = int(self.headers["Content-Length"])
                body, status = self.rfile.read(length), receiver.status
                receiver.attempts += 1
                self.close_connection = not receiver.keeps_connections or status is None
                if status is None or len(body) < length:
                    receiver._closing.wait()
                    return
                if status < 300:
                    receiver.posts.append(Post(dict(self.headers), body, time.time()))
                self.send_response(status)
                for name, value in {"Content-Length": "0", **receiver.headers}.items():
                    self.send_header(name, value)
                self.end_headers()

            def log_message(self, *_):
                pass

        self._closing.clear()
        self._server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        if self.tls:
            self._server.socket = self.tls.wrap_socket(self._server.socket, server_side=True)
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self):
        self._closing.set()
        if self._server:
            self._server.shutdown()
            self._server.server_close()
        self._server = None
        for connection in list(self._connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

    def events(self):
        """Returns each event once, in the order of their first arrival."""
        return list({post.headers["webhook-id"]: post.event for post in list(self.posts)}.values())

    def await_post(self, kind, name=None):
        def find():
            found = (post for post in list(self.posts) if post.event["type"] == kind)
            return next((post for post in found if name in (None, post.event["name"])), None)

        return wait_until(find, 90, f"a post {kind} at {self.name}", 0.05)


def write_receivers(folder, *receivers):
    """Returns the flag for the members."""
    (folder / "hook.secret").write_text(SECRET + "\n")
    listed = [{"name": each.name, "url": each.url, "secret-file": "hook.secret", **each.fields} for each in receivers]
    (folder / "receivers.new").write_text(json.dumps({"receivers": listed}))
    return f"--receivers-file={(folder / 'receivers.new').replace(folder / 'receivers.yaml')}"
