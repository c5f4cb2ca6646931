"""Tell the scheduler which attempts of this node wait for other work, and end hopeless waits.

An attempt waits while it has a request that waits, or keeps asking for its own unfinished call.
A client repeats its request after a restart of the node, so nothing has to be stored.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Final

from actors import addresses, limits
from actors.core.job.attempt.abandonment import Awaited
from actors.core.job.children.calls import has_finished
from actors.core.placement import NodeRoom
from actors.core.python.function_name import function_of
from actors.core.python.poll import Poll
from actors.core.scheduling.stalls import Stalls, why_unplaceable
from actors.core.scheduling.wait_log import WaitLog
from actors.core.store.view import View
from actors.errors import Conflict
from actors.execution.scheduler import StallFound, WaitsChanged
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.wait import Wait
from actors.runtime import Clock, LoopHost
from jobd.api.gateway.reads import Reads

_LISTED_JOBS: Final = 8  # of one attempt; the others are listed as these finish
_BETWEEN_POLLS_S: Final = 1.0
_FIRST_CHECK_S: Final = 0.25
_CHECK_S: Final = 1.0  # at most, between the checks of a listed job
_HEARD_S: Final = 1.5 * limits.HEARTBEAT_S  # until the other nodes know of a stall


@dataclass(eq=False)
class _Request:
    job_id: str
    is_untimed: bool


@dataclass
class _Polling:
    poll: Poll
    timer: asyncio.TimerHandle
    request: _Request | None = None  # while it counts as a wait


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
        self._pollings: dict[tuple[str, str], _Polling] = {}  # by attempt and job
        self._snapshot: tuple[tuple[int, int], Stalls] | None = None
        self._stalled_s: dict[str, float] = {}  # by attempt: when it first had to end a stall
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
                    self._check_placement(attempt, job_id)
                    self._check(attempt, job_id)
                if pause_s >= left_s:
                    return
                pause_s *= 2
                if self._is_checked(attempt, job_id):
                    pause_s = min(pause_s, _CHECK_S)

    def asked(self, attempt: str, job_id: str, waited_s: float, *, may_give_up: bool) -> None:
        """Note that a request for a job's state is over. Raises Conflict like `wait`."""
        key, now_s = (attempt, job_id), self._clock.monotonic_s()
        entry, later = self._view.get(keys.job(job_id)), asyncio.get_running_loop().call_later
        if entry is None or entry.record.submitter != attempt or entry.record.state in TERMINAL:
            self._forget_polling(key)
            return
        if (polling := self._pollings.get(key)) is None:
            timer = later(limits.POLL_GAP_S, self._forget_polling, key)
            self._pollings[key] = _Polling(Poll(now_s, now_s), timer)
            return
        poll = polling.poll
        poll.repeat(now_s - waited_s, now_s, may_give_up=may_give_up)
        polling.timer.cancel()
        polling.timer = later(poll.lasts_s, self._pause_polling, key)
        if polling.request is None:
            polling.request = self._begin(attempt, job_id, is_untimed=poll.is_untimed)
        elif polling.request.is_untimed != poll.is_untimed:
            polling.request.is_untimed = poll.is_untimed
            self._note_change(attempt)
        if poll.is_untimed:
            try:
                self._check(attempt, job_id)
            except Conflict:
                self._forget_polling(key)
                raise

    def _pause_polling(self, key: tuple[str, str]) -> None:
        polling, later = self._pollings[key], asyncio.get_running_loop().call_later
        self._forget_polling(key)
        timer = later(limits.POLL_GAP_S, self._forget_polling, key)
        self._pollings[key] = _Polling(polling.poll, timer)

    def _forget_polling(self, key: tuple[str, str]) -> None:
        if polling := self._pollings.pop(key, None):
            polling.timer.cancel()
            if polling.request is not None:
                self._end(key[0], polling.request)

    def _is_checked(self, attempt: str, job_id: str) -> bool:
        """Check only an attempt's first job, because it may await thousands at once."""
        wait = self._waits.get(attempt)
        return wait is not None and wait.untimed[:1] == (job_id,)

    def _check_placement(self, attempt: str, job_id: str) -> None:
        """Spare a script, which has no timeout with which to wait for a node that will join."""
        job = self._view.get(keys.job(keys.attempt_parts(attempt)[0]))
        is_due = job is not None and job.record.type != "js" and self._is_checked(attempt, job_id)
        if is_due and (why := why_unplaceable(self._view, job_id, self._clock.now_ms())):
            raise Conflict(why)

    def _check(self, attempt: str, job_id: str) -> None:
        if not self._is_checked(attempt, job_id):
            return
        now_s = self._clock.monotonic_s()
        # Many waiters share one snapshot, which is only valid for the state that it has read.
        moment = self._view.revision, int(now_s / _FIRST_CHECK_S)
        if self._snapshot is None or self._snapshot[0] != moment:
            self._snapshot = moment, Stalls(self._view, list(self._rooms()), self._clock.now_ms())
        if (endless := self._snapshot[1].endless(attempt, job_id)) is None:
            return
        if endless.functions and attempt not in self._stalled_s:
            running = {key: at_s for key, at_s in self._stalled_s.items() if self._view.get(key)}
            self._stalled_s = running | {attempt: now_s}
            self._host.tell(addresses.SCHEDULER, StallFound(endless.functions))
        is_news = endless.functions and now_s < self._stalled_s[attempt] + _HEARD_S
        if is_news and len(list(self._rooms())) > 1:
            return  # another node would give its room to the next call in the queue
        raise Conflict(endless.why)  # with the remedy, since a failed job shows only the message

    @contextmanager
    def waiting(
        self, attempt: str, job_id: str = "", *, is_untimed: bool = False
    ) -> Iterator[None]:
        """Count an attempt as waiting for a job, or else for a pipeline run or a broadcast."""
        if not attempt:
            yield
            return
        request = self._begin(attempt, job_id, is_untimed=is_untimed)
        began_s = self._clock.monotonic_s()
        linger_s = 0.0
        try:
            yield
            if job_id and not has_finished(self._view, job_id):
                # The next poll continues the wait. A job that only glances at a call is busy.
                linger_s = min(_BETWEEN_POLLS_S, self._clock.monotonic_s() - began_s)
        finally:
            self._end(attempt, request, linger_s)

    def _begin(self, attempt: str, job_id: str, *, is_untimed: bool) -> _Request:
        request = _Request(job_id, is_untimed)
        self._requests.setdefault(attempt, []).append(request)
        self._note_change(attempt)
        self._log.begin(attempt, job_id)
        return request

    def _end(self, attempt: str, request: _Request, linger_s: float = 0.0) -> None:
        self._log.end(attempt, request.job_id, self._clock.monotonic_s())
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
