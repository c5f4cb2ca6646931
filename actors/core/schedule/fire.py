"""Decide what is due for a schedule: scheduled runs, queued runs and backfills.

Rules of this file:
- Each nominal time after the cursor is decided once, in order, under `at(schedule)`: its run
  starts, is queued, or is recorded with the reason why it does neither. The same transaction moves
  the cursor, so a scheduled run is one job, whichever nodes are up and whatever fails.
- A run that a failover or a stall delays by at most `SCHEDULE_ON_TIME_S` is on time. A later run is
  overdue, and `catchup` decides whether it still starts. A sleeping laptop, a clock jump and a
  cluster outage are all treated alike.
- `starting_deadline` applies to every run, including overdue and queued runs.
- Overlap is decided from the jobs that the record lists as started and the view shows as
  unfinished. A lagging view may take a finished job for an unfinished one, but never the reverse.
- A transaction starts at most one job. The next nominal time is decided from the resulting state.
- For a given view, `due` returns a decision exactly from the time `due_at` on, as it does for jobs
  (see `actors.core.job.due`).
- A clock that was ahead leaves the cursor in the future. An interval then continues from now. Other
  schedules wait for their cursor, because each of their times must run only once, unless their user
  resumes them.

Long-overdue runs are not enumerated, so finding the most recent times costs the same however old
the cursor is.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Final

import msgspec

from actors import limits
from actors.core.recurrence.count import count_times
from actors.core.recurrence.times import due_ms, latest, next_ms
from actors.core.schedule.turn import Turn, fires_left
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.trigger.start import Refused, is_open
from actors.model import keys
from actors.model.schedule import Backfill, Schedule

_AT_ONCE: Final = 0  # a moment that is always past
_LOOKED_AT: Final = 64  # nominal times in one decision


def due_at(view: View, key: str) -> int | None:
    """Return the Unix milliseconds at which a schedule next needs a decision, or None for never."""
    entry = view.get(key) if keys.is_under(key, keys.SCHEDULES) else None
    if entry is None or entry.record.paused:
        return None
    schedule = entry.record
    if schedule.queued and not _open(view, schedule, schedule.running):
        return _AT_ONCE
    if any(_may_go_on(view, schedule, each) for each in schedule.backfills):
        return _AT_ONCE
    if not schedule.next_ms:
        return None
    return due_ms(schedule.recurrence, keys.last(key), schedule.next_ms)


def waits_for(schedule: Schedule) -> tuple[str, ...]:
    """Return the jobs or runs whose end may make something due."""
    behind = schedule.running if schedule.queued else ()
    return (*behind, *(each.running for each in schedule.backfills if each.running))


def due(view: View, key: str, *, now_ms: int) -> Txn | None:
    """Return the transaction that is due for a schedule now, or None."""
    entry = view.get(key) if keys.is_under(key, keys.SCHEDULES) else None
    if entry is None or entry.record.paused:
        return None
    name, schedule = keys.last(key), entry.record
    turn = Turn(view, name, entry, now_ms)
    if schedule.queued and not turn.running:
        _start_queued(turn, name, now_ms)
    elif schedule.next_ms and now_ms >= due_ms(schedule.recurrence, name, schedule.next_ms):
        _decide(turn, name, now_ms)
    else:
        ready = [each for each in schedule.backfills if _may_go_on(view, schedule, each)]
        if not ready:
            return None
        _go_on(turn, name, ready[0])
    return turn.txn()


def retimed(view: View, key: str, *, now_ms: int) -> Txn | None:
    """Return the transaction that corrects a schedule's next time, or None if it is right.

    The time zone data may have changed since the time was recorded. A run that is already due
    according to the old or the new data is left to `due`.
    """
    entry = view.get(key) if keys.is_under(key, keys.SCHEDULES) else None
    if entry is None or entry.record.paused or not entry.record.recurrence.cron:
        return None
    schedule, name = entry.record, keys.last(key)
    ahead_ms = next_ms(schedule.recurrence, name, schedule.cursor_ms) or 0
    if ahead_ms == schedule.next_ms or min(ahead_ms, schedule.next_ms) <= now_ms:
        return None
    turn = Turn(view, name, entry, now_ms)
    turn.move_cursor(schedule.cursor_ms, ahead_ms)
    return turn.txn()


def rewound(view: View, key: str, *, now_ms: int) -> Txn | None:
    """Return the transaction that lets an interval continue from now, if a clock was ahead."""
    entry = view.get(key) if keys.is_under(key, keys.SCHEDULES) else None
    if entry is None or not (entry.record.recurrence.every_ms and entry.record.is_ahead(now_ms)):
        return None
    turn, recurrence = Turn(view, keys.last(key), entry, now_ms), entry.record.recurrence
    if now_ms < recurrence.anchor_ms <= entry.record.cursor_ms:
        anchor_ms = now_ms - (now_ms - recurrence.anchor_ms) % recurrence.every_ms
        turn.change(recurrence=msgspec.structs.replace(recurrence, anchor_ms=anchor_ms))
    turn.move_cursor(now_ms)
    return turn.txn()


# -- its own fires


def _is_later(turn: Turn, name: str, now_ms: int) -> bool:
    """Adopt a later next time from the current zone data. Return whether it is still ahead."""
    schedule = turn.schedule
    ahead_ms = next_ms(schedule.recurrence, name, schedule.cursor_ms) or 0
    if ahead_ms > schedule.next_ms:
        turn.change(next_ms=ahead_ms)
    return due_ms(schedule.recurrence, name, turn.schedule.next_ms) > now_ms


def _decide(turn: Turn, name: str, now_ms: int) -> None:
    """Decide the nominal times that are due, up to the first that starts something."""
    if turn.schedule.recurrence.cron and _is_later(turn, name, now_ms):
        return
    schedule = turn.schedule
    recurrence, cursor_ms = schedule.recurrence, schedule.cursor_ms
    second_ms = next_ms(recurrence, name, schedule.next_ms)
    if second_ms is None or second_ms > now_ms:  # one alone, as nearly always
        _decide_one(turn, name, now_ms)
        turn.move_cursor(schedule.next_ms, second_ms)
        return
    catchup = recurrence.catchup
    most = 2 * catchup.max_runs if catchup.mode == "all" else 0  # for half as many there may be
    times, all_of_them = latest(recurrence, name, cursor_ms, now_ms, max(_LOOKED_AT, most))
    if not all_of_them:
        old = count_times(recurrence, name, cursor_ms, times[0] - 1)
        turn.miss(schedule.next_ms, "catchup", until_ms=times[0] - 1, count=old)
        cursor_ms = times[0] - 1
    ready = list(takewhile(lambda each: due_ms(recurrence, name, each) <= now_ms, times))
    for left, nominal_ms in zip(range(len(ready), 0, -1), ready, strict=True):
        if fires_left(turn.schedule) <= 0:
            break
        cursor_ms = nominal_ms
        why_not = _missed(turn.schedule, name, nominal_ms, left, now_ms)
        if why_not:
            turn.miss(nominal_ms, why_not)
        elif _run_or_wait(turn, name, nominal_ms, now_ms):
            break
    turn.move_cursor(cursor_ms)


def _decide_one(turn: Turn, name: str, now_ms: int) -> None:
    nominal_ms = turn.schedule.next_ms
    why_not = _missed(turn.schedule, name, nominal_ms, 1, now_ms)
    if why_not:
        turn.miss(nominal_ms, why_not)
    else:
        _run_or_wait(turn, name, nominal_ms, now_ms)


def _missed(schedule: Schedule, name: str, nominal_ms: int, left: int, now_ms: int) -> str:
    """Return why a due run is missed, or "" if it isn't."""
    recurrence = schedule.recurrence
    late_ms = now_ms - due_ms(recurrence, name, nominal_ms)
    catchup, deadline_ms = recurrence.catchup, recurrence.starting_deadline_ms
    if 0 < deadline_ms < late_ms:
        return "starting_deadline"
    if late_ms <= limits.SCHEDULE_ON_TIME_S * 1000:
        return ""
    if catchup.mode == "none":
        return "catchup_none"
    if late_ms > catchup.window_ms:
        return "catchup_window"
    if left > (1 if catchup.mode == "last" else catchup.max_runs):
        return "catchup_last" if catchup.mode == "last" else "catchup_max_runs"
    return ""


def _run_or_wait(turn: Turn, name: str, nominal_ms: int, now_ms: int) -> bool:
    """Apply the overlap policy to a due run, and return whether it starts."""
    schedule, policy = turn.schedule, turn.schedule.recurrence.overlap
    if policy == "cancel_previous":
        turn.cancel_running()
    elif turn.running or schedule.queued:
        match policy:
            case "skip":
                turn.skip(nominal_ms)
                return False
            case "queue_one" if schedule.queued:
                turn.skip(nominal_ms, "one waits")
                return False
            case "queue_all" if len(schedule.queued) >= limits.SCHEDULE_QUEUE:
                turn.skip(nominal_ms, "queue full")
                return False
            case "queue_one" | "queue_all":
                turn.change(queued=(*schedule.queued, nominal_ms))
                return False
    late_ms = now_ms - due_ms(schedule.recurrence, name, nominal_ms)
    reason = "catchup" if late_ms > limits.SCHEDULE_ON_TIME_S * 1000 else ""
    return _start(turn, name, nominal_ms, reason)


def _start(turn: Turn, name: str, nominal_ms: int, reason: str) -> bool:
    recurrence = turn.schedule.recurrence
    started = turn.start(nominal_ms, due_ms=due_ms(recurrence, name, nominal_ms), reason=reason)
    if isinstance(started, Refused):
        turn.miss(nominal_ms, started.reason, detail=started.detail)
        return False
    turn.change(fires=turn.schedule.fires + 1)
    if recurrence.overlap != "allow":
        turn.track(started)
    return True


def _start_queued(turn: Turn, name: str, now_ms: int) -> None:
    """Start the first queued run, unless it has waited past its deadline."""
    nominal_ms, *rest = turn.schedule.queued
    turn.change(queued=tuple(rest))
    late_ms = now_ms - due_ms(turn.schedule.recurrence, name, nominal_ms)
    if 0 < turn.schedule.recurrence.starting_deadline_ms < late_ms:
        turn.miss(nominal_ms, "starting_deadline")
    else:
        _start(turn, name, nominal_ms, "queued")
    turn.move_cursor(turn.schedule.cursor_ms)


# -- backfills


def _open(view: View, schedule: Schedule, started: tuple[str, ...]) -> bool:
    return any(is_open(view, schedule.target, each) for each in started)


def _may_go_on(view: View, schedule: Schedule, each: Backfill) -> bool:
    return not each.running or not is_open(view, schedule.target, each.running)


def _go_on(turn: Turn, name: str, each: Backfill) -> None:
    """Start the next run of a backfill, or remove the backfill if it has none left."""
    others = tuple(other for other in turn.schedule.backfills if other.id != each.id)
    nominal_ms = next_ms(turn.schedule.recurrence, name, each.cursor_ms)
    if nominal_ms is None or nominal_ms > each.to_ms:
        turn.change(backfills=others)
        return
    started = turn.start(
        nominal_ms,
        due_ms=nominal_ms,
        reason="backfill",
        kind="backfill",
        of=each.id,
        given_input=each.input,
        principal=each.principal,
    )
    if isinstance(started, Refused):
        turn.miss(nominal_ms, started.reason, detail=started.detail)
        started = ""
    further = msgspec.structs.replace(
        each,
        cursor_ms=nominal_ms,
        fires=each.fires + bool(started),
        running="" if each.at_once else started,
    )
    turn.change(backfills=(*others, further) if each.at_once else (further, *others))
