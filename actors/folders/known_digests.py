"""Remember the digests of files, so that unchanged files aren't read again."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.folders.walking import Found

# A file may change again without getting a new time if its file system has a coarse clock.
SETTLED_NS: Final = 2_000_000_000

_Version = tuple[int, int, int, int]
_Known = dict[str, tuple[_Version, tuple[str, ...]]]


class KnownDigests:
    """Implements `DigestCache`. If `file` can't be read, the files are read instead.

    A file is also read again unless `are_usable` accepts its chunks.
    """

    def __init__(
        self, file: Path, are_usable: Callable[[Sequence[str]], bool] = lambda _: True
    ) -> None:
        self.file = file
        self._are_usable = are_usable
        self._known: _Known = {}
        self._current: _Known = {}
        self._settled_ns = time.time_ns() - SETTLED_NS
        with suppress(OSError, ValueError):
            self._known = msgspec.msgpack.decode(file.read_bytes(), type=_Known)

    def get(self, found: Found) -> tuple[str, ...] | None:
        """Return the digests of a file's chunks, or None if the file is new or has changed."""
        known = self._known.pop(found.path, None)
        if known is None or known[0] != _version(found) or not self._are_usable(known[1]):
            return None
        self._current[found.path] = known
        return known[1]

    def put(self, found: Found, chunks: tuple[str, ...]) -> None:
        """Remember the digests of a file's chunks."""
        if found.stat.st_mtime_ns < self._settled_ns:
            self._current[found.path] = (_version(found), chunks)

    def encoded(self, *, with_others: bool = False) -> bytes:
        """Return the contents for `file`: the files that were asked about, and perhaps others."""
        known = self._known | self._current if with_others else self._current
        return msgspec.msgpack.encode(dict(list(known.items())[-limits.FILE_SET_ENTRIES :]))


def _version(found: Found) -> _Version:
    status = found.stat
    return status.st_size, status.st_mtime_ns, status.st_ctime_ns, status.st_ino % 2**64
