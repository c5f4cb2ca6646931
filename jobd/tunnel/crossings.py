"""Bring about a connection to another node, although either node may be behind NAT.

The two nodes meet at the first of these places that works: the client's node, the attempt's node,
and other nodes with a public listener. The place that worked last is tried first.
"""

from __future__ import annotations

import base64
import secrets
from collections import defaultdict
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Final

from msgspec.structs import replace

from actors import addresses, limits
from actors.core.cluster.peers import Peers
from actors.core.security.authority import find_authority, public_addresses_by_node
from actors.core.shares import Holders
from actors.core.store.view import View
from actors.core.tunnel import Meeting, Place, Target, Ticket
from actors.errors import (
    ActorDied,
    ActorUnavailable,
    AskTimeout,
    DeadLetter,
    JobdError,
    NodeUnreachable,
    Unavailable,
)
from actors.model import keys
from actors.runtime import LoopHost
from jobd.tls.pinned import pinned_context
from jobd.tunnel import MEETING_PATH, TICKET_HEADER
from jobd.tunnel.legs import Leg
from jobd.tunnel.over_link import LinkTunnels
from jobd.tunnel.tickets import Tickets
from jobd.tunnel.turns import Turns
from jobd.tunnel.websocket import Address, RejectedError, dial

_PLACES: Final = 4  # that are tried for one tunnel
_ADDRESSES: Final = 2  # of one place, so that all tries fit into the life of a ticket
_AWAY: Final = (ActorDied, ActorUnavailable, AskTimeout, DeadLetter)


class NoWayError(Unavailable):
    """A place can't be reached, but another may be."""


class NoPlaceError(Unavailable):
    """Two nodes have tried all places in vain."""


class Crossings:
    """`machine` identifies this node's loopback, and `local` gives its plain listener there."""

    def __init__(
        self, host: LoopHost, view: View, peers: Peers, machine: str, local: Callable[[], str]
    ) -> None:
        self.tickets = Tickets()
        self.over_link = LinkTunnels(host)
        self._host = host
        self._view = view
        self._peers = peers
        self._machine = machine
        self._local = local
        self._last_met: dict[str, str] = {}  # the place, by the other node
        self._turns = defaultdict[str, Turns](lambda: Turns(NodeUnreachable))

    @asynccontextmanager
    async def leg_to(
        self, node: str, attempt: str, fence: int, target: Target, holders: Holders
    ) -> AsyncIterator[Leg]:
        """Give a leg whose other side, at `node`, connects to the target. Raises JobdError."""
        search = self._search(node, attempt, fence, target, holders)
        async with self._turns[node].enter(search) as leg:
            yield leg

    @asynccontextmanager
    async def _search(
        self, node: str, attempt: str, fence: int, target: Target, holders: Holders
    ) -> AsyncIterator[Leg]:
        """Give a leg from the first place that works."""
        troubles = []
        async with AsyncExitStack() as stack:
            for at, place in self._places(node):
                ticket = Ticket(new_secret(), attempt, fence, target, place, holders)
                try:
                    leg = await stack.enter_async_context(self._meet(at, node, ticket))
                except NoWayError as error:
                    troubles.append(error.message)
                    continue
                self._last_met[node] = at
                yield leg
                return
        raise NoPlaceError(
            f"{self.name(self._peers.node)} and {self.name(node)} have no place to meet: "
            + "; ".join(troubles),
            remedy="Set http.public on a node that both can reach, and open its port.",
        )

    def _places(self, node: str) -> list[tuple[str, Place]]:
        here, public = self._peers.node, public_addresses_by_node(self._view)
        places = {here: Place(public.get(here, ()), self._machine, self._local())}
        for other in (node, *sorted(self._peers.reachable())):
            if public.get(other):
                places.setdefault(other, Place(public[other]))
        last = self._last_met.get(node)
        return sorted(places.items(), key=lambda each: each[0] != last)[:_PLACES]

    @asynccontextmanager
    async def _meet(self, at: str, node: str, ticket: Ticket) -> AsyncIterator[Leg]:
        place, secret = ticket.place, ticket.secret
        assert place is not None, "the ticket names where to meet"
        if at == self._peers.node:
            with self.tickets.expecting(secret) as arrival:
                await self._ask(node, ticket)
                leg = await arrival.leg()
                leg.who = self.name(node)
                yield leg
            return
        if at == node:
            await self._ask(node, replace(ticket, place=None))
        else:
            secret = new_secret()
            try:
                await self._ask(at, Meeting(near=secret, far=ticket.secret, holders=ticket.holders))
            except JobdError as error:
                raise NoWayError(error.message) from None
            await self._ask(node, ticket)
        async with self.bring(secret, place, who=self.name(at)) as leg:
            yield leg

    async def _ask(self, node: str, message: Ticket | Meeting) -> None:
        address = f"jobd://{node}{addresses.TUNNELS}"
        try:
            trouble = await self._host.ask(address, message, timeout_s=limits.TUNNEL_TICKET_S)
        except _AWAY:
            raise self.away(node) from None
        if trouble:
            raise NoWayError(trouble)

    @asynccontextmanager
    async def bring(self, secret: str, place: Place, *, who: str) -> AsyncIterator[Leg]:
        """Give the leg on which this node has brought a secret to a place. Raises NoWayError."""
        path, headers = f"/api/v1{MEETING_PATH}", {TICKET_HEADER: secret, "Host": "localhost"}
        timeout_s = limits.TUNNEL_TICKET_S / (_ADDRESSES + 1)
        troubles = []
        async with AsyncExitStack() as stack:
            for address in self._addresses(place):
                dialling = dial(address, path, headers, who=who, timeout_s=timeout_s)
                try:
                    leg = await stack.enter_async_context(dialling)
                except (OSError, RejectedError) as error:
                    troubles.append(f"{address.origin} ({str(error) or 'no response in time'})")
                    continue
                yield leg
                return
        tried = ", ".join(troubles) or "a node without a public listener"
        raise NoWayError(f"{self.name(self._peers.node)} can't reach {tried}")

    def _addresses(self, place: Place) -> list[Address]:
        if place.machine == self._machine:
            return [Address(f"http://{place.local}")]
        if not place.public:
            return []
        ca = base64.b64encode(find_authority(self._view).record.certificate).decode()
        return [
            Address(f"https://{each}", pinned_context(ca)) for each in place.public[:_ADDRESSES]
        ]

    def away(self, node: str) -> NodeUnreachable:
        """Return the error for a node that doesn't respond."""
        return NodeUnreachable(
            f"{self.name(node)} doesn't respond; its machine may be asleep or offline",
            remedy="Try again when `jobctl node list` shows the node as up.",
        )

    def name(self, node: str) -> str:
        """Return how an error refers to a node."""
        entry = self._view.get(keys.node(node))
        return f"node {entry.record.name if entry is not None else node}"


def new_secret() -> str:
    """Return the secret of a ticket."""
    return secrets.token_urlsafe(32)
