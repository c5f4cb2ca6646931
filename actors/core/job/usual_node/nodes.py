"""Read a definition's usual node, and whether a node takes work."""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.absence import obstacles
from actors.core.cluster.adoption import is_member
from actors.core.placement import DISK_FULL, READ_ONLY
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthRecord
from actors.model.ids import id_time_ms, is_id
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.model.usual_node import UsualNode

_DISK_PROBLEMS: Final = (DISK_FULL, READ_ONLY)


class _Absence(NamedTuple):
    past: str
    present: str


_PRESENT: Final = _Absence("", "")


def usual_of(view: View, subject: str) -> UsualNode | None:
    """Return a definition's record. Like a pin, it follows the name of a restored node."""
    entry = view.get(keys.usual_node(subject))
    if entry is None:
        return None
    usual = entry.record
    if usual.node and not is_member(view, usual.node):
        for key, node in view.scan(keys.NODES):
            if node.record.name == usual.name:
                return replace(usual, node=keys.last(key))
    return usual


def current_node(view: View, usual: UsualNode | None) -> str:
    """Return the node on which a definition's new work stays, or ""."""
    return usual.node if usual and not usual.is_retired and is_member(view, usual.node) else ""


def misfit_of(view: View, node: str, spec: JobSpec) -> str:
    """Return why a node couldn't run a job even while idle, or ""."""
    reasons = obstacles(view, node, spec) or ()
    return next((reason.message for reason in reasons if reason.code != "cordoned"), "")


def members_at(view: View, time_ms: int) -> list[str]:
    """Return the nodes that may have been members then. None joins before the time in its id."""
    members = [keys.last(key) for key, _ in view.scan(keys.NODES)]
    return [node for node in members if not is_id(node) or id_time_ms(node) <= time_ms]


def sole_node(view: View) -> str:
    """Return the cluster's only node, or ""."""
    if view.count("node") != 1:
        return ""
    key, _ = next(view.scan(keys.NODES))
    return keys.last(key)


def absence_of(view: View, node: str) -> str:
    """Return why a node has taken no work, such as `was away`, or "" if it takes work."""
    return _absence(view, node).past


def present_absence_of(view: View, node: str) -> str:
    """Return the same in the present tense, such as `is away`."""
    return _absence(view, node).present


def _absence(view: View, node: str) -> _Absence:
    if not is_member(view, node):
        return _Absence("had been removed", "has been removed")
    session, entry = view.get(keys.session(node)), view.get(keys.node(node))
    if session is None or session.record.state != "up":
        return _Absence("was away", "is away")
    if entry is not None and entry.record.cordoned:
        return _Absence("was drained or cordoned", "is drained or cordoned")
    disks = filter(None, (view.get(key) for key in _disk_keys(node)))
    if any(disk.record.problem for disk in disks):
        return _Absence("couldn't write to its disk", "can't write to its disk")
    return _PRESENT


def keys_of_node(node: str) -> tuple[str, ...]:
    """Return the keys on which `absence_of` depends."""
    return keys.session(node), keys.node(node), *_disk_keys(node)


def _disk_keys(node: str) -> list[Key[HealthRecord]]:
    return [keys.health(f"{keys.node(node)}/{problem}") for problem in _DISK_PROBLEMS]
