"""`module/<name>`: a JavaScript module that jobs refer to by name. Its code is stored as a blob."""

from __future__ import annotations

import msgspec


class Module(msgspec.Struct, frozen=True, array_like=True):
    """A module as it is now. Jobs keep the content that they were accepted with."""

    digest: str  # of its code and what that imports, as JSON
    size_bytes: int
    updated_ms: int
    set: str = ""  # the file set that holds the code of a large module
