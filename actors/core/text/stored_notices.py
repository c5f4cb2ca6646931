"""Read the warnings that a record holds as sentences, without a code."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.model.notice import Notice, StoredNotice

_COMPARED: Final = 120  # characters, because a record shortens each long text in its middle


def stored_notice(stored: StoredNotice, beside: Iterable[Notice] = ()) -> Notice:
    """Return a notice that was stored in either form. A sentence may repeat one `beside` it."""
    if not isinstance(stored, str):
        return stored
    repeated = (each for each in beside if each.message[:_COMPARED] == stored[:_COMPARED])
    return next(repeated, Notice("other", stored))


def message_of(stored: StoredNotice) -> str:
    """Return a stored notice as one line."""
    return stored if isinstance(stored, str) else stored.message


def without_repeats(detail: str, notices: Iterable[Notice]) -> str:
    """Return a success's `detail` without the notices that earlier releases have added to it."""
    rest = f"; {detail}"
    for notice in notices:
        rest = rest.replace(f"; warning: {notice.message}", "").replace(f"; {notice.text}", "")
    return rest.removeprefix("; ")
