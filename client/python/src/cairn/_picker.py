"""Picks among the instances of one list, at a cost that does not grow with the list.

The usable instances of one rank lie side by side on a line, ordered by zone, and each is as long as its weight.
A pick takes a point of that line. It cuts out the avoided instances and the unwanted zones first.
"""

import bisect
import collections
import functools
import itertools
import math
import operator
import random
from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from typing import Any, Generic, TypeVar

from ._instance import Instance, State

_T = TypeVar("_T")
_Span = tuple[int, int]  # the start and the length of a part of the line

_HEALTHY = frozenset((State.PASSING, State.WARNING))
# A zone is trusted to carry this multiple of its usual load.
_ZONE_HEADROOM = 1.4
# Steps of this share of a circle, the golden section, spread most evenly over it.
_GOLDEN_STEP = 0.381966
_TRIED_STEPS = 64
_MOST_RETRY_KINDS = 1024


def _unevenness(step: int, length: int) -> float:
    """The largest term of the continued fraction. After a large one, points return to the same places for long."""
    largest = 0
    while step:
        largest, step, length = max(largest, length // step), length % step, step
    return largest if length == 1 else math.inf


@functools.lru_cache(_MOST_RETRY_KINDS)
def _step_of(length: int) -> int:
    """Returns a step that has no common divisor with `length`, and spreads evenly."""
    first = int(length * _GOLDEN_STEP)
    step = min(range(first, first + _TRIED_STEPS), key=lambda step: _unevenness(step, length)) % length
    return min(step, length - step)


class Rotations:
    """Counts the picks of each kind of request. The counts outlive a list, so that a change starts no new round."""

    def __init__(self) -> None:
        self._counts: dict[Hashable, Iterator[int]] = collections.defaultdict(lambda: itertools.count(1))
        # Most retries avoid other ids than the last one, and must not all start at the same instance.
        self._retries: dict[Hashable, Iterator[int]] = collections.defaultdict(
            lambda: itertools.count(random.getrandbits(28))
        )

    def next_point(self, zone_side: Hashable, avoid: frozenset[str], length: int) -> int:
        """Returns each point below `length` once in `length` calls."""
        if len(self._retries) > _MOST_RETRY_KINDS:
            self._retries.clear()
        count = self._retries[zone_side, avoid] if avoid else self._counts[zone_side]
        return next(count) * _step_of(length) % length


class _Lazy(Generic[_T]):
    """As functools.cached_property, whose lock in Python 3.11 can stay held in a forked child."""

    def __init__(self, make: Callable[[Any], _T]) -> None:
        self._make = make

    def __get__(self, owner: object, _type: object) -> _T:
        value = vars(owner)[self._make.__name__] = self._make(owner)
        return value


class _Line:
    def __init__(self, instances: list[Instance]) -> None:
        self.instances = sorted(instances, key=operator.attrgetter("zone"))
        weights = [each.weight or 1 for each in self.instances]
        # Equal weights then take strict turns.
        unit = math.gcd(*weights)
        self.starts = [0, *itertools.accumulate(weights if unit == 1 else [weight // unit for weight in weights])]
        self.weight_of_point = unit if instances[0].weight else 0

    @_Lazy
    def _places(self) -> dict[str, int]:
        return {each.id: place for place, each in enumerate(self.instances)}

    @_Lazy
    def zones(self) -> dict[str, _Span]:
        zones, place = {}, 0
        for zone, count in collections.Counter([each.zone for each in self.instances]).items():
            zones[zone] = (self.starts[place], self.starts[place + count] - self.starts[place])
            place += count
        return zones

    def spans_of(self, ids: frozenset[str]) -> list[_Span]:
        places, starts = self._places, self.starts
        return sorted([(starts[at], starts[at + 1] - starts[at]) for at in map(places.get, ids) if at is not None])


class Picker:
    """Threads may share it."""

    def __init__(self, instances: Sequence[Instance], rotations: Rotations) -> None:
        self._instances, self._rotations = instances, rotations

    @_Lazy
    def _lines(self) -> list[_Line]:
        """The best rank comes first."""
        ranks = collections.defaultdict(list)
        for each in self._instances:
            if each.state in _HEALTHY:
                ranks[not each.weight, each.priority].append(each)
        return [_Line(ranks[rank]) for rank in sorted(ranks)]

    @_Lazy
    def _zone_weights(self) -> dict[tuple[str, int], int]:
        """By zone and priority. Unhealthy instances count too."""
        weights: dict[tuple[str, int], int] = collections.defaultdict(int)
        for each in self._instances:
            weights[each.zone, each.priority] += each.weight
        return weights

    def pick(self, avoid: Collection[str], zone: str) -> Instance | None:
        avoided = frozenset([avoid] if isinstance(avoid, str) else avoid)
        for line in self._lines:
            holes = line.spans_of(avoided) if avoided else []
            if length := line.starts[-1] - sum([size for _, size in holes]):
                break
        else:
            return None
        side = None
        if zone and zone in line.zones:
            start, size = line.zones[zone]
            inner = [hole for hole in holes if start <= hole[0] < start + size]
            inside = size - sum([size for _, size in inner])
            if 0 < inside < length:
                whole = self._zone_weights[zone, line.instances[0].priority]
                stays = random.random() * whole <= inside * line.weight_of_point * _ZONE_HEADROOM
                side = (zone, stays)
                if stays:
                    holes, length = [(0, start), *inner], inside
                else:
                    holes, length = sorted({*holes}.difference(inner) | {(start, size)}), length - inside
        point = self._rotations.next_point(side, avoided, length)
        for start, size in holes:
            if point >= start:
                point += size
        return line.instances[bisect.bisect_right(line.starts, point) - 1]
