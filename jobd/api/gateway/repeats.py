"""Idempotency for writes other than job submissions, such as events and tokens.

The idempotency key is stored in the same transaction as the write, on condition that the key is
absent. The store therefore commits only one of a request and its repeats, whichever nodes receive
them. A server-generated key is kept only for `MINTED_KEY_TTL_S`, because its sole use is to resend
a request whose response was lost.

JobD's clients generate a key for every request, which their users can't turn off. Such keys must
therefore never use up the room of a token: they are kept for a shorter time once the token is half
full, and they have some room beyond the limit.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

import msgspec

from actors import limits
from actors.core.store.state import State
from actors.core.store.txn import Txn, absent, at
from actors.errors import Busy, IdempotencyMismatch
from actors.model import keys
from actors.model.codec import encode
from actors.model.idempotency import IdempotencyKey, hash_key
from actors.model.ids import id_time_ms, is_id
from actors.runtime import Clock
from jobd.api.gateway import RequestKey, Written
from jobd.api.gateway.writer import Writer

_GENERATED_WITHIN_MS: Final = 600_000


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
        owner, key = request.owner, request.key
        if key is None:
            key, ttl_s = self.new_id(), limits.MINTED_KEY_TTL_S
        else:
            ttl_s = ttl_s_of(self.state, owner, key, self.clock.now_ms())
        name = keys.idempotency(owner, hash_key(key))

        def decide_once() -> Txn | _Replayed:
            now_ms = self.clock.now_ms()
            held = self.state.get(name)
            if held is not None and held.record.expires_ms > now_ms:
                check_body(key, held.record.body_hash, request.body_hash)
                return _Replayed(held.revision, held.record.made)
            check_room(self.state, owner, key, now_ms)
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


def is_recent_id(key: str, now_ms: int) -> bool:
    """Return whether a key is an id that was generated within ten minutes of now."""
    return is_id(key) and abs(id_time_ms(key) - now_ms) <= _GENERATED_WITHIN_MS


def _is_generated(state: State, key: str, now_ms: int) -> bool:
    """Return whether a key has the form of those that clients generate: `ID`, or `ID.N` in a batch.

    A program that uses the id of a job or a run has chosen its key, and may repeat it hours later.
    """
    id_, dot, index = key.partition(".")
    if not is_recent_id(id_, now_ms) or (dot and not index.isdigit()):
        return False
    return state.get(keys.job(id_)) is None and state.get(keys.run(id_)) is None


def ttl_s_of(state: State, owner: str, key: str, now_ms: int) -> int:
    """Return how long to remember a key that a request has brought."""
    is_crowded = _count(state, owner) >= limits.IDEMPOTENCY_KEYS_PER_TOKEN // 2
    if is_crowded and _is_generated(state, key, now_ms):
        return limits.CROWDED_KEY_TTL_S
    return limits.IDEMPOTENCY_TTL_S


def check_room(state: State, owner: str, key: str, now_ms: int) -> None:
    """Raise Busy if an owner has no room for another idempotency key."""
    most = limits.IDEMPOTENCY_KEYS_PER_TOKEN
    if owner == "spec":
        whose, remedy = "specs have", "wait for older keys to expire, and give keys a shorter `ttl`"
    elif owner.startswith("webhook:"):
        whose, remedy = "this webhook has", "wait for the ids of older deliveries to expire"
    else:
        whose = "this token has"
        remedy = "wait for older keys to expire, use another token, or leave the key out"
    spare = most // 2 if owner != "spec" and _is_generated(state, key, now_ms) else 0
    if (count := _count(state, owner)) >= most + spare:
        raise Busy(
            f"{whose} {count} idempotency keys in use; the limit is {most} "
            "(IDEMPOTENCY_KEYS_PER_TOKEN)",
            remedy="try again in a few minutes" if spare else remedy,
        )


def _count(state: State, owner: str) -> int:
    return state.count(f"idempotency/{owner}/")


def check_body(key: str, before: str, now: str) -> None:
    """Raise IdempotencyMismatch if a key was used with a different body before."""
    if before != now:
        raise IdempotencyMismatch(
            f"the idempotency key {key!r} was already used with a different body",
            remedy="send the same body again, or use a new key",
        )
