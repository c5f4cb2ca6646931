"""Explain what each node lacks for a job, and why no node can start it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

from actors.core import placement
from actors.core.cluster.absence import obstacles, recorded_room
from actors.core.cluster.heartbeat import NOT_READY
from actors.core.cluster.restore import is_former
from actors.core.gpu.admission import withheld
from actors.core.gpu.outlook import Holder, outlook
from actors.core.job.work import load_job
from actors.core.placement import DISK_FULL, NodeRoom
from actors.core.scheduling.reasons import (
    Obstacles,
    job_names,
    new_reason,
)
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import JobSpec

_SILENCES: Final = {
    "up": "the node is not responding",
    "lost": "the node is lost",
    "left": "the node is stopped",
}


def node_obstacles(view: View, spec: JobSpec, nodes: Sequence[NodeRoom]) -> Obstacles:
    """Return why no node can start a job now, if that is so, and what each node lacks."""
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
                " `jobctl node doctor NODE` says how to start or add one"
            )
        elif (extra := JOB_TYPES[spec.type].extra) is not None:
            text += f": {extra.remedy}"
        reasons.append(new_reason("executor", text))
    elif all(node["reasons"] for node in lacking):
        suitable = [node for node in lacking if not _never_fits(node)]
        full = list(_full_disks(suitable))
        if full and len(full) == len(suitable):
            return full, lacking
        if suitable:
            text = "no node has enough free capacity right now"
            if cause := withheld_gpus(spec, nodes):
                text = f"no GPU is available right now: {cause}"
            reasons.append(new_reason("no_room", "; ".join(filter(None, (text, _cordon(heard))))))
        else:
            text = _cordon(lacking) or "no node meets the job's requirements"
            reasons.append(new_reason("no_node", text))
    return reasons, lacking


def withheld_gpus(spec: JobSpec, nodes: Iterable[NodeRoom]) -> str:
    """Return the cause if no job's end would give this job its GPUs on any node, or else ""."""
    if spec.gpu is None:
        return ""
    causes = [
        withheld(spec.gpu, node.cards, node.capacity.name)
        for node in nodes
        if not any(reason.permanent for reason in placement.feasible(spec, node))
    ]
    return causes[0] if causes and all(causes) else ""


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
                yield new_reason(DISK_FULL, text, node=node["node"])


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
    return new_reason("node_away", text, nodes=[node["node"] for node in nodes])


def _unheard(view: View, spec: JobSpec, nodes: Sequence[NodeRoom]) -> Iterable[dict[str, Any]]:
    """The nodes that the store knows and that say nothing of themselves now."""
    heard = {node.node for node in nodes}
    for key, entry in view.scan(keys.SESSIONS):
        node, session = keys.last(key), entry.record
        found = obstacles(view, node, spec)
        if node in heard or is_former(view, node):
            continue
        if session.state != "left" or found is not None:
            reasons = [new_reason("unheard", _SILENCES[session.state], permanent=False)]
            reasons += (new_reason(each.code, each.message, permanent=True) for each in found or ())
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
            message += f" (held by {job_names(view, holders)})" if holders else ""
        reasons.append(new_reason(reason.code, message, **data))
    return {"node": node.node, "name": node.capacity.name, "reasons": reasons}


def _is_looking_for_gpus(view: View, node: NodeRoom) -> bool:
    """A node's profile keeps its cards only for a short time after a start."""
    recorded = None if node.cards else recorded_room(view, node.node)
    return recorded is not None and bool(recorded.cards)


def _until_gpus(view: View, spec: JobSpec, node: NodeRoom) -> tuple[str, dict[str, Any]]:
    """What has to end before a node's cards do, and by when that is the case if it is known."""
    assert spec.gpu is not None, "who lacks GPUs asked for them"
    found = outlook(spec.gpu, [room.card for room in node.cards], _gpu_holders(view, node.node))
    if found is None or not found.jobs:
        return " (an idle worker counts as a job)" if node.workers else "", {}
    data = {"due_ms": found.by_ms} if found.by_ms is not None else {}
    verb = "finishes" if len(found.jobs) == 1 else "finish"
    return f"; enough is freed when {job_names(view, found.jobs)} {verb}", data


def _gpu_holders(view: View, node: str) -> Iterator[Holder]:
    """Yield the attempts that hold cards of a node."""
    for key, entry in view.scan(keys.ATTEMPTS):
        if entry.record.node == node and entry.record.gpus:
            job_id, _, _ = keys.attempt_parts(key)
            work = load_job(view, job_id)
            # A timeout begins after the build, whose duration is unknown.
            limit_ms = work.timeout_ms if work is not None and work.spec.build is None else 0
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
        has_slot = not (work.job.is_awaited or work.spec.is_actor or key in lenders)
        if what in work.spec.resources.kinds or (what == "slots" and has_slot):
            holders.append(work.job_id)
    return holders
