"""Build a `NodeView`: from local state for this node, from the store and heartbeats for others."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, Literal

from msgspec.structs import replace

from actors.core.cluster.heartbeat import CLOCK_SKEW, ENGINE_AWAY, ISOLATED, NOT_READY, Heartbeat
from actors.core.cluster.node_state import running_on
from actors.core.placement import READ_ONLY, NodeCapacity
from actors.core.store.level import wake_or_remove
from actors.core.store.view import View
from actors.model import keys
from actors.model.node import NodeRecord
from actors.model.resources import Resources
from actors.model.session import Session
from jobd import __version__
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.views.node_views import Condition, DrainMode, DrainView, LastChange, NodeView
from jobd.system.bound_address import is_wildcard

Role = Literal["voter", "worker"]

OUTDATED: Final = "outdated"
_WAITS_FOR: Final = "waits for "
_CONDITIONS: Final = {
    CLOCK_SKEW: "its clock is wrong, so it makes no decisions that depend on time",
    ENGINE_AWAY: (
        "its container engine is not responding: no containers can start, and the state of "
        "running containers is unknown"
    ),
    ISOLATED: "it has no contact with a majority of the voters, so it starts no new jobs",
}
_UNKNOWN: Final = NodeCapacity("", 0, 0, 0, 0, 0, 0, frozenset())


def node_view(
    view: View,
    capacity: NodeCapacity,
    *,
    incarnation: int,
    uptime_s: float,
    waits_for: str,
    read_only: str | None,
    addresses: dict[str, str],
    role: Role = "voter",
    executed: int = 0,
    conditions: tuple[str, ...] = (),
    reported: Mapping[str, str] = {},
) -> NodeView:
    """Return the view of the node with this capacity; `waits_for` is why it takes no work yet."""
    entry = view.get(keys.session(capacity.node))
    session = (
        entry.record if entry is not None and entry.record.incarnation == incarnation else None
    )
    details = condition_details(waits_for, read_only, reported)
    return NodeView(
        **_placed(view, capacity.node, session, capacity),
        version=__version__,
        role=role,
        incarnation=incarnation,
        uptime_s=round(uptime_s, 3),
        heard_ms=0,
        executed=executed,
        conditions=_told((*details, *conditions), details),
        addresses=_reachable(addresses, _record(view, capacity.node)),
    )


def condition_details(
    waits_for: str, read_only: str | None, reported: Mapping[str, str]
) -> dict[str, str]:
    """Return the conditions whose messages only the node itself can write."""
    found = {NOT_READY: waits_for and _WAITS_FOR + waits_for, **reported, READ_ONLY: read_only}
    return {name: message for name, message in found.items() if message}


def awaited_by(node: NodeView) -> str:
    """Return the `waits_for` of a node's view of itself."""
    messages = (each.message for each in node.conditions if each.type == NOT_READY)
    return next(messages, "").removeprefix(_WAITS_FOR)


def other_view(
    view: View,
    node: str,
    heartbeat: Heartbeat | None,
    free: NodeCapacity | None,
    *,
    role: Role,
    heard_ms: int | None,
) -> NodeView:
    """Return the view of another node, by the store and by its last heartbeat, if there is one.

    `free` is what it has free now; a heartbeat says what it has in all.
    """
    entry = view.get(keys.session(node))
    session = entry.record if entry is not None else None
    record = _record(view, node)
    addresses = {"cluster": record.address, "http": record.http}
    version, executed, conditions = record.version, 0, []
    if heartbeat is not None:
        addresses |= heartbeat.addresses
        version, executed = heartbeat.version, heartbeat.executed
        conditions = _told(heartbeat.conditions, heartbeat.details)
    return NodeView(
        **_placed(view, node, session, free or _taken(heartbeat)),
        version=version,
        role=role,
        incarnation=session.incarnation if session is not None else 0,
        uptime_s=None,
        heard_ms=heard_ms,
        executed=executed,
        conditions=conditions,
        addresses=_reachable(addresses, record),
    )


def outdated(node: NodeView, obstacle: str | None) -> NodeView:
    """Return the view of a node with the condition that the cluster's level waits for it.

    `obstacle` says what to do if the node is too old for the usual remedy.
    """
    if obstacle:
        remedy = obstacle
    elif node.state == "up":
        remote = f"run `jobctl node upgrade {node.name}`"
        remedy = remote if node.remote_upgrades else "upgrade it on its machine"
    elif node.remote_upgrades:
        remedy = wake_or_remove(node.name)
    else:
        remedy = (
            f"upgrade it on its machine, or give it up with `jobctl cluster remove {node.name}`"
        )
    version = f" ({node.version})" if node.version else ""
    message = f"the cluster schema version waits for {node.name}{version}: {remedy}"
    return replace(node, conditions=[*node.conditions, Condition(OUTDATED, message)])


def _reachable(addresses: dict[str, str], record: NodeRecord) -> dict[str, str]:
    """Return a node's open ports, with its advertised address instead of all interfaces."""
    if record.address and is_wildcard(addresses.get("cluster", "")):
        addresses = addresses | {"cluster": record.address}
    return {door: address for door, address in addresses.items() if address}


def _record(view: View, node: str) -> NodeRecord:
    entry = view.get(keys.node(node))
    return entry.record if entry is not None else NodeRecord("")


def _placed(
    view: View, node: str, session: Session | None, capacity: NodeCapacity
) -> dict[str, Any]:
    """What is shown alike of all nodes."""
    record = _record(view, node)
    drain, ended = None, record.last_change
    if record.drain:
        mode: DrainMode = "requeue" if record.drain == "requeue" else "finish"
        deadline = stamp_or_none(record.drain_by_ms)
        drain = DrainView(mode, deadline, running_on(view, node))
    name = capacity.name or record.name or (session.name if session is not None else "")
    return {
        "id": node,
        "name": name,
        "state": session.state if session is not None else "starting",
        "since": stamp(session.since_ms) if session is not None else None,
        "labels": capacity.labels,
        "executors": sorted(capacity.executors),
        "slots_total": capacity.slots_total,
        "slots_free": capacity.slots_free,
        "cpu_milli_total": capacity.cpu_milli_total,
        "cpu_milli_free": capacity.cpu_milli_free,
        "memory_bytes_total": capacity.memory_total,
        "memory_bytes_free": capacity.memory_free,
        "cordoned": record.cordoned,
        "drain": drain,
        "remote_upgrades": record.remote_upgrades,
        "last_change": ended and LastChange(ended.id, ended.kind, ended.state, stamp(ended.at_ms)),
    }


def _taken(heartbeat: Heartbeat | None) -> NodeCapacity:
    """Return what a node has that can be given nothing now: none of it is free."""
    if heartbeat is None:
        return _UNKNOWN
    return heartbeat.capacity.with_free(0, Resources())


def _told(conditions: tuple[str, ...], details: Mapping[str, str]) -> list[Condition]:
    messages = {**_CONDITIONS, **details}
    return [Condition(name, messages.get(name, name)) for name in conditions]
