"""What any node can say about the cluster's pools, from the store and the holders' heartbeats."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any, Final, NamedTuple

from actors.core.cluster.node_names import name_of
from actors.core.cluster.pool_lease import standbys
from actors.core.placement import NodeRoom, PoolRoom, feasible
from actors.core.scheduling.reasons import new_reason
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import JobSpec

_CODES: Final = {
    "type": "pool_unfit",
    "largest": "pool_unfit",
    "slots": "pool_full",
    "ahead": "pool_full",
}


class PoolReport(NamedTuple):
    """A pool, and its `holder` if it has one. Without a `room`, the holder has not reported on it.

    `queued` attempts wait in JobD's queue for the pool, and `unfit` of those can never run there.
    """

    name: str
    holder: str
    room: PoolRoom | None
    problem: str
    detail: str
    queued: int = 0
    unfit: int = 0


def pool_names(view: View, nodes: Iterable[NodeRoom]) -> list[str]:
    """Return the pools that a node holds or has in its configuration."""
    names = {keys.last(key) for key, _ in view.scan(keys.POOLS)}
    names.update(*(node.pools for node in nodes))
    names.update(*(e.record.profile.pools for _, e in view.scan(keys.NODES) if e.record.profile))
    return sorted(names)


def report_pools(
    view: View, nodes: Collection[NodeRoom], queued: Collection[tuple[JobSpec, int]]
) -> list[PoolReport]:
    """Report on all pools. `queued` has a spec of each waiting shape, with its count."""
    reports = []
    for name in pool_names(view, nodes):
        report = _report(view, nodes, name)
        waiting = [(spec, count) for spec, count in queued if spec.placement.pool == name]
        unfit = [count for spec, count in waiting if report.room and report.room.never_runs(spec)]
        reports.append(report._replace(queued=sum(n for _, n in waiting), unfit=sum(unfit)))
    return reports


def pool_reasons(view: View, nodes: Collection[NodeRoom], spec: JobSpec) -> list[dict[str, Any]]:
    """Return why a job can't be handed over to its pool now, as reasons of an explanation."""
    name = spec.placement.pool
    assert name is not None, "only a job that names a pool waits for one"

    def reason(code: str, message: str, **data: Any) -> dict[str, Any]:
        return new_reason(code, message, pool=name, **data)

    if name not in (known := pool_names(view, nodes)):
        others = f"the pools are: {', '.join(known)}" if known else "the cluster has no pools"
        text = f"no node has a pool {name} in execution.pools of its configuration; {others}"
        return [reason("pool_unknown", text)]
    report = _report(view, nodes, name)
    holder = next((node for node in nodes if node.node == report.holder), None)
    if holder is None or report.room is None:
        return [reason("pool_problem", f"pool {name}: {report.detail}", problem=report.problem)]
    reasons = []
    for found in feasible(spec, holder):
        if found.code in _CODES:
            reasons.append(reason(_CODES[found.code], f"pool {name}: {found.message}"))
        elif found.code == "problem":
            text = f"pool {name}: {found.message}"
            reasons.append(reason("pool_problem", text, problem=report.problem))
        else:
            text = f"pool {name} is held by node {holder.capacity.name}: {found.message}"
            if found.code == "dataset":
                text += f"; push it with `--node {holder.capacity.name}`"
            reasons.append(reason("pool_problem", text, problem=found.code))
    return reasons


def why_never(view: View, nodes: Collection[NodeRoom], spec: JobSpec) -> list[str]:
    """Return why a job's pool can't run it. The lease tells the kind while the holder is away."""
    name = spec.placement.pool
    assert name is not None, "the job names a pool"
    room = _report(view, nodes, name).room
    if room is None and (lease := view.get(keys.pool(name))) is not None:
        room = PoolRoom(kind=lease.record.place.partition(" ")[0], slots=0, ahead=0)
    reasons = room.never_runs(spec) if room is not None else []
    return [f"pool {name} can't run this job: {reason.message}" for reason in reasons]


def _report(view: View, nodes: Iterable[NodeRoom], name: str) -> PoolReport:
    rooms = {node.node: node.pools[name] for node in nodes if name in node.pools}
    lease = view.get(keys.pool(name))
    holder = lease.record.node if lease is not None else min(rooms, default="")
    if (room := rooms.get(holder)) is not None:
        return PoolReport(name, holder, room, room.problem, room.detail)
    session = view.get(keys.session(holder)) if holder else None
    if session is not None and session.record.state == "up":
        text = f"its holder, node {name_of(view, holder)}, is not reporting on it to this node"
        return PoolReport(name, holder, None, "connecting", text)
    cause = f"its holder, node {name_of(view, holder)}, is down" if holder else "no node holds it"
    text = f"{cause}; start a node that has the pool in execution.pools of its configuration"
    if lease is not None and holder and (places := standbys(view, name)):
        others = ", ".join(name_of(view, node) for node in sorted(places))
        text = (
            f"{cause}; another node is about to take it over"
            if lease.record.place in places.values()
            else f"{cause}, and its attempts can't be adopted by {others}: the pool must be "
            f"configured there as on the holder ({lease.record.place})"
        )
    return PoolReport(name, "", None, "no_holder", text)
