"""Decide which requests a narrow token may make. It has no scopes, only grants.

A route rejects narrow tokens unless it has a `subject`: a function that returns the grant that a
request needs, such as `pipeline/embed`. Grants are read from the token's record for each request.
They are never among a connection's claims, where an unknown claim is taken for an attempt.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any, Final

from actors.core.store.view import View
from actors.errors import Forbidden
from actors.model import keys
from actors.model.token import GrantKind, granted
from jobd.api.routing.call import Call
from jobd.api.routing.principal import Principal

Subject = Callable[[Call[Any, Any]], Awaitable[str]]

OWN: Final = "own"  # the subject belongs to the token, so the request needs no grant
_SHOWN_CHARS: Final = 80


def named(kind: GrantKind) -> Subject:
    """Return the subject of a route whose parameter `name` is the name in a grant."""

    async def subject(call: Call[Any, Any]) -> str:
        return f"{kind}/{call.path('name')}"

    return subject


async def own_token(call: Call[Any, Any]) -> str:
    """Return the subject of a route that shows a narrow token nothing but itself."""
    return OWN


async def any_app(call: Call[Any, Any]) -> str:
    """Return the subject of a route that every token with a grant for an app may use."""
    return OWN if granted(grants_of(call.gateway.view, call.principal), "app") else "app/NAME"


def grants_of(view: View, principal: Principal) -> tuple[str, ...]:
    """Return the grants of a principal's token."""
    entry = view.get(keys.token(principal.token_id))
    return entry.record.only if entry is not None else ()


async def check_grant(subject: Subject, call: Call[Any, Any]) -> None:
    """Check a narrow token's request. Raises Forbidden, or NotFound for another token's run."""
    needed = await subject(call)
    if needed != OWN and needed not in grants_of(call.gateway.view, call.principal):
        raise forbidden(call.gateway.view, call.principal, f"the grant {needed[:_SHOWN_CHARS]}")


def forbidden(view: View, principal: Principal, lacking: str) -> Forbidden:
    """Return the error for a token that lacks a scope or a grant."""
    if principal.is_isolated:
        return Forbidden(
            f"an isolated job can only start and read its own children, and lacks {lacking}",
            remedy="Pass it the data that it needs, or make this request from another job.",
        )
    message = f"the token {principal.token_id} lacks {lacking}"
    if not (grants := grants_of(view, principal)):
        return Forbidden(message)
    return Forbidden(
        message,
        remedy=f"This token is limited to {', '.join(grants)}. It can't list or search, so refer "
        "to its runs and jobs by their full ids.",
    )
