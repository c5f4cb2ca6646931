"""Login links and browser sessions."""

from __future__ import annotations

import hmac
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import Entry, View
from actors.errors import Unauthenticated
from actors.model import keys
from actors.model.codec import encode
from actors.model.login import Login
from actors.model.token import hash_secret

_RENEW_MS: Final = 3_600_000
_DELETED_AT_ONCE: Final = 100


def is_live(view: View, login: Login, now_ms: int) -> bool:
    """Return whether a link or a session still works, which its parent token must too."""
    parent = view.get(keys.token(login.parent))
    return (
        now_ms < login.expires_ms and parent is not None and not parent.record.has_expired(now_ms)
    )


def find_login(view: View, login_id: str, secret: str, now_ms: int) -> Entry[Login] | None:
    """Return the live link or session with this id and secret."""
    entry = view.get(keys.login(login_id))
    if entry is None or not hmac.compare_digest(entry.record.secret_hash, hash_secret(secret)):
        return None
    return entry if is_live(view, entry.record, now_ms) else None


def add_link(view: View, login_id: str, link: Login, now_ms: int) -> Txn:
    """Return the transaction that adds a link.

    It deletes logins that no longer work, and keeps the token within `LOGINS_PER_TOKEN`.
    """
    dead, siblings = [], []
    for key, entry in view.scan(keys.login("")):
        if not is_live(view, entry.record, now_ms):
            dead.append((key, entry))
        elif entry.record.parent == link.parent:
            siblings.append((key, entry))
    siblings.sort(key=lambda item: item[1].record.expires_ms, reverse=True)
    deleted = [*siblings[limits.LOGINS_PER_TOKEN - 1 :], *dead][:_DELETED_AT_ONCE]
    new = keys.login(login_id)
    return Txn(
        (absent(new), *(at(key, entry.revision) for key, entry in deleted)),
        ((new, encode(link)), *((key, None) for key, _ in deleted)),
        now_ms=now_ms,
    )


def start_session(view: View, login_id: str, code: str, secret: str, now_ms: int) -> Txn:
    """Return the transaction that turns a link into a session. Raises Unauthenticated."""
    entry = find_login(view, login_id, code, now_ms)
    if entry is None or not entry.record.is_link:
        raise Unauthenticated(
            "this login link is unknown, used or expired",
            remedy="Run `jobctl ui` to get a new link.",
        )
    # The session's secret replaces that of the link, so a link works once.
    session = replace(entry.record, secret_hash=hash_secret(secret), is_link=False)
    return _extended(login_id, entry.revision, session, now_ms)


def renew_session(view: View, login_id: str, now_ms: int) -> Txn | None:
    """Return the transaction that renews a session in use, None if that is not due.

    A session expires `SESSION_IDLE_S` after its last renewal. Use renews it, at most once an hour.
    """
    entry = view.get(keys.login(login_id))
    if entry is None or _idle_end_ms(now_ms) - entry.record.expires_ms < _RENEW_MS:
        return None
    return _extended(login_id, entry.revision, entry.record, now_ms)


def _extended(login_id: str, revision: int, session: Login, now_ms: int) -> Txn:
    key, value = keys.login(login_id), encode(replace(session, expires_ms=_idle_end_ms(now_ms)))
    return Txn((at(key, revision),), ((key, value),), now_ms=now_ms)


def _idle_end_ms(now_ms: int) -> int:
    return now_ms + limits.SESSION_IDLE_S * 1000
