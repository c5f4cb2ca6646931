"""Carry the reports of a pool's threads to the job supervisor's loop."""

from __future__ import annotations

import threading
from collections.abc import Callable, Collection
from functools import partial
from typing import Final

from actors.core.supervisor.supervisor_protocol import PoolProblem
from actors.runners.job_supervisor.loop_calls import LoopCalls
from actors.runners.job_supervisor.pools.port import Events, working_for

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

    def connected(self, version: str, instance: str = "") -> None:
        """Report that the pool can be used."""
        self._put(partial(self._target.connected, version, instance))

    def problem(self, problem: PoolProblem, detail: str) -> None:
        """Report that the pool can't be used."""
        self._put(partial(self._target.problem, problem, detail))

    def listed(self, keys: Collection[str]) -> None:
        """Report which attempts the pool has."""
        self._put(partial(self._target.listed, tuple(keys)), _REPORT_BYTES * len(keys))

    def __getattr__(self, event: str) -> Callable[..., None]:
        """Return any other method of `Events`. All of those concern one attempt."""
        deliver = getattr(self._target, event)

        def guarded(key: str, *arguments: object) -> None:
            with working_for(key, self._target):
                deliver(key, *arguments)

        def report(key: str, *arguments: object) -> None:
            size = sum(len(data) for data in arguments if isinstance(data, bytes))
            self._put(partial(guarded, key, *arguments), size)

        return report
