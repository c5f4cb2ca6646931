"""Writes to API tokens. The store keeps only the hash of a token's secret."""

from __future__ import annotations

import secrets

from msgspec.structs import replace

from actors.core import revocation
from actors.core.cluster import node_tokens
from actors.core.security import expired_tokens, host_tokens, succession
from actors.core.security.dependents import dependents_of
from actors.core.security.token_chains import marked
from actors.core.store.txn import Txn, absent, at
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.ids import is_id
from actors.model.token import Token, format_token, hash_secret
from jobd.api.gateway import (
    MintedToken,
    RequestKey,
)
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import check_match, deletion


class Tokens:
    """Creates and revokes tokens."""

    def __init__(self, repeats: Repeats) -> None:
        self._state = repeats.state
        self._writer = repeats.writer
        self._now_ms = repeats.clock.now_ms
        self._repeats = repeats

    async def create(
        self,
        name: str,
        scopes: tuple[str, ...],
        expires_ms: int,
        *,
        request: RequestKey,
        node: str = "",
        only: tuple[str, ...] = (),
    ) -> MintedToken:
        """Create a token once, and store its hash; `expires_ms` 0 is never.

        The token of a `node` is revoked when that node is removed.
        Raises IdempotencyMismatch, InFlight.
        """
        creators, now_ms = revocation.creators(self._state, request.owner), self._now_ms()
        token_id, secret = marked(self._repeats.new_id(), creators), secrets.token_hex(32)
        token = Token(name, hash_secret(secret), scopes, now_ms, expires_ms, node, only, creators)
        key = keys.token(token_id)
        ops = ((key, encode(token)), *expired_tokens.deletions(self._state, now_ms))
        txn = Txn((absent(key),), ops, now_ms=now_ms)
        written, made = await self._repeats.write(lambda: txn, request, made=token_id)
        text = None if written.replayed else format_token(token_id, secret)
        return MintedToken(made, text, written)

    async def adopt(self, text: str, node: str, node_name: str) -> None:
        """Tie the admin token in a node's directory to that node, unless it is tied already."""

        def decide() -> Txn | int:
            txn = node_tokens.adopt(self._state, text, node, node_name, self._now_ms())
            return txn or self._state.revision

        if isinstance(decide(), Txn):  # at most starts there is nothing to wait for
            await self._writer.write(decide)

    async def set_host(self, token_id: str, has_host: bool) -> int:
        """Give a token the scope `host`, or take it away. Raises NotFound, Conflict."""

        def decide() -> Txn:
            return host_tokens.with_host(self._state, token_id, has_host, self._now_ms())

        return await self._writer.write(decide, frees=True)

    def dependents(self, token_id: str) -> dict[str, list[str]]:
        """Return the names of the definitions and unfinished work that depend on a token."""
        if not is_id(token_id):
            raise NotFound(f"there is no token {token_id[:64]!r}")
        return dependents_of(self._state, token_id)

    async def revoke(
        self,
        token_id: str,
        *,
        if_match: int | None = None,
        caller: str = "",
        recursive: bool = False,
        successor: str = "",
    ) -> int:
        """Delete a token and its unused invites, or the unused invite with this id.

        `recursive` also deletes the tokens that come from it, even if it has been revoked already.
        A `successor` takes over its work. Raises NotFound, PreconditionFailed, Conflict.
        """
        if recursive and successor:
            raise Conflict(
                "a recursive revocation can't hand work over",
                remedy="Revoke recursively first, and then again with the successor.",
            )
        if recursive and caller == token_id:
            raise Conflict(
                "a token can't revoke itself recursively", remedy="Use another admin token."
            )
        state = self._state

        def sweep() -> Txn | None:
            return revocation.sweep(
                state, token_id, caller=caller, recursive=recursive, now_ms=self._now_ms()
            )

        def decide() -> Txn:
            offspring = sweep()
            try:
                txn = self._ending(token_id, successor, if_match)
            except NotFound:
                if offspring and if_match is None and not successor:
                    return offspring
                raise
            more = (*revocation.belongings(state, token_id), *(offspring.ops if offspring else ()))
            return replace(txn, ops=(*txn.ops, *more))

        if caller == token_id:  # it can't write again, so its only transaction has to find all
            await self._writer.catch_up()
        revision = await self._writer.write(decide, frees=True)
        while caller != token_id and sweep():
            revision = await self._writer.write(lambda: sweep() or state.revision, frees=True)
        return revision

    def _ending(self, token_id: str, successor: str, if_match: int | None) -> Txn:
        """Return the transaction that ends an invite, a token or an earlier handover."""
        state, now_ms, key = self._state, self._now_ms(), keys.token(token_id)
        token, revoked = state.get(key), state.get(keys.revoked_token(token_id))
        if successor:
            txn = succession.hand_over(state, token_id, successor, secrets.token_bytes(32), now_ms)
            check_match(token.revision if token else 0, if_match)
            return replace(txn, ops=(*txn.ops, (key, None))) if token else txn
        remains = succession.remains(state, token_id, now_ms)
        if token is None and revoked and revoked.record.successor and if_match is None:
            check = at(keys.revoked_token(token_id), revoked.revision)
            return Txn((check,), tuple(remains), now_ms=now_ms)
        stored = keys.invite(token_id) if state.get(keys.invite(token_id)) else key
        txn = deletion(state, stored, f"token {token_id}", if_match, now_ms)
        return replace(txn, ops=(*txn.ops, *remains))
