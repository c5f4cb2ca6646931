"""Recognize tokens that have ended, and delete those that expired long ago."""

from __future__ import annotations

from itertools import islice

from actors import limits
from actors.core.store.txn import Op
from actors.core.store.view import View
from actors.model import keys
from actors.model.ids import is_id


def has_ended(view: View, principal: str, now_ms: int) -> bool:
    """Return whether a principal's token has expired or was revoked."""
    token = view.get(keys.token(principal))
    if token is None:
        return is_id(principal)  # without authentication there is no token
    return token.noun.has_expired(now_ms)


def deletions(view: View, now_ms: int) -> list[Op]:
    """Return as many deletions as fit into half a transaction. The run controller frees seats."""
    before_ms = now_ms - limits.EXPIRED_TOKEN_KEEP_S * 1000
    old = (key for key, entry in view.scan(keys.token("")) if entry.noun.has_expired(before_ms))
    return [(key, None) for key in islice(old, limits.TXN_OPS // 2)]
