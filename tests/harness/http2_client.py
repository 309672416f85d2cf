"""An HTTP/2 client with the interface of http.client. `start` opens further requests on the same connection."""

import http.client
import io
import socket

import h2.config
import h2.connection
import h2.errors
import h2.events


class Response(io.BufferedIOBase):
    """The answer to one request. The server gets more window only as the test reads the body."""

    def __init__(self, connection, stream_id):
        self._connection, self._id = connection, stream_id
        self._unread = bytearray()
        self.status = None
        self.headers = http.client.HTTPMessage()  # Trailers are added to them.
        self.ended = False
        self.reset_code = None

    def on_event(self, event):
        if isinstance(event, h2.events.ResponseReceived | h2.events.TrailersReceived):
            for name, value in event.headers:
                if name == ":status":
                    self.status = int(value)
                else:
                    self.headers[name] = value
        elif isinstance(event, h2.events.DataReceived):
            self._unread += event.data
        elif isinstance(event, h2.events.StreamEnded):
            self.ended = True
        elif isinstance(event, h2.events.StreamReset):
            self.reset_code = event.error_code

    def wait(self):
        """Returns the response once its headers have arrived."""
        while self.status is None:
            if self.reset_code is not None:
                raise ConnectionResetError(f"the server reset the stream with {self.reset_code!r}")
            self._connection.receive()
        return self

    def cancel(self):
        self._connection.session.reset_stream(self._id, h2.errors.ErrorCodes.CANCEL)
        self._connection.flush()

    def getheader(self, name, default=None):
        return self.headers.get(name, default)

    def getheaders(self):
        return self.headers.items()

    def readable(self):
        return True

    def peek(self, _size=0):
        """Waits for some of the body. Returns no bytes at its end."""
        while not self._unread and not self.ended:
            if self.reset_code is not None:
                raise http.client.IncompleteRead(b"")
            self._connection.receive()
        return bytes(self._unread)

    def read(self, size=None):
        body = bytearray()
        while len(body) != size and (piece := self.peek()):
            piece = piece if size is None else piece[: size - len(body)]
            body += piece
            del self._unread[: len(piece)]
            if not self.ended and self.reset_code is None:
                self._connection.session.acknowledge_received_data(len(piece), self._id)
        return bytes(body)


class _Session(h2.connection.H2Connection):
    def _receive_goaway_frame(self, frame):
        """python3-h2 would drop all later frames, although open streams go on after a GOAWAY."""
        return [], []


class Http2Connection:
    """Connects at the first request. Without TLS it assumes that the server speaks HTTP/2."""

    def __init__(self, host, port=None, *, timeout, source_address=None, context=None):
        self._authority = host if port is None else f"{host}:{port}"
        self._timeout, self._source_address, self._context = timeout, source_address, context
        self._socket = None
        self._responses = {}
        self._last = None
        self.session = _Session(h2.config.H2Configuration(header_encoding="latin-1"))

    def _connect(self):
        host, _, port = self._authority.rpartition(":")
        self._socket = socket.create_connection((host, int(port)), self._timeout, self._source_address)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self._context is not None:
            self._context.set_alpn_protocols(["http/1.1", "h2"])
            self._socket = self._context.wrap_socket(self._socket, server_hostname=host)
            assert self._socket.selected_alpn_protocol() == "h2"
        self.session.initiate_connection()
        self.session.increment_flow_control_window(1 << 30)  # An unread stream must not stall the others.

    def start(self, method, target, body=None, headers=None):
        """Sends a request and returns its Response. `body` is text, bytes or an iterator of bytes."""
        if self._socket is None:
            self._connect()
        fields = {name.lower(): value for name, value in (headers or {}).items()}
        body = body.encode("latin-1") if isinstance(body, str) else body
        if isinstance(body, bytes):
            fields.setdefault("content-length", str(len(body)))
            body = [body] if body else None
        scheme = "http" if self._context is None else "https"
        authority = fields.pop("host", self._authority)
        head = {":method": method, ":authority": authority, ":scheme": scheme, ":path": target, **fields}
        stream_id = self.session.get_next_available_stream_id()
        response = self._responses[stream_id] = Response(self, stream_id)
        # As with http.client, a declared length without a body leaves the request unfinished.
        is_complete = body is None and fields.get("content-length", "0") == "0"
        self.session.send_headers(stream_id, list(head.items()), end_stream=is_complete)
        if body is not None:
            for piece in body:
                self._send_piece(stream_id, memoryview(piece))
            self.session.end_stream(stream_id)
        self.flush()
        return response

    def _send_piece(self, stream_id, rest):
        while rest:
            if self._responses[stream_id].reset_code is not None:
                raise BrokenPipeError("the server reset the stream")
            size = min(self.session.local_flow_control_window(stream_id), self.session.max_outbound_frame_size)
            if size == 0:
                self.receive()
                continue
            self.session.send_data(stream_id, bytes(rest[:size]))
            rest = rest[size:]

    def flush(self):
        if data := self.session.data_to_send():
            self._socket.sendall(data)

    def receive(self):
        self.flush()
        data = self._socket.recv(1 << 16)
        if not data:
            raise http.client.RemoteDisconnected("the server closed the connection")
        for event in self.session.receive_data(data):
            if response := self._responses.get(getattr(event, "stream_id", None)):
                response.on_event(event)

    def request(self, method, url, body=None, headers=None):
        self._last = self.start(method, url, body, headers)

    def getresponse(self):
        return self._last.wait()

    def close(self):
        if self._socket is not None:
            self._socket.close()
