"""The partitions that a consumer holds, and the records that it has prefetched.

Records are buffered in their stored format, and the caller decodes them one batch at a time.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import starmap
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.topic import batch
from actors.errors import Corrupt

_AHEAD: Final = 2  # fetches of one partition that wait to be taken


class Consumed(msgspec.Struct, frozen=True, gc=False):
    """A record with its partition and offset."""

    partition: int
    offset: int
    timestamp_ms: int
    key: bytes | None
    value: bytes | None
    headers: batch.RecordHeaders

    @property
    def data(self) -> Any:
        """The value read as JSON, None for a tombstone. Raises ValueError for another value."""
        return None if self.value is None else msgspec.json.decode(self.value)


@dataclass(eq=False, slots=True)
class Held:
    """A partition under one grant: `committed` <= `processed` <= `handed`, each a next offset.

    Of one that `is_stopped` no more is handed out; of one that `is_lost` no more is committed.
    """

    number: int
    since: int
    committed: int
    processed: int
    handed: int
    is_stopped: bool = False
    is_lost: bool = False
    room: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(_AHEAD))


class Chunk:
    """What one fetch brought: the records of a partition from `offset` up to `end`.

    A fetch that met damage brings the `error` instead, which is raised when its turn comes.
    """

    def __init__(
        self, held: Held, batches: bytes, offset: int, end: int, error: Corrupt | None = None
    ) -> None:
        self.held = held
        self._error = error
        self.size_bytes = len(batches)
        self._batches, self._offset, self._end = batches, offset, end
        self._at = 0  # the first byte that is not decoded
        self._records: list[Consumed] = []
        self._taken = 0  # of `_records`
        self._ahead: tuple[int, list[Consumed]] = (-1, [])  # the records of the batch at a byte

    @property
    def is_over(self) -> bool:
        """Whether it has nothing more to hand out."""
        return self.held.is_stopped or self.held.handed >= self._end

    def pop(self, most: int) -> list[Consumed]:
        """Hand out the next records, none when it is over. Raises Corrupt, and again next time."""
        if self.held.is_stopped:
            return []
        if self._error is not None:
            raise self._error
        if self._taken + most > len(self._records) and self._at < self.size_bytes:
            self._decode(most)
        records = self._records[self._taken : self._taken + most]
        self._taken += len(records)
        is_last = self._taken == len(self._records) and self._at == self.size_bytes
        self.held.handed = self._end if is_last else records[-1].offset + 1
        return records

    def decode_ahead(self) -> bool:
        """Decode the next batch for a later `pop`, in any thread; return whether there is one."""
        at = self._at
        if at < self.size_bytes and self._ahead[0] != at:
            with suppress(Corrupt):  # `pop` raises it
                self._ahead = (at, self._batch_at(at))
        return at < self.size_bytes

    def _decode(self, least: int) -> None:
        records, at, ahead = self._records[self._taken :], self._at, self._ahead
        while len(records) < least and at < self.size_bytes:
            records += ahead[1] if ahead[0] == at else self._batch_at(at)
            at += batch.header(self._batches, at).size
        self._records, self._taken, self._at = records, 0, at

    def _batch_at(self, at: int) -> list[Consumed]:
        one = self._batches[at : at + batch.header(self._batches, at).size]
        return list(starmap(partial(Consumed, self.held.number), batch.decode(one, self._offset)))


class Prefetch:
    """The chunks that wait, in the order in which they came, within CONSUMER_PREFETCH_BYTES."""

    def __init__(self) -> None:
        self._chunks: deque[Chunk] = deque()
        self._size_bytes = 0
        self._has_room = asyncio.Event()
        self._has_room.set()

    @staticmethod
    def share_of(partitions: int) -> int:
        """Return how many bytes to ask for at once, in each of so many partitions."""
        return min(
            limits.CONSUMER_PREFETCH_BYTES // (_AHEAD * partitions), limits.TOPIC_BATCH_BYTES
        )

    async def room(self, held: Held) -> None:
        """Wait until a further chunk of a partition may be fetched."""
        await held.room.acquire()
        await self._has_room.wait()

    def add(self, chunk: Chunk) -> None:
        """Have a chunk wait."""
        self._chunks.append(chunk)
        self._count(chunk.size_bytes)

    def decode_ahead(self, hand: Chunk | None) -> None:
        """Decode the batch that is handed out next: of the chunk in hand, else of the next one."""
        if not (hand is not None and hand.decode_ahead()) and self._chunks:
            self._chunks[0].decode_ahead()

    def drain(self) -> Iterator[Chunk]:
        """Remove chunks one by one, and yield those that have something to hand out."""
        while self._chunks:
            chunk = self._chunks.popleft()
            self._count(-chunk.size_bytes)
            chunk.held.room.release()
            if not chunk.is_over:
                yield chunk

    def _count(self, size_bytes: int) -> None:
        self._size_bytes += size_bytes
        if self._size_bytes < limits.CONSUMER_PREFETCH_BYTES:
            self._has_room.set()
        else:
            self._has_room.clear()
