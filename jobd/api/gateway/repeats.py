"""Idempotency for writes other than job submissions, such as events and tokens.

The idempotency key is stored in the same transaction as the write, on condition that the key is
absent. The store therefore commits only one of a request and its repeats, whichever nodes receive
them. A server-generated key is kept only for `MINTED_KEY_TTL_S`, because its sole use is to resend
a request whose response was lost.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

import msgspec

from actors import limits
from actors.core.store.state import State
from actors.core.store.txn import Txn, absent, at
from actors.errors import Busy, IdempotencyMismatch
from actors.model import keys
from actors.model.codec import encode
from actors.model.idempotency import IdempotencyKey, hash_key
from actors.runtime import Clock
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.writer import Writer


class _Replayed(NamedTuple):
    revision: int
    made: str


class Repeats:
    """Makes each write with an idempotency key take effect once.

    Services also get their state, writer, clock and ids from it.
    """

    def __init__(
        self, state: State, writer: Writer, *, clock: Clock, new_id: Callable[[], str]
    ) -> None:
        self.state = state
        self.writer = writer
        self.clock = clock
        self.new_id = new_id

    async def write(
        self, decide: Callable[[], Txn], request: RequestKey, *, made: str = ""
    ) -> tuple[Written, str]:
        """Write the transaction from `decide`, unless the request is a repeat.

        Returns the write and the id of the object that it created. Raises IdempotencyMismatch,
        InFlight, Busy if there are too many keys, and the errors of `Writer.write`.
        """
        owner, key, ttl_s = request.owner, request.key, limits.IDEMPOTENCY_TTL_S
        if key is None:
            key, ttl_s = self.new_id(), limits.MINTED_KEY_TTL_S
        name = keys.idempotency(owner, hash_key(key))

        def decide_once() -> Txn | _Replayed:
            now_ms = self.clock.now_ms()
            held = self.state.get(name)
            if held is not None and held.noun.expires_ms > now_ms:
                check_body(key, held.noun.body_hash, request.body_hash)
                return _Replayed(held.revision, held.noun.made)
            check_room(self.state, owner)
            txn = decide()
            record = IdempotencyKey(made, request.body_hash, now_ms + ttl_s * 1000)
            free = absent(name) if held is None else at(name, held.revision)
            return msgspec.structs.replace(
                txn, checks=(*txn.checks, free), ops=(*txn.ops, (name, encode(record)))
            )

        done = await self.writer.write(decide_once, owner=owner, key=key)
        if isinstance(done, _Replayed):
            return Written(done.revision, True, key), done.made
        return Written(done, False, key), made


def check_room(state: State, owner: str) -> None:
    """Raise Busy if an owner already has the maximum number of idempotency keys."""
    if state.count(f"idempotency/{owner}/") >= limits.IDEMPOTENCY_KEYS_PER_TOKEN:
        whose = "specs have" if owner == "spec" else "this token has"
        raise Busy(
            f"{whose} {limits.IDEMPOTENCY_KEYS_PER_TOKEN} idempotency keys in use",
            remedy="wait for older keys to expire, or let the server generate the key",
        )


def check_body(key: str, before: str, now: str) -> None:
    """Raise IdempotencyMismatch if a key was used with a different body before."""
    if before != now:
        raise IdempotencyMismatch(
            f"the idempotency key {key!r} was already used with a different body",
            remedy="send the same body again, or use a new key",
        )
