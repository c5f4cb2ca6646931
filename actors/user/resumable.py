"""Carry a local connection through one tunnel after another, so that ZeroMQ never sees it break.

Each side keeps what it has sent until the other side confirms it. A frame is a header and data. The
header has the number of frames with data that its sender has received, and the size of the data. A
tunnel begins with an empty frame from each side, which says where to continue.
"""

from __future__ import annotations

import asyncio
import struct
from collections import deque
from typing import Final, Protocol

from actors.errors import InvalidInput

KNOWN: Final = b"+"  # an actor's first byte: it continues the session that its caller has named
NEW: Final = b"-"
_HEADER: Final = struct.Struct("!QI")
_FRAME_BYTES: Final = 256 * 1024 - _HEADER.size
_KEPT_BYTES: Final = 16 * 1024 * 1024  # then the local connection has to wait
_CONFIRM_BYTES: Final = 1024 * 1024


class Pipe(Protocol):
    """One tunnel. Both methods raise OSError or JobdError when it breaks."""

    async def receive(self) -> bytes:
        """Return the next bytes, or none at the end."""

    async def send(self, data: bytes) -> None:
        """Send bytes, and wait while the other side has no room."""


class Session(asyncio.Protocol):
    """The protocol of the local connection. What arrives before that exists is kept for it."""

    def __init__(self) -> None:
        self._local: asyncio.Transport | None = None
        self._early = bytearray()
        self._unconfirmed: deque[bytes] = deque()
        self._unsent: deque[bytes] = deque()
        self._kept_bytes = 0
        self._confirmed = 0
        self._received = 0
        self._owed_bytes = 0  # received, and not confirmed
        self._has_work = asyncio.Event()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Take the local connection."""
        self._local = transport  # type: ignore[assignment]
        self._write(bytes(self._early))

    def data_received(self, data: bytes) -> None:
        """Queue local data for the tunnel."""
        self._unsent += (data[at : at + _FRAME_BYTES] for at in range(0, len(data), _FRAME_BYTES))
        self._kept_bytes += len(data)
        if self._kept_bytes > _KEPT_BYTES and self._local is not None:
            self._local.pause_reading()
        self._has_work.set()

    def close(self) -> None:
        """End the local connection."""
        if self._local is not None:
            self._local.close()

    async def carry(self, pipe: Pipe, begun: bytes = b"") -> None:
        """Use a tunnel until it ends. `begun` was read from it already. Raises its errors."""
        await pipe.send(_HEADER.pack(self._received, 0))
        buffer, sending = bytearray(begun), None
        try:
            while True:
                while self._take_frame(buffer):
                    if sending is None:
                        self._unsent.extendleft(reversed(self._unconfirmed))
                        self._unconfirmed.clear()
                        sending = asyncio.create_task(self._send(pipe))
                if not (piece := await pipe.receive()):
                    return
                buffer += piece
        finally:
            if sending is not None and not sending.cancel():
                sending.exception()  # `receive` has met the same break

    def _take_frame(self, buffer: bytearray) -> bool:
        if len(buffer) < _HEADER.size:
            return False
        confirmed, size = _HEADER.unpack_from(buffer)
        if size > _FRAME_BYTES or not 0 <= confirmed - self._confirmed <= len(self._unconfirmed):
            raise InvalidInput("the other side of an actor's tunnel has sent a malformed frame")
        if len(buffer) < (end := _HEADER.size + size):
            return False
        self._confirm(confirmed)
        if size:
            self._write(buffer[_HEADER.size : end])
            self._received += 1
            self._owed_bytes += size
            if self._owed_bytes >= _CONFIRM_BYTES:
                self._has_work.set()
        del buffer[:end]
        return True

    def _confirm(self, confirmed: int) -> None:
        was_full = self._kept_bytes > _KEPT_BYTES
        while self._confirmed < confirmed:
            self._kept_bytes -= len(self._unconfirmed.popleft())
            self._confirmed += 1
        if was_full and self._kept_bytes <= _KEPT_BYTES and self._local is not None:
            self._local.resume_reading()

    def _write(self, data: bytes | bytearray) -> None:
        if self._local is None:
            self._early += data
        elif not self._local.is_closing():
            self._local.write(data)  # ZeroMQ's thread always reads

    async def _send(self, pipe: Pipe) -> None:
        while True:
            while self._unsent or self._owed_bytes >= _CONFIRM_BYTES:
                data, self._owed_bytes = b"", 0
                if self._unsent:
                    self._unconfirmed.append(data := self._unsent.popleft())
                await pipe.send(_HEADER.pack(self._received, len(data)) + data)
            self._has_work.clear()
            await self._has_work.wait()
