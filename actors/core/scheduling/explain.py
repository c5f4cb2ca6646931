"""Explain why a job is in its current state, as structured reasons.

`explain` uses the same view and functions as the real decisions, so it reports what the scheduler,
the due index and the slots would decide now. `forecast` does the same for an unsubmitted job.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import islice
from typing import Any, Final

import msgspec

from actors.core.cluster.hold import hold_text
from actors.core.job.accept import first_due_ms, first_state
from actors.core.job.caching.cache import lookup_of
from actors.core.job.children.calls import awaited_child
from actors.core.job.display.display_name import named
from actors.core.job.display.holds import hold_explanation
from actors.core.job.due import due_at
from actors.core.job.stopping.stop_reasons import cancel_text
from actors.core.job.task_set import census
from actors.core.job.waiting import permits
from actors.core.job.work import Work, load, load_job
from actors.core.placement import NodeRoom
from actors.core.recurrence.times import next_ms
from actors.core.scheduling.pending_reasons import (
    Ahead,
    Planned,
    concurrency_reasons,
    first_step,
    spec_obstacles,
    work_obstacles,
    workspace_reasons,
)
from actors.core.scheduling.reasons import (
    Obstacles,
    new_reason,
)
from actors.core.scheduling.running_reasons import (
    file_set_reasons,
    lost_node_reasons,
    running_reasons,
    unseen_reasons,
)
from actors.core.scheduling.stalls import BEHIND_WAITERS, Stalls
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import NOT_STARTED
from actors.model import keys
from actors.model.job import TERMINAL, Job, Progress
from actors.model.spec import JobSpec, Retry

_TASKS_TOLD: Final = 5  # of those that failed


def explain(
    view: View,
    job_id: str,
    nodes: Sequence[NodeRoom],
    now_ms: int,
    *,
    ahead: Ahead = lambda *_: None,
    planned: Planned = lambda _: [],
) -> dict[str, Any] | None:
    """Return why a job is not running, or what it does; None when it is not in the view.

    The `reasons` are in the order in which a person would look at them, and `nodes` lists what each
    node lacks. Times are Unix milliseconds. For a waiting job or task, `ahead` returns the number
    of better entries in the queue, and `planned` the planner's reasons.
    """
    work = load_job(view, job_id)
    if work is None:
        return None
    job = work.job
    answer = _facts(job_id, job)
    if job.cancel_ms and job.state not in TERMINAL:
        asked = _stop_text(job.cancel_reason)
        stopping = new_reason("stopping", asked, since_ms=job.cancel_ms)
        return answer | {"reasons": [stopping, *unseen_reasons(view, work, nodes)]}
    if job.is_held and job.state not in TERMINAL:
        text = hold_explanation(view, job_id, job)
        return answer | {"reason": "", "detail": "", "reasons": [new_reason("held", text)]}
    if job.state not in TERMINAL and (text := hold_text(view)):
        return answer | {"reasons": [new_reason("cluster_hold", text)]}
    eligible = partial(
        work_obstacles, view, nodes=nodes, ahead=ahead, planned=planned, now_ms=now_ms
    )
    match job.state:
        case "scheduled" | "waiting" if job.awaits:
            reasons = [_suspended(view, work)]
        case "scheduled":
            reasons = [_until(work, job.due_ms)]
        case "waiting" if permits.first_full(view, work.spec):
            reasons = list(concurrency_reasons(view, work.spec))
        case "pending" | "waiting" if not work.spec.fanned_out:
            reasons, answer["nodes"] = eligible(work)
            answer |= {"reason": "", "detail": ""}  # these describe the last attempt
        case "running" if work.spec.fanned_out:
            reasons, answer["nodes"] = _fan_out(view, work, eligible)
            reasons += islice(lost_node_reasons(view, work), 1)
            reasons += file_set_reasons(view, work.spec)
        case "pending":
            reasons = [new_reason("fan_out", "its first tasks are about to be created")]
        case "running":
            reasons = running_reasons(view, work, nodes)
        case "failed":
            reasons = list(_failures(view, work))
        case _:
            reasons = []
    timer = due_at(view, keys.job(job_id))
    if timer is not None:
        answer["next_due_ms"] = max(timer, now_ms)
    stalls = _behind_waiters(view, work, nodes, now_ms)
    return answer | {"reasons": [*stalls, *reasons, *_cache(work)]}


def _stop_text(cancel_reason: str) -> str:
    text = cancel_text(cancel_reason)
    return f"the job was asked to stop{text and f' ({text})'}; waiting for its processes to exit"


def _facts(job_id: str, job: Job) -> dict[str, Any]:
    cause = {"cause": msgspec.structs.asdict(job.cause)} if job.cause is not None else {}
    state = {"state": job.state, "reason": job.reason, "detail": job.detail}
    return {"job": job_id, **state, "since_ms": job.since_ms, **cause}


def forecast(
    view: View, spec: JobSpec, nodes: Sequence[NodeRoom], now_ms: int, *, ahead: int = 0
) -> dict[str, Any]:
    """Return what would happen now to a job with this spec, `ahead` others being before it.

    `{state, due_ms, reasons, nodes}`: the state it would be accepted in, when its time comes, what
    it would wait for, and what each node lacks for it. Times are Unix milliseconds; 0: never.
    """
    due_ms = _next_due_ms(spec, now_ms)
    reasons, lacking = spec_obstacles(view, spec, nodes, ahead)
    if not due_ms:
        never = new_reason(
            "never", "the schedule will never run: it has no future times within its bounds"
        )
        return {"state": "finished", "due_ms": 0, "reasons": [never], "nodes": lacking}
    state = first_state(view, spec, due_ms, now_ms)
    if reasons[0]["code"] == "starting":
        reasons = [new_reason("starting", f"a node would {first_step(spec)} immediately")]
    if state != "scheduled" and (turn := workspace_reasons(view, spec)):
        reasons = [*turn, *(reason for reason in reasons if reason["code"] != "starting")]
    if state == "scheduled":
        until = new_reason("trigger", "waiting for its start time", due_ms=due_ms)
        reasons = [until, *(reason for reason in reasons if reason["code"] != "starting")]
    return {"state": state, "due_ms": due_ms, "reasons": reasons, "nodes": lacking}


def _next_due_ms(spec: JobSpec, now_ms: int) -> int:
    recurrence = spec.trigger.recurrence
    if recurrence is None:
        return first_due_ms(spec, now_ms)
    return next_ms(recurrence, spec.name, now_ms) or 0


def _cache(work: Work) -> Iterable[dict[str, Any]]:
    """The outcome of the lookup, for a job with `cache`."""
    if (lookup := lookup_of(work.spec, work.job)) is None:
        return
    if lookup.origin:
        text = f"cache hit: nothing changed since job {lookup.origin}, which has the log"
        yield new_reason("cache_hit", text, origin=lookup.origin)
    else:
        yield new_reason("cache_miss", f"cache miss: {lookup.miss}")


def _behind_waiters(
    view: View, work: Work, nodes: Sequence[NodeRoom], now_ms: int
) -> Iterable[dict[str, Any]]:
    if work.job.state not in TERMINAL and (stall := Stalls(view, nodes, now_ms).of(work.job_id)):
        yield new_reason(BEHIND_WAITERS, stall.detail)


def _suspended(view: View, work: Work) -> dict[str, Any]:
    if child := awaited_child(view, work):
        return new_reason(
            "child", f"the function continues when {named(view, child)} has finished", job=child
        )
    return new_reason("sleep", "the function continues when its sleep ends", due_ms=work.job.due_ms)


def _until(work: Work, due_ms: int) -> dict[str, Any]:
    if work.record.reason == NOT_STARTED:
        text = f"waiting to try again, because its pool didn't start it: {work.record.detail}"
        return new_reason("backoff", text, due_ms=due_ms)
    if work.spec.poll is not None and work.record.reason == "exit":
        return new_reason("backoff", f"waiting for check {work.record.n + 1}", due_ms=due_ms)
    if work.record.fails:
        fails, reason = work.record.fails, work.record.reason
        text = f"waiting to retry after {fails} failure{'s' if fails > 1 else ''}"
        text += f" (last reason: {'a non-zero exit code' if reason == 'exit' else reason})"
        return new_reason("backoff", text, due_ms=due_ms)
    return new_reason("trigger", "waiting for its start time", due_ms=due_ms)


def _fan_out(view: View, work: Work, eligible: Callable[[Work], Obstacles]) -> Obstacles:
    """What its tasks do, and why the first one that waits for a slot does."""
    members = census(view, work.job_id)
    states = {state: count for state, count in sorted(members.states.items()) if count}
    parts = [f"{count} {state}" for state, count in states.items()]
    text = f"{members.made} of {work.spec.tasks} tasks created: {', '.join(parts) or 'none'}"
    reasons = [new_reason("tasks", text, tasks=states)]
    for key, entry in view.scan(keys.tasks_of(work.job_id)):
        if entry.record.state == "pending":
            task = load(view, work.job_id, int(keys.last(key)))
            assert task is not None, "a task in the view has its job"
            more, lacking = eligible(task)
            return reasons + more, lacking
    return reasons, []


def _failures(view: View, work: Work) -> Iterable[dict[str, Any]]:
    """How the last attempt of a job that failed ended, or that of its first tasks that failed."""
    failed: Iterable[tuple[str, Progress]] = [("", work.record)]
    if work.spec.fanned_out:
        tasks = view.scan(keys.tasks_of(work.job_id))
        ended = ((f"task {int(keys.last(key))}, ", entry.record) for key, entry in tasks)
        failed = islice((each for each in ended if each[1].state == "failed"), _TASKS_TOLD)
    for whose, record in failed:
        last = record.last[-1] if record.last else None
        if last is None or (last.detail and last.detail == work.job.detail):
            continue
        exited = f"exit code {last.exit_code}" if last.reason == "exit" else last.reason
        how = last.detail or exited
        yield new_reason("failed", f"{whose}attempt {last.n}: {how}", exit_code=last.exit_code)
    if work.spec.retry.max_attempts == 1 and work.spec.retry != Retry():
        text = "the job was not retried because `retry.max_attempts` is 1"
        yield new_reason("no_retry", text)
