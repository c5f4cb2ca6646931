"""Adoption: a worker leaves its lost cluster for a cluster that was restored from it.

Rules:
- A worker follows only a cluster that proves its descent. The connection proves the key of one of
  the worker's own voters, and the restored state names the worker's cluster as an ancestor.
- It follows only after an admin has adopted it in the restored cluster.
- It follows only after `ADOPTION_SILENCE_S` without a link to any of its voters. A voter never
  follows, because its cluster may depend on its promises.
- The worker fetches the new state while it keeps running. It then stops, checks that silence again,
  and commits with one rename. So after a crash it belongs entirely to one of the two clusters.
- From then on it has the new cluster's id. It refuses the old cluster, and other restores of it.
- A worker that can't read the restored cluster's schema doesn't count as adopted. It would give up
  its own state for one with which it can't start. The level therefore waits for the workers that a
  restored cluster expects back (`actors/core/store/level.py`).

`core/job/outages/carryover.py` has the rules for work and data that are newer than the backup.
`actors/core/job/outages/newer_state.py` says when a worker that has such work must not follow.
"""

from __future__ import annotations

from typing import Final

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_state import describe
from actors.core.store.level import level_of
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.epoch import Epoch
from actors.model.node import NodeRecord
from actors.model.session import Former

_STAGING_MS: Final = 600_000  # a backup's state is a little older than its date
_JOIN_AGAIN: Final = "Add the machine as a new node with `jobctl invite --node`."


class AskDescent(msgspec.Struct, frozen=True):
    """A worker asks an unknown cluster at its voter's address. Answered with a Descent."""

    reads: int = 7  # its newest schema; release 0.4.0, the first that asks, doesn't say


class Descent(msgspec.Struct, frozen=True):
    """A cluster's id, its ancestors that had the asking node, and whether it has adopted it."""

    cluster: str
    ancestors: tuple[str, ...] = ()
    is_adopted: bool = False
    known_until_ms: int = 0  # the cluster may have missed the node's later work
    revisions: dict[str, int] = {}  # of each ancestor's backup, unless release 0.4.0 restored it


ADOPTION_TYPES: Final = (AskDescent, Descent)


def former_of(view: View, node: str) -> Former | None:
    """Return a node's membership before a restore, unless it has opened a session since."""
    session = view.get(keys.session(node))
    return session.record.former if session is not None else None


def awaited_worker(view: View, node: str) -> NodeRecord | None:
    """Return the record of a worker that a restored cluster expects back with its work."""
    former = former_of(view, node)
    return former.record if former and former.is_awaited else None


def is_replaced(view: View, node: str) -> bool:
    """Return whether a restored node has taken this node's place (see `restore.py`)."""
    former = former_of(view, node)
    return former is not None and not former.clusters


def is_member(view: View, node: str) -> bool:
    """Return whether a node is still in the cluster, even if it is away."""
    is_known = view.get(keys.session(node)) is not None or view.get(keys.node(node)) is not None
    return is_known and not is_replaced(view, node)


def adopt(view: View, node: str, now_ms: int) -> Txn | None:
    """Return the transaction that adopts a node, or None if it already is a member.

    Raises NotFound, Conflict.
    """
    session = view.get(key := keys.session(node))
    if session is None:
        raise NotFound(f"there is no node {node!r}", remedy="`jobctl node list` lists the nodes.")
    former, name = session.record.former, session.record.name
    if former is None and view.get(keys.node(node)) is None:
        raise Conflict(
            f"node {name} can't be adopted, because this cluster has no record of it from "
            "before a restore",
            remedy=_JOIN_AGAIN,
        )
    if former is None or former.is_adopted:
        return None
    taken = {entry.record.key or None for _, entry in view.scan(keys.NODES)}
    if is_replaced(view, node) or former.record.key in taken:
        raise Conflict(
            f"node {name} can't be adopted, because the restored node has taken its place",
            remedy=f"Remove it with `jobctl cluster remove {node}`.",
        )
    adopted = replace(session.record, former=replace(former, is_adopted=True))
    record = describe(view, node, former.record, now_ms=now_ms) or Txn((), ())
    checks = (at(key, session.revision), *record.checks)
    return Txn(checks, ((key, encode(adopted)), *record.ops), now_ms=now_ms)


def descent(view: View, cluster: str, node: str, asked: AskDescent) -> Descent:
    """Return a cluster's response to a node's `AskDescent`."""
    session = view.get(keys.session(node))
    if session is None or (former := session.record.former) is None:
        return Descent(cluster)
    restore, known_until_ms = view.get(keys.RESTORE), session.record.since_ms - _STAGING_MS
    revisions = restore.record.revisions if restore is not None else {}
    is_adopted = former.is_adopted and asked.reads >= level_of(view)
    return Descent(cluster, former.clusters, is_adopted, known_until_ms, revisions)


def may_leave(view: View, node: str, epoch: Epoch, silent_s: float, reported: int) -> bool:
    """Return whether a node may leave its cluster after this long without any voter.

    `reported` is the revision from which it has made its carryover.
    """
    is_orphaned = node not in epoch.nodes and silent_s >= limits.ADOPTION_SILENCE_S
    return is_orphaned and view.revision == reported


def why_not_follow(own_cluster: str, other: Descent) -> str:
    """Return why an orphaned worker must not follow another cluster, or ""."""
    if own_cluster not in other.ancestors:
        return "it wasn't restored from a backup of this node's cluster that includes this node"
    if other.is_adopted:
        return ""
    return "no admin has run `jobctl cluster adopt` for this node, or this node needs an upgrade"
