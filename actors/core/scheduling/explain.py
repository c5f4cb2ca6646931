"""Explain why a job is in its current state, as structured reasons.

`explain` uses the same view and functions as the real decisions, so it reports what the scheduler,
the due index and the slots would decide now. `forecast` does the same for an unsubmitted job.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Any, Final

import msgspec

from actors import limits
from actors.core import placement
from actors.core.cluster.absence import checkpoint_patience_ms, obstacles, recorded_room
from actors.core.cluster.heartbeat import NOT_READY
from actors.core.cluster.hold import hold_text
from actors.core.cluster.node_names import name_of, with_node_names
from actors.core.cluster.pool_lease import is_adopted, node_of
from actors.core.cluster.restore import is_former
from actors.core.gpu.outlook import Holder, outlook
from actors.core.job import permits, rates
from actors.core.job.accept import first_due_ms, first_state
from actors.core.job.cache import lookup_of
from actors.core.job.calls import awaited_child
from actors.core.job.checkpoint import resumed_on
from actors.core.job.checkpoint_wait import Bound, bound_to, longer_wait_ms, unsaved_warning
from actors.core.job.copies import fallback
from actors.core.job.deployed import why_held
from actors.core.job.displace import MACHINE_OWNER
from actors.core.job.display_name import named
from actors.core.job.due import due_at
from actors.core.job.files import holders_for, lacking_bytes
from actors.core.job.finish import loss_due_at
from actors.core.job.moves import can_send
from actors.core.job.stop_reasons import cancel_text
from actors.core.job.task_set import census
from actors.core.job.usual_node.choice import usual_wait
from actors.core.job.usual_node.nodes import sole_node
from actors.core.job.usual_node.signs import sign_of
from actors.core.job.work import Work, load, load_job
from actors.core.placement import DISK_FULL, NodeRoom
from actors.core.recurrence.times import next_ms
from actors.core.scheduling.pool_report import pool_reasons
from actors.core.scheduling.precedence import lends_on
from actors.core.scheduling.stalls import BEHIND_WAITERS, Stalls
from actors.core.scheduling.waiting import as_placed
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import NOT_STARTED
from actors.core.text.sizes import size_text
from actors.model import keys
from actors.model.job import TERMINAL, Job, Progress, Task
from actors.model.spec import Concurrency, JobSpec, Retry

Planned = Callable[[Work], list[dict[str, Any]]]
Ahead = Callable[[str, int], int | None]
_Obstacles = tuple[list[dict[str, Any]], list[dict[str, Any]]]  # reasons, and what each node lacks

_TASKS_TOLD: Final = 5  # of those that failed
_SILENCES: Final = {
    "up": "the node is not responding",
    "lost": "the node is lost",
    "left": "the node is stopped",
}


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
        text = cancel_text(job.cancel_reason)
        asked = f"the job was asked to stop ({text}); waiting for its processes to exit"
        stopping = _reason("stopping", asked, since_ms=job.cancel_ms)
        return answer | {"reasons": [stopping, *_unseen(view, work, nodes)]}
    if job.is_held and job.state not in TERMINAL:
        text = f"the job is on hold; to continue, run `jobctl job release {job_id}`"
        return answer | {"reason": "", "detail": "", "reasons": [_reason("held", text)]}
    if job.state not in TERMINAL and (text := hold_text(view)):
        return answer | {"reasons": [_reason("cluster_hold", text)]}
    eligible = partial(_eligible, view, nodes=nodes, ahead=ahead, planned=planned, now_ms=now_ms)
    match job.state:
        case "scheduled" | "waiting" if job.awaits:
            reasons = [_suspended(view, work)]
        case "scheduled":
            reasons = [_until(work, job.due_ms)]
        case "waiting" if permits.first_full(view, work.spec):
            reasons = list(_concurrency(view, work.spec))
        case "pending" | "waiting" if not work.spec.fanned_out:
            reasons, answer["nodes"] = eligible(work)
            answer |= {"reason": "", "detail": ""}  # these describe the last attempt
        case "running" if work.spec.fanned_out:
            reasons, answer["nodes"] = _fan_out(view, work, eligible)
            reasons += [*islice(_lost(view, work), 1), *_no_more_sets(view, work.spec)]
        case "pending":
            reasons = [_reason("fan_out", "its first tasks are about to be created")]
        case "running":
            reasons = _running(view, work, nodes)
        case "failed":
            reasons = list(_failures(view, work))
        case _:
            reasons = []
    timer = due_at(view, keys.job(job_id))
    if timer is not None:
        answer["next_due_ms"] = max(timer, now_ms)
    return answer | {
        "reasons": [*_behind_waiters(view, work, nodes, now_ms), *reasons, *_cache(work)]
    }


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
    reasons, lacking = _pending(view, spec, nodes, ahead)
    if not due_ms:
        never = _reason(
            "never", "the schedule will never run: it has no future times within its bounds"
        )
        return {"state": "finished", "due_ms": 0, "reasons": [never], "nodes": lacking}
    state = first_state(view, spec, due_ms, now_ms)
    if reasons[0]["code"] == "starting":
        reasons = [_reason("starting", f"a node would {_first_step(spec)} immediately")]
    if state == "scheduled":
        until = _reason("trigger", "waiting for its start time", due_ms=due_ms)
        reasons = [until, *(reason for reason in reasons if reason["code"] != "starting")]
    return {"state": state, "due_ms": due_ms, "reasons": reasons, "nodes": lacking}


def _next_due_ms(spec: JobSpec, now_ms: int) -> int:
    recurrence = spec.trigger.recurrence
    if recurrence is None:
        return first_due_ms(spec, now_ms)
    return next_ms(recurrence, spec.name, now_ms) or 0


def _reason(code: str, message: str, **data: Any) -> dict[str, Any]:
    return {"code": code, "message": message, **data}


def _cache(work: Work) -> Iterable[dict[str, Any]]:
    """The outcome of the lookup, for a job with `cache`."""
    if (lookup := lookup_of(work.spec, work.job)) is None:
        return
    if lookup.origin:
        text = f"cache hit: nothing changed since job {lookup.origin}, which has the log"
        yield _reason("cache_hit", text, origin=lookup.origin)
    else:
        yield _reason("cache_miss", f"cache miss: {lookup.miss}")


def _running(view: View, work: Work, nodes: Sequence[NodeRoom]) -> list[dict[str, Any]]:
    reasons = [*_lost(view, work), *_unseen(view, work, nodes), *_fetching(view, work)]
    reasons += islice(_awaited_calls(view, work, nodes), 1)
    if asker := work.job.displaced_by:
        text = f"the job is exiting to make room for {named(view, asker)}"
        reasons.append(_reason("displaced", text, job=asker))
    return [*reasons, *_no_more_sets(view, work.spec), *_unsaved(work.job)]


def _awaited_calls(view: View, work: Work, nodes: Sequence[NodeRoom]) -> Iterable[dict[str, Any]]:
    for wait in (wait for node in nodes for wait in node.waits):
        if wait.jobs and wait.attempt.startswith(keys.attempts_of(work.job_id)):
            text = f"the job is waiting for {_names(view, wait.jobs)}"
            yield _reason("child", text, job=wait.jobs[0])


def _behind_waiters(
    view: View, work: Work, nodes: Sequence[NodeRoom], now_ms: int
) -> Iterable[dict[str, Any]]:
    if work.job.state not in TERMINAL and (stall := Stalls(view, nodes, now_ms).of(work.job_id)):
        yield _reason(BEHIND_WAITERS, stall.detail)


def _unsaved(record: Job | Task) -> Iterable[dict[str, Any]]:
    if text := unsaved_warning(record):
        yield _reason("unsaved", text)


def _suspended(view: View, work: Work) -> dict[str, Any]:
    if child := awaited_child(view, work):
        return _reason(
            "child", f"the function continues when {named(view, child)} has finished", job=child
        )
    return _reason("sleep", "the function continues when its sleep ends", due_ms=work.job.due_ms)


def _until(work: Work, due_ms: int) -> dict[str, Any]:
    if work.record.reason == NOT_STARTED:
        text = f"waiting to try again, because its pool didn't start it: {work.record.detail}"
        return _reason("backoff", text, due_ms=due_ms)
    if work.spec.poll is not None and work.record.reason == "exit":
        return _reason("backoff", f"waiting for check {work.record.n + 1}", due_ms=due_ms)
    if work.record.fails:
        fails, reason = work.record.fails, work.record.reason
        text = f"waiting to retry after {fails} failure{'s' if fails > 1 else ''}"
        text += f" (last reason: {'a non-zero exit code' if reason == 'exit' else reason})"
        return _reason("backoff", text, due_ms=due_ms)
    return _reason("trigger", "waiting for its start time", due_ms=due_ms)


def _concurrency(view: View, spec: JobSpec) -> Iterable[dict[str, Any]]:
    full = list(permits.all_full(view, spec))
    yield from (_full(view, each) for each in full)
    if spec.preempt and any(not each.per_ms for each in full):
        text = "`preempt` frees no key; `jobctl job hold` interrupts a holder that has a checkpoint"
        yield _reason("no_preemption", text)


def _full(view: View, full: Concurrency) -> dict[str, Any]:
    held = [keys.attempt_parts(permit.attempt)[0] for permit in permits.holders(view, full)]
    facts = {"key": full.key, "max": full.max, "holders": held}
    if not full.per_ms:
        text = (
            f"concurrency key {full.key}: {len(held)} of {full.max} in use by {_names(view, held)}"
        )
        return _reason("concurrency", text, **facts)
    used = f"{len(held)} of {full.max} starts used in the last {duration_text(full.per_ms)}"
    if due_ms := rates.next_start_ms(view, full):
        facts["due_ms"] = due_ms
    text = f"rate limit {full.key}: {used}; waiting for the next free start"
    return _reason("concurrency", text, per_ms=full.per_ms, **facts)


def _files_away(view: View, spec: JobSpec) -> Iterable[dict[str, Any]]:
    """The nodes that hold some of a job's files, if all of them are away."""
    if away := holders_for(view, spec).away:
        text = f"waiting for {' or '.join(away)} to return: no other node has the job's files"
        yield _reason("files", with_node_names(view, text), holders=list(away))


def _fetching(view: View, work: Work) -> Iterable[dict[str, Any]]:
    """An attempt whose node doesn't hold all of the job's files yet."""
    for _, entry in view.scan(keys.attempts_of(work.job_id)):
        node = entry.record.node
        if is_adopted(view, entry):
            continue  # its files are in its pool
        if size_bytes := lacking_bytes(view, work.spec, node):
            text = f"node {node} is fetching the job's files, up to {size_text(size_bytes)}"
            yield _reason("fetching", with_node_names(view, text), node=node, size_bytes=size_bytes)


def _no_more_sets(view: View, spec: JobSpec) -> Iterable[dict[str, Any]]:
    """The limit on file sets, if it has been reached and the job needs a new set."""
    needs_set = spec.artifacts is not None or any(each.url or each.git for each in spec.files)
    if needs_set and view.count("fileset") >= limits.FILE_SETS:
        text = (
            f"the cluster already has {limits.FILE_SETS} file sets (FILE_SETS), so the job's "
            "downloads and artifacts must wait until an unused set expires"
        )
        yield _reason("file_sets", text)


def _eligible(
    view: View, work: Work, nodes: Sequence[NodeRoom], ahead: Ahead, planned: Planned, now_ms: int
) -> _Obstacles:
    """Why a job or a task doesn't start, which may wait for the node that has its checkpoint."""
    bound = bound_to(view, work.job_id, work.job, work.task_index, work.record, work.spec)
    before = None if lends_on(view, work) else ahead(work.job_id, work.task_index)
    reasons, lacking = _pending(view, as_placed(view, work, now_ms), nodes, before)
    if bound is not None and bound.holds(now_ms) and reasons[0]["code"] != "starting":
        own = next((node.capacity for node in nodes if node.node == bound.node), None)
        lacks = [placement.feasible(work.spec, node) for node in nodes if node.node != bound.node]
        if own is None or (own.cordoned and lacks) or not all(lacks):
            reasons.insert(0, _checkpoint_wait(view, work, bound))
        elif not all(any(each.permanent for each in lack) for lack in lacks):
            reasons.append(_checkpoint_wait(view, work, bound))
    if (usual := usual_wait(view, work, now_ms)) and reasons[0]["code"] != "starting":
        reasons = _with_usual_node(view, work, usual, reasons)
    record = work.record
    is_requeued = record.state == "pending" and record.reason
    if is_requeued and record.displaced_by in ("", MACHINE_OWNER):  # else its sentence says so
        text = f"attempt {record.n} was interrupted ({record.detail or record.reason})"
        reasons.append(_reason("interrupted", text))
    reasons += _unsaved(record)
    if held := max((why_held(view, work, node.node) for node in nodes), default=""):
        reasons = [_reason("version", held), *(e for e in reasons if e["code"] != "starting")]
    if of_planner := planned(work):
        hidden = (
            ("starting", "no_room", "queue")
            if of_planner[0]["code"] == "preempting"
            else ("starting",)
        )
        reasons = [*of_planner, *(each for each in reasons if each["code"] not in hidden)]
    return reasons, lacking


def _with_usual_node(
    view: View, work: Work, bound: Bound, reasons: list[dict[str, Any]]
) -> list[dict[str, Any]]:
    """Replace the reasons that speak of all nodes, of which only one may run the job."""
    others = [each for each in reasons if each["code"] not in ("no_room", "no_node", "node_away")]
    if others == reasons or sole_node(view):
        return reasons
    name, sign = name_of(view, bound.node), sign_of(work.spec)
    text = f"waiting for its usual node {name}, because the job names {sign}"
    if bound.until_ms is None:
        return [_reason("usual_node", text, node=bound.node), *others]
    text += "; if the wait times out, the job runs on another node"
    return [_reason("usual_node", text, node=bound.node, due_ms=bound.until_ms), *others]


def _checkpoint_wait(view: View, work: Work, bound: Bound) -> dict[str, Any]:
    if bound.until_ms is None and work.record.displaced_by:
        then = "a displaced job runs nowhere else"
    elif bound.until_ms is None and resumed_on(view, work.job, work.task_index):
        then = "a resumed job runs nowhere else"
    elif can_send(view, bound.node, work.spec):
        then = "if the wait times out, the job takes its checkpoint to another node"
    elif fallback(view, work.job_id, work.job, bound.node):
        then = "if the wait times out, the job continues from its last copy"
    else:
        then = "if the wait times out, the job starts from scratch on any node"
    name, session = name_of(view, bound.node), view.get(keys.session(bound.node))
    text = f"waiting for node {name}, which has the job's checkpoint; {then}"
    if bound.until_ms is not None and session is not None and session.record.state != "up":
        text += _if_gone(name)
    due = {} if bound.until_ms is None else {"due_ms": bound.until_ms}
    return _reason("checkpoint", text, node=bound.node, **due)


def _checkpoint_setting(view: View, work: Work, node: str, wait_ms: int) -> str:
    """Name the setting behind the wait for a lost node, if a checkpoint is the reason for it."""
    own_ms = checkpoint_patience_ms(view, node, work.spec)
    if not own_ms or not wait_ms:
        return ""
    if wait_ms == longer_wait_ms(view, work.job_id, work.job, work.spec, node):
        return "its node.wait_when_away"
    return "checkpoint.wait" if wait_ms == own_ms else ""


def _if_gone(node: str) -> str:
    return f"; if the node is gone for good, `jobctl cluster remove {node}` ends the wait"


def _pending(view: View, spec: JobSpec, nodes: Sequence[NodeRoom], ahead: int | None) -> _Obstacles:
    reasons = [_reason("cluster_hold", text)] if (text := hold_text(view)) else []
    reasons += [*_concurrency(view, spec), *_files_away(view, spec)]
    lacking: list[dict[str, Any]] = []
    if spec.placement.pool is None:
        no_room, lacking = _on_nodes(view, spec, nodes)
        reasons += no_room
    else:
        reasons += pool_reasons(view, nodes, spec)
    if ahead:
        text = f"queued behind {ahead} job{'s' if ahead > 1 else ''} by priority or age"
        reasons.append(_reason("queue", text, ahead=ahead))
    if not reasons:
        reasons.append(_reason("starting", f"a node is about to {_first_step(spec)}"))
    return reasons, lacking


def _first_step(spec: JobSpec) -> str:
    pool = spec.placement.pool
    return "start the job" if pool is None else f"hand the job over to pool {pool}"


def _on_nodes(view: View, spec: JobSpec, nodes: Sequence[NodeRoom]) -> _Obstacles:
    """Why no node can start a job now, if that is so, and what each node lacks."""
    reasons = []
    heard = [_node(view, spec, node) for node in nodes]
    unheard = list(_unheard(view, spec, nodes))
    lacking = [*heard, *unheard]
    recorded = filter(None, (recorded_room(view, node["node"]) for node in unheard))
    awaited = [node for node in unheard if obstacles(view, node["node"], spec) == []]
    if awaited and all(map(_never_fits, heard)):
        reasons.append(_awaited(view, awaited, _cordon(heard)))
    elif not any(spec.type in node.capacity.executors for node in (*nodes, *recorded)):
        text = f"no node can run jobs of type {spec.type}"
        if JOB_TYPES[spec.type].needs_engine:
            text += (
                ": no node has access to a container engine, such as Docker;"
                " `jobctl node doctor NODE` says how to add one"
            )
        elif (extra := JOB_TYPES[spec.type].extra) is not None:
            text += f": {extra.remedy}"
        reasons.append(_reason("executor", text))
    elif all(node["reasons"] for node in lacking):
        suitable = [node for node in lacking if not _never_fits(node)]
        full = list(_full_disks(suitable))
        if full and len(full) == len(suitable):
            return full, lacking
        if suitable:
            texts = "no node has enough free capacity right now", _cordon(heard)
            reasons.append(_reason("no_room", "; ".join(filter(None, texts))))
        else:
            text = _cordon(lacking) or "no node meets the job's requirements"
            reasons.append(_reason("no_node", text))
    return reasons, lacking


def _cordon(nodes: Iterable[dict[str, Any]]) -> str:
    """Name the first node whose only lasting obstacle is a cordon, or return ""."""
    for node in nodes:
        if [each["code"] for each in node["reasons"] if each["permanent"]] == ["cordoned"]:
            name = node["name"] or node["node"]
            return f"node {name} is cordoned (`jobctl node uncordon {name}` lifts that)"
    return ""


def _full_disks(nodes: Iterable[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    for node in nodes:
        for reason in node["reasons"]:
            if reason["code"] == DISK_FULL:
                text = f"waiting for space on node {node['name']}: {reason['message']}"
                yield _reason(DISK_FULL, text, node=node["node"])


def _never_fits(node: dict[str, Any]) -> bool:
    return any(reason["permanent"] for reason in node["reasons"])


def _awaited(view: View, nodes: Sequence[dict[str, Any]], cordon: str) -> dict[str, Any]:
    """Name the absent nodes that could run a job which no other node can run."""
    sessions = [view.get(keys.session(node["node"])) for node in nodes]
    is_up = any(session is not None and session.record.state == "up" for session in sessions)
    names = " or ".join(node["name"] or node["node"] for node in nodes)
    how = "not in direct contact with this node" if is_up else "away"
    others = cordon or "no other node meets the job's requirements"
    text = f"waiting for node {names}, which {'is' if len(nodes) == 1 else 'are'} {how}; {others}"
    return _reason("node_away", text, nodes=[node["node"] for node in nodes])


def _fan_out(view: View, work: Work, eligible: Callable[[Work], _Obstacles]) -> _Obstacles:
    """What its tasks do, and why the first one that waits for a slot does."""
    members = census(view, work.job_id)
    states = {state: count for state, count in sorted(members.states.items()) if count}
    parts = [f"{count} {state}" for state, count in states.items()]
    text = f"{members.made} of {work.spec.tasks} tasks created: {', '.join(parts) or 'none'}"
    reasons = [_reason("tasks", text, tasks=states)]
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
        yield _reason("failed", f"{whose}attempt {last.n}: {how}", exit_code=last.exit_code)
    if work.spec.retry.max_attempts == 1 and work.spec.retry != Retry():
        text = "the job was not retried because `retry.max_attempts` is 1"
        yield _reason("no_retry", text)


def _lost(view: View, work: Work) -> Iterable[dict[str, Any]]:
    """An attempt of a node that the others have given up, until its loss is handled."""
    for key, entry in view.scan(keys.attempts_of(work.job_id)):
        node = node_of(view, entry.record)
        session = view.get(keys.session(node))
        if session is not None and session.record.state == "lost":
            name = session.record.name or node
            due_ms, own = loss_due_at(view, key), work.spec.node_lost
            text = f"node {name} is lost; waiting for it to return until node_lost.wait expires"
            if due_ms is None:
                text = (
                    f"node {name} is lost; the attempt continues in pool {entry.record.pool}, and "
                    "waits for the next node that holds the pool"
                )
            elif setting := _checkpoint_setting(view, work, node, due_ms - session.record.since_ms):
                text = (
                    f"node {name} is lost, and has the job's checkpoint; waiting for it to return "
                    f"until {setting} expires{_if_gone(name)}"
                )
            elif due_ms > session.record.since_ms + own.wait_ms:
                text = (
                    f"node {name} is away, and no other node can run the job; the attempt "
                    "continues if the node returns before its node.wait_when_away expires"
                )
            yield _reason("node_lost", text, node=node, due_ms=due_ms)


def _unseen(view: View, work: Work, nodes: Sequence[NodeRoom]) -> Iterable[dict[str, Any]]:
    """An attempt whose pool or container engine doesn't answer."""
    if work.spec.placement.pool is not None:
        reasons = pool_reasons(view, nodes, work.spec)
        yield from (each for each in reasons if each.get("problem") not in (None, "cordoned"))
        return
    name = work.spec.type
    if not JOB_TYPES[name].needs_engine:
        return
    blind = {each.node: each.capacity for each in nodes if name not in each.capacity.executors}
    for _, entry in view.scan(keys.attempts_of(work.job_id)):
        if (node := blind.get(entry.record.node)) is not None:
            text = f"the container engine on {node.name} is not responding"
            yield _reason("engine", f"{text}, so the container's state is unknown", node=node.node)


def _unheard(view: View, spec: JobSpec, nodes: Sequence[NodeRoom]) -> Iterable[dict[str, Any]]:
    """The nodes that the store knows and that say nothing of themselves now."""
    heard = {node.node for node in nodes}
    for key, entry in view.scan(keys.SESSIONS):
        node, session = keys.last(key), entry.record
        found = obstacles(view, node, spec)
        if node in heard or is_former(view, node):
            continue
        if session.state != "left" or found is not None:
            reasons = [_reason("unheard", _SILENCES[session.state], permanent=False)]
            reasons += (_reason(each.code, each.message, permanent=True) for each in found or ())
            yield {"node": node, "name": session.name, "reasons": reasons}


def _node(view: View, spec: JobSpec, node: NodeRoom) -> dict[str, Any]:
    reasons = []
    for reason in placement.feasible(spec, node):
        message, data = reason.message, {"permanent": reason.permanent}
        if reason.code == "gpu" and _is_looking_for_gpus(view, node):
            message = "the node has just started, and hasn't found its GPU yet"
            data = {"permanent": False}
        elif reason.code == "gpu" and not reason.permanent:
            told, more = _until_gpus(view, spec, node)
            message, data = message + told, data | more
        elif reason.code == NOT_READY and NOT_READY in node.conditions:
            message += f": it {node.conditions[NOT_READY]}"
        elif reason.code in ("slots", *spec.resources.kinds) and not reason.permanent:
            holders = _holders(view, node, reason.code)
            message += f" (held by {_names(view, holders)})" if holders else ""
        reasons.append(_reason(reason.code, message, **data))
    return {"node": node.node, "name": node.capacity.name, "reasons": reasons}


def _is_looking_for_gpus(view: View, node: NodeRoom) -> bool:
    """A node's profile keeps its cards only for a short time after a start."""
    recorded = None if node.cards else recorded_room(view, node.node)
    return recorded is not None and bool(recorded.cards)


def _until_gpus(view: View, spec: JobSpec, node: NodeRoom) -> tuple[str, dict[str, Any]]:
    """What has to end before a node's cards do, and by when that is the case if it is known."""
    assert spec.gpu is not None, "who lacks GPUs asked for them"
    found = outlook(spec.gpu, [room.card for room in node.cards], gpu_holders(view, node.node))
    if found is None or not found.jobs:
        return " (an idle worker counts as a job)" if node.workers else "", {}
    data = {"due_ms": found.by_ms} if found.by_ms is not None else {}
    verb = "finishes" if len(found.jobs) == 1 else "finish"
    return f"; enough is freed when {_names(view, found.jobs)} {verb}", data


def gpu_holders(view: View, node: str) -> Iterator[Holder]:
    """Yield the attempts that hold cards of a node."""
    for key, entry in view.scan(keys.ATTEMPTS):
        if entry.record.node == node and entry.record.gpus:
            job_id, _, _ = keys.attempt_parts(key)
            work = load_job(view, job_id)
            limit_ms = work.timeout_ms if work is not None else 0
            ends_ms = entry.record.started_ms + limit_ms if limit_ms else None
            yield Holder(job_id, entry.record.gpus, ends_ms)


def _holders(view: View, node: NodeRoom, what: str) -> list[str]:
    """The jobs whose attempts hold a node's slots, or a kind of its resources."""
    holders = []
    lenders = {wait.attempt for wait in node.waits if wait.function}
    for key, entry in view.scan(keys.ATTEMPTS):
        if entry.record.node != node.node:
            continue
        work = load_job(view, keys.attempt_parts(key)[0])
        if work is None or work.spec.placement.pool is not None:
            continue
        has_slot = not work.job.is_awaited and key not in lenders
        if what in work.spec.resources.kinds or (what == "slots" and has_slot):
            holders.append(work.job_id)
    return holders


def _names(view: View, jobs: Sequence[str]) -> str:
    """Name the first three jobs, and count their namesakes and the rest."""
    names = list(dict.fromkeys(named(view, job_id) for job_id in jobs[:3]))
    if rest := len(jobs) - len(names):
        names.append(f"{rest} more")
    *first, last = names or ["none"]
    return f"{', '.join(first)} and {last}" if first else last
