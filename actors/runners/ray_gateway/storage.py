"""The gateway's storage for logs, files, outputs and artifacts.

Small amounts stay in memory. The rest goes to files without a name, so a secret that a job prints
is in no directory of the head, and nothing remains when the gateway ends.
"""

from __future__ import annotations

import asyncio
import errno
import shutil
import struct
import tempfile
import weakref
from bisect import bisect_right
from collections.abc import Iterator
from typing import Final, NamedTuple

from actors.limits import RAY_GATEWAY_FREE_BYTES
from actors.runners.ray_gateway.wire import PIECE_BYTES

_MEMORY_BYTES: Final = 64 * 1024  # of a blob, and of a block of a log
_RUN: Final = struct.Struct(">BI")  # the stream and the length of the bytes that follow


class _File:
    """Bytes in memory, or above `memory_bytes` in a file that is gone with this object."""

    def __init__(self, memory_bytes: int = _MEMORY_BYTES) -> None:
        self._memory_bytes = memory_bytes
        self._file = tempfile.SpooledTemporaryFile(memory_bytes, buffering=0)  # noqa: SIM115
        weakref.finalize(self, self._file.close)

    def write(self, offset: int, data: bytes) -> None:
        """Raises OSError, also if the disk is nearly full."""
        folder, is_small = tempfile.gettempdir(), offset + len(data) <= self._memory_bytes
        has_room = is_small or shutil.disk_usage(folder).free >= RAY_GATEWAY_FREE_BYTES
        self._file.seek(offset)
        if not has_room or self._file.write(data) != len(data):
            raise OSError(errno.ENOSPC, f"{folder} on the Ray head is nearly full")

    def read(self, start: int, end: int) -> bytes:
        """Return the bytes that it has between two positions."""
        self._file.seek(start)
        return self._file.read(end - start)


class Blob(_File):
    """Bytes that are written once, in order. After an `error` it keeps nothing."""

    size = 0
    error = ""

    def append(self, data: bytes) -> None:
        """Add bytes."""
        try:
            if not self.error:
                self.write(self.size, data)
                self.size += len(data)
        except OSError as error:
            self.size, self.error = 0, error.strerror or str(error)
            self._file.truncate(0)

    def pieces(self, start: int = 0, end: int | None = None) -> Iterator[bytes]:
        """Yield all its bytes, or those between two positions."""
        end = self.size if end is None else end
        for offset in range(start, end, PIECE_BYTES):
            yield self.read(offset, min(offset + PIECE_BYTES, end))


class Archive:
    """The files of attempts, which all attempts with the same files share."""

    def __init__(self, digest: str) -> None:
        self.digest = digest
        self.blob = Blob()
        self.error = ""
        self.is_settled = asyncio.Event()  # it has arrived, or has an error


class Piece(NamedTuple):
    """Bytes of one stream, after `position` bytes of both streams together."""

    position: int
    stream: int
    data: bytes


class _Block(NamedTuple):
    end: int  # the position behind it
    position: int
    slot: int
    size: int  # with the headers of its runs


class KeptLog:
    """An attempt's log, in blocks. Above `most_bytes` it keeps its start and its newest blocks.

    A block for which the disk has no room is dropped. Readers see every gap in the positions.
    """

    def __init__(self, most_bytes: int) -> None:
        self.end = 0  # the position behind its last byte
        self._half = most_bytes // 2 // _MEMORY_BYTES + 2  # in blocks
        self._file = _File(memory_bytes=1)
        self._blocks: list[_Block] = []
        self._open = bytearray()
        self._open_position = 0
        self._last_run = 0  # where the header of the open block's last run is

    def append(self, stream: int, data: bytes) -> None:
        """Add what a job has written."""
        while data:
            room = _MEMORY_BYTES - len(self._open) - _RUN.size
            if room <= 0:
                self._close_block()
                continue
            part, data = data[:room], data[room:]
            if not self._open or self._open[self._last_run] != stream:
                self._last_run = len(self._open)
                self._open += bytes(_RUN.size)
            self._open += part
            run_bytes = len(self._open) - self._last_run - _RUN.size
            _RUN.pack_into(self._open, self._last_run, stream, run_bytes)
            self.end += len(part)

    def _close_block(self) -> None:
        is_full = len(self._blocks) == 2 * self._half
        slot = self._blocks[self._half].slot if is_full else len(self._blocks)
        try:
            self._file.write(slot * _MEMORY_BYTES, bytes(self._open))
        except OSError:
            pass  # readers report the gap
        else:
            if is_full:
                del self._blocks[self._half]
            self._blocks.append(_Block(self.end, self._open_position, slot, len(self._open)))
        self._open, self._open_position = bytearray(), self.end

    def read(self, position: int) -> list[Piece]:
        """Return the next pieces that it has from a position on, at most one block of them."""
        index = bisect_right(self._blocks, position, key=lambda block: block.end)
        if index < len(self._blocks):
            _, start, slot, size = self._blocks[index]
            runs = self._file.read(slot * _MEMORY_BYTES, slot * _MEMORY_BYTES + size)
        else:
            start, runs = self._open_position, bytes(self._open)
        pieces, offset = [], 0
        while offset < len(runs):
            stream, size = _RUN.unpack_from(runs, offset)
            offset += _RUN.size + size
            if (known := max(0, position - start)) < size:
                pieces.append(Piece(start + known, stream, runs[offset - size + known : offset]))
            start += size
        return pieces
