"""Change a submitted job: move it to the front, hold or release it, or update its settings.

Each function returns None if there is nothing to change, and raises Conflict if the change can't
take effect.

A change is written to the job's record under `at(job)`, so it is decided again after a concurrent
claim or finish. Of the spec, only the placement changes. A new timeout also applies to running
attempts.
"""

from __future__ import annotations

from collections.abc import Callable
from itertools import islice
from typing import Any

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.job.files.held_runs import interrupted_ahead
from actors.core.job.files.moves import why_immovable
from actors.core.job.resume import has_begun
from actors.core.job.work import Work, put
from actors.core.spec.quantity import duration_text
from actors.core.store.txn import Txn, absent, at, with_checks
from actors.core.store.view import View
from actors.errors import Conflict, InvalidInput
from actors.model import keys
from actors.model.job import TERMINAL, Attempt
from actors.model.spec import JobSpec


def move_to_front(view: View, work: Work, now_ms: int) -> Txn | None:
    """Return the transaction that lets a job start before all other waiting jobs."""
    _check_open(work)
    job, job_id = work.job, work.job_id
    if job.is_held:
        remedy = f"release it first, with `jobctl job release {job_id}`"
        raise Conflict(f"job {job_id} is on hold", remedy=remedy)
    if job.state == "scheduled" or job.awaits:
        remedy = f"`jobctl job why {job_id}` shows what it is waiting for"
        raise Conflict(f"job {job_id} is not in the queue yet", remedy=remedy)
    if job.state == "running" and not work.spec.fanned_out:
        if job.front_ms:
            return None  # the request may be a repeat of the request that started the job
        raise Conflict(_has_started(work))
    return _change(work, "updated", now_ms, {"next": True}, front_ms=now_ms)


def hold(view: View, work: Work, now_ms: int) -> Txn | None:
    """Return the transaction that keeps a job from running until it is released.

    A held job keeps its state and its place, but is never claimed. Its slots interrupt its
    attempts, so a job that has attempts can only be held if it has a checkpoint.
    """
    _check_open(work)
    if work.job.is_held:
        return None
    if work.spec.server is not None:
        remedy = f"pause the server with `jobctl pause {work.spec.name}`"
        raise Conflict(f"job {work.job_id} belongs to a server", remedy=remedy)
    txn = _change(work, "held", now_ms, {}, is_held=True)
    if work.spec.can_resume:
        return txn
    if view.count(keys.attempts_of(work.job_id)):
        raise Conflict(
            f"{_has_started(work)}, and has no checkpoint from which it could continue",
            remedy="let it finish, or cancel it",
        )
    # The claim of a task doesn't write the job, so the tasks that would start next are checked too.
    tasks = view.scan(keys.tasks_of(work.job_id))
    waiting = (at(key, task.revision) for key, task in tasks if task.record.state not in TERMINAL)
    unmade = absent(keys.task(work.job_id, view.count(keys.tasks_of(work.job_id))))
    return with_checks(txn, (*islice(waiting, limits.MEMBERS_PER_TXN), unmade))


def release(view: View, work: Work, now_ms: int) -> Txn | None:
    """Return the transaction that ends a hold."""
    _check_open(work)
    if not work.job.is_held:
        return None
    failed = "" if interrupted_ahead(work.job) else work.job.after_failure
    fields = {"is_held": False, "released_ms": now_ms, "after_failure": failed}
    return _change(work, "released", now_ms, {}, **fields)


def update(
    view: View,
    work: Work,
    now_ms: int,
    *,
    priority: int | None = None,
    timeout_ms: int | None = None,
    placed: Callable[[JobSpec], JobSpec] | None = None,
) -> Txn | None:
    """Return the transaction that sets the given values. A priority undoes `move_to_front`.

    `placed` returns the spec for the job's new place.
    """
    _check_open(work)
    job, changes = work.job, dict[str, int]()
    if priority is not None and (priority != job.priority or job.front_ms):
        changes["priority"] = priority
    if timeout_ms is not None and timeout_ms != work.timeout_ms:
        _check_timeout(view, work, timeout_ms, now_ms)
        changes["timeout_ms"] = timeout_ms
    front_ms = job.front_ms if priority is None else 0
    spec = placed(work.spec) if placed is not None else work.spec
    if spec.placement == work.spec.placement:
        return (
            _change(work, "updated", now_ms, changes, front_ms=front_ms, **changes)
            if changes
            else None
        )
    _check_movable(view, work, spec)
    told = {**changes, "node": spec.placement.node, "pool": spec.placement.pool}
    txn = _change(work, "updated", now_ms, told, front_ms=front_ms, reservation=None, **changes)
    return replace(txn, ops=(put(keys.spec(work.job_id), spec), *txn.ops))


def _check_movable(view: View, work: Work, spec: JobSpec) -> None:
    """Raise Conflict until a job has stopped, or InvalidInput if that wouldn't help."""
    if work.spec.server is not None:
        remedy = "change the server's spec, and apply it"
        raise Conflict(f"job {work.job_id} belongs to a server", remedy=remedy)
    if has_begun(work) and (why := why_immovable(work.spec)):
        remedy = "cancel it, and submit it anew to start from scratch"
        raise InvalidInput(f"job {work.job_id} can't move, because {why}", remedy=remedy)
    # A task's claim doesn't write the job, so only a hold keeps a fan-out from gaining attempts.
    if view.count(keys.attempts_of(work.job_id)) or (spec.fanned_out and not work.job.is_held):
        raise Conflict(
            f"job {work.job_id} can't move while it may be running",
            remedy="hold it, wait until it has stopped, update it, and release it",
        )


def _check_timeout(view: View, work: Work, timeout_ms: int, now_ms: int) -> None:
    if 0 < (total_ms := work.spec.total_timeout_ms) < timeout_ms:
        raise Conflict(
            f"job {work.job_id} has a fixed total_timeout of {duration_text(total_ms)}",
            remedy="choose a timeout within that limit",
        )
    if work.job.state == "running" and work.spec.placement.pool is not None:
        raise Conflict(
            f"{_has_started(work)}, where its timeout can't change",
            remedy="cancel the job, and submit it with the new timeout",
        )
    for _, entry in view.scan(keys.attempts_of(work.job_id)):
        _check_attempt(view, work, entry.record)
        if entry.record.started_ms + timeout_ms <= now_ms:
            raise Conflict(
                f"job {work.job_id} has already run for more than {duration_text(timeout_ms)}",
                remedy="a timeout counts from the start of the attempt, so choose a longer timeout",
            )


def _check_attempt(view: View, work: Work, attempt: Attempt) -> None:
    """Raise Conflict unless an attempt's job supervisor can hear of a new timeout and apply it."""
    session = view.get(keys.session(attempt.node))
    if session is None or session.record.state != "up":
        raise Conflict(
            f"job {work.job_id} runs on node {name_of(view, attempt.node)}, which is away",
            remedy="try again when the node is back",
        )
    if not attempt.can_set_timeout:
        raise Conflict(
            f"job {work.job_id} started before the upgrade of the cluster or its job supervisor, "
            "so its timeout can't change while it runs",
            remedy="if it has a checkpoint, hold the job, update it, and release it",
        )


def _check_open(work: Work) -> None:
    if work.job.state in TERMINAL or work.stopping:
        state = work.job.state
        how = f"has already finished ({state})" if state in TERMINAL else "is stopping"
        remedy = f"to run it again, use `jobctl job retry {work.job_id}`"
        raise Conflict(f"job {work.job_id} {how}", remedy=remedy)


def _has_started(work: Work) -> str:
    pool = work.spec.placement.pool
    how = "is already running" if pool is None else f"has been handed over to pool {pool}"
    return f"job {work.job_id} {how}"


def _change(work: Work, word: str, now_ms: int, data: dict[str, Any], **fields: Any) -> Txn:
    changed = put(work.key, replace(work.job, **fields))
    return Txn(work.checks(), (changed,), (work.event(word, **data),), now_ms)
