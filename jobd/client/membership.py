"""A consumer group member that sends heartbeats, prefetches and commits on an event loop.

1. These three tasks run concurrently with each other and the caller, so a slow caller stays a
   member.
2. The caller holds one chunk of records at a time. A partition is released only when the caller is
   not working on it and its processed records are committed.
3. A retryable error is retried indefinitely. Any other error stops the tasks and is raised to the
   caller. Damaged data stops only the fetching of its partition.
4. `pop` and `settle` may be called from the caller's thread. They only advance `handed` and
   `processed` of the current partition, which nothing else writes.
"""

from __future__ import annotations

import asyncio
import os
import re
import secrets
import socket
from collections.abc import Awaitable, Callable, Collection, Coroutine, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

from actors.errors import Conflict, Corrupt, JobdError, NotFound
from actors.model.notice import Notice
from jobd.api.base.message import ApiReply
from jobd.api.views.group_views import Assignment
from jobd.api.views.topic_views import END, NEXT, START
from jobd.client.endpoints import Ops
from jobd.client.groups import StartFrom
from jobd.client.json_value import json_fields, json_of
from jobd.client.lost_data import removed_records
from jobd.client.operation import Operation, as_it_is
from jobd.client.prefetch import Chunk, Consumed, Held, Prefetch
from jobd.client.troubles import waiting_for_cluster
from jobd.notices import report

if TYPE_CHECKING:
    from jobd.client.async_client import AsyncClient


T = TypeVar("T")
_COMMIT_PAUSE_S: Final = 0.1  # between two commits in the background
_ERROR_PAUSE_S: Final = 0.5
_FETCH_WAIT_S: Final = 20


class Terms(NamedTuple):
    """What a consumer is asked to do."""

    topic: str
    group: str
    start_from: StartFrom | None
    auto_commit: bool
    timeout_s: float


class Membership:
    """Made by `join`, and ended by `leave`."""

    def __init__(self, client: AsyncClient, terms: Terms) -> None:
        host = re.sub(r"[^A-Za-z0-9]+", "-", socket.gethostname())[:32].strip("-") or "client"
        self.id = f"{host}-{os.getpid()}-{secrets.token_hex(4)}"
        self._client, self._terms = client, terms
        self._member = terms.topic, terms.group, self.id
        self._generation = 0
        self._held: dict[int, Held] = {}
        self._fetching: dict[Held, asyncio.Task[None]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._prefetch = Prefetch()
        self._hand: Chunk | None = None
        self._fenced: set[int] = set()  # lost with records that were handed out and not committed
        self._changed = asyncio.Event()
        self._error: BaseException | None = None
        self._has_left = False

    @property
    def partitions(self) -> list[int]:
        """The partitions that it reads now."""
        return sorted(held.number for held in list(self._held.values()) if not held.is_stopped)

    # -- for the caller

    async def join(self) -> None:
        """Become a member. Raises NotFound, Conflict, InvalidInput."""
        await self._adopt(await self._client.call(self._joining()))
        self._spawn(self._keep_lease())
        if self._terms.auto_commit:
            self._spawn(self._keep_committing())

    def pop(self, most: int) -> list[Consumed]:
        """Hand out records of the chunk in hand; those before them count as processed."""
        hand = self._hand
        if hand is None:
            return []
        self.settle()
        return hand.pop(most)

    def settle(self) -> None:
        """Count what was handed out as processed, unless the caller commits by hand."""
        if self._terms.auto_commit and (hand := self._hand) is not None:
            hand.held.processed = hand.held.handed

    async def take(self, wait_s: float | None) -> bool:
        """Wait for a chunk to have in hand; return False when the time is over or it has left."""

        def is_there() -> bool:
            if self._error is not None:
                raise self._error
            if self._hand is None or self._hand.is_over:
                self.settle()
                before, self._hand = self._hand, next(self._prefetch.drain(), None)
                if before is not self._hand:
                    self._notify()
            return self._hand is not None or self._has_left

        return await self._until(is_there, wait_s) and not self._has_left

    async def commit(self) -> None:
        """Commit all that was handed out. Raises Conflict when some of it could not be."""
        for held in self._held.values():
            held.processed = held.handed
        # Two turns from now the commit is sent: decode while the node writes it.
        loop = asyncio.get_running_loop()
        loop.call_soon(loop.call_soon, self._prefetch.decode_ahead, self._hand)
        await self._flush(self._client.call)
        fenced, self._fenced = sorted(self._fenced), set()
        if fenced:
            raise Conflict(
                f"partition {fenced[0]} was reassigned, or the group was reset, before its "
                "records were committed; the other partitions were committed",
                remedy="keep reading: the group continues from its committed offsets",
            )

    async def leave(self) -> None:
        """Commit what was processed and leave. Raises what keeps that commit from being made."""
        self._has_left = True
        for held in self._held.values():
            held.is_stopped = True
        self._notify()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        try:
            await self._flush(self._client.call)
        finally:
            leaving = Ops.leave_group(*self._member)
            with suppress(JobdError, TimeoutError):  # then its lease expires
                await asyncio.wait_for(self._client.call(leaving), self._terms.timeout_s)

    # -- the lease

    async def _keep_lease(self) -> None:
        while True:
            try:
                assignment = await self._persist(self._heartbeat(self._terms.timeout_s / 3))
            except NotFound:
                text = f"{self.id} is no longer a member of {self._terms.group}, so it joins again"
                remedy = "if this recurs, raise its `timeout_s`, or don't block its event loop"
                report(Notice("lost_membership", text, remedy))
                self._lose(self._held.values())
                assignment = await self._persist(self._joining())
            await self._adopt(assignment)

    async def _adopt(self, assignment: Assignment) -> None:
        """Give up what is not assigned any more, and then fetch what is new."""
        grants = {share.partition: share.since for share in assignment.partitions}
        going = [held for n, held in self._held.items() if grants.get(n) != held.since]
        self._lose([held for held in going if held.number not in assignment.giving_up])
        self._stop(going)
        if any(not held.is_lost for held in going):
            giving_up = asyncio.ensure_future(self._give_up())
            try:
                while not (await asyncio.wait([giving_up], timeout=self._terms.timeout_s / 3))[0]:
                    with suppress(NotFound):  # the next one finds that out
                        await self._persist(self._heartbeat(0))
                giving_up.result()
            finally:
                giving_up.cancel()
        self._held = {n: held for n, held in self._held.items() if not held.is_stopped}
        self._generation = assignment.generation
        for share in assignment.partitions:
            if share.partition not in self._held:
                at = share.offset
                held = self._held[share.partition] = Held(share.partition, share.since, at, at, at)
                self._fetching[held] = self._spawn(self._keep_fetching(held, assignment.topic_id))

    async def _give_up(self) -> None:
        await self._until(lambda: self._hand is None or not self._hand.held.is_stopped)
        await self._flush(self._persist)

    def _stop(self, going: Iterable[Held]) -> None:
        for held in going:
            held.is_stopped = True
            if (task := self._fetching.pop(held, None)) is not None:
                task.cancel()

    def _lose(self, going: Iterable[Held]) -> None:
        for held in going:
            self._stop([held])
            if not held.is_lost and held.handed > held.committed:
                self._fenced.add(held.number)
            held.is_lost = True

    # -- records

    async def _keep_fetching(self, held: Held, topic_id: str) -> None:
        offset, place = held.committed, f"{self._terms.topic}/{held.number}"
        while True:
            await self._prefetch.room(held)
            try:
                reply = await self._persist(self._fetch(held.number, offset, topic_id))
            except Corrupt as error:  # the caller first gets the records that are before it
                self._prefetch.add(Chunk(held, b"", offset, offset + 1, error))
                self._notify()
                return
            start, end = int(reply.headers[START]), int(reply.headers[NEXT])
            if start > offset:
                report(
                    removed_records(f"retention has removed {place} from {offset} up to {start}")
                )
            if end <= offset:
                if (last := int(reply.headers[END])) < offset:
                    text = (
                        f"{place} ends at offset {last}, but the group {self._terms.group} is at "
                        f"{offset}, so it skips the records in between"
                    )
                    remedy = "reset the group to read them"
                    report(Notice("group_beyond_end", text, remedy))
                held.room.release()
                continue
            self._prefetch.add(Chunk(held, reply.body, max(offset, start), end))
            self._notify()
            offset = end

    # -- commits

    async def _keep_committing(self) -> None:
        while True:
            await self._until(lambda: self._hand is not None or bool(self._uncommitted()))
            await asyncio.sleep(_COMMIT_PAUSE_S)
            await self._flush(self._persist)

    def _uncommitted(self) -> list[Held]:
        return [h for h in self._held.values() if h.processed > h.committed and not h.is_lost]

    async def _flush(
        self,
        call: Callable[[Operation[None]], Awaitable[None]],
        among: Collection[Held] | None = None,
    ) -> None:
        """Commit what was processed. A commit holds as a whole, so one that is fenced is halved."""
        offsets = {h: h.processed for h in self._uncommitted() if among is None or h in among}
        if not offsets:
            return
        try:
            await call(self._commit(offsets))
        except (Conflict, NotFound):
            some = list(offsets)
            if len(some) == 1:
                self._lose(some)
            else:
                await self._flush(call, some[::2])
                await self._flush(call, some[1::2])
        else:
            for held, offset in offsets.items():
                held.committed = max(held.committed, offset)

    # -- what is asked

    def _joining(self) -> Operation[Assignment]:
        timeout_ms = int(self._terms.timeout_s * 1000)
        body = json_fields(start_from=self._terms.start_from, timeout_ms=timeout_ms)
        return Ops.join_group(*self._member, body=body).into(Assignment)

    def _heartbeat(self, wait_s: float) -> Operation[Assignment]:
        beat = Ops.send_heartbeat(*self._member, body={"generation": self._generation})
        return beat.waiting(min(wait_s, _FETCH_WAIT_S)).into(Assignment)

    def _commit(self, offsets: dict[Held, int]) -> Operation[None]:
        listed = [{"partition": held.number, "offset": at} for held, at in offsets.items()]
        body = json_of({"generation": self._generation, "offsets": listed})
        return Ops.commit_offsets(*self._member, body=body)

    def _fetch(self, number: int, offset: int, topic_id: str) -> Operation[ApiReply]:
        query = {"partition": number, "offset": offset, "topic_id": topic_id}
        query |= {"max_bytes": Prefetch.share_of(len(self._held))}
        fetch = Ops.fetch_batches(self._terms.topic, **query)
        return fetch.waiting(_FETCH_WAIT_S).reading(as_it_is)

    # -- tasks

    async def _persist(self, asked: Operation[T]) -> T:
        while True:
            try:
                return await self._client.call(asked)
            except JobdError as error:
                if not error.retryable:
                    raise
                report(
                    waiting_for_cluster(f"{self.id} of {self._terms.group} is retrying: {error}")
                )
            await asyncio.sleep(_ERROR_PAUSE_S)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._ended)
        return task

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            self._error = self._error or error
            for other in self._tasks:  # without heartbeats its partitions go to others
                other.cancel()
            self._notify()

    def _notify(self) -> None:
        changed, self._changed = self._changed, asyncio.Event()
        changed.set()

    async def _until(self, holds: Callable[[], bool], wait_s: float | None = None) -> bool:
        with suppress(TimeoutError):
            async with asyncio.timeout(wait_s):
                while not holds():
                    await self._changed.wait()
                return True
        return False
