"""The conventions of webhook senders: delivery ids, response timeouts and test requests.

Rules of this file:
- A delivery is identified by its sender's id, even if the id is not signed, so two deliveries with
  equal bodies both count. Someone who intercepts a delivery from GitHub can therefore replay it;
  HTTPS prevents that.
- The response is sent before the sender stops waiting for it.
- A test request starts nothing.

    sender           id of a delivery                      waits   test
    GitHub, Gitea    X-GitHub-Delivery                     10 s    the event ping
    Bitbucket        X-Request-UUID, else X-Request-Id     10 s    the event diagnostics:ping
    GitLab           Idempotency-Key                       10 s
    Slack            event_id, else its signature           3 s    url_verification, ssl_check
    CloudEvents      source and id, of headers or body
    any other        webhook-id, else Idempotency-Key
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from typing import Any, Final, Literal

import msgspec

Manner = Literal["json", "json_200", "message", "silence"]
FORM: Final = "application/x-www-form-urlencoded"
_ID_CHARS: Final = 256
_CHALLENGE_CHARS: Final = 512
# Bitbucket's own server says X-Request-Id, as many proxies do of what they pass on: it counts only
# beside Bitbucket's X-Event-Key.
_IDS: Final = ("webhook-id", "svix-id", "x-github-delivery", "x-request-uuid", "idempotency-key")
_PINGS: Final = {"x-github-event": "ping", "x-event-key": "diagnostics:ping"}
_CLOUD_EVENT: Final = "application/cloudevents+json"
# Less than they wait: the answer has a way to go.
_PATIENCE_MS: Final = {
    "x-github-event": 8_000,
    "x-event-key": 8_000,
    "x-gitlab-event": 8_000,
    "x-slack-signature": 2_000,
}


def known_by(headers: Mapping[str, str], body: bytes) -> str:
    """Return the id that a sender gives a delivery, "" without one. Names are in lower case."""
    for name in _IDS:
        if id_ := given_id(headers, name):
            return id_
    if "x-event-key" in headers:
        return given_id(headers, "x-request-id")
    source, id_ = headers.get("ce-source", ""), headers.get("ce-id", "")
    if headers.get("content-type", "").lower().startswith(_CLOUD_EVENT):
        source, id_ = field_of(body, "source"), field_of(body, "id")
    return digest_of(f"{source} {id_}") if id_ else ""


def given_id(headers: Mapping[str, str], name: str) -> str:
    """Return the id that a header gives, "" for what can be none."""
    id_ = headers.get(name, "")
    return id_ if len(id_) <= _ID_CHARS and id_.isascii() and id_.isprintable() else ""


def field_of(body: bytes, key: str) -> str:
    """Return a text that stands in a body of JSON, "" without one."""
    try:
        value: Any = msgspec.json.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return ""
    found = value.get(key) if isinstance(value, dict) else None
    return found if isinstance(found, str) and len(found) <= _ID_CHARS else ""


def digest_of(text: str) -> str:
    """Return an id made from a text without revealing it: readers of events see the id."""
    return hashlib.sha256(text.encode()).hexdigest()[:32]


def is_ping(headers: Mapping[str, str]) -> bool:
    """Return whether a sender only tests that somebody answers."""
    return any(headers.get(name) == event for name, event in _PINGS.items())


def answer_to_test(headers: Mapping[str, str], body: Any) -> str:
    """Return what Slack wants to hear before it trusts a receiver, "" where it tests nothing."""
    if "x-slack-signature" not in headers or not isinstance(body, dict):
        return ""
    if body.get("type") == "url_verification" and body.get("challenge"):
        return json.dumps({"challenge": str(body["challenge"])[:_CHALLENGE_CHARS]})
    return "{}" if body.get("ssl_check") == "1" else ""


def manner_of(headers: Mapping[str, str], body: Any) -> Manner:
    """Return how a sender wants to be answered.

    Slack takes nothing but 200. It shows the text of the answer to who typed a command, and takes
    the body of one to an interaction, which is a form too, for an instruction.
    """
    if "x-slack-signature" not in headers:
        return "json"
    if isinstance(body, dict) and "command" in body:
        return "message"
    return "silence" if headers.get("content-type", "").startswith(FORM) else "json_200"


def patience_ms(headers: Mapping[str, str], most_ms: int) -> int:
    """Return how long an answer may wait for what it tells of, at most `most_ms`."""
    return min([most_ms, *(ms for name, ms in _PATIENCE_MS.items() if name in headers)])
