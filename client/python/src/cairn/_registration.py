"""Keeps one instance registered."""

import time
from typing import Any

import grpc

from ._connection import Connection, log
from ._errors import Error, RefusedError
from ._instance import Instance, State, fields_of
from ._task import Task
from ._wire import DEREGISTER, HEARTBEAT, REGISTER, plain_text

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

    def set_state(self, state: State, note: str = "") -> None:
        """Changes the health that the instance reports. This call does not wait for the cluster."""
        if state not in (State.STARTING, State.PASSING, State.WARNING, State.CRITICAL):
            raise ValueError("an instance can report STARTING, PASSING, WARNING or CRITICAL")
        with self._changed:
            self._health = (state, plain_text(note))
            self._notify()

    def close(self) -> None:
        """Deregisters the instance. If the cluster is away, the instance expires with its TTL."""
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

    def _id(self, generation: int) -> dict[str, object]:
        own = self._instance
        return {"namespace": own.namespace, "service": own.service, "id": own.id, "generation": generation}

    def _step(self) -> None:
        started, health = time.monotonic(), self._health
        if not (self._generation and self._send_heartbeat(*health)):
            self._register(health[0])
        self._set_outcome(None)
        pause = started + self._ttl_s / 3 - time.monotonic() if self._ttl_s else None
        with self._changed:
            self._changed.wait_for(lambda: self._stop.is_set() or self._health != health, pause)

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
