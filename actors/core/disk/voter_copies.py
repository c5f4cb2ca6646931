"""The messages and the port with which a worker copies ended logs and large outputs to a voter.

An *original* is a log or an output. It consists of numbered *parts*: the chunks of a log, or the
one file of an output. The worker sends the parts in pieces. The store has no record of any of this.

Rules:
- An original enters the worker's outbox before the job supervisor may forget its attempt, and
  leaves it when a voter has all of it, or when the original itself has been deleted.
- A voter adds a piece only at the position where its copy ends, and always answers with that
  position. Lost and repeated messages and restarts of either node therefore need no other care.
- Readers see a copy only when it is complete.
- The copy of an output is named by its digest, so it can't be mistaken for the output of another
  attempt of the same task.
- The log of a running attempt with `copy_every` is a separate original, which is sent again
  whenever it has grown. Its copy is readable at once, and goes when the ended log has arrived.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar, Final, Protocol

import msgspec

RUNNING_LOG: Final = "running"  # the `digest` of a running attempt's log

Position = tuple[int, int]  # the number of a part, and an offset in it
START: Final[Position] = (0, 0)


class Original(msgspec.Struct, frozen=True, array_like=True):
    """An attempt's output if it has a `digest`, and otherwise its log."""

    attempt: str
    ended_ms: int  # the age of the copy counts from this time too
    digest: str = ""


class Piece(msgspec.Struct, frozen=True, array_like=True):
    """The bytes of an original that follow the position `after`. They all belong to one part."""

    original: Original
    after: Position
    part: int
    size_bytes: int
    is_last: bool
    next_seq: int = 0  # at the end of a log
    summary: bytes = b""  # with the last piece of a large log


class CopyPieces(msgspec.Struct, frozen=True):
    """To a voter: add these pieces, whose bytes are concatenated in `data`.

    Answered with PiecesCopied.
    """

    bulk: ClassVar = "data"

    pieces: tuple[Piece, ...]
    data: bytes


class PiecesCopied(msgspec.Struct, frozen=True):
    """For each piece, where the voter's copy now ends, or None if the voter needs no more of it."""

    positions: tuple[Position | None, ...]


class ReadOutputCopy(msgspec.Struct, frozen=True):
    """Answered with OutputBytes from this node's copy of an output, or fails with NotFound."""

    job_id: str
    task: int
    digest: str
    offset: int


class OutputBytes(msgspec.Struct, frozen=True):
    """The next bytes of an output. They are empty at its end."""

    bulk: ClassVar = "data"

    data: bytes


VOTER_COPY_TYPES: Final = (CopyPieces, OutputBytes, PiecesCopied, ReadOutputCopy)

Progress = Mapping[Original, Position | None]


class Outbox(Protocol):
    """The originals on this node that no voter has yet. Methods block, and raise JobdError."""

    def add(self, original: Original) -> None:
        """Note that an original needs a copy. A repeat changes nothing."""

    def next_pieces(self, progress: Progress) -> CopyPieces | None:
        """Take note of a voter's last answer, and return what to send next, oldest first."""

    def close(self) -> None:
        """Release the files."""


class Inbox(Protocol):
    """The copies that this node receives. Methods block, and raise JobdError."""

    def receive(self, message: CopyPieces) -> PiecesCopied:
        """Add pieces to their copies. Raises ReadOnly if the disk is nearly full."""

    def read_output(self, asked: ReadOutputCopy) -> OutputBytes:
        """Return bytes of a complete copy. Raises NotFound."""

    def forget(self, job_id: str) -> None:
        """Delete the partial copies of a deleted job, and ignore pieces that are still to come."""

    def prune(self) -> None:
        """Delete the partial copies that have not grown for `PARTIAL_COPY_KEEP_S`."""
