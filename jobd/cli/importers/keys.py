"""The entries of the tables that tell importers how to handle each key of a file.

A key either has an equivalent in JobD (`same`), is mentioned in the report (`noted`), or causes its
object to be left out (`refused`). `docs/reference/import.md` is generated from these tables.

The tables have all documented keys of each format, because a silently dropped key could make a job
run at the wrong time or without its limits. Refuse a key if an approximation would run something
different.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, Literal, NamedTuple


class Key(NamedTuple):
    """`says` names the equivalent, or explains why there is none. `usual` values get no report."""

    answer: Literal["same", "noted", "refused"]
    says: str
    usual: tuple[Any, ...] = ()


Keys = Mapping[str, Key]
_NOTHING: Final = "no equivalent"


def same(says: str) -> Key:
    """Return the entry for a key that has the equivalent `says`."""
    return Key("same", says)


def noted(says: str = _NOTHING, *, usual: tuple[Any, ...] = ()) -> Key:
    """Return the entry for a key that is reported and then ignored."""
    return Key("noted", says, usual)


def refused(says: str, *, usual: tuple[Any, ...] = ()) -> Key:
    """Return the entry for a key that can't be ignored, so that its object is left out."""
    return Key("refused", says, usual)
