"""HTTP health pages on every address of loopback, served by a process of their own."""

import asyncio
import multiprocessing
import os
import signal
import socket
from typing import Any, Self

ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"


def _serve(listener: socket.socket, delay_s: float, counts: Any) -> None:
    class Page(asyncio.Protocol):
        def connection_made(self, transport: Any) -> None:
            self.transport = transport

        def data_received(self, data: bytes) -> None:
            counts[0] += 1
            counts[1] += len(data) + len(ANSWER)
            asyncio.get_running_loop().call_later(delay_s, self.answer)

        def answer(self) -> None:
            self.transport.write(ANSWER)
            self.transport.close()

    async def run() -> None:
        server = await asyncio.get_running_loop().create_server(Page, sock=listener, backlog=4096)
        await server.serve_forever()

    asyncio.run(run())


class HealthPages:
    def __init__(self, delay_s: float = 0) -> None:
        self._listener = socket.socket()
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
        self._listener.bind(("", 0))
        self._listener.listen(4096)
        self.port: int = self._listener.getsockname()[1]
        forks = multiprocessing.get_context("fork")
        self._counts = forks.RawArray("Q", 2)
        self._process = forks.Process(target=_serve, args=(self._listener, delay_s, self._counts), daemon=True)

    def __enter__(self) -> Self:
        self._process.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.join()
        self._listener.close()

    def served(self) -> tuple[int, int]:
        """Returns the requests so far, and their bytes in both directions."""
        return self._counts[0], self._counts[1]

    def fall_silent(self) -> None:
        """The kernel drops the packets of new connections when the listener's queue is full."""
        assert self._process.pid is not None
        os.kill(self._process.pid, signal.SIGSTOP)
        self._listener.listen(0)
