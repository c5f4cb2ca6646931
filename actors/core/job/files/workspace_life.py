"""Create and delete a workspace, and reconcile its record with the folder on a node's disk.

Rules:
- A workspace gets its node once a first attempt has created the folder. From then on, nothing
  creates the folder again, so a run fails rather than start in an empty folder.
- A deletion only marks the record. Each node deletes its copy and signs off, and the last one
  deletes the record. A folder without a record is therefore newer than a restored backup.
- The node that has the folder notes the record's `generation` in it. A copy with a higher one shows
  that a restore has undone a move, and becomes the workspace.
- Only a copy that a recorded move has `left` is deleted. After a restore, any other copy may have
  work that the workspace lacks, whatever its generation.
"""

from __future__ import annotations

from itertools import islice
from typing import Literal

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.job.files.workspace import find_workspace, is_lost, open_attempt, unfinished_runs
from actors.core.job.work import put
from actors.core.store.txn import Txn, absent, at, exists
from actors.core.store.view import Entry, View
from actors.errors import Conflict
from actors.model import keys
from actors.model.workspace import Workspace

Fate = Literal["current", "unrecorded", "delete", "leave"]


def create(view: View, workspace_id: str, folder: str, now_ms: int) -> Txn | None:
    """Return the transaction that creates a workspace or renames it, if any. Raises Conflict."""
    if (entry := view.get(keys.workspace(workspace_id))) is not None:
        renamed = replace(entry.record, folder=folder)
        return None if renamed == entry.record else _written(workspace_id, entry, renamed, now_ms)
    # As many deleted workspaces may wait for nodes that are away.
    live = [key for key, entry in view.scan(keys.WORKSPACES) if entry.record.deleting is None]
    if max(len(live), view.count(keys.WORKSPACES) // 2) >= limits.WORKSPACES:
        raise Conflict(
            f"the cluster already has {limits.WORKSPACES} workspaces (WORKSPACES)",
            remedy="Delete those that you no longer need, with `jobctl workspace delete ID --all`.",
        )
    return _written(workspace_id, None, Workspace(folder=folder, used_ms=now_ms), now_ms)


def settle(view: View, workspace_id: str, attempt: str, node: str, now_ms: int) -> Txn | None:
    """Return the transaction by which an attempt's node has a new workspace's folder."""
    entry = find_workspace(view, workspace_id)
    if entry.record.node:
        return None
    txn = _written(workspace_id, entry, replace(entry.record, node=node, generation=1), now_ms)
    return replace(txn, checks=(*txn.checks, exists(attempt)))


def delete(view: View, workspace_id: str, now_ms: int) -> Txn:
    """Return the transaction after which nodes delete a workspace. Raises NotFound, Conflict."""
    entry = find_workspace(view, workspace_id)
    if job_id := next(unfinished_runs(view, entry.record), ""):
        raise Conflict(
            f"job {job_id} of the workspace has not finished",
            remedy="wait for the workspace's runs to finish, or cancel them first",
        )
    nodes = (keys.last(key) for key, _ in view.scan(keys.SESSIONS))
    members = tuple(node for node in nodes if is_member(view, node))
    return _written(workspace_id, entry, replace(entry.record, deleting=members), now_ms)


def sign_off(view: View, workspace_id: str, node: str, now_ms: int) -> Txn | None:
    """Return the transaction by which a node has no copy of a deleted workspace."""
    entry = view.get(keys.workspace(workspace_id))
    if entry is None or (nodes := entry.record.deleting) is None:
        return None
    others = tuple(other for other in nodes if other != node and is_member(view, other))
    if others and others == nodes:
        return None
    record = replace(entry.record, deleting=others) if others else None
    return _written(workspace_id, entry, record, now_ms)


def fate_of_copy(view: View, workspace_id: str, node: str, generation: int) -> Fate:
    """Return what a node's copy is. Its `generation` is 0 if the node has yet to note one."""
    if (entry := view.get(keys.workspace(workspace_id))) is None:
        return "unrecorded"
    workspace = entry.record
    if workspace.deleting is not None:
        return "delete"
    if workspace.node == node:
        return "current"
    if not generation:  # its arrival wasn't recorded, or a restore has undone that
        return "leave"
    if generation > workspace.generation:
        return "unrecorded"
    if is_lost(view, workspace):  # the machine has a new identity, or this is the last copy
        return "unrecorded" if generation == workspace.generation else "leave"
    return "delete" if generation == workspace.left.get(node) else "leave"


def recover(view: View, workspace_id: str, node: str, generation: int, now_ms: int) -> Txn:
    """Return the transaction that records an `unrecorded` copy as the workspace."""
    entry = view.get(keys.workspace(workspace_id))
    known = entry.record if entry else Workspace(folder="", used_ms=now_ms)
    # Jobs that the store has forgotten may have written there, so no job can be resumed.
    owner = known.owner if open_attempt(view, known) else ""
    found = replace(known, node=node, generation=generation or 1, owner=owner, removed_node="")
    return _written(workspace_id, entry, found, now_ms)


def name_removed_node(view: View, node: str, now_ms: int) -> list[Txn]:
    """Return the parts of a node's removal that keep its name in its workspaces' records."""
    name = name_of(view, node)
    own = ((key, entry) for key, entry in view.scan(keys.WORKSPACES) if entry.record.node == node)
    return [
        _written(keys.last(key), entry, replace(entry.record, removed_node=name), now_ms)
        for key, entry in islice(own, limits.TXN_OPS // 4)  # any others show the node's id
    ]


def record_size(view: View, workspace_id: str, size_bytes: int, now_ms: int) -> Txn | None:
    """Return the transaction that records a workspace's size, or None if that is known."""
    entry = view.get(keys.workspace(workspace_id))
    if entry is None or entry.record.size_bytes == size_bytes:
        return None
    return _written(workspace_id, entry, replace(entry.record, size_bytes=size_bytes), now_ms)


def arrived(view: View, workspace_id: str, node: str, now_ms: int) -> Txn:
    """Return the transaction by which a workspace has moved to a node."""
    entry = find_workspace(view, workspace_id)
    old = entry.record
    left = {other: number for other, number in old.left.items() if is_member(view, other)}
    left[old.node] = old.generation
    moved = replace(old, node=node, generation=old.generation + 1, left=left)
    return _written(workspace_id, entry, moved, now_ms)


def _written(
    workspace_id: str, old: Entry[Workspace] | None, new: Workspace | None, now_ms: int
) -> Txn:
    key = keys.workspace(workspace_id)
    check = absent(key) if old is None else at(key, old.revision)
    return Txn((check,), (put(key, new) if new else (key, None),), now_ms=now_ms)
