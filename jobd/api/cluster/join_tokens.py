"""Handlers for /cluster/join-tokens: single-use tokens that let a new node join."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors.core.spec.quantity import DURATION_PATTERN
from actors.model import keys
from jobd.api.access.invites import ttl_ms_of
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.access_views import JoinTokenPage, JoinTokenView, Minted

ROUTES: Final = Routes()


class JoinTokenBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request for a join token. `ttl` is how long the token is valid, such as `10m`."""

    ttl: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] = "1h"


@ROUTES.add("GET", "/cluster/join-tokens", "admin", "List join tokens", returns=JoinTokenPage)
async def list_join_tokens(call: Call[ReadQuery, None]) -> Reply:
    """List unused join tokens."""
    items = []
    for key, entry in call.gateway.view.scan(keys.JOIN_TOKENS):
        token = entry.record
        if token.expires_ms > call.clock():
            created, expires = stamp(token.created_ms), stamp(token.expires_ms)
            view = JoinTokenView(
                id=keys.last(key), created_at=created, expires_at=expires, created_by=token.creators
            )
            items.append(view)
    return Reply(JoinTokenPage(items, None))


@ROUTES.add(
    "POST",
    "/cluster/join-tokens",
    "admin",
    "Create a join token",
    example={"ttl": "1h"},
    returns=Minted,
    status=201,
    repeatable=True,
    confidential=True,
)
async def create_join_token(call: Call[ChangeQuery, JoinTokenBody]) -> Reply:
    """Create a token that lets one new node join. The token is returned only once."""
    minted = await call.gateway.cluster.create_join_token(
        ttl_ms_of(call.body.ttl), request=call.request_key("create_join_token")
    )
    return once(minted.written, Minted(minted.token_id, minted.text))


@ROUTES.add("DELETE", "/cluster/join-tokens/{id}", "admin", "Revoke a join token", status=204)
async def revoke_join_token(call: Call[ChangeQuery, None]) -> Reply:
    """Revoke a join token."""
    return Reply(revision=await call.gateway.cluster.revoke_join_token(call.path("id")))
