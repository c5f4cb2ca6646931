"""The actors of the history process: one each for writes, lookups and users' queries.

Each has its own thread and database connection, so a long query delays neither writes nor lookups.
Requests arrive over the link, and failures are returned as error responses.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.history.history import Batch, Position
from actors.core.history.history_port import (
    CopyHistory,
    CountJobs,
    DeleteJob,
    EventsFound,
    FindFirstJobs,
    FindJob,
    FindRun,
    FoundJob,
    GetReached,
    HistoryQueries,
    HistoryRecords,
    HistoryWriting,
    JobPage,
    ListEvents,
    ListJobs,
    ListMapJobs,
    ListRuns,
    MapJobPage,
    ReadRange,
    ReduceQuery,
    RunPage,
    RunQuery,
    Where,
    Write,
)
from actors.core.history.job_tally import Tally
from actors.core.history.query_result import QueryResult
from actors.errors import JobdError
from actors.model.run import RunSummary
from actors.runtime import After, Context, Effect, Effects, Fail, Reply, ThreadActor, handles
from actors.runtime.messages.address import at_node

_log: Final = logging.getLogger(__name__)
SOCKET: Final = "history.sock"  # in the data directory's run/
NODE: Final = "_history"  # its process on the link: a name that no client may take
QUERIES: Final = at_node(NODE, "/queries")
READER: Final = at_node(NODE, "/reader")
WRITER: Final = at_node(NODE, "/writer")
_RETAIN_EVERY_S: Final = 60.0


class _Retain(msgspec.Struct, frozen=True):
    pass


def _answer(context: Context, work: Callable[[], Any]) -> Effect:
    """Run `work` and reply with its result. A JobdError is returned, and other errors crash."""
    try:
        return Reply(context.reply, work())
    except JobdError as error:
        return Fail(context.reply, error)


class HistoryWriter(ThreadActor):
    """The only actor that changes the history."""

    def __init__(self, store: HistoryWriting) -> None:
        super().__init__()
        self._store = store
        self._now_ms = 0  # as the node said last

    @handles(Where)
    def where(self, message: Where, context: Context) -> Effects:
        """Report the history's position."""
        return [_answer(context, lambda: self._store.position(message.revision))]

    @handles(Write)
    def write(self, message: Write, context: Context) -> Iterator[Effect]:
        """Store a batch unless it is a repeat, and respond with the new position.

        The first batch with the time begins the rounds of retention, as the process may exit soon.
        """
        yield _answer(context, lambda: self._store.write(message.batch))
        if message.now_ms and not self._now_ms:
            yield After(0.0, _Retain(), key="retain")
        self._now_ms = message.now_ms or self._now_ms

    @handles(DeleteJob)
    def delete(self, message: DeleteJob, context: Context) -> Effects:
        """Delete jobs, and respond with whether any existed."""
        return [_answer(context, lambda: self._store.delete(message.job_id, *message.others))]

    @handles(CopyHistory)
    def copy(self, message: CopyHistory, context: Context) -> Effects:
        """Copy the history. No batch is stored during the copy."""
        return [_answer(context, lambda: self._store.copy(Path(message.directory)))]

    @handles(_Retain)
    def retain(self, message: _Retain, context: Context) -> Effects:
        """Move old days to Parquet and delete expired days."""
        try:
            self._store.retain(self._now_ms)
        except JobdError as error:
            _log.warning("%s", error)  # the next round does it
        return [After(_RETAIN_EVERY_S, _Retain(), key="retain")]

    def on_stop(self) -> None:
        """Close the file."""
        self._store.close()


class HistoryReader(ThreadActor):
    """Looks up jobs, runs and events for the API."""

    def __init__(self, records: HistoryRecords) -> None:
        super().__init__()
        self._records = records

    @handles(FindJob)
    def find(self, message: FindJob, context: Context) -> Effects:
        """Respond with one job, or None."""
        return [_answer(context, lambda: self._records.find(message))]

    @handles(ListJobs)
    def list(self, message: ListJobs, context: Context) -> Effects:
        """Respond with a page of jobs, newest first."""
        return [_answer(context, lambda: self._records.list(message))]

    @handles(FindFirstJobs)
    def first_jobs(self, message: FindFirstJobs, context: Context) -> Effects:
        """Respond with the first job of each map."""
        return [_answer(context, lambda: self._records.first_jobs(message))]

    @handles(ListMapJobs)
    def list_map(self, message: ListMapJobs, context: Context) -> Effects:
        """Respond with a page of a map's jobs."""
        return [_answer(context, lambda: self._records.list_map(message))]

    @handles(GetReached)
    def reached(self, message: GetReached, context: Context) -> Effects:
        """Respond with the revision that the history has reached."""
        return [_answer(context, self._records.reached)]

    @handles(CountJobs)
    def count(self, message: CountJobs, context: Context) -> Effects:
        """Respond with the counts of jobs, as a Tally."""
        return [_answer(context, lambda: self._records.count(message))]

    @handles(FindRun)
    def find_run(self, message: FindRun, context: Context) -> Effects:
        """Respond with one run, or None."""
        return [_answer(context, lambda: self._records.find_run(message))]

    @handles(ListRuns)
    def list_runs(self, message: ListRuns, context: Context) -> Effects:
        """Respond with a page of runs, newest first."""
        return [_answer(context, lambda: self._records.list_runs(message))]

    @handles(ListEvents)
    def events(self, message: ListEvents, context: Context) -> Effects:
        """Respond with a page of events, oldest first."""
        return [_answer(context, lambda: self._records.events(message))]

    @handles(ReadRange)
    def range(self, message: ReadRange, context: Context) -> Effects:
        """Respond with a range of the history that another node lacks."""
        return [_answer(context, lambda: self._records.range(message))]


class Queries(ThreadActor):
    """Runs users' SQL queries, one at a time."""

    mailbox_limit = limits.QUERIES_WAITING

    def __init__(self, queries: HistoryQueries) -> None:
        super().__init__()
        self._queries = queries

    @handles(RunQuery)
    def run(self, message: RunQuery, context: Context) -> Effects:
        """Run a query, and respond with a QueryResult."""
        return [_answer(context, lambda: self._queries.run(message))]

    @handles(ReduceQuery)
    def reduce(self, message: ReduceQuery, context: Context) -> Effects:
        """Run a broadcast's SQL reducer, and respond with its result."""
        return [_answer(context, lambda: self._queries.reduce(message))]


MESSAGES: Final = (
    Batch,
    CopyHistory,
    CountJobs,
    DeleteJob,
    EventsFound,
    FindFirstJobs,
    FindJob,
    FindRun,
    FoundJob,
    GetReached,
    JobPage,
    ListEvents,
    ListJobs,
    ListMapJobs,
    ListRuns,
    MapJobPage,
    Position,
    QueryResult,
    ReadRange,
    ReduceQuery,
    RunPage,
    RunQuery,
    RunSummary,
    Tally,
    Where,
    Write,
)
