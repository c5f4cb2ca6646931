"""Maps the channels (`lane`) of a link to its sockets.

A listening process has one socket, with a channel for each connection. A connecting process has a
socket for each of its two channels. A node also has a socket for each channel that it has dialled.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from typing import Final

from actors.errors import JobdError
from actors.runtime.codec.header import DIRECT
from actors.runtime.engine.actor import Clock
from actors.runtime.transport.callers import Callers
from actors.runtime.transport.curve import Curve
from actors.runtime.transport.keys import Keys
from actors.runtime.transport.wire import Frame, Lane, Wire
from actors.runtime.transport.zap import Zap
from actors.runtime.transport.zmq_context import ZmqContext

NODE_LANE: Final[Lane] = b"node"  # the lanes of a process that connects
BULK_LANE: Final[Lane] = b"bulk"
OnMessage = Callable[[Lane, list[Frame]], None]


class Sockets:
    """The sockets of a link, in a ZeroMQ context of their own.

    `linked`: the lanes of peers.
    """

    def __init__(
        self,
        clock: Clock,
        keys: Keys | None,
        linked: Container[Lane],
        *,
        connects: bool,
        is_private: bool = False,
    ) -> None:
        self._connects = connects
        self.is_private = is_private
        self.keys = keys
        self.callers = Callers(clock.monotonic_s)  # connections that haven't sent a hello
        self._linked = linked
        self._context = ZmqContext()
        self._zap = Zap(self._context, keys.allow) if keys and not connects else None
        self._own: dict[Lane, Wire] = {}  # of lanes that have a socket of their own

    def open(
        self, endpoint: str, on_message: OnMessage, on_lost: Callable[[Lane, str], None]
    ) -> str:
        """Bind, or connect; return the endpoint. Raises ConfigError when it can't be bound.

        `on_message(lane, frames)` gets what comes, on dialled lanes too; `on_lost(lane, reason)` is
        told when a connection is known to be gone.
        """
        self._on_message, self.on_lost = on_message, on_lost

        def opened(lane: Lane | None) -> Wire:
            return Wire(
                self._context,
                endpoint,
                lane=lane,
                on_message=on_message,
                on_lost=lambda lane: on_lost(lane, "its connection is gone"),
                curve=self.keys.own if self.keys is not None else None,
                known=self._linked,
                callers=self.callers if endpoint.startswith("tcp:") else None,
                is_private=self.is_private,
            )

        try:
            self.main = opened(NODE_LANE if self._connects else None)
        except JobdError:
            self.close_context()
            raise
        if self._connects and not self.is_private:
            self._own[BULK_LANE] = opened(BULK_LANE)
        return self.main.endpoint

    def dial(self, endpoint: str, lane: Lane, curve: Curve | None) -> None:
        """Connect a lane, once: when that connection ends, the lane is lost."""
        self._own[lane] = Wire(
            self._context,
            endpoint,
            lane=lane,
            on_message=self._on_message,
            on_lost=lambda lane: self.on_lost(lane, "it has stopped reading messages"),
            on_end=lambda reason: self.on_lost(lane, reason),
            curve=curve,
        )

    def hang_up(self, lane: Lane, *, at_once: bool = True) -> None:
        """Close the socket of a dialled lane; unless at once, what is left is sent first."""
        wire = self._own.pop(lane, None)
        if wire is not None:
            wire.close(at_once=at_once)

    def of(self, lane: Lane) -> Wire:
        """Return the socket of a lane."""
        return self._own.get(lane, self.main)

    def send(self, lane: Lane, part: bytes) -> None:
        """Send an encoded envelope on a lane, whichever process is at its end."""
        self.of(lane).send(lane, DIRECT, part)

    def close(self) -> None:
        """Send what is left, and close."""
        for wire in (self.main, *self._own.values()):
            wire.close()
        self._own.clear()
        self.close_context()

    def close_context(self) -> None:
        """End the context; its sockets are closed."""
        if self._zap is not None:
            self._zap.close()
        self._context.term()
