"""A schedule, the results of its scheduled runs, and its progress. Times are Unix milliseconds."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors import limits
from actors.model.recurrence import Recurrence
from actors.model.target import Target

FireOutcome = Literal["fired", "missed", "skipped_overlap"]


class Fire(msgspec.Struct, frozen=True, array_like=True):
    """The result of one nominal time, or of `count` consecutive times with the same result.

    A `count` of 0 means that there were too many to count. `started` is the job or run that was
    started.
    """

    nominal_ms: int
    at_ms: int
    outcome: FireOutcome
    reason: str
    count: int = 1
    until_ms: int = 0  # the last of several nominal times
    started: str = ""
    detail: str = ""


class Backfill(msgspec.Struct, frozen=True, array_like=True):
    """A request to run a past range. The times after `cursor_ms` have yet to be started."""

    id: str
    from_ms: int
    to_ms: int
    cursor_ms: int
    at_once: bool = False  # all at once; else one after another
    fires: int = 0
    running: str = ""  # the job or run that the next one waits for
    input: Any = None  # None: the schedule's own
    principal: str = ""  # the token that gave the input, and so answers for what it starts


class Schedule(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """schedule/<name>: each nominal time up to the cursor has been decided exactly once."""

    recurrence: Recurrence
    target: Target
    created_ms: int
    principal: str  # id of the token that answers for what it starts
    cursor_ms: int
    next_ms: int = 0  # the first nominal time above the cursor; 0: none, it never fires again
    paused: bool = False
    fires: int = 0  # of its own; backfills and fires by hand don't count
    missed: int = 0
    skipped: int = 0
    running: tuple[str, ...] = ()  # jobs or runs that it started and not yet found ended
    queued: tuple[int, ...] = ()  # nominal times that wait for those to end
    recent: tuple[Fire, ...] = ()  # the last ones, oldest first
    backfills: tuple[Backfill, ...] = ()
    # The revision before the last edit. 0 means unknown.
    defined_after: int = 0
    is_paused_by_file: bool = False  # only by `paused: true` in an applied file, not by hand

    def is_ahead(self, now_ms: int) -> bool:
        """Return whether a wrong clock has left an active schedule's cursor in the future."""
        is_active = bool(self.next_ms) and not self.paused
        return is_active and self.cursor_ms > now_ms + limits.SCHEDULE_ON_TIME_S * 1000
