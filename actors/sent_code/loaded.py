"""Remembers where loaded code came from, so that this process can send it on."""

from __future__ import annotations

from types import CellType
from typing import Any, Final, NamedTuple

from actors.sent_code.code import Imported, Source


class Surroundings(NamedTuple):
    """The variables that a statement sees."""

    namespace: dict[str, Any]
    cells: dict[str, CellType]


SOURCES: Final[dict[Source, Surroundings]] = {}  # the latest load of each, oldest first
IMPORTS: Final[dict[Imported, None]] = {}
