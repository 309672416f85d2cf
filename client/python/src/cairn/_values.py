"""One whole configuration, and its values as numbers, booleans, durations and JSON."""

import datetime
import json
import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, TypeVar

_T = TypeVar("_T")

_BOOLEANS = {**dict.fromkeys(["true", "yes", "on", "1"], True), **dict.fromkeys(["false", "no", "off", "0"], False)}
_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_DURATION_PART = r"([0-9]+(?:\.[0-9]+)?)(ms|s|m|h|d)"


def _matching(pattern: str, text: str) -> str:
    if not re.fullmatch(pattern, text):
        raise ValueError
    return text


def _parse_int(text: str) -> int:
    return int(_matching(r"[+-]?[0-9]+", text))


def _parse_float(text: str) -> float:
    number = float(_matching(r"[+-]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][+-]?[0-9]+)?", text))
    if not math.isfinite(number):
        raise ValueError
    return number


def _parse_duration(text: str) -> datetime.timedelta:
    parts = re.findall(_DURATION_PART, _matching(f"({_DURATION_PART})+", text))
    return datetime.timedelta(seconds=sum(float(number) * _SECONDS[unit] for number, unit in parts))


def _parse_json(text: str) -> Any:
    # JSON has no NaN and no Infinity, and _parse_float refuses both.
    return json.loads(text, parse_constant=_parse_float)


class Config(Mapping[str, str]):
    """One whole configuration, as a read-only mapping of keys to values.

    `release` is the number of the namespace's own release, or 0 if it has none. `version` also covers the releases of
    the parents. `from_cache` is true if the configuration comes from the local copy. `secret_keys` names the secrets.

    The typed getters return `default` for a missing key. They raise ValueError for a value of another type.
    """

    def __init__(
        self,
        items: Mapping[str, str],
        release: int,
        version: str,
        from_cache: bool = False,
        secret_keys: Iterable[str] = (),
    ) -> None:
        self._items = dict(items)
        self.release, self.version, self.from_cache = release, version, from_cache
        self.secret_keys = frozenset(secret_keys)

    def __getitem__(self, key: str) -> str:
        return self._items[key]

    def __iter__(self) -> Iterator[str]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)

    def __repr__(self) -> str:
        # Values may be secrets, so they stay out of logs.
        return f"<Config release={self.release} items={len(self)}>"

    def get_int(self, key: str, default: int) -> int:
        return self._get(key, default, _parse_int, "an integer")

    def get_float(self, key: str, default: float) -> float:
        return self._get(key, default, _parse_float, "a number")

    def get_bool(self, key: str, default: bool) -> bool:
        return self._get(key, default, lambda text: _BOOLEANS[text.lower()], "true or false")

    def get_duration(self, key: str, default: datetime.timedelta) -> datetime.timedelta:
        return self._get(key, default, _parse_duration, "a duration such as 1m30s")

    def get_json(self, key: str, default: Any = None) -> Any:
        return self._get(key, default, _parse_json, "JSON")

    def _get(self, key: str, default: _T, parse: Callable[[str], _T], what: str) -> _T:
        if key not in self:
            return default
        try:
            return parse(self[key].strip())
        except (ValueError, KeyError, OverflowError):
            # The parser's own error could quote a secret.
            raise ValueError(f"the value of {key} is not {what}") from None


def without_secrets(text: str, config: Config) -> str:
    """Replaces each secret of the configuration in a message of the program, also where repr() has escaped it."""
    values = {config[key].strip() for key in config.secret_keys} - {""}
    for form in sorted(values | {repr(value)[1:-1] for value in values}, key=len, reverse=True):
        text = text.replace(form, "(secret)")
    return text
