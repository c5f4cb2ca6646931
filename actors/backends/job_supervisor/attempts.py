"""Pass a job supervisor's attempts to its runner, and enforce their limits."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from actors.backends.job_supervisor.attempt import NEVER, Attempt
from actors.backends.job_supervisor.runner import Runner
from actors.backends.job_supervisor.spool import Spawned, Spool
from actors.core.supervisor.supervisor_protocol import Answer, Call, ExitRecord, Launch

_TELL_S: Final = 0.02  # new output of an attempt is reported at most this often


class Attempts:
    """Everything that runs. `on_…` are called with what happened."""

    def __init__(
        self,
        spool: Spool,
        runner: Runner,
        *,
        on_started: Callable[[str, int, int, int], None],
        on_waiting: Callable[[str, str], None],
        on_called: Callable[[Call], None],
        on_wrote: Callable[[str, int], None],
        on_ended: Callable[[str, ExitRecord], None],
    ) -> None:
        self._spool = spool
        self._runner = runner
        self._on_started = on_started
        self._on_waiting = on_waiting
        self._on_called = on_called
        self._on_wrote = on_wrote
        self._on_ended = on_ended
        self._held: dict[str, Attempt] = {}
        self._untold: dict[str, Attempt] = {}  # with new output to report
        self._tell_at = NEVER
        self._due_at = NEVER  # no later than any attempt's due()

    def __len__(self) -> int:
        return len(self._held)

    # -- what the registry wants

    def start(self, key: str, launch: Launch) -> None:
        """Start an attempt."""
        attempt = self._held[key] = Attempt(key, launch, self._spool.path(key), self)
        self._runner.start(attempt)

    def resume(self, key: str, launch: Launch) -> None:
        """Continue an attempt of an earlier instance; a refusal ends it, as nobody may watch it."""
        attempt = self._held[key] = Attempt(key, launch, self._spool.path(key), self)
        attempt.log.chunks.resume()
        self._runner.start(attempt)
        if launch.refusal:
            attempt.note(launch.refusal)
            self._runner.terminate(attempt, "lost", "", launch.kill_grace_ms / 1000)

    def terminate(self, key: str, reason: str, grace_ms: int) -> None:
        """End an attempt; one that has just ended by itself keeps its own end."""
        attempt = self._held.get(key)
        if attempt is not None:
            self._runner.terminate(attempt, "killed", reason, grace_ms / 1000)

    def terminate_all(self, reason: str) -> None:
        """End every attempt, each with the grace that its job asks for."""
        for key, attempt in list(self._held.items()):
            self.terminate(key, reason, attempt.launch.kill_grace_ms)

    def signal(self, key: str, number: int) -> None:
        """Send a signal to a running attempt."""
        attempt = self._held.get(key)
        if attempt is not None:
            self._runner.signal(attempt, number)

    def answered(self, answer: Answer) -> None:
        """Give an attempt what it has asked for."""
        attempt = self._held.get(answer.attempt)
        if attempt is not None:
            attempt.answered(answer)

    def abandon(self) -> None:
        """Hold nothing any more; the runner has let go of it all."""
        for attempt in self._held.values():
            attempt.log.close(0)
        self._held.clear()
        self._untold.clear()

    def follow(self) -> None:
        """Find the spool again if its data directory was moved."""
        if self._spool.follow():
            for key, attempt in self._held.items():
                attempt.moved(self._spool.path(key))

    def written(self) -> None:
        """Note that the journal has all that was told so far."""
        self._runner.written()

    # -- time

    def due(self) -> float:
        """Return when `on_time` has something to do (monotonic seconds)."""
        return min(self._tell_at, self._due_at, self._runner.due())

    def on_time(self, now: float) -> None:
        """Do what is due."""
        if now >= self._due_at:
            for attempt in list(self._held.values()):
                if now >= attempt.due():
                    limit = attempt.passed(now)
                    self.wrote(attempt, now)
                    if limit is not None:
                        grace_s = attempt.launch.kill_grace_ms / 1000
                        self._runner.terminate(attempt, limit.cause, limit.reason, grace_s)
            self._due_at = min((each.due() for each in self._held.values()), default=NEVER)
        self._runner.on_time(now)
        if now >= self._tell_at:
            self._tell_at = NEVER
            untold, self._untold = self._untold, {}
            for key, attempt in untold.items():
                self._on_wrote(key, attempt.log.chunks.next_seq)

    # -- what attempts tell

    def starting(self, attempt: Attempt, spawned: Spawned) -> None:
        """Write down that it may run from now on, for a successor."""
        self._spool.spawned(attempt.key, spawned)

    def waiting(self, attempt: Attempt, text: str) -> None:
        """Have the node told what it waits for."""
        self._due_at = min(self._due_at, attempt.due())
        self._on_waiting(attempt.key, text)

    def started(self, attempt: Attempt, spawned: Spawned, now_ms: int) -> None:
        """Write down what it became, for a successor."""
        self._spool.spawned(attempt.key, spawned)
        self._due_at = min(self._due_at, attempt.due())
        self._on_started(attempt.key, spawned.pid, spawned.start_ticks, now_ms)

    def called(self, call: Call) -> None:
        """Have the node asked."""
        self._on_called(call)

    def wrote(self, attempt: Attempt, now: float) -> None:
        """Have its output told soon."""
        self._due_at = min(self._due_at, attempt.due())
        self._untold[attempt.key] = attempt
        self._tell_at = min(self._tell_at, now + _TELL_S)

    def ended(self, attempt: Attempt, exit_record: ExitRecord) -> None:
        """Hold it no more."""
        del self._held[attempt.key]
        self._untold.pop(attempt.key, None)
        self._on_ended(attempt.key, exit_record)
