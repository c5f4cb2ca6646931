"""The base class of every list that the API returns in pages."""

from __future__ import annotations

from typing import Generic, TypeVar

import msgspec

_T = TypeVar("_T")


class Page(msgspec.Struct, Generic[_T], frozen=True):
    """The response to a ListQuery. Each list has a subclass, which gives it its name in OpenAPI."""

    items: list[_T]
    next_cursor: str | None
