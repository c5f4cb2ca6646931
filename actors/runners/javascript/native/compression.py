"""The zlib state behind `CompressionStream` and `DecompressionStream`."""

from __future__ import annotations

import zlib
from itertools import count
from typing import Any, Final

from actors.limits import SCRIPT_COMPRESSIONS
from actors.runners.javascript.native.failure import Failure

_WINDOW_BITS: Final = {"gzip": 31, "deflate": 15, "deflate-raw": -15}
_PIECE_BYTES: Final = 256 * 1024  # of decompressed data in one step


class Compressions:
    """The open compression streams of a job, by number."""

    def __init__(self) -> None:
        self._open: dict[int, Any] = {}
        self._numbers = count()

    def open(self, form: str, compresses: bool) -> int:
        """Start a stream and return its number."""
        if len(self._open) >= SCRIPT_COMPRESSIONS:
            raise Failure(
                "TypeError", f"more than {SCRIPT_COMPRESSIONS} compression streams are open"
            )
        number = next(self._numbers)
        make = zlib.compressobj if compresses else zlib.decompressobj
        self._open[number] = make(wbits=_WINDOW_BITS[form])
        return number

    def step(self, number: int, data: bytes | None) -> tuple[bytes, bool]:
        """Add data, or end the input with None. Return the output, and whether more is waiting."""
        stream = self._open[number]
        if hasattr(stream, "compress"):
            return stream.flush() if data is None else stream.compress(data), False
        if data is None:
            if not stream.eof:
                raise Failure("TypeError", "the compressed data ends too early")
            return b"", False
        piece = stream.decompress(stream.unconsumed_tail + data, _PIECE_BYTES)
        if stream.unused_data and not piece:
            raise Failure("TypeError", "there is more data after the end of the compressed data")
        return piece, bool(stream.unused_data) or (len(piece) == _PIECE_BYTES and not stream.eof)

    def close(self, number: int) -> None:
        """Free a stream."""
        self._open.pop(number, None)
