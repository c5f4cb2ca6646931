"""Handlers for /tokens: create, list, update and revoke API tokens."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.security.succession import replaced_namesakes
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms
from actors.core.text.valid_names import valid_name
from actors.errors import InvalidInput
from actors.model import keys
from actors.model.ids import NAME_RE
from actors.model.scopes import in_effect
from jobd.api.access.permissions import Grants, Scopes, grant_notices, permissions_of
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.access_views import Dependents, DependentsPage, Minted, TokenPage, TokenView
from jobd.api.views.notice_views import messages_of

ROUTES: Final = Routes()


class TokenBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request for an API token. `ttl` is a duration such as `30d`; the default is no expiry.

    Give either `scopes`, or the grants of a narrow token in `only`, such as `pipeline/embed`.
    """

    name: Annotated[str, Meta(extra_json_schema={"pattern": f"^{NAME_RE.pattern}$"})]
    scopes: Scopes = []
    ttl: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] | None = None
    only: Grants = []


class TokenUpdate(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Whether the token is to have the scope `host`."""

    host: bool


class RevokeQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`recursive` also revokes the tokens that the token has created, directly or indirectly.

    `replace_with` is the id of a token that takes over the token's work.
    """

    recursive: bool = False
    replace_with: Annotated[str, Meta(min_length=1, max_length=64)] | None = None


@ROUTES.add("GET", "/tokens", "admin", "List tokens", returns=TokenPage)
async def list_tokens(call: Call[ReadQuery, None]) -> Reply:
    """List API tokens, without their secret values."""
    items, namesakes = [], replaced_namesakes(call.gateway.view)
    for key, entry in call.gateway.view.scan(keys.token("")):
        token = entry.record
        items.append(
            TokenView(
                id=keys.last(key),
                name=token.name,
                scopes=in_effect(token.scopes),
                created_at=stamp(token.created_ms),
                expires_at=stamp_or_none(token.expires_ms),
                revision=entry.revision,
                only=token.only,
                created_by=token.creators,
                subject=token.identity.subject if token.identity else "",
                replaced_namesakes=tuple(namesakes.get(keys.last(key), ())),
            )
        )
    return Reply(TokenPage(items, None))


@ROUTES.add(
    "POST",
    "/tokens",
    "admin",
    "Create a token",
    example={"name": "ci", "scopes": ["read", "run"], "ttl": "30d"},
    returns=Minted,
    status=201,
    repeatable=True,
    confidential=True,
    etag=True,
)
async def create_token(call: Call[ChangeQuery, TokenBody]) -> Reply:
    """Create an API token. The token is returned only once."""
    body = call.body
    valid_name(body.name, "token")
    ttl_ms = 0 if body.ttl is None else duration_ms(body.ttl)
    if ttl_ms is None or (body.ttl is not None and ttl_ms == 0):
        raise InvalidInput(f"ttl must be a duration such as 30d, not {body.ttl!r}")
    if ttl_ms > limits.DURATION_MS:
        raise InvalidInput(
            "ttl is longer than ten years (DURATION_MS)",
            remedy="Omit ttl for a token that never expires.",
        )
    expires_ms = call.clock() + ttl_ms if ttl_ms else 0
    scopes, only = permissions_of(call.gateway.view, body.scopes, body.only)
    minted = await call.gateway.tokens.create(
        body.name, scopes, expires_ms, only=only, request=call.request_key("create_token")
    )
    notices = grant_notices(call.gateway.view, only)
    value = Minted(minted.token_id, minted.text, messages_of(notices), notices)
    return once(minted.written, value, etag=minted.written.revision)


@ROUTES.add(
    "POST",
    "/tokens/{id}/update",
    "admin",
    "Give a token the scope host, or take it away",
    example={"host": False},
    status=204,
    errors=("conflict",),
)
async def update_token(call: Call[ChangeQuery, TokenUpdate]) -> Reply:
    """Choose whether a token with the scope `run` has `host`. Its saved work stays as it is."""
    return Reply(revision=await call.gateway.tokens.set_host(call.path("id"), call.body.host))


@ROUTES.add(
    "GET",
    "/tokens/{id}/dependents",
    "admin",
    "List the work that depends on a token",
    returns=DependentsPage,
)
async def list_dependents(call: Call[ReadQuery, None]) -> Reply:
    """List the definitions and the unfinished work that depend on a token, even a revoked one."""
    found = call.gateway.tokens.dependents(call.path("id")).items()
    items = [Dependents(kind, len(names), names[: limits.LIST_ITEMS]) for kind, names in found]
    return Reply(DependentsPage(items, None))


@ROUTES.add(
    "DELETE",
    "/tokens/{id}",
    "admin",
    "Revoke a token",
    errors=("conflict",),
    status=204,
    conditional=True,
)
async def revoke_token(call: Call[RevokeQuery, None]) -> Reply:
    """Revoke an API token, or withdraw the unused invite with this id. Supports `If-Match`.

    The client key of its login, and the unused invites and join tokens that come from it, are
    revoked too. The caller's token and the credentials that the caller has created are exempt.

    With `replace_with`, its jobs and definitions keep their scopes, and last as long as that token.
    You can name a successor later too. A revocation without one ends an earlier handover.
    """
    revision = await call.gateway.tokens.revoke(
        call.path("id"),
        if_match=call.if_match,
        caller=call.principal.token_id,
        recursive=call.query.recursive,
        successor=call.query.replace_with or "",
    )
    return Reply(revision=revision)
