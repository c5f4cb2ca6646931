"""A node's tunnels: open one to any attempt, or take part in one that another node has opened."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    AsyncExitStack,
    asynccontextmanager,
)
from typing import Any, Final, TypeAlias

from actors import limits
from actors.core.cluster.peers import Peers
from actors.core.shares import Holders, Shares
from actors.core.store.view import View
from actors.core.tunnel import ActorDoor, LinkTicket, Meeting, Target, Ticket
from actors.errors import Conflict, JobdError, Unavailable
from actors.model import keys
from jobd.tunnel.crossings import Crossings, NoPlaceError, NoWayError, new_secret
from jobd.tunnel.ends import End, splice, unless
from jobd.tunnel.legs import opened, serve
from jobd.tunnel.messages import Message
from jobd.tunnel.tickets import Arrival

# Connects to a target of an attempt on this node. Raises JobdError.
FarEnd: TypeAlias = Callable[[str, Any], AbstractAsyncContextManager[End]]
_LOOK_S: Final = 0.25
_CLIENT_SIDE: Final = "the client's node"


class Tunnels:
    """`far_ends` has a far end for each type of target.

    `wait_revision` waits at most some seconds for a revision above the given one, and returns the
    node's revision.
    """

    def __init__(
        self,
        view: View,
        peers: Peers,
        crossings: Crossings,
        far_ends: Mapping[type[Target], FarEnd],
        wait_revision: Callable[[int, float], Awaitable[int]],
    ) -> None:
        self._view = view
        self._peers = peers
        self._crossings = crossings
        self._far_ends = far_ends
        self._wait_revision = wait_revision
        self._shares = Shares("TUNNELS", "tunnels")
        self.redeem = crossings.tickets.redeem
        self.take_piece = crossings.over_link.take

    @asynccontextmanager
    async def open(self, attempt: str, target: Target, holders: Holders) -> AsyncIterator[End]:
        """Give an end that is connected to a target of an attempt on any node. Raises JobdError."""
        entry = self._view.get(keys.attempt(*keys.attempt_parts(attempt)))
        if entry is None:
            raise _has_ended(attempt)
        node, fence = entry.record.node, entry.revision
        with self._counted(holders):
            if node == self._peers.node:
                opening = self._open_here(attempt, fence, target)
            else:
                opening = self._open_at(node, attempt, fence, target, holders)
            async with opening as far:
                yield far

    @asynccontextmanager
    async def _open_here(self, attempt: str, fence: int, target: Target) -> AsyncIterator[End]:
        is_behind = self._view.revision < fence
        if is_behind and await self._wait_revision(fence - 1, limits.TUNNEL_TICKET_S) < fence:
            raise Unavailable("the job's node lags behind the cluster")
        if self._view.get(attempt) is None:
            raise _has_ended(attempt)
        watched = _Watched()

        async def ended() -> JobdError:
            await watched.until_drained(lambda: self._view.get(attempt) is None)
            return _has_ended(attempt)

        async with unless(ended), self._far_ends[type(target)](attempt, target) as watched.end:
            yield watched

    @asynccontextmanager
    async def _open_at(
        self, node: str, attempt: str, fence: int, target: Target, holders: Holders
    ) -> AsyncIterator[End]:
        watched = _Watched()

        async def lost() -> JobdError:  # a node that is there ends the tunnel itself
            await watched.until_drained(
                lambda: self._view.get(attempt) is None and node not in self._peers.reachable()
            )
            return self._crossings.away(node)

        async with unless(lost), AsyncExitStack() as stack:
            try:
                leg_to = self._crossings.leg_to(node, attempt, fence, target, holders)
                opening = opened(await stack.enter_async_context(leg_to))
            except NoPlaceError:
                if not isinstance(target, ActorDoor):
                    raise
                ticket = LinkTicket(new_secret(), attempt, fence, target, None, holders)
                opening = self._crossings.over_link.near_end(node, ticket)
            watched.end = await stack.enter_async_context(opening)
            yield watched

    async def follow(self, ticket: Ticket, respond: Callable[[str], None]) -> None:
        """Be the far side of another node's tunnel. Raises Busy before it responds."""
        opening = self._open_here(ticket.attempt, ticket.fence, ticket.target)
        with self._counted(ticket.holders):
            if isinstance(ticket, LinkTicket):
                async with opening as far:
                    with self._crossings.over_link.far_end(ticket.secret) as near:
                        respond("")
                        await splice(near, far)
                return
            if ticket.place is None:
                with self._crossings.tickets.expecting(ticket.secret) as arrival:
                    respond("")
                    await serve(await arrival.leg(), opening)
                return
            bringing = self._crossings.bring(ticket.secret, ticket.place, who=_CLIENT_SIDE)
            try:
                async with bringing as leg:
                    respond("")
                    await serve(leg, opening)
            except NoWayError as error:
                respond(error.message)

    async def relay(self, meeting: Meeting, respond: Callable[[str], None]) -> None:
        """Copy between two other nodes. Raises Busy before it responds."""
        expecting = self._crossings.tickets.expecting
        with (
            self._counted(meeting.holders),
            expecting(meeting.near) as near,
            expecting(meeting.far) as far,
        ):
            respond("")
            await serve(await near.leg(), _opened_on_arrival(far))

    def _counted(self, holders: Holders) -> AbstractContextManager[None]:
        return self._shares.taken_by(holders, self._crossings.name(self._peers.node))


class _Watched:
    """Wraps a far end, to learn when it has nothing left to deliver."""

    end: End

    def __init__(self) -> None:
        self._is_waiting = True
        self._received = 0

    async def receive(self) -> Message | None:
        self._is_waiting = True
        message = await self.end.receive()
        self._is_waiting = False
        self._received += 1
        return message

    async def send(self, message: Message) -> None:
        await self.end.send(message)

    async def until_drained(self, is_over: Callable[[], bool]) -> None:
        """Return once `is_over`, and the reader has then waited in vain for a moment."""
        while True:
            before = self._received if is_over() and self._is_waiting else None
            await asyncio.sleep(_LOOK_S)
            if before == self._received:
                return


@asynccontextmanager
async def _opened_on_arrival(arrival: Arrival) -> AsyncIterator[End]:
    leg = await arrival.leg()
    leg.who = "the job's node"
    try:
        async with opened(leg) as far:
            yield far
    finally:
        arrival.released.set()  # before the other leg waits for a slow client


def _has_ended(attempt: str) -> JobdError:
    job_id, _, n = keys.attempt_parts(attempt)
    return Conflict(f"attempt {n} of job {job_id} has ended")
