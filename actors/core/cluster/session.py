"""Open and end a node's session, identified by the revision of `session/<node>`.

Rules:
- Every new session has a new incarnation, even without a reboot. The incarnation is durable before
  the session is written.
- A loss names the session that it ends, so it never ends the next session.
- Until its view shows its own session, a node neither claims jobs nor calls its job supervisor.
- The node's description of itself is written alongside its session (`node_state.describe`).

A node may leave while its claim is in flight. A claim that is ordered before `left` becomes a lost
attempt, and a claim that is ordered after it fails its session check.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.core.cluster.node_state import describe
from actors.core.store.txn import Txn, as_read, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.node import NodeRecord
from actors.model.session import Session


def open_session(
    view: View,
    node: str,
    incarnation: int,
    name: str,
    now_ms: int,
    *,
    record: NodeRecord | None = None,
) -> Txn:
    """Return the transaction that opens a session, over whatever the view knows of this node.

    After a Conflict the node asks again: it has its session, is superseded, or submits again.
    """
    assert not is_superseded(view, node, incarnation), "a later incarnation has this identity"
    key = keys.session(node)
    session = Session("up", incarnation, now_ms, name)
    described = describe(view, node, record, now_ms=now_ms) if record is not None else None
    return Txn(
        checks=(as_read(view, key), *(described.checks if described else ())),
        ops=((key, encode(session)), *(described.ops if described else ())),
        events=(EventDraft("jobd:node:joined", key, {"node": node, "name": name}),),
        now_ms=now_ms,
    )


def session_revision(view: View, node: str, incarnation: int) -> int | None:
    """Return the number of this incarnation's session, None while it is not applied or not up."""
    entry = view.get(keys.session(node))
    if entry is None or entry.record.state != "up" or entry.record.incarnation != incarnation:
        return None
    return entry.revision


def is_superseded(view: View, node: str, incarnation: int) -> bool:
    """Return whether another process has this node's identity: the caller must stop."""
    entry = view.get(keys.session(node))
    return entry is not None and entry.record.incarnation > incarnation


def end_session(view: View, node: str, state: Literal["lost", "left"], now_ms: int) -> Txn | None:
    """Return the transaction that declares a session lost or left, None when it is not up."""
    key, entry = keys.session(node), view.get(keys.session(node))
    if entry is None or entry.record.state != "up":
        return None
    ended = msgspec.structs.replace(entry.record, state=state, since_ms=now_ms)
    return Txn(
        checks=(at(key, entry.revision),),
        ops=((key, encode(ended)),),
        events=(EventDraft(f"jobd:node:{state}", key, {"node": node, "name": ended.name}),),
        now_ms=now_ms,
    )
