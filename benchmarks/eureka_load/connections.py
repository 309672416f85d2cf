"""A small HTTP/1.1 client for asyncio. The standard library has none, and a thread per call would cost too much."""

import asyncio
import collections
import contextlib

CALL_SECONDS = 60
# A whole delta fits into the reader's buffer, so the reader does not pause its socket.
BUFFER_BYTES = 4 << 20

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Connections:
    """Keep-alive connections to one Eureka port on loopback. Each carries one call at a time."""

    def __init__(self, port: int, count: int) -> None:
        self.port = port
        self._count = count
        self._locks: dict[int, asyncio.Lock] = collections.defaultdict(asyncio.Lock)
        self._idle: dict[int, Connection] = {}

    async def call(self, caller: int, method: str, path: str, body: bytes) -> tuple[int, bytes]:
        """Uses the caller's connection. Returns the status and the body, which stays compressed."""
        head = (
            f"{method} /eureka/{path} HTTP/1.1\r\nHost: 127.0.0.1:{self.port}\r\nAccept: application/json\r\n"
            f"Accept-Encoding: gzip\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        )
        number = caller % self._count
        async with asyncio.timeout(CALL_SECONDS), self._locks[number]:
            if connection := self._idle.pop(number, None):
                # A server may close an idle connection at any time.
                with contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
                    return await self._exchange(number, connection, head.encode() + body)
            connection = await asyncio.open_connection("127.0.0.1", self.port, limit=BUFFER_BYTES)
            return await self._exchange(number, connection, head.encode() + body)

    def close(self) -> None:
        for _, writer in self._idle.values():
            writer.close()

    async def _exchange(self, number: int, connection: Connection, request: bytes) -> tuple[int, bytes]:
        reader, writer = connection
        stays_open = False
        try:
            writer.write(request)
            status, body, stays_open = await _read_response(reader)
            return status, body
        finally:
            if stays_open:
                self._idle[number] = connection
            else:
                writer.close()


async def _read_response(reader: asyncio.StreamReader) -> tuple[int, bytes, bool]:
    """Returns the status, the body and whether the connection stays open."""
    first, *lines = (await reader.readuntil(b"\r\n\r\n")).lower().split(b"\r\n")
    headers = dict(line.partition(b": ")[::2] for line in lines)
    if headers.get(b"transfer-encoding") == b"chunked":
        chunks = []
        while size := int(await reader.readline(), 16):
            chunks.append((await reader.readexactly(size + 2))[:-2])
        await reader.readline()
        body = b"".join(chunks)
    else:
        body = await reader.readexactly(int(headers.get(b"content-length", 0)))
    return int(first.split()[1]), body, headers.get(b"connection") != b"close"
