"""Mark, read and delete the directories in `<data>/work/` that outlive their attempts.

A marker is an empty file with the deadline in its name, so a full disk still accepts it.
"""

from __future__ import annotations

import logging
import os
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final, Protocol

from actors import limits
from actors.backends.checkpoints import CheckpointDirectories
from actors.backends.disk import refusing, sync_path
from actors.backends.secret_files import delete_secret_files
from actors.backends.work_directories import WorkDirectories
from actors.core.files.kept import FolderSize, KeptFolder, Selection
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import ARCHIVE, FILES, IN_ENGINE, MOUNTED, PARTIAL, Check
from actors.errors import JobdError, NotFound
from actors.folders.in_place import ArchiveInPlace, FolderInPlace, InPlace
from actors.folders.packing import Progress, walk
from actors.folders.tar_reader import Readable

_log: Final = logging.getLogger(__name__)
_WHAT: Final = "the kept folder"
_MARKER: Final = re.compile(r"(kept|uncollected|protected)-seen-([0-9]+)-until-([0-9]+)")


class KeptVolumes(Protocol):
    """The working directories that a container engine keeps. Methods raise JobdError."""

    def archive(self, attempt: str) -> AbstractContextManager[Readable]:
        """Open a tar archive of the contents of a working directory."""

    def checkpoint_archive(self, directory: Path) -> AbstractContextManager[Readable]:
        """Open a tar archive of a checkpoint that the node's user can't read."""

    def sizes(self, attempts: Collection[str]) -> Mapping[str, int]:
        """Return the size of each attempt's volume."""

    def drop(self, attempt: str) -> None:
        """Remove an attempt's volume."""


class KeptDirectories:
    """Implements `KeptStore`. `volumes` connects to the engine, and raises JobdError."""

    def __init__(
        self,
        work: WorkDirectories,
        volumes: Callable[[], KeptVolumes],
        checkpoints: CheckpointDirectories,
    ) -> None:
        self._checkpoints = checkpoints
        self._work = work
        self._volumes = volumes
        self.protected_checkpoints = checkpoints.protected
        self.take = work.take
        self.attempts = work.attempts
        self.empty_trash = work.empty_trash

    @refusing(_WHAT)
    def _names(self, attempt: str) -> set[str]:
        try:
            return set(os.listdir(self._work.path(attempt)))  # noqa: PTH208 - only the names
        except FileNotFoundError:
            return set()

    def has_files(self, attempt: str) -> bool:
        """Return whether an attempt has left anything that can be read."""
        names = self._names(attempt)
        return "ready" in names and not names.isdisjoint((FILES, MOUNTED, IN_ENGINE, ARCHIVE))

    def marker(self, attempt: str) -> KeptFolder | None:
        """Return an attempt's marker."""
        return _marker_among(self._names(attempt), attempt)

    @refusing(_WHAT)
    def mark(self, folder: KeptFolder) -> None:
        """Write or replace a marker durably, unless the attempt has no directory."""
        directory = self._work.path(folder.attempt)
        delete_secret_files(directory)
        with suppress(FileNotFoundError):
            (directory / f"{ARCHIVE}{PARTIAL}").unlink(missing_ok=True)
            _write_marker(directory, folder)

    @refusing(_WHAT)
    def drop_archive(self, attempt: str) -> None:
        """Delete the archive of artifacts that have been collected."""
        (self._work.path(attempt) / ARCHIVE).unlink(missing_ok=True)

    @refusing(_WHAT)
    def open(self, selection: Selection, progress: Progress) -> InPlace:
        """Read the selected files once, and return their set."""
        if selection.checkpoint:
            return self._checkpoints.open(
                selection, progress, lambda path: partial(self._volumes().checkpoint_archive, path)
            )
        attempt, patterns = selection.attempt, Patterns(selection.patterns)
        directory, names = self._work.path(attempt), self._names(attempt)
        delete_secret_files(directory)
        if ARCHIVE in names and (selection.is_artifacts or names.isdisjoint((MOUNTED, IN_ENGINE))):
            return ArchiveInPlace(partial(_opened, directory / ARCHIVE), patterns, progress)
        if IN_ENGINE in names:
            return ArchiveInPlace(partial(self._volumes().archive, attempt), patterns, progress)
        if MOUNTED in names:
            return FolderInPlace(directory / MOUNTED / CONTAINER_WORK, patterns, progress)
        if FILES in names:
            return FolderInPlace(directory / FILES, patterns, progress)
        raise NotFound("the job's folder has been deleted")

    def measure(self, attempts: Collection[str], check: Check) -> dict[str, FolderSize]:
        """Return the size of each attempt's folder."""
        in_engine = {each: 0 for each in attempts if IN_ENGINE in self._names(each)}
        problem = ""
        if in_engine:
            try:
                in_engine.update(self._volumes().sizes(in_engine))
            except JobdError as error:  # the folders can still be listed and deleted
                problem = error.message
        return {
            each: FolderSize(
                size_bytes=_size_of(self._work.path(each), check) + in_engine.get(each, 0),
                is_in_engine=each in in_engine,
                problem=problem if each in in_engine else "",
            )
            for each in attempts
        }

    def delete(self, attempt: str, check: Check) -> None:
        """Delete an attempt's folder. If the engine is away, the job supervisor catches up."""
        if IN_ENGINE in self._names(attempt):
            try:
                self._volumes().drop(attempt)
            except JobdError as error:
                _log.warning("the volume of %s will be removed later: %s", attempt, error.message)
        self._work.discard(attempt, check)


@refusing(_WHAT)
def protect_folder(work: WorkDirectories, attempt: str, now_ms: int) -> None:
    """Keep a folder until a user deletes it. Its attempt may still be running."""
    until_ms = now_ms + limits.UNCOLLECTED_KEEP_S * 1000  # from which listings derive its age
    folder = KeptFolder(attempt, until_ms, is_uncollected=True, seen_ms=now_ms, is_protected=True)
    with suppress(FileNotFoundError):
        _write_marker(work.path(attempt), folder)


def _marker_among(names: Iterable[str], attempt: str) -> KeptFolder | None:
    found = next(filter(None, map(_MARKER.fullmatch, names)), None)
    return found and KeptFolder(
        attempt, int(found[3]), found[1] != "kept", int(found[2]), found[1] == "protected"
    )


def _write_marker(directory: Path, folder: KeptFolder) -> None:
    if earlier := _marker_among((path.name for path in directory.iterdir()), folder.attempt):
        (directory / _name_of(earlier)).rename(directory / _name_of(folder))
    else:
        (directory / _name_of(folder)).touch()
    sync_path(directory)


def _name_of(folder: KeptFolder) -> str:
    kind = "uncollected" if folder.is_uncollected else "kept"
    if folder.is_protected:
        kind = "protected"
    return f"{kind}-seen-{folder.seen_ms}-until-{folder.until_ms}"


@contextmanager
def _opened(archive: Path) -> Iterator[Readable]:
    with refusing(_WHAT), archive.open("rb") as file:
        yield file


def _size_of(directory: Path, check: Check) -> int:
    size_bytes = 0
    for found in walk(directory, skipped=[]) if directory.exists() else ():
        check()
        size_bytes += found.stat.st_blocks * 512
    return size_bytes
