"""Count and cancel the runs that a backfill has left."""

from __future__ import annotations

from typing import Final

from actors.core.dag import stop
from actors.core.job import cancel
from actors.core.recurrence.count import count_times
from actors.core.schedule.moment import is_fire_of
from actors.core.schedule.turn import Turn
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL, Job
from actors.model.run import RUN_TERMINAL, Run
from actors.model.schedule import Backfill, Schedule

_REASON: Final = "its backfill was cancelled"
_FINISHED: Final = TERMINAL | RUN_TERMINAL


def remaining_runs(name: str, schedule: Schedule, backfill: Backfill) -> int:
    """Return the number of runs that a backfill has yet to start."""
    return count_times(schedule.recurrence, name, backfill.cursor_ms, backfill.to_ms)


def drop_backfill(view: View, name: str, backfill_id: str, now_ms: int) -> Txn | None:
    """Return the transaction after which a backfill starts no more runs."""
    if (entry := view.get(keys.schedule(name))) is None:
        return None
    turn = Turn(view, name, entry, now_ms)
    others = [backfill for backfill in entry.record.backfills if backfill.id != backfill_id]
    turn.change(backfills=tuple(others))
    return turn.txn()


def schedule_behind(view: View, key: str, backfill_id: str) -> str:
    """Return the name of the schedule if this backfill has started an unfinished job or run."""
    entry = view.get(key)
    if entry is None or not isinstance(work := entry.record, Job | Run):
        return ""
    if work.state in _FINISHED or work.cause is None or work.cause.kind != "backfill":
        return ""
    name, _, nominal = work.cause.id.rpartition("@")
    return name if is_fire_of(keys.last(key), backfill_id, nominal) else ""


def cancel_work(view: View, key: str, now_ms: int) -> Txn | None:
    """Return the transaction that cancels a backfill's job or run, unless it is stopping."""
    if keys.kind(key) == "run":
        return stop(view, keys.last(key), _REASON, now_ms)
    return cancel(view, keys.last(key), _REASON, now_ms)
