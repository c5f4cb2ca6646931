"""Handlers for /sessions: log a browser in and out."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.core.security.succession import standing
from actors.core.store.view import View
from actors.errors import Conflict, Forbidden, NotFound, Unauthenticated
from actors.model import keys
from actors.model.scopes import SCOPES
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import grants_of, own_token
from jobd.api.routing.principal import LOCAL, Principal, authenticate
from jobd.api.routing.query import ChangeQuery, NoQuery, ReadQuery
from jobd.api.views.access_views import LoginLink, SessionView

ROUTES: Final = Routes()


class LoginBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The code from a login link."""

    code: str


class NewSession(SessionView, frozen=True, kw_only=True):
    """A new session. Send `token` in the `Authorization: Bearer` header."""

    token: str


@ROUTES.add(
    "POST",
    "/sessions/links",
    "read",
    "Create a login link",
    returns=LoginLink,
    status=201,
    confidential=True,
    errors=("conflict",),
)
async def create_login_link(call: Call[ChangeQuery, None]) -> Reply:
    """Create a single-use link that logs a browser in with the scopes of your token."""
    if call.principal.token_id == LOCAL.token_id:
        return Reply(LoginLink("/", None, None))
    if call.principal.session:
        raise Forbidden("a session can't create login links", remedy="Run `jobctl ui`.")
    if call.principal.attempt:  # the session would outlive the job, with all of its token's scopes
        raise Forbidden("a job can't create login links", remedy="Run `jobctl ui`.")
    code, expires_ms = await call.gateway.logins.create_link(call.principal.token_id)
    urls = [f"https://{address}" for address in call.gateway.access.public_addresses()]
    return Reply(LoginLink(f"/#login={code}", code, stamp(expires_ms), urls))


@ROUTES.add(
    "POST",
    "/sessions",
    "public",
    "Log in with a login link's code",
    example={"code": "01m857mdmpap91ggh103j61zv8_" + "5e" * 16},
    returns=NewSession,
    status=201,
    confidential=True,
    errors=("unauthenticated",),
    body_limit="LOGIN_BODY_BYTES",
)
async def create_session(call: Call[NoQuery, LoginBody]) -> Reply:
    """Exchange the code from a login link for a session. Each code works once."""
    token = await call.gateway.logins.start(call.body.code)
    principal = authenticate(call.gateway.view, f"Bearer {token}", call.clock())
    if principal is None:
        raise Unauthenticated("the token behind this login link has just been revoked")
    return Reply(NewSession(token=token, **_fields(call.gateway.view, principal)))


@ROUTES.add(
    "GET",
    "/sessions/self",
    "read",
    "Get the caller's session and scopes",
    returns=SessionView,
    subject=own_token,
)
async def get_session(call: Call[ReadQuery, None]) -> Reply:
    """Return the caller's identity, and its scopes or grants."""
    return Reply(SessionView(**_fields(call.gateway.view, call.principal)))


@ROUTES.add("DELETE", "/sessions/self", "read", "Log out", status=204, errors=("conflict",))
async def end_session(call: Call[ChangeQuery, None]) -> Reply:
    """Log out. Jobs and schedules that were created in the session keep working."""
    if not call.principal.session:
        raise Conflict(
            "this request does not belong to a session",
            remedy="To revoke a token, use `jobctl token revoke`.",
        )
    return Reply(revision=await call.gateway.logins.end(call.principal.session))


@ROUTES.add("DELETE", "/sessions/{id}", "read", "End a session", status=204)
async def revoke_session(call: Call[ChangeQuery, None]) -> Reply:
    """End a session or withdraw a login link that your token created.

    The id is the part of the link's code before the underscore.
    """
    if call.principal.attempt:
        raise Forbidden("a job can't end sessions", remedy="Use the token that created the link.")
    login_id = call.path("id")
    entry = call.gateway.view.get(keys.login(login_id))
    if entry is None or entry.record.parent != call.principal.token_id:
        raise NotFound(f"your token has no session {login_id}")
    return Reply(revision=await call.gateway.logins.end(login_id))


def _fields(view: View, principal: Principal) -> dict[str, Any]:
    found, needed = standing(view, principal.token_id), principal.credentials(view)
    ends = [entry.record.expires_ms for key in needed if (entry := view.get(key))]
    if principal.attempt and found is not None and found.token.identity:
        ends = []  # a job outlasts its sign-in
    return {
        "id": principal.session or None,
        "name": found.token.name if found is not None else principal.token_id,
        "token_id": principal.token_id,
        "scopes": list(filter(principal.may, SCOPES)),
        "only": grants_of(view, principal),
        "expires_at": stamp_or_none(min(filter(None, ends), default=0)),
    }
