"""Read data that only another node has, through that node's `/peer_door` actor or its API.

Rules of this file:
1. If a node doesn't respond within `READ_S`, the read raises a `NodeUnreachable` that names it, and
   the caller reports what it knows without that node. Reads of logs, events and files are retried
   once if the link breaks before any data arrives.
2. A node is asked only for the data on its own disk. Without a link to that node, the request goes
   through a voter (`actors/runtime/link/hop.py`).
3. Wake-ups are hints, and an extra one costs only a read. A reader that lost its link reads again
   when the link is back.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable
from contextlib import aclosing, asynccontextmanager
from typing import Any, Final

import msgspec

from actors import addresses
from actors.cluster.peer_door import (
    ForgetPeerJob,
    PeerEvents,
    PeerLog,
    ReadPeerEvents,
    ReadPeerLog,
    WatchPeerLog,
)
from actors.core.cluster.pool_lease import node_of
from actors.core.disk.ports import EventPage, LogPage
from actors.core.disk.voter_copies import OutputBytes, ReadOutputCopy
from actors.core.history.event_search import EventSearch
from actors.core.metrics.summary import AttemptMetrics, ReadMetrics
from actors.core.store.view import View
from actors.errors import (
    ActorDied,
    ActorUnavailable,
    AskTimeout,
    Busy,
    DeadLetter,
    JobdError,
    NodeUnreachable,
)
from actors.model import keys
from actors.model.event import Place
from actors.runtime import LoopHost
from actors.runtime.messages.address import at_node
from jobd.api.base.failure import accepted
from jobd.api.base.message import ApiReply, ApiRequest

READ_S: Final = 5.0
_AGAIN_S: Final = 1.0  # until a lost link is looked at again
_RELINK_S: Final = 0.3  # the other link of two nodes that both dialled is there at once
_WAKE_CREDIT: Final = 2  # wake-ups that may be under way: further ones are one

AWAY: Final = (ActorDied, ActorUnavailable, AskTimeout, Busy, DeadLetter)


class PeerReader:
    """Reads from other nodes. `reachable` lists those that can be asked, including this one."""

    def __init__(
        self,
        host: LoopHost,
        node: str,
        reachable: Callable[[], Iterable[str]],
        voters: Callable[[], Iterable[str]],
    ) -> None:
        self._host = host
        self._node = node
        self._reachable = reachable
        self._voters = voters

    def is_other(self, node: str | None) -> bool:
        """Whether this is the id of another node."""
        return node is not None and node != self._node

    def others(self) -> list[str]:
        """The other nodes that can be asked, directly or through a voter."""
        return sorted(set(self._reachable()) - {self._node})

    def other_voters(self) -> list[str]:
        """The other voters that can be asked. They have copies of the workers' logs and outputs."""
        return sorted(set(self.others()).intersection(self._voters()))

    async def read_copy(self, node: str, asked: ReadOutputCopy) -> OutputBytes:
        """Return bytes of a node's copy of an output. Raises NotFound, NodeUnreachable."""
        answer: OutputBytes = await self._ask(node, asked, "the copy of the output")
        return answer

    async def read_log(
        self, node: str, attempt: str, from_seq: int, limit: int, stream: int | None
    ) -> LogPage:
        """Return a page of an attempt's log at a node. Raises NotFound, NodeUnreachable."""
        asked = ReadPeerLog(attempt, from_seq, limit, stream, takes_whole_records=True)
        answer: PeerLog = await self._ask(node, asked, "its log")
        return answer.page

    async def read_metrics(self, node: str, asked: ReadMetrics) -> AttemptMetrics:
        """Return the findings in an attempt's log at a node. Raises NotFound, NodeUnreachable."""
        answer: AttemptMetrics = await self._ask(node, asked, "its metrics")
        return answer

    async def read_events(
        self, after: Place, floor: Place, limit: int, types: tuple[str, ...], subject: str | None
    ) -> EventPage:
        """Return events above a place from a node that has them, for one that has dropped them.

        Where no node has them that is heard, the page is the gap: empty, up to where it ends.
        `floor` is that of the node that asks.
        """
        others = self.others()
        search = EventSearch(after, floor, others, others)
        while (node := search.next()) is not None:
            try:
                asked = ReadPeerEvents(after, limit, types, subject)
                answer: PeerEvents = await self._ask(node, asked, "older events")
            except JobdError:
                continue
            page = answer.as_page()
            if search.has_it(page):
                return page
        return EventPage((), gap=True, upto=search.floor)

    async def _ask(self, node: str, message: msgspec.Struct, what: str) -> Any:
        address = at_node(node, addresses.PEER_DOOR)
        try:
            try:
                return await self._host.ask(address, message, timeout_s=READ_S)
            except ActorUnavailable:
                await asyncio.sleep(_RELINK_S)
                return await self._host.ask(address, message, timeout_s=READ_S)
        except AWAY as error:
            raise _unreachable(node, what, error) from error

    def forget(self, job_id: str) -> None:
        """Have the other nodes let a deleted job's files go; one that is away keeps them."""
        for node in self.others():
            # Nothing waits for the response, but only a request can go through a voter.
            self._host.ask(at_node(node, addresses.PEER_DOOR), ForgetPeerJob(job_id))

    # -- operations of the API at another node

    async def perform(
        self,
        node: str,
        operation: str,
        params: dict[str, str],
        query: tuple[tuple[str, str], ...] = (),
        body: bytes = b"",
        takes_s: float = 0.0,
        headers: dict[str, str] | None = None,
    ) -> ApiReply:
        """Have another node answer an operation. Raises its refusal, NodeUnreachable."""
        request = ApiRequest(operation, params, query, headers or {}, body)
        address = at_node(node, addresses.API)
        try:
            value = await self._host.ask(address, request, timeout_s=READ_S + takes_s)
        except AWAY as error:
            raise _unreachable(node, "what you asked for", error) from error
        return accepted(ApiReply.of(value))

    async def download(
        self, node: str, operation: str, params: dict[str, str], query: tuple[tuple[str, str], ...]
    ) -> AsyncGenerator[bytes, None]:
        """Yield the pieces of a file that an operation of another node answers with.

        Raises its refusal, NodeUnreachable; the first item is asked for at once.
        """
        request = ApiRequest(operation, params, query)
        address, begun, again = at_node(node, addresses.API), False, False
        while True:
            pieces = self._host.stream(address, request)
            try:
                async with aclosing(pieces):
                    async for piece in pieces:
                        begun = True
                        yield piece
                break
            except AWAY as error:
                if begun or again or not isinstance(error, ActorUnavailable):
                    raise _unreachable(node, "the file", error) from error
                again = True
                await asyncio.sleep(_RELINK_S)
        accepted(ApiReply.of(pieces.value))

    # -- the growth of logs

    @asynccontextmanager
    async def following(
        self, view: View, job_id: str, wake: Callable[[], None]
    ) -> AsyncIterator[Callable[[], None]]:
        """Call `wake` when the log of a job may have grown at another node.

        Gives a function that looks where the job runs now; call it when its records changed.
        """
        tasks: dict[str, asyncio.Task[None]] = {}

        def look() -> None:
            for _, entry in view.scan(keys.attempts_of(job_id)):
                node = node_of(view, entry.record)
                if node != self._node and node not in tasks:
                    tasks[node] = self._host.beside(self._follow(node, job_id, wake))

        try:
            yield look
        finally:
            for task in tasks.values():
                task.cancel()

    async def _follow(self, node: str, job_id: str, wake: Callable[[], None]) -> None:
        address = at_node(node, addresses.PEER_DOOR)
        while True:
            wakes = self._host.stream(address, WatchPeerLog(job_id), credit_items=_WAKE_CREDIT)
            try:
                async with aclosing(wakes):
                    async for _ in wakes:
                        wake()
            except JobdError:
                wake()
            await asyncio.sleep(_AGAIN_S)


def _unreachable(node: str, what: str, error: Exception) -> NodeUnreachable:
    """Name only an overload as the cause. The other errors describe actors and their links."""
    return NodeUnreachable.at(node, what, "it is busy" if isinstance(error, Busy) else "")
