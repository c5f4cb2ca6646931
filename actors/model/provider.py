"""`provider/<name>`: an OpenID Connect provider, and the rules for its accounts."""

from __future__ import annotations

from typing import Literal

import msgspec

ClientAuth = Literal["basic", "basic_unencoded", "post"]


class Rule(msgspec.Struct, frozen=True, array_like=True):
    """Gives `scopes` or the grants in `only`, if each of the claims has one of its values."""

    claims: dict[str, tuple[str, ...]]
    scopes: tuple[str, ...]
    only: tuple[str, ...]


class Provider(msgspec.Struct, frozen=True, array_like=True):
    """A provider serves either people or a CI system. For people, `audience` is the client id."""

    issuer: str
    audience: str
    for_people: bool
    rules: tuple[Rule, ...]
    ttl_ms: int
    secret: str = ""  # the name of the secret that holds the client secret
    ca: str = ""  # in PEM; replaces the system's CAs
    request_scopes: tuple[str, ...] | None = None  # besides `openid`; None: JobD chooses
    client_auth: ClientAuth | None = None  # None: the discovery document decides
    name_claim: str = ""
    trust_email: bool = False
