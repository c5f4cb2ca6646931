"""The usual cells of a list on a terminal. Each function takes the name of an item's field."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from actors.core.text.sizes import size_text
from jobd.cli.base.drawing import words
from jobd.cli.base.drawing.layout import Cell


def text(field: str) -> Cell[Mapping[str, Any]]:
    """Show a field, unless it is empty or zero."""
    return lambda item: str(item.get(field) or "")


def short_id(field: str = "id") -> Cell[Mapping[str, Any]]:
    """Show the short form of an id."""
    return lambda item: words.short(item[field])


def state(field: str = "state") -> Cell[Mapping[str, Any]]:
    """Show a state with its symbol."""
    return lambda item: words.state_label(item[field])


def relative(field: str) -> Cell[Mapping[str, Any]]:
    """Show a time as `3m ago` or `in 14h`."""
    return lambda item: words.relative(item[field])


def when(field: str, *, seconds: bool = False) -> Cell[Mapping[str, Any]]:
    """Show a local date and time."""
    return lambda item: words.when(item[field], seconds=seconds)


def size(field: str = "size_bytes") -> Cell[Mapping[str, Any]]:
    """Show a number of bytes with its unit, if the number is known."""
    return lambda item: "" if item[field] is None else size_text(item[field])
