"""The actor that takes tickets and meetings from other nodes, and runs each in a task."""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from actors.core.tunnel import FetchPiece, Meeting, Piece, Ticket
from actors.errors import JobdError
from actors.runtime import Context, Effects, LoopActor, ReplyTo, handles
from jobd.tunnel.tunnels import Tunnels

_log: Final = logging.getLogger(__name__)


class TunnelDoor(LoopActor):
    """One per node. Only other nodes may send it messages."""

    def __init__(self, tunnels: Tunnels) -> None:
        super().__init__()
        self._tunnels = tunnels
        self._tasks: set[asyncio.Task[None]] = set()

    @handles(Ticket, Meeting)
    def take_part(self, message: Ticket | Meeting, context: Context) -> Effects:
        """Start a task that responds as soon as this node is ready, and ends with the tunnel."""
        if context.reply is not None:
            task = asyncio.ensure_future(self._take_part(message, context.reply))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        return None

    @handles(Piece, FetchPiece)
    def take_piece(self, message: Piece | FetchPiece, context: Context) -> None:
        """Pass a request on to a tunnel over the link."""
        if context.reply is not None:
            self._tunnels.take_piece(message, context.reply)

    def on_stop(self) -> None:
        """Break off the tunnels."""
        for task in self._tasks:
            task.cancel()

    async def _take_part(self, message: Ticket | Meeting, reply: ReplyTo) -> None:
        has_responded = False

        def respond(trouble: str) -> None:
            nonlocal has_responded
            has_responded = True
            reply.set(trouble)

        try:
            if isinstance(message, Ticket):
                await self._tunnels.follow(message, respond)
            else:
                await self._tunnels.relay(message, respond)
        except JobdError as error:
            if not has_responded:  # otherwise the sender never came, and knows why
                reply.fail(error)
        except Exception:
            _log.exception("a tunnel failed")
