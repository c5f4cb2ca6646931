"""Decide whether a destination has news about a subject.

Rules:
- A destination hears once of a break and once of the recovery, apart from reminders. A pause ends
  the reminders.
- A subject that breaks `ALERT_FLAP_BREAKS` times, each soon after a recovery, is flapping. Its
  recovery is reported only once it has lasted for `ALERT_FLAP_S`.
- A watched job or run doesn't recover, but ends. An alert ignores those that ended before it
  existed. A destination hears once of a gate that waits.
- Each day's sum of deleted results is news once (`actors/core/health/losses.py`).
- A separate failure is news by itself, once `after` runs have failed in a row. It counts as a break
  only if it is still the problem when a reminder is due.
- A broken reference or a wrong clock is news only after `HEALTH_SETUP_S`, because the rest of an
  `apply`, or the schedule itself, may repair it.
- A schedule's next success makes up for a run by hand or a retry, so a destination that has heard
  of such a failure also hears of the recovery. It still hears of a break that comes first.
- A destination hears once of a schedule's skipped days, with the recovery or without a break.
  Failed days are only part of a recovery.
- A destination hears of a trigger's unprocessed records whenever its group has passed further ones.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from actors import limits
from actors.core.health.assess import FAILURES, schedule_of
from actors.core.health.losses import LOSSES
from actors.core.health.setup import SETUP_PROBLEMS
from actors.core.health.skipped_days import backfill_advice
from actors.core.health.subjects import pause_revision
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import SKIPPED, Announced, HealthFinding, HealthRecord, SeparateFailure
from actors.model.hook import HookRecord

_WATCHED: Final = (keys.JOBS, keys.RUNS, keys.STEPS)


def news_for(
    view: View,
    hook: HookRecord,
    subject: str,
    health: HealthRecord,
    before: Announced | None,
    now_ms: int,
) -> Announced | None:
    """Return the news that follows `before`, or None if there is none."""
    assert hook.alert is not None, "only alerts get news"
    flap_ms = limits.ALERT_FLAP_S * 1000
    if subject.startswith(keys.STEPS):
        return None if before else Announced("waiting", now_ms)
    if subject == LOSSES:
        told_ms = before.at_ms if before else hook.created_ms - 1
        is_new = health.last is not None and health.last.at_ms > told_ms
        return Announced("ended", now_ms) if is_new else None
    if subject.startswith(_WATCHED) and health.last is not None:
        spec = view.get(keys.spec(keys.last(subject)))
        notifies = spec.record.notify if spec else subject.startswith(keys.RUNS)
        is_asked = notifies and health.last.at_ms >= hook.created_ms
        is_owed = before.news != "ended" if before else is_asked
        return Announced("ended", now_ms) if is_owed else None
    if before is not None and before.news == "broken" and (before.breaks or not health.problem):
        if health.problem is not None:
            is_due = 0 < hook.alert.remind_ms <= now_ms - before.at_ms
            is_due = is_due and not pause_revision(view, subject)
            return Announced("broken", now_ms, before.breaks) if is_due else None
        if before.breaks < limits.ALERT_FLAP_BREAKS:
            return Announced("recovered", now_ms, before.breaks)
        return Announced("recovered", now_ms) if now_ms - health.since_ms >= flap_ms else None
    if health.problem is None:
        return None
    if health.problem.state in FAILURES and health.failures < hook.alert.after:
        return None
    is_young = now_ms - health.problem.at_ms < limits.HEALTH_SETUP_S * 1000
    if health.problem.state in SETUP_PROBLEMS and is_young:
        return None
    is_reminded = 0 < hook.alert.remind_ms <= now_ms - health.problem.at_ms
    if health.is_separate(health.problem) and (not is_reminded or pause_revision(view, subject)):
        return None
    breaks = before.breaks if before is not None and now_ms - before.at_ms < flap_ms else 0
    return Announced("broken", now_ms, breaks + 1)


def skipped_news(
    view: View, hook: HookRecord, subject: str, health: HealthRecord, *, recovers: bool
) -> HealthFinding | None:
    """Return a schedule's skipped days, once they are final."""
    is_final = health.problem is None or health.problem.state == "missed"
    is_due = is_final and health.skipped is not None and health.skipped.noted_ms >= hook.created_ms
    schedule = schedule_of(view, subject) if is_due or recovers else None
    if schedule is None or (days := health.skipped) is None or not days.times:
        return None
    return HealthFinding(
        SKIPPED, days.noted_ms, backfill_advice(keys.last(subject), schedule, days)
    )


def failures_for(hook: HookRecord, health: HealthRecord, untold: int) -> Sequence[SeparateFailure]:
    """Return the listed ones of the newest `untold` separate failures, if they are news."""
    assert hook.alert is not None, "only alerts get news"
    newest = health.separate[-untold:] if untold else ()
    return newest if any(each.in_a_row >= hook.alert.after for each in newest) else ()


def owes_recovery(view: View, subject: str, told: Sequence[SeparateFailure]) -> bool:
    """Return whether a recovery must follow the news of these separate failures."""
    return any(not each.input for each in told) and schedule_of(view, subject) is not None


def may_have_news(subject: str, health: HealthRecord) -> bool:
    """Return whether news may arise while the health stays the same."""
    if subject == LOSSES:
        return health.last is not None
    is_open = any(each.news == "broken" for each in health.announced.values())
    has_days = bool(health.failed_days or (health.skipped and health.skipped.times))
    has_findings = bool(health.problem or health.separate or health.records)
    return is_open or has_findings or has_days or subject.startswith(_WATCHED)
