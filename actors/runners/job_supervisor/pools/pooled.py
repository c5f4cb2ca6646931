"""One attempt in a pool: whether it may still be started, its log, and its end.

Invariants
1. An attempt's trail is written before a pool hears of the attempt.
2. An attempt is offered for a start only to the one instance of the pool that its trail names.
3. Every byte of the pool's log reaches the spool once, or is counted in a note about a gap.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple, cast, get_args

from msgspec.structs import replace

from actors.backends.spool.spool import Spawned
from actors.core.supervisor.log_record import MISSING, PROGRESS, STDERR
from actors.core.supervisor.supervisor_protocol import ExitReason
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.pools.held_state import hand_over_folder
from actors.runners.job_supervisor.pools.port import (
    HAS_LAST_STATE,
    PROGRESS_STREAM,
    End,
    Events,
    Handover,
    left_behind,
)
from actors.runners.job_supervisor.pools.trail import Trail, read_trail, write_trail
from actors.runners.job_supervisor.runner import Left

_SPAWNED: Final = Spawned(0, 0, None)
_TRAIL_BYTES: Final = 1024 * 1024  # of the log between two updates of the trail
_TOO_SUDDEN: Final = "the job ended too suddenly to return the files since its last copy"


class Stop(NamedTuple):
    """A request to end an attempt. It becomes the cause only if it arrives in time."""

    cause: ExitReason
    reason: str
    grace_s: float

    @property
    def text(self) -> str:
        """The cause and the reason as one text, which the pool keeps for any later supervisor."""
        return f"{self.cause}:{self.reason}"


def _cause_in(text: str) -> tuple[ExitReason, str]:
    """Return the cause and the reason of a kill. A pool's own kills have only a reason."""
    cause, colon, reason = text.partition(":")
    is_ours = colon and cause in get_args(ExitReason)
    return (cast("ExitReason", cause), reason) if is_ours else ("killed", text)


class Pooled:
    """An unfinished attempt. Implements `Events` for the loop, and passes its key to `on_end`.

    `left` says that an earlier supervisor of this node has held it.
    """

    def __init__(
        self, attempt: Attempt, left: Left | None, on_end: Callable[[str], object]
    ) -> None:
        self.attempt = attempt
        self.missing, self.noted, self.warned = attempt.explain_wait, attempt.log_note, attempt.warn
        self.stop: Stop | None = None
        self.if_waiting: Callable[[], None] | None = None  # its time to start is over
        self._on_end = on_end
        self._started_at: float | None = None
        launch = attempt.launch
        # Without its launch, an attempt's secrets are unknown and can't be masked.
        self._has_launch = not (
            launch.pool is None or launch.pool.has_other_secrets or launch.refusal
        )
        self._trail = read_trail(attempt.directory) if left is not None else None
        self._position = self._trail.position if self._trail is not None else 0
        is_adopted = launch.pool is not None and launch.pool.is_adopted
        if is_adopted or not self._has_launch or (left is not None and left.was_restarted):
            self.disown()
        if left is not None:
            attempt.log.expect_repetition(self._trail.seq if self._trail is not None else 0)

    @property
    def may_have_run(self) -> bool:
        """Whether any supervisor may have handed it over."""
        return self._trail is not None

    def disown(self) -> None:
        """Never start it, because somebody else may have run it and removed it from the pool."""
        self._trail = replace(self._trail or Trail(), instance="")
        with suppress(OSError):  # the node tells a successor the same
            write_trail(self.attempt.directory, self._trail)

    def handover(self, instance: str, events: Events) -> Handover:
        """Return what to ask of a pool that has just connected. Raises OSError."""
        key, launch, directory = self.attempt.key, self.attempt.launch, self.attempt.directory
        if self._trail is None:
            write_trail(directory, Trail(instance))
            self._trail, is_new = Trail(instance), True
        else:
            is_new = bool(instance) and instance == self._trail.instance and not self._started_at
        may_start = is_new and not self.stop
        return Handover(key, launch, directory, self._position, may_start, instance, events)

    def waiting(self, text: str) -> None:
        """Tell the node what it waits for."""
        if not self._started_at:
            self.attempt.waiting(text)
            if self.if_waiting is not None and self.stop is None:
                self.if_waiting()

    def started(self, ran_ms: int, *, is_timed: bool = False) -> None:
        """Note that it runs."""
        if not self._started_at:
            self._started_at = time.monotonic() - ran_ms / 1000
            self.attempt.started(_SPAWNED, time.time_ns() // 1_000_000 - max(0, ran_ms))
        if is_timed or self.stop is not None:
            self.attempt.lift_limits()

    def wrote(self, position: int, stream: int, data: bytes) -> None:
        """Log the part of a piece that is new."""
        if not self._has_launch:
            return
        if position > self._position:
            missing = position - self._position
            self.skipped(position, f"{missing} bytes are missing here: the pool didn't keep them")
        data = data[self._position - position :]
        assert self._trail is not None, "it was handed over"
        if self._position - self._trail.position >= _TRAIL_BYTES:
            end = data.rfind(b"\n") + 1
            self._feed(stream, data[:end])
            self._advance_trail()
            data = data[end:]
        self._feed(stream, data)

    def skipped(self, position: int, text: str) -> None:
        """Mark a gap in the log, which continues at a position."""
        self.attempt.log.end_repetition()
        self.attempt.log_note(text, MISSING)
        self._position = max(self._position, position)
        self._advance_trail()

    def _feed(self, stream: int, data: bytes) -> None:
        if not data:
            return
        self._position += len(data)
        if stream == PROGRESS_STREAM:
            self.attempt.wrote(STDERR, data, PROGRESS)
        else:
            self.attempt.wrote(stream, data)

    def _advance_trail(self) -> None:
        """Record the current position, if the spool has exactly the log up to there."""
        log = self.attempt.log
        if self._trail is not None and log.is_settled:
            self._trail = replace(self._trail, position=self._position, seq=log.chunks.next_seq)
            with suppress(OSError):  # the earlier trail stays correct
                write_trail(self.attempt.directory, self._trail)

    def _may_have_costly_files(self) -> bool:
        """Most jobs that get no folder and no GPU write nothing, even if they run for long."""
        work, pool = self.attempt.launch.work, self.attempt.launch.pool
        if not (self._started_at and pool and pool.folder_terms and (work or pool.gpus)):
            return False
        return 1000 * (time.monotonic() - self._started_at) >= pool.folder_terms.costly_after_ms

    def ended(self, end: End) -> None:
        """Report its end."""
        attempt = self.attempt
        if end.reason == "killed":
            attempt.blame(*_cause_in(end.kill_reason or (self.stop.text if self.stop else "")))
        elif end.reason in ("timeout", "idle_timeout"):
            attempt.blame(end.reason, "")
        if not self._has_launch and end.reason != "lost":
            attempt.note("the end of its log was left out, because its secrets couldn't be masked")
        if not end.has_folder_terms and self._may_have_costly_files():
            attempt.warn(left_behind(_TOO_SUDDEN))
        attempt.unfinished = end.unfinished
        has_state = not self._started_at or Path(attempt.directory, HAS_LAST_STATE).exists()
        attempt.ended(
            end.reason,
            end.detail,
            code=end.code,
            signal=end.signal,
            cpu_ms=end.cpu_ms,
            max_rss_bytes=end.max_rss_bytes,
            obstacle=end.obstacle,
            image=end.image,
            artifacts_error=end.artifacts_error,
            output_error=end.output_error,
            left_in=hand_over_folder(attempt.directory, attempt.launch),
            lacks_state=not has_state,
            warning=end.warning,
            skipped_caches=end.skipped_caches,
        )
        self._on_end(attempt.key)
