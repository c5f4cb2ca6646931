"""The frames between a client and the job supervisor that runs its shell.

A shell is any command that a client starts in a running attempt, with or without a terminal. The
nodes in between only copy bytes. A frame is `[u8 kind][u32 length, big endian][payload]`.

Rules
1. The supervisor opens with `STARTED` or `REFUSED`, and the client sends nothing before that.
2. Each side sends at most `SHELL_WINDOW_BYTES` of data that the other has not reported as `TAKEN`.
   Both can therefore always read, so a full pipe delays neither a new window size nor a hang-up.
3. `EXITED` follows the last output. The client closes the connection once it has written that
   output. Closing it earlier hangs up on the process.
4. Kinds that a side doesn't know are skipped, so either side may be from a later release.
"""

from __future__ import annotations

import struct
from typing import Final

from actors.errors import InvalidInput
from actors.limits import SHELL_WINDOW_BYTES

STDIN: Final = 0  # data; empty at the end of the input
STDOUT: Final = 1  # data
STDERR: Final = 2  # data
TAKEN: Final = 3  # `COUNT`: bytes of data that have been passed on since the last report
RESIZED: Final = 4  # `SIZE`
STARTED: Final = 5  # empty
REFUSED: Final = 6  # a sentence with the cause and the remedy
EXITED: Final = 7  # one byte with the exit code, then a sentence if the code doesn't explain itself

COUNT: Final = struct.Struct(">I")
SIZE: Final = struct.Struct(">HH")  # rows and columns
PAYLOAD_BYTES: Final = 64 * 1024
NO_EXIT_CODE: Final = 255
_HEAD: Final = struct.Struct(">BI")


def shell_frame(kind: int, payload: bytes = b"") -> bytes:
    """Return the bytes of a frame."""
    assert len(payload) <= PAYLOAD_BYTES, "the sender cuts its data"
    return _HEAD.pack(kind, len(payload)) + payload


class ShellReader:
    """Splits a byte stream into frames. The stream can't be used after an error."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    def feed(self, data: bytes) -> list[tuple[int, bytes]]:
        """Return the kind and payload of each frame that is complete now. Raises InvalidInput."""
        buffer, frames = self._buffer, []
        buffer += data
        while len(buffer) >= _HEAD.size:
            kind, length = _HEAD.unpack_from(buffer)
            if length > PAYLOAD_BYTES or (kind in (TAKEN, RESIZED) and length != COUNT.size):
                raise InvalidInput(f"a shell's frame of kind {kind} can't have {length} bytes")
            end = _HEAD.size + length
            if len(buffer) < end:
                break
            frames.append((kind, bytes(buffer[_HEAD.size : end])))
            del buffer[:end]
        return frames


class Receipts:
    """Counts the data that a side has passed on, and reports it in portions."""

    def __init__(self) -> None:
        self._count = 0

    def add(self, count: int) -> None:
        """Count bytes that have been passed on."""
        self._count += count

    def frame(self) -> bytes:
        """Return the `TAKEN` frame that is due, or no bytes."""
        if self._count < SHELL_WINDOW_BYTES // 4:
            return b""
        count = min(self._count, SHELL_WINDOW_BYTES)
        self._count -= count
        return shell_frame(TAKEN, COUNT.pack(count))
