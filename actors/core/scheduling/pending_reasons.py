"""Explain why a job or a task whose time has come doesn't start."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

from actors.core import placement
from actors.core.cluster.hold import hold_text
from actors.core.cluster.node_names import name_of, with_node_names
from actors.core.job.apps.deployed import why_held
from actors.core.job.display.sentence import workspace_wait
from actors.core.job.files.checkpoint import resumed_on
from actors.core.job.files.checkpoint_wait import Bound, bound_to
from actors.core.job.files.copies import fallback
from actors.core.job.files.file_sets import holders_for
from actors.core.job.files.moves import can_send
from actors.core.job.files.workspace import awaited_run, unfinished_runs, workspace_of
from actors.core.job.stopping.displace import MACHINE_OWNER
from actors.core.job.usual_node.nodes import absence_of, other_nodes
from actors.core.job.usual_node.waits import usual_wait
from actors.core.job.volumes.waits import VolumeWait, volume_wait
from actors.core.job.waiting import permits, rates
from actors.core.job.work import Work
from actors.core.placement import NodeRoom
from actors.core.scheduling.node_reasons import node_obstacles
from actors.core.scheduling.pool_report import pool_reasons
from actors.core.scheduling.precedence import lends_on
from actors.core.scheduling.reasons import (
    Obstacles,
    job_names,
    new_reason,
    removal_advice,
    unsaved_reasons,
)
from actors.core.scheduling.waiting import as_placed
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import Concurrency, JobSpec

Planned = Callable[[Work], list[dict[str, Any]]]
Ahead = Callable[[str, int], int | None]

_OF_ALL_NODES: Final = ("no_room", "no_node", "node_away")


def work_obstacles(
    view: View, work: Work, nodes: Sequence[NodeRoom], ahead: Ahead, planned: Planned, now_ms: int
) -> Obstacles:
    """Return why a job or a task doesn't start. It may be bound to one node."""
    if other := awaited_run(view, work.job_id, work.job):
        return [_behind_run(view, other)], []
    bound = bound_to(view, work.job_id, work.job, work.task_index, work.record, work.spec)
    before = None if lends_on(view, work) else ahead(work.job_id, work.task_index)
    reasons, lacking = spec_obstacles(view, as_placed(view, work, now_ms), nodes, before)
    is_starting = reasons[0]["code"] == "starting"
    if not is_starting and (usual := usual_wait(view, work, now_ms)):
        reasons = _with_usual_node(view, work, usual, reasons)
    elif not is_starting and bound is not None and bound.holds(now_ms):
        reasons = _with_checkpoint_wait(view, work, nodes, bound, reasons)
    elif not is_starting and (volume := volume_wait(view, work, now_ms)):
        reasons = _with_volume(view, work, volume, reasons)
    record = work.record
    is_requeued = record.state == "pending" and record.reason
    if is_requeued and record.displaced_by in ("", MACHINE_OWNER):  # else its sentence says so
        text = f"attempt {record.n} was interrupted ({record.detail or record.reason})"
        reasons.append(new_reason("interrupted", text))
    reasons += unsaved_reasons(record)
    if held := max((why_held(view, work, node.node) for node in nodes), default=""):
        reasons = [new_reason("version", held), *_without(reasons, "starting")]
    if of_planner := planned(work):
        if of_planner[0]["code"] == "preempting":  # room is already being made for the job
            reasons = _without(reasons, "no_room", "queue")
        reasons = [*of_planner, *_without(reasons, "starting")]
    return reasons, lacking


def _without(reasons: list[dict[str, Any]], *codes: str) -> list[dict[str, Any]]:
    return [reason for reason in reasons if reason["code"] not in codes]


def _with_checkpoint_wait(
    view: View, work: Work, nodes: Sequence[NodeRoom], bound: Bound, reasons: list[dict[str, Any]]
) -> list[dict[str, Any]]:
    """Add the wait for the checkpoint's node. It comes first if it is the main obstacle."""
    holder = next((node.capacity for node in nodes if node.node == bound.node), None)
    others_lack = [placement.feasible(work.spec, node) for node in nodes if node.node != bound.node]
    is_holder_out = holder is None or (holder.cordoned and others_lack)
    fits_elsewhere_now = not all(others_lack)
    if (is_holder_out or fits_elsewhere_now) and reasons[0]["code"] != placement.DISK_FULL:
        return [_checkpoint_wait(view, work, bound), *reasons]
    never_fits_elsewhere = all(any(lack.permanent for lack in lacks) for lacks in others_lack)
    if never_fits_elsewhere:  # the job would wait for this node even without a checkpoint
        return reasons
    return [*reasons, _checkpoint_wait(view, work, bound)]


def _checkpoint_wait(view: View, work: Work, bound: Bound) -> dict[str, Any]:
    if work.job.workspace:
        text = (
            f"waiting for node {name_of(view, bound.node)}, which has the job's workspace; while "
            f"that node is up, `jobctl job update {work.job_id} --node NODE` moves both"
        )
        return new_reason("workspace", text, node=bound.node)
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
        text += removal_advice(name)
    due = {} if bound.until_ms is None else {"due_ms": bound.until_ms}
    return new_reason("checkpoint", text, node=bound.node, **due)


def _with_usual_node(
    view: View, work: Work, bound: Bound, reasons: list[dict[str, Any]]
) -> list[dict[str, Any]]:
    """Replace the reasons that speak of all nodes, of which only one may run the job."""
    others = _without(reasons, *_OF_ALL_NODES)
    if others == reasons or not other_nodes(view, bound.node, work.spec):
        return reasons
    text = f"waiting for its node {name_of(view, bound.node)}"
    if absence := absence_of(view, bound.node):
        text += f", which {absence}"
    return [new_reason("usual_node", text, node=bound.node), *others]


def _with_volume(
    view: View, work: Work, wait: VolumeWait, reasons: list[dict[str, Any]]
) -> list[dict[str, Any]]:
    """Like `_with_usual_node`, for the nodes that have a job's volume."""
    others = _without(reasons, *_OF_ALL_NODES)
    if others == reasons or not wait.matters(view, work.spec):
        return reasons
    text = (
        f"waiting for {wait.text(view)}; to start it on another node with an empty volume, run "
        f"`jobctl job update {work.job_id} --node NODE`"
    )
    return [new_reason("volume", text, nodes=list(wait.nodes)), *others]


def spec_obstacles(
    view: View, spec: JobSpec, nodes: Sequence[NodeRoom], ahead: int | None
) -> Obstacles:
    """Return why a job with this spec doesn't start, or the single reason `starting`."""
    reasons = [new_reason("cluster_hold", text)] if (text := hold_text(view)) else []
    reasons += [*concurrency_reasons(view, spec), *_files_away(view, spec)]
    lacking: list[dict[str, Any]] = []
    if spec.placement.pool is None:
        no_room, lacking = node_obstacles(view, spec, nodes)
        reasons += no_room
    else:
        reasons += pool_reasons(view, nodes, spec)
    if ahead and not any(reason["code"] in ("no_node", "executor") for reason in reasons):
        text = f"queued behind {ahead} job{'s' if ahead > 1 else ''} by priority or age"
        reasons.append(new_reason("queue", text, ahead=ahead))
    if not reasons:
        reasons.append(new_reason("starting", f"a node is about to {first_step(spec)}"))
    return reasons, lacking


def workspace_reasons(view: View, spec: JobSpec) -> list[dict[str, Any]]:
    """Return the run that a new job would wait for in its workspace, as a reason."""
    workspace = workspace_of(view, spec.workspace.id) if spec.workspace else None
    ahead = list(unfinished_runs(view, workspace)) if workspace else []
    return [_behind_run(view, other) for other in ahead[-1:]]


def _behind_run(view: View, other: str) -> dict[str, Any]:
    return new_reason("workspace", workspace_wait(view, other), holders=[other])


def first_step(spec: JobSpec) -> str:
    """Say what a node does with a job that it has claimed."""
    pool = spec.placement.pool
    return "start the job" if pool is None else f"hand the job over to pool {pool}"


def concurrency_reasons(view: View, spec: JobSpec) -> Iterable[dict[str, Any]]:
    """Yield a reason for each concurrency key or rate limit that has no free permit."""
    full = list(permits.all_full(view, spec))
    yield from (_full(view, each) for each in full)
    if spec.preempt and any(not each.per_ms for each in full):
        text = "`preempt` frees no key; `jobctl job hold` interrupts a holder that has a checkpoint"
        yield new_reason("no_preemption", text)


def _full(view: View, full: Concurrency) -> dict[str, Any]:
    held = [keys.attempt_parts(permit.attempt)[0] for permit in permits.holders(view, full)]
    facts = {"key": full.key, "max": full.max, "holders": held}
    if not full.per_ms:
        holders = job_names(view, held)
        text = f"concurrency key {full.key}: {len(held)} of {full.max} in use by {holders}"
        return new_reason("concurrency", text, **facts)
    used = f"{len(held)} of {full.max} starts used in the last {duration_text(full.per_ms)}"
    if due_ms := rates.next_start_ms(view, full):
        facts["due_ms"] = due_ms
    text = f"rate limit {full.key}: {used}; waiting for the next free start"
    return new_reason("concurrency", text, per_ms=full.per_ms, **facts)


def _files_away(view: View, spec: JobSpec) -> Iterable[dict[str, Any]]:
    """The nodes that hold some of a job's files, if all of them are away."""
    if away := holders_for(view, spec).away:
        text = f"waiting for {' or '.join(away)} to return: no other node has the job's files"
        yield new_reason("files", with_node_names(view, text), holders=list(away))
