"""Opaque pagination cursors. A cursor marks the end of a page and is tied to the list's filters."""

from __future__ import annotations

import base64
import binascii
import hashlib
from collections.abc import Callable
from typing import Any, TypeVar

import msgspec

from actors.core.store.view import Entry
from actors.errors import InvalidInput
from actors.model.keys import Key
from jobd.api.routing.call import Call
from jobd.api.routing.query import ListQuery

T = TypeVar("T")
_Record = TypeVar("_Record")


def make_cursor(last: str, query: ListQuery) -> str:
    """Return the cursor that continues after `last` in a list with these filters."""
    return base64.urlsafe_b64encode(msgspec.msgpack.encode((last, _filters(query)))).decode()


def read_cursor(query: ListQuery) -> str:
    """Return where the last page ended, "" for the first page. Raises InvalidInput."""
    if not query.cursor:
        return ""
    try:
        packed = base64.urlsafe_b64decode(query.cursor)
        last, filters = msgspec.msgpack.decode(packed, type=tuple[str, bytes])
    except (binascii.Error, ValueError, msgspec.DecodeError):
        raise InvalidInput(
            "the cursor is invalid", remedy="Repeat the request without it."
        ) from None
    if filters != _filters(query):
        raise InvalidInput(
            "the cursor belongs to a list with different filters",
            remedy="Repeat the request without it.",
        )
    return last


def read_number(query: ListQuery) -> int:
    """Return where the last page of a list by number ended, 0 for the first page.

    Raises InvalidInput.
    """
    last = read_cursor(query) or "0"
    if not last.isascii() or not last.isdecimal() or len(last) > 18:
        raise InvalidInput(
            "the cursor belongs to another list", remedy="Repeat the request without it."
        )
    return int(last)


def page_of(
    call: Call[Any, None],
    prefix: Key[_Record],
    shown: Callable[[str, Entry[_Record]], T],
    *,
    root: str | None = None,
) -> tuple[list[T], str | None]:
    """Return a page of the records with a prefix, in key order, and the next page's cursor.

    `shown` receives each record's name and entry. The name is the key without `root`, which is the
    whole prefix by default. Raises InvalidInput.
    """
    root = prefix if root is None else root
    query: ListQuery = call.query
    items: list[T] = []
    last = read_cursor(query)
    for key, entry in call.gateway.view.scan(prefix, last and root + last):
        if len(items) == query.limit:
            return items, make_cursor(last, query)
        last = key.removeprefix(root)
        items.append(shown(last, entry))
    return items, None


def _filters(query: ListQuery) -> bytes:
    same = msgspec.structs.replace(
        query, cursor=None, limit=1, min_revision=None, consistency="local"
    )
    return hashlib.blake2b(msgspec.json.encode(same), digest_size=8).digest()
