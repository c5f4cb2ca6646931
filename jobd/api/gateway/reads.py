"""Read job logs, output files and events for the API, from whichever node has them.

An attempt's record names its node. Local data comes from this node's actors and files, and other
nodes' data comes over the mesh. While a node is away, the voters are asked for copies of its logs
and outputs, because no record says which of them has one.
"""

from __future__ import annotations

import asyncio
from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Callable,
    Container,
    Iterator,
    Sequence,
)
from contextlib import ExitStack, aclosing, asynccontextmanager, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import TypeVar

from msgspec.structs import replace

from actors import addresses
from actors.core.cluster.adoption import is_replaced
from actors.core.disk.ports import EventPage, LogPage, OutputStore
from actors.core.disk.voter_copies import OutputBytes, ReadOutputCopy
from actors.core.metrics.summary import AttemptMetrics, ReadMetrics
from actors.core.scheduling.load import Load
from actors.core.store.state import State
from actors.errors import NodeUnreachable, NotFound
from actors.execution.results.run_log import ReadLog
from actors.history.load_series import ReadLoads
from actors.model import keys
from actors.model.event import Event
from actors.runtime import LoopHost
from actors.store.image_writer import ReadEvents
from actors.store.wakeups import ANYTHING, Unwatch, Watch
from jobd.api.gateway.peer_reader import PeerReader

_T = TypeVar("_T")
_ReadAt = Callable[[str | None], Awaitable[_T]]  # at a node; None is this node


class Reads:
    """Reads for the doors of one node."""

    def __init__(
        self, host: LoopHost, state: State, outputs: OutputStore, peers: PeerReader
    ) -> None:
        self._host = host
        self._state = state
        self._outputs = outputs
        self._peers = peers

    async def log(
        self,
        job_id: str,
        task: int,
        attempt: int,
        from_seq: int,
        limit: int,
        stream: int | None,
        *,
        node: str | None = None,
    ) -> LogPage:
        """Return records from `from_seq` on, of an attempt that ran at `node`.

        `stream` is one of `actors.core.supervisor.log_record`'s, None is all. An attempt that never
        wrote has one empty page; one of which nobody knows where it ran is looked for. A restored
        node has what ran under the id that it had before. Raises NodeUnreachable.
        """
        key = keys.attempt(job_id, task, attempt)
        asked = ReadLog(key, from_seq, limit, stream)
        page = await self._from_log(node, partial(self._log_at, asked=asked))
        if page is not None and page.end and self._is_running_away(key, node):
            return page._replace(end=False)  # a copy ends where the log was when it was sent
        return page or LogPage([], from_seq, self._state.get(key) is None, [])

    def _is_running_away(self, attempt: str, node: str | None) -> bool:
        is_away = (
            node is not None and self._peers.is_other(node) and node not in self._peers.others()
        )
        return is_away and self._state.get(attempt) is not None

    async def metrics(self, asked: ReadMetrics, node: str | None) -> AttemptMetrics:
        """Return the findings in the log of an attempt at `node`. Raises NodeUnreachable."""
        found = await self._from_log(node, partial(self._metrics_at, asked=asked))
        return found or AttemptMetrics()

    async def _from_log(self, node: str | None, read: _ReadAt[_T]) -> _T | None:
        """Read a log at its node, or from a copy if that node is away. Raises NodeUnreachable."""
        if node is None:
            return await _first(read, [None, *self._peers.others()])
        copies = [None, *(voter for voter in self._peers.other_voters() if voter != node)]
        seems_away = self._peers.is_other(node) and node not in self._peers.others()
        if seems_away and (found := await _first(read, copies)):
            return found
        try:
            return await read(node)
        except NotFound:
            return await _first(read, [None])
        except NodeUnreachable:
            if not seems_away and (found := await _first(read, copies)):
                return found
            if not is_replaced(self._state, node):
                raise
        lost = NodeUnreachable(
            f"its log was lost with node {node}, because the restored backup didn't have it",
            remedy="only an intact, full backup of that node has its logs",
        )
        lost.node = node
        raise lost

    async def _metrics_at(self, node: str | None, asked: ReadMetrics) -> AttemptMetrics:
        if node is not None and self._peers.is_other(node):
            return await self._peers.read_metrics(node, asked)
        found: AttemptMetrics = await self._host.ask(addresses.RUN_LOG, asked)
        return found

    async def _log_at(self, node: str | None, asked: ReadLog) -> LogPage:
        if node is not None and self._peers.is_other(node):
            key, from_seq = asked.attempt, asked.from_seq
            return await self._peers.read_log(node, key, from_seq, asked.limit, asked.stream)
        page: LogPage = await self._host.ask(addresses.RUN_LOG, asked)
        return page

    @asynccontextmanager
    async def wakeups(self, job_id: str) -> AsyncIterator[asyncio.Event]:
        """Give an event that is set when the job's log has grown or its records changed."""
        event = asyncio.Event()
        if job_id == ANYTHING or self._state.count("session") <= 1:
            with self._watching(Watch(job_id, event.set)):
                yield event
            return
        async with self._peers.following(self._state, job_id, event.set) as look:

            def wake() -> None:
                look()  # it may run elsewhere now
                event.set()

            with self._watching(Watch(job_id, wake)):
                yield event

    async def wait(self, subject: str, there: Callable[[], bool], timeout_s: float) -> None:
        """Return once `there` says so of a job, a run or ANYTHING, or at the timeout."""
        if not there():
            async with self.wakeups(subject) as wakeup:
                await _until(there, wakeup, timeout_s)

    async def wait_for_state(self, job_id: str, states: Container[str], timeout_s: float) -> None:
        """Return once a job is in one of these states or is gone, or at the timeout.

        Unlike with `wait`, neither the job's log nor its other changes resume the caller.
        """
        key, loop = keys.job(job_id), asyncio.get_running_loop()
        over = loop.create_future()

        def end() -> None:
            if not over.done():
                over.set_result(None)

        def look() -> None:
            if (entry := self._state.get(key)) is None or entry.record.state in states:
                end()

        look()
        if not over.done():
            timer = loop.call_later(timeout_s, end)
            try:
                with self._watching(Watch(job_id, look)):
                    await over
            finally:
                timer.cancel()

    async def wait_for_change(self, watched: Sequence[str], timeout_s: float) -> None:
        """Return once one of these jobs or triggers has changed, or at the timeout."""

        def revisions() -> list[int]:
            return [entry.revision if (entry := self._state.get(key)) else 0 for key in watched]

        seen, wakeup = revisions(), asyncio.Event()
        with ExitStack() as stack:
            for key in watched:
                stack.enter_context(self._watching(Watch(keys.last(key), wakeup.set)))
            await _until(lambda: revisions() != seen, wakeup, timeout_s)

    @contextmanager
    def _watching(self, watch: Watch) -> Iterator[None]:
        self._host.tell(addresses.WAKEUPS, watch)
        try:
            yield
        finally:
            self._host.tell(addresses.WAKEUPS, Unwatch(watch.job_id, watch.wake))

    async def events(
        self, after: tuple[int, int], limit: int, types: tuple[str, ...], subject: str | None
    ) -> EventPage:
        """Return events above `after`; `types` are globs, any of which may match (none: all).

        Those of every revision that the view shows are there. What this node has dropped comes from
        one that has it.

        What no node has that is heard now is a gap. The page is filled from as many as it takes.
        """
        found: tuple[Event, ...] = ()
        gap, floor = False, (0, 0)
        while True:
            room = limit - len(found)
            page = await self._own_events(after, room, types, subject)
            has_the_rest = not page.gap
            if page.gap:
                page = await self._peers.read_events(after, page.floor, room, types, subject)
            found += page.events
            if page.gap:
                gap, floor = True, page.upto
            if has_the_rest or page.more or len(found) >= limit:
                more = page.more or len(found) >= limit
                return EventPage(found, gap, page.upto, floor, more)
            after = page.upto

    async def _own_events(
        self, after: tuple[int, int], limit: int, types: tuple[str, ...], subject: str | None
    ) -> EventPage:
        message = ReadEvents(after, limit, types, subject)
        page: EventPage = await self._host.ask(addresses.EVENT_BUS, message)
        return page

    async def loads(self) -> list[tuple[int, Load]]:
        """Return this node's samples of the cluster's load, with their times."""
        samples: list[tuple[int, Load]] = await self._host.ask(addresses.LOAD_SERIES, ReadLoads())
        return samples

    async def output_file(
        self,
        job_id: str,
        task: int,
        name: str,
        *,
        node: str | None = None,
        digest: str | None = None,
        offset: int = 0,
    ) -> Path | AsyncGenerator[bytes, None]:
        """Return a job's output file, or its pieces after `offset` if another node has it.

        There is one, `output`, at the node of the attempt that made it. With its `digest`, a
        voter's copy is read while that node is away. Raises NotFound, NodeUnreachable (also by the
        pieces).
        """
        copy = ReadOutputCopy(job_id, task, digest or "", offset)
        if node in self._peers.others():
            params = {"id": job_id, "name": name}
            query = ("task", str(task)), ("offset", str(offset))
            pieces = self._peers.download(node, "get_artifact", params, query)
            return self._or_copy(node, pieces, copy)
        path = self._outputs.path(job_id, task) if name == "output" else None
        if path is not None:
            return path
        if node is not None and self._peers.is_other(node):
            return await self._copy(copy, node, NodeUnreachable.at(node, "its output file"))
        raise NotFound(f"job {job_id} has no output file {name!r}")

    async def _or_copy(
        self, node: str, pieces: AsyncGenerator[bytes, None], copy: ReadOutputCopy
    ) -> AsyncGenerator[bytes, None]:
        """Yield the pieces of an output. If its node fails to send them, continue from a copy."""
        offset = copy.offset
        try:
            async with aclosing(pieces):
                async for piece in pieces:
                    offset += len(piece)
                    yield piece
        except (NodeUnreachable, NotFound) as error:
            rest = await self._copy(replace(copy, offset=offset), node, error)
            async with aclosing(rest):
                async for piece in rest:
                    yield piece

    async def _copy(
        self, asked: ReadOutputCopy, maker: str, error: NodeUnreachable | NotFound
    ) -> AsyncGenerator[bytes, None]:
        """Return the pieces of the copy of an output. Raises `error` if no voter has one."""

        async def pieces(node: str | None, data: bytes) -> AsyncGenerator[bytes, None]:
            offset = asked.offset
            while data:
                yield data
                offset += len(data)
                data = await self._copy_at(node, replace(asked, offset=offset))

        if asked.digest:
            for node in (None, *(each for each in self._peers.other_voters() if each != maker)):
                with suppress(NotFound, NodeUnreachable):
                    return pieces(node, await self._copy_at(node, asked))
        raise error

    async def _copy_at(self, node: str | None, asked: ReadOutputCopy) -> bytes:
        if node is not None:
            return (await self._peers.read_copy(node, asked)).data
        answer: OutputBytes = await self._host.ask(addresses.RUN_LOG, asked)
        return answer.data


async def _until(there: Callable[[], bool], wakeup: asyncio.Event, timeout_s: float) -> None:
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            while not there():
                await wakeup.wait()
                wakeup.clear()


async def _first(read: _ReadAt[_T], places: list[str | None]) -> _T | None:
    for place in places:
        with suppress(NotFound, NodeUnreachable):
            return await read(place)
    return None
