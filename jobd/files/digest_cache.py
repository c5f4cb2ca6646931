"""Remember the digests of files that were sent, so that unchanged files aren't read again.

Each source has one cache file. The cache is only an optimization: if it can't be read or written,
the files are read.
"""

from __future__ import annotations

import hashlib
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors.folders.packing import Found
from jobd.files.cache_files import cache_of, save

# A file may change again without getting a new time if its file system has a coarse clock.
SETTLED_NS: Final = 2_000_000_000

_Version = tuple[int, int, int, int]
_Known = dict[str, tuple[_Version, tuple[str, ...]]]


class DigestFile:
    """The digests of the files of one source, by path."""

    def __init__(self, source: Path) -> None:
        name = hashlib.sha256(bytes(source)).hexdigest()[:32]
        self._file = cache_of("digests") / name
        self._known: _Known = {}
        self._current: _Known = {}
        self._settled_ns = time.time_ns() - SETTLED_NS
        with suppress(OSError, ValueError):
            self._known = msgspec.msgpack.decode(self._file.read_bytes(), type=_Known)

    def get(self, found: Found) -> tuple[str, ...] | None:
        """Return the digests of a file's chunks, or None if the file is new or has changed."""
        known = self._known.get(found.path)
        if known is None or known[0] != _version(found):
            return None
        self._current[found.path] = known
        return known[1]

    def put(self, found: Found, chunks: tuple[str, ...]) -> None:
        """Remember the digests of a file's chunks."""
        if found.stat.st_mtime_ns < self._settled_ns:
            self._current[found.path] = (_version(found), chunks)

    def save(self) -> None:
        """Store the digests of the files that were asked about."""
        save(self._file, msgspec.msgpack.encode(self._current))

    def forget(self) -> None:
        """Delete the stored digests, because one of them turned out to be wrong."""
        with suppress(OSError):
            self._file.unlink()


def _version(found: Found) -> _Version:
    status = found.stat
    return status.st_size, status.st_mtime_ns, status.st_ctime_ns, status.st_ino % 2**64
