"""Record the calls of a durable function, and suspend its job while it waits for one of them.

Rules:
- The transaction that accepts a child also writes the call's record, which must be `absent`. So
  each call creates one child, however often the function runs.
- That transaction checks `at(attempt)`, so an attempt that has ended creates nothing. The next
  attempt thus starts with all records.
- A suspended job is `waiting` for a child, or `scheduled` for the end of a sleep. Its wake-up is
  derived from the state, so the child may finish at any moment.
- A job is suspended at most once for each call, which bounds its attempts. A sleep that it has
  woken from is over, even for a node whose clock is behind.
- A new call or a suspension is progress, and resets the count of requeues.
- An unfinished parent keeps its children in the store, and a finished parent's children are
  cancelled (`owner.py`). Neither checks the parent, because it never becomes unfinished again.
- A call's `digest` is the same in every release. Its `options` are recorded only if those of the
  job's first call were, so a job keeps the rules of replay that it began with.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors import limits
from actors.core.job.states import move
from actors.core.job.work import Work, load_job, put
from actors.core.security.expired_tokens import has_ended
from actors.core.security.succession import standing
from actors.core.store.txn import Op, Txn, absent, at
from actors.core.store.view import View
from actors.errors import Conflict, TooLarge
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.job import TERMINAL, Attempt, Job, Task
from actors.model.keys import Key


def record_call(
    view: View, attempt_key: Key[Attempt], number: int, call: CallRecord, txn: Txn
) -> Txn:
    """Add a new call to the transaction that accepts its child, if it has one.

    Raises Conflict and TooLarge.
    """
    job_id, _, n = keys.attempt_parts(attempt_key)
    attempt, work = view.get(attempt_key), load_job(view, job_id)
    if attempt is None or work is None or not work.spec.durable:
        raise Conflict(f"attempt {n} of job {job_id} is not running a durable function")
    if number > limits.DURABLE_CALLS:
        raise TooLarge(
            f"a durable function can make at most {limits.DURABLE_CALLS} calls (DURABLE_CALLS)",
            remedy="use `map` in a child, or divide the work among durable children",
        )
    if len(call.outcome.encode()) > limits.STEP_RESULT_BYTES:
        raise TooLarge(
            f"a step's outcome can be at most {limits.STEP_RESULT_BYTES} bytes (STEP_RESULT_BYTES)",
            remedy="make the step a child",
        )
    if number > 1 and view.get(keys.call(job_id, number - 1)) is None:
        raise Conflict(f"job {job_id} has not made call {number - 1} yet")
    found = standing(view, work.job.principal)
    if found is not None and has_ended(view, work.job.principal, call.wake_ms):
        raise Conflict(
            f"the token {found.token.name}, as which this job acts, expires before the sleep ends",
            remedy="submit durable functions with a token that outlasts them",
        )
    if not records_options(view, job_id):
        call = replace(call, options={})
    key = keys.call(job_id, number)
    checks, ops = [absent(key), at(attempt_key, attempt.revision)], [put(key, call)]
    if work.job.requeues:
        checks += work.checks()
        ops.append(put(work.key, replace(work.job, requeues=0)))
    return replace(txn, checks=(*txn.checks, *checks), ops=(*ops, *txn.ops))


def records_options(view: View, job_id: str) -> bool:
    """Return whether a job records its calls' options. It keeps the rule that it began with."""
    first = view.get(keys.call(job_id, 1))
    return first is None or bool(first.record.options)


def children_of(view: View, job_id: str) -> list[str]:
    """Return the ids of a durable function's children."""
    return [entry.record.job for _, entry in view.scan(keys.calls_of(job_id)) if entry.record.job]


def may_await(view: View, job_id: str, number: int) -> bool:
    """Return whether a job may be suspended for a call. Once per call bounds its attempts."""
    call = view.get(keys.call(job_id, number))
    return call is not None and not call.record.was_awaited


def suspend(
    view: View, work: Work, number: int, *, now_ms: int, **changes: object
) -> tuple[Job | Task, Op]:
    """Return the record of a job that waits for a call, and the change to that call."""
    key = keys.call(work.job_id, number)
    entry = view.get(key)
    assert entry is not None, "the job may await it"
    call = entry.record
    record = move(
        work.record,
        "suspend",
        "waiting" if call.job else "scheduled",
        now_ms=now_ms,
        awaits=number,
        due_ms=call.wake_ms,
        requeues=0,
        detail=f"waiting for {call.name} (job {call.job})" if call.job else "sleeping",
        **changes,
    )
    return record, put(key, replace(call, was_awaited=True))


def awaited_child(view: View, work: Work) -> str:
    """Return the id of the child for which a job is suspended, or ""."""
    call = view.get(keys.call(work.job_id, work.job.awaits))
    return call.record.job if call is not None else ""


def has_finished(view: View, job_id: str) -> bool:
    """Return whether a job that was accepted has finished. It may have been evicted since."""
    entry = view.get(keys.job(job_id))
    return entry is None or entry.record.state in TERMINAL


def has_slept(parent: Job, number: int, call: CallRecord, now_ms: int) -> bool:
    """Return whether a sleep is over. Once the job has woken, a slow clock can't undo that."""
    return now_ms >= call.wake_ms or (call.was_awaited and parent.awaits != number)


def is_needed(view: View, job: Job) -> bool:
    """Return whether a job is a child whose parent may still read its result."""
    return bool(job.parent) and not has_finished(view, job.parent)
