"""Carry the reports of a pool's threads to the job supervisor's loop."""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from actors.backends.job_supervisor.loop_calls import LoopCalls
from actors.backends.job_supervisor.pools.port import End, Events, working_for
from actors.core.supervisor.supervisor_protocol import PoolProblem
from actors.model.notice import Notice

_WAITING_BYTES: Final = 4 * 1024 * 1024  # then the reporting thread waits for the loop
_REPORT_BYTES: Final = 256  # counted for each report, in addition to its data


class Reports:
    """Implements `Events` for any thread, by calling `target` on the loop until it is closed."""

    def __init__(self, target: Events, on_loop: LoopCalls) -> None:
        self._target = target
        self._on_loop = on_loop
        self._waiting: list[Callable[[], None]] = []
        self._bytes = 0
        self._is_closed = False
        self._changed = threading.Condition()

    def close(self) -> None:
        """Drop all further reports, including those that are on their way."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()

    def _put(self, report: Callable[[], None], size: int = 0) -> None:
        with self._changed:
            self._changed.wait_for(lambda: self._bytes < _WAITING_BYTES or self._is_closed)
            if self._is_closed:
                return
            self._waiting.append(report)
            self._bytes += size + _REPORT_BYTES
            if len(self._waiting) == 1:
                self._on_loop(self._deliver)

    def _deliver(self) -> None:
        with self._changed:
            waiting, self._waiting, self._bytes = self._waiting, [], 0
            self._changed.notify_all()
        for report in waiting:
            if not self._is_closed:
                report()

    def _guard(self, event: Callable[..., None], key: str, *arguments: object) -> None:
        with working_for(key, self._target):
            event(key, *arguments)

    def connected(self, version: str, instance: str = "") -> None:
        """Report that the pool can be used."""
        self._put(partial(self._target.connected, version, instance))

    def problem(self, problem: PoolProblem, detail: str) -> None:
        """Report that the pool can't be used."""
        self._put(partial(self._target.problem, problem, detail))

    def listed(self, keys: Collection[str]) -> None:
        """Report which attempts the pool has."""
        self._put(partial(self._target.listed, tuple(keys)), _REPORT_BYTES * len(keys))

    def waiting(self, key: str, text: str) -> None:
        """Report what an attempt waits for."""
        self._put(partial(self._guard, self._target.waiting, key, text))

    def missing(self, key: str, text: str) -> None:
        """Report that an attempt is about to be given up."""
        self._put(partial(self._guard, self._target.missing, key, text))

    def started(self, key: str, ran_ms: int = 0) -> None:
        """Report that an attempt has started."""
        self._put(partial(self._guard, self._target.started, key, ran_ms))

    def wrote(self, key: str, position: int, stream: int, data: bytes) -> None:
        """Report a piece of an attempt's log."""
        self._put(partial(self._guard, self._target.wrote, key, position, stream, data), len(data))

    def skipped(self, key: str, position: int, text: str) -> None:
        """Report a gap of unknown size in an attempt's log."""
        self._put(partial(self._guard, self._target.skipped, key, position, text))

    def warned(self, key: str, notice: Notice) -> None:
        """Report a warning about an attempt."""
        self._put(partial(self._guard, self._target.warned, key, notice))

    def left_behind(self, key: str, text: str) -> None:
        """Report files that can't be copied out of the pool."""
        self._put(partial(self._guard, self._target.left_behind, key, text))

    def noted(self, key: str, text: str) -> None:
        """Report a sentence for an attempt's log."""
        self._put(partial(self._guard, self._target.noted, key, text))

    def ended(self, key: str, end: End) -> None:
        """Report that an attempt has ended."""
        self._put(partial(self._guard, self._target.ended, key, end))

    def crashed(self, key: str, error: BaseException) -> None:
        """Report an unexpected exception in the work for an attempt."""
        self._put(partial(self._target.crashed, key, error))
