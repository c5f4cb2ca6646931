"""The messages that the `/files` actors of different nodes exchange."""

from __future__ import annotations

from typing import ClassVar, Final

import msgspec


class ReadChunks(msgspec.Struct, frozen=True):
    """Answered with ChunkData of about `most_bytes`, or fails if the first chunk isn't there.

    `offset` continues a first chunk that didn't fit.
    """

    digests: tuple[str, ...]
    most_bytes: int
    offset: int = 0


class ChunkData(msgspec.Struct, frozen=True):
    """The first requested chunks, one after the other, and the whole size of each.

    The data of a single chunk may be only a part of it.
    """

    bulk: ClassVar = "data"

    sizes: tuple[int, ...]
    data: bytes


class CopySet(msgspec.Struct, frozen=True):
    """Make a voter fetch and hold a set. Answered with SetCopied when it does, or after a while."""

    digest: str


class TakeSet(msgspec.Struct, frozen=True):
    """Like CopySet, for an evacuation: the node deletes no result to make room for the set."""

    digest: str


class AskFileRoom(msgspec.Struct, frozen=True):
    """Answered with FileRoom."""


class FileRoom(msgspec.Struct, frozen=True):
    """How many more bytes of files fit on a node before it has to delete any."""

    size_bytes: int


class SetCopied(msgspec.Struct, frozen=True):
    """How far the copy of a set has got. Ask again until the node holds it."""

    is_held: bool
    done_bytes: int


FILE_TYPES: Final = (AskFileRoom, ChunkData, CopySet, FileRoom, ReadChunks, SetCopied, TakeSet)
