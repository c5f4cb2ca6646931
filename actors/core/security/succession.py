"""Find the token as which work acts, and hand the work of a revoked token over to a successor.

No record of work is ever rewritten. It keeps the id of its first token, and so does the work that
it submits. Every lookup of that id goes through `standing`, which follows the successors.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from msgspec.structs import replace

from actors.core.store.txn import Op, Txn, at, exists
from actors.core.store.view import View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.idempotency import IdempotencyKey
from actors.model.keys import Key
from actors.model.scopes import of_work
from actors.model.token import RevokedToken, Token


class Standing(NamedTuple):
    """The stored token that answers for some work, and the scopes of that work."""

    token_id: str
    token: Token
    scopes: tuple[str, ...]


def standing(view: View, principal: str) -> Standing | None:
    """Return the token that answers for a principal's work, even if it has expired.

    Work keeps the scopes of its first token, and ends with the last successor.
    """
    token_id = lineage(view, principal)[-1]
    entry, first = view.get(keys.token(token_id)), known(view, principal)
    return Standing(token_id, entry.record, first.scopes) if entry and first else None


def lineage(view: View, principal: str) -> list[str]:
    """Return the ids of a token and of its successors, the oldest first."""
    found = {principal: None}
    while view.get(keys.token(principal)) is None:
        entry = view.get(keys.revoked_token(principal))
        if entry is None or not (principal := entry.record.successor) or principal in found:
            break
        found[principal] = None
    return list(found)


def replaced_namesakes(view: View) -> dict[str, list[str]]:
    """Return the ids of the revoked tokens whose work a token of the same name has, by its id."""
    found: dict[str, list[str]] = {}
    for key, entry in view.scan(keys.REVOKED_TOKENS):
        heir = standing(view, keys.last(key))
        if heir and heir.token.name == entry.record.name:
            found.setdefault(heir.token_id, []).append(keys.last(key))
    return found


def key_owner(
    view: View, token_id: str, record_of: Callable[[str], Key[IdempotencyKey]], now_ms: int
) -> str:
    """Return the token under which a request's idempotency key is stored.

    `record_of` gives the place of that key for a token.
    """
    token = view.get(keys.token(token_id))
    if token is not None and token.record.only:
        # A narrow token takes over the idempotency keys of the tokens that it has replaced.
        revoked = view.scan(keys.REVOKED_TOKENS)
        replaced = (
            key.removeprefix(keys.REVOKED_TOKENS)
            for key, entry in revoked
            if entry.record.successor
        )
        for owner in (token_id, *replaced):
            held = view.get(record_of(owner))
            if held and held.record.expires_ms > now_ms and lineage(view, owner)[-1] == token_id:
                return owner
    return token_id


def known(view: View, token_id: str) -> Token | RevokedToken | None:
    """Return the record of a token, whether or not it has been revoked."""
    if (token := view.get(keys.token(token_id))) is not None:
        return token.record
    entry = view.get(keys.revoked_token(token_id))
    return entry.record if entry is not None else None


def attempt_key(view: View, principal: str, began: int) -> bytes:
    """Return the key for the token of an attempt that began at a revision."""
    if (token := view.get(keys.token(principal))) is not None:
        return token.record.secret_hash
    entry = view.get(keys.revoked_token(principal))
    assert entry is not None, "the principal has a standing"
    # An attempt that began before the handover keeps its token. Later attempts get theirs from a
    # new key, which the holder of the old token doesn't know.
    is_earlier = began < (entry.record.since or entry.revision)
    return (is_earlier and entry.record.earlier_key) or entry.record.key


def remains(view: View, token_id: str, now_ms: int) -> list[Op]:
    """Return the write that records a plain revocation.

    The record has no successor and no keys. It thus also undoes a handover, and the attempts that
    are running then lose their tokens for good.
    """
    token = known(view, token_id)
    if token is None:
        return []
    record = RevokedToken(token.name, token.scopes, token.only, now_ms)
    return [(keys.revoked_token(token_id), encode(record))]


def hand_over(view: View, token_id: str, successor: str, new_key: bytes, now_ms: int) -> Txn:
    """Return the transaction that gives a token a successor. Raises NotFound, Conflict.

    The caller adds the deletion of the token, unless it has been revoked already.
    """
    key = keys.revoked_token(token_id)
    token, entry = view.get(keys.token(token_id)), view.get(key)
    if token is not None:
        old, check = token.record, at(keys.token(token_id), token.revision)
        record = RevokedToken(old.name, old.scopes, old.only, now_ms, earlier_key=old.secret_hash)
    elif entry is not None:
        record = replace(entry.record, since=entry.record.since or entry.revision)
        check = at(key, entry.revision)
    else:
        raise NotFound(
            f"there is no token {token_id}",
            remedy="If it ended long ago, apply its definitions again with another token.",
        )
    _check_fit(view, token_id, record, successor, now_ms)
    record = replace(record, successor=successor, key=record.key or new_key)
    return Txn((check, exists(keys.token(successor))), ((key, encode(record)),), now_ms=now_ms)


def _check_fit(view: View, token_id: str, old: RevokedToken, successor: str, now_ms: int) -> None:
    entry = view.get(keys.token(successor))
    if entry is None or entry.record.has_expired(now_ms) or successor == token_id:
        raise Conflict(
            f"the successor {successor[:80]} must be another token that is still valid",
            remedy="`jobctl token list` shows the tokens.",
        )
    # The work keeps its scopes or grants, and a handover must give neither side more than it had.
    if lacking := sorted(_powers(old) - _powers(entry.record)):
        raise Conflict(
            f"the token {successor} lacks {', '.join(lacking)}, so it can't take over the work of "
            f"the token {token_id}",
            remedy="Choose a successor with the same scopes or grants. It doesn't need `admin`.",
        )


def _powers(token: Token | RevokedToken) -> set[str]:
    return {*of_work(token.scopes), *token.only}
