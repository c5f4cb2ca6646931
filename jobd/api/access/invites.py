"""Handlers for /invites: invite a person or a node, and log in with an invite."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms
from actors.errors import InvalidInput, Unauthenticated
from actors.model import keys
from actors.model.ids import NAME_RE
from actors.model.scopes import in_effect
from jobd.api.access.permissions import Grants, Scopes, grant_notices, permissions_of
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, NoQuery, ReadQuery
from jobd.api.views.access_views import InvitePage, InviteView, NewInvite
from jobd.api.views.notice_views import NoticeView, messages_of

if TYPE_CHECKING:
    from actors.model.token import Token
    from jobd.api.gateway.access import Access, Invited
    from jobd.api.gateway.handout import Handout

Hex32 = Annotated[str, Meta(pattern="^[0-9a-f]{64}$", max_length=64)]

ROUTES: Final = Routes()


class NodeInviteBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request for a node's invite. `ttl` is how long the invite can be used."""

    ttl: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] = "24h"


class InviteBody(NodeInviteBody, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A request for a person's invite, with the future token's `name`, and `scopes` or `only`."""

    name: Annotated[str, Meta(extra_json_schema={"pattern": f"^{NAME_RE.pattern}$"})]
    scopes: Scopes = []
    only: Grants = []


class AcceptBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """An invite's id and secret, the hash of the new token's secret, and a client's public key."""

    id: Annotated[str, Meta(max_length=64)]
    secret: Hex32
    token_hash: Hex32
    key: Hex32


class LoggedIn(msgspec.Struct, frozen=True, kw_only=True):
    """The new token, the `urls` of the API, and the `addresses` of the nodes' cluster ports."""

    token_id: str
    name: str
    scopes: tuple[str, ...]
    urls: list[str]
    addresses: list[str]
    only: tuple[str, ...] = ()


@ROUTES.add("GET", "/invites", "admin", "List the invites of people", returns=InvitePage)
async def list_invites(call: Call[ReadQuery, None]) -> Reply:
    """List the unused invites of people. The invites of nodes are listed as join tokens."""
    items = [
        InviteView(
            id=keys.last(key),
            name=entry.record.name,
            scopes=in_effect(entry.record.scopes),
            only=entry.record.only,
            created_by=entry.record.creators,
            created_at=stamp(entry.record.created_ms),
            expires_at=stamp(entry.record.expires_ms),
        )
        for key, entry in call.gateway.view.scan(keys.INVITES)
        if entry.record.expires_ms > call.clock()
    ]
    return Reply(InvitePage(items, None))


@ROUTES.add(
    "POST",
    "/invites",
    "admin",
    "Invite a person",
    example={"name": "laptop", "scopes": ["read", "run"], "ttl": "24h"},
    returns=NewInvite,
    status=201,
    repeatable=True,
    confidential=True,
    errors=("conflict",),
)
async def create_invite(call: Call[ChangeQuery, InviteBody]) -> Reply:
    """Create an invite with which one person can log in. The invite is returned only once.

    The person's token gets the id of the invite. Revoking that id also withdraws an unused invite.
    """
    body = call.body
    check_name(body.name)
    scopes, only = permissions_of(call.gateway.view, body.scopes, body.only)
    made = await call.gateway.access.invite_person(
        body.name, scopes, ttl_ms_of(body.ttl), only=only, request=call.request_key("create_invite")
    )
    return _reply(call.gateway.handout, made, *grant_notices(call.gateway.view, only))


@ROUTES.add(
    "POST",
    "/invites/nodes",
    "admin",
    "Invite a node",
    example={"ttl": "24h"},
    returns=NewInvite,
    status=201,
    repeatable=True,
    confidential=True,
    errors=("conflict",),
)
async def create_node_invite(call: Call[ChangeQuery, NodeInviteBody]) -> Reply:
    """Create an invite with which one node can join: a join token with the nodes' addresses."""
    request = call.request_key("create_node_invite")
    made = await call.gateway.access.invite_node(ttl_ms_of(call.body.ttl), request=request)
    return _reply(call.gateway.handout, made)


@ROUTES.add(
    "POST",
    "/invites/accept",
    "public",
    "Log in with an invite",
    example={
        "id": "01m857mdmpap91ggh103j61zv8",
        "secret": "5e" * 32,
        "token_hash": "7a" * 32,
        "key": "5f" * 32,
    },
    returns=LoggedIn,
    confidential=True,
    errors=("unauthenticated", "conflict"),
    body_limit="LOGIN_BODY_BYTES",
)
async def accept_invite(call: Call[NoQuery, AcceptBody]) -> Reply:
    """Exchange an invite for a token and a client key, both of which the client has generated.

    `jobctl login` sends this request. Repeating it with the same hash gives the same response.
    """
    body, access = call.body, call.gateway.access
    token_hash, key = bytes.fromhex(body.token_hash), bytes.fromhex(body.key)
    revision = await access.accept(body.id, body.secret, token_hash, key)
    token = call.gateway.view.get(keys.token(body.id))
    if token is None:
        raise Unauthenticated("the token of this invite has just been revoked")
    return Reply(logged_in(access, body.id, token.record), revision=revision)


def logged_in(access: Access, token_id: str, token: Token) -> LoggedIn:
    """Describe a new token, and the addresses at which its holder reaches the cluster."""
    ports = access.cluster_ports()
    return LoggedIn(
        token_id=token_id,
        name=token.name,
        scopes=in_effect(token.scopes),
        only=token.only,
        urls=[f"https://{address}" for address in access.public_addresses()],
        addresses=[f"{each.key.hex()}@{each.address}".removeprefix("@") for each in ports],
    )


def check_name(name: str) -> None:
    """Raise InvalidInput unless an invite or a provider can have this name."""
    if not NAME_RE.fullmatch(name):
        raise InvalidInput(
            f"{name!r} is not a valid name",
            remedy="Use up to 63 lowercase letters, digits, dots, hyphens and underscores.",
        )


def ttl_ms_of(text: str) -> int:
    """Return how long a join token, an invite or a sign-in is valid. Raises InvalidInput."""
    ttl_ms = duration_ms(text)
    if not ttl_ms or ttl_ms > limits.DURATION_MS:
        raise InvalidInput(f"ttl must be a duration such as 1h, not {text!r}")
    return ttl_ms


def _reply(handout: Handout, made: Invited, *notices: NoticeView) -> Reply:
    if made.invite is None:
        return once(made.written, NewInvite(made.id, None, None))
    expires_at, line = stamp(made.invite.expires_ms), handout.line(made.invite)
    warnings = messages_of(notices)
    new = NewInvite(made.id, made.invite.text(), expires_at, warnings, line, list(notices))
    return once(made.written, new)
