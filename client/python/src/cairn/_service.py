"""Watches the instances of one service, and picks among them."""

import bisect
import operator
import threading
import time
from collections.abc import Collection
from typing import Any

from ._connection import Connection
from ._errors import NoInstanceError, UnavailableError
from ._instance import Instance, Selector, fields_of, instance_of
from ._local_copy import LocalCopy
from ._picker import Picker, Rotations
from ._settings import Path
from ._task import Follower
from ._wire import DISCOVER, WATCH

# The file rests after each write, and a long list longer. Writing then takes a small share of the CPU.
_LEAST_PAUSE_S = 0.5
_PAUSE_PER_INSTANCE_S = 0.0005


class Service(Follower[list[Instance]]):
    """The instances of a service. They stay known while the cluster is away."""

    def __init__(
        self, connection: Connection, name: str, namespace: str, selector: Selector | None, cache_file: Path | None
    ) -> None:
        super().__init__(connection, f"service {name}")
        self._request = WATCH.request(namespace=namespace, service=name, selector=fields_of(selector or Selector()))
        subject = self._request.SerializeToString(deterministic=True)
        self._copy = LocalCopy(cache_file, subject) if cache_file else None
        self._known: list[Instance] = []  # ordered by id
        self._encoded: list[bytes] = []  # the same instances as parts of the file, if there is one
        self._has_unsaved = threading.Event()
        self._is_saved, self._saved_at = True, 0.0
        self._rotations = Rotations()
        self._picker = Picker((), self._rotations)

    @property
    def instances(self) -> list[Instance]:
        """The selected instances, ordered by id."""
        self._note_fork()
        return list(self._state or ())

    def pick(self, avoid: Collection[str] = (), *, from_zone: str = "") -> Instance:
        """Returns a healthy instance whose id is not in `avoid`, or raises NoInstanceError. This call is local.

        The instances of the lowest priority take turns by weight. Weight 0 serves only if no other instance can.
        Picks stay in `from_zone` until less than 5/7 of its weight is usable.
        """
        self._note_fork()
        chosen = self._picker.pick(avoid, from_zone)
        if chosen is None:
            raise NoInstanceError(f"{self._name} has no healthy instance")
        return chosen

    def _publish(self, state: list[Instance]) -> None:
        self._picker = Picker(state, self._rotations)
        super()._publish(state)

    def _run(self) -> None:
        if self._copy is None:
            return super()._run()
        writer = threading.Thread(target=self._keep_copy, name=f"cairn: copy of {self._name}", daemon=True)
        writer.start()
        try:
            return super()._run()
        finally:
            self._has_unsaved.set()
            writer.join()
            self._save()

    def _keep_copy(self) -> None:
        while not self._stop.is_set() and self._has_unsaved.wait() and not self._stop.wait(self._pause_s()):
            self._has_unsaved.clear()
            self._save()

    def _pause_s(self) -> float:
        rest = max(_LEAST_PAUSE_S, _PAUSE_PER_INSTANCE_S * len(self._known))
        return max(0, self._saved_at + rest - time.monotonic())

    def _save(self) -> None:
        with self._changed:
            if self._copy is None or self._is_saved:
                return
            data, self._is_saved = b"".join(self._encoded), True
        if not self._copy.save(data):
            self._is_saved = False  # The next change tries again, and so does the end.
        self._saved_at = time.monotonic()

    def _wait_until_ready(self) -> None:
        try:
            super()._wait_until_ready()
        except UnavailableError:
            saved = self._copy.load(DISCOVER.response) if self._copy else None
            with self._changed:
                if self._state is None:
                    if saved is None:
                        raise
                    self._publish([instance_of(message) for message in saved.instances])

    def _step(self) -> None:
        changes: list[Any] = []
        for response in self._responses(WATCH, self._request, lambda part: bool(part.full_state_end)):
            changes += response.changes
            if response.full_state and not response.full_state_end:
                # If the stream breaks now, the next one must start with a full state too.
                self._request.after_revision = 0
                continue
            if response.full_state or changes:
                self._take(changes, response.full_state)
            changes = []
            self._request.after_revision = response.header.revision
            self._set_outcome(None)

    def _take(self, changes: list[Any], is_full_state: bool) -> None:
        with self._changed:
            if is_full_state:
                self._known, self._encoded = [], []
            for change in changes:
                self._apply(change)
            self._is_saved = False
            self._publish(self._known.copy())
        if self._saved_at:
            self._has_unsaved.set()
        else:
            self._save()  # A short program may end without closing its watch.

    def _apply(self, change: Any) -> None:
        message = change.instance
        start = bisect.bisect_left(self._known, message.id, key=operator.attrgetter("id"))
        is_known = start < len(self._known) and self._known[start].id == message.id
        place = slice(start, start + is_known)
        self._known[place] = [] if change.removed else [instance_of(message)]
        if self._copy:
            self._encoded[place] = (
                [] if change.removed else [DISCOVER.response(instances=[message]).SerializeToString()]
            )
