"""Compare a file set with a directory, so that a download can resume and destroys nothing."""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Container
from contextlib import suppress
from pathlib import Path
from typing import Literal

from actors.core.files.listing import FileEntry, digest_of
from actors.folders.walking import is_folder

State = Literal["missing", "same", "different", "blocked"]
Version = tuple[int, int, int]


class Present:
    """The parts of a set that a directory has already. `taken` has all the paths of the set.

    `look` records the paths that are complete, the version of each file that differs, and the
    number of good chunks in each partial file. `on_written` gets each path that is then written.
    """

    def __init__(
        self,
        directory: Path,
        taken: Container[str] = (),
        on_written: Callable[[str], None] = lambda _: None,
    ) -> None:
        self.directory = directory
        self.taken = taken
        self.on_written = on_written
        self.complete: set[str] = set()
        self.different: dict[str, Version] = {}
        self.started: dict[str, int] = {}
        self._obstacles = {"": ""}  # by folder

    def look(self, entry: FileEntry) -> State:
        """Compare an entry with the directory. A `blocked` entry has an `obstacle`."""
        if self.obstacle(entry):
            return "blocked"
        place = self.directory / entry.path
        status = status_of(place)
        if status is not None:
            if entry.kind == "directory" or has_contents(place, entry):
                self.complete.add(entry.path)
                return "same"
            self.different[entry.path] = version_of(status)
        if len(entry.chunks) > 1:
            self.started[entry.path] = _good_chunks(entry, self.partial_of(entry.path))
        return "missing" if status is None else "different"

    def obstacle(self, entry: FileEntry) -> str:
        """Return the path at which only one side has a folder, or an empty text."""
        if entry.kind == "directory":
            return self._obstacle_to(entry.path)
        if above := self._obstacle_to(entry.path.rpartition("/")[0]):
            return above
        status = status_of(self.directory / entry.path)
        return entry.path if status is not None and is_folder(status) else ""

    def _obstacle_to(self, folder: str) -> str:
        unknown = []
        while folder not in self._obstacles:
            unknown.append(folder)
            folder = folder.rpartition("/")[0]
        obstacle = self._obstacles[folder]
        for path in reversed(unknown):
            if not obstacle and (status := status_of(self.directory / path)) is not None:
                obstacle = "" if is_folder(status) else path
            self._obstacles[path] = obstacle
        return obstacle

    def missing_pieces(self, entry: FileEntry) -> list[tuple[str, int]]:
        """Return the digest and the size of each chunk of a file that is still needed."""
        if entry.path in self.complete:
            return []
        return list(entry.pieces())[self.started.get(entry.path, 0) :]

    def partial_of(self, path: str) -> Path:
        """Return where a file is downloaded, and stays if the download is cut short."""
        folder, slash, name = path.rpartition("/")
        while True:
            name = f".jobd-{digest_of(os.fsencode(name))[:16]}.part"
            if folder + slash + name not in self.taken:
                return self.directory / folder / name


def status_of(place: Path | str) -> os.stat_result | None:
    """Return the status of a path without following it, or None if nothing can be seen there."""
    try:
        return os.lstat(place)
    except (OSError, ValueError):
        return None


def version_of(status: os.stat_result) -> Version:
    """Return a value that changes with an edit. Inodes would also change with a remount."""
    return stat.S_IFMT(status.st_mode), status.st_size, status.st_mtime_ns


def has_contents(place: Path, entry: FileEntry) -> bool:
    """Return whether a path holds the file or link that an entry describes."""
    try:
        if entry.kind == "link":
            return os.readlink(place) == entry.target  # noqa: PTH115 - a Path would normalize it
        status = place.lstat()
    except (OSError, ValueError):
        return False
    is_alike = stat.S_ISREG(status.st_mode) and status.st_size == entry.size_bytes
    return is_alike and _good_chunks(entry, place) == len(entry.chunks)


def _good_chunks(entry: FileEntry, place: Path) -> int:
    """Return how many chunks at the start of a file match those of an entry."""
    good = 0
    with suppress(OSError, ValueError):
        if stat.S_ISREG(place.lstat().st_mode):
            with place.open("rb") as file:
                for digest, size_bytes in entry.pieces():
                    if digest_of(file.read(size_bytes)) != digest:
                        break
                    good += 1
    return good
