"""Pass a job supervisor's attempts to its runner, and enforce their limits.

An attempt that has crashed is discarded between the loop's handlers, when no runner is in the
middle of a step. Its exit is reported once its processes are gone.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from actors.backends.spool.spool import Spawned, Spool
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import (
    Answer,
    Call,
    ExitReason,
    ExitRecord,
    RunningContainer,
    WorkerFiles,
)
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.runner import Runner, WorkerRunner
from actors.runners.job_supervisor.shells.shells import Shells

_TELL_S: Final = 0.02  # new output of an attempt is reported at most this often
_DISCARD_S: Final = 0.05  # between two looks at the remains of a crashed attempt


class Attempts:
    """The attempts that are running. The `on_…` callbacks report what happens to them."""

    def __init__(
        self,
        spool: Spool,
        runner: Runner,
        shells: Shells,
        *,
        on_started: Callable[[str, int, int, int, RunningContainer | None], None],
        on_waiting: Callable[[str, str], None],
        on_called: Callable[[Call], None],
        on_wrote: Callable[[str, int], None],
        on_ended: Callable[[str, ExitRecord], None],
    ) -> None:
        self._spool = spool
        self._runner = runner
        self._shells = shells
        self._on_started = on_started
        self._on_waiting = on_waiting
        self._on_called = on_called
        self._on_wrote = on_wrote
        self._on_ended = on_ended
        self._held: dict[str, Attempt] = {}
        self._untold: dict[str, Attempt] = {}  # with new output to report
        self._crashed: set[Attempt] = set()
        self._discard_at = NEVER
        self._tell_at = NEVER
        self._due_at = NEVER  # no later than any attempt's due()

    def __len__(self) -> int:
        return len(self._held)

    # -- what the registry wants

    def start(self, key: str, launch: Launch) -> None:
        """Start an attempt."""
        if not (attempt := self._hold(key, launch)).crash:
            attempt.guard(self._start, attempt, launch)

    def resume(self, key: str, launch: Launch) -> None:
        """Continue an earlier instance's attempt. If its launch is a refusal, end it as lost."""
        attempt = self._hold(key, launch)
        attempt.may_have_run = True
        attempt.notices = self._spool.notices_of(key)
        attempt.guard(attempt.log.chunks.resume)
        if not attempt.crash:
            attempt.guard(self._resume, attempt, launch)

    def _hold(self, key: str, launch: Launch) -> Attempt:
        directory = self._spool.path(key)
        try:
            attempt = Attempt(key, launch, directory, self)
        except Exception as error:
            attempt = Attempt(key, Launch(argv=()), directory, self)
            attempt.crashed(error, can_mask=False)
        self._held[key] = attempt
        return attempt

    def _intact(self, key: str) -> Attempt | None:
        attempt = self._held.get(key)
        return None if attempt is None or attempt.crash else attempt

    def _start(self, attempt: Attempt, launch: Launch) -> None:
        for note in launch.notes:
            attempt.log_note(note)
        self._runner.start(attempt)

    def _resume(self, attempt: Attempt, launch: Launch) -> None:
        self._runner.start(attempt)
        if launch.refusal:
            attempt.note(launch.refusal)
            self._runner.terminate(attempt, "lost", "", launch.kill_grace_ms / 1000)

    def terminate(self, key: str, reason: str, grace_ms: int) -> None:
        """Terminate an attempt. One that has just exited by itself keeps its own result."""
        attempt = self._intact(key)
        if attempt is not None:
            if reason == "superseded":  # the node may not know the job, and so its grace period
                grace_ms = max(grace_ms, attempt.launch.kill_grace_ms)
            cause: ExitReason = "killed"
            attempt.guard(self._runner.terminate, attempt, cause, reason, grace_ms / 1000)

    def terminate_all(self, reason: str) -> None:
        """Terminate every attempt, each with its job's grace period."""
        for key, attempt in list(self._held.items()):
            self.terminate(key, reason, attempt.launch.kill_grace_ms)

    def set_timeout(self, key: str, timeout_ms: int) -> None:
        """Change the timeout of an attempt that hasn't ended."""
        if (attempt := self._held.get(key)) is not None:
            attempt.guard(attempt.set_timeout, timeout_ms)
            self._due_at = min(self._due_at, attempt.due())

    def take_files(self, frame: WorkerFiles) -> None:
        """Give an attempt the files for its new worker."""
        if isinstance(self._runner, WorkerRunner) and (attempt := self._intact(frame.attempt)):
            attempt.guard(self._runner.take_files, frame)

    def answered(self, answer: Answer) -> None:
        """Give an attempt the response to its call."""
        attempt = self._intact(answer.attempt)
        if attempt is not None:
            attempt.guard(attempt.answered, answer)

    def abandon(self) -> None:
        """Drop all attempts, after the runner has let go of them."""
        for attempt in self._held.values():
            attempt.guard(attempt.log.close, 0)
        self._held.clear()
        self._untold.clear()
        self._crashed.clear()

    def follow(self) -> None:
        """Find the spool again if its data directory was moved."""
        if self._spool.follow():
            for key, attempt in self._held.items():
                attempt.moved(self._spool.path(key))

    def written(self) -> None:
        """Note that the journal contains every change so far."""
        self._runner.written()

    # -- time

    def due(self) -> float:
        """Return when `on_time` must next be called, in monotonic seconds."""
        return min(
            self._tell_at, self._due_at, self._discard_at, self._runner.due(), self._shells.due()
        )

    def on_time(self, now: float) -> None:
        """Enforce the limits that have expired, and report new output."""
        if now >= self._discard_at:
            self._discard_crashed(now)
        if now >= self._due_at:
            for attempt in list(self._held.values()):
                if now >= attempt.due():
                    attempt.guard(self._enforce_limits, attempt, now)
            self._due_at = min((each.due() for each in self._held.values()), default=NEVER)
        self._shells.on_time(now)
        self._runner.on_time(now)
        if now >= self._tell_at:
            self._tell_at = NEVER
            untold, self._untold = self._untold, {}
            for key, attempt in untold.items():
                self._on_wrote(key, attempt.log.chunks.next_seq)

    def _enforce_limits(self, attempt: Attempt, now: float) -> None:
        limit = attempt.passed(now)
        self.wrote(attempt, now)
        if limit is not None:
            grace_s = attempt.launch.kill_grace_ms / 1000
            self._runner.terminate(attempt, limit.cause, limit.reason, grace_s)

    def _discard_crashed(self, now: float) -> None:
        for attempt in list(self._crashed):
            try:
                if not self._runner.discard(attempt):
                    continue
            except Exception as error:
                complain_of(attempt.key, error)
                attempt.crash += "; some of the job's processes may still be running"
            self._crashed.remove(attempt)
            if self._held.get(attempt.key) is attempt:
                self.ended(attempt, attempt.crash_record())
        self._discard_at = now + _DISCARD_S if self._crashed else NEVER

    # -- what attempts tell

    def crashed(self, attempt: Attempt) -> None:
        """Discard an attempt at the end of this turn of the loop."""
        self._crashed.add(attempt)
        self._discard_at = 0.0

    def starting(self, attempt: Attempt, spawned: Spawned) -> None:
        """Record for a later instance that the attempt may be running from now on."""
        self._spool.spawned(attempt.key, spawned)

    def waiting(self, attempt: Attempt, text: str) -> None:
        """Tell the node what the attempt is waiting for."""
        self._due_at = min(self._due_at, attempt.due())
        self._on_waiting(attempt.key, text)

    def started(self, attempt: Attempt, spawned: Spawned, now_ms: int) -> None:
        """Record the attempt's process for a later instance, and report the start."""
        self._spool.spawned(attempt.key, spawned)
        self._due_at = min(self._due_at, attempt.due())
        self._on_started(attempt.key, spawned.pid, spawned.start_ticks, now_ms, attempt.container)
        self._shells.started(attempt)

    def warned(self, attempt: Attempt) -> None:
        """Record the attempt's notices for a later instance."""
        self._spool.keep_notices(attempt.key, attempt.notices)

    def called(self, call: Call) -> None:
        """Pass an attempt's call to the node."""
        self._on_called(call)

    def wrote(self, attempt: Attempt, now: float) -> None:
        """Schedule a report of the attempt's new output."""
        self._due_at = min(self._due_at, attempt.due())
        self._untold[attempt.key] = attempt
        self._tell_at = min(self._tell_at, now + _TELL_S)

    def ended(self, attempt: Attempt, exit_record: ExitRecord) -> None:
        """Drop an attempt that has ended, and report its exit."""
        del self._held[attempt.key]
        self._untold.pop(attempt.key, None)
        self._on_ended(attempt.key, exit_record)
        attempt.guard(self._shells.ended, attempt)
