"""Decide what is due for a job or task, from the state alone. The owner node acts first.

Rules:
- Every decision checks `at(job)` or `at(task)`, so a terminal state wins over any timer.
- `expires` and `total_timeout` count from the job's trigger time, or else from its submission.
  `schedule_timeout` counts from when an attempt became eligible, or from the end of a hold.
- `total_timeout` stops a running job like a cancel, but with its own reason: nothing more starts,
  the slots stop the running attempts, and the job fails (timeout).
- `expires` applies until the first attempt. A fan-out's expiry checks all its tasks, so that none
  can start concurrently.
- For a given view, `due` returns a decision exactly from `due_at` on. So an index that decides at
  that time and then asks for the next time is never late and never spins.
- An interrupted job waits to continue. Neither `schedule_timeout` nor `on_limit` ends it.
"""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from actors.core.job.accept import first_due_ms
from actors.core.job.apps.deployed import is_outdated
from actors.core.job.children import calls
from actors.core.job.children.calls import awaited_child
from actors.core.job.children.owner import why_abandoned
from actors.core.job.finish import lose, loss_due_at
from actors.core.job.redeploy import update_call
from actors.core.job.states import move
from actors.core.job.stopping.cancel import cancel, flag
from actors.core.job.stopping.displace import displacer, has_given_way
from actors.core.job.stopping.stop_reasons import EXPIRED, TOTAL_TIMEOUT
from actors.core.job.waiting import permits, rates, retry
from actors.core.job.work import Work, load_job, load_task, put, waits_since_ms
from actors.core.records import buckets
from actors.core.store.txn import Check, Txn, absent, at
from actors.core.store.view import View
from actors.core.timing.due import earliest
from actors.model import keys
from actors.model.call import SUSPENDED
from actors.model.event import EventDraft
from actors.model.job import OWNER, TERMINAL, Job, JobState, Permit, Progress, Task
from actors.model.spec import Concurrency, JobSpec


def due_at(view: View, key: str) -> int | None:
    """When an entity has something due next (Unix milliseconds), None when nothing is ahead.

    `key` is a job, a task, an attempt, a permit, an idempotency key or a closed bucket. A finished
    job or task has nothing due here, and its spec isn't decoded.
    """
    found = view.get(key)
    if found is None or (isinstance(found.record, Progress) and found.record.state in TERMINAL):
        return None
    if keys.is_under(key, keys.JOBS):
        work = load_job(view, keys.last(key))
        return _job_due_at(view, work) if work is not None else None
    if isinstance(found.record, Task):  # a running task's limits are those of its attempt
        work = load_task(view, key) if found.record.state != "running" else None
        return _attempt_due_at(view, work) if work is not None else None
    if keys.is_under(key, keys.ATTEMPTS):
        return loss_due_at(view, key)
    if isinstance(found.record, Permit):
        return rates.due_at(found.record)
    if keys.is_under(key, keys.IDEMPOTENCY_KEYS) and (entry := view.get(key)):
        return entry.record.expires_ms
    return buckets.due_at(key) if keys.kind(key) == "closed" else None


def due(
    view: View, key: str, *, now_ms: int, rand: float, describe_call: Callable[[str], str]
) -> Txn | None:
    """Return what is due for an entity now, or None. `rand` in [0, 1) is a retry's jitter.

    `describe_call` turns the id of an awaited call into words for a timeout's error.
    """
    entry = view.get(key)
    if entry is None:
        return None
    if keys.is_under(key, keys.JOBS):
        work = load_job(view, keys.last(key))
        return _job_due(view, work, now_ms, rand, describe_call) if work is not None else None
    if keys.is_under(key, keys.TASKS):
        work = load_task(view, key)
        return _attempt_due(view, work, now_ms, rand) if work is not None else None
    if keys.is_under(key, keys.ATTEMPTS):
        return lose(view, key, now_ms=now_ms, rand=rand)
    if keys.is_under(key, keys.PERMITS) and (permit := view.get(key)):
        return rates.due(key, permit, now_ms)
    if keys.is_under(key, keys.IDEMPOTENCY_KEYS) and _is_due(due_at(view, key), now_ms):
        return Txn(checks=(at(key, entry.revision),), ops=((key, None),), now_ms=now_ms)
    return buckets.compact(view, key, now_ms) if keys.kind(key) == "closed" else None


def waits_only_for_a_slot(job: Job, spec: JobSpec) -> bool:
    """Return whether a job is pending, and neither time nor another record can change that."""
    has_deadline = spec.expires_ms or spec.total_timeout_ms or spec.schedule_timeout_ms
    has_ties = spec.concurrency or job.tasks > 1 or job.parent or OWNER in job.labels
    has_ties = has_ties or spec.app_call is not None
    return job.state == "pending" and not (
        has_deadline or has_ties or job.cancel_ms or has_given_way(job)
    )


def _job_due_at(view: View, work: Work) -> int | None:
    job, spec = work.job, work.spec
    if waits_only_for_a_slot(job, spec):
        return None
    times = [_expires_at(view, work), _total_at(work)]
    if not spec.fanned_out or job.state == "scheduled":
        times.append(_attempt_due_at(view, work))
    if (spec.concurrency and _limited(view, work, job.since_ms)) or _admissible(view, work):
        times.append(job.since_ms)
    if why_abandoned(view, job) or is_outdated(view, work):
        times.append(job.submitted_ms)
    return earliest(*times)


def _job_due(
    view: View, work: Work, now_ms: int, rand: float, describe_call: Callable[[str], str]
) -> Txn | None:
    job = work.job
    if job.state in TERMINAL:
        return None
    if (why := why_abandoned(view, job)) and now_ms >= job.submitted_ms:
        return cancel(view, work.job_id, why, now_ms)
    if _is_due(_expires_at(view, work), now_ms):
        return _expire(view, work, now_ms)
    if _is_due(_total_at(work), now_ms):
        if job.state == "running":
            return flag(work.job_id, job, work.job_revision, TOTAL_TIMEOUT, now_ms)
        child_id = awaited_child(view, work) if job.awaits else ""
        cause = f" while it waited for {describe_call(child_id)}" if child_id else ""
        return _end(work, "timeout", "failed", now_ms, "timeout", f"total_timeout expired{cause}")
    if is_outdated(view, work) and now_ms >= job.submitted_ms:
        return update_call(view, work, now_ms)
    limited = _limited(view, work, now_ms)
    if limited is not None:
        return limited
    if _admissible(view, work):
        return _eligible(work, "admit", now_ms)
    if work.spec.fanned_out and job.state != "scheduled":
        return None
    return _attempt_due(view, work, now_ms, rand)


def _is_due(time_ms: int | None, now_ms: int) -> bool:
    return time_ms is not None and now_ms >= time_ms


# -- scheduled and pending: the time of the next attempt has come, or it found no node in time


def _attempt_due_at(view: View, work: Work) -> int | None:
    record, timeout_ms = work.record, work.spec.schedule_timeout_ms
    if work.stopping:
        return None
    if record.state == "scheduled":
        return record.due_ms
    if has_given_way(record):
        is_current = record.displaced_by == displacer(view, record, work.spec)
        return None if is_current else record.since_ms
    if record.state == "pending" and timeout_ms and not (work.job.is_held or _is_interrupted(work)):
        return waits_since_ms(record, work.job) + timeout_ms
    return None


def _is_interrupted(work: Work) -> bool:
    last = work.record.last
    return bool(last) and last[-1].outcome == "preempted" and last[-1].reason != SUSPENDED


def _attempt_due(view: View, work: Work, now_ms: int, rand: float) -> Txn | None:
    record, spec = work.record, work.spec
    if not _is_due(_attempt_due_at(view, work), now_ms):
        return None
    if record.state == "scheduled":
        if spec.fanned_out or permits.first_full(view, spec) is None:
            return _eligible(work, "due", now_ms)
        waiting = move(record, "due", "waiting", now_ms=now_ms, due_ms=0, reason="concurrency")
        return _one(work, waiting, now_ms)
    if has_given_way(record):
        displaced_by = displacer(view, record, spec)
        waiting = msgspec.structs.replace(record, displaced_by=displaced_by, eligible_ms=now_ms)
        return _one(work, waiting, now_ms)
    fails, reason = record.fails + 1, "schedule_timeout"
    if not retry.may_retry(spec.retry, fails, reason, None):
        if full := permits.first_full(view, spec):
            detail = f"the concurrency key {full.key} was at its limit when {reason} expired"
        elif spec.placement.pool:
            detail = f"it was still queued for pool {spec.placement.pool} when {reason} expired"
        else:
            detail = "no node had free capacity within its schedule_timeout"
        return _end(work, "timeout", "failed", now_ms, reason, detail, fails=fails)
    again = move(
        record,
        "retry",
        "scheduled",
        now_ms=now_ms,
        fails=fails,
        due_ms=now_ms + retry.delay_ms(spec.retry, fails, 0, rand),
        reason=reason,
    )
    told = work.event("retrying", attempt=record.n, reason=reason, due_ms=again.due_ms)
    return _one(work, again, now_ms, told)


# -- expires and total_timeout


def _expires_at(view: View, work: Work) -> int | None:
    job, spec = work.job, work.spec
    if not spec.expires_ms or job.n or job.cancel_ms:
        return None
    if spec.fanned_out and any(task.record.n for _, task in view.scan(keys.tasks_of(work.job_id))):
        return None
    return first_due_ms(spec, job.submitted_ms) + spec.expires_ms


def _total_at(work: Work) -> int | None:
    if not work.spec.total_timeout_ms or work.job.cancel_ms:
        return None
    return first_due_ms(work.spec, work.job.submitted_ms) + work.spec.total_timeout_ms


def _expire(view: View, work: Work, now_ms: int) -> Txn:
    """Expire a job or a fan-out of which nothing has started. It ends as after a cancel."""
    if work.job.state != "running":
        return _end(
            work, "expire", "expired", now_ms, "expired", "it expired before it could start"
        )
    txn = flag(work.job_id, work.job, work.job_revision, EXPIRED, now_ms)
    members = list(view.scan(keys.tasks_of(work.job_id)))
    unstarted: list[Check] = [at(key, entry.revision) for key, entry in members]
    if len(members) < work.spec.tasks:
        unstarted.append(absent(keys.task(work.job_id, len(members))))
    return msgspec.structs.replace(txn, checks=(*txn.checks, *unstarted))


# -- concurrency keys and awaited children


def _admissible(view: View, work: Work) -> bool:
    if work.job.state != "waiting":
        return False
    if work.job.awaits:
        return calls.has_finished(view, calls.awaited_child(view, work))
    return permits.first_full(view, work.spec) is None


def _limited(view: View, work: Work, now_ms: int) -> Txn | None:
    """What `on_limit` asks for while the job waits for a permit: end it, or end who holds it."""
    if work.job.state not in ("waiting", "pending") or work.job.is_held:
        return None
    full = permits.first_full(view, work.spec)
    if full is None or full.on_limit == "queue":
        return None
    if full.per_ms and work.job.n:
        return None  # it isn't a new job, and its own earlier start may be filling the window
    if full.on_limit == "cancel_running":
        return _cancel_oldest(view, work, full, now_ms)
    if _is_interrupted(work):
        return None
    target: JobState = "cancelled" if full.on_limit == "cancel_new" else "failed"
    return _end(
        work,
        "limit",
        target,
        now_ms,
        "concurrency",
        f"the concurrency key {full.key} is at its {'rate limit' if full.per_ms else 'limit'}",
    )


def _cancel_oldest(view: View, work: Work, full: Concurrency, now_ms: int) -> Txn | None:
    """Cancel the oldest holder, if it is older than this job and no holder is on its way out."""
    older: list[tuple[int, str]] = []
    for permit in permits.holders(view, full):
        job_id, _, _ = keys.attempt_parts(permit.attempt)
        holder = view.get(keys.job(job_id))
        if holder is None or job_id == work.job_id:
            continue
        if holder.record.cancel_ms:
            return None
        if holder.record.submitted_ms <= work.job.submitted_ms:
            older.append((holder.record.submitted_ms, job_id))
    return cancel(view, min(older)[1], "concurrency", now_ms) if older else None


# -- the transactions


def _eligible(work: Work, cause: str, now_ms: int) -> Txn:
    return _one(work, as_pending(work, cause, now_ms), now_ms)


def as_pending(work: Work, cause: str, now_ms: int) -> Job | Task:
    """Return a scheduled or waiting record once nothing but room is missing."""
    return move(
        work.record,
        cause,
        "pending",
        now_ms=now_ms,
        due_ms=0,
        eligible_ms=now_ms,
        place_ms=0,
        displaced_by="",
        reason="",
        detail="",
        **({"awaits": 0} if work.job.awaits else {}),
    )


def _end(
    work: Work,
    cause: str,
    target: JobState,
    now_ms: int,
    reason: str,
    detail: str,
    **changes: object,
) -> Txn:
    record = move(
        work.record, cause, target, now_ms=now_ms, reason=reason, detail=detail, **changes
    )
    return _one(work, record, now_ms, work.ended(record))


def _one(work: Work, record: Job | Task, now_ms: int, *events: EventDraft) -> Txn:
    return Txn(checks=work.checks(), ops=(put(work.key, record),), events=events, now_ms=now_ms)
