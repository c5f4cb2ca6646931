"""The line at which a script has stopped."""

from __future__ import annotations

import msgspec


class FailedLine(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A line that ended with this status. `file` is the shell's name for the line's source."""

    status: int
    number: int
    file: str
