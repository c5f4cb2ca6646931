"""Keep the summary of each job log up to date, and store it beside the log's chunks.

The file also has the attempt's usage. Everything else is derived from the log again if the file is
missing or damaged. A short log of a short attempt has no such file. Every call blocks, but reads a
bounded number of chunks.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.backends.disks.disk import refusing
from actors.backends.logs.job_log_archive import SUMMARY_FILE, Archived, Part
from actors.backends.logs.job_logs import JobLogs
from actors.backends.spool.spool import chunks_of
from actors.core.gpu.meter import GpuMeter
from actors.core.metrics.summary import AttemptMetrics, LogSummary, ReadMetrics
from actors.core.metrics.usage import UsageHistory, UsageSampled
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.log_record import sound_records
from actors.errors import NotFound

_STEP_CHUNKS: Final = 4
_SAVE_EVERY_MS: Final = 60_000  # a restart loses the samples since then, but no GPU's peak


class _Followed(msgspec.Struct):
    """A summary, and the chunk and the offset at which its unread records begin."""

    summary: LogSummary = msgspec.field(default_factory=LogSummary)
    chunk: int = 0
    offset: int = 0
    usage: UsageHistory = msgspec.field(default_factory=UsageHistory)
    usage_saved_ms: int = 0

    def unread(self, parts: list[Part]) -> list[Part]:
        begun = sum(part.number <= self.chunk for part in parts)
        return parts[max(0, begun - 1) :]

    def read(self, part: Part) -> None:
        if part.number != self.chunk:
            self.chunk, self.offset = part.number, 0
        start = self.offset
        with suppress(FileNotFoundError):  # the log has reached its size limit
            for record, end in sound_records(part.read(start, 4 * limits.LOG_CHUNK_BYTES)):
                self.summary.feed(record)
                self.offset = start + end


class LogSummaries:
    """The `SummaryStore` port. Only the thread that owns `logs` may use it."""

    def __init__(self, logs: JobLogs, meter: Callable[[], GpuMeter]) -> None:
        self._meter = meter
        self._logs = logs
        self._running: dict[str, _Followed] = {}

    @refusing("the job logs")
    def read(self, asked: ReadMetrics) -> AttemptMetrics:
        """Bring a summary up to date, and return its findings. Raises NotFound."""
        if (log := self._logs.archived.find(asked.attempt)) is not None:
            followed = self._finished(log)
        elif (directory := self._logs.spool_directory(asked.attempt)).is_dir():
            self._advance(asked.attempt, directory)
            followed = self._running[asked.attempt]
        else:
            raise NotFound(f"there is no log of {asked.attempt}")
        found = followed.summary.findings(
            with_curves=asked.with_curves, with_recent=asked.with_recent
        )
        usage = followed.usage.copy() if asked.with_usage else None
        index = followed.summary.line_index
        marks = (*index.marks, index.end) if asked.with_line_marks else ()
        return msgspec.structs.replace(found, usage=usage, line_marks=marks)

    @refusing("the job logs")
    def add_usage(self, sampled: UsageSampled) -> None:
        """Add a sample to the summaries of running attempts."""
        for attempt, used in sampled.used.items():
            if self._logs.archived.find(attempt) is not None:
                continue
            directory = self._logs.spool_directory(attempt)
            followed = self._follow(attempt, directory)
            peaks = followed.usage.peaks
            followed.usage.add(sampled.time_ms, used, self._meter().uses_of(mark_of(attempt)))
            is_due = abs(sampled.time_ms - followed.usage_saved_ms) >= _SAVE_EVERY_MS
            if followed.usage.curves and (is_due or followed.usage.peaks != peaks):
                followed.usage_saved_ms = sampled.time_ms
                _save(directory, followed)

    @refusing("the job logs")
    def archive_with_usage(self, attempt: str, now_ms: int, log_seq: int) -> None:
        """If a finished attempt has samples, archive its log together with its summary."""
        usage = self._follow(attempt, self._logs.spool_directory(attempt)).usage
        usage.keep_peaks(self._meter().uses_of(mark_of(attempt)))
        if usage.curves or usage.peaks:
            self._logs.archive(attempt, now_ms, log_seq, may_pack=False)
            self.read(ReadMetrics(attempt, with_curves=False))  # completes and stores the summary

    @refusing("the job logs")
    def catch_up(self) -> bool:
        """Read some of the new output of the running attempts. Return whether there are any."""
        spooled = self._logs.spooled()
        self._running = {key: each for key, each in self._running.items() if key in spooled}
        room = _STEP_CHUNKS
        for attempt in [*(spooled.keys() - self._running.keys()), *self._running]:
            if room > 0:
                room -= self._advance(attempt, spooled[attempt])
        return bool(spooled)

    def _follow(self, attempt: str, directory: Path) -> _Followed:
        if attempt not in self._running:
            self._running[attempt] = _load(directory) or _Followed()
        return self._running[attempt]

    def _advance(self, attempt: str, directory: Path) -> int:
        """Read a running attempt's next chunks, and return how many of them are now finished."""
        followed = self._follow(attempt, directory)
        self._running[attempt] = self._running.pop(attempt)  # so that the attempts take turns
        parts = followed.unread([Part(*chunk) for chunk in chunks_of(directory)])[:_STEP_CHUNKS]
        for part in parts:
            followed.read(part)
        # Once a log is archived, its directory may pass to another attempt.
        if len(parts) > 1 and self._logs.archived.find(attempt) is None:
            _save(directory, followed)
        return len(parts[1:])

    def _finished(self, log: Archived) -> _Followed:
        directory = self._logs.archived.directory(log)
        if directory is not None and (stored := _load(directory)):
            return stored
        followed = self._running.pop(log.attempt, None)
        if directory is not None:
            followed = followed or _load(self._logs.spool_directory(log.attempt))
        followed = followed or _Followed()
        parts = followed.unread(self._logs.archived.parts(log))
        if len(parts) > (most := limits.METRIC_BACKLOG_CHUNKS):
            parts = [parts[i * (len(parts) - 1) // (most - 1)] for i in range(most)]
        for part in parts:
            followed.read(part)
        followed.summary.close()
        if directory is not None:
            _save(directory, followed)
            self._logs.archived.recount(log)
        return followed


def _load(directory: Path) -> _Followed | None:
    try:
        return msgspec.msgpack.decode((directory / SUMMARY_FILE).read_bytes(), type=_Followed)
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        return None


def _save(directory: Path, followed: _Followed) -> None:
    with suppress(OSError):  # the next reader derives it again
        new = directory / f"{SUMMARY_FILE}.new"
        new.write_bytes(msgspec.msgpack.encode(followed))
        new.replace(directory / SUMMARY_FILE)
