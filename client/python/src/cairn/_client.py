"""The entry points for threads and for asyncio."""

import asyncio
import collections
import concurrent.futures
import contextlib
import inspect
import math
import os
import sys
import threading
import weakref
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from typing import Self, TypeVar

from ._config import ConfigFollower
from ._connection import Connection
from ._errors import ClosedError, ForkedError
from ._instance import Instance, Selector, fields_of, instance_of
from ._registration import Registration
from ._service import Service
from ._settings import Login, Path, Tls, parse_endpoints
from ._task import Task
from ._values import Config
from ._wire import DISCOVER

_Task = TypeVar("_Task", bound=Task)


class _BaseClient:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        cacert: Path | None = None,
        cert: Path | None = None,
        key: Path | None = None,
        user: str | None = None,
        password: str | None = None,
        token: str | None = None,
        token_file: Path | None = None,
        timeout: float = 10,
        client_name: str = "",
        return_within: float = 300,
    ) -> None:
        """A setting that is None comes from its CAIRN_* variable. `timeout` covers all attempts of a call, in seconds.

        Operators see `client_name` beside each watch. The default is the first service that the client registers.
        After a failure, the client tries to return to its first member within `return_within` seconds. math.inf: never.
        The client connects with its first call. Bad settings raise ValueError, and unreadable files raise OSError.
        """
        if not 0 < timeout < math.inf:
            raise ValueError("the timeout must be a positive number of seconds")
        if not return_within > 0:
            raise ValueError("return_within must be a positive number of seconds, or math.inf")
        tls, login = Tls(cacert, cert, key), Login(user, password, token, token_file)
        members = parse_endpoints(endpoints, tls.is_configured)
        self._connection = Connection(members, tls, login, timeout, client_name, return_within)
        self._tasks: weakref.WeakSet[Task] = weakref.WeakSet()
        self._lock = threading.Lock()
        self._closed = False
        self._cancelled: collections.deque[Task] = collections.deque(maxlen=100)
        self._pid = os.getpid()

    def _raise_after_fork(self) -> None:
        if self._pid != os.getpid():
            raise ForkedError("the client belongs to the parent of this process: open no client before the fork")

    def _start(self, task: Task) -> None:
        self._raise_after_fork()
        with self._lock:
            if self._closed:
                raise ClosedError("the client is closed")
            task._thread.start()
            self._tasks.add(task)

    def _discover(self, service: str, namespace: str, selector: Selector | None) -> list[Instance]:
        self._raise_after_fork()
        request = DISCOVER.request(namespace=namespace, service=service, selector=fields_of(selector or Selector()))
        return [instance_of(message) for message in self._connection.call(DISCOVER, request).instances]

    def _note_exit(self, error: object) -> None:
        for task in (*self._tasks, *self._cancelled):
            task._note_exit(error)

    def _close(self) -> None:
        if self._pid != os.getpid():
            return  # The parent of this forked process still uses the connection.
        with self._lock:
            self._closed = True
        with contextlib.ExitStack() as stack:
            stack.callback(self._connection.close)
            while self._cancelled:
                stack.callback(self._cancelled.pop()._say_closing)
            for task in list(self._tasks):
                stack.callback(task.close)


class Client(_BaseClient):
    """A thread-safe client of one cluster. Closing it closes its registrations and watches."""

    def register(self, instance: Instance, *, wait: bool = True) -> Registration:
        """Registers an instance and keeps it registered. With `wait=False`, the call returns before any answer.

        During an outage, the call returns after the timeout, and the registration goes on in the background.
        """
        return self._open(Registration(self._connection, instance), wait)

    def discover(self, service: str, *, namespace: str = "default", selector: Selector | None = None) -> list[Instance]:
        """Returns the selected instances, ordered by id. The default selector takes all healthy ones."""
        return self._discover(service, namespace, selector)

    def watch(
        self,
        service: str,
        *,
        namespace: str = "default",
        selector: Selector | None = None,
        cache_file: Path | None = None,
    ) -> Service:
        """Returns when the instances are known. They come from `cache_file` if no member answers in time."""
        return self._open(Service(self._connection, service, namespace, selector, cache_file))

    def follow_config(
        self,
        namespace: str,
        apply: Callable[[Config], object] | None = None,
        *,
        client_id: str = "",
        labels: Mapping[str, str] | None = None,
        zone: str = "",
        cache_file: Path | None = None,
    ) -> ConfigFollower:
        """Returns when `apply` has accepted a first configuration.

        `apply` gets each configuration, one at a time, and rejects it by raising an exception. It gets the content of
        `cache_file` if no member answers in time, or if it rejects the cluster's first configuration.
        It returns `NeedsRestart` for a configuration that takes effect only after a restart.
        Only a client with a `client_id` reports and takes part in rollouts.
        """
        if inspect.iscoroutinefunction(apply):
            raise TypeError("a coroutine function needs AsyncClient")
        identity = {"id": client_id, "labels": dict(labels or {}), "zone": zone}
        return self._open(ConfigFollower(self._connection, namespace, apply, identity, cache_file))

    def close(self, *, failed: bool = False) -> None:
        """With `failed`, or while an exception is handled, a rollout counts the program as lost."""
        self._note_exit(SystemExit(1) if failed else sys.exc_info()[1])
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _type: object, error: object, _traceback: object) -> None:
        self._note_exit(error)
        self.close()

    def _open(self, task: _Task, wait: bool = True) -> _Task:
        self._start(task)
        try:
            if wait:
                task._wait_until_ready()
        except BaseException:
            task.close()
            raise
        return task


class AsyncClient(_BaseClient):
    """Client's methods for asyncio. Use `register`, `watch` and `follow_config` with `async with`.

    Heartbeats and watches run in threads, so they continue while the event loop is busy.
    """

    def register(
        self, instance: Instance, *, wait: bool = True
    ) -> contextlib.AbstractAsyncContextManager[Registration]:
        return self._open(Registration(self._connection, instance), wait)

    async def discover(
        self, service: str, *, namespace: str = "default", selector: Selector | None = None
    ) -> list[Instance]:
        return await asyncio.to_thread(self._discover, service, namespace, selector)

    def watch(
        self,
        service: str,
        *,
        namespace: str = "default",
        selector: Selector | None = None,
        cache_file: Path | None = None,
    ) -> contextlib.AbstractAsyncContextManager[Service]:
        return self._open(Service(self._connection, service, namespace, selector, cache_file))

    def follow_config(
        self,
        namespace: str,
        apply: Callable[[Config], object] | None = None,
        *,
        client_id: str = "",
        labels: Mapping[str, str] | None = None,
        zone: str = "",
        cache_file: Path | None = None,
    ) -> contextlib.AbstractAsyncContextManager[ConfigFollower]:
        """`apply` runs in the event loop. It can be a function or a coroutine function."""
        identity = {"id": client_id, "labels": dict(labels or {}), "zone": zone}
        in_loop = None if apply is None else _in_running_loop(apply)
        return self._open(ConfigFollower(self._connection, namespace, in_loop, identity, cache_file))

    async def close(self, *, failed: bool = False) -> None:
        self._note_exit(SystemExit(1) if failed else sys.exc_info()[1])
        await asyncio.to_thread(self._close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, _type: object, error: object, _traceback: object) -> None:
        self._note_exit(error)
        await self.close()

    @contextlib.asynccontextmanager
    async def _open(self, task: _Task, wait: bool = True) -> AsyncIterator[_Task]:
        self._start(task)
        try:
            if wait:
                await asyncio.to_thread(task._wait_until_ready)
            yield task
        except asyncio.CancelledError:
            # A signal or another task's crash can be the cause. Only the client's own end shows which.
            task._is_cancelled = True
            self._cancelled.append(task)
            raise
        except BaseException as error:
            task._note_exit(error)
            raise
        finally:
            await asyncio.to_thread(task.close)


def _in_running_loop(apply: Callable[[Config], object]) -> Callable[[Config], object]:
    """Returns a function for another thread, which runs `apply` in the caller's event loop and waits for it."""
    loop = asyncio.get_running_loop()

    async def run(config: Config) -> object:
        return await result if inspect.isawaitable(result := apply(config)) else result

    def run_and_wait(config: Config) -> object:
        # The end of the loop is not a rejection, which could abort a rollout.
        if loop.is_closed():
            raise ClosedError("the event loop is closed")
        try:
            return asyncio.run_coroutine_threadsafe(run(config), loop).result()
        except concurrent.futures.CancelledError:
            raise ClosedError("the event loop has cancelled apply") from None

    return run_and_wait
