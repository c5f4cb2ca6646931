"""Tell the scheduler which attempts of this node have a request that waits for other work.

A client repeats its request after a restart of the node, so nothing has to be stored.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from actors import addresses
from actors.core.job.abandonment import Awaited
from actors.core.job.calls import has_finished
from actors.core.placement import NodeRoom
from actors.core.python.function_name import function_of
from actors.core.scheduling.stalls import why_endless
from actors.core.scheduling.wait_log import WaitLog
from actors.core.store.view import View
from actors.errors import Conflict
from actors.execution.scheduler import WaitsChanged
from actors.model import keys
from actors.model.wait import Wait
from actors.runtime import Clock, LoopHost
from jobd.api.gateway.reads import Reads

_LISTED_JOBS: Final = 8  # of one attempt; the others are listed as these finish
_BETWEEN_POLLS_S: Final = 1.0
_FIRST_CHECK_S: Final = 0.25


@dataclass(eq=False)
class _Request:
    job_id: str
    is_untimed: bool


class JobWaits:
    """`rooms` returns the live nodes. The attempt "" stands for a caller that is no job here."""

    def __init__(
        self,
        host: LoopHost,
        view: View,
        reads: Reads,
        *,
        node: str,
        clock: Clock,
        rooms: Callable[[], Iterable[NodeRoom]],
    ) -> None:
        self._host = host
        self._view = view
        self._reads = reads
        self._node = node
        self._clock = clock
        self._rooms = rooms
        self._requests: dict[str, list[_Request]] = {}  # by attempt
        self._waits: dict[str, Wait] = {}  # as they were last reported
        self._changed: set[str] = set()
        self._log = WaitLog(view)

    def awaited(self, attempt: str, since_s: float) -> Awaited:
        """Return the jobs for which an attempt has waited in vain since a monotonic time."""
        return self._log.since(attempt, since_s, self._rooms, self._clock.now_ms())

    def local_attempt(self, job_id: str, task: int) -> str:
        """Return the attempt of a task if it runs on this node, or ""."""
        for key, entry in self._view.scan(keys.attempts_of(job_id)):
            is_here = entry.record.node == self._node and not entry.record.pool
            if is_here and keys.attempt_parts(key)[1] == task:
                return key
        return ""

    async def wait(
        self, attempt: str, job_id: str, states: Container[str], wait_s: float, *, is_untimed: bool
    ) -> None:
        """Wait for a job's state. Raises Conflict if a wait that `is_untimed` could never end."""
        end_s = self._clock.monotonic_s() + wait_s
        pause_s = _FIRST_CHECK_S if is_untimed else wait_s
        with self.waiting(attempt, job_id, is_untimed=is_untimed):
            while (left_s := end_s - self._clock.monotonic_s()) > 0:
                await self._reads.wait_for_state(job_id, states, min(pause_s, left_s))
                entry = self._view.get(keys.job(job_id))
                if entry is None or entry.record.state in states:
                    return
                if is_untimed:
                    self._check(attempt, job_id)
                if pause_s >= left_s:
                    return
                pause_s *= 2

    def _check(self, attempt: str, job_id: str) -> None:
        """Check only an attempt's first job, because it may await thousands at once."""
        wait = self._waits.get(attempt)
        if wait is None or wait.untimed[:1] != (job_id,):
            return
        if why := why_endless(self._view, list(self._rooms()), job_id, self._clock.now_ms()):
            raise Conflict(why)  # with the remedy, since a failed job shows only the message

    @contextmanager
    def waiting(
        self, attempt: str, job_id: str = "", *, is_untimed: bool = False
    ) -> Iterator[None]:
        """Count an attempt as waiting for a job, or else for a pipeline run or a broadcast."""
        if not attempt:
            yield
            return
        request, began_s = _Request(job_id, is_untimed), self._clock.monotonic_s()
        self._requests.setdefault(attempt, []).append(request)
        self._note_change(attempt)
        self._log.begin(attempt, job_id)
        linger_s = 0.0
        try:
            yield
            if job_id and not has_finished(self._view, job_id):
                # The next poll continues the wait. A job that only glances at a call is busy.
                linger_s = min(_BETWEEN_POLLS_S, self._clock.monotonic_s() - began_s)
        finally:
            self._log.end(attempt, job_id, self._clock.monotonic_s())
            asyncio.get_running_loop().call_later(linger_s, self._forget, attempt, request)

    def _forget(self, attempt: str, request: _Request) -> None:
        self._requests[attempt].remove(request)
        if not self._requests[attempt]:
            del self._requests[attempt]
        self._note_change(attempt)

    def _note_change(self, attempt: str) -> None:
        if not self._changed:
            asyncio.get_running_loop().call_soon(self._report)
        self._changed.add(attempt)

    def _report(self) -> None:
        for attempt in sorted(self._changed):
            if wait := self._wait_of(attempt):
                self._waits[attempt] = wait
            else:
                self._waits.pop(attempt, None)
        self._changed.clear()
        self._host.tell(addresses.SCHEDULER, WaitsChanged(tuple(self._waits.values())))

    def _wait_of(self, attempt: str) -> Wait | None:
        requests = self._requests.get(attempt)
        spec = self._view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        if not requests or spec is None:
            return None
        jobs = sorted({request.job_id for request in requests if request.job_id})[:_LISTED_JOBS]
        untimed = {request.job_id for request in requests if request.is_untimed}.intersection(jobs)
        return Wait(attempt, function_of(spec.record), tuple(jobs), tuple(sorted(untimed)))
