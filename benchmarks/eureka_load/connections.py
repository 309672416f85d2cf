"""A small HTTP/1.1 client for asyncio. The standard library has none, and a thread per call would cost too much."""

import asyncio

CONNECTIONS = 16
CALL_SECONDS = 60
# A whole delta fits into the reader's buffer, so the reader does not pause its socket.
BUFFER_BYTES = 4 << 20

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]


class Connections:
    """Keep-alive connections to one Eureka port on loopback."""

    def __init__(self, port: int) -> None:
        self.port = port
        self._idle: asyncio.Queue[Connection | None] = asyncio.Queue()
        for _ in range(CONNECTIONS):
            self._idle.put_nowait(None)

    async def call(self, method: str, path: str, body: bytes = b"") -> tuple[int, bytes]:
        """Returns the status and the body, which stays compressed."""
        head = (
            f"{method} /eureka/{path} HTTP/1.1\r\nHost: 127.0.0.1:{self.port}\r\nAccept: application/json\r\n"
            f"Accept-Encoding: gzip\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        )
        connection = await self._idle.get()
        reusable = False
        try:
            async with asyncio.timeout(CALL_SECONDS):
                if connection is not None and connection[0].at_eof():
                    connection[1].close()
                    connection = None
                connection = connection or await asyncio.open_connection("127.0.0.1", self.port, limit=BUFFER_BYTES)
                connection[1].write(head.encode() + body)
                status, answer, reusable = await _read_response(connection[0])
            return status, answer
        finally:
            if connection is not None and not reusable:
                connection[1].close()
            self._idle.put_nowait(connection if reusable else None)

    def close(self) -> None:
        while not self._idle.empty():
            if connection := self._idle.get_nowait():
                connection[1].close()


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
