"""Give a token the scope `host`, or take it away."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.scopes import HOST, apart_from_host, to_store


def with_host(view: View, token_id: str, has_host: bool, now_ms: int) -> Txn:
    """Return the transaction that records the choice. Raises NotFound, Conflict."""
    key = keys.token(token_id)
    if (entry := view.get(key)) is None:
        raise NotFound(f"there is no token {token_id[:64]!r}")
    token = entry.record
    if token.identity is not None:
        raise Conflict(
            f"{token.name} gets its scopes from a sign-in rule",
            remedy="Change that rule with `jobctl sso put`.",
        )
    if "admin" in token.scopes or "run" not in token.scopes:
        why = "includes it in admin" if "admin" in token.scopes else "lacks the scope run"
        raise Conflict(
            f"the scope host of the token {token.name} can't change, because the token {why}",
            remedy="Create another token with `jobctl token create`.",
        )
    scopes = to_store((*apart_from_host(token.scopes), *[HOST] * has_host))
    changed = encode(replace(token, scopes=scopes))
    return Txn((at(key, entry.revision),), ((key, changed),), now_ms=now_ms)
