"""Authenticate an incoming webhook with its sender's scheme, using the raw bytes of the body.

Rules of this file:
- The body is authenticated exactly as it arrived, before any of it is parsed.
- Comparisons take constant time. All given secrets are tried; there are two during a rotation.
- A signed timestamp must be within `WEBHOOK_WINDOW_S` of the current time, in either direction.
- If the sender signs no id, the delivery is identified by its unsigned id (see `sender.py`).
- The reason for a rejection is logged, and never returned to the sender.

    scheme    proof                                                  delivery
    standard  webhook-signature over id.timestamp.body               webhook-id
    github    X-Hub-Signature-256 or X-Hub-Signature over body       the sender's, else as slack's
    stripe    Stripe-Signature t=…,v1=… over t.body                  the event's id
    slack     X-Slack-Signature over v0:timestamp:body               event_id, else by the signature
    bearer    the secret itself: Authorization or X-Gitlab-Token     the sender's, if any
    none      nothing                                                the sender's, if any
"""

from __future__ import annotations

import base64
import binascii
import hashlib
import hmac
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Final, Literal, NamedTuple, get_args

from actors import limits
from actors.core.webhook.sender import digest_of, field_of, given_id, known_by
from actors.core.webhook.signature import received_key, sign
from actors.errors import InvalidInput

Scheme = Literal["standard", "github", "stripe", "slack", "bearer", "none"]
SCHEMES: Final[tuple[str, ...]] = get_args(Scheme)
_DIGITS: Final = 12


class Proven(NamedTuple):
    """It is from whom it should be. `delivery` "" is one that can't be told from others."""

    delivery: str


class Unproven(NamedTuple):
    """It is not; `why` is for the log."""

    why: str


def prove(
    scheme: str, secrets: Sequence[str], headers: Mapping[str, str], body: bytes, now_s: int
) -> Proven | Unproven:
    """Prove a request. Names of headers may be in any case."""
    headers = {name.lower(): value for name, value in headers.items()}
    match scheme:
        case "standard":
            return _standard(secrets, headers, body, now_s)
        case "github":
            return _github(secrets, headers, body)
        case "stripe":
            return _stripe(secrets, headers, body, now_s)
        case "slack":
            return _slack(secrets, headers, body, now_s)
        case "bearer":
            return _bearer(secrets, headers, body)
        case "none":
            return Proven(known_by(headers, body))
    return Unproven(f"the scheme {scheme} is not known")


def _standard(
    secrets: Sequence[str], headers: Mapping[str, str], body: bytes, now_s: int
) -> Proven | Unproven:
    prefix = "webhook" if "webhook-id" in headers else "svix"  # the names before the standard
    id_, stamp = given_id(headers, f"{prefix}-id"), headers.get(f"{prefix}-timestamp", "")
    if not id_ or "." in id_:
        return Unproven("webhook-id is missing or invalid")
    late = _out_of_window(stamp, now_s)
    if late:
        return Unproven(late)
    given = headers.get(f"{prefix}-signature", "").split()
    wanted, why = [], "no signature is valid"
    for secret in secrets:
        try:
            wanted.append(sign(received_key(secret), id_, int(stamp), body))
        except InvalidInput as error:
            why = error.message
    return Proven(id_) if _any_equal(given, wanted) else Unproven(why)


def _github(secrets: Sequence[str], headers: Mapping[str, str], body: bytes) -> Proven | Unproven:
    """GitHub, and who signs likewise: Gitea, Forgejo, and Bitbucket under the older name."""
    given = headers.get("x-hub-signature-256") or headers.get("x-hub-signature", "")
    wanted = ["sha256=" + _hex(secret, body) for secret in secrets]
    if not _any_equal([given], wanted):
        return Unproven("no signature is valid" if given else "it is not signed")
    return Proven(known_by(headers, body) or digest_of(given))


def _stripe(
    secrets: Sequence[str], headers: Mapping[str, str], body: bytes, now_s: int
) -> Proven | Unproven:
    parts = [part.strip().partition("=") for part in headers.get("stripe-signature", "").split(",")]
    stamp = next((value for name, _, value in parts if name == "t"), "")
    late = _out_of_window(stamp, now_s)
    if late:
        return Unproven(late)
    given = [value for name, _, value in parts if name == "v1"]
    wanted = [_hex(secret, stamp.encode() + b"." + body) for secret in secrets]
    if not _any_equal(given, wanted):
        return Unproven("no signature is valid")
    signature = next(value for value in given if value in wanted)
    return Proven(field_of(body, "id") or digest_of(signature))


def _slack(
    secrets: Sequence[str], headers: Mapping[str, str], body: bytes, now_s: int
) -> Proven | Unproven:
    stamp = headers.get("x-slack-request-timestamp", "")
    late = _out_of_window(stamp, now_s)
    if late:
        return Unproven(late)
    given = headers.get("x-slack-signature", "")
    wanted = ["v0=" + _hex(secret, b"v0:" + stamp.encode() + b":" + body) for secret in secrets]
    if not _any_equal([given], wanted):
        return Unproven("no signature is valid")
    return Proven(field_of(body, "event_id") or digest_of(given))


def _bearer(secrets: Sequence[str], headers: Mapping[str, str], body: bytes) -> Proven | Unproven:
    if not _any_equal(_shown_secrets(headers), secrets):
        return Unproven("no secret matches")
    return Proven(known_by(headers, body))


def _shown_secrets(headers: Mapping[str, str]) -> list[str]:
    """Return what a request shows as its secret: a bearer token, a password, GitLab's token."""
    kind, _, shown = headers.get("authorization", "").partition(" ")
    given = [headers["x-gitlab-token"]] if "x-gitlab-token" in headers else []
    if kind.lower() == "bearer":
        given.append(shown.strip())
    elif kind.lower() == "basic":  # the sender took it from a URL: https://hook:SECRET@host/…
        with suppress(binascii.Error, UnicodeDecodeError):
            given.append(base64.b64decode(shown.strip()).decode().partition(":")[2])
    return given


def _out_of_window(stamp: str, now_s: int) -> str:
    if not (stamp.isascii() and stamp.isdecimal()) or len(stamp) > _DIGITS:
        return "its timestamp is missing or invalid"
    off_s = abs(int(stamp) - now_s)
    return (
        f"its timestamp is {off_s} s off the current time"
        if off_s > limits.WEBHOOK_WINDOW_S
        else ""
    )


def _any_equal(given: Sequence[str], wanted: Sequence[str]) -> bool:
    """Compare every pair in constant time, so that the duration reveals no near match."""
    equal = False
    for one in given:
        for other in wanted:
            equal |= hmac.compare_digest(one.encode(), other.encode())
    return equal


def _hex(secret: str, signed: bytes) -> str:
    return hmac.digest(secret.encode(), signed, hashlib.sha256).hex()
