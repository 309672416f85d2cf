"""Follows a configuration, passes each version to the program, and reports the program's answer."""

import dataclasses
import secrets
import sys
import threading
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ._connection import Connection, log
from ._errors import ClosedError, Error, RefusedError, RejectedError, UnavailableError
from ._local_copy import LocalCopy
from ._settings import Path
from ._task import PAUSE_AFTER_ERROR_S, Follower
from ._values import Config, without_secrets
from ._wire import GET_CONFIG, REPORT_CONFIG, WATCH_CONFIG, plain_text

_FIRST_REPORT_PAUSE_S = 0.1
_WITHHELD = "the reason is withheld, because it may quote a secret: see cairn config clients or describe with --reveal"


def _config_of(items: Iterable[Any], names: Any, from_cache: bool = False) -> Config:
    """`names` is a message with a release and a version."""
    ordered = sorted(items, key=lambda item: str(item.key))
    secret_keys = [item.key for item in ordered if item.secret]
    return Config({item.key: item.value for item in ordered}, names.release, names.version, from_cache, secret_keys)


@dataclasses.dataclass(frozen=True)
class NeedsRestart:
    """`apply` returns this to accept a configuration that the program uses only after a restart."""

    why: str = ""
    """Operators see it, so it should name the keys."""


class ConfigFollower(Follower[Config]):
    """The newest configuration that the program has accepted. It stays known while the cluster is away."""

    def __init__(
        self,
        connection: Connection,
        namespace: str,
        apply: Callable[[Config], object] | None,
        identity: Mapping[str, object],
        cache_file: Path | None,
    ) -> None:
        super().__init__(connection, f"configuration {namespace}")
        self._request = WATCH_CONFIG.request(namespace=namespace, client=identity)
        if self._request.client.id:
            self._request.client.run_id = secrets.token_hex(8)
        self._apply = apply
        self._applying = threading.Lock()
        self._copy = LocalCopy(cache_file, namespace.encode()) if cache_file else None
        self._items: dict[str, Any] = {}  # The messages of `_received`, by key.
        self._received: Config | None = None
        self._rejection: str | None = None  # The reason why the program rejected `_received`.
        self._restart: str | None = None  # The reason why the accepted configuration needs a restart.
        self._ailment: str | None = None  # The reason why the program is unhealthy.
        self._verdict: Any = None  # The last report of the open stream, without the program's health.
        self._report: Any = None  # The report that the member of the open stream has not counted yet.
        self._has_had_secrets = False
        self._keeps_unknown = False  # The cluster has never heard of the namespace, so the program keeps its release.
        self._is_judging = False  # The program has a configuration, and its report does not exist yet.
        self._reporter = threading.Thread(target=self._send_reports, name=f"cairn: reports of {namespace}", daemon=True)

    @property
    def current(self) -> Config:
        self._note_fork()
        assert self._state is not None, "the client returns only followers that have a configuration"
        return self._state

    @property
    def stale(self) -> bool:
        """Also true while the program keeps a release of a namespace that the cluster has never heard of."""
        return super().stale or self._keeps_unknown

    def set_unhealthy(self, why: str) -> None:
        """Says that the program does not work at present. A rollout's guard counts it until `set_healthy`."""
        self._set_health(plain_text(without_secrets(str(why), self.current)))

    def set_healthy(self) -> None:
        self._set_health(None)

    def _set_health(self, ailment: str | None) -> None:
        self._note_fork()
        with self._changed:
            if ailment != self._ailment:
                self._ailment = ailment
                self._queue_report()

    def _queue_report(self) -> None:
        """The caller holds `_changed`."""
        if self._verdict is None:
            return
        self._report = report = REPORT_CONFIG.request()
        report.CopyFrom(self._verdict)
        if self._ailment is not None:
            report.unhealthy = True
            report.reason = report.reason if report.rejected else self._ailment
        self._changed.notify_all()

    def close(self) -> None:
        """Ends the watch. A pending report is sent first, because a program often exits right after a rejection.

        A rollout then does not count the program as lost, unless it closes because of an exception.
        """
        if self._thread is not threading.current_thread() and not self._is_forked():
            with self._changed:
                self._changed.wait_for(lambda: self._report is None and not self._is_judging, self._connection.timeout)
        self._note_exit(sys.exc_info()[1])
        if not self._stop.is_set() and not self._is_forked() and not self._is_cancelled:
            self._say_closing()
        super().close()

    def _say_closing(self) -> None:
        client = self._request.client
        if not client.id or self._received is None or self._ends_by_error:
            return
        closing = REPORT_CONFIG.request(
            namespace=self._request.namespace, client_id=client.id, run_id=client.run_id, closing=True
        )
        self._connection.call_before_closing(REPORT_CONFIG, closing)

    def _run(self) -> None:
        self._reporter.start()
        super()._run()
        self._reporter.join()

    def _wait_until_ready(self) -> None:
        failure: Error | None = None
        try:
            super()._wait_until_ready()
        except UnavailableError as error:
            failure = error
        with self._applying:
            if self._state is not None:
                return
            saved = self._copy.load(GET_CONFIG.response) if self._copy else None
            rejection = self._offer(_config_of(saved.items, saved, from_cache=True)) if saved else None
            if saved and rejection is None:
                return
        raise failure or RejectedError(
            f"{self._name} was rejected: {self._loggable(str(self._rejection or rejection))}"
        )

    def _step(self) -> None:
        parts: list[Any] = []
        try:
            for response in self._responses(WATCH_CONFIG, self._request, lambda part: bool(part.complete)):
                parts.append(response)
                if not response.complete:
                    continue
                self._is_judging = True
                report = self._take(parts) if response.version else None  # Progress has no version.
                # The request never names `after_version`. A member would then stay silent until the next change, like
                # a member that hangs. So each stream starts with a full state, and the new member gets its own report.
                self._request.after_revision = response.header.revision
                parts = []
                with self._changed:
                    if report is not None and report.client_id:
                        self._verdict = report
                        self._queue_report()
                    self._is_judging = False
                    self._set_outcome(None)
        finally:
            with self._changed:
                self._verdict, self._report, self._is_judging = None, None, False
                self._changed.notify_all()

    def _take(self, parts: list[Any]) -> Any:
        """Offers a configuration to the program unless it is a repeat, and returns the report or None."""
        before = self._received
        if any(part.full_state for part in parts):
            self._items = {}
        for part in parts:
            for key in part.removed:
                self._items.pop(key, None)
            self._items.update((item.key, item) for item in part.items)
        kept_before = self._keeps_unknown
        self._keeps_unknown = parts[-1].unknown_namespace and self._has_release()
        if self._keeps_unknown:
            if not kept_before:
                log.warning("%s is unknown to the cluster, which may have lost its data: keeping it", self._name)
            return None
        config = self._received = _config_of(self._items.values(), parts[-1])
        if config.release == 0 and (before is None or before.release != 0):
            log.warning("%s does not exist: check its name, or publish a release", self._name)
        # A restored cluster can use a version again for other items.
        if before is None or before.version != config.version or before != config:
            with self._applying:
                self._rejection = self._offer(config)
            if self._rejection is None and self._copy:
                saved = GET_CONFIG.response(items=self._items.values(), release=config.release, version=config.version)
                self._copy.save(saved.SerializeToString())
        return REPORT_CONFIG.request(
            namespace=self._request.namespace,
            client_id=self._request.client.id,
            run_id=self._request.client.run_id,
            version=config.version,
            rejected=self._rejection is not None,
            needs_restart=True if self._rejection is None and self._restart is not None else None,
            reason=self._restart if self._rejection is None else self._rejection,
        )

    def _has_release(self) -> bool:
        """A program that starts has the release of its local copy."""
        if self._state is not None:
            return self._state.release != 0
        saved = self._copy.load(GET_CONFIG.response) if self._copy and self._copy.exists() else None
        return bool(saved and saved.release)

    def _offer(self, config: Config) -> str | None:
        """Passes a configuration to the program. Returns the reason of a rejection, or None."""
        self._has_had_secrets |= bool(config.secret_keys)
        try:
            answer = None if self._apply is None else self._apply(config)
        except ClosedError:
            raise
        except Exception as error:
            reason = plain_text(without_secrets(str(error), config) or type(error).__name__)
            log.warning("rejected release %d: %s (%s)", config.release, self._loggable(reason), self._name)
            return reason
        self._restart = (
            plain_text(without_secrets(str(answer.why), config)) if isinstance(answer, NeedsRestart) else None
        )
        self._publish(config)
        return None

    def _loggable(self, reason: str) -> str:
        """A reason can quote any part of a secret, which no search finds."""
        return _WITHHELD if self._has_had_secrets else reason

    def _send_reports(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._stop.is_set() or self._report is not None)
                if self._stop.is_set():
                    return
                report = self._report
            self._deliver(report)

    def _deliver(self, report: Any) -> None:
        """Repeats a report until it is counted or replaced, or its stream has ended."""

        def is_obsolete() -> bool:
            return self._stop.is_set() or self._report is not report

        pause, has_warned = _FIRST_REPORT_PAUSE_S, False
        while True:
            try:
                counted = self._connection.call(REPORT_CONFIG, report, self._stop).counted
            except Error as error:
                if isinstance(error, RefusedError) and not has_warned:
                    has_warned = True
                    log.warning("%s: cannot report: %s", self._name, error)
                counted = False
            with self._changed:
                if counted and self._report is report:
                    self._report = None
                    self._changed.notify_all()
                if self._changed.wait_for(is_obsolete, pause):
                    return
            pause = min(2 * pause, PAUSE_AFTER_ERROR_S)
