"""One connection of a node to the supervisor."""

from __future__ import annotations

import os
import socket
from collections import deque
from typing import Final

import msgspec

from actors.backends.spool.endpoint import peer_of
from actors.core.supervisor.supervisor_protocol import Call, Exec, Listing, NodeFrame
from actors.runners.job_supervisor.channel import Channel

_HELD_PER_LISTING: Final = 32  # of at most INLINE_OUTPUT_BYTES each, so within a frame


class Peer(Channel):
    """A node: it is told in parts what would be too much for a frame.

    Calls wait until all else is written. All that are open come at once when a node is back, so
    they don't count as unread.
    """

    def __init__(self, connection: socket.socket) -> None:
        super().__init__(connection, NodeFrame | Exec)
        self._calls: deque[Call] = deque()

    def may_speak(self) -> bool:
        """Whether it is a process of our own user, or of root."""
        return peer_of(self.connection)[1] in (0, os.geteuid())

    def send(self, frame: msgspec.Struct) -> bool:
        """Queue a frame for `write`; False when the node doesn't read."""
        if isinstance(frame, Call):
            self._calls.append(frame)
            return True
        if isinstance(frame, Listing) and len(frame.held) > _HELD_PER_LISTING:
            return all(map(super().send, _parts(frame)))
        return super().send(frame)

    def write(self) -> None:
        """Write what is queued, as much as goes. Raises OSError."""
        super().write()
        while self._calls and not super().has_backlog:
            super().send(self._calls.popleft())
            super().write()

    @property
    def has_backlog(self) -> bool:
        """Whether something is queued."""
        return super().has_backlog or bool(self._calls)


def _parts(frame: Listing) -> list[Listing]:
    starts = range(0, len(frame.held), _HELD_PER_LISTING)
    return [
        Listing(
            frame.held[start : start + _HELD_PER_LISTING],
            more=start + _HELD_PER_LISTING < len(frame.held),
        )
        for start in starts
    ]
