"""Query this node's history for the API."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, Final, Protocol, TypeVar

from msgspec.structs import replace

from actors import addresses, limits
from actors.core.history.history import EndedTask
from actors.core.history.history_port import (
    CatchUp,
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
    RunPage,
    RunQuery,
)
from actors.core.history.job_tally import Tally
from actors.core.history.past_job import PastJob
from actors.core.history.query_result import QueryResult
from actors.errors import ActorDied, AskTimeout, DeadLetter, InvalidInput, JobdError, Unavailable
from actors.execution.folder_service.keeper import ForgetFolders
from actors.execution.results.run_log import Forget
from actors.history.store import QUERIES, READER, WRITER
from actors.model.run import RunSummary
from actors.runtime import LoopHost
from jobd.api.gateway.peer_reader import PeerReader

_log: Final = logging.getLogger(__name__)
PROMPT_S: Final = 2.0  # how long a list waits for the history if it can do without
_T = TypeVar("_T")
_NEVER: Final = 1 << 62  # above every revision
_LOOK_S: Final = 10.0
_DELETE_S: Final = 30.0
_CATCH_UP_S: Final = 10.0  # a batch takes milliseconds, but its process may have to start first
_SLACK_S: Final = 5.0  # a query ends by itself at its timeout


class HistoryDoor(Protocol):
    """The way to the history process."""

    @property
    def exists(self) -> bool:
        """Whether there is a history."""

    @property
    def is_waking(self) -> bool:
        """Whether its process is starting after a rest."""

    async def ask(self, address: str, message: Any, *, timeout_s: float) -> Any:
        """Return the answer of one of its actors. Raises what that says, Unavailable."""


class NodeHistory:
    """What has ended. Where there is no history yet, nothing is found in it.

    A lookup starts the history process only if it can match a record that has left the store, so
    its caller also has to search the store. `evicted_below` returns an id above all such records.
    Everything raises Unavailable while the history does not answer.
    """

    def __init__(
        self,
        host: LoopHost,
        process: HistoryDoor,
        peers: PeerReader,
        evicted_below: Callable[[], str],
    ) -> None:
        self._evicted_below = evicted_below
        self._host = host
        self._process = process
        self._peers = peers
        self._to_forget: list[str] = []

    def has_evicted(self, *lower_bounds: str) -> bool:
        """Return whether a record whose id is at least all of these may have left the store."""
        return max(lower_bounds, default="") < self._evicted_below()

    async def promptly(self, asking: Awaitable[_T]) -> _T:
        """Return the history's answer for a list that can do without it. Raises Unavailable."""
        task = asyncio.ensure_future(asking)
        try:
            await asyncio.wait([task], timeout=PROMPT_S)
            while not task.done() and self._process.is_waking:
                await asyncio.wait([task], timeout=PROMPT_S)
            if not task.done():
                raise Unavailable("the history is not responding")
            return task.result()
        finally:
            task.cancel()

    async def find(self, job_id: str) -> PastJob | None:
        """Return a job that has ended, with all its tasks."""
        tasks: list[EndedTask] = []
        while True:
            first = tasks[-1].index + 1 if tasks else 0
            found: FoundJob | None = await self._look(FindJob(job_id, first), None, job_id)
            if found is None:
                return None
            tasks += found.tasks
            if not found.more:
                return PastJob(found.job, tasks)

    async def list(self, query: ListJobs) -> JobPage:
        """Return jobs that have ended, the newest first."""
        # The jobs of a run stay as long as the run.
        page: JobPage = await self._look(query, JobPage((), False), query.oldest, query.run)
        return page

    async def first_jobs(self, query: FindFirstJobs) -> dict[str, str]:
        """Return the id of the first job that has ended, for each of some maps."""
        firsts: dict[str, str] = await self._look(query, {}, query.wanted.oldest)
        return firsts

    async def list_map(self, query: ListMapJobs) -> MapJobPage:
        """Return the jobs of a map that have ended, oldest first."""
        page: MapJobPage = await self._look(query, MapJobPage((), False))
        return page

    async def reached(self) -> int:
        """Return the revision below which all that ended is in the history."""
        revision: int = await self._ask(READER, GetReached(), 0)
        return revision

    async def count(self, query: CountJobs) -> Tally:
        """Count jobs that have ended."""
        tally: Tally = await self._ask(READER, query, Tally())
        return tally

    async def find_run(self, run_id: str) -> RunSummary | None:
        """Return a run that has ended."""
        found: RunSummary | None = await self._look(FindRun(run_id), None, run_id)
        return found

    async def list_runs(self, query: ListRuns) -> RunPage:
        """Return runs that have ended, the newest first."""
        page: RunPage = await self._look(query, RunPage((), False), query.prefix, query.of_run)
        return page

    async def events(
        self, after: tuple[int, int], limit: int, types: tuple[str, ...], subject: str | None
    ) -> EventsFound:
        """Return events above `after`, also such as the event log has dropped."""
        query = ListEvents(after, limit, types, subject)
        found: EventsFound = await self._ask(READER, query, EventsFound((), _NEVER))
        return found

    async def delete(self, *ids: str) -> None:
        """Forget jobs or runs with their logs and folders, at every reachable node.

        A node that is away keeps its copies until they expire.
        """
        for id_ in ids:
            self._peers.forget(id_)
            self._delete_files(id_)
        await self._ask(WRITER, DeleteJob(ids[0], ids[1:]), False, timeout_s=_DELETE_S)

    def _delete_files(self, job_id: str) -> None:
        self._host.tell(addresses.RUN_LOG, Forget(job_id))
        self._host.tell(addresses.FOLDERS, ForgetFolders(job_id))

    def forget(self, job_id: str) -> None:
        """Forget a job that was deleted at another node, in a while."""
        self._delete_files(job_id)
        self._to_forget.append(job_id)
        if len(self._to_forget) == 1:
            self._host.beside(self._forget_in_batches())

    async def _forget_in_batches(self) -> None:
        """Empty the queue. A failure drops all of it, so it can't grow during an outage."""
        try:
            while ids := tuple(self._to_forget[: limits.LIST_ITEMS]):
                await self._ask(WRITER, DeleteJob(ids[0], ids[1:]), False, timeout_s=_DELETE_S)
                del self._to_forget[: len(ids)]
        except JobdError as error:
            for job_id in self._to_forget:
                _log.warning(
                    "the deleted job %s could not be removed from the history: %s", job_id, error
                )
        finally:
            self._to_forget.clear()

    async def run(self, query: RunQuery) -> QueryResult:
        """Run one SELECT over all that has ended by now; the first one starts the history.

        Raises InvalidInput, TooLarge.
        """
        is_current = False
        with suppress(JobdError):  # what it has must do
            is_current = await self._host.ask(addresses.HISTORY, CatchUp(), timeout_s=_CATCH_UP_S)
        timeout_s = query.timeout_s + _SLACK_S
        try:
            result: QueryResult = await self._process.ask(QUERIES, query, timeout_s=timeout_s)
        except TypeError as error:  # a parameter of any kind that JSON has
            raise InvalidInput(f"a parameter can't be used: {error}") from None
        return replace(result, behind=not is_current)

    async def _look(self, query: Any, nothing: Any, *lower_bounds: str) -> Any:
        is_needed = self.has_evicted(*lower_bounds)
        return await self._ask(READER, query, nothing) if is_needed else nothing

    async def _ask(
        self, address: str, message: Any, nothing: Any, *, timeout_s: float = _LOOK_S
    ) -> Any:
        if not self._process.exists:
            return nothing
        try:
            return await self._process.ask(address, message, timeout_s=timeout_s)
        except (ActorDied, AskTimeout, DeadLetter) as error:
            raise Unavailable(f"the history is not responding: {error}") from error
