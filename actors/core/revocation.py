"""Record which tokens a credential comes from, and revoke a token with its offspring.

A credential is a token, a person's invite or a join token. Rules:
- A credential lists its chain of creators (`token_chains.py`), so revoking a token in the middle of
  the chain hides nothing.
- Revoking a token withdraws the unused invites among its offspring. Its tokens may belong to
  colleagues or programs, so only a recursive revocation deletes them.
- The caller is exempt, and so is its own offspring. An owner's spare login usually comes from the
  very laptop that was lost.
- Every write checks that its token exists. So once a revocation has been applied, the view shows
  all that the token has ever created, and repeating `sweep` until it returns None misses nothing.
"""

from __future__ import annotations

from collections.abc import Container, Iterator

from actors import limits
from actors.core.dag.narrow import seats_of
from actors.core.security.succession import remains
from actors.core.security.token_chains import comes_from, extended
from actors.core.store.txn import Op, Txn
from actors.core.store.view import View
from actors.model import keys


def creators(view: View, caller: str) -> tuple[str, ...]:
    """Return the chain of a credential that the token `caller` creates, the oldest first."""
    entry = view.get(keys.token(caller))
    if entry is None:  # the node itself, or authentication is off
        return ()
    return extended(entry.record.creators, caller)


def belongings(view: View, token_id: str) -> list[Op]:
    """Return the deletions of a token's client key and seats."""
    client_key, token = keys.client_key(token_id), view.get(keys.token(token_id))
    found: list[str] = [client_key] if view.get(client_key) is not None else []
    if token is not None and token.record.only:
        found += seats_of(token_id)  # all of them: another node may be filling a seat
    return [(key, None) for key in found]


def sweep(view: View, token_id: str, *, caller: str, recursive: bool, now_ms: int) -> Txn | None:
    """Return the deletion of the next part of a token's offspring, or None if none is left."""
    ops: list[Op] = []
    for key, chain in _credentials(view, with_tokens=recursive):
        own_id = keys.last(key)
        between = chain[chain.index(token_id) + 1 :] if token_id in chain else chain[-1:]
        if comes_from(chain, token_id) and own_id != token_id and caller not in (*between, own_id):
            ops += [(key, None), *belongings(view, own_id), *remains(view, own_id, now_ms)]
        if len(ops) >= limits.TXN_OPS // 2:  # the rest is for seats, and for the token itself
            break
    return Txn((), tuple(ops), now_ms=now_ms) if ops else None


def own_invites(view: View, token_ids: Container[str]) -> list[Op]:
    """Return the deletions of the invites and join tokens that these tokens created directly."""
    invites = _credentials(view, with_tokens=False)
    return [(key, None) for key, chain in invites if chain and chain[-1] in token_ids]


def _credentials(view: View, *, with_tokens: bool) -> Iterator[tuple[str, tuple[str, ...]]]:
    yield from ((key, entry.record.creators) for key, entry in view.scan(keys.INVITES))
    yield from ((key, entry.record.creators) for key, entry in view.scan(keys.JOIN_TOKENS))
    if with_tokens:
        yield from ((key, entry.record.creators) for key, entry in view.scan(keys.token("")))
