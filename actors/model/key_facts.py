"""How a key of a job spec enters the cache key, as the annotation of its stored field declares.

notify: Annotated[bool, UNCACHED] = False
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any, Final, NamedTuple

import msgspec


class CachePart(NamedTuple):
    """How a field enters the cache key. Without this fact, it enters whole, under its own name."""

    name: str  # by which a user knows the field
    relevant: Callable[[Any], object] | None = None  # picks the part that can affect a result


# For fields that decide when a job runs or whether it succeeds, but not what it produces.
UNCACHED: Final = CachePart("")


class DeclaredKey(NamedTuple):
    """A stored field's default, and its part in the cache key."""

    default: object
    cache: CachePart


@cache
def declared_keys(record: type[msgspec.Struct]) -> dict[str, DeclaredKey]:
    """Return the facts of each field of a spec."""
    declared = {}
    for field in msgspec.structs.fields(record):
        (part,) = getattr(field.type, "__metadata__", (CachePart(field.name),))
        declared[field.name] = DeclaredKey(default_of(field), part)
    return declared


def default_of(field: msgspec.structs.FieldInfo) -> object:
    """Return the value that a field has unless it is set."""
    is_made = field.default_factory is not msgspec.NODEFAULT
    return field.default_factory() if is_made else field.default
