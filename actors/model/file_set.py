"""`fileset/<digest>`: the size of a file set and the nodes that hold it. Its bytes are on disk."""

from __future__ import annotations

from typing import Literal

import msgspec

Copies = Literal["none", "one", "majority"]


class FileSet(msgspec.Struct, frozen=True, array_like=True):
    """A file set that at least one node has stored.

    `copies` says how many voters must hold the set while it is in use. `idle_since_ms` is the time
    since which nothing has referred to the set, or 0 while it is in use.
    """

    size_bytes: int
    files: int
    holders: tuple[str, ...]
    copies: Copies = "none"
    idle_since_ms: int = 0


class FileTimes(msgspec.Struct, frozen=True, array_like=True):
    """`filetimes/<digest>`: the encoded modification times with which a set was last sent."""

    data: bytes
