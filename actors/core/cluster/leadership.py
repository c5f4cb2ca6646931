"""Record the recovery leader in `cluster/leader`, and emit `jobd:leader:changed` once per change.

Consensus needs no leader: each node's `FailureDetector` decides for itself who starts recoveries.
The record only informs the cluster. A new leader writes it once a majority agrees, conditional on
the revision that names the previous leader. So each change emits one event, however many nodes
noticed it and however often it was proposed. The event has the fields `node` and `before`.
"""

from __future__ import annotations

from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.leader import Leader


def take_lead(view: View, node: str, now_ms: int) -> Txn | None:
    """Return the transaction that names this node the leader, None when it is named already."""
    key = keys.LEADER
    entry = view.get(key)
    before = entry.record.node if entry is not None else ""
    if before == node:
        return None
    data = {"node": node, "before": before}
    return Txn(
        checks=(absent(key) if entry is None else at(key, entry.revision),),
        ops=((key, encode(Leader(node, now_ms))),),
        events=(EventDraft("jobd:leader:changed", key, data),),
        now_ms=now_ms,
    )
