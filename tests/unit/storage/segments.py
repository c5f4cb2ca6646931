"""Build the bytes of a log segment."""

from __future__ import annotations

from actors.core.disk.log_format import SegmentHeader, encode_group, encode_slot
from actors.core.disk.log_recovery import recover
from actors.core.disk.ports import LogEntry

HEADER = SegmentHeader(first=11, salt=99, size=64 * 1024, slot_bytes=8 * 1024)


def entry(index: int) -> LogEntry:
    return LogEntry(index, 1, b"payload %d" % index)


class Image:
    """A segment being written as the log writes it."""

    def __init__(self, header: SegmentHeader = HEADER) -> None:
        self.header = header
        self.data = bytearray(header.encode().ljust(header.size, b"\0"))
        self.end = header.records_at
        self.index = header.first
        self.slot = 0
        self.starts: list[int] = []

    def append(self, count: int, *, mirror: bool = True) -> Image:
        group = [entry(i) for i in range(self.index, self.index + count)]
        data = encode_group(group, self.header.seed)
        if mirror:
            at = self.header.slot_at(self.slot)
            slot = encode_slot(self.index, self.index + count - 1, self.end, data, self.header.seed)
            self.data[at : at + len(slot)] = slot
        self.data[self.end : self.end + len(data)] = data
        self.starts.append(self.end)
        self.end += len(data)
        self.index += count
        self.slot ^= 1
        return self

    def wipe(self, group: int) -> Image:
        """Zero a group's records: a write that never reached the disk."""
        end = [*self.starts, self.end][group + 1]
        self.data[self.starts[group] : end] = bytes(end - self.starts[group])
        return self

    def flip(self, at: int) -> Image:
        self.data[at] ^= 4
        return self

    def recover(self, next_first: int | None = None):  # type: ignore[no-untyped-def]
        return recover(bytes(self.data), "test.seg", next_first=next_first)
