"""Writes to API tokens. The store keeps only the hash of a token's secret."""

from __future__ import annotations

import secrets

from msgspec.structs import replace

from actors.core import revocation
from actors.core.cluster import node_tokens
from actors.core.security import expired_tokens
from actors.core.security.token_chains import marked
from actors.core.store.txn import Txn, absent
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import encode
from actors.model.token import Token, format_token, hash_secret
from jobd.api.gateway import (
    MintedToken,
    RequestKey,
)
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.writer import deletion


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

    async def revoke(
        self,
        token_id: str,
        *,
        if_match: int | None = None,
        caller: str = "",
        recursive: bool = False,
    ) -> int:
        """Delete a token and its unused invites, or the unused invite with this id.

        `recursive` also deletes the tokens that come from it, even if it has been revoked already.
        Raises NotFound, PreconditionFailed, Conflict.
        """
        if recursive and caller == token_id:
            raise Conflict(
                "a token can't revoke itself recursively", remedy="Use another admin token."
            )
        state, invite = self._state, keys.invite(token_id)

        def sweep() -> Txn | None:
            return revocation.sweep(
                state, token_id, caller=caller, recursive=recursive, now_ms=self._now_ms()
            )

        def decide() -> Txn:
            stored = keys.token(token_id) if state.get(invite) is None else invite
            offspring = sweep()
            if offspring and state.get(stored) is None and if_match is None:
                return offspring
            txn = deletion(state, stored, f"token {token_id}", if_match, self._now_ms())
            more = (*revocation.belongings(state, token_id), *(offspring.ops if offspring else ()))
            return replace(txn, ops=(*txn.ops, *more))

        if caller == token_id:  # it can't write again, so its only transaction has to find all
            await self._writer.catch_up()
        revision = await self._writer.write(decide, frees=True)
        while caller != token_id and sweep():
            revision = await self._writer.write(lambda: sweep() or state.revision, frees=True)
        return revision
