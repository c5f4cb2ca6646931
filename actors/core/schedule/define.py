"""Define, pause, resume and delete a schedule, run it manually, or backfill it."""

from __future__ import annotations

from typing import Any

import msgspec

from actors import limits
from actors.core.job.origin.run_changes import merged_input
from actors.core.recurrence.count import count_times
from actors.core.recurrence.times import latest, next_ms
from actors.core.schedule.turn import Turn
from actors.core.security.expired_tokens import has_ended
from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import Entry, View
from actors.core.trigger.start import Adaptation, Refused, unchanged
from actors.errors import Busy, Conflict, InvalidInput, NotFound, TooLarge
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.ids import NAME_RE
from actors.model.recurrence import Recurrence
from actors.model.schedule import Backfill, Schedule
from actors.model.target import Target

_LOOKED_AT = 64  # nominal times, of which the last counts
_UPCOMING = "upcoming"  # at its place in the API are the next fires of all
Parts = tuple[tuple[Check, ...], tuple[Op, ...], tuple[EventDraft, ...]]


def define_schedule(
    view: View,
    name: str,
    recurrence: Recurrence,
    target: Target,
    *,
    now_ms: int,
    principal: str,
    takes_over: bool = False,
    is_from_file: bool = False,
    inherits_pause: bool = False,
) -> Parts:
    """Return the checks, ops and events that create or change a schedule.

    There are no ops if nothing changes. New times apply from now on, and their past is not caught
    up. Runs that were due at the old times but haven't started are recorded as missed. With
    `takes_over`, or if its token has ended, the schedule runs as `principal` from now on, even if
    its times stay the same. If it `inherits_pause`, a new schedule begins as if paused by hand.

    Raises Conflict if the name belongs to the schedule of another target, Busy at the limit of
    schedules, and InvalidInput for the reserved name.
    """
    if name == _UPCOMING:
        raise InvalidInput(f"{name} can't be the name of a schedule")
    key = keys.schedule(name)
    entry = view.get(key)
    if entry is None:
        if view.count("schedule/") >= limits.SCHEDULES:
            raise Busy(
                f"the limit of {limits.SCHEDULES} schedules (SCHEDULES) has been reached",
                remedy="delete the schedules that you no longer need",
            )
        timed = _anchored(recurrence, None, now_ms)
        made = Schedule(
            recurrence=msgspec.structs.replace(timed, paused=None),
            target=target,
            created_ms=now_ms,
            principal=principal,
            cursor_ms=now_ms,
            next_ms=next_ms(timed, name, now_ms) or 0,
            paused=inherits_pause,
        )
        made = _with_pause(made, recurrence.paused, is_from_file)
        return (absent(key),), ((key, encode(made)),), ()
    before = entry.record
    if before.target != target:
        raise Conflict(
            f"the schedule {name} belongs to {before.target.kind} {before.target.name}",
            remedy="choose another name, or delete the existing one first",
        )
    turn = Turn(view, name, entry, now_ms)
    _redefine(turn, name, recurrence, now_ms, is_from_file)
    if turn.schedule == before and not (takes_over or has_ended(view, before.principal, now_ms)):
        return (at(key, entry.revision),), (), ()
    turn.change(principal=principal)
    txn = turn.txn()
    return txn.checks, txn.ops, txn.events


def delete_schedule(view: View, name: str) -> Parts:
    """Return the parts that delete a schedule. Its jobs keep running. Raises NotFound."""
    entry = entry_of(view, name)
    key = keys.schedule(name)
    return (at(key, entry.revision),), ((key, None),), ()


def pause(view: View, name: str, now_ms: int) -> Txn | None:
    """Return the transaction that pauses a schedule, or None if a person has. Raises NotFound."""
    entry = entry_of(view, name)
    if entry.record.paused and not entry.record.is_paused_by_file:
        return None
    turn = Turn(view, name, entry, now_ms)
    turn.change(paused=True, is_paused_by_file=False)
    return turn.txn()


def resume(view: View, name: str, now_ms: int) -> Txn | None:
    """Return the transaction that resumes a schedule from now, or None if it isn't paused.

    The runs that were due during the pause are recorded as missed. A schedule whose cursor is in
    the future counts as paused, because only its user knows which clock was right. Raises NotFound.
    """
    entry = entry_of(view, name)
    schedule = entry.record
    if not (schedule.paused or schedule.is_ahead(now_ms)):
        return None
    turn = Turn(view, name, entry, now_ms)
    turn.change(paused=False, is_paused_by_file=False)
    _miss_until(turn, name, "paused", now_ms)
    turn.move_cursor(max(schedule.cursor_ms, now_ms) if schedule.paused else now_ms)
    return turn.txn()


def fire_now(
    view: View,
    name: str,
    *,
    new_id: str,
    now_ms: int,
    principal: str,
    given_input: Any = None,
    cause: Cause | None = None,
    trace: str = "",
    override: Adaptation = unchanged,
) -> Txn | Refused:
    """Return the transaction that starts a schedule's job or run now, whatever its times.

    `cause` is the job that made the request, or None for a person. Raises NotFound, and Conflict
    beside work that the schedule has started by itself, unless its overlap policy allows that.
    """
    turn = Turn(view, name, entry_of(view, name), now_ms)
    _check_no_overlap(turn, name)
    started = turn.start(
        now_ms,
        due_ms=now_ms,
        reason="manual",
        new_id=new_id,
        given_input=given_input,
        principal=principal,
        cause=cause,
        trace=trace,
        override=override,
    )
    if isinstance(started, Refused):
        return started
    turn.track(started)
    return turn.txn()


def _check_no_overlap(turn: Turn, name: str) -> None:
    schedule = turn.schedule
    by_hand = {fire.started for fire in schedule.recent if fire.reason == "manual"}
    scheduled = [each for each in turn.running if each not in by_hand]
    if scheduled and schedule.recurrence.overlap != "allow":
        noun = "run" if schedule.target.kind == "pipeline" else "job"
        raise Conflict(
            f"the scheduled {noun} {scheduled[-1]} of {name} has not finished",
            remedy=f"Wait for it with `jobctl wait {scheduled[-1]}`, or cancel it.\n"
            "To let both run, give the schedule `overlap: allow`.",
        )


def backfill(
    view: View,
    name: str,
    *,
    new_id: str,
    from_ms: int,
    to_ms: int,
    at_once: bool,
    now_ms: int,
    given_input: Any = None,
    principal: str = "",
) -> Txn:
    """Return the transaction that starts a backfill of the nominal times in [from, to].

    As for a run by hand, the `principal` that gives an input answers for the work. Raises NotFound,
    TooLarge, InvalidInput for an empty range or an unfit input, and Busy at the backfill limit.
    """
    entry = entry_of(view, name)
    schedule = entry.record
    if to_ms < from_ms:
        raise InvalidInput("the range ends before it begins")
    if to_ms > now_ms:
        raise InvalidInput(
            "the range ends in the future", remedy="the schedule starts future runs automatically"
        )
    first = next_ms(schedule.recurrence, name, from_ms - 1)
    if first is None or first > to_ms:
        raise InvalidInput(f"the schedule {name} has no nominal time in this range")
    if len(schedule.backfills) >= limits.SCHEDULE_BACKFILLS:
        raise Busy(
            f"{limits.SCHEDULE_BACKFILLS} backfills are already in progress (SCHEDULE_BACKFILLS)",
            remedy="resume the schedule" if schedule.paused else "wait until one of them is done",
        )
    turn = Turn(view, name, entry, now_ms)
    asked = Backfill(new_id, from_ms, to_ms, from_ms - 1, at_once)
    if given_input is not None:
        if schedule.target.kind == "job" and (template := view.get(keys.template(name))):
            given_input = merged_input(template.record.input, given_input)
        _check_input(Turn(view, name, entry, now_ms), first, given_input)
        asked = msgspec.structs.replace(asked, input=given_input, principal=principal)
    turn.change(backfills=(*schedule.backfills, asked))
    return turn.txn()


def _check_input(trial: Turn, nominal_ms: int, given: Any) -> None:
    """Refuse a backfill's input now, rather than miss each of its runs."""
    if len(msgspec.json.encode(given)) > limits.BACKFILL_INPUT_BYTES:
        raise TooLarge(
            f"the input is larger than {limits.BACKFILL_INPUT_BYTES} bytes (BACKFILL_INPUT_BYTES)",
            remedy="put the input into the schedule's spec",
        )
    started = trial.start(nominal_ms, due_ms=nominal_ms, reason="backfill", given_input=given)
    if isinstance(started, Refused) and started.reason in ("input", "inputs"):
        raise InvalidInput(started.detail)


def _anchored(recurrence: Recurrence, before: Recurrence | None, now_ms: int) -> Recurrence:
    """Fix the anchor of an interval, or the end of a delay.

    The previous value is kept if the interval or delay is unchanged. Otherwise it counts from now.
    """
    if recurrence.delay_ms:
        at_ms = now_ms + recurrence.delay_ms
        if before is not None and before.delay_ms == recurrence.delay_ms:
            at_ms = before.at_ms
        return msgspec.structs.replace(recurrence, at_ms=at_ms)
    if not recurrence.every_ms or recurrence.anchor_ms:
        return recurrence
    kept = before is not None and before.every_ms == recurrence.every_ms
    anchor_ms = before.anchor_ms if before is not None and kept else now_ms // 1000 * 1000
    return msgspec.structs.replace(recurrence, anchor_ms=anchor_ms)


def _miss_until(turn: Turn, name: str, reason: str, now_ms: int) -> None:
    """Record as missed the runs that were due up to now but were never decided."""
    schedule = turn.schedule
    if schedule.next_ms and schedule.next_ms <= now_ms:
        times, _ = latest(schedule.recurrence, name, schedule.cursor_ms, now_ms, _LOOKED_AT)
        if not times:  # by today's zone data none was due
            return
        count = count_times(schedule.recurrence, name, schedule.cursor_ms, now_ms)
        turn.miss(schedule.next_ms, reason, until_ms=times[-1], count=count)


def _with_pause(schedule: Schedule, asked: bool | None, is_from_file: bool) -> Schedule:
    """Return a schedule that follows its spec's `paused`, which is None if the spec lacks it."""
    if asked and not schedule.paused:
        return msgspec.structs.replace(schedule, paused=True, is_paused_by_file=is_from_file)
    has_lost_its_line = asked is None and is_from_file and schedule.is_paused_by_file
    if asked is False or has_lost_its_line:
        return msgspec.structs.replace(schedule, paused=False, is_paused_by_file=False)
    return schedule


def _redefine(
    turn: Turn, name: str, recurrence: Recurrence, now_ms: int, is_from_file: bool
) -> None:
    before = turn.schedule
    timed = msgspec.structs.replace(
        _anchored(recurrence, before.recurrence, now_ms), paused=before.recurrence.paused
    )
    after = _with_pause(before, recurrence.paused, is_from_file)
    is_resumed = before.paused and not after.paused
    cursor_ms = before.cursor_ms
    is_revived = timed != before.recurrence and not before.next_ms
    if _when(timed) != _when(before.recurrence) or is_resumed or is_revived:
        _miss_until(turn, name, "paused" if before.paused else "changed", now_ms)
        cursor_ms = max(cursor_ms, now_ms)
    turn.change(recurrence=timed, paused=after.paused, is_paused_by_file=after.is_paused_by_file)
    turn.move_cursor(cursor_ms)


def _when(recurrence: Recurrence) -> tuple[Any, ...]:
    """Return the settings that determine a schedule's nominal times."""
    asked = recurrence
    bounds = (asked.not_before_ms, asked.not_after_ms)
    regular = (asked.cron, asked.every_ms, asked.anchor_ms, asked.timezone, asked.dst)
    return asked.at_ms, regular, bounds


def entry_of(view: View, name: str) -> Entry[Schedule]:
    """Return the record of a schedule. Raises NotFound."""
    entry = view.get(keys.schedule(name)) if NAME_RE.fullmatch(name) else None
    if entry is None:
        raise NotFound(
            f"there is no schedule {name!r}", remedy="`jobctl definitions` lists the schedules"
        )
    return entry
