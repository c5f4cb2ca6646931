"""Write a file set into a directory, and nowhere else.

Rules:
- The entries are checked again as they will be written, since moving a link can make it lead
  outside.
- Nothing is written through a link, even a link that was in the directory before.
- Two names that the file system takes for the same, such as `a` and `A`, are an error.
- A file gets its name only when it is complete and all of its chunks have been verified. With
  `unpack_new`, the caller instead uses the directory only once it is complete.
- A file that has changed since `Present` looked at it is not replaced.
"""

from __future__ import annotations

import errno
import os
import re
import stat
from collections.abc import Callable, Container, Iterable, Sequence
from operator import attrgetter
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.files.links import Links
from actors.core.files.listing import FileEntry, Read, check_entries
from actors.errors import Conflict, Corrupt, InvalidInput, JobdError, ReadOnly
from actors.folders.packing import Progress
from actors.folders.resuming import Present, status_of, version_of
from actors.folders.walking import is_folder

# Creates a file without reading its chunks, or returns False.
Supply = Callable[[FileEntry, Path], bool]

_IS_WINDOWS: Final = os.name == "nt"
# Windows reads these as separators, drives, streams or devices, or drops the last character.
_NOT_ON_WINDOWS: Final = re.compile(
    r'[\\:*?"<>|\x00-\x1f]|[^./][. ]+(/|$)|(^|/)[. ]*( |\.\.\.)[. ]*(/|$)'
    r"|(^|/)(con|prn|aux|nul|conin\$|conout\$|com[0-9¹²³]|lpt[0-9¹²³]) *(\.|/|$)",
    re.IGNORECASE,
)
# Python reports a missing privilege on Windows as EINVAL. The others come from FAT, SMB and FUSE.
_NO_LINKS: Final = (errno.EINVAL, errno.EPERM, errno.EOPNOTSUPP, errno.ENOTSUP, errno.ENOSYS)
CONTINUE_FLAGS: Final = os.O_WRONLY | getattr(os, "O_NOFOLLOW", 0) | getattr(os, "O_BINARY", 0)
CREATE_FLAGS: Final = os.O_WRONLY | os.O_CREAT | os.O_EXCL | getattr(os, "O_BINARY", 0)


class ChangedMeanwhile(Conflict):
    """A local file was written while its replacement was being downloaded."""


class _LinksUnsupportedError(OSError):
    """This user or file system can't create symbolic links."""


def unpack(
    entries: Iterable[FileEntry],
    directory: Path,
    read: Read,
    *,
    overwrite: bool = False,
    progress: Progress | None = None,
    present: Present | None = None,
    skip_link: Callable[[str], None] | None = None,
) -> None:
    """Write entries into a directory, which is created if it is missing.

    `read` must verify its chunks. It is called once for each chunk of each file, in the order of
    the paths. An existing file or link is replaced only with `overwrite`. Raises InvalidInput,
    Conflict, Corrupt, and ReadOnly if the disk is full.

    With `present`, which has looked at all entries, `read` is called only for the missing chunks,
    and a large file that is cut short stays under a partial name for the next call to continue.

    If links can't be created in the directory, `skip_link` gets their paths in place of an error.
    """
    ordered = sorted(entries, key=attrgetter("path"))
    check_entries(ordered)
    if _IS_WINDOWS:
        check_windows_names(ordered)
    place = directory
    try:
        directory.mkdir(parents=True, exist_ok=True)
        writer = _Writer(directory, read, overwrite, progress, present, _folder_links(ordered))
        for entry in ordered:
            if progress is not None:
                progress(0)  # so that the caller can cancel among empty files
            place = directory / entry.path
            try:
                writer.write(entry)
            except _LinksUnsupportedError:
                if skip_link is None:
                    raise
                skip_link(entry.path)
    except OSError as error:
        raise write_error(place, error) from error


def unpack_new(
    entries: Iterable[FileEntry],
    directory: Path,
    read: Read,
    progress: Progress,
    supply: Supply | None = None,
) -> None:
    """Like `unpack`, for an empty directory that the caller abandons after an error or a crash.

    Every name is created exclusively, so no link is followed and no two names can collide.
    """
    ordered = sorted(entries, key=attrgetter("path"))
    check_entries(ordered)
    folders, path = {""}, ""
    try:
        directory.mkdir(parents=True, exist_ok=True)
        for entry in ordered:
            progress(0)  # so that the caller can cancel among empty files
            for path in _missing_folders(entry, folders):
                (directory / path).mkdir()
                folders.add(path)
            path = entry.path
            if entry.kind == "link":
                make_link(directory / path, entry.target)
            elif entry.kind == "file" and not (supply and supply(entry, directory / path)):
                descriptor = os.open(f"{directory}/{path}", CREATE_FLAGS, entry.widest_mode)
                try:
                    _write_pieces(descriptor, entry.path, entry.pieces(), read, progress)
                finally:
                    os.close(descriptor)
    except FileExistsError:
        raise _same_name(f"{path!r} and another path") from None
    except OSError as error:
        raise write_error(directory / path, error) from error


def _missing_folders(entry: FileEntry, folders: Container[str]) -> list[str]:
    """Return the folders that an entry needs besides these, from the top."""
    missing: list[str] = []
    path = entry.path if entry.kind == "directory" else entry.path.rpartition("/")[0]
    while path not in folders:
        missing.append(path)
        path = path.rpartition("/")[0]
    return missing[::-1]


def _write_pieces(
    descriptor: int,
    path: str,
    pieces: Iterable[tuple[str, int]],
    read: Read,
    progress: Progress | None,
) -> None:
    for digest, size_bytes in pieces:
        data = read(digest)
        if len(data) != size_bytes:
            raise Corrupt(f"a chunk of {path!r} doesn't match its size")
        while data:
            data = data[os.write(descriptor, data) :]
        if progress is not None:
            progress(size_bytes)


def _same_name(paths: str) -> Conflict:
    return Conflict(
        f"{paths} are the same name on this file system",
        remedy="Rename one of them, or use a file system that tells them apart.",
    )


def make_link(place: Path, target: str, *, to_folder: bool = False) -> None:
    """Create a symbolic link. Raises an OSError that `write_error` can explain."""
    try:
        place.symlink_to(target, to_folder)
    except OSError as error:
        if error.errno in _NO_LINKS:
            raise _LinksUnsupportedError(error.errno, error.strerror) from error
        raise


def _folder_links(entries: Sequence[FileEntry]) -> set[str]:
    """Return the links that lead to folders. Windows has a separate kind of link for them."""
    if not (links := [entry.path for entry in entries if entry.kind == "link"]):
        return set()
    tree, no_folders = Links(entries), {None, *(e.path for e in entries if e.kind == "file")}
    return {path for path in links if tree.resolve(path) not in no_folders}


def check_windows_names(entries: Iterable[FileEntry]) -> None:
    """Raise InvalidInput for a path or a link target that means something else on Windows."""
    for entry in entries:
        if _NOT_ON_WINDOWS.search(entry.path) or _NOT_ON_WINDOWS.search(entry.target):
            raise InvalidInput(
                f"{entry.path!r} isn't a valid name on Windows",
                remedy="Download the other files by their paths, or download an archive.",
            )


def in_the_way(place: Path) -> Conflict:
    """Return the error for a path at which only one side has a folder."""
    status = status_of(place)
    problem = "is a file or a link, so a folder"
    if status is not None and is_folder(status):
        problem = "is a folder, so a file"
    return Conflict(
        f"{place} {problem} can't take its place", remedy="Move it, or use another folder."
    )


def write_error(place: Path, error: OSError) -> JobdError:
    """Return the error for a path that can't be written."""
    message = f"can't write {place}: {error.strerror or error}"
    if error.errno in (errno.ENOSPC, errno.EDQUOT):
        return ReadOnly(message, remedy="Free some disk space, then try again.")
    if isinstance(error, _LinksUnsupportedError):
        remedy = "Use a file system that has symbolic links, and Developer Mode on Windows."
        return InvalidInput(message, remedy=remedy)
    return InvalidInput(message)


class _Writer:
    def __init__(
        self,
        top: Path,
        read: Read,
        overwrite: bool,
        progress: Progress | None,
        present: Present | None,
        folder_links: set[str],
    ) -> None:
        self._top = top
        self._folder_links = folder_links
        self._present = present or Present(top)
        self._has_looked = present is not None
        self._read = read
        self._overwrite = overwrite
        self._progress = progress
        self._folders = {""}
        self._written: dict[tuple[int, int], str] = {}  # paths, by their device and inode
        self._partial = f".jobd-{os.urandom(8).hex()}.part"

    def write(self, entry: FileEntry) -> None:
        self._make_folders(entry)
        if entry.kind == "directory":
            return
        place = self._top / entry.path
        there = self._existing(entry.path)
        if entry.path in self._present.complete:
            if there is not None:
                self._note(entry.path)
            return
        if there is not None:
            if stat.S_ISDIR(there.st_mode):
                raise in_the_way(place)
            if not self._overwrite:
                raise Conflict(f"{place} already exists", remedy="Move it, or use another folder.")
        is_resumable = entry.path in self._present.started
        partial = place.with_name(self._partial)
        if is_resumable:
            partial = self._present.partial_of(entry.path)
        try:
            if entry.kind == "link":
                make_link(partial, entry.target, to_folder=entry.path in self._folder_links)
            else:
                self._fill(partial, entry)
            self._check_unchanged(entry.path)
            partial.replace(place)
            self._present.on_written(entry.path)
        except BaseException:
            if not is_resumable:
                partial.unlink(missing_ok=True)
            raise
        self._note(entry.path)

    def _check_unchanged(self, path: str) -> None:
        status = status_of(self._top / path) if self._has_looked else None
        if status is not None and version_of(status) != self._present.different.get(path):
            raise ChangedMeanwhile(
                f"{self._top / path} changed during the download, so it was not replaced",
                remedy="Try again when nothing is writing to it, or use another folder.",
            )

    def _fill(self, partial: Path, entry: FileEntry) -> None:
        started = self._present.started.get(entry.path)
        if started == 0:
            partial.unlink(missing_ok=True)
        flags = CONTINUE_FLAGS if started else CREATE_FLAGS
        descriptor = os.open(partial, flags, entry.widest_mode)
        with open(descriptor, "wb", 0) as file:  # noqa: PTH123 - it opens a descriptor
            if started:
                file.truncate(file.seek(min(started * limits.FILE_CHUNK_BYTES, entry.size_bytes)))
            pieces = self._present.missing_pieces(entry)
            _write_pieces(descriptor, entry.path, pieces, self._read, self._progress)

    def _make_folders(self, entry: FileEntry) -> None:
        for folder in _missing_folders(entry, self._folders):
            if folder in self._present.different:  # the caller has a file or a link give way
                self._check_unchanged(folder)
                (self._top / folder).unlink(missing_ok=True)
            there = self._existing(folder)
            if there is None:
                (self._top / folder).mkdir()
                self._present.on_written(folder)
            elif not is_folder(there):
                raise in_the_way(self._top / folder)
            self._note(folder)
            self._folders.add(folder)

    def _existing(self, path: str) -> os.stat_result | None:
        """Return the status of what is at a path, unless it was written under another name."""
        try:
            there = (self._top / path).lstat()
        except FileNotFoundError:
            return None
        if other := self._written.get((there.st_dev, there.st_ino)):
            raise _same_name(f"{other!r} and {path!r}")
        return there

    def _note(self, path: str) -> None:
        status = (self._top / path).lstat()
        if status.st_ino:  # some network file systems have no inode numbers
            self._written[status.st_dev, status.st_ino] = path
