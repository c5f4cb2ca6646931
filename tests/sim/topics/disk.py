"""The copies of one machine in memory. A write is durable when its thread has done it."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from itertools import takewhile
from pathlib import Path

from actors.core.topic import batch
from actors.core.topic.damage import Damaged
from actors.core.topic.port import Backlog, LogState, Slice, Write
from actors.errors import NotFound, ReadOnly
from tests.sim.violation import ViolationError, need

Stored = tuple[batch.Header, bytes]


def _count_below(stored: list[Stored], offset: int) -> int:
    """Return how many batches begin below an offset, which must not be inside a batch."""
    count = bisect_left(stored, offset, key=lambda each: each[0].base)
    need(not count or stored[count - 1][0].end <= offset, "port", "a cut batch")
    return count


class MemoryLog:
    """A TopicLog that also checks what it is asked. `changed` is called after each change."""

    def __init__(self, changed: Callable[[str], None]) -> None:
        self.states: dict[str, LogState] = {}
        self.batches: dict[str, list[Stored]] = {}
        self.ids: dict[str, dict[int, int]] = {}  # partition, base: the id of the batch
        self.damaged: set[tuple[str, int]] = set()  # partition, base
        self.compacted: dict[str, int] = {}  # by partition, the offset that it has reached
        self.is_full = False  # writes of batches fail
        self.is_over_share = False
        self._changed = changed

    def partitions(self) -> list[str]:
        return sorted(self.states)

    def state(self, partition: str) -> LogState:
        return self.states.get(partition, LogState())

    def write(self, writes: Sequence[Write], now_ms: int) -> None:
        if self.is_full and any(write.batches for write in writes):
            raise ReadOnly("the disk is full")
        for write in writes:
            self._write(write)
        for partition in sorted({write.partition for write in writes}):
            self._changed(partition)

    def _write(self, write: Write) -> None:
        old, new = self.state(write.partition), write.state
        stored = self.batches.get(write.partition, [])
        first, last = _count_below(stored, new.start), _count_below(stored, write.base)
        if not old.start <= new.start <= new.end:
            raise ViolationError("port", f"{old} became {new}")
        need(old.promised <= new.promised, "port", "a promise was taken back")
        ids = self.ids.setdefault(write.partition, {})
        for header, _ in stored[:first] + stored[last:]:
            ids.pop(header.base, None)
        stored, at, end = stored[first:last], 0, write.base
        for header in batch.headers(write.batches):
            need(end <= header.base < header.end <= new.end, "port", "a misplaced batch")
            if header.base >= new.start:
                stored.append((header, write.batches[at : at + header.size]))
                ids[header.base] = header.id
            at, end = at + header.size, header.end
        self.batches[write.partition] = stored
        self.states[write.partition] = new

    def remove(self, partition: str) -> None:
        self.states.pop(partition, None)
        self.batches.pop(partition, None)
        self.ids.pop(partition, None)
        self.damaged = {each for each in self.damaged if each[0] != partition}
        self._changed(partition)

    def has_room(self) -> bool:
        return not self.is_over_share

    def is_disk_full(self) -> bool:
        return self.is_full

    def read(self, partition: str, offset: int, end: int, max_bytes: int) -> Slice:
        if offset < self.state(partition).start:
            raise NotFound("below the start")
        found = b""
        for header, stored in self._range(partition, offset, end):
            if found and len(found) + len(stored) > max_bytes:
                return Slice(found, header.base)
            if (partition, header.base) in self.damaged:
                if found:
                    return Slice(found, header.base)
                rest = [each for each, _ in self._range(partition, header.base, 2**63)]
                *_, last = takewhile(lambda each: (partition, each.base) in self.damaged, rest)
                raise Damaged("a batch fails its check", header.base, last.end)
            found += stored
        return Slice(found, end)

    def _range(self, partition: str, offset: int, end: int) -> list[Stored]:
        stored = self.batches.get(partition, [])
        return [each for each in stored if each[0].end > offset and each[0].base < end]

    def offset_at(self, partition: str, timestamp_ms: int, end: int) -> int:
        raise NotImplementedError

    def removed_ms(self, partition: str) -> int | None:
        raise NotImplementedError

    def backlog(self, partition: str, offset: int, end: int) -> Backlog:
        stored = self._range(partition, offset, end)
        return Backlog(sum(h.end - max(h.base, offset) for h, _ in stored), 0)

    def size_bytes(self, partition: str) -> int:
        return sum(header.size for header, _ in self.batches.get(partition, []))

    def recent_ids(self, partition: str, count: int) -> list[tuple[int, int, int, int]]:
        last = self.batches.get(partition, [])[-count:]
        return [(h.id, h.fingerprint, h.base, h.end) for h, _ in last]

    def retained_from(self, partition: str, since_ms: int, most_bytes: int) -> int:
        size = 0
        for header, _ in reversed(self.batches.get(partition, [])):
            size += header.size
            if 0 < most_bytes < size:
                return header.end
        return self.state(partition).start

    is_used = True

    def tidy(self) -> None:
        """Nothing is behind."""

    def compact(self, partition: str, below: int, tombstones_below: int, since_ms: int) -> int:
        self.compacted[partition] = below  # no record has a key, so none is removed
        return below

    def mend(self, partition: str, offset: int, end: int, batches: bytes) -> int:
        if self.is_full:
            raise ReadOnly("the disk is full")
        own = self._range(partition, offset, end)
        is_same = batches.startswith(b"".join(stored for _, stored in own))
        need(is_same or offset < self.state(partition).start, "port", "mended with other batches")
        self.damaged -= {(partition, header.base) for header, _ in own}
        return end

    def checkpoint(self, dest: Path) -> None:
        raise NotImplementedError

    def close(self) -> None:
        """Nothing is held."""
