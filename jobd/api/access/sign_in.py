"""Handlers for /sso: sign in through an OpenID Connect provider. None of them needs a token."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors.core.sso.code_flow import VERIFIER_PATTERN, CodeFlow
from actors.errors import InvalidInput
from jobd.api.access.invites import Hex32, LoggedIn, logged_in
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.base.stamp import Stamp, stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import NoQuery

_Name = Annotated[str, Meta(max_length=63)]
_Url = Annotated[str, Meta(max_length=512)]  # even in percent encoding, it fits a request line

ROUTES: Final = Routes()


class SignInChoices(msgspec.Struct, frozen=True):
    """The names of the providers through which people can sign in."""

    providers: list[str]


class SignInQuery(NoQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The provider must know the `redirect_uri`. `provider` is needed if there are several."""

    redirect_uri: _Url
    provider: _Name = ""


class SignInStart(msgspec.Struct, frozen=True):
    """Open `url` in a browser, and accept only a redirect with `state`. Keep `verifier` secret."""

    url: str
    state: str
    verifier: str


class Redirect(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The `code` and `iss` that the provider sent to `uri`, and the sign-in's `verifier`."""

    uri: _Url
    code: str
    verifier: Annotated[str, Meta(pattern=VERIFIER_PATTERN)]
    iss: _Url = ""


class SignInBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A CI system's `id_token`, or a person's `redirect`. `key` is a client's public key."""

    provider: _Name = ""
    id_token: str = ""
    redirect: Redirect | None = None
    key: Hex32 | None = None


class SignedIn(LoggedIn, frozen=True, kw_only=True):
    """An API token that expires. Send `token` in the `Authorization: Bearer` header."""

    token: str
    expires_at: Stamp


@ROUTES.add(
    "GET", "/sso", "public", "Get the providers through which people sign in", returns=SignInChoices
)
async def get_sign_in_choices(call: Call[NoQuery, None]) -> Reply:
    """Return the providers that the login page offers."""
    return Reply(SignInChoices(call.gateway.sso.names(for_people=True)))


@ROUTES.add(
    "GET",
    "/sso/start",
    "public",
    "Start a person's sign-in",
    returns=SignInStart,
    confidential=True,
    errors=("not_found", "conflict", "unavailable"),
)
async def start_sign_in(call: Call[SignInQuery, None]) -> Reply:
    """Start a person's sign-in. The node stores nothing, so any node can finish it."""
    sso, query = call.gateway.sso, call.query
    chosen = sso.choose(query.provider, for_people=True)
    async with sso.turn(chosen, call.remote):
        flow, url = await sso.start(chosen, query.redirect_uri)
    return Reply(SignInStart(url, flow.state, flow.verifier))


@ROUTES.add(
    "POST",
    "/sso/token",
    "public",
    "Sign in with an ID token or a code",
    example={"provider": "github", "id_token": "HEADER.CLAIMS.SIGNATURE"},
    returns=SignedIn,
    confidential=True,
    errors=("unauthenticated", "forbidden", "not_found", "conflict"),
    body_limit="SSO_BODY_BYTES",
)
async def sign_in(call: Call[NoQuery, SignInBody]) -> Reply:
    """Exchange a CI system's ID token, or the code of a person's sign-in, for an API token."""
    body, sso, redirect = call.body, call.gateway.sso, call.body.redirect
    if bool(body.id_token) == bool(redirect):
        raise InvalidInput("the request needs either `id_token` or `redirect`")
    # A code works once, so this handler must not be run again after a rejection.
    await catch_up_of_request().by(call.gateway.strangers_barrier)
    chosen = sso.choose(body.provider, for_people=redirect is not None)
    key = bytes.fromhex(body.key or "")
    async with sso.turn(chosen, call.remote):
        if redirect is None:
            made = await sso.with_id_token(chosen, body.id_token.strip(), key=key)
        else:
            flow = CodeFlow(redirect.verifier, redirect.uri)
            made = await sso.with_code(chosen, flow, redirect.code, issuer=redirect.iss, key=key)
    login = msgspec.structs.asdict(logged_in(call.gateway.access, made.id, made.token))
    value = SignedIn(token=made.text, expires_at=stamp(made.token.expires_ms), **login)
    return Reply(value, actor=made.id)
