"""Check the claims of an ID token whose signature is valid (OpenID Connect Core, 3.1.3.7)."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec

from actors import limits
from actors.core.store.view import View
from actors.errors import Unauthenticated
from actors.model import keys
from actors.model.provider import Provider

_SPELLINGS: Final = {"accounts.google.com": "https://accounts.google.com"}  # Google uses both
_VERIFICATIONS: Final = ("email_verified", "xms_edov")  # Entra sends only the second


class _Standard(msgspec.Struct, frozen=True):
    iss: str
    sub: Annotated[str, msgspec.Meta(min_length=1, max_length=1024)]
    aud: str | list[str]
    exp: float
    iat: float
    nbf: float = 0
    azp: str | None = None
    nonce: str | None = None


def is_same_issuer(one: str, other: str) -> bool:
    """Compare issuers as an admin writes them: with or without Authentik's trailing slash."""
    return one.removesuffix("/") == other.removesuffix("/")


def check_claims(
    view: View, provider: Provider, claims: dict[str, Any], *, issuer: str, nonce: str, now_ms: int
) -> None:
    """Raise Unauthenticated unless the token is for this sign-in. A CI system has no `nonce`."""
    try:
        token = msgspec.convert(claims, _Standard)
    except msgspec.ValidationError as error:
        raise _rejected(f"has invalid claims: {error}", "Send an ID token.") from None
    if _SPELLINGS.get(token.iss, token.iss) != issuer:
        raise _rejected(f"has the issuer {token.iss[:200]!r}", f"Get an ID token from {issuer}.")
    _check_audience(provider, token)
    if not provider.for_people and (token.nonce or _is_for_people(view, provider, token)):
        raise _rejected(
            "belongs to a person's sign-in, so it can't be exchanged directly",
            "Run `jobctl login --sso` without --id-token. Give a CI system its own audience.",
        )
    if (token.nonce or "") != nonce:
        raise _rejected("doesn't have the nonce of this sign-in", "Sign in again.")
    now_s, clocks = now_ms / 1000, "Get a new one, and check the clocks of the node and provider."
    if token.exp <= now_s - limits.SSO_CLOCK_SKEW_S:
        raise _rejected("has expired", clocks)
    if max(token.iat, token.nbf) > now_s + limits.SSO_CLOCK_SKEW_S:
        raise _rejected("is not valid yet", clocks)


def with_userinfo(claims: dict[str, Any], userinfo: dict[str, Any]) -> dict[str, Any]:
    """Add the claims that an ID token lacks (Core, 5.3.2). Raises Unauthenticated."""
    if userinfo.get("sub") != claims["sub"]:
        raise _rejected("is for another account than the provider's userinfo", "Sign in again.")
    is_complete = is_email_verified(claims) is not None or "email" not in userinfo
    source = claims if "email" in claims and is_complete else userinfo
    together = ("email", *_VERIFICATIONS)  # one source must not vouch for the other's address
    return userinfo | claims | {name: source.get(name) for name in together}


def is_email_verified(claims: dict[str, Any]) -> bool | None:
    """Return whether the provider has verified the email address, or None if it doesn't say."""
    said = [claims[name] for name in _VERIFICATIONS if claims.get(name) is not None]
    return texts_of(said[0]) in (("true",), ("1",)) if said else None


def texts_of(value: object) -> tuple[str, ...]:
    """Return a claim's values as text. Providers differ in whether they quote `true` and ids."""
    if isinstance(value, dict):  # as Zitadel sends roles
        return tuple(key for key, each in value.items() if each is True or isinstance(each, dict))
    values = value if isinstance(value, list) else [value]
    scalars = (each for each in values if isinstance(each, str | int))
    return tuple(each if isinstance(each, str) else str(each).lower() for each in scalars)


def claims_for_log(claims: dict[str, Any]) -> str:
    """Describe the claims to an admin, shortest first. `_claim_sources` may hold credentials."""
    shown = (f"{name!r}: {value!r}" for name, value in claims.items() if name != "_claim_sources")
    return ", ".join(sorted(shown, key=len))[: limits.SSO_LOGGED_CHARS]


def _check_audience(provider: Provider, token: _Standard) -> None:
    audiences = {token.aud} if isinstance(token.aud, str) else set(token.aud)
    remedy = f"Request an ID token whose only audience is {provider.audience}."
    if provider.audience not in audiences:
        raise _rejected("is meant for another audience", remedy)
    # In a workload's token, `azp` names the workload.
    needs_party = len(audiences) > 1 or (provider.for_people and token.azp is not None)
    if needs_party and token.azp != provider.audience:
        raise _rejected("doesn't name JobD as its authorized party (azp)", remedy)


def _is_for_people(view: View, provider: Provider, token: _Standard) -> bool:
    return any(
        entry.record.for_people
        and is_same_issuer(entry.record.issuer, provider.issuer)
        and entry.record.audience in (provider.audience, token.azp)
        for _, entry in view.scan(keys.PROVIDERS)
    )


def _rejected(why: str, remedy: str) -> Unauthenticated:
    return Unauthenticated(f"the ID token {why}", remedy=remedy)
