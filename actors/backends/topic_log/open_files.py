"""A bounded cache of open segment files."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from actors import limits
from actors.backends.disks.disk import Disk, DiskFile


class OpenFiles:
    """The files that one thread has used last, by their paths below a directory."""

    def __init__(self, directory: Path, disk: Disk) -> None:
        self._directory = directory
        self._disk = disk
        self._files: dict[str, DiskFile] = {}  # the least recently used is first

    def get(self, name: str, *, is_new: bool = False) -> DiskFile:
        """Return a file, which may be closed by the next call. Raises OSError."""
        file = self._files.pop(name, None)
        if file is None:
            if len(self._files) >= limits.TOPIC_OPEN_FILES:
                self._files.pop(next(iter(self._files))).close()
            path = self._directory / name
            file = self._disk.begin(path) if is_new else self._disk.open(path)
        self._files[name] = file
        return file

    def forget(self, names: Iterable[str]) -> None:
        """Close those of these files that are open."""
        for name in names:
            if file := self._files.pop(name, None):
                file.close()

    def close(self) -> None:
        """Close all files."""
        self.forget(list(self._files))
