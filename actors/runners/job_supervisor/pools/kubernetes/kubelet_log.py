"""Read the kubelet's log of a job's container, and continue it after any interruption.

A file in the spool keeps a mark for about every 64 KiB of the log, and the newest mark at its end.
Each mark is written before its lines are reported, so the next supervisor finds its position.

Kubernetes doesn't report gaps, so they are inferred from timestamps. A log with a marked gap may
therefore be complete. A loss can stay unmarked if the kubelet rotates the log within a few seconds
of the job's start or of the last rotation, or if the connection stalls.
"""

from __future__ import annotations

import asyncio
import os
import struct
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import Final

from actors.runners.job_supervisor.pools.errors import PoolError, RejectedError
from actors.runners.job_supervisor.pools.kubernetes.api import RESPONSE_S, Api
from actors.runners.job_supervisor.pools.kubernetes.log_reader import LogReader, Mark, Piece, Sink
from actors.runners.job_supervisor.pools.kubernetes.pod import JOB, Pod

_RECORD: Final = struct.Struct("<qqq")
_MARK_BYTES: Final = 64 * 1024
_SILENT_S: Final = 120.0  # then the connection may be dead, and is replaced
# A kubelet notices rotations only after a stream has first reached the end of its file. A stream
# that falls silent after a burst may therefore be stuck in an old file, and is replaced early.
_BURST_BYTES: Final = 64 * 1024
_STUCK_S: Final = 2.0
# A kubelet's timer may rotate a log at any moment. This tolerance covers only the rounding of the
# job's start, and the time until the Pod's status shows that start.
_AT_START_S: Final = 3.0
# A busy kubelet reports the start later. Only a flood of output can be rotated this early, so such
# a log is suspect only if it begins with a burst.
_SOON_S: Final = 30.0
_REMEDY: Final = "to prevent this, start the job with a shell: give `command` as a single string"
_ROTATED: Final = (
    "lines may be missing here, and the next line may lack its beginning: Kubernetes may have "
    f"rotated the log before JobD had read it; {_REMEDY}"
)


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


class KubeletLog:
    """Passes a log on from a position. `started_at` is the job's start, by the cluster's clock."""

    def __init__(
        self, api: Api, pod: Pod, directory: str, started_at: float, sink: Sink, position: int
    ) -> None:
        self.has_ended = False  # the kubelet has ended the last stream, which had kept up
        self.is_watched = False  # this supervisor has watched the Pod since its creation
        self._api = api
        self._sink = sink
        self._path = f"{pod.path}/log"
        self._marks = Marks(directory)
        self._reader = LogReader(*self._marks.load(position))
        self._saved = self._reader.newest
        self._started_at = started_at
        self._read_since: float | None = None  # without an error
        self._has_begun = self._is_ending = False
        self._doubt = ""  # the note for a log that begins with a burst
        self._streaming = asyncio.Lock()
        self._silence: asyncio.Timeout | None = None
        self._silent_s = _SILENT_S
        self._burst_at = 0

    async def read(self, *, follows: bool) -> None:
        """Read what the kubelet has, or follow the log. Raises PoolError, RejectedError."""
        if not follows:
            await self._request(follows=False)
            return
        async with self._streaming:
            is_closed = False
            while not (is_closed or self._is_ending):
                self._silent_s, self._burst_at = _SILENT_S, self._reader.newest.end + _BURST_BYTES
                try:
                    with suppress(TimeoutError):
                        async with asyncio.timeout(_SILENT_S) as self._silence:
                            await self._request(follows=True)
                            is_closed = True
                finally:
                    self._silence = None
                self._report(self._reader.end(self._api.now()))
                self.has_ended = is_closed and self._reader.has_kept_up

    def interrupt(self, silent_s: float = 0) -> None:
        """Stop following the log, once it has been silent for this long."""
        self._is_ending = True
        self._allow_silence(silent_s)

    async def run_out(self) -> None:
        """Let a stream end. It may be reading a rotated file, which no other request can reach."""
        self.interrupt(_STUCK_S)
        async with self._streaming:
            pass

    async def finish(self, ended_at: datetime | None = None) -> None:
        """Read the rest of the log of a job that has ended. Raises PoolError, RejectedError.

        With `ended_at`, an empty log gets a note if a rotation may have emptied it. A container
        that failed to start has the start time 0, and has lost nothing.
        """
        await self._request(follows=False)
        if complaint := self._reader.complaint.decode(errors="replace").strip():
            self._sink.noted(f"lines may be missing here: {complaint}")
        elif self._reader.is_searching:
            self._sink.skipped(self._reader.after_gap, _ROTATED)
        elif ended_at and self._started_at and not self._reader.newest.time_ns:
            self._check_beginning(ended_at.timestamp())

    async def _request(self, *, follows: bool) -> None:
        query = {"container": JOB, "timestamps": "1", "follow": str(int(follows))}
        if since := self._reader.begin(self._api.now(), follows=follows):
            query["sinceTime"] = since
        if self._read_since is None:
            self._read_since = self._api.now()
        try:
            silent_s = RESPONSE_S + (_SILENT_S if follows else 0)
            await self._api.stream(self._path, query, silent_s, self._take)
        except (PoolError, RejectedError):
            self._read_since = None
            raise

    def _allow_silence(self, seconds: float) -> None:
        self._silent_s = min(self._silent_s, seconds)
        if self._silence is not None and not self._silence.expired():
            self._silence.reschedule(asyncio.get_running_loop().time() + self._silent_s)

    def _take(self, data: bytes) -> None:
        self.has_ended = False
        self._report(self._reader.take(data, self._api.now()))
        self._allow_silence(_STUCK_S if self._reader.newest.end > self._burst_at else _SILENT_S)

    def _report(self, pieces: list[Piece]) -> None:
        if self._reader.first_ns and not self._has_begun:
            self._has_begun = True
            self._marks.save(Mark(self._reader.first_ns))
            self._check_beginning(self._reader.first_ns / 1e9)
        if self._doubt and self._reader.newest.end > _BURST_BYTES:
            if self._reader.newest.time_ns - self._reader.first_ns < _AT_START_S * 1e9:
                self._sink.noted(self._doubt)
            self._doubt = ""
        if self._reader.newest != self._saved:
            self._saved = self._reader.newest
            self._marks.save(self._saved)
        for position, output, gap_at in pieces:
            if gap_at is not None:
                self._sink.skipped(gap_at, _ROTATED)
            if output:
                self._sink.wrote(position, output)

    def _check_beginning(self, begins_at: float) -> None:
        """Kubernetes doesn't say whether a log that begins late was rotated, or only silent."""
        if min(begins_at, self._read_since or 0) > self._started_at + _AT_START_S:
            self._doubt = (
                f"Kubernetes has no output from the job's first {begins_at - self._started_at:.0f} "
                f"s; if the job wrote anything then, Kubernetes has rotated it away; {_REMEDY}"
            )
            if not self.is_watched or (self._read_since or 0) > self._started_at + _SOON_S:
                self._sink.noted(self._doubt)
                self._doubt = ""
