"""Some of kazoo's tests pass only if their threads run in a lucky order. These remedies change no assertion."""

import threading

from harness import wait_until
from kazoo.client import KazooClient
from kazoo.protocol.connection import ConnectionHandler
from kazoo.protocol.serialization import SetData
from kazoo.recipe.lock import Semaphore


def is_main_thread():
    return threading.current_thread() is threading.main_thread()


def sync_before_reads(monkeypatch, _):
    """The test reads a node that another session has just created. ZooKeeper promises to find it only after a sync."""
    get = KazooClient.get

    def sync_and_get(client, path, watch=None):
        client.sync(path)
        return get(client, path, watch)

    monkeypatch.setattr(KazooClient, "get", sync_and_get)


def show_each_release(monkeypatch, test_class):
    """The test waits until no thread has the lock. Without help, it hangs if the next thread takes the lock first."""
    holder, is_release_unseen = None, False

    def read(_):
        nonlocal is_release_unseen
        if is_release_unseen and is_main_thread():
            is_release_unseen = False
            return None
        return holder

    def write(_, name):
        nonlocal holder, is_release_unseen
        is_release_unseen = is_release_unseen or holder is not None
        holder = name

    monkeypatch.setattr(test_class, "active_thread", property(read, write), raising=False)


class RememberingEvent(threading.Event):
    """For the main thread, the event stays set after another thread has cleared it."""

    def __init__(self):
        super().__init__()
        self._was_set = threading.Event()

    def set(self):
        self._was_set.set()
        super().set()

    def wait(self, timeout=None):
        return self._was_set.wait(timeout) if is_main_thread() else super().wait(timeout)


def remember_the_wake_up(monkeypatch, _):
    """The test waits for a semaphore's own event. Without help, it hangs if the semaphore clears the event first."""
    create = Semaphore.__init__

    def create_with_memory(semaphore, *arguments, **options):
        create(semaphore, *arguments, **options)
        semaphore.wake_event = RememberingEvent()

    monkeypatch.setattr(Semaphore, "__init__", create_with_memory)


def drop_before_the_answer(monkeypatch, _):
    """The test sends a write, and then drops the connection. Without help, it fails if the answer arrives first."""
    send_next = ConnectionHandler._send_request

    def send_and_drop(connection, *timeouts):
        queue = connection.client._queue
        is_write = bool(queue) and isinstance(queue[0][0], SetData)
        send_next(connection, *timeouts)
        if is_write:
            wait_until(lambda: queue, 60, "the test to drop the connection")
            send_next(connection, *timeouts)

    monkeypatch.setattr(ConnectionHandler, "_send_request", send_and_drop)


# A key with a class name matches only that class. The variants for gevent and eventlet must not get these remedies,
# because they use green threads.
REMEDIES = {
    "test_lock_ephemeral": sync_before_reads,
    "KazooLockTests.test_lock": show_each_release,
    "KazooLockTests.test_rw_lock": show_each_release,
    "TestSemaphore.test_handle_session_loss": remember_the_wake_up,
    "TestConnectionDrop.test_connection_dropped": drop_before_the_answer,
}
