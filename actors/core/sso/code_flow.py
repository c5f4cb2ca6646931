"""The authorization code flow with PKCE, without any state on the node.

The client keeps a secret verifier, `<Unix milliseconds>.<random>`. The challenge, the state, the
nonce and the id of the future token are all derived from it. Any node can therefore finish a
sign-in, but only for the client that started it, and a second try finds its token's id taken.
"""

from __future__ import annotations

import base64
import hashlib
from typing import Final, NamedTuple
from urllib.parse import urlencode

from actors import limits
from actors.core.sso.port import Discovery
from actors.errors import Conflict, Unauthenticated
from actors.model.ids import make_id
from actors.model.provider import Provider

VERIFIER_PATTERN: Final = r"^[0-9]{1,14}\.[0-9a-f]{64}$"


class CodeFlow(NamedTuple):
    """One attempt to sign in."""

    verifier: str
    redirect_uri: str

    @property
    def state(self) -> str:
        """The value by which the client recognizes the provider's redirect."""
        return self._digest("state").hex()

    @property
    def nonce(self) -> str:
        """The value that the ID token must repeat."""
        return self._digest("nonce").hex()

    def token_id(self, now_ms: int) -> str:
        """Return the id of the token that the flow creates. Raises Unauthenticated."""
        started_ms = int(self.verifier.partition(".")[0])
        if abs(now_ms - started_ms) > limits.SSO_SIGN_IN_S * 1000:
            raise Unauthenticated(
                f"this sign-in took more than {limits.SSO_SIGN_IN_S // 60} minutes",
                remedy="Sign in again.",
            )
        return make_id(started_ms, int.from_bytes(self._digest("token")[:10]))

    def url(self, provider: Provider, discovery: Discovery) -> str:
        """Return the provider's page on which the person signs in. Raises Conflict."""
        endpoint = discovery.authorization_endpoint
        if not (endpoint and discovery.token_endpoint):
            raise Conflict(
                f"{provider.issuer} has no page on which people can sign in",
                remedy="For a CI system, give the provider an `audience` instead of a `client_id`.",
            )
        query = {
            "response_type": "code",
            "client_id": provider.audience,
            "redirect_uri": self.redirect_uri,
            "scope": " ".join(dict.fromkeys(("openid", *_scopes(provider, discovery)))),
            "state": self.state,
            "nonce": self.nonce,
            "code_challenge": base64.urlsafe_b64encode(self._digest("")).decode().rstrip("="),
            "code_challenge_method": "S256",
        }
        return f"{endpoint}{'&' if '?' in endpoint else '?'}{urlencode(query)}"

    def form(self, provider: Provider, code: str) -> dict[str, str]:
        """Return the request that exchanges a code for an ID token."""
        return {
            "grant_type": "authorization_code",
            "client_id": provider.audience,
            "code": code,
            "code_verifier": self.verifier,
            "redirect_uri": self.redirect_uri,
        }

    def _digest(self, purpose: str) -> bytes:
        return hashlib.sha256((purpose + self.verifier).encode()).digest()


def _scopes(provider: Provider, discovery: Discovery) -> tuple[str, ...]:
    if provider.request_scopes is not None:
        return provider.request_scopes
    needs_groups = any("groups" in rule.claims for rule in provider.rules)
    if needs_groups and "groups" in discovery.scopes_supported:
        return "email", "profile", "groups"
    return "email", "profile"
