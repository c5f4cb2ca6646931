"""An idempotency key that a client supplied, which is stored until it expires."""

from __future__ import annotations

import hashlib

import msgspec


class IdempotencyKey(msgspec.Struct, frozen=True, array_like=True):
    """idempotency/<owner>/<hash>: the id that a request created, and the hash of its body."""

    made: str
    body_hash: str
    expires_ms: int


def hash_key(text: str) -> str:
    """Return the hash under which a key is stored."""
    return hashlib.blake2b(text.encode(), digest_size=16, person=b"jobd-idem").hexdigest()
