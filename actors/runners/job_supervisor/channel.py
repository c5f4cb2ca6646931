"""A non-blocking connection that sends and receives frames."""

from __future__ import annotations

import socket
from typing import Any, Final

import msgspec

from actors.core.supervisor.supervisor_protocol import FRAME_BYTES, FrameReader, encode_frame

_READ_BYTES: Final = 64 * 1024
_BACKLOG_BYTES: Final = 4 * FRAME_BYTES  # unread by the other side; then it is disconnected


class Channel:
    """Frames in, of the `side` that sends them, and frames out."""

    def __init__(self, connection: socket.socket, side: Any) -> None:
        connection.setblocking(False)
        self.connection = connection
        self._reader = FrameReader(side)
        self._out = bytearray()

    def fileno(self) -> int:
        """The socket's descriptor."""
        return self.connection.fileno()

    def read(self) -> list[Any] | None:
        """Return the frames that came, None at the end. Raises InvalidInput, OSError."""
        try:
            data = self.connection.recv(_READ_BYTES)
        except BlockingIOError:
            return []
        return self._reader.feed(data) if data else None

    def send(self, frame: msgspec.Struct) -> bool:
        """Queue a frame for `write`; False when the other side doesn't read."""
        self._out += encode_frame(frame)
        return len(self._out) <= _BACKLOG_BYTES

    def write(self) -> None:
        """Write what is queued, as much as goes. Raises OSError."""
        while self._out:
            try:
                sent = self.connection.send(self._out)
            except BlockingIOError:
                return
            del self._out[:sent]

    @property
    def has_backlog(self) -> bool:
        """Whether something is queued."""
        return bool(self._out)

    def close(self) -> None:
        """Close the connection."""
        self.connection.close()
