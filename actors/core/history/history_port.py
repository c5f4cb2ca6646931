"""The messages between a node and its history process, and the ports of the history backend."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, ClassVar, Protocol

import msgspec

from actors.core.history.history import Batch, EndedJob, EndedTask, Position
from actors.core.history.job_tally import GroupBy, Tally
from actors.core.history.list_order import Order
from actors.core.history.query_result import QueryResult
from actors.model.event import Event
from actors.model.run import RunSummary


class Where(msgspec.Struct, frozen=True, array_like=True):
    """How far is history? `revision` is the store's: a history beyond it is of another store."""

    revision: int


class Write(msgspec.Struct, frozen=True, array_like=True):
    """Store a batch; answered with the position of history then.

    `now_ms` is the node's time, by which days grow old, 0 while it is not known: the clock of this
    machine may be wrong.
    """

    batch: Batch
    now_ms: int = 0


class CopyHistory(msgspec.Struct, frozen=True, array_like=True):
    """Copy the history into a new directory; answered with None when it is there."""

    directory: str


class DeleteJob(msgspec.Struct, frozen=True, array_like=True):
    """Forget the jobs or runs with these ids. The response says whether any was there."""

    job_id: str
    others: tuple[str, ...] = ()  # optional, because the node may be older than this process


class FindJob(msgspec.Struct, frozen=True, array_like=True):
    """A job with its tasks from an index on; answered with a FoundJob, or None."""

    job_id: str
    task: int = 0


class FoundJob(msgspec.Struct, frozen=True, array_like=True):
    """A job as it was when it ended; tasks of a fan-out in their order, `more` behind them."""

    job: EndedJob
    tasks: tuple[EndedTask, ...] = ()
    more: bool = False


class ListJobs(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """Jobs with ids from `oldest` on and below `before`, by default the newest first.

    Values of one filter are alternatives, filters must all hold. A label without a value is any.
    """

    before: str = ""
    oldest: str = ""
    limit: int = 100
    states: tuple[str, ...] = ()
    types: tuple[str, ...] = ()
    names: tuple[str, ...] = ()
    labels: dict[str, tuple[str | None, ...]] = {}
    since_ms: int = 0  # submitted
    until_ms: int = 0
    prefix: str = ""  # of the id
    part: str | None = None  # of a name, or the beginning of an id
    run: str = ""  # that it is a step of
    step: str = ""
    order: Order = Order()
    folds_maps: bool = False  # keep only the first matching job of each map


class JobPage(msgspec.Struct, frozen=True, array_like=True):
    """Some jobs; `more` when there are others behind them."""

    jobs: tuple[EndedJob, ...]
    more: bool


class FindFirstJobs(msgspec.Struct, frozen=True, array_like=True):
    """Find the first wanted job of each of these maps. The response maps their ids to job ids."""

    wanted: ListJobs
    maps: tuple[str, ...]


class ListMapJobs(msgspec.Struct, frozen=True, array_like=True):
    """List the jobs of a map with ids above `after`, oldest first, as a MapJobPage."""

    map_id: str
    after: str = ""


class BriefJob(msgspec.Struct, frozen=True, array_like=True):
    """The few fields of a job from which the progress of its map follows."""

    id: str
    name: str
    state: str
    detail: str
    labels: dict[str, str]
    submitted_ms: int
    since_ms: int


class MapJobPage(msgspec.Struct, frozen=True, array_like=True):
    """Some jobs of a map. `more` is true if others follow."""

    jobs: tuple[BriefJob, ...]
    more: bool


class GetReached(msgspec.Struct, frozen=True, array_like=True):
    """Answered with the revision below which all that ended is stored."""


class CountJobs(msgspec.Struct, frozen=True, array_like=True):
    """Count the wanted jobs that ended below a revision; answered with a Tally.

    It has the `wanted.limit` groups with the newest jobs, and those that `also` names.
    """

    wanted: ListJobs
    below: int
    by: GroupBy
    step_ms: int
    also: tuple[str, ...]


class FindRun(msgspec.Struct, frozen=True, array_like=True):
    """A run with its steps; answered with a RunSummary, or None."""

    run_id: str


class ListRuns(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """Runs, by default the newest first. An empty filter matches all."""

    limit: int = 100
    states: tuple[str, ...] = ()
    pipeline: str = ""
    parent_run: str = ""
    of_run: str = ""
    prefix: str = ""  # of the id
    since_ms: int = 0  # created
    until_ms: int = 0
    order: Order = Order()
    short_id: str = ""


class RunPage(msgspec.Struct, frozen=True, array_like=True):
    """Some runs; `more` when there are others behind them."""

    runs: tuple[RunSummary, ...]
    more: bool


class ReadRange(msgspec.Struct, frozen=True, array_like=True):
    """What is stored from a position on, for another node; answered with a Batch.

    It is empty when there is nothing behind that position. Without `runs`, a node of the previous
    release leaves out the runs.
    """

    after: Position
    runs: bool = True


class EventsFound(msgspec.Struct, frozen=True, array_like=True):
    """Some events, `more` behind them; from the revision `oldest` on history has all."""

    events: tuple[Event, ...]
    oldest: int
    more: bool = False


class ListEvents(msgspec.Struct, frozen=True, array_like=True):
    """Events above (revision, k), the oldest first; `types` are globs (none: any)."""

    after: tuple[int, int]
    limit: int
    types: tuple[str, ...] = ()
    subject: str | None = None


class RunQuery(msgspec.Struct, frozen=True, array_like=True):
    """One SELECT of a user, with values for its `?` or `$name`."""

    sql: str
    parameters: list[Any] | dict[str, Any]
    timeout_s: float
    max_rows: int


class ReduceQuery(msgspec.Struct, frozen=True, array_like=True):
    """One SELECT over the outputs of a broadcast, a JSON array; answered with another one."""

    sql: str
    rows: bytes


class CatchUp(msgspec.Struct, frozen=True):
    """Have the recorder write what is waiting. It responds when that is done, or has failed.

    With `if_used`, a node on which nothing has finished doesn't start its history for this.
    """

    if_used: bool = False


class Stored(msgspec.Struct, frozen=True):
    """From the port: how far history is."""

    system_lane: ClassVar[bool] = True
    position: Position


class HistoryLost(msgspec.Struct, frozen=True):
    """From the port: there is no answer; what was sent may have been stored."""

    system_lane: ClassVar[bool] = True
    reason: str


class HistoryPort(Protocol):
    """The node's end: a message goes to the history process, its answer comes as a message.

    `Stored` follows a `Where` or a `Write`, or `HistoryLost` when there is no answer.
    """

    def send(self, message: Where | Write) -> None:
        """Send, starting the process when there is none; never waits."""

    def read(
        self,
        message: ReadRange,
        answer: Callable[[Batch], None],
        failed: Callable[[BaseException], None],
    ) -> None:
        """Have one of these called, later, with what is stored or why it can't be told."""


class HistoryWriting(Protocol):
    """What changes a history. Calls block."""

    def position(self, revision: int) -> Position:
        """Return how far history is; one beyond the store's revision is moved aside before."""

    def write(self, batch: Batch) -> Position:
        """Store a batch that begins where history ends, with its position, in one transaction.

        Any other batch changes nothing. Returns the position then. Raises ReadOnly.
        """

    def delete(self, *ids: str) -> bool:
        """Forget jobs or runs; return whether any was there. Raises ReadOnly."""

    def retain(self, now_ms: int) -> None:
        """Move old days to Parquet, and drop what is past the retention or the size."""

    def copy(self, directory: Path) -> None:
        """Copy the history into a new directory. Raises ReadOnly, StorageFailed."""

    def close(self) -> None:
        """Release the file."""


class HistoryRecords(Protocol):
    """What the doors look up. Calls block."""

    def find(self, query: FindJob) -> FoundJob | None:
        """Return a job."""

    def list(self, query: ListJobs) -> JobPage:
        """Return a page of jobs."""

    def first_jobs(self, query: FindFirstJobs) -> dict[str, str]:
        """Return the first job of each map."""

    def list_map(self, query: ListMapJobs) -> MapJobPage:
        """Return a page of a map's jobs."""

    def reached(self) -> int:
        """Return the revision below which all that ended is stored."""

    def count(self, query: CountJobs) -> Tally:
        """Count jobs."""

    def find_run(self, query: FindRun) -> RunSummary | None:
        """Return a run."""

    def list_runs(self, query: ListRuns) -> RunPage:
        """Return a page of runs."""

    def events(self, query: ListEvents) -> EventsFound:
        """Return events, the oldest first."""

    def range(self, query: ReadRange) -> Batch:
        """Return what follows a position."""


class HistoryQueries(Protocol):
    """SQL of users. Calls block."""

    def run(self, query: RunQuery) -> QueryResult:
        """Run one SELECT. Raises InvalidInput, TooLarge, Unavailable (its time is over)."""

    def reduce(self, query: ReduceQuery) -> bytes:
        """Run one SELECT over the given rows alone. Raises InvalidInput, TooLarge."""
