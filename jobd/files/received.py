"""Remember the files that downloads have written, because replacing one of them loses no edit."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

import msgspec

from actors import limits
from actors.folders.resuming import Version, status_of, version_of
from jobd.files.cache_files import cache_of, name_for, save


class Received:
    """The downloaded files of one folder. Leaving it as a context manager stores them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._file = cache_of("received") / name_for(folder)
        self._versions: dict[str, Version] = {}
        with suppress(OSError, ValueError):
            data = self._file.read_bytes()
            self._versions = msgspec.msgpack.decode(data, type=dict[str, Version])

    def __enter__(self) -> Received:
        return self

    def __exit__(self, *_: object) -> None:
        if newest := list(self._versions.items())[-limits.FILE_SET_ENTRIES :]:
            save(self._file, msgspec.msgpack.encode(dict(newest)))

    def add(self, path: str) -> None:
        """Note a file that has just been written."""
        self._versions.pop(path, None)
        if (status := status_of(self._folder / path)) is not None:
            self._versions[path] = version_of(status)

    def has(self, path: str, version: Version) -> bool:
        """Return whether a file is still as a download has left it."""
        return self._versions.get(path) == version
