"""The port through which a node talks to an identity provider."""

from __future__ import annotations

from collections.abc import Callable
from typing import Annotated, Any, Protocol

import msgspec

from actors.model.provider import ClientAuth


class Discovery(msgspec.Struct, frozen=True):
    """A provider's discovery document. That of a CI system may have no endpoints."""

    issuer: str
    jwks_uri: str
    authorization_endpoint: str = ""
    token_endpoint: str = ""
    userinfo_endpoint: str = ""
    token_endpoint_auth_methods_supported: tuple[str, ...] = ("client_secret_basic",)
    scopes_supported: tuple[str, ...] = ()
    authorization_response_iss_parameter_supported: bool = False


class Redeemed(msgspec.Struct, frozen=True):
    """The successful response of a token endpoint."""

    id_token: Annotated[str, msgspec.Meta(min_length=1)]
    access_token: str = ""


class ProviderPort(Protocol):
    """One provider. Every method raises Unavailable if the provider can't be used."""

    async def discover(self) -> Discovery:
        """Return the discovery document."""

    async def redeem(
        self, form: dict[str, str], client_secret: str, method: ClientAuth | None = None
    ) -> Redeemed:
        """Send a code to the token endpoint. Raises Unauthenticated."""

    async def userinfo(self, access_token: str) -> dict[str, Any]:
        """Return the claims from the userinfo endpoint."""

    async def verify(self, id_token: str) -> dict[str, Any]:
        """Check only the signature, and return the claims. Raises Unauthenticated."""


ProviderPorts = Callable[[str, str], ProviderPort]  # given the issuer and its CA
