"""Let the attempts of a sweep share the sent files in their archives of saved state.

The holder cuts the contents of these files out of an attempt's archive, and puts an outline in
front of the rest. The contents travel once, under their own digest. The gateway puts them back as
it sends the archive on, so keepers and later holders get an ordinary archive.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Iterator
from typing import Final, NamedTuple

from actors.runners.ray_gateway.storage import Archive, Blob
from actors.runners.ray_gateway.wire import in_pieces

_MARK: Final = b"\0outline"  # no member of a tar archive has an empty name
_HEAD: Final = struct.Struct(f">{len(_MARK)}sI")  # with the length of the outline


class Outline(NamedTuple):
    """For each of the `holes`: how many of the attempt's own bytes precede it, and its size."""

    digest: str
    holes: list[tuple[int, int]]

    def encoded(self) -> bytes:
        """Return the bytes with which the attempt's own part begins."""
        text = json.dumps(self, separators=(",", ":")).encode()
        return _HEAD.pack(_MARK, len(text)) + text


def shared_digest(own: Blob) -> str:
    """Return the digest of the files that an archive lacks, or "" if it is whole."""
    return _outline_of(own)[0].digest if own.read(0, len(_MARK)) == _MARK else ""


def _outline_of(own: Blob) -> tuple[Outline, int]:
    """Return the outline, and the position behind it."""
    end = _HEAD.size + _HEAD.unpack(own.read(0, _HEAD.size))[1]
    return Outline(*json.loads(own.read(_HEAD.size, end))), end


class Spliced:
    """An archive with an outline. It keeps the `shared` files alive."""

    def __init__(self, own: Blob, shared: Archive) -> None:
        self._own, self._shared = own, shared
        outline, start = _outline_of(own)
        self.size = own.size - start + shared.blob.size
        self.fits = sum(size for _, size in outline.holes) == shared.blob.size

    def pieces(self) -> Iterator[bytes]:
        """Yield the whole archive."""
        return in_pieces(self._parts())

    def _parts(self) -> Iterator[bytes]:
        (outline, at), shared_at = _outline_of(self._own), 0
        for before, size in outline.holes:
            yield from self._own.pieces(at, at + before)
            yield from self._shared.blob.pieces(shared_at, shared_at + size)
            at, shared_at = at + before, shared_at + size
        yield from self._own.pieces(at)


Contents = Blob | Spliced  # bytes that the gateway can send
