"""Find out, without sending a token, at which addresses nodes prove that they have their keys."""

from __future__ import annotations

import threading
from collections.abc import Mapping
from contextlib import suppress

from actors.errors import JobdError
from jobd.tls.pinned import pinned_context
from jobd.transport.http_connection import HttpConnection


def responding(pins: Mapping[str, str], timeout_s: float) -> list[str]:
    """Try all URLs at once, and return for each pinned key the URL that responds first."""
    found: dict[str, str] = {}
    pending, changed = dict(pins), threading.Condition()
    for pin in pins.values():
        pinned_context(pin)  # the time to load its code must not count against a node

    def shake_hands(url: str, pin: str) -> None:
        with suppress(JobdError, ValueError):
            HttpConnection(url, "", pin, timeout_s).close()
            found.setdefault(pin, url)
        with changed:
            del pending[url]
            changed.notify()

    for each in pins.items():
        threading.Thread(target=shake_hands, args=each, daemon=True).start()
    with changed:
        changed.wait_for(lambda: set(pending.values()) <= set(found), timeout_s)
    return sorted(found.values())
