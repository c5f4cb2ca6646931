"""`invite/<id>`: a person's invite. Logging in replaces it with the token of the same id."""

from __future__ import annotations

import msgspec


class Invite(msgspec.Struct, frozen=True, array_like=True):
    """`name`, `scopes` and `only` are those of the future token. The secret is stored as a hash."""

    name: str
    scopes: tuple[str, ...]
    secret_hash: bytes
    created_ms: int
    expires_ms: int
    only: tuple[str, ...] = ()
    creators: tuple[str, ...] = ()  # as in a token
