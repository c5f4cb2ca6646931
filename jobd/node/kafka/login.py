"""Log a client in with SASL/PLAIN (RFC 4616). The password is a token, and the user is ignored."""

from __future__ import annotations

import asyncio
from typing import Final

from actors.errors import Unauthenticated
from jobd.api.routing.principal import authenticated
from jobd.node.kafka.session import Session, explained
from jobd.node.kafka.wire.cluster import (
    SaslAuthenticateRequest,
    SaslAuthenticateResponse,
    SaslHandshakeRequest,
    SaslHandshakeResponse,
)
from jobd.node.kafka.wire.codes import Code

_MECHANISM: Final = "PLAIN"
_SLOW_DOWN_S: Final = 1.0  # for an address that keeps sending invalid tokens


class Login:
    """The login of one connection. A connection gets one attempt."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._has_shaken_hands = False
        self.expects_bare_credentials = False  # version 0 sends them without a request around them

    async def handshake(self, request: SaslHandshakeRequest) -> SaslHandshakeResponse:
        """Agree on the mechanism."""
        session = self._session
        if self._has_shaken_hands or request.mechanism != _MECHANISM:
            session.is_closing = True
            is_again = self._has_shaken_hands
            error = Code.ILLEGAL_SASL_STATE if is_again else Code.UNSUPPORTED_SASL_MECHANISM
            return SaslHandshakeResponse(error=error, mechanisms=[_MECHANISM])
        self._has_shaken_hands = True
        self.expects_bare_credentials = session.header.version == 0
        return SaslHandshakeResponse(mechanisms=[_MECHANISM])

    async def authenticate(self, request: SaslAuthenticateRequest) -> SaslAuthenticateResponse:
        """Check the credentials. Raises Unavailable if the node can't tell whether they exist."""
        session = self._session
        if not self._has_shaken_hands or (session.is_logged_in and session.service.needs_token):
            session.is_closing = True
            return SaslAuthenticateResponse(error=Code.ILLEGAL_SASL_STATE)
        try:
            await self.check(request.credentials)
        except Unauthenticated as error:
            session.is_closing = True
            failed = Code.SASL_AUTHENTICATION_FAILED
            return SaslAuthenticateResponse(error=failed, message=explained(error))
        return SaslAuthenticateResponse()

    async def check(self, credentials: bytes) -> None:
        """Give the session the principal of a token. Raises Unauthenticated, Unavailable."""
        session, service = self._session, self._session.service
        self.expects_bare_credentials = False
        if not service.needs_token:
            return
        token = credentials.rpartition(b"\0")[2].decode("ascii", errors="replace")
        principal = await authenticated(session.gateway, f"Bearer {token}", service.clock)
        if principal is None:
            session.deny("credential", "login")
            if service.refusals.take(session.remote) is None:
                await asyncio.sleep(_SLOW_DOWN_S)
            raise Unauthenticated(
                "the password is not a valid token",
                remedy="use a JobD token as the password; `jobctl token create` makes one",
            )
        if not principal.scopes:
            session.deny("grant", "login")
            raise Unauthenticated(
                "a narrow token can't use the Kafka port",
                remedy="use a token with the scope read or write",
            )
        session.principal = principal
