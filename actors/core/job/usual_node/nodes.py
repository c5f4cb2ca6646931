"""Find the node that a record names, and say why that node takes no work."""

from __future__ import annotations

from typing import Final

from actors.core.cluster.absence import obstacles, patience_ms
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import id_of, name_of
from actors.core.placement import DISK_FULL, READ_ONLY
from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import WorkNode
from actors.model.spec import JobSpec

AWAY: Final = "is away"


def work_node(view: View, node: str) -> WorkNode:
    """Return the node that has an id or a name, for a record."""
    node = id_of(view, node) or node
    return WorkNode(node, name_of(view, node))


def current(view: View, node: WorkNode) -> str:
    """Return the node's id, that of a successor with its name, or else the name that one needs."""
    if not node.id or is_member(view, node.id):
        return node.id
    return id_of(view, node.name) or node.name


def all_nodes(view: View) -> list[str]:
    """Return the ids of the nodes, oldest first."""
    return [keys.last(key) for key, _ in view.scan(keys.NODES)]


def misfit_of(view: View, node: str, spec: JobSpec) -> str:
    """Return why a node couldn't run a job even while idle, or ""."""
    reasons = obstacles(view, node, spec) or ()
    return next((reason.message for reason in reasons if reason.code != "cordoned"), "")


def other_nodes(view: View, node: str, spec: JobSpec) -> list[str]:
    """Return the other nodes that could run a job, those that take work first."""
    others = (each for each in all_nodes(view) if each != node and not misfit_of(view, each, spec))
    return sorted(others, key=lambda each: bool(absence_of(view, each)))


def absence_of(view: View, node: str) -> str:
    """Return why a node takes no work, such as `is away`, or "" if it takes work."""
    if not is_member(view, node):
        return "has been removed"
    session, entry = view.get(keys.session(node)), view.get(keys.node(node))
    if session is None or session.record.state != "up":
        return AWAY
    if entry is not None and entry.record.cordoned:
        return "is drained or cordoned"
    disks = (view.get(keys.health(f"{keys.node(node)}/{each}")) for each in (DISK_FULL, READ_ONLY))
    return "can't write to its disk" if any(disk and disk.record.problem for disk in disks) else ""


def is_voter(view: View, node: str) -> bool:
    """Return whether a node votes, as far as its record says."""
    entry = view.get(keys.node(node))
    if entry is None or entry.record.worker:
        return False
    return entry.record.profile is None or not entry.record.profile.has_no_vote


def may_sleep(view: View, node: str) -> bool:
    """Return whether a node's absence is normal, as that of a PC that is off at night."""
    return not is_voter(view, node) and patience_ms(view, node) > 0
