"""Check the signature of an ID token with joserfc, which the extra `sso` installs."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final

import msgspec

from actors.errors import Unauthenticated

# With a symmetric algorithm, everybody who knows the client secret could sign tokens.
_ALGORITHMS: Final = (
    *(f"{family}{bits}" for family in ("RS", "PS", "ES") for bits in (256, 384, 512)),
    "EdDSA",
    "Ed25519",
)
_PUBLIC_FIELDS: Final = ("kty", "use", "alg", "n", "e", "crv", "x", "y")
_KEYS_TRIED: Final = 10  # for a token that doesn't name its key


def signed_claims(id_token: str, keys: list[dict[str, Any]]) -> dict[str, Any] | None:
    """Return the claims if one of the keys has signed them. Blocks. Raises Unauthenticated."""
    from joserfc import jwk, jws
    from joserfc.errors import JoseError

    malformed = (JoseError, ValueError, TypeError, LookupError, AttributeError, RecursionError)
    registry = jws.JWSRegistry(algorithms=_ALGORITHMS, strict_check_header=False)
    try:
        token = jws.extract_compact(id_token.encode(), registry=registry)
        algorithm, key_id = token.headers()["alg"], token.headers().get("kid")
        claims = msgspec.json.decode(token.payload, type=dict[str, Any])
    except malformed:
        raise Unauthenticated(
            "the ID token is not a signed JWT",
            remedy="Send the whole token, and turn off the encryption of tokens at the provider.",
        ) from None
    if algorithm not in _ALGORITHMS:
        raise Unauthenticated(
            f"the ID token uses the algorithm {str(algorithm)[:20]!r}, which JobD doesn't accept",
            remedy="Set the provider to RS256 or ES256. In Authentik, select a signing key.",
        )
    for key in [key for key in keys if key_id in (None, key.get("kid"))][:_KEYS_TRIED]:
        with suppress(*malformed):  # the key is of another type, or is meant for encryption
            public = jwk.import_key({name: key[name] for name in _PUBLIC_FIELDS if name in key})
            if jws.validate_compact(token, public, registry=registry):
                return claims
    return None
