"""End an attempt that finished or was lost, and decide what follows it.

Rules:
- The transaction checks `at(attempt, fence)`, so a superseded attempt can't end its successor's
  work. It also checks `at(job)` or `at(task)`, so it can't overwrite a cancel.
- The attempt, its permits and a JavaScript job's receipt are deleted in one transaction.
- `after_attempt` alone decides what follows a finish, retry or loss. Once a stop is requested,
  nothing returns to `scheduled`, `waiting` or `pending`.
- While a node's session is up, only that node decides how its attempts end. Any node can end a lost
  node's attempts. It checks `at(session/<node>, lost)`, so the node's return cancels the loss.
- An attempt in a pool is its holder's. Its end checks `at(pool/<name>)`, so a takeover wins over
  both the former holder's finish and the loss of that holder.
- A job that may not start again fails after a loss or an eviction (`stopping/interrupted.py`).
- A server's job is never requeued, because nobody may be asking for the server any more.
- A durable function that waits for a call is suspended instead (`calls.py`), unless it must stop.
  If a signal kills its process, its job continues as after the loss of its node.
- An attempt that its pool lost before its start counts neither as a failure nor as a requeue. The
  job's summaries bound the number of such attempts in a row.
- A requeued job keeps its place in the queue.
"""

from __future__ import annotations

from itertools import takewhile
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.absence import checkpoint_patience_ms, loss_wait_ms, pool_wait_ms
from actors.core.cluster.hold import awaited_workers
from actors.core.cluster.node_names import name_of
from actors.core.cluster.pool_lease import lease_of, node_of
from actors.core.job.caching import cache, child_inputs
from actors.core.job.children import calls
from actors.core.job.files.artifact_records import keep_artifacts
from actors.core.job.files.checkpoint_wait import (
    longer_wait_ms,
    pinned,
    required_node,
    survives_loss,
)
from actors.core.job.files.copies import at_success
from actors.core.job.files.held_runs import with_runs_held
from actors.core.job.files.leftovers import with_leftovers
from actors.core.job.files.moves import Move, awaited_by
from actors.core.job.notice_groups import shortened
from actors.core.job.output import keep_output
from actors.core.job.states import ATTEMPT, move
from actors.core.job.stopping.displace import displacer
from actors.core.job.stopping.end_causes import sentence
from actors.core.job.stopping.interrupted import (
    INTERRUPTED,
    has_ended_interrupted,
    interrupted_detail,
    is_interruption,
    may_start_again,
)
from actors.core.job.stopping.stop_reasons import (
    EVICTED,
    SERVER_IDLE,
    SERVER_NOT_READY,
    TOTAL_TIMEOUT,
    cancel_text,
)
from actors.core.job.usual_node.ties import tie_of
from actors.core.job.volumes.waits import wait_for_volume
from actors.core.job.waiting import retry
from actors.core.job.waiting.poll import after_check, is_unmet_check
from actors.core.job.work import Work, brief, load, part_of, put
from actors.core.metrics.series import continued
from actors.core.placement import among
from actors.core.python.durable import REPLAY
from actors.core.records.content import Change, combined
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.txn import Check, Op, Txn, at
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import NOT_STARTED
from actors.model import keys
from actors.model.cache import CACHED
from actors.model.call import SUSPENDED, ChildInputs
from actors.model.end_cause import EndCause
from actors.model.event import EventDraft
from actors.model.job import TERMINAL, Attempt, Job, Outcome, Output, Summary, Task
from actors.model.job_files import ArtifactRecord
from actors.model.keys import Key
from actors.model.leftovers import Leftovers
from actors.model.metric import Metric
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.used_image import UsedImage

_OUTCOMES = frozenset(row.target for row in ATTEMPT if row.source == "running")
_UNSTARTED_PAUSE_MS: Final = 1000  # it doubles, because a machine may reject work for a while


class Ending(msgspec.Struct, frozen=True):
    """The result of an attempt.

    The outcome `cancelled` means that it was killed on request. `preempted` means that it was
    killed to make room: it starts again, and no failure is counted. `data` is an output that is too
    large for a record but is needed in the store.
    """

    outcome: Outcome
    reason: str
    exit_code: int | None = None
    signal: int | None = None
    detail: str = ""
    cpu_ms: int = 0
    max_rss_bytes: int = 0
    output: Output | None = None
    data: bytes = b""
    used_image: UsedImage | None = None
    artifacts: ArtifactRecord | None = None
    ran_ms: int | None = None  # in a pool, where an attempt starts long after its claim
    awaits: int = 0  # the call for which a durable function has preempted itself
    has_saved: bool | None = None  # whether it changed its checkpoint, if that is known
    metrics: tuple[Metric, ...] = ()
    retry_after_ms: int | None = None  # a function has asked for this delay
    cause: EndCause = ""
    left: Leftovers | None = None
    percent: int = 0
    lacks_state: bool = False  # its pool hasn't returned its last checkpoint
    notices: tuple[Notice, ...] = ()
    names_call: bool = False  # its detail also explains the whole job's timeout or cancellation
    log_lines: int = 0


LOST = Ending("lost", "node_lost")


def with_cause(ending: Ending, cause: EndCause, subject: str = "") -> Ending:
    """Return an ending with a cause, and with the sentence for that cause."""
    return replace(ending, cause=cause, detail=sentence(cause, subject))


def unmoved(spec: JobSpec, move: Move, why: str) -> Ending:
    """Return the ending of an attempt whose saved state stays on another node.

    The job waits for that node, unless its spec names another place, or it needed a copy.
    """
    if spec.placement.node or spec.placement.pool or move.copy:
        return Ending("failed", "files", detail=why)
    return with_cause(Ending("preempted", "interrupted"), "unmoved", why)


def finish(
    view: View, attempt_key: Key[Attempt], ending: Ending, *, now_ms: int, rand: float
) -> Txn | None:
    """Return the transaction that finishes an attempt of this node.

    Returns None if the attempt is no longer in the view, because it was superseded. `rand`, in [0,
    1), is the jitter of a retry.
    """
    return _end(view, attempt_key, ending, (), now_ms=now_ms, rand=rand)


def lost_by_own_node(
    view: View, attempt_key: Key[Attempt], *, now_ms: int, rand: float
) -> Txn | None:
    """End a dead job supervisor's attempt as lost, at once. Its processes are already gone."""
    ending = with_cause(LOST, "vanished", "its job supervisor died")
    return _end(view, attempt_key, ending, (), now_ms=now_ms, rand=rand)


def lose(view: View, attempt_key: Key[Attempt], *, now_ms: int, rand: float) -> Txn | None:
    """End an attempt whose node is lost in this view, once the wait for that node is over.

    Returns None if the loss is not due yet, or if the attempt is not in the view.
    """
    due_ms = loss_due_at(view, attempt_key)
    if due_ms is None or now_ms < due_ms:
        return None
    attempt = view.get(attempt_key)
    assert attempt is not None, "what is due is in the view"
    node = _owner_of(view, attempt.record)
    session_key = keys.session(node)
    session = view.get(session_key)
    if session is None:
        ending = with_cause(LOST, "node_lost", f"no node holds pool {attempt.record.pool} any more")
        return _end(view, attempt_key, ending, (), now_ms=now_ms, rand=rand)
    ending = with_cause(LOST, "node_lost", f"node {name_of(view, node)} was lost")
    lost_still = at(session_key, session.revision)
    return _end(view, attempt_key, ending, (lost_still,), now_ms=now_ms, rand=rand)


def loss_due_at(view: View, attempt_key: Key[Attempt]) -> int | None:
    """Return when an attempt is to be given up, or None while its node's session is up.

    A node that leaves has no attempts, but a claim may have been in flight, and that attempt is
    lost too. `wait` counts from the time in the session record, and is skipped if a stop was
    requested.
    """
    attempt = view.get(attempt_key)
    if attempt is None:
        return None
    node = _owner_of(view, attempt.record)
    session = view.get(keys.session(node))
    if session is not None and session.record.state != "up":
        since_ms = session.record.since_ms
    elif session is None and attempt.record.pool:
        since_ms = lease_of(view, attempt.record).record.since_ms  # nobody holds the pool
    else:
        return None
    job_id, index, _ = keys.attempt_parts(attempt_key)
    work = load(view, job_id, index)
    assert work is not None, "an attempt has its job and spec"
    # A restored cluster that is on hold waits for its workers to bring their attempts back.
    if not work.stopping and node in awaited_workers(view):
        return None
    if attempt.record.pool:
        wait_ms = pool_wait_ms(view, attempt.record, work.spec, is_stopping=work.stopping)
        return None if wait_ms is None else since_ms + wait_ms
    tie = tie_of(view, work.job, work.spec)
    spec = pinned(work.spec, required_node(view, work) or (tie.node if tie else ""))
    if tie is None and (volume := wait_for_volume(view, work.job, spec)):
        spec = among(spec, volume.nodes)
    if awaited_by(view, attempt_key):  # the lost node has nothing that is worth a wait
        spec = replace(work.spec, checkpoint=None)
    if work.stopping:
        return since_ms
    wait_ms = loss_wait_ms(view, node, spec)
    if checkpoint_patience_ms(view, node, spec):
        wait_ms = max(wait_ms, longer_wait_ms(view, job_id, work.job, spec, node))
    return since_ms + wait_ms


def _owner_of(view: View, attempt: Attempt) -> str:
    """Return the node whose session keeps an attempt alive, or "" if nobody holds its pool."""
    return lease_of(view, attempt).record.node if attempt.pool else attempt.node


def after_attempt(
    work: Work, summary: Summary, *, now_ms: int, rand: float, delay_ms: int | None = None
) -> Job | Task:
    """Return the record after an attempt ended."""
    record, spec = work.record, work.spec
    last = _summaries(work, summary)
    why: dict[str, Any] = {"reason": summary.reason, "detail": summary.detail, "last": last}
    if summary.outcome == "succeeded":
        return move(record, "succeed", "succeeded", now_ms=now_ms, **why)
    survives = survives_loss(spec, summary)
    is_lost = survives or summary.outcome == "lost" or (spec.durable and summary.reason == "signal")
    is_interrupted = is_interruption(summary)
    if work.stopping and (
        is_lost or is_interrupted or summary.outcome in ("cancelled", "preempted")
    ):
        return stopped(work, now_ms=now_ms, last=last)
    if summary.outcome == "preempted" and spec.server is not None:
        return move(record, "cancel", "cancelled", now_ms=now_ms, **why)
    if summary.outcome == "preempted":
        return move(record, "requeue", "pending", now_ms=now_ms, eligible_ms=now_ms, **why)
    if is_lost and summary.reason == NOT_STARTED:
        earlier = len(list(takewhile(lambda each: each.reason == NOT_STARTED, record.last[::-1])))
        if earlier >= limits.UNSTARTED_REQUEUES:
            why["detail"] += (
                f"; it still hasn't started after {limits.UNSTARTED_REQUEUES} requeues "
                "(UNSTARTED_REQUEUES), so check the pool's machines"
            )
        elif spec.server is None:
            due_ms = now_ms + _UNSTARTED_PAUSE_MS * 2**earlier
            return move(record, "retry", "scheduled", now_ms=now_ms, due_ms=due_ms, **why)
        why["reason"] = LOST.reason
    if is_interrupted and not may_start_again(spec):
        why["reason"] = LOST.reason if is_lost else INTERRUPTED
        return move(record, "fail", "failed", now_ms=now_ms, fails=record.fails + 1, **why)
    if survives or (is_lost and spec.node_lost.then == "requeue"):
        if record.requeues < limits.REQUEUES or spec.batch is not None:
            why |= {"requeues": record.requeues + 1, "eligible_ms": now_ms}
            return move(record, "requeue", "pending", now_ms=now_ms, **why)
        why["detail"] += (
            f"; after {limits.REQUEUES} requeues (REQUEUES), only `retry` starts the job again"
        )
    if is_unmet_check(spec, summary.reason, summary.exit_code):
        if work.stopping:
            return stopped(work, now_ms=now_ms, last=last)
        return after_check(work, last, now_ms)
    fails = record.fails + 1
    if retry.may_retry(spec.retry, fails, why["reason"], summary.exit_code):
        if work.stopping:
            return stopped(work, now_ms=now_ms, fails=fails, last=last)
        waited = summary.started_ms - record.last[-1].ended_ms if record.last else 0
        if delay_ms is None:
            delay_ms = retry.delay_ms(spec.retry, fails, waited, rand)
        due_ms = now_ms + delay_ms
        return move(record, "retry", "scheduled", now_ms=now_ms, fails=fails, due_ms=due_ms, **why)
    return move(record, "fail", "failed", now_ms=now_ms, fails=fails, **why)


def _summaries(work: Work, newest: Summary) -> tuple[Summary, ...]:
    """Add a summary. Only the newest has notices, so that the record stays small.

    An attempt that continues the work of the previous attempt inherits its notices.
    """
    last = work.record.last
    if last and last[-1].notices and (work.spec.checkpoint or work.spec.durable):
        codes = {notice.code for notice in newest.notices}
        inherited = (notice for notice in last[-1].notices if notice.code not in codes)
        newest = replace(newest, notices=(*newest.notices, *inherited)[: limits.ATTEMPT_NOTICES])
    earlier = (replace(summary, notices=()) for summary in last)
    return (*earlier, newest)[-limits.ATTEMPT_SUMMARIES :]


def stopped(work: Work, *, now_ms: int, **changes: object) -> Job | Task:
    """Return the record after a requested stop: cancelled, or failed if a time limit expired.

    A server that was stopped while it was idle has succeeded.
    """
    job = work.job
    if work.spec.server is not None and job.cancel_reason.startswith(
        (SERVER_IDLE, SERVER_NOT_READY, EVICTED)
    ):
        reason, _, detail = job.cancel_reason.partition(": ")
        changes = {"reason": reason, "detail": detail, **changes}
        if job.cancel_reason.startswith(SERVER_IDLE):
            return move(work.record, "succeed", "succeeded", now_ms=now_ms, **changes)
        if job.cancel_reason.startswith(EVICTED):
            return move(work.record, "cancel", "cancelled", now_ms=now_ms, **changes)
        return move(work.record, "timeout", "failed", now_ms=now_ms, **changes)
    if isinstance(work.record, Job) and job.cancel_reason == TOTAL_TIMEOUT:
        return move(work.record, "timeout", "failed", now_ms=now_ms, reason="timeout", **changes)
    reason = "cancelled" if job.cancel_ms else "fail_fast"
    changes = {"reason": reason, "detail": cancel_text(job.cancel_reason), **changes}
    return move(work.record, "cancel", "cancelled", now_ms=now_ms, **changes)


def _end(
    view: View,
    attempt_key: Key[Attempt],
    ending: Ending,
    extra: tuple[Check, ...],
    *,
    now_ms: int,
    rand: float,
) -> Txn | None:
    entry = view.get(attempt_key)
    if entry is None:
        return None
    assert ending.outcome in _OUTCOMES, f"an attempt does not end {ending.outcome}"
    ending = _storable(ending)
    job_id, index, n = keys.attempt_parts(attempt_key)
    work = load(view, job_id, index)
    assert work is not None, "an attempt has its job and spec"
    assert work.record.state == "running" and work.record.n == n, "running is one attempt"
    if ending.awaits and not calls.may_await(view, job_id, ending.awaits):
        ending = Ending("failed", REPLAY, detail=f"call {ending.awaits} can't be awaited again")
    summary = _summary(view, n, attempt := entry.record, ending, now_ms)
    checks = (*extra, *_pool_checks(view, attempt), at(attempt_key, entry.revision))
    ops: list[Op] = [(attempt_key, None), *((permit, None) for permit in attempt.permits)]
    if ending.awaits and not work.stopping:
        why = {"reason": SUSPENDED, "last": _summaries(work, summary)}
        record, awaited = calls.suspend(view, work, ending.awaits, now_ms=now_ms, **why)
        ops.append(awaited)
    else:
        delay_ms = ending.retry_after_ms
        record = after_attempt(work, summary, now_ms=now_ms, rand=rand, delay_ms=delay_ms)
        record = _with_retry_line(view, work, record)
    record = _with_metrics(work, _with_awaited_call(record, ending), ending)
    if ending.left is not None:
        record = with_leftovers(work.spec, record, ending.left)
    inputs = child_inputs.added_to(work.job)
    if work.spec.durable and isinstance(record, Job) and record.state in TERMINAL:
        record, inputs = _with_children(view, job_id, record)
    if record.state == "pending":
        record = _requeued(view, work, record, ending)
    if JOB_TYPES[work.spec.type].calls_api:
        ops.append((keys.receipt(attempt_key), None))
    held = Change()
    if _is_kept(ending.output, record):
        ops.append(put(keys.output(job_id, index), ending.output))
        if part_of(work.job) or work.job.parent:
            held = keep_output(view, keys.output(job_id, index), ending.data)
    kept = keep_artifacts(view, work, summary.node, ending.artifacts, now_ms, summary)
    if work.spec.cache is not None and record.state == "succeeded" and not work.stopping:
        record, cached = _cached(view, work, record, ending, inputs)
        held, kept = Change(), combined(held, kept, cached)
    if record.state == "succeeded" and work.spec.checkpoint:
        kept = combined(kept, at_success(view, work, has_artifacts=ending.artifacts is not None))
    is_quiet = work.spec.batch is not None and record.state == "succeeded"
    txn = Txn(
        checks=(*checks, *work.checks(), *held.checks, *kept.checks),
        ops=(*ops, *held.ops, *kept.ops, put(work.key, record)),
        events=() if is_quiet else (_event(work, record, n, ending),),
        now_ms=now_ms,
    )
    return with_runs_held(view, work, txn) if has_ended_interrupted(record) else txn


def _pool_checks(view: View, attempt: Attempt) -> tuple[Check, ...]:
    return (at(keys.pool(attempt.pool), lease_of(view, attempt).revision),) if attempt.pool else ()


def _with_retry_line(view: View, work: Work, record: Job | Task) -> Job | Task:
    if not has_ended_interrupted(record) or may_start_again(work.spec):
        return record
    if record.last[-1].reason == NOT_STARTED:  # its detail blames its pool
        return record
    return replace(record, detail=interrupted_detail(view, work, record.last[-1]))


def _storable(ending: Ending) -> Ending:
    if ending.notices:
        ending = replace(ending, notices=tuple(map(shortened, ending.notices)))
    return replace(ending, reason=brief(ending.reason), detail=brief(ending.detail))


def _with_awaited_call(record: Job | Task, ending: Ending) -> Job | Task:
    if ending.names_call and record.state == "failed":
        return replace(record, detail=ending.detail)
    if ending.names_call and record.state == "cancelled":
        return _noted(record, ending.detail)
    return record


def _with_metrics(work: Work, record: Job | Task, ending: Ending) -> Job | Task:
    if not ending.metrics:
        return record
    is_anew = work.job.has_started_over(work.task_index, work.record.n)
    return replace(record, metrics=continued(record.metrics, ending.metrics, is_anew=is_anew))


def _requeued(view: View, work: Work, record: Job | Task, ending: Ending) -> Job | Task:
    """Keep a requeued job's place, and count the interruptions that discarded its work."""
    if ending.has_saved is not None:
        record = replace(record, unsaved=0 if ending.has_saved else record.unsaved + 1)
    record = replace(record, place_ms=work.record.place_ms or work.record.eligible_ms)
    return replace(record, displaced_by=displacer(view, record, work.spec))


def _with_children(view: View, job_id: str, job: Job) -> tuple[Job | Task, ChildInputs]:
    """Add its children's inputs, and the warnings about them, to a finished durable function."""
    of_calls = child_inputs.collect(view, job_id)
    inputs = child_inputs.merged((of_calls, child_inputs.added_to(job)))
    if job.parent:
        job = replace(job, child_inputs=inputs)
    if job.state == "succeeded" and (notice := child_inputs.mixture_notice(of_calls)):
        job = _warned(job, notice)
    return job, inputs


def _warned(job: Job, notice: Notice) -> Job:
    """Add a notice to a job's last attempt."""
    *earlier, newest = job.last
    newest = replace(newest, notices=(*newest.notices, shortened(notice)))
    return replace(job, last=(*earlier, newest))


def _cached(
    view: View, work: Work, record: Job | Task, ending: Ending, inputs: ChildInputs | None
) -> tuple[Job | Task, Change]:
    """Give a job its hit, or else cache its result, or say in its record why that failed."""
    if ending.reason == CACHED and isinstance(record, Job):
        lookup = cache.look_up_again(view, work, record.since_ms)
        hit = replace(work, job=replace(record, cache_lookup=lookup))
        return cache.reuse(view, hit, lookup, record.since_ms)
    artifacts = ending.artifacts and replace(ending.artifacts, node=record.last[-1].node)
    change, obstacle = cache.store(
        view, work, ending.output, ending.data, artifacts, inputs, record.since_ms
    )
    if obstacle:
        record = _noted(record, f"the result was not cached, because {obstacle}")
    return record, change


def _noted(record: Job | Task, *notes: str) -> Job | Task:
    return replace(record, detail="; ".join(filter(None, (record.detail, *map(brief, notes)))))


def _is_kept(output: Output | None, record: Job | Task) -> bool:
    """Return whether to store an output: after a success, or as a file if it was rejected."""
    if record.state == "succeeded":
        return output is not None
    return record.state == "failed" and output is not None and output.digest is not None


def adoption_note(view: View, attempt: Attempt) -> str:
    """Return the words by which an attempt's history shows a takeover, or ""."""
    if node_of(view, attempt) == attempt.node:
        return ""
    return f"adopted from node {name_of(view, attempt.node)}"


def _summary(view: View, n: int, attempt: Attempt, ending: Ending, now_ms: int) -> Summary:
    detail = ending.detail
    if ending.outcome == "preempted" and ending.has_saved is False:
        detail = "; ".join(filter(None, (detail, "its checkpoint is unchanged")))
    if note := adoption_note(view, attempt):
        detail = f"{detail} ({note})" if detail else note
    started_ms = attempt.started_ms
    if ending.ran_ms is not None:  # the process may have started long after the claim
        started_ms = max(started_ms, now_ms - ending.ran_ms)
    return Summary(
        n=n,
        outcome=ending.outcome,
        reason=ending.reason,
        node=node_of(view, attempt),
        started_ms=started_ms,
        ended_ms=now_ms,
        exit_code=ending.exit_code,
        signal=ending.signal,
        detail=detail,
        cpu_ms=ending.cpu_ms,
        max_rss_bytes=ending.max_rss_bytes,
        cause=ending.cause,
        percent=ending.percent if ending.cause else 0,
        lacks_state=ending.lacks_state,
        image=ending.used_image,
        notices=ending.notices,
        log_lines=ending.log_lines,
    )


def _event(work: Work, record: Job | Task, n: int, ending: Ending) -> EventDraft:
    data: dict[str, object] = {"attempt": n}
    if ending.exit_code is not None:
        data["exit_code"] = ending.exit_code
    if ending.used_image:
        data["image"] = ending.used_image.digest
    if record.state in TERMINAL:
        return work.ended(record, **data)
    if ending.awaits:
        return work.event(SUSPENDED, call=ending.awaits, **data)
    due_ms = record.due_ms if record.state == "scheduled" else record.eligible_ms
    return work.event("retrying", reason=record.reason, due_ms=due_ms, **data)
