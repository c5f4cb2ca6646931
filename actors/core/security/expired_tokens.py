"""Recognize tokens that have ended, and delete those that expired long ago.

Work acts as the token that submitted or defined it. A sign-in expires within hours, so its work
depends on the provider's rules instead, and its record stays for as long as that work exists. So
does the record of a revoked token, whose work may have a successor (`succession.py`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice

from msgspec.structs import replace

from actors import limits
from actors.core.security.dependents import dependents
from actors.core.security.succession import standing
from actors.core.sso.rules import still_admits
from actors.core.store.state import State
from actors.core.store.txn import Op
from actors.core.store.view import View
from actors.model import keys
from actors.model.ids import is_id
from actors.model.scopes import of_work, to_store


def has_ended(view: View, principal: str, now_ms: int) -> bool:
    """Return whether a principal's jobs and definitions can no longer act as its token."""
    found = standing(view, principal)
    if found is None:
        return is_id(principal)  # without authentication there is no token
    token, identity = found.token, found.token.identity
    if identity is None:
        return token.has_expired(now_ms)
    provider = view.get(keys.provider(identity.provider))
    as_job = replace(token, scopes=to_store(of_work(token.scopes)))
    return provider is None or not still_admits(provider.record, as_job, identity)


def deletions(state: State, now_ms: int) -> list[Op]:
    """Return the deletions of some tokens that expired or were revoked long ago."""
    before_ms = now_ms - limits.EXPIRED_TOKEN_KEEP_S * 1000
    revoked = state.scan(keys.REVOKED_TOKENS)
    old = {keys.last(key) for key, entry in revoked if entry.record.revoked_ms <= before_ms}
    unused = sorted(old.difference(_in_use(state)))[: limits.TXN_OPS // 4] if old else ()
    forgotten = ((keys.revoked_token(token_id), None) for token_id in unused)
    return [*delete(state, deletable(state, before_ms)), *forgotten]


def delete(view: View, tokens: Iterable[str]) -> list[Op]:
    """Return as many deletions as fit into half a transaction. The run controller frees seats."""
    old = list(islice(tokens, limits.TXN_OPS // 4))
    client_keys = filter(view.get, (keys.client_key(keys.last(key)) for key in old))
    return [(key, None) for key in (*old, *client_keys)]


def deletable(state: State, before_ms: int) -> list[str]:
    """Return the keys of the unneeded tokens that had expired by then, oldest first."""
    tokens = state.scan(keys.token(""))
    expired = {key: entry.record for key, entry in tokens if entry.record.has_expired(before_ms)}
    sign_ins = {keys.last(key) for key, token in expired.items() if token.identity}
    needed = sign_ins and sign_ins.intersection(_in_use(state))
    return [key for key in expired if keys.last(key) not in needed]


def _in_use(state: State) -> Iterator[str]:
    """Yield the ids of the tokens behind other credentials, definitions and unfinished work."""
    for rows in state.scan(keys.token("")), state.scan(keys.INVITES), state.scan(keys.JOIN_TOKENS):
        for _, credential in rows:
            yield from credential.record.creators[:1]  # `jobctl sso revoke` starts from the sign-in
    yield from (entry.record.successor for _, entry in state.scan(keys.REVOKED_TOKENS))
    yield from (principal for _, principal in dependents(state))
