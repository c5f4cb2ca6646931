"""The ports through which the core and the actors reach storage and the job supervisor."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import NamedTuple, Protocol, Self

import msgspec

from actors.core.supervisor.log_record import LogRecord, lines_of
from actors.core.supervisor.supervisor_protocol import NodeFrame
from actors.model.event import Event


class LogEntry(msgspec.Struct, frozen=True):
    """One record of the consensus log. `index` is dense and starts at 1."""

    index: int
    kind: int
    payload: bytes


class LogStore(Protocol):
    """The durable log: the only thing that fsyncs on the hot path. One writer thread."""

    def replay(self, after: int) -> Iterator[LogEntry]:
        """Yield the entries above an index, checked. Raises Corrupt; never yields a bad record."""

    def append(self, entries: list[LogEntry]) -> None:
        """Write entries at once, and make them durable (fdatasync) before returning.

        Raises ReadOnly if the disk is full, in which case nothing was written. Raises StorageFailed
        if a write or an fsync failed, after which the log must not be used.
        """

    @property
    def last_index(self) -> int:
        """Index of the last durable entry, 0 when there is none."""

    def truncate_before(self, index: int) -> None:
        """Drop whole segments that hold only entries below this index."""

    def close(self) -> None:
        """Release the files."""


class Row(NamedTuple):
    """One key of the on-disk state. The value is None for a deleted key."""

    key: str
    revision: int
    value: bytes | None


class StoredState(NamedTuple):
    """The on-disk state, which is the state at `revision`.

    It makes the log's records up to `applied_index` unnecessary. The store doesn't interpret
    `sessions` (the session tables) or `position` (the state of consensus apart from its log).
    """

    applied_index: int
    revision: int
    sessions: bytes
    rows: Iterator[Row]
    position: bytes = b""


class StateStore(Protocol):
    """The on-disk state. It is written in the background, and always equals some past state."""

    @classmethod
    def open(cls, path: Path) -> Self:
        """Open or create. Raises Corrupt, DataDirectory, ReadOnly."""

    def load(self) -> StoredState:
        """Return the stored state. Raises Corrupt if a row or the whole state fails its digest."""

    def write(
        self,
        rows: Iterable[Row],
        *,
        applied_index: int,
        revision: int,
        sessions: bytes,
        position: bytes,
    ) -> None:
        """Write rows and the watermark in one atomic batch, not yet durable. Raises ReadOnly."""

    def flush(self) -> None:
        """Return when everything written survives a power loss."""

    def get(self, key: str) -> Row | None:
        """Return one row, checked. Raises Corrupt."""

    def scan(self, start: str, end: str | None = None, *, limit: int | None = None) -> list[Row]:
        """Return rows of [start, end) in key order."""

    def checkpoint(self, dest: Path) -> None:
        """Write a consistent copy that opens as a store of the same engine."""

    def digest(self) -> str:
        """Return a digest of revision and rows, equal in every engine for the same content."""

    def stats(self) -> dict[str, int]:
        """Return `keys`, `bytes` and any other statistics of the engine."""

    def close(self) -> None:
        """Release the files."""


class EventPage(NamedTuple):
    """The events after a position. With `gap`, the events up to `floor` have been dropped.

    The page has every later event up to the position `upto`. It is full at the requested limit or
    at EVENT_PAGE_BYTES, and there may then be `more` events after `upto`. The gap of a `partial`
    page is not just the expiry of the oldest events.
    """

    events: tuple[Event, ...]
    gap: bool
    upto: tuple[int, int] = (0, 0)
    floor: tuple[int, int] = (0, 0)
    more: bool = False
    partial: bool = False


class EventLog(Protocol):
    """The local log of events, derived from commits and therefore the same on every node."""

    @property
    def last_revision(self) -> int:
        """Revision of the last event, 0 when there is none."""

    @property
    def last(self) -> tuple[int, int]:
        """(revision, k) of the last event, (0, 0) when there is none."""

    @property
    def floor(self) -> tuple[int, int]:
        """(revision, k) below which events were dropped; (0, 0) while nothing was."""

    def append(self, events: list[Event]) -> None:
        """Add events, not yet durable; those at or below `last_revision` are ignored."""

    def read(
        self,
        after: tuple[int, int],
        limit: int,
        types: tuple[str, ...] = (),
        subject: str | None = None,
    ) -> EventPage:
        """Return events above (revision, k) whose type matches one of the globs."""

    def flush(self) -> None:
        """Return when everything appended survives a power loss."""

    def has_excess(self, now_ms: int) -> bool:
        """Return whether `prune` has something to do."""

    def prune(self, now_ms: int) -> None:
        """Drop the oldest segments past the limits of age and size."""

    def checkpoint(self, dest: Path) -> None:
        """Write a copy of what was appended, that opens as an event log."""

    def close(self) -> None:
        """Release the files."""


class LogPage(NamedTuple):
    """Records of one attempt's log, in order. A record may have many lines.

    `next_seq` is where to continue, and `end` means that no more lines will follow. `gaps` are the
    ranges [from, to) of sequence numbers that can no longer be read.
    """

    records: list[LogRecord]
    next_seq: int
    end: bool
    gaps: list[tuple[int, int]]

    def lines(self) -> list[LogRecord]:
        """Return a record for each line."""
        return list(lines_of(self.records))


class SupervisorPort(Protocol):
    """The node's end of the link to a job supervisor. Incoming frames arrive as messages."""

    def open(self) -> None:
        """Start to connect, and start a supervisor if none is listening. `Welcome` follows.

        The port keeps trying until it succeeds or is closed.
        """

    def send(self, frame: NodeFrame) -> None:
        """Queue a frame.

        Without a link it is dropped, and the next `Listing` gives the true state.
        """


class StoredLog(NamedTuple):
    """An attempt's archived log, or a numbered segment of small logs, which ended with its last."""

    key: str
    ended_ms: int
    size_bytes: int

    @property
    def is_segment(self) -> bool:
        """Whether the key is the number of a segment instead of an attempt."""
        return self.key.isdigit()


class JobLogStore(Protocol):
    """The job logs on this node's disk: first in the spool, then in the archive. Calls block.

    A change raises ReadOnly or StorageFailed if the disk rejects it, and is safe to repeat.
    """

    def read(
        self, attempt_key: str, from_seq: int = 0, limit: int = 1000, stream: int | None = None
    ) -> LogPage:
        """Return records of an attempt from `from_seq` on, with the gaps between."""

    def since(self, since_ms: int) -> list[str]:
        """Return the attempts whose logs weren't archived before a time."""

    def archive(self, attempt_key: str, now_ms: int, log_seq: int = 0) -> None:
        """Move a finished attempt's records out of the spool; their age counts from now on.

        `log_seq` is that of its exit record.
        """

    def delete(self, job_id: str) -> None:
        """Forget a job's records."""

    def stored(self, segment: str = "") -> list[StoredLog]:
        """Return the large logs and the segments, or else the logs in one segment."""

    def drop(self, log: StoredLog, spared: Iterable[str] = ()) -> int:
        """Delete a log, or a segment except for some attempts. Return how many logs went."""

    def close(self) -> None:
        """Release the files."""


class OutputStore(Protocol):
    """Outputs that are too large for a record or were rejected, one for each task. Calls block.

    A change raises ReadOnly or StorageFailed if the disk rejects it, and is safe to repeat.
    """

    def take(self, job_id: str, task: int, output: Path | bytes, now_ms: int) -> str:
        """Move a task's output into the store, and return its SHA-256 in hexadecimal.

        Its age counts from now. A repeated call finds that it has already been moved. Raises
        NotFound if it is in neither place.
        """

    def read(self, job_id: str, task: int) -> bytes:
        """Return a stored output."""

    def path(self, job_id: str, task: int) -> Path | None:
        """Return the file, or None."""

    def tasks(self) -> list[tuple[str, int]]:
        """Return the job and the task of each output or copy."""

    def find(self, job_id: str, task: int, digest: str) -> Path | None:
        """Return the file of a task's output or copy that has this digest, or None."""

    def discard(self, tasks: Iterable[tuple[str, int]]) -> None:
        """Delete the outputs and copies of some tasks."""

    def delete(self, job_id: str) -> None:
        """Forget all outputs of a job; an unknown job is not an error."""

    def prune(
        self, now_ms: int, keep_s: int, keep_bytes: int, is_kept: Callable[[str], bool]
    ) -> int:
        """Delete the oldest jobs' outputs beyond these limits, and return the number of jobs.

        The outputs of jobs that may still be in the store stay, whatever their size. Those of a
        job that `is_kept` stay whatever their age, too.
        """
