"""The actor that reads, archives and deletes this node's job logs and outputs, and their copies."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.disk.ports import JobLogStore, OutputStore, StoredLog
from actors.core.disk.voter_copies import (
    RUNNING_LOG,
    CopyPieces,
    Inbox,
    Original,
    Outbox,
    Progress,
    ReadOutputCopy,
)
from actors.core.job.attempt.launch import FiledOutput
from actors.core.metrics.summary import AttemptMetrics, ReadMetrics, SummaryStore
from actors.core.metrics.usage import UsageSampled
from actors.core.spec import read_output
from actors.errors import JobdError, NotFound
from actors.model import keys
from actors.model.metric import Metric
from actors.runtime import After, Context, Effect, Effects, Fail, Reply, Tell, ThreadActor, handles

_log: Final = logging.getLogger(__name__)
_PRUNE_EVERY_S: Final = 60.0
_SUMMARIZE_EVERY_S: Final = 2.0
_SUMMARIZE_IDLE_S: Final = 10.0  # while no attempt is running
_RETRY_S: Final = 1.0


class ReadLog(msgspec.Struct, frozen=True):
    """Answered with a LogPage. `stream`: 1 stdout, 2 stderr, None both."""

    attempt: str
    from_seq: int
    limit: int
    stream: int | None = None


class ListLogs(msgspec.Struct, frozen=True):
    """Answered with the attempts whose logs weren't archived before a time."""

    since_ms: int


class Archive(msgspec.Struct, frozen=True):
    """Store a finished attempt's log, and its output as a file. The response is `Archived`.

    `output` is a path or bytes. It is validated against `schema` in this actor's thread, because
    decoding it on the event loop would delay all other actors.
    """

    attempt: str
    output: str | bytes | None = None
    schema: dict[str, Any] | None = None
    log_seq: int = 0  # of the exit record
    needs_copy: bool = False  # on a voter
    may_have_metrics: bool = False
    may_have_usage: bool = False


class Archived(msgspec.Struct, frozen=True):
    """`output` describes the output file, or says why there is none."""

    attempt: str
    output: FiledOutput | None
    metrics: tuple[Metric, ...] = ()
    percent: int = 0


class Forget(msgspec.Struct, frozen=True):
    """Delete the logs and output files of a deleted job.

    Those of other jobs expire by age and size.
    """

    job_id: str


class ListStored(msgspec.Struct, frozen=True):
    """Answered with the large logs and the segments, or with the logs in one segment."""

    segment: str = ""


class DropLog(msgspec.Struct, frozen=True):
    """Delete a log, or a segment except for some attempts. Answered with how many logs went."""

    log: StoredLog
    spared: tuple[str, ...] = ()


class ListOutputs(msgspec.Struct, frozen=True):
    """Answered with the job and the task of each output file or copy."""


class FindOutput(msgspec.Struct, frozen=True):
    """Answered with the path of a task's output or copy that has this digest, or None."""

    job_id: str
    task: int
    digest: str


class PruneOutputs(msgspec.Struct, frozen=True):
    """Delete the `going` tasks' output files, and the oldest jobs' unless they are `spared`."""

    going: frozenset[tuple[str, int]]
    now_ms: int
    keep_s: int
    keep_bytes: int
    spared: frozenset[str]


class ReadOutbox(msgspec.Struct, frozen=True):
    """Answered with the CopyPieces that follow a voter's last answer, or None if all is copied."""

    progress: Progress


class CopyRunningLog(msgspec.Struct, frozen=True):
    """Send the log of a running attempt to a voter. Answered once it is in the outbox."""

    attempt: str


class OutboxGrew(msgspec.Struct, frozen=True):
    """To the outbox sender: there is something to send."""


class Copies(NamedTuple):
    """What a node sends to a voter while it is a worker, and what it receives as a voter."""

    outbox: Outbox
    inbox: Inbox


class _Prune(msgspec.Struct, frozen=True):
    pass


class _Summarize(msgspec.Struct, frozen=True):
    pass


class RunLog(ThreadActor):
    """One per node. It does blocking file work in its own thread.

    That thread also calls `on_output` with each attempt that has left an output file.
    """

    mailbox_limit = 10_000
    is_urgent = True  # a slot is held until its log is archived

    def __init__(
        self,
        logs: JobLogStore,
        outputs: OutputStore,
        copies: Copies | None = None,
        summaries: SummaryStore | None = None,
        *,
        on_output: Callable[[str], object],
    ) -> None:
        super().__init__()
        self._logs = logs
        self._outputs = outputs
        self._copies = copies
        self._on_output = on_output
        self._summaries = summaries

    def on_start(self) -> Iterator[Effect]:
        """Start the timers for partial copies and summaries."""
        yield After(_PRUNE_EVERY_S, _Prune(), key="prune")
        if self._summaries is not None:
            yield After(_SUMMARIZE_EVERY_S, _Summarize(), key="summarize")

    @handles(_Summarize)
    def summarize(self, message: _Summarize, context: Context) -> Effects:
        """Keep up with the running attempts, so that no reader has to wait for a long log."""
        assert self._summaries is not None, "only then is the timer set"
        pause_s = _SUMMARIZE_IDLE_S
        with suppress(JobdError):  # a reader gets the error
            if self._summaries.catch_up():
                pause_s = _SUMMARIZE_EVERY_S
        return [After(pause_s, message, key="summarize")]

    @handles(UsageSampled)
    def add_usage(self, message: UsageSampled, context: Context) -> Effects:
        """Keep a sample beside the logs of its attempts."""
        if self._summaries is not None:
            with suppress(JobdError):  # a reader gets the error
                self._summaries.add_usage(message)
        return []

    @handles(ReadMetrics)
    def read_metrics(self, message: ReadMetrics, context: Context) -> Effects:
        """Answer with the findings in a log."""
        return _answer(context, lambda: self._findings(message))

    def _findings(self, asked: ReadMetrics) -> AttemptMetrics:
        return self._summaries.read(asked) if self._summaries else AttemptMetrics()

    @handles(ReadLog)
    def read(self, message: ReadLog, context: Context) -> Effects:
        """Answer with records."""
        asked = (message.attempt, message.from_seq, message.limit, message.stream)
        return _answer(context, lambda: self._logs.read(*asked))

    @handles(ListLogs)
    def list_logs(self, message: ListLogs, context: Context) -> Effects:
        """Answer with attempts."""
        return _answer(context, lambda: self._logs.since(message.since_ms))

    @handles(Archive)
    def archive(self, message: Archive, context: Context) -> Effects:
        """Store an attempt's log and output, so that the supervisor can forget the attempt."""
        assert context.reply is not None, "Archive is an ask"
        output = None
        try:
            if message.output is not None:
                output = self._take_output(message.attempt, message.output, message.schema)
            ended = message.attempt, self.clock.now_ms(), message.log_seq
            if message.may_have_usage and self._summaries is not None:
                with suppress(JobdError):  # the log matters more than the charts
                    self._summaries.archive_with_usage(*ended)
            self._logs.archive(*ended)
        except NotFound:
            pass  # its spool is gone: a later try would find nothing either
        except JobdError as error:
            return [Fail(context.reply, error)]
        if output is not None:
            self._on_output(message.attempt)
        found = AttemptMetrics()
        if message.may_have_metrics:
            with suppress(JobdError):  # an unreadable log must not hold up its slot
                found = self._findings(ReadMetrics(message.attempt, with_curves=False))
        grew = self._queue(message.attempt, output) if message.needs_copy else ()
        percent = found.progress.percent if found.progress else 0
        archived = Archived(message.attempt, output, found.metrics, percent)
        return [*grew, Reply(context.reply, archived)]

    @handles(CopyRunningLog)
    def copy_running(self, message: CopyRunningLog, context: Context) -> Effects:
        """Put the log into the outbox."""
        return [*self._queue(message.attempt, None, RUNNING_LOG), Reply(context.reply, None)]

    def _queue(self, attempt: str, output: FiledOutput | None, kind: str = "") -> Iterator[Effect]:
        """Put an attempt's log and output into the outbox. A failure must not hold up its slot."""
        if self._copies is None:
            return
        try:
            self._copies.outbox.add(Original(attempt, self.clock.now_ms(), kind))
            if output is not None and output.digest:
                self._copies.outbox.add(Original(attempt, self.clock.now_ms(), output.digest))
        except JobdError as error:
            _log.warning(
                "can't copy the log or output of %s to a voter: %s", attempt, error.message
            )
        yield Tell(addresses.OUTBOX_SENDER, OutboxGrew())

    @handles(ReadOutbox, CopyPieces, ReadOutputCopy)
    def copy(self, message: ReadOutbox | CopyPieces | ReadOutputCopy, context: Context) -> Effects:
        """Read pieces for a voter, add a worker's pieces, or read the copy of an output."""

        def work() -> object:
            if self._copies is None:
                raise NotFound("this node keeps no copies of logs and outputs")
            match message:
                case ReadOutbox():
                    return self._copies.outbox.next_pieces(message.progress)
                case CopyPieces():
                    return self._copies.inbox.receive(message)
                case ReadOutputCopy():
                    return self._copies.inbox.read_output(message)

        return _answer(context, work)

    def _take_output(
        self, attempt: str, output: str | bytes, schema: dict[str, Any] | None
    ) -> FiledOutput:
        """Store the output, then validate it. A repeat after a crash has the same result."""
        job_id, task, _ = keys.attempt_parts(attempt)
        source = output if isinstance(output, bytes) else Path(output)
        try:
            digest = self._outputs.take(job_id, task, source, self.clock.now_ms())
        except NotFound as error:
            return FiledOutput("", reason="output", detail=error.message)
        content = self._outputs.read(job_id, task)
        _, reason, detail = read_output(content, schema)
        data = content if len(content) <= limits.CONTENT_BYTES else b""
        return FiledOutput(digest, len(content), reason, detail, data)

    @handles(Forget)
    def forget(self, message: Forget, context: Context) -> Effects:
        """Delete a deleted job's files, and try again shortly if that fails."""
        try:
            if self._copies is not None:
                self._copies.inbox.forget(message.job_id)
            self._logs.delete(message.job_id)
            self._outputs.delete(message.job_id)
        except JobdError:
            return [After(_RETRY_S, message)]
        return None

    @handles(ListStored)
    def list_stored(self, message: ListStored, context: Context) -> Effects:
        """Answer with the sizes and ages of archived logs."""
        return _answer(context, lambda: self._logs.stored(message.segment))

    @handles(DropLog)
    def drop(self, message: DropLog, context: Context) -> Effects:
        """Delete logs that `KeptLogs` has chosen."""
        return _answer(context, lambda: self._logs.drop(message.log, message.spared))

    @handles(ListOutputs, FindOutput, PruneOutputs)
    def outputs(
        self, message: ListOutputs | FindOutput | PruneOutputs, context: Context
    ) -> Effects:
        """List, find or delete output files for `KeptOutputs`."""

        def work() -> object:
            match message:
                case ListOutputs():
                    return self._outputs.tasks()
                case FindOutput(job_id, task, digest):
                    return self._outputs.find(job_id, task, digest)
                case PruneOutputs(going, now_ms, keep_s, keep_bytes, spared):
                    self._outputs.discard(going)
                    return self._outputs.prune(now_ms, keep_s, keep_bytes, spared.__contains__)

        return _answer(context, work)

    def on_stop(self) -> None:
        """Release the files."""
        self._logs.close()
        if self._copies is not None:
            self._copies.outbox.close()

    @handles(_Prune)
    def prune(self, message: _Prune, context: Context) -> Effects:
        """Delete the partial copies that have stopped growing."""
        with suppress(JobdError):  # the disk refuses: the next round does it
            if self._copies is not None:
                self._copies.inbox.prune()
        return [After(_PRUNE_EVERY_S, _Prune(), key="prune")]


def _answer(context: Context, work: Callable[[], object]) -> Effects:
    assert context.reply is not None, "it is an ask"
    try:
        return [Reply(context.reply, work())]
    except JobdError as error:
        return [Fail(context.reply, error)]
