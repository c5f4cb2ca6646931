"""Find the problems of unfinished work, and tell them from waiting for a node that sleeps."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.absence import obstacles
from actors.core.cluster.node_names import name_of
from actors.core.dag.definition import plan_of
from actors.core.health.node_waits import long_wait, node_wait_of
from actors.core.job.files.file_sets import holders_for
from actors.core.job.usual_node.nodes import may_sleep
from actors.core.job.usual_node.ties import tie_of
from actors.core.job.work import load_job
from actors.core.placement import NodeRoom, feasible
from actors.core.scheduling.explain import explain
from actors.core.scheduling.stalls import Stalls
from actors.core.spec.quantity import duration_text
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding
from actors.model.job import Job
from actors.model.run import Run
from actors.model.spec import JobSpec


def delay_of(
    view: View, rooms: Sequence[NodeRoom], key: str, work: Job | Run, now_ms: int
) -> HealthFinding | None:
    """Return the problem of an unfinished job or run, if any. `rooms` are the live nodes."""
    if isinstance(work, Run):
        plan = plan_of(view, work.definition)
        return _overdue(key, work.created_ms, plan.spec.warn_after_ms if plan else 0, now_ms)
    entry = view.get(keys.spec(keys.last(key)))
    assert entry is not None, "a job has its spec"
    spec = entry.record
    stuck_ms = work.since_ms + limits.HEALTH_UNPLACED_S * 1000
    wait = node_wait_of(view, keys.last(key), now_ms) if now_ms >= stuck_ms else None
    if wait is not None and (stuck := long_wait(view, wait, now_ms)):
        return stuck
    is_active = work.state in ("pending", "running") and not work.is_held
    if wait is None and is_active and now_ms >= stuck_ms:
        nodes = _nodes_for(view, rooms, keys.last(key), spec)
        if not nodes and work.state == "pending":
            reasons = {each for room in rooms for each in _lasting(spec, room)}
            detail = f"no node can run it: {'; '.join(sorted(reasons))}"
            return HealthFinding("stuck", stuck_ms, detail, key)
        if nodes and spec.server is None and not _sessions_ms(view, nodes, is_up=True):
            away_ms = limits.HEALTH_AWAY_S * 1000
            stuck_ms = max([work.since_ms, *_sessions_ms(view, nodes, is_up=False)]) + away_ms
            if now_ms >= stuck_ms:
                names = " or ".join(sorted(name_of(view, node) for node in nodes))
                detail = f"it has waited {duration_text(away_ms)} for node {names}, which is away"
                return HealthFinding("stuck", stuck_ms, detail, key)
    due_ms = max(spec.trigger.at_ms or 0, work.submitted_ms + (spec.trigger.delay_ms or 0))
    return _overdue(key, due_ms, spec.warn_after_ms, now_ms)


def without_node(view: View, unfinished: Iterable[str], now_ms: int) -> HealthFinding | None:
    """Return a problem if any of these calls has waited long for its app's node."""
    waits = filter(None, (node_wait_of(view, keys.last(key), now_ms) for key in unfinished))
    return next(filter(None, (long_wait(view, wait, now_ms) for wait in waits)), None)


def behind_waiters(
    view: View, rooms: Sequence[NodeRoom], unfinished: Iterable[str], now_ms: int
) -> HealthFinding | None:
    """Return a problem if any of these jobs is stuck behind jobs that wait for their calls."""
    jobs = [key for key in unfinished if key.startswith(keys.JOBS)]
    if not jobs:
        return None
    stalls = Stalls(view, rooms, now_ms)
    for key in jobs:
        if stall := stalls.of(keys.last(key)):
            return HealthFinding("stuck", stall.since_ms, stall.detail, key)
    return None


def with_obstacle(
    view: View, rooms: Sequence[NodeRoom], delay: HealthFinding, now_ms: int
) -> HealthFinding:
    """Add the first reason for which the job of overdue work waits, as `job why` gives it."""
    why = explain(view, delay.job, rooms, now_ms) if delay.state == "overdue" else None
    first = why["reasons"][0] if why and why["reasons"] else None
    if first is None or first["code"] == "starting":  # only the scheduler knows its queue
        return delay
    return replace(delay, detail=f"{delay.detail}: {first['message']}")


def has_slept(view: View, rooms: Sequence[NodeRoom], key: str, since_ms: int) -> bool:
    """Return whether all nodes that a job depends on have been away since a time, if briefly."""
    work = load_job(view, keys.last(key))
    nodes = _nodes_for(view, rooms, work.job_id, work.spec) if work else set()
    return bool(nodes) and all(up_ms > since_ms for up_ms in _sessions_ms(view, nodes, is_up=True))


def _overdue(key: str, from_ms: int, limit_ms: int, now_ms: int) -> HealthFinding | None:
    if not limit_ms or now_ms < from_ms + limit_ms:
        return None
    detail = f"it has not finished within {duration_text(limit_ms)} (warn_after)"
    return HealthFinding("overdue", from_ms + limit_ms, detail, key)


def _nodes_for(view: View, rooms: Sequence[NodeRoom], job_id: str, spec: JobSpec) -> set[str]:
    """Return the nodes that run a job, or else those that it waits for."""
    if running := {entry.record.node for _, entry in view.scan(keys.attempts_of(job_id))}:
        return running
    work = load_job(view, job_id)
    if work and (tie := tie_of(view, work.job, spec)) and may_sleep(view, tie.node):
        return {tie.node}
    if away_with_files := holders_for(view, spec).away:
        return set(away_with_files)
    known = (keys.last(key) for key, _ in view.scan(keys.NODES))
    fit_by_record = {node for node in known if obstacles(view, node, spec) == []}
    fit_by_heartbeat = {room.capacity.node for room in rooms if not _lasting(spec, room)}
    return fit_by_record | fit_by_heartbeat


def _lasting(spec: JobSpec, room: NodeRoom) -> list[str]:
    return [reason.message for reason in feasible(spec, room) if reason.permanent]


def _sessions_ms(view: View, nodes: set[str], *, is_up: bool) -> list[int]:
    """Return since when these nodes have been up, or since when they have been away."""
    sessions = filter(None, (view.get(keys.session(node)) for node in nodes))
    return [each.record.since_ms for each in sessions if (each.record.state == "up") == is_up]
