"""Delete the tokens that expired long ago. The run controller deletes their seats."""

from __future__ import annotations

from itertools import islice

from actors import limits
from actors.core.store.txn import Op
from actors.core.store.view import View
from actors.model import keys


def deletions(view: View, now_ms: int) -> list[Op]:
    """Return as many deletions as fit into half a transaction."""
    before_ms = now_ms - limits.EXPIRED_TOKEN_KEEP_S * 1000
    old = (key for key, entry in view.scan(keys.token("")) if entry.noun.has_expired(before_ms))
    return [(key, None) for key in islice(old, limits.TXN_OPS // 2)]
