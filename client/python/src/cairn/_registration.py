"""Keeps one instance registered."""

import contextlib
import time
from typing import Any

import grpc

from ._connection import Connection, log
from ._errors import ClosedError, Error, RefusedError, UnavailableError
from ._instance import Instance, State, fields_of
from ._task import Task
from ._wire import DEREGISTER, DRAIN, HEARTBEAT, REGISTER, plain_text

_CODE_NAMES = {code.value[0]: code.name for code in grpc.StatusCode}


def _check_result(response: Any) -> None:
    if (result := response.results[0]).code:
        raise RefusedError(result.error, _CODE_NAMES.get(result.code, "UNKNOWN"))


class Registration(Task):
    """Sends three heartbeats in each TTL, and registers the instance again if the registry has lost it."""

    def __init__(self, connection: Connection, instance: Instance) -> None:
        super().__init__(connection, f"registration of {instance.service}/{instance.id}")
        self._request = REGISTER.request(instances=[fields_of(instance)])
        self._instance = instance
        self._health = (instance.state, "")
        self._generation = 0  # 0: the instance is not registered.
        self._ttl_s = 0
        self._warning = ""  # The last one that was logged.
        self._drain_note: str | None = None  # None: the program has not asked for a drain.
        self._drained = 0  # The generation that is draining.
        connection.name = connection.name or instance.service

    @property
    def registered(self) -> bool:
        """False until the cluster has accepted the instance for the first time."""
        return self._generation != 0

    def drain(self, note: str = "") -> None:
        """Takes the instance out of use, so that it can finish its work before `close`.

        The call waits up to the client's timeout. If it raises, the drain is still sent as soon as possible.
        """
        self._raise_after_fork()
        with self._changed:
            self._drain_note = plain_text(note)
            self._notify()
            self._changed.wait_for(lambda: self._is_drained() or self._stop.is_set(), self._connection.timeout)
            if self._is_drained():
                return
            if self._stop.is_set():
                raise ClosedError(f"{self._name} is closed")
            raise self._error or UnavailableError(f"no member has answered within {self._connection.timeout:g} s")

    def set_state(self, state: State, note: str = "") -> None:
        """Changes the health that the instance reports. This call does not wait for the cluster."""
        if state not in (State.STARTING, State.PASSING, State.WARNING, State.CRITICAL):
            raise ValueError("an instance can report STARTING, PASSING, WARNING or CRITICAL")
        self._note_fork()
        with self._changed:
            self._health = (state, plain_text(note))
            self._notify()

    def close(self) -> None:
        """Deregisters the instance. If the cluster is away, the instance expires with its TTL."""
        if self._is_forked():
            return  # The instance belongs to the parent.
        super().close()
        with self._changed:
            generation, self._generation = self._generation, 0
        if generation:
            # The generation protects a successor that has registered the same id.
            request = DEREGISTER.request(instances=[self._id(generation)])
            try:
                self._connection.call(DEREGISTER, request)
            except Error as error:
                log.warning("%s: cannot deregister: %s", self._name, error)

    def _is_drained(self) -> bool:
        return self._drained == self._generation != 0

    def _wait_until_ready(self) -> None:
        """An outage is no reason to fail, because the thread registers the instance when the cluster returns."""
        with contextlib.suppress(UnavailableError):
            super()._wait_until_ready()

    def _id(self, generation: int) -> dict[str, object]:
        own = self._instance
        return {"namespace": own.namespace, "service": own.service, "id": own.id, "generation": generation}

    def _step(self) -> None:
        started, health, drain_note = time.monotonic(), self._health, self._drain_note
        if not (self._generation and self._send_heartbeat(*health)):
            self._register(health[0])
        # A registration ends a drain, so each new generation is drained again.
        if drain_note is not None and not self._is_drained():
            request = DRAIN.request(instance=self._id(self._generation), note=drain_note)
            self._connection.call(DRAIN, request, self._stop)
            self._drained = self._generation
        self._set_outcome(None)
        pause = started + self._ttl_s / 3 - time.monotonic() if self._ttl_s else None
        with self._changed:
            self._changed.wait_for(
                lambda: self._stop.is_set() or (self._health, self._drain_note) != (health, drain_note), pause
            )

    def _send_heartbeat(self, state: State, note: str) -> bool:
        """Returns False if the registry does not know this generation of the instance."""
        heartbeat = {"instance": self._id(self._generation), "state": state, "note": note}
        request = HEARTBEAT.request(heartbeats=[heartbeat])
        # A member that hangs must leave time to reach another one within the TTL.
        attempt_timeout = max(self._ttl_s / 4, 1) if self._ttl_s else None
        return not self._connection.call(HEARTBEAT, request, self._stop, attempt_timeout).not_found

    def _register(self, state: State) -> None:
        self._request.instances[0].state = state
        result = self._connection.call(REGISTER, self._request, self._stop, check=_check_result).results[0]
        self._generation, self._ttl_s = result.generation, result.ttl_s
        if result.warning not in ("", self._warning):
            self._warning = result.warning
            log.warning("%s: %s", self._name, result.warning)
