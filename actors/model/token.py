"""An access token: `jobd_<id>_<secret>`; the store holds only the secret's hash."""

from __future__ import annotations

import hashlib
import hmac
import re
from collections.abc import Iterable
from typing import Final, Literal

import msgspec

from actors.model.ids import NAME_RE

GrantKind = Literal["app", "job", "pipeline", "trigger"]
GRANT_RE: Final = re.compile(f"(app|job|pipeline|trigger)/{NAME_RE.pattern}")


class Identity(msgspec.Struct, frozen=True, array_like=True):
    """The account that signed in through a provider, and its claims that matched a rule."""

    provider: str
    issuer: str
    subject: str
    matched: dict[str, str]
    needs_trust: bool = False  # its email address counts only because of `trust_email`


class Token(msgspec.Struct, frozen=True, array_like=True):
    """token/<id>. An `expires_ms` of 0 means never. A node's admin token names it in `node`.

    `node` and `creators` need no newer schema. The releases that don't know them never rewrite a
    token that has them, and a mixed cluster must be able to create tokens.
    """

    name: str
    secret_hash: bytes
    scopes: tuple[str, ...]  # in the stored form of `scopes.py`
    created_ms: int
    expires_ms: int = 0
    node: str = ""
    only: tuple[str, ...] = ()  # the grants of a narrow token, which has no scopes
    creators: tuple[str, ...] = ()  # the ids of the tokens that it comes from, the oldest first
    identity: Identity | None = None  # set by single sign-on

    def accepts(self, secret: str, now_ms: int) -> bool:
        """Return whether the secret is correct and the token unexpired, in constant time."""
        same = hmac.compare_digest(self.secret_hash, hash_secret(secret))
        return same and not self.has_expired(now_ms)

    def has_expired(self, now_ms: int) -> bool:
        """Return whether the token has expired."""
        return 0 < self.expires_ms <= now_ms


class RevokedToken(msgspec.Struct, frozen=True, array_like=True):
    """revoked/<id>: what the work of a revoked token needs to go on under a `successor`.

    The tokens of its attempts come from `key`, or from `earlier_key` if they began before the
    revision `since`. A `since` of 0 stands for the revision of this record.
    """

    name: str
    scopes: tuple[str, ...]
    only: tuple[str, ...]
    revoked_ms: int
    successor: str = ""
    key: bytes = b""
    earlier_key: bytes = b""
    since: int = 0


def granted(grants: Iterable[str], kind: GrantKind) -> list[str]:
    """Return the names in the grants of one kind."""
    return [grant.partition("/")[2] for grant in grants if grant.startswith(f"{kind}/")]


def hash_secret(secret: str) -> bytes:
    """Hash a token's secret. It has 256 random bits, so a slow hash would add nothing."""
    return hashlib.blake2b(secret.encode(), digest_size=32, person=b"jobd-token").digest()


def format_token(token_id: str, secret: str) -> str:
    """Return the token as its owner sends it."""
    return f"jobd_{token_id}_{secret}"


def parse_token(text: str) -> tuple[str, str] | None:
    """Return (id, secret), or None when the text has another form."""
    prefix, _, rest = text.partition("_")
    token_id, _, secret = rest.partition("_")
    return (token_id, secret) if prefix == "jobd" and token_id and secret else None
