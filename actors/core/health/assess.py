"""Derive the health of a schedule, a trigger, a pipeline, a hook, an app, or watched work.

Rules:
- Each finished job or run counts once, in the order of the commits. Steps don't count, and a cancel
  neither breaks nor repairs anything. Nor does a rerun that had nothing to repeat, or a failed
  batch whose records get further jobs.
- A skipped run counts as a failure, unless the earlier run was held up by a node that slept. Sleep
  excuses a run only for `HEALTH_AWAY_S`, or nightly sleep would hide a hang for ever.
- A run that couldn't start counts as a failure, and so does a delivery that was given up. A run
  that was missed during an outage counts only if no other run has taken its place, or will within
  `HEALTH_NEXT_RUN_S`. Either way, `skipped_days.py` remembers a day without a run.
- A failure is a problem until the next success. A delay is a problem while it lasts.
- Separate failures (`origin.py`) are also listed and counted, and no success takes them back. Work
  with its own input neither repairs nor replaces the failure of a schedule's regular run.
- A stream trigger's news is what its group has left unprocessed (`unprocessed.py`). Its failed
  batches are news only if they keep coming and the group has counted nothing.
- A hook has a problem while it is disabled.
- An app needn't be deployed, so its health exists only for `HEALTH_APP_S` after a call has failed
  or moved. A call's delay is no problem of its app, unless the call is stuck behind waiting jobs. A
  deploy that fails after a wait counts like a call.
- Early releases kept no health of hooks and apps, so what failed before an upgrade is no news.
- A definition has a problem while a name in it leads nowhere, or its cursor is in the future. Times
  in the future don't keep results from counting.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.health.apps import failed_deploy, result_of_call
from actors.core.health.delays import (
    behind_waiters,
    delay_of,
    has_slept,
    with_obstacle,
    without_node,
)
from actors.core.health.failed_days import failed_days
from actors.core.health.newest_artifacts import artifacts_after
from actors.core.health.origin import REGULAR, Origin, origin_of
from actors.core.health.results import is_inconclusive, listed, result_of, with_log
from actors.core.health.setup import setup_problem
from actors.core.health.skipped_days import INTENDED, skipped_days
from actors.core.health.unprocessed import is_left_to_group, records_finding
from actors.core.health.work_index import SubjectWork
from actors.core.placement import NodeRoom
from actors.core.recurrence.times import due_ms
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.health import (
    HealthFinding,
    HealthRecord,
    SeparateFailure,
    shortened,
)
from actors.model.hook import HookRecord
from actors.model.job import Job
from actors.model.run import Run
from actors.model.schedule import Schedule
from actors.model.trigger import TriggerRecord

FAILURES: Final = frozenset(("failed", "expired", "missed", "skipped"))
_NEW_SUBJECTS: Final = (keys.HOOKS, keys.APPS)
_LATE: Final = ("catchup", "starting_deadline")
_COMMIT_MS: Final = 60_000  # by which a failure's time may precede results that were counted first

_Result = tuple[HealthFinding, Origin]


def assess(
    view: View, rooms: Sequence[NodeRoom], subject: str, work: SubjectWork, now_ms: int
) -> HealthRecord | None:
    """Return a subject's health, or None if there is nothing to record."""
    if subject.startswith(keys.APPS):
        return _assess_app(view, rooms, subject, work, now_ms)
    defined, stored = view.get(subject), view.get(keys.health(subject))
    if defined is None:
        return None
    is_watched = isinstance(defined.record, Job | Run)
    created_ms = 0 if is_watched else getattr(defined.record, "created_ms", 0)
    health = blank = HealthRecord(created_ms=created_ms)
    if stored is not None and stored.record.created_ms == blank.created_ms:
        health = stored.record
    health, results = _new_results(view, subject, health, work, now_ms)
    after_ms, schedule = health.unstarted_ms, schedule_of(view, subject)
    unstarted: list[HealthFinding] = []
    if schedule is not None:
        unstarted += _unstarted(view, rooms, keys.last(subject), schedule, work, after_ms)
    if unstarted:
        health = replace(health, unstarted_ms=max(each.at_ms for each in unstarted))
    health, events = _new_failed_events(health, work)
    if others := [(each, REGULAR) for each in unstarted] + events:
        results = sorted(results + others, key=lambda result: result[0].at_ms)
    if is_watched:
        results = [(each, REGULAR) for each, _ in results]
    health = _counted(view, health, results, is_scheduled=schedule is not None)
    if is_watched or (
        health.failures and _works_again(view, subject, defined.record, health, work)
    ):
        health = replace(health, failures=0)
    unfinished = {} if isinstance(defined.record, Run) else work.open  # its pipeline has its delays
    delays = (delay_of(view, rooms, key, each, now_ms) for key, each in unfinished.items())
    if isinstance(defined.record, HookRecord) and (why := defined.record.disabled):
        disabled = health.problem or HealthFinding("disabled", now_ms, why)
        health = with_problem(health, disabled, now_ms)
    elif found := setup_problem(schedule, work.missing, now_ms):
        is_known = health.problem is not None and health.problem.detail == shortened(found).detail
        health = with_problem(health, health.problem if is_known else found, now_ms)
    elif stuck := behind_waiters(view, rooms, unfinished, now_ms):
        health = with_problem(health, stuck, now_ms)
    elif delay := next(filter(None, delays), None):
        delay = with_obstacle(view, rooms, with_log(view, delay), now_ms)
        health = with_problem(health, delay, now_ms)
    else:
        health = with_problem(health, health.last if health.failures else None, now_ms)
    health = replace(health, records=records_finding(view, subject))
    if schedule is not None:
        health = _with_days(view, keys.last(subject), schedule, health, work, results, now_ms)
    return None if health == blank else health


def _with_days(
    view: View,
    name: str,
    schedule: Schedule,
    health: HealthRecord,
    work: SubjectWork,
    results: Iterable[_Result],
    now_ms: int,
) -> HealthRecord:
    """Update a schedule's skipped and failed days."""
    finished = {key: entry.record for key, entry in work.finished.items()}
    started = (*work.open.values(), *finished.values())
    health = replace(health, skipped=skipped_days(view, name, schedule, health, now_ms, started))
    ran = [
        (found, origin, finished[found.work]) for found, origin in results if found.work in finished
    ]
    return replace(health, failed_days=failed_days(view, name, schedule, health, ran, now_ms))


def _assess_app(
    view: View, rooms: Sequence[NodeRoom], subject: str, work: SubjectWork, now_ms: int
) -> HealthRecord | None:
    stored, from_ms = view.get(keys.health(subject)), now_ms - limits.HEALTH_APP_S * 1000
    health = stored.record if stored else HealthRecord(created_ms=from_ms + 1)
    health, results = _new_results(view, subject, health, work, now_ms)
    failure = failed_deploy(view, keys.last(subject))
    if failure is not None and failure.at_ms > max(health.unstarted_ms, from_ms):
        health = replace(health, unstarted_ms=failure.at_ms)
        results.append((failure, Origin(True, "a deploy")))
    health = _counted(view, health, results, is_scheduled=False)
    if stuck := behind_waiters(view, rooms, work.open, now_ms) or without_node(
        view, work.open, now_ms
    ):
        return with_problem(health, stuck, now_ms)
    # Without its record, an app that was stuck couldn't announce its recovery.
    is_announced = any(each.news == "broken" for each in health.announced.values())
    owes_recovery = is_announced and not health.failures
    has_failed = any(each.finding.at_ms > from_ms for each in health.separate)
    if not (owes_recovery or has_failed):
        return None
    return with_problem(health, health.last if health.failures else None, now_ms)


def with_problem(health: HealthRecord, problem: HealthFinding | None, now_ms: int) -> HealthRecord:
    """Set or clear the problem, and note the time of a break or a recovery."""
    has_turned = (problem is None) != (health.problem is None)
    since_ms = now_ms if has_turned else health.since_ms
    return replace(health, problem=shortened(problem) if problem else None, since_ms=since_ms)


def _new_results(
    view: View, subject: str, health: HealthRecord, work: SubjectWork, now_ms: int
) -> tuple[HealthRecord, list[_Result]]:
    """Take the uncounted results. A revision can't tell alone, since a rerun rewrites its run."""
    known = {finding.work for finding in health.recent}
    known.update(failure.finding.work for failure in health.separate)
    from_ms, failed_from_ms = _counted_from(health, now_ms)
    level = view.get(keys.LEVEL)
    is_first = subject.startswith(_NEW_SUBJECTS) and not health.separate_count
    upgraded = level.revision if level and is_first else 0
    are_batches_quiet = is_left_to_group(view, subject, health.failures + 1, health.success_ms)
    results: list[_Result] = []
    recent, counted = list(health.recent), health.counted
    for key, entry in work.finished.items():
        if entry.revision <= health.counted or key in known:
            continue
        earliest_ms = failed_from_ms if entry.record.state in FAILURES else from_ms
        if entry.record.since_ms < earliest_ms:
            continue
        counted = max(counted, entry.revision)
        result = _result(view, subject, key, entry.record)
        if result is None:
            continue
        finding, origin = result
        if entry.revision <= upgraded:  # it ended before hooks and apps had health
            origin = origin._replace(is_news=False)
        if are_batches_quiet and origin.input and entry.record.state in FAILURES:
            origin = origin._replace(is_news=False)
        results.append((finding, origin))
        recent.append(HealthFinding(finding.state, finding.at_ms, work=finding.work))
    newest = tuple(recent[-limits.SCHEDULE_RECENT :])
    return replace(health, recent=newest, counted=counted), results


def _counted_from(health: HealthRecord, now_ms: int) -> tuple[int, int]:
    """Return the earliest end of a result that can still be new, and that of a failure."""
    from_ms = failed_from_ms = health.created_ms
    if len(health.recent) == limits.SCHEDULE_RECENT:  # older results may have left the list
        from_ms = min(finding.at_ms for finding in health.recent)
        failed_from_ms = max(failed_from_ms, from_ms - _COMMIT_MS)
    if max(from_ms, failed_from_ms) > now_ms + _COMMIT_MS:  # the clock has been set back
        return 0, 0
    return from_ms, failed_from_ms


def _result(view: View, subject: str, key: str, work: Job | Run) -> _Result | None:
    if isinstance(work, Job) and subject.startswith(keys.APPS):
        finding = result_of_call(view, key, work)
        return (finding, Origin(True, f"a call of {work.name}")) if finding else None
    if key != subject and is_inconclusive(view, key, work):
        return None
    return result_of(view, key, work), origin_of(view, key, work.cause)


def _counted(
    view: View, health: HealthRecord, results: Iterable[_Result], *, is_scheduled: bool
) -> HealthRecord:
    for finding, origin in results:
        result = shortened(finding)
        is_broken = is_scheduled and health.failures and not health.is_separate(health.last)
        is_aside = is_broken and origin.input
        if result.state in FAILURES:
            health = replace(health, failures=health.failures + 1)
            if not (is_broken and origin.is_separate):
                health = replace(health, last=result)
            if origin.is_separate:
                failure = SeparateFailure(result, origin.input, health.failures)
                separate = listed((*health.separate, failure))
                count = health.separate_count + origin.is_news
                health = replace(health, separate=separate, separate_count=count)
        elif result.state == "succeeded" and not is_aside:
            health = replace(health, artifacts_ms=artifacts_after(view, health, result))
            health = replace(health, last=result, failures=0, success_ms=result.at_ms)
        elif not health.failures:
            health = replace(health, last=result)
    return health


def schedule_of(view: View, subject: str) -> Schedule | None:
    """Return the schedule that starts a subject's regular runs, if there is one."""
    key = keys.schedule(keys.last(subject))
    entry = view.get(key)
    return entry.record if entry is not None and subject_of(view, key) == subject else None


def _new_failed_events(
    health: HealthRecord, work: SubjectWork
) -> tuple[HealthRecord, list[_Result]]:
    """Take the uncounted failed events, and count those that are no longer listed."""
    counts, results, unlisted = {}, list[_Result](), 0
    for key, starter in work.starters.items():
        if (failed := starter.failed_events) is None:
            continue
        name = f"{key}@{failed.since_ms}"
        counts[name], new = failed.count, failed.count - health.failed_events.get(name, 0)
        newest = failed.newest[-new:] if new > 0 else ()
        own = [each for each in newest if each.finding.at_ms >= health.created_ms]
        results += [(each.finding, Origin(True, f"event {each.id}")) for each in own]
        unlisted += new - len(own) if own and len(own) == len(newest) else 0
    failures, count = health.failures + unlisted, health.separate_count + unlisted
    return replace(health, failed_events=counts, failures=failures, separate_count=count), results


def _works_again(
    view: View, subject: str, defined: object, health: HealthRecord, work: SubjectWork
) -> bool:
    """Return whether a server is ready, a webhook has delivered, or a pipeline is back."""
    if isinstance(defined, TriggerRecord) and defined.is_ready and work.open:
        return True
    if isinstance(defined, HookRecord) and defined.sends and health.last:
        deliveries = (each.record for _, each in view.scan(keys.deliveries_of(keys.last(subject))))
        failed_ms = health.last.at_ms
        return any(each.state == "delivered" and each.last_ms > failed_ms for each in deliveries)
    return subject_of(view, subject) != subject


def _unstarted(
    view: View,
    rooms: Sequence[NodeRoom],
    name: str,
    schedule: Schedule,
    work: SubjectWork,
    after_ms: int,
) -> Iterator[HealthFinding]:
    """Yield a schedule's runs after a time that should have started, but didn't."""
    yield from (each for each in _missed(schedule) if each.at_ms > after_ms)
    running, fires = {keys.last(key): key for key in work.open}, schedule.recent
    for before, fire in pairwise(fires):
        if (
            fire.outcome != "skipped_overlap"
            or fire.at_ms <= after_ms
            or fire.detail not in running
        ):
            continue
        late_ms = fire.at_ms - due_ms(schedule.recurrence, name, fire.nominal_ms)
        was_asleep = (
            late_ms > limits.SCHEDULE_ON_TIME_S * 1000  # the cluster itself slept
            or "catchup" in before.reason
            or any(has_slept(view, rooms, key, before.at_ms) for key in work.open)
        )
        if not was_asleep or _has_taken_a_day(work.open[running[fire.detail]], fire.at_ms):
            detail = "a run was skipped, because an earlier run has not finished"
            yield with_log(view, HealthFinding("skipped", fire.at_ms, detail, running[fire.detail]))


def _has_taken_a_day(work: Job | Run, now_ms: int) -> bool:
    """Allow for a start that was slightly late, so that a daily schedule's first skip counts."""
    created_ms = work.submitted_ms if isinstance(work, Job) else work.created_ms
    return now_ms - created_ms >= (limits.HEALTH_AWAY_S - limits.SCHEDULE_ON_TIME_S) * 1000


def _missed(schedule: Schedule) -> Iterator[HealthFinding]:
    for fire in schedule.recent:
        if fire.outcome != "missed" or fire.reason in INTENDED:
            continue
        runs_soon = 0 < schedule.next_ms <= fire.at_ms + limits.HEALTH_NEXT_RUN_S * 1000
        is_replaced = fire is not schedule.recent[-1] or schedule.queued or runs_soon
        if not (fire.reason.startswith(_LATE) and is_replaced):
            yield HealthFinding(
                "missed", fire.at_ms, f"a run was missed ({fire.detail or fire.reason})"
            )
