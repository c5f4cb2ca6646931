"""Store the tokens of sign-ins, and end those that have lost their rule.

A sign-in commits only if its provider is unchanged, so `end_unruled` misses no token.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.security import client_keys, expired_tokens
from actors.core.security.succession import lineage
from actors.core.sso.rules import may_demote, still_admits
from actors.core.store.state import State
from actors.core.store.txn import Op, Txn, absent, at
from actors.core.store.view import Entry, View
from actors.errors import Busy, Unauthenticated
from actors.model import keys
from actors.model.codec import encode
from actors.model.provider import Provider
from actors.model.token import Identity, Token

_AT_ONCE: Final = 100


def add(state: State, token_id: str, token: Token, client_key: bytes) -> Txn:
    """Return the transaction that stores a sign-in. Raises Unauthenticated, Busy, Conflict."""
    key, now_ms = keys.token(token_id), token.created_ms
    if state.get(key) is not None:
        raise Unauthenticated("this sign-in's code has already been used", remedy="Sign in again.")
    deleted = _make_room(state, token.name, now_ms)
    with_key = client_keys.put(state, token_id, client_key, now_ms=now_ms) if client_key else None
    checks, ops = (with_key.checks, with_key.ops) if with_key else ((), ())
    return Txn((absent(key), *checks), ((key, encode(token)), *ops, *deleted), now_ms=now_ms)


def _make_room(state: State, name: str, now_ms: int) -> list[Op]:
    everyone = {key: entry.record for key, entry, _ in _signed_in(state)}
    same = {key: token for key, token in everyone.items() if token.name == name}
    for tokens, limit, whose in (
        (same, limits.SSO_TOKENS_PER_NAME, f"{name} (SSO_TOKENS_PER_NAME)"),
        (everyone, limits.SSO_TOKENS, "this cluster (SSO_TOKENS)"),
    ):
        if sum(not token.has_expired(now_ms) for token in tokens.values()) >= limit:
            raise Busy(
                f"there are already {limit} valid sign-ins for {whose}",
                remedy="Wait until some expire, or end them with `jobctl sso revoke`.",
            )
    own_excess = max(0, len(same) + 1 - limits.SSO_TOKENS_PER_NAME)
    excess = max(0, len(everyone) + 1 - limits.SSO_TOKENS)
    if not own_excess and not excess:
        return expired_tokens.deletions(state, now_ms)
    # The oldest expired tokens that nothing needs go, so only valid tokens can exhaust a limit.
    spare = [key for key in expired_tokens.deletable(state, now_ms) if key in everyone]
    own = [key for key in spare if key in same]
    return expired_tokens.delete(state, dict.fromkeys(own[:own_excess] + spare[:excess]))


def continues(view: View, token_id: str, other_id: str) -> bool:
    """Return whether a token may see another token's work as its own.

    It may if it is that token's successor, or a sign-in of the same account with all its grants.
    """
    if (other_id := lineage(view, other_id)[-1]) == token_id:
        return True
    own, other = view.get(keys.token(token_id)), view.get(keys.token(other_id))
    if not (own and other and own.record.identity and other.record.identity):
        return False
    is_same = replace(own.record.identity, matched={}) == replace(other.record.identity, matched={})
    return is_same and set(other.record.only) <= set(own.record.only)


def free_keys(view: View, now_ms: int) -> Txn | None:
    """Return the transaction with which each sign-in frees the client keys of expired sign-ins."""
    expired = (key for key, entry, _ in _signed_in(view) if entry.record.has_expired(now_ms))
    places = (keys.client_key(keys.last(key)) for key in expired)
    ops = [(place, None) for place in places if view.get(place) is not None]
    return Txn((), tuple(ops[: limits.TXN_OPS // 2]), now_ms=now_ms) if ops else None


def end_unruled(view: View, now_ms: int) -> Txn | None:
    """Return the transaction that ends some tokens that no rule admits, if there are any.

    Such a token expires, but isn't deleted. It thus still names the person behind its jobs, and
    behind the credentials that it has created.
    """
    checks, ops = [], []
    for key, entry, identity in _signed_in(view):
        token, provider = entry.record, view.get(keys.provider(identity.provider))
        if token.has_expired(now_ms) or (
            provider and still_admits(provider.record, token, identity)
        ):
            continue
        checks.append(at(key, entry.revision))
        past_ms = min(token.created_ms, now_ms)  # also for a node whose clock is behind
        ops.append((key, encode(replace(token, expires_ms=past_ms))))
        if len(ops) == _AT_ONCE:
            break
    return Txn(tuple(checks), tuple(ops), now_ms=now_ms) if ops else None


def in_doubt(state: State, name: str, before: Provider, after: Provider, now_ms: int) -> list[str]:
    """Return the names of a provider's sign-ins, valid or with work, that a change may demote."""
    unused = set(expired_tokens.deletable(state, now_ms))
    return sorted(
        {
            entry.record.name
            for key, entry, identity in _signed_in(state)
            if identity.provider == name
            and key not in unused
            and may_demote(before, after, entry.record, identity)
        }
    )


def _signed_in(view: View) -> Iterator[tuple[str, Entry[Token], Identity]]:
    for key, entry in view.scan(keys.token("")):
        if entry.record.identity is not None:
            yield key, entry, entry.record.identity
