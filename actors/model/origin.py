"""Where work was sent from."""

from __future__ import annotations

import msgspec


class Origin(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A folder on the sender's machine. If Git tracks it, `has_edits` compares it with `commit`."""

    folder: str
    commit: str = ""
    has_edits: bool = False
