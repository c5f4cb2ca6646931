"""Which work may take the room of which other work."""

from __future__ import annotations

from typing import Final

from actors.core.job.stopping.end_causes import cause_of
from actors.core.job.waiting.priority import DEFAULT, URGENT, raising_attempt, rank_of
from actors.core.job.work import Work, load_job
from actors.core.python.worker_settings import gpu_worker_kind
from actors.core.scheduling.pending import GPU_PACE, Pending, order_at
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import CALLERS, TERMINAL, Job

_WAITERS: Final = 64  # jobs, in the search for an interrupter that awaits some work


def outranks(asker: Work, holder: Work) -> bool:
    """Return whether a waiting job has `preempt`, and a higher priority than other work.

    A busy server makes room only for such a job.
    """
    return asker.spec.preempt and holder.job.priority < asker.job.priority


def may_interrupt(asker: Work, holder: Work) -> bool:
    """Return whether a waiting job may interrupt a running job.

    The declared priorities count. Waiting changes neither, so two jobs never interrupt each other.
    A job spares the job that submitted it, which would only submit it again.
    """
    cause = asker.job.cause
    return (
        outranks(asker, holder)
        and holder.spec.can_resume
        and holder.spec.server is None
        and (cause is None or cause.id != holder.job_id)
    )


def may_displace(asker: Work, holder: Work) -> bool:
    """Return whether a waiting job may interrupt a job, or drain a server."""
    return outranks(asker, holder) if holder.spec.server else may_interrupt(asker, holder)


def keeps_room(server: Work, asker: Work) -> bool:
    """Return whether a server keeps its room from a job even while it is idle.

    An urgent server keeps it from work that isn't urgent, unless it could interrupt that work.
    """
    return server.job.priority >= URGENT > asker.job.priority and not may_interrupt(server, asker)


def is_call(work: Work) -> bool:
    """Return whether work runs in a worker that keeps its GPUs afterwards."""
    return bool(gpu_worker_kind(work.spec))


def is_ahead(view: View, asker: Work, last_call: Work, now_ms: int) -> bool:
    """Return whether a waiting job would start before the next call of a worker.

    An idle worker counts as a call that is queued now, with the priority of its last call.
    """
    record, (priority, _) = asker.record, rank_of(asker.record, asker.job)
    if raising_attempt(view, asker.job):
        priority = max(priority, DEFAULT)
    waiting = Pending("", 0, priority, min(record.place_ms or record.eligible_ms, now_ms), 0)
    call = Pending("", 0, last_call.job.priority, now_ms, 1)
    return order_at(waiting, now_ms, GPU_PACE) < order_at(call, now_ms, GPU_PACE)


def lends_on(view: View, work: Work) -> str:
    """Return the node on which a job has lent its room, or "". It may still be exiting.

    An interrupted job only lends its room. A hold ends the loan.
    """
    record = work.record
    if not record.displaced_by or work.stopping or work.job.is_held:
        return ""
    if attempt := view.get(keys.attempt(work.job_id, work.task_index, record.n)):
        return attempt.record.node
    if record.state != "pending" or not record.last:
        return ""
    last = record.last[-1]
    return "" if cause_of(last) == "hold" or work.job.released_ms > last.ended_ms else last.node


def may_borrow(view: View, work: Work, lender: Work, *, has_started: bool = False) -> bool:
    """Return whether work may use the room of an interrupted job.

    Work may if it could have interrupted the job, and so may the jobs and servers that it awaits.
    Work that `has_started` remains a borrower when the job that awaited it finishes.
    """
    chain = [work]
    for each in chain:
        if each.job_id == lender.record.displaced_by or may_interrupt(each, lender):
            return True
        if each.job.is_awaited and len(each.job.callers) in (0, CALLERS):
            return True  # its callers aren't all known
        for job_id in waiters_of(view, each.job)[: _WAITERS - len(chain)]:
            waiter = load_job(view, job_id)
            if waiter is not None and (has_started or waiter.job.state not in TERMINAL):
                chain.append(waiter)
    return False


def waiters_of(view: View, job: Job) -> tuple[str, ...]:
    """Return the jobs that have called a server, or submitted a job, its run or its broadcast."""
    cause = job.cause
    while cause is not None and cause.kind == "run" and (run := view.get(keys.run(cause.id))):
        cause = run.record.cause
    if cause is not None and cause.kind == "broadcast":
        broadcast = view.get(keys.broadcast(cause.id))
        cause = broadcast.record.cause if broadcast is not None else None
    return (cause.id,) if cause is not None and cause.kind == "job" else job.callers
