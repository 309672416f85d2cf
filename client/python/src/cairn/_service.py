"""Watches the instances of one service, and picks among them."""

import random
from collections.abc import Collection, Sequence
from typing import Any

from ._connection import Connection
from ._errors import NoInstanceError, UnavailableError
from ._instance import Instance, Selector, fields_of, instance_of
from ._local_copy import LocalCopy
from ._settings import Path
from ._task import Follower
from ._wire import DISCOVER, WATCH

# A zone is trusted to carry this multiple of its usual load.
_ZONE_HEADROOM = 1.4


def _prefer_zone(usable: list[Instance], everything: Sequence[Instance], zone: str) -> list[Instance]:
    inside = [each for each in usable if each.zone == zone]
    if len(inside) in (0, len(usable)):
        return usable
    whole = sum(each.weight for each in everything if each.zone == zone and each.priority == inside[0].priority)
    stays = random.random() * whole <= sum(each.weight for each in inside) * _ZONE_HEADROOM
    return inside if stays else [each for each in usable if each.zone != zone]


class Service(Follower[list[Instance]]):
    """The instances of a service. They stay known while the cluster is away."""

    def __init__(
        self, connection: Connection, name: str, namespace: str, selector: Selector | None, cache_file: Path | None
    ) -> None:
        super().__init__(connection, f"service {name}")
        self._request = WATCH.request(namespace=namespace, service=name, selector=fields_of(selector or Selector()))
        subject = self._request.SerializeToString(deterministic=True)
        self._copy = LocalCopy(cache_file, subject) if cache_file else None
        self._known: dict[str, tuple[Instance, Any]] = {}  # Each instance has its message beside it, for the file.
        self._credits: dict[str, int] = {}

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
        with self._changed:
            usable = [each for each in self._state or () if each.healthy and each.id not in avoid]
            if not usable:
                raise NoInstanceError(f"{self._name} has no healthy instance")
            usable = [each for each in usable if each.weight] or usable
            priority = min(each.priority for each in usable)
            usable = [each for each in usable if each.priority == priority]
            if from_zone:
                usable = _prefer_zone(usable, self._state or (), from_zone)
            # This is the smooth weighted round robin.
            for each in usable:
                self._credits[each.id] = self._credits.get(each.id, 0) + (each.weight or 1)
            chosen = max(usable, key=lambda each: self._credits[each.id])
            self._credits[chosen.id] -= sum(each.weight or 1 for each in usable)
            return chosen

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
            if response.full_state:
                self._known.clear()
            if response.full_state or changes:
                self._take(changes)
            changes = []
            self._request.after_revision = response.header.revision
            self._set_outcome(None)

    def _take(self, changes: list[Any]) -> None:
        for change in changes:
            if change.removed:
                self._known.pop(change.instance.id, None)
            else:
                self._known[change.instance.id] = (instance_of(change.instance), change.instance)
        ordered = [self._known[key] for key in sorted(self._known)]
        with self._changed:
            self._credits = {key: credit for key, credit in self._credits.items() if key in self._known}
            self._publish([instance for instance, _ in ordered])
        if self._copy:
            self._copy.save(DISCOVER.response(instances=[message for _, message in ordered]))
