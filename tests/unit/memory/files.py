"""What a node has on its disk beside the store, kept in memory: job logs and output files."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

from actors.backends.logs.job_logs import _counted, _page
from actors.core.disk.ports import LogPage, StoredLog
from actors.core.supervisor.log_record import LogRecord, encode_record, line_count
from actors.errors import JobdError, NotFound


class MemoryJobLogs:
    """A JobLogStore that reads as the files are read. It raises `broken`, if there is any."""

    def __init__(self) -> None:
        self.records: dict[str, list[LogRecord]] = defaultdict(list)  # by attempt
        self.ended: set[str] = set()
        self.broken: JobdError | None = None

    def next_seq(self, attempt: str) -> int:
        last = self.records[attempt][-1:]
        return last[0].seq + line_count(last[0].data) if last else 0

    def read(
        self, attempt_key: str, from_seq: int = 0, limit: int = 1000, stream: int | None = None
    ) -> LogPage:
        if self.broken is not None:
            raise self.broken
        if attempt_key not in self.records:
            raise NotFound(f"there is no log of {attempt_key}")
        next_seq = self.next_seq(attempt_key)
        records, from_seq = self.records[attempt_key], _counted(from_seq, next_seq)
        first = max(0, bisect_right(records, from_seq, key=lambda record: record.seq) - 1)
        chunks = map(encode_record, records[first:])
        end_seq = next_seq if attempt_key in self.ended else None
        return _page(chunks, from_seq, limit, stream, end_seq)

    def archive(self, attempt_key: str, now_ms: int, log_seq: int = 0) -> None:
        self.ended.add(attempt_key)

    def delete(self, job_id: str) -> None:
        for key in [key for key in self.records if key.split("/")[1] == job_id]:
            del self.records[key]

    def close(self) -> None:
        pass

    def stored(self, segment: str = "") -> list[StoredLog]:
        return []

    def drop(self, log: StoredLog, spared: Iterable[str] = ()) -> int:
        return 0


class MemoryOutputs(dict[tuple[str, int], Path]):
    """The part of an OutputStore that doors need: files by job and task."""

    def path(self, job_id: str, task: int) -> Path | None:
        return self.get((job_id, task))

    def delete(self, job_id: str) -> None:
        for key in [key for key in self if key[0] == job_id]:
            del self[key]

    def prune(
        self, now_ms: int, keep_s: int, keep_bytes: int, is_kept: Callable[[str], bool]
    ) -> int:
        return 0
