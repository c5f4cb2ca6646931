"""Decide whether a program may take the result of a query that was cut off."""

from __future__ import annotations

from actors import limits
from actors.errors import TooLarge


def check_complete(rows: int, max_rows: int | None, *, is_truncated: bool) -> None:
    """Raise TooLarge if a result lacks rows, unless the caller's own `max_rows` has cut it off."""
    if not is_truncated or rows == max_rows:
        return
    limit = f"{limits.QUERY_BYTES:,} bytes (QUERY_BYTES)"
    if rows == limits.QUERY_ROWS:
        limit = f"{limits.QUERY_ROWS:,} rows (QUERY_ROWS)"
    raise TooLarge(
        f"the query's result has more than {limit}",
        remedy="Select fewer rows or columns, or fetch parts with ORDER BY, LIMIT and OFFSET.",
    )
