"""Format API timestamps: RFC 3339 in UTC, with milliseconds."""

from __future__ import annotations

from datetime import UTC, datetime
from functools import lru_cache
from typing import Annotated

from msgspec import Meta

Stamp = Annotated[str, Meta(extra_json_schema={"format": "date-time"})]


def stamp(ms: int) -> str:
    """Return Unix milliseconds as `2026-12-01T09:00:00.000Z`."""
    return f"{_second(ms // 1000)}.{ms % 1000:03d}Z"


@lru_cache(maxsize=64)
def _second(unix_s: int) -> str:
    return f"{datetime.fromtimestamp(unix_s, UTC):%Y-%m-%dT%H:%M:%S}"


def stamp_or_none(ms: int) -> str | None:
    """Return the stamp of a moment, None for 0: it has not come."""
    return stamp(ms) if ms else None
