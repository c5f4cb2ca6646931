"""Talk to an OpenID Connect provider, and cache its discovery document and its keys.

Anybody can make a node send these requests, so their number, time and size are bounded. Errors
never quote the body of a response, because anybody can read them too. Only the log has a
provider's own error.
"""

from __future__ import annotations

import asyncio
import base64
import logging
import math
import ssl
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import cached_property, lru_cache
from typing import Any, Final, NamedTuple, TypeVar
from urllib.parse import quote_plus

import aiohttp
import msgspec

from actors import limits
from actors.backends.fetch.session import Allowed, cause, open_session
from actors.backends.security.id_tokens import signed_claims
from actors.core.security.secret_forms import masked
from actors.core.security.url_policy import parse_networks, parse_url
from actors.core.sso.claims import is_same_issuer
from actors.core.sso.port import Discovery, ProviderPorts, Redeemed
from actors.errors import Busy, InvalidInput, Unauthenticated, Unavailable
from actors.model.provider import ClientAuth

T = TypeVar("T")

_log: Final = logging.getLogger(__name__)

# An admin chooses the provider, which often runs in a private network. Link-local stays blocked.
_PRIVATE: Final = "10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 172.16.0.0/12 192.168.0.0/16 ::1 fc00::/7"
_ALLOWED: Final = Allowed(parse_networks(_PRIVATE.split()), "")
_CONNECTIONS: Final = 2  # each may hold one of the node's threads while it resolves a name


class _KeySet(msgspec.Struct):
    keys: list[dict[str, Any]]


class _OAuthError(msgspec.Struct):
    error: str = ""
    error_description: str | None = None


class _Response(NamedTuple):
    url: str
    status: int
    body: bytes

    def read(self, kind: type[T]) -> T:
        """Return the JSON document of a success. Raises InvalidInput."""
        if self.status != 200:
            raise InvalidInput(f"{self.url} responded with status {self.status}")
        try:
            return msgspec.json.decode(self.body, type=kind)
        except (ValueError, RecursionError):
            raise _not_valid(self.url) from None

    def oauth_error(self) -> _OAuthError:
        with suppress(ValueError, RecursionError):
            return msgspec.json.decode(self.body, type=_OAuthError)
        return _OAuthError()


class _Published(NamedTuple):
    discovery: Discovery
    keys: list[dict[str, Any]]
    fetched_s: float


def identity_providers() -> ProviderPorts:
    """Return a function that gives the same client, with its cache, for the same provider."""
    return lru_cache(limits.SSO_PROVIDERS)(IdentityProvider)


class IdentityProvider:
    """Implements ProviderPort."""

    def __init__(self, issuer: str, ca: str, now_s: Callable[[], float] = time.monotonic) -> None:
        self._issuer = issuer
        self._ca = ca
        self._now_s = now_s
        self._cached: _Published | None = None
        self._tried_s = -math.inf
        self._failure = ""
        self._refreshing: asyncio.Task[None] | None = None
        self._connections = asyncio.Semaphore(_CONNECTIONS)
        self._waiting = 0

    async def discover(self) -> Discovery:
        """Return the discovery document."""
        return (await self._published(limits.SSO_CACHE_S)).discovery

    async def verify(self, id_token: str) -> dict[str, Any]:
        """Return the claims of a signed token. If no key fits, look for new keys."""
        for age_s in (limits.SSO_CACHE_S, limits.SSO_REFETCH_S):
            keys = (await self._published(age_s)).keys
            with self._counted():
                claims = await asyncio.to_thread(signed_claims, id_token, keys)
            if claims is not None:
                return claims
        raise Unauthenticated(
            f"the ID token is not signed by a key of {self._issuer}",
            remedy=f"If the provider has a new key, try again in {limits.SSO_REFETCH_S} seconds.",
        )

    async def redeem(
        self, form: dict[str, str], client_secret: str, method: ClientAuth | None = None
    ) -> Redeemed:
        """Exchange a code for an ID token."""
        discovery, headers = await self.discover(), {}
        secrets = [client_secret, quote_plus(client_secret)] if client_secret else []
        has_basic = "client_secret_basic" in discovery.token_endpoint_auth_methods_supported
        method = method or ("basic" if has_basic else "post")
        if secrets and method != "post":
            parts = form["client_id"], client_secret
            pair = ":".join(map(quote_plus, parts) if method == "basic" else parts)
            headers["Authorization"] = f"Basic {base64.b64encode(pair.encode()).decode()}"
            form = {name: value for name, value in form.items() if name != "client_id"}
        elif secrets:
            form = form | {"client_secret": client_secret}
        with self._counted(), self._hiding(secrets):
            response = await self._ask(discovery.token_endpoint, form, headers)
            with suppress(InvalidInput):
                return response.read(Redeemed)
            _log_refusal(response, [*secrets, form["code"], form["code_verifier"]])
            raise _refusal(response)

    async def userinfo(self, access_token: str) -> dict[str, Any]:
        """Return the claims from the userinfo endpoint."""
        url = (await self.discover()).userinfo_endpoint
        headers = {"Authorization": f"Bearer {access_token}"}
        with self._counted(), self._hiding([access_token]):
            response = await self._ask(url, headers=headers)
            if response.status != 200:
                _log_refusal(response, [access_token])
            return response.read(dict[str, Any])

    async def _published(self, age_s: float) -> _Published:
        """Return documents of at most this age. A failed fetch leaves the cache as it was."""
        now_s = self._now_s()
        if self._cached is not None and now_s - self._cached.fetched_s < age_s:
            return self._cached
        if now_s - self._tried_s >= limits.SSO_REFETCH_S:
            self._refreshing = self._refreshing or asyncio.create_task(self._refresh())
            with self._counted():
                await asyncio.shield(self._refreshing)  # a caller who hangs up can't abort it
        if self._cached is None or self._failure:
            raise self._unusable(self._failure)
        return self._cached

    async def _refresh(self) -> None:
        try:
            url = f"{self._issuer.removesuffix('/')}/.well-known/openid-configuration"
            discovery = (await self._ask(url)).read(Discovery)
            self._check(discovery)
            keys = (await self._ask(discovery.jwks_uri)).read(_KeySet).keys
        except InvalidInput as error:
            self._tried_s, self._failure = self._now_s(), error.message
        else:
            self._tried_s, self._failure = self._now_s(), ""
            self._cached = _Published(discovery, keys, self._tried_s)
        finally:
            self._refreshing = None

    def _check(self, discovery: Discovery) -> None:
        if not is_same_issuer(discovery.issuer, self._issuer):
            raise InvalidInput(f"it calls itself {discovery.issuer[:200]!r}")
        own = parse_url(self._issuer).origin
        urls = (
            discovery.jwks_uri,
            discovery.authorization_endpoint,
            discovery.token_endpoint,
            discovery.userinfo_endpoint,
        )
        for url in map(parse_url, filter(None, urls)):
            if url.scheme != "https" and url.origin != own:
                raise InvalidInput(f"its endpoint {url.text} doesn't use HTTPS")

    async def _ask(
        self,
        url: str,
        form: dict[str, str] | None = None,
        headers: dict[str, str] | None = None,
    ) -> _Response:
        """GET a JSON document, or POST a form. Raises InvalidInput."""
        try:
            async with (
                asyncio.timeout(limits.SSO_REQUEST_S),
                self._connections,
                open_session(parse_url(url), _ALLOWED) as session,
                session.request(
                    "POST" if form else "GET",
                    url,
                    data=form,
                    headers={"Accept": "application/json", **(headers or {})},
                    allow_redirects=False,
                    ssl=self._tls,
                ) as response,
            ):
                return _Response(url, response.status, await _body(response))
        except TimeoutError:
            raise InvalidInput(f"it didn't respond within {limits.SSO_REQUEST_S} s") from None
        except (aiohttp.ClientError, OSError) as error:
            raise cause(error) from None
        except ValueError:
            raise _not_valid(url) from None

    @cached_property
    def _tls(self) -> ssl.SSLContext | bool:
        if not self._ca:
            return True
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(cadata=self._ca)
        return context

    @contextmanager
    def _counted(self) -> Iterator[None]:
        if self._waiting >= limits.SSO_WAITING:
            raise Busy(
                f"{self._waiting} sign-ins are already waiting for {self._issuer} (SSO_WAITING)",
                remedy="Try again in a moment.",
            )
        self._waiting += 1
        try:
            yield
        finally:
            self._waiting -= 1

    @contextmanager
    def _hiding(self, secrets: list[str]) -> Iterator[None]:
        try:
            yield
        except InvalidInput as error:
            raise self._unusable(masked(error.message, secrets)) from None

    def _unusable(self, why: str) -> Unavailable:
        return Unavailable(
            f"the identity provider {self._issuer} can't be used: {why}",
            remedy="Try again later, or ask an administrator to check its `issuer` and `ca`.",
        )


def _not_valid(url: str) -> InvalidInput:
    return InvalidInput(f"the response of {url} is not valid for OpenID Connect")


def _log_refusal(response: _Response, secrets: list[str]) -> None:
    said = response.oauth_error()
    text = masked(": ".join(filter(None, (said.error, said.error_description))), secrets)
    shown = repr(text[: limits.SSO_LOGGED_CHARS]) if text else "no reason"
    _log.warning(
        "sign-in: %s responded with status %d and %s", response.url, response.status, shown
    )


def _refusal(response: _Response) -> InvalidInput | Unauthenticated:
    """Return the error for a token endpoint's response without an ID token."""
    if response.status not in (200, 400, 401, 403):
        return InvalidInput(f"{response.url} responded with status {response.status}")
    error = response.oauth_error().error
    remedy = "An administrator can find the provider's reason in the node's log."
    if error in ("invalid_client", "unauthorized_client", ""):
        remedy += " Check client_id, client_secret and client_auth."
    elif error == "invalid_grant":
        remedy = f"Sign in again, because the code may have expired. {remedy}"
    return Unauthenticated("the provider refused to give JobD an ID token", remedy=remedy)


async def _body(response: aiohttp.ClientResponse) -> bytes:
    try:
        await response.content.readexactly(limits.SSO_RESPONSE_BYTES + 1)
    except asyncio.IncompleteReadError as ended:
        return ended.partial
    raise InvalidInput(f"it sent more than {limits.SSO_RESPONSE_BYTES} bytes (SSO_RESPONSE_BYTES)")
