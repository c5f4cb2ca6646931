"""Follow the log of an attempt's Pod, and continue it after any interruption.

A file in the spool keeps a mark for about every 64 KiB of the log, and the newest mark at its end.
Each mark is written before its lines are reported, so the next supervisor finds its position.
"""

from __future__ import annotations

import asyncio
import os
import struct
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.pools.kubernetes.api import RESPONSE_S, Api
from actors.backends.job_supervisor.pools.kubernetes.errors import PoolError, RejectedError
from actors.backends.job_supervisor.pools.kubernetes.log_reader import LogReader, Mark
from actors.backends.job_supervisor.pools.kubernetes.pod import JOB, Pod
from actors.backends.job_supervisor.pools.port import Events, Handover
from actors.core.supervisor.log_record import STDOUT
from actors.limits import KUBERNETES_LOG_STREAMS, KUBERNETES_TRANSFERS

_RECORD: Final = struct.Struct("<qqq")
_MARK_BYTES: Final = 64 * 1024
_AGAIN_S: Final = 1.0
_POLL_S: Final = 5.0
_SILENT_S: Final = 120.0  # then the connection may be dead, and is replaced
_ROTATION_S: Final = 10.0  # how often a kubelet checks the size of a log, by default
_AT_START_S: Final = 3.0
_ROTATED: Final = "lines may be missing here: Kubernetes rotated the log while JobD wasn't reading"


class LogConnections:
    """The bounds on the connections for all logs of a pool."""

    def __init__(self) -> None:
        self.streams = asyncio.Semaphore(KUBERNETES_LOG_STREAMS)
        self.polls = asyncio.Semaphore(KUBERNETES_TRANSFERS)


class Marks:
    """The file with the marks of one log."""

    def __init__(self, directory: str) -> None:
        self._path = Path(directory, "marks")
        self._last = 0  # the index of the last record
        self._next_at = 0  # the position from which a mark gets a record of its own

    def load(self, position: int) -> tuple[Mark, Mark]:
        """Return the last mark at or before a position, and the newest mark."""
        try:
            data = self._path.read_bytes()
        except OSError:
            data = b""
        whole = data[: len(data) - len(data) % _RECORD.size]
        marks = [Mark(*fields) for fields in _RECORD.iter_unpack(whole)]
        self._last = len(marks)
        before = [mark for mark in marks if mark.position <= position]
        return (before or [Mark()])[-1], (marks or [Mark()])[-1]

    def save(self, mark: Mark) -> None:
        """Note the newest mark. Without it, a successor can only report a gap."""
        with suppress(OSError):
            fd = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600)
            try:
                os.pwrite(fd, _RECORD.pack(*mark), self._last * _RECORD.size)
            finally:
                os.close(fd)
            if mark.position >= self._next_at:
                self._last, self._next_at = self._last + 1, mark.position + _MARK_BYTES


class PodLog:
    """The log of one attempt. `started_at` is the job's start, by the cluster's clock."""

    def __init__(
        self,
        api: Api,
        connections: LogConnections,
        events: Events,
        handover: Handover,
        pod: Pod,
        started_at: float,
    ) -> None:
        self._api = api
        self._connections = connections
        self._events = events
        self._key = handover.key
        self._path = f"{pod.path}/log"
        self._marks = Marks(handover.directory)
        self._reader = LogReader(*self._marks.load(handover.position))
        self._started_at = started_at
        self._read_since: float | None = None  # without an error
        self._has_begun = False

    async def follow(self, usable: asyncio.Event) -> None:
        """Report the log as it grows, until cancelled. Poll it while all streams are taken."""
        while await usable.wait():
            follows = not self._connections.streams.locked()
            with suppress(PoolError, RejectedError):
                async with self._connections.streams if follows else self._connections.polls:
                    await self._read(follows=follows)
            await asyncio.sleep(_AGAIN_S if follows else _POLL_S)

    async def finish(self) -> None:
        """Report the rest of the log of a job that has ended. Raises PoolError, RejectedError."""
        async with self._connections.polls:
            await self._read(follows=False)
        if complaint := self._reader.complaint.decode(errors="replace").strip():
            self._events.noted(self._key, f"lines may be missing here: {complaint}")
        elif self._reader.is_searching:
            self._events.skipped(self._key, self._reader.newest.end, _ROTATED)

    async def _read(self, *, follows: bool) -> None:
        query = {"container": JOB, "timestamps": "1", "follow": str(int(follows))}
        if since := self._reader.begin():
            query["sinceTime"] = since
        if self._read_since is None:
            self._read_since = self._api.now()
        try:
            await self._api.stream(
                self._path, query, _SILENT_S if follows else RESPONSE_S, self._take
            )
        except (PoolError, RejectedError):
            self._read_since = None
            raise

    def _take(self, data: bytes) -> None:
        had_read = self._reader.newest.end
        position, output, gap_at = self._reader.feed(data)
        if self._reader.first_ns and not self._has_begun:
            self._has_begun = True
            self._marks.save(Mark(self._reader.first_ns))
            self._check_beginning(self._reader.first_ns / 1e9 - self._started_at)
        if self._reader.newest.end > had_read:
            self._marks.save(self._reader.newest)
        if gap_at is not None:
            self._events.skipped(self._key, gap_at, _ROTATED)
        if output:
            self._events.wrote(self._key, position, STDOUT, output)

    def _check_beginning(self, delay_s: float) -> None:
        """Kubernetes doesn't say whether a log that begins late was rotated, or only silent."""
        is_late = (self._read_since or 0) > self._started_at + _ROTATION_S
        if is_late and delay_s > _AT_START_S:
            text = (
                f"the log that Kubernetes has begins {delay_s:.0f} s after the job's start; if the "
                "job wrote anything earlier, Kubernetes has rotated it away"
            )
            self._events.noted(self._key, text)
