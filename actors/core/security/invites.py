"""Create the invites of people, and exchange them for tokens."""

from __future__ import annotations

import hmac

from actors import limits
from actors.core.security import client_keys
from actors.core.store.txn import Op, Txn, absent, at
from actors.core.store.view import View
from actors.errors import Busy, Unauthenticated
from actors.model import keys
from actors.model.codec import encode
from actors.model.invite import Invite
from actors.model.token import Token, hash_secret


def create(view: View, invite_id: str, invite: Invite) -> Txn:
    """Return the transaction that stores an invite, and deletes expired ones. Raises Busy."""
    now_ms = invite.created_ms
    expired: list[Op] = [
        (key, None) for key, entry in view.scan(keys.INVITES) if entry.record.expires_ms <= now_ms
    ]
    if view.count("invite") - len(expired) >= limits.INVITES:
        raise Busy(
            f"the limit of {limits.INVITES} unused invites has been reached",
            remedy="`jobctl invite --list` shows them, and `jobctl token revoke ID` withdraws one",
        )
    key = keys.invite(invite_id)
    return Txn((absent(key),), (*expired, (key, encode(invite))), now_ms=now_ms)


def has_unused(view: View, now_ms: int) -> bool:
    """Return whether any invite, of a person or of a node, can still be used."""
    kinds = (view.scan(keys.INVITES), view.scan(keys.JOIN_TOKENS))
    return any(entry.record.expires_ms > now_ms for entries in kinds for _, entry in entries)


def withdrawals(view: View) -> tuple[Op, ...]:
    """Return the operations that delete all unused invites, of people and of nodes."""
    kinds = (view.scan(keys.INVITES), view.scan(keys.JOIN_TOKENS))
    return tuple((key, None) for entries in kinds for key, _ in entries)


def accept(
    view: View, invite_id: str, secret: str, *, token_hash: bytes, client_key: bytes, now_ms: int
) -> Txn | None:
    """Return the transaction that exchanges an invite, or None if this client has done so.

    The client draws the token's secret and its own key, and sends only the hash and the public key.
    The response therefore holds no secret, and a client whose response was lost can ask again.

    Raises Unauthenticated, and Busy or Conflict for the key.
    """
    token = view.get(keys.token(invite_id))
    if token is not None:
        if hmac.compare_digest(token.record.secret_hash, token_hash):
            return None
        raise _rejected(
            "this invite has already been used",
            f" If that was not you, tell them to run `jobctl token revoke {invite_id}`.",
        )
    key = keys.invite(invite_id)
    entry = view.get(key)
    if entry is None or not hmac.compare_digest(entry.record.secret_hash, hash_secret(secret)):
        raise _rejected("this invite has expired or has been withdrawn")
    invite = entry.record
    if invite.expires_ms <= now_ms:
        raise _rejected("this invite has expired")
    # The token and the client key get the invite's id, in the transaction that deletes the invite.
    # So an invite works once, and revoking that id removes whichever of the three exist.
    with_key = client_keys.put(view, invite_id, client_key, now_ms=now_ms) or Txn((), ())
    made = Token(
        invite.name, token_hash, invite.scopes, now_ms, only=invite.only, creators=invite.creators
    )
    return Txn(
        (at(key, entry.revision), absent(keys.token(invite_id)), *with_key.checks),
        ((key, None), (keys.token(invite_id), encode(made)), *with_key.ops),
        now_ms=now_ms,
    )


def _rejected(cause: str, more: str = "") -> Unauthenticated:
    remedy = "Ask an administrator for a new invite, which `jobctl invite NAME` creates."
    return Unauthenticated(cause, remedy=remedy + more)
