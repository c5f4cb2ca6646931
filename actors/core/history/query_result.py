"""The result of an SQL query, which clients load without the rest of the history."""

from __future__ import annotations

from typing import Any

import msgspec


class QueryResult(msgspec.Struct, frozen=True):
    """A query's columns, their types, and its rows. `truncated` is true if rows were left out.

    `behind` is true if the history can't be written, and may lack the newest jobs and events.
    """

    columns: list[str]
    types: list[str]
    rows: list[list[Any]]
    truncated: bool
    behind: bool = False
