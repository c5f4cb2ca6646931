"""Describe the columns of a list, without loading the code that draws them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Generic, NamedTuple, TypeVar

Item = TypeVar("Item", contravariant=True)
Cell = Callable[[Item], str | None]
Column = tuple[str, Cell[Item]]


class Layout(NamedTuple, Generic[Item]):
    """How a list looks on a terminal. It refers to columns by their titles."""

    columns: Sequence[Column[Item]] = ()  # replaces the columns that a pipe gets
    cells: Mapping[str, Cell[Item]] = {}  # replaces the cells of single columns
    titles: Mapping[str, str] = {}  # replaces single titles
    hide: Sequence[str] = ()  # the columns that only pipes and `-o wide` get
    drop: Sequence[str] = ()  # the columns that may go, beginning with the least important
    drop_last: Sequence[str] = ()  # the columns to go if shortening fails; then the rightmost
    shorten: Sequence[str] = ()  # the columns with text that nobody will paste
    empty: str = ""  # the sentence for an empty list
    create: str = ""  # the command that creates the first entry
