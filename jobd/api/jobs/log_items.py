"""Group the lines of a log into the items of a response."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from actors.core.supervisor.log_record import LogRecord, lines_of, seq_behind

PACKED_BYTES: Final = 64 * 1024


def packed(records: list[LogRecord]) -> Iterator[LogRecord]:
    """Yield an item for the lines that were read in one go, and for each line with a flag."""
    for run in _runs(records):
        if run[0].flags:
            yield from lines_of(run)
        elif len(run) == 1:
            yield from _cut(run[0])
        else:
            yield from _cut(run[0]._replace(data=b"".join(record.data for record in run)))


def _runs(records: list[LogRecord]) -> list[list[LogRecord]]:
    """Group the records that share time, stream and flags, and have no missing line in between."""
    runs: list[list[LogRecord]] = []
    for record in records:
        if runs and (last := runs[-1][-1])[1:4] == record[1:4] and seq_behind(last) == record.seq:
            runs[-1].append(record)
        else:
            runs.append([record])
    return runs


def _cut(record: LogRecord) -> Iterator[LogRecord]:
    """Cut a record into items of at most PACKED_BYTES. A longer line is an item of its own."""
    data = record.data
    while len(data) > PACKED_BYTES:
        end = data.rfind(b"\n", 0, PACKED_BYTES) + 1 or data.find(b"\n") + 1
        if end in (0, len(data)):
            break
        yield (first := record._replace(data=data[:end]))
        record = record._replace(seq=seq_behind(first), data=(data := data[end:]))
    yield record
