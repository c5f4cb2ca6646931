"""The bounded summary of an attempt's log, and the messages and the port that serve it."""

from __future__ import annotations

import math
import re
from typing import Final, Protocol

import msgspec

from actors import limits
from actors.core.metrics.alike_lines import guessed_in_training
from actors.core.metrics.course import Course, follow
from actors.core.metrics.line_index import LineIndex, LineMark
from actors.core.metrics.names import detail, importance, may_have_metrics
from actors.core.metrics.phases import Source, curve_of
from actors.core.metrics.progress import Bars
from actors.core.metrics.recognize import Completion, Reading, guessed, is_test_failure, reported
from actors.core.metrics.redraws import draws_over
from actors.core.metrics.series import Point, add_point, metric_of, metric_value
from actors.core.metrics.usage import UsageHistory, UsageSampled
from actors.core.supervisor.log_record import (
    HEADER_BYTES,
    SUPERVISOR,
    LogRecord,
    line_count,
)
from actors.core.text.terminal import CURSOR_UP, without_escapes
from actors.model.metric import Metric

_RECENT_BYTES: Final = 128 * 1024
_REDRAW_REACH: Final = 8  # records; the other stream may print between two drawings
_TQDM_CLOCK: Final = re.compile(rb"[\dkMGTt?] \[\d+:[\d:]+(?:<|, )")


class ReadMetrics(msgspec.Struct, frozen=True):
    """Answered with AttemptMetrics from this node's disk, or fails with NotFound."""

    attempt: str
    with_curves: bool
    with_recent: bool = False
    with_usage: bool = False
    with_line_marks: bool = False


class AttemptMetrics(msgspec.Struct, frozen=True):
    """The findings in an attempt's log. If it `is_truncated`, a limit has left out values."""

    progress: Completion | None = None
    metrics: tuple[Metric, ...] = ()
    curves: dict[str, list[Point]] = {}
    is_truncated: bool = False
    recent: list[LogRecord] = []
    usage: UsageHistory | None = None
    line_marks: tuple[LineMark, ...] = ()
    course: Course = {}


class SummaryStore(Protocol):
    """The summaries of the logs on this node. Calls block, and raise JobdError."""

    def read(self, asked: ReadMetrics) -> AttemptMetrics:
        """Bring a summary up to date, and return its findings."""

    def catch_up(self) -> bool:
        """Read some of the new output of the running attempts. Return whether there are any."""

    def add_usage(self, sampled: UsageSampled) -> None:
        """Add a sample to the summaries of running attempts."""

    def archive_with_usage(self, attempt: str, now_ms: int, log_seq: int) -> None:
        """If a finished attempt has samples, archive its log together with its summary."""


class LogSummary(msgspec.Struct):
    """The state after the records below `next_seq`. It can be stored and continued."""

    next_seq: int = 0
    open_lines: dict[int, bytes] = {}  # by stream
    time_ms: int = 0
    curves: dict[str, list[Point]] = {}
    progress: Completion | None = None
    sources: dict[str, Source] = {}  # by printed name
    bars: Bars = msgspec.field(default_factory=Bars)
    pace_from: tuple[int, float] = (0, 0.0)  # the time and `done` of the first report
    recent: list[LogRecord] = []  # the last records, without those that were drawn over
    recent_bytes: int = 0
    is_exact: bool = False
    in_test_failure: bool = False
    is_truncated: bool = False
    line_index: LineIndex = msgspec.field(default_factory=LineIndex)
    course: Course = {}

    def feed(self, record: LogRecord) -> None:
        """Add the next record. A repeated record changes nothing."""
        if record.seq < self.next_seq:
            return
        if record.seq > self.next_seq:
            self.open_lines, self.in_test_failure, self.is_truncated = {}, False, True
            self.recent, self.recent_bytes = [], 0
        self.next_seq, self.time_ms = record.seq + line_count(record.data), record.time_ms
        self._remember(record)
        self.line_index.add(record)
        if record.stream == SUPERVISOR:
            return
        data = (self.open_lines.get(record.stream, b"") + record.data).replace(b"\r", b"\n")
        lines, _, rest = data.rpartition(b"\n")
        self.open_lines[record.stream] = rest[: limits.METRIC_LINE_BYTES + 1]
        if self.in_test_failure or self._matters(lines):
            for line in lines.split(b"\n"):
                self.in_test_failure = is_test_failure(line, self.in_test_failure)
                if self._matters(line):
                    self._read(line)
        if rest.rstrip().endswith((b"]", CURSOR_UP)) and _TQDM_CLOCK.search(rest):
            self._read(rest)  # a bar's line stays open until its next drawing

    def close(self) -> None:
        """Read the last lines of a finished log, which may lack their newlines."""
        for line in filter(self._matters, self.open_lines.values()):
            self._read(line)
        self.open_lines = {}

    def findings(self, *, with_curves: bool, with_recent: bool = False) -> AttemptMetrics:
        """Return a copy of the findings so far, with the main metric first."""
        curves = sorted(self.curves.items(), key=lambda each: self._place(each[0]))
        metrics = [metric_of(name, [point.value for point in points]) for name, points in curves]
        copies = {name: points.copy() for name, points in curves} if with_curves else {}
        return AttemptMetrics(
            self.progress,
            tuple(metrics),
            copies,
            self.is_truncated,
            self.recent.copy() if with_recent else [],
            course=self.course.copy(),
        )

    def _matters(self, output: bytes) -> bool:
        if self.bars.has_just_finished and not self.is_exact:
            return bool(without_escapes(output).strip())
        return may_have_metrics(output, is_training=bool(self.sources))

    def _place(self, name: str) -> tuple[int, ...]:
        source = self.sources.get(name)
        return *importance(name, source.only_phase if source else ""), *detail(name)

    def _remember(self, record: LogRecord) -> None:
        for back, earlier in enumerate(reversed(self.recent[-_REDRAW_REACH:]), 1):
            if earlier.stream == record.stream:
                if draws_over(record, earlier):
                    self.recent_bytes -= _weight(self.recent.pop(-back))
                break
        self.recent.append(record)
        self.recent_bytes += _weight(record)
        while self.recent_bytes > _RECENT_BYTES:
            self.recent_bytes -= _weight(self.recent.pop(0))

    def _read(self, line: bytes) -> None:
        if len(line) > limits.METRIC_LINE_BYTES:
            self.is_truncated = self.is_truncated or may_have_metrics(line)
        elif reading := reported(line):
            if not self.is_exact:
                self.is_exact, self.curves, self.sources, self.progress = True, {}, {}, None
                self.course = {}
            follow(self.course, reading)
            if reading.progress:
                self.progress = self._paced(reading.progress)
            for each in reading.values:
                self._add(each.name, each.number, reading, reading.exact_epoch)
        elif not (self.is_exact or self.in_test_failure):
            self._guess(guessed_in_training(line) if self.sources else guessed(line))

    def _paced(self, now: Completion) -> Completion:
        """Estimate the time left from this attempt's pace, because a resumed job starts midway."""
        before = self.progress
        total = now.total or (before.total if before else None)
        if before is None or now.done < before.done:
            self.pace_from = self.time_ms, now.done
        since_ms, first = self.pace_from
        if total is not None and now.done >= total:
            return Completion(now.done, total, 0, now.label)
        if total is None or now.done <= first or self.time_ms <= since_ms:
            return Completion(now.done, total, None, now.label)
        left_s = max(0, total - now.done) / (now.done - first) * (self.time_ms - since_ms) / 1000
        return Completion(now.done, total, left_s if math.isfinite(left_s) else None, now.label)

    def _guess(self, reading: Reading) -> None:
        follow(self.course, reading)
        if self.bars.read(reading):
            now = self.bars.progress()
            if now and self.bars.needs_pace:
                if self.progress and self.progress.total != now.total:
                    self.progress = None  # the pace of another bar doesn't count
                now = self._paced(now)
            self.progress = now
        names = [each.name for each in reading.values if self._may_know(each.name)]
        epoch = self.bars.epoch_of(reading)
        for each in reading.values:
            if self._may_know(each.name):
                name = curve_of(each, names, self.sources, self.curves)
                self._add(name, each.number, reading, epoch)

    def _may_know(self, name: str) -> bool:
        """Bound `sources`. A name that several phases print has a source, but may have no curve."""
        return name in self.sources or self._has_room(name, len(self.sources) // 2)

    def _has_room(self, name: str, count: int) -> bool:
        has_room = count < limits.METRIC_SERIES and len(name.encode()) <= limits.METRIC_NAME_BYTES
        self.is_truncated = self.is_truncated or not has_room
        return has_room

    def _add(self, name: str, number: float, reading: Reading, epoch: float | None) -> None:
        if name in self.curves or self._has_room(name, len(self.curves)):
            points, value = self.curves.setdefault(name, []), metric_value(number)
            if not (reading.is_bar and points and points[-1].value == value):  # drawings repeat it
                add_point(points, self.time_ms, reading.step, value, epoch)


def _weight(record: LogRecord) -> int:
    return len(record.data) + HEADER_BYTES * line_count(record.data)
