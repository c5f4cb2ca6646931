"""The messages with which other parts of a node read the use of the retention budget."""

from __future__ import annotations

import msgspec


class GetUsage(msgspec.Struct, frozen=True):
    """Answered with a Usage, once the evictor's index is complete or after a few seconds."""


class Usage(msgspec.Struct, frozen=True):
    """How much of the budget is in use."""

    used_bytes: int
