"""Carry an actor's tunnel over the link between two nodes that have no place to meet.

Each direction has one piece on its way at a time, so the nodes' own messages never wait behind more
than that. The client's node pushes its pieces, and fetches those of the actor's node.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Any, Final

from actors import addresses, limits
from actors.core.tunnel import FetchPiece, Piece, Ticket
from actors.errors import JobdError, Unavailable
from actors.runtime import LoopHost, ReplyTo
from jobd.tunnel.ends import End
from jobd.tunnel.messages import Message

_PIECE_BYTES: Final = 128 * 1024


class _NearEnd:
    """The end at the client's node."""

    def __init__(self, host: LoopHost, address: str, secret: str) -> None:
        self._host = host
        self._address = address
        self._secret = secret

    async def receive(self) -> Message | None:
        piece: Piece = await self._ask(FetchPiece(self._secret))
        return piece.data or None

    async def send(self, message: Message) -> None:
        if isinstance(message, bytes):
            for at in range(0, len(message), _PIECE_BYTES):
                await self._ask(Piece(self._secret, message[at : at + _PIECE_BYTES]))

    async def ping(self) -> None:
        with suppress(JobdError):  # `receive` meets the same error
            while True:
                await asyncio.sleep(limits.TUNNEL_PING_S)
                await self._ask(Piece(self._secret, b""))

    async def _ask(self, message: Piece | FetchPiece) -> Any:
        try:
            return await self._host.ask(self._address, message, timeout_s=None)
        except JobdError as error:
            raise Unavailable(f"the tunnel over the nodes' link broke: {error.message}") from None


class _FarEnd:
    """The end at the actor's node. It holds the requests that it has yet to answer."""

    def __init__(self) -> None:
        self.pieces: asyncio.Queue[tuple[Piece, ReplyTo]] = asyncio.Queue()
        self.fetches: asyncio.Queue[ReplyTo] = asyncio.Queue()

    async def receive(self) -> Message | None:
        while True:
            try:
                async with asyncio.timeout(limits.TUNNEL_SILENCE_S):
                    piece, reply = await self.pieces.get()
            except TimeoutError:
                return None
            reply.set(None)
            if piece.is_last or piece.data:
                return piece.data or None

    async def send(self, message: Message) -> None:
        if isinstance(message, bytes):
            (await self.fetches.get()).set(Piece("", message))

    def close(self) -> None:
        while not self.fetches.empty():
            self.fetches.get_nowait().set(Piece("", b""))
        while not self.pieces.empty():
            self.pieces.get_nowait()[1].fail(_has_ended())


class LinkTunnels:
    """Both sides of a node's tunnels over its links."""

    def __init__(self, host: LoopHost) -> None:
        self._host = host
        self._far_ends: dict[str, _FarEnd] = {}  # by secret

    @asynccontextmanager
    async def near_end(self, node: str, ticket: Ticket) -> AsyncIterator[End]:
        """Give an end that another node has connected to the ticket's target. Raises JobdError."""
        address = f"jobd://{node}{addresses.TUNNELS}"
        await self._host.ask(address, ticket, timeout_s=limits.TUNNEL_TICKET_S)
        end = _NearEnd(self._host, address, ticket.secret)
        pinging = asyncio.create_task(end.ping())
        try:
            yield end
        finally:
            pinging.cancel()
            self._host.ask(address, Piece(ticket.secret, b"", is_last=True))

    @contextmanager
    def far_end(self, secret: str) -> Iterator[End]:
        """Give the end that takes the pieces with a secret."""
        end = self._far_ends[secret] = _FarEnd()
        try:
            yield end
        finally:
            del self._far_ends[secret]
            end.close()

    def take(self, message: Piece | FetchPiece, reply: ReplyTo) -> None:
        """Pass a request of the client's node to its tunnel."""
        end = self._far_ends.get(message.secret)
        if end is None:
            reply.fail(_has_ended())
        elif isinstance(message, Piece):
            end.pieces.put_nowait((message, reply))
        else:
            end.fetches.put_nowait(reply)


def _has_ended() -> Unavailable:
    return Unavailable("the tunnel has ended")
