"""Build the HTTP request of a delivery: its body, its signature and its hook's headers."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from actors import limits
from actors.core.security.fetch_port import Outgoing
from actors.core.security.url_policy import parse_url
from actors.core.trigger.deliveries import webhook_id
from actors.core.webhook.body import write_body
from actors.core.webhook.signature import signed_headers
from actors.errors import InvalidInput, TooLarge
from actors.model.hook import Delivery, Sending

_TYPE: Final = "Content-Type"
_PATH: Final = 8  # a shorter one is too common a text


def outgoing(
    key: str,
    sending: Sending,
    delivery: Delivery,
    *,
    open_secret: Callable[[str], str],
    source: str,
    now_s: int,
) -> Outgoing:
    """Return what to send.

    Raises TooLarge, and for its secrets NotFound, SealingKeyLost, InvalidInput.
    """
    written = write_body(sending, delivery.event, source=source, is_cut=delivery.is_cut)
    if len(written.body) > limits.HOOK_BODY_BYTES:
        raise TooLarge(
            f"the body is {len(written.body)} bytes; the limit is {limits.HOOK_BODY_BYTES} "
            "(HOOK_BODY_BYTES), so put less of the event into the hook's `body`"
        )
    secrets = [open_secret(name) for name in sending.secrets]
    given = dict(sending.headers)
    headers = {_TYPE: given.pop(_TYPE, written.content_type)}
    headers |= signed_headers(secrets, webhook_id(key), now_s, written.body)
    if delivery.event.trace:
        headers["traceparent"] = delivery.event.trace
    url = _url(sending, open_secret)
    private = {name: open_secret(secret) for name, secret in sending.secret_headers.items()}
    return Outgoing(
        url,
        headers,
        {**given, **private},
        written.body,
        sending.timeout_ms,
        (*private.values(), *(_telling(url) if sending.url_secret else ())),
    )


def _telling(url: str) -> Iterator[str]:
    """Yield what an answer would repeat of a URL that is a secret: all of it, or its path."""
    yield url
    path = url.partition("://")[2].partition("/")[2]
    if len(path) >= _PATH:
        yield path


def _url(sending: Sending, open_secret: Callable[[str], str]) -> str:
    if not sending.url_secret:
        return sending.url
    try:
        return parse_url(open_secret(sending.url_secret).strip()).text
    except InvalidInput:  # what it says repeats the URL, for everybody who reads the ledger
        raise InvalidInput(
            f"the secret {sending.url_secret} does not contain a usable URL"
        ) from None
