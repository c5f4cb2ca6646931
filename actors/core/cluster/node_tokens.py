"""The admin token in a node's data directory, which is revoked when the node is removed."""

from __future__ import annotations

from collections.abc import Container
from typing import Final

from msgspec.structs import replace

from actors.core.cluster.node_state import is_alone
from actors.core.security.succession import remains
from actors.core.store.txn import Op, Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.token import parse_token

ADMIN: Final = "admin"  # the name of the token of a single node, and of all of release 0.1.0


def admin_of(node_name: str) -> str:
    """Return the name of the token of a node in a cluster. Users can't choose such a name."""
    return f"{ADMIN}@{node_name}"


def adopt(view: View, text: str, node: str, node_name: str, now_ms: int) -> Txn | None:
    """Return the transaction that names a token `admin` after its node, and ties it to that node.

    Return None for any other token, and while the node is alone: it can't be removed then.
    """
    token_id, secret = parse_token(text) or ("", "")
    key = keys.token(token_id)
    entry = view.get(key)
    if entry is None or is_alone(view) or not entry.record.accepts(secret, now_ms):
        return None
    if entry.record.name != ADMIN or entry.record.node not in ("", node):
        return None
    token = replace(entry.record, name=admin_of(node_name), node=node)
    return Txn((at(key, entry.revision),), ((key, encode(token)),), now_ms=now_ms)


def revocations(view: View, nodes: Container[str], now_ms: int) -> tuple[Op, ...]:
    """Return the operations that revoke the tokens of these nodes."""
    tokens = [key for key, entry in view.scan(keys.token("")) if entry.record.node in nodes]
    return tuple(
        op for key in tokens for op in ((key, None), *remains(view, keys.last(key), now_ms))
    )
