"""Integrity checks for the on-disk state, which prove that its rows are the ones written.

Rules:

- Each row carries the CRC-32C of its key, revision and value.
- The `Mark` is written in the same atomic batch as the rows. It holds their count and the sum of
  their digests modulo 2**128, which reveals any missing, extra or changed row. The sum needs no
  ordering or rescan: a batch adds its new rows and subtracts those that it replaces (AdHash:
  Bellare and Micciancio, EUROCRYPT 1997). It detects accidents, not forgery.
- The same revision and rows give the same digest in every storage engine.
"""

from __future__ import annotations

import hashlib
import struct
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import Final, NamedTuple

import google_crc32c
import msgspec

from actors.core.disk.ports import Row, StoredState
from actors.errors import Corrupt, DataDirectory

FORMAT: Final = 1
_MODULUS: Final = 1 << 128
_PLACE: Final = struct.Struct(">QI")
_CRC: Final = struct.Struct(">I")
REMEDY: Final = "Restore the data directory from a backup, or import an export of the state."

Stored = tuple[int, bytes, int]  # a row's revision, value and checksum


class Mark(NamedTuple):
    """Where an image stands: what it holds of log, history and consensus, and what adds up."""

    applied_index: int
    revision: int
    sessions: bytes
    keys: int
    total: int
    position: bytes = b""

    @property
    def digest(self) -> str:
        """Revision, number of keys and the sum of the row digests, equal in every engine."""
        return f"{self.revision}-{self.keys}-{self.total:032x}"


EMPTY: Final = Mark(0, 0, b"", 0, 0)


def row_check(key: bytes, revision: int, value: bytes) -> int:
    """Return the CRC-32C of a row's key, revision and value."""
    return int(google_crc32c.value(b"".join((revision.to_bytes(8, "big"), key, b"\0", value))))


def _row_sum(key: bytes, revision: int, check: int) -> int:
    place = _PLACE.pack(revision, check)
    return int.from_bytes(hashlib.blake2b(place + key, digest_size=16).digest(), "big")


class Engine(ABC):
    """The part of a StateStore that keeps the mark. A subclass stores the rows."""

    def __init__(self) -> None:
        self._mark = EMPTY

    def load(self) -> StoredState:
        """Return the image. Raises Corrupt, also at the end of the rows when they don't add up."""
        mark = self._mark
        rows = _checked_rows(mark, self._all())
        return StoredState(mark.applied_index, mark.revision, mark.sessions, rows, mark.position)

    def write(
        self,
        rows: Iterable[Row],
        *,
        applied_index: int,
        revision: int,
        sessions: bytes,
        position: bytes,
    ) -> None:
        """Write rows and the mark in one atomic batch, not yet durable.

        Raises ReadOnly with nothing written, StorageFailed, Corrupt.
        """
        batch = {row.key.encode(): row for row in rows}  # the last row of each key wins
        puts = {
            key: (row.revision, row.value, row_check(key, row.revision, row.value))
            for key, row in batch.items()
            if row.value is not None
        }
        with self._writing():
            old = self._places(list(batch))
            total = self._mark.total - sum(_row_sum(key, *place) for key, place in old.items())
            total += sum(_row_sum(key, at, check) for key, (at, _, check) in puts.items())
            keys = self._mark.keys + len(puts) - len(old)
            mark = Mark(applied_index, revision, sessions, keys, total % _MODULUS, position)
            self._store(puts, [key for key in old if key not in puts], mark)
        self._mark = mark

    def digest(self) -> str:
        """Return a digest of revision and rows, equal in every engine for the same content."""
        return self._mark.digest

    def _writing(self) -> AbstractContextManager[None]:
        """Return the context in which one batch is read and written."""
        return nullcontext()

    @abstractmethod
    def _all(self) -> Iterator[tuple[bytes, int, bytes, int]]:
        """Yield the key, revision, value and checksum of every row, in key order."""

    @abstractmethod
    def _places(self, keys: list[bytes]) -> dict[bytes, tuple[int, int]]:
        """Return the revision and checksum of each of these keys that is stored."""

    @abstractmethod
    def _store(self, puts: dict[bytes, Stored], deletes: list[bytes], mark: Mark) -> None:
        """Store rows, deletions and the mark atomically."""


def checked_row(key: object, revision: object, value: object, check: object) -> Row:
    """Return a stored row, whatever an engine with flipped bits gave. Raises Corrupt."""
    if (
        isinstance(key, bytes)
        and isinstance(revision, int)
        and isinstance(value, bytes)
        and revision >= 0
        and row_check(key, revision, value) == check
    ):
        return Row(key.decode(), revision, value)
    raise Corrupt(
        f"the on-disk state is damaged: the row {key!r} fails its checksum", remedy=REMEDY
    )


def _checked_rows(mark: Mark, stored: Iterable[tuple[bytes, int, bytes, int]]) -> Iterator[Row]:
    """Yield stored (key, revision, value, check) as rows.

    Raises Corrupt at a bad row, and at the end when the whole doesn't add up: what was yielded
    may be used only once the iterator has ended by itself.
    """
    keys = total = 0
    for key, revision, value, check in stored:
        yield checked_row(key, revision, value, check)
        keys += 1
        total += _row_sum(key, revision, check)
    if (keys, total % _MODULUS) != (mark.keys, mark.total):
        raise Corrupt(
            f"the on-disk state is damaged: its {keys} rows don't match the {mark.keys} rows "
            "that were written",
            remedy=REMEDY,
        )


def encode_mark(mark: Mark) -> bytes:
    """Return the mark's bytes, checksum first."""
    body = msgspec.msgpack.encode(
        (FORMAT, *mark[:4], mark.total.to_bytes(16, "big"), mark.position),
    )
    return _CRC.pack(google_crc32c.value(body)) + body


def decode_mark(data: object) -> Mark:
    """Return the mark. Raises Corrupt, DataDirectory (another version)."""
    if not isinstance(data, bytes) or _CRC.pack(google_crc32c.value(data[4:])) != data[:4]:
        raise Corrupt(
            "the on-disk state is damaged: its record of the last write fails its checksum",
            remedy=REMEDY,
        )
    version, *fields = msgspec.msgpack.decode(data[4:])
    if version != FORMAT:
        raise DataDirectory(f"the on-disk state has format {version}; this node reads {FORMAT}")
    applied_index, revision, sessions, keys, total, *later = fields
    position = later[0] if later else b""  # the mark grows at its end
    return Mark(applied_index, revision, sessions, keys, int.from_bytes(total, "big"), position)
