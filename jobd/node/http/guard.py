"""Authenticate and authorize requests, after `jobd.node.http.front` and before any handler.

- Access is decided from the matched route object, never from the path's text (CVE-2026-53576). A
  request that matches no route and no UI page needs a credential like any other.
- A body must have a media type that the route accepts, which keeps out other sites' forms.
- A request without a credential gets 401. A credential without the required scope gets 403. For a
  narrow token, `perform` decides if the route has a subject. The recovery key replaces a token only
  for backups at the local listener. It outlives the token that has set it, so it must not work from
  the internet.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from aiohttp import web
from aiohttp.typedefs import Handler, Middleware

from actors import limits
from actors.core.security.audit import AuditDraft
from actors.errors import Busy, InvalidInput, Unauthenticated
from actors.model.certificate import RECOVERY_PROOF
from jobd import __version__
from jobd.api.base.audit import SUBJECT_CHARS
from jobd.api.base.exchange import VERSION_HEADER
from jobd.api.base.failure import no_valid_token
from jobd.api.base.local_network import listeners_header
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Clock
from jobd.api.routing.grants import forbidden
from jobd.api.routing.principal import LOCAL, RECOVERY, Principal, authenticated, ended_credential
from jobd.api.routing.route import ANY_TYPE, JSON, Route
from jobd.node.http.exchange import EXCHANGE, Exchange
from jobd.node.http.pages import page_for
from jobd.node.http.rates import Rates
from jobd.node.http.refusals import REFUSED

_log = logging.getLogger("jobd.node.http")
IS_LOCAL_LISTENER: Final = web.AppKey("is_local_listener", bool)


class Guard:
    """Checks each request against the route that the router matched.

    `export` is the directory of the UI's pages.
    """

    def __init__(
        self,
        gateway: Gateway,
        clock: Clock,
        routes: Mapping[web.AbstractRoute, Route],
        *,
        auth_enabled: bool,
        export: Path,
    ) -> None:
        self._gateway = gateway
        self._clock = clock
        self._routes = routes
        self._auth_enabled = auth_enabled
        self._export = export
        self._rates = Rates("default", limits.REQUESTS_PER_S, limits.REQUESTS_BURST, time.monotonic)
        self._refusals = Rates(
            "refused", limits.REFUSED_PER_S, limits.REFUSED_BURST, time.monotonic
        )

    async def add_headers(self, request: web.Request, response: web.StreamResponse) -> None:
        """Add the rate limit and the revision to an admitted response (`on_response_prepare`).

        A node that is cut off from the others also reports how stale its state may be.
        """
        exchange = request.get(EXCHANGE)
        if exchange is None or exchange.requests_left is None:
            return
        response.headers.update(self._rates.headers(exchange.requests_left))
        if "X-JobD-Revision" not in response.headers:
            response.headers["X-JobD-Revision"] = str(self._gateway.view.revision)
        response.headers[VERSION_HEADER] = __version__
        if exchange.principal is not LOCAL:
            response.headers.update(listeners_header(self._gateway.view))
        stale_ms = self._gateway.cluster.stale_ms
        if stale_ms:
            response.headers["X-JobD-Stale"] = str(stale_ms)

    @property
    def middleware(self) -> Middleware:
        """The guard as an aiohttp middleware."""

        @web.middleware
        async def check(request: web.Request, handler: Handler) -> web.StreamResponse:
            route = self._routes.get(request.match_info.route)
            if route is None and (page := await page_for(request, self._export)) is not None:
                return page
            exchange = request[EXCHANGE]
            exchange.principal = await self._admit(request, route)
            self._limit(exchange, exchange.principal)
            if route is not None:
                self._check_body_type(request, route)
            try:
                return await handler(request)
            except Unauthenticated:
                self._count_refusal(request, route)
                raise

        return check

    async def _admit(self, request: web.Request, route: Route | None) -> Principal:
        if not self._auth_enabled or (route is not None and route.scope == "public"):
            return LOCAL
        shown = request.headers.get("Authorization")
        if shown and route is not None and self._has_recovery_proof(request, route, shown):
            return RECOVERY
        principal = await authenticated(self._gateway, shown, self._clock)
        if principal is None:
            self._deny(request, "credential", route)
            log_refusal(request, "credential")
            if self._refusals.take(request[EXCHANGE].origin.remote) is None:
                raise _too_many("too many requests without a valid token came from this address")
            raise ended_credential(self._gateway.view, shown) or no_valid_token()
        if route is not None and not route.admits(principal):
            self._deny(request, f"scope {route.scope}", route, principal.token_id)
            log_refusal(request, f"scope {route.scope}", principal.token_id)
            raise forbidden(self._gateway.view, principal, f"the scope {route.scope}")
        return principal

    def _has_recovery_proof(self, request: web.Request, route: Route, shown: str) -> bool:
        """Return whether the recovery key allows a request. Raises Unauthenticated."""
        proof = shown.removeprefix("Bearer ")
        is_local_backup = IS_LOCAL_LISTENER in request.app and route.path.startswith("/backups")
        if not (is_local_backup and proof.startswith(RECOVERY_PROOF)):
            return False
        try:
            self._gateway.access.check_recovery_proof(proof)
        except Unauthenticated:
            self._count_refusal(request, route)
            raise
        return True

    def _count_refusal(self, request: web.Request, route: Route | None) -> None:
        """Rate-limit a sender whose webhook or login is rejected, as for an invalid token."""
        REFUSED["proof"] += 1  # its handler has logged why
        self._deny(request, "proof", route)
        if self._refusals.take(request[EXCHANGE].origin.remote) is None:
            raise _too_many("too many requests from this address failed authentication")

    def refuse(self, request: web.Request, what: str) -> None:
        """Record a request that was rejected before its route was known."""
        log_refusal(request, what)
        self._deny(request, what, None)

    def _deny(self, request: web.Request, what: str, route: Route | None, who: str = "") -> None:
        """Record a rejected request in the audit trail."""
        origin = request[EXCHANGE].origin
        self._gateway.audit.deny(
            AuditDraft(
                time_ms=self._clock(),
                operation=route.operation if route is not None else request.method,
                decision="denied",
                outcome=what,
                actor=who,
                subject=request.path[:SUBJECT_CHARS],
                door=origin.door,
                remote=origin.remote,
                request=origin.request,
            )
        )

    def _limit(self, exchange: Exchange, principal: Principal) -> None:
        anybody = principal is LOCAL
        who = f"address {exchange.origin.remote}" if anybody else f"the token {principal.token_id}"
        left = self._rates.take(who)
        exchange.requests_left = left or 0
        if left is None:
            raise Busy(
                f"{who} is sending more than {limits.REQUESTS_PER_S} requests per second "
                "(REQUESTS_PER_S)",
                remedy="Retry after the time in Retry-After, and send jobs or records in batches.",
            )

    def _check_body_type(self, request: web.Request, route: Route) -> None:
        if not request.can_read_body or route.body is None or route.is_for_senders:
            return
        encoding = request.headers.get("Content-Encoding", "identity")
        if encoding != "identity":  # a few bytes may inflate to any number of them
            raise _UnsupportedMediaType(
                f"the content encoding {encoding} is not supported",
                remedy="Send the body uncompressed.",
            )
        if ANY_TYPE in route.accepts or request.headers.get("Content-Type") in route.accepts:
            return
        if "Content-Type" not in request.headers or request.content_type not in route.accepts:
            raise _UnsupportedMediaType(
                f"this route needs the Content-Type {' or '.join(route.accepts or (JSON,))},"
                f" not {request.headers.get('Content-Type', 'a body without a type')}"
            )


class _UnsupportedMediaType(InvalidInput):
    """The body has the wrong media type. Only HTTP has media types."""

    code = "unsupported_media_type"


def _too_many(cause: str) -> Busy:
    return Busy(
        f"{cause}; the limit is {limits.REFUSED_PER_S} per second (REFUSED_PER_S)",
        remedy="Send valid credentials. Requests that have them are still accepted.",
    )


def log_refusal(request: web.Request, what: str, who: str = "-") -> None:
    """Count and log a rejected request. The credential is never logged."""
    details: dict[str, Any] = {
        "remote": request[EXCHANGE].origin.remote,
        "method": request.method,
        "path": request.path,
        "principal": who,
    }
    REFUSED[what.partition(" ")[0]] += 1
    _log.warning("request rejected (%s): %s", what, details)
