"""Advance a fan-out: create its tasks in index order, stop them, and finish the job.

Rules:
- Tasks are created contiguously, checking `at(job)` and that each is `absent`. Terminal states are
  final, so a stale view can only overcount open tasks, and `open <= parallelism` holds.
- The first such transaction makes the job `running`. Claims never write the job's record.
- With `fail_fast`, once `min_success` is out of reach, a transaction sets `stop` under `at(job)`.
- After a stop or a cancel, no tasks are created. Tasks that aren't running are cancelled, and the
  slots stop the rest.
- The job finishes, under `at(job)`, when no task is open and either all tasks exist or a stop or
  cancel ended their creation. In the second case the next task must be `absent`, because a stale
  `Census` may miss the newest tasks.
- If enough tasks have succeeded, but none has a result that the job needs, the job fails.
"""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.job.files.missing_results import why_fan_out_fails
from actors.core.job.states import first, move
from actors.core.job.stopping.stop_reasons import EXPIRED, TOTAL_TIMEOUT, cancel_text
from actors.core.job.work import Work, brief, load_job, put
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL, Job, Task


class Census:
    """How many members there are, by state; kept up from the feed, or counted from a view."""

    def __init__(self) -> None:
        self.states: dict[str, int] = {}

    def moved(self, before: Task | None, after: Task) -> None:
        """Take in one change of a member; `before` is None for a new one."""
        if before is not None:
            self.states[before.state] -= 1
        self.states[after.state] = self.states.get(after.state, 0) + 1

    @property
    def made(self) -> int:
        """Members that exist."""
        return sum(self.states.values())

    @property
    def open(self) -> int:
        """Members that are not terminal."""
        return sum(count for state, count in self.states.items() if state not in TERMINAL)

    def of(self, state: str) -> int:
        """Members in a state."""
        return self.states.get(state, 0)


def census(view: View, job_id: str) -> Census:
    """Count the members of a fan-out in a view."""
    counted = Census()
    for _, entry in view.scan(keys.tasks_of(job_id)):
        counted.moved(None, entry.record)
    return counted


def advance(view: View, job_id: str, now_ms: int, members: Census | None = None) -> Txn | None:
    """Return the next transaction of a fan-out, None while there is nothing to do.

    `members` is the census of this very view, if the caller keeps one; else they are counted.
    """
    work = load_job(view, job_id)
    if work is None or not work.spec.fanned_out or work.job.state not in ("pending", "running"):
        return None
    spec = work.spec
    counted = members if members is not None else census(view, job_id)
    if work.stopping:
        txn = _cancel_members(view, work, now_ms)
        if txn is not None or counted.open:
            return txn
        return _end(view, work, counted, now_ms)
    failed = counted.made - counted.open - counted.of("succeeded")
    if spec.fail_fast and counted.open and failed > spec.tasks - spec.needed:
        stop = msgspec.structs.replace(work.job, stop=True)
        return Txn(work.checks(), (put(work.key, stop),), now_ms=now_ms)
    if counted.made < spec.tasks:
        room = (spec.parallelism or spec.tasks) - counted.open
        return _make_members(work, counted.made, room, now_ms) if room > 0 else None
    return None if counted.open else _end(view, work, counted, now_ms)


def _make_members(work: Work, made: int, room: int, now_ms: int) -> Txn:
    """Create the next tasks, as `parallelism` allows. The first ones make the job `running`."""
    count = min(room, work.spec.tasks - made, limits.MEMBERS_PER_TXN)
    new = [keys.task(work.job_id, index) for index in range(made, made + count)]
    member = Task(state=first(Task, "fan_out", "pending"), since_ms=now_ms, eligible_ms=now_ms)
    checks = (*work.checks(), *(absent(key) for key in new))
    ops = tuple(put(key, member) for key in new)
    if work.job.state == "running":
        return Txn(checks, ops, now_ms=now_ms)
    job = move(work.job, "fan_out", "running", now_ms=now_ms, started_ms=now_ms)
    return Txn(checks, (put(work.key, job), *ops), (work.event("started", attempt=0),), now_ms)


def _cancel_members(view: View, work: Work, now_ms: int) -> Txn | None:
    """Cancel the tasks that wait, as many as fit into a transaction."""
    reason = "cancelled" if work.job.cancel_ms else "fail_fast"
    checks, ops, events = [], [], []
    for key, entry in view.scan(keys.tasks_of(work.job_id)):
        if entry.record.state not in ("pending", "scheduled"):
            continue
        ended = move(entry.record, "cancel", "cancelled", now_ms=now_ms, reason=reason)
        task = msgspec.structs.replace(work, record=ended, task_index=int(keys.last(key)))
        checks.append(at(key, entry.revision))
        ops.append(put(key, ended))
        events.append(task.ended(ended))
        if len(ops) == limits.MEMBERS_PER_TXN:
            break
    return Txn(tuple(checks), tuple(ops), tuple(events), now_ms) if ops else None


def _end(view: View, work: Work, members: Census, now_ms: int) -> Txn:
    """Decide how the job ends. A cancel counts only if it kept a task from its own end."""
    spec, succeeded = work.spec, members.of("succeeded")
    cut_short = members.made < spec.tasks or members.of("cancelled") > 0
    detail = f"{succeeded} of {spec.tasks} tasks succeeded, {spec.needed} needed"
    if not cut_short and succeeded >= spec.needed:
        job = _end_by_results(view, work, detail, now_ms)
    elif work.job.cancel_ms and cut_short:
        job = _end_as_asked(work.job, now_ms)
    else:
        job = move(work.job, "fail", "failed", now_ms=now_ms, reason="tasks", detail=detail)
    checks = work.checks()
    if members.made < spec.tasks:
        checks = (*checks, absent(keys.task(work.job_id, members.made)))
    return Txn(checks, (put(work.key, job),), (work.ended(job),), now_ms)


def _end_by_results(view: View, work: Work, counts: str, now_ms: int) -> Job:
    if why := brief(why_fan_out_fails(view, work.job_id, work.spec)):
        return move(work.job, "fail", "failed", now_ms=now_ms, reason="artifacts", detail=why)
    return move(work.job, "succeed", "succeeded", now_ms=now_ms, reason="tasks", detail=counts)


def _end_as_asked(job: Job, now_ms: int) -> Job:
    if job.cancel_reason == EXPIRED:
        return move(job, "expire", "expired", now_ms=now_ms, reason="expired")
    if job.cancel_reason == TOTAL_TIMEOUT:
        return move(job, "timeout", "failed", now_ms=now_ms, reason="timeout")
    detail = cancel_text(job.cancel_reason)
    return move(job, "cancel", "cancelled", now_ms=now_ms, reason="cancelled", detail=detail)
