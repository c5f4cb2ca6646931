"""Tell the files that were sent to a job from those that it wrote.

A file counts as sent while it has the size and the modification time with which it arrived.
Contents can't tell, because a deterministic job writes the very file that an earlier run returned.
`updater.py` applies changes to a folder.
"""

from __future__ import annotations

import filecmp
import os
import stat
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from actors.backends.disks.disk import sync_path
from actors.backends.disks.syncfs import sync_file_system
from actors.core.files.layout import inside_work
from actors.core.files.listing import FileEntry
from actors.core.files.work_port import ENTRIES, FILES, PARTIAL, Check
from actors.core.files.workspace_update import Downloads
from actors.folders.archives import time_in_archive
from actors.folders.walking import is_folder, walk
from actors.model.notice import Notice

SENT: Final = "sent"
_NO_SIZE: Final = -2


class Stamp(NamedTuple):
    """The size and the time of a file or a link. `version` identifies its contents."""

    size_bytes: int
    modified_ns: int
    version: str = ""

    def unplaced(self) -> Stamp:
        """Return the stamp of a version that hasn't moved in. No file on the disk has it."""
        return self if self == FOLDER else self._replace(size_bytes=_NO_SIZE)


FOLDER: Final = Stamp(-1, 0, "folder")


def stamp_of(status: os.stat_result, version: str = "") -> Stamp:
    """Return the stamp of a file on the disk. As in an archive, a link has no size."""
    if is_folder(status):
        return FOLDER
    return Stamp(status.st_size if stat.S_ISREG(status.st_mode) else 0, status.st_mtime_ns, version)


class ImageFiles(msgspec.Struct, frozen=True, array_like=True):
    """The files that a working directory got from a `directory` of a container's image."""

    id: str  # of the image; empty if the next attempt has to compare the files again
    directory: str
    files: dict[str, Stamp] = {}
    arriving: frozenset[str] = frozenset()  # the paths of an update that hasn't completed


class SentFiles(msgspec.Struct, frozen=True, array_like=True):
    """The files that were sent to a working directory."""

    files: dict[str, Stamp] = {}
    arriving: dict[str, list[Stamp]] = {}  # before and after updates that haven't completed
    sources: str = ""  # identifies the spec's `files` of the last complete update
    job_id: str = ""  # of that update
    unused: tuple[str, ...] = ()  # keeps the stored positions of the following fields
    start: str = ""  # the directory in which the last container started
    image: ImageFiles | None = None
    first_user: str = ""  # of the folder's first container; in a workspace, of the last run's
    path: str = ""  # at which the last job saw a workspace
    was_isolated: bool = False
    missing: tuple[str, ...] = ()  # the sent files that jobs had deleted by the last update
    notices: tuple[Notice, ...] = ()  # of that update
    folders: dict[str, str] = {}  # as in the changes of that update
    deleted: dict[str, int] = {}  # the paths that users have deleted, with their times in ms
    settled: dict[str, str] = {}  # the id of the last answer or unchecked download, by path
    downloads: Downloads | None = None  # those that the last job's image may contain, if known

    def find(self, path: str, found: Stamp) -> Stamp | None:
        """Return the stamp with which a file arrived, or None if the job has written it."""
        from_image = self.image.files.get(path) if self.image is not None else None
        for each in [self.files.get(path), *self.arriving.get(path, []), from_image]:
            if each and each[:2] == found[:2]:
                return each
        return None


class _Unparsed(SentFiles, frozen=True, array_like=True):
    files: msgspec.Raw = msgspec.Raw()  # type: ignore[assignment]


def last_update(folder: Path) -> SentFiles:
    """Like `read_sent`, but without the `files`, of which there may be 100,000."""
    with suppress(FileNotFoundError, msgspec.DecodeError):
        stored = msgspec.msgpack.decode((folder / SENT).read_bytes(), type=_Unparsed)
        return SentFiles({}, *msgspec.structs.astuple(stored)[1:])
    return SentFiles()


def read_sent(folder: Path) -> SentFiles:
    """Return the files that a folder started with. Without an intact list, all count as written."""
    with suppress(FileNotFoundError, msgspec.DecodeError):
        return msgspec.msgpack.decode((folder / SENT).read_bytes(), type=SentFiles)
    with suppress(FileNotFoundError, msgspec.DecodeError):
        entries = msgspec.msgpack.decode((folder / ENTRIES).read_bytes(), type=list[FileEntry])
        inside = inside_work(entries)
        return SentFiles({e.path: Stamp(e.size_bytes, time_in_archive(e) * 10**9) for e in inside})
    return SentFiles()


def note_sent(folder: Path, check: Check) -> None:
    """Record that all files of a new working directory were sent."""
    if stamps := dict(stamps_in(folder / FILES, lambda _: "", check)):
        (folder / SENT).write_bytes(msgspec.msgpack.encode(SentFiles(stamps)))


def note_unwritten(folder: Path, stamps: dict[str, Stamp]) -> None:
    """Record that a container started with some of its artifacts, such as those of its image."""
    sent = SentFiles(read_sent(folder).files | stamps)
    (folder / SENT).write_bytes(msgspec.msgpack.encode(sent))


def stamps_in(
    top: Path, version_of: Callable[[str], str], check: Check
) -> Iterator[tuple[str, Stamp]]:
    """Yield the path and the stamp of everything in a directory."""
    for found in walk(top):
        check()
        yield found.path, stamp_of(found.stat, version_of(found.path))


def commit(folder: Path, sent: SentFiles) -> None:
    """Replace the list once its files are durable. A truncated file would look written."""
    partial = folder / f"{SENT}{PARTIAL}"
    partial.write_bytes(msgspec.msgpack.encode(sent))
    sync_file_system(folder)
    partial.replace(folder / SENT)
    sync_path(folder)


def stamp_at(top: Path, path: str) -> Stamp | None:
    """Return the stamp at a path, or None unless only real folders lead to a file there."""
    stamp = stamp_of(top.lstat())
    for name in path.split("/"):
        if stamp != FOLDER or not os.path.lexists(top := top / name):
            return None
        stamp = stamp_of(top.lstat())
    return stamp


def remove_entry(path: Path, *, is_a_folder: bool) -> None:
    """Remove a file, or a folder that is empty."""
    if not is_a_folder:
        path.unlink()
    elif not any(path.iterdir()):
        path.rmdir()


def move_in(arrived: Path, top: Path, path: str) -> None:
    """Put an entry in its place. Only folders may be above that place."""
    for name in path.split("/"):
        arrived, top = arrived / name, top / name
        if not is_folder(status := arrived.lstat()):
            arrived.replace(top)
        elif not os.path.lexists(top):
            top.mkdir()
            top.chmod(stat.S_IMODE(status.st_mode))


def is_same(sent: Path, written: Path) -> bool:
    """Return whether two files have the same contents, or two links the same target."""
    with suppress(OSError):
        if sent.is_symlink() or written.is_symlink():
            return sent.readlink() == written.readlink()
        return filecmp.cmp(sent, written, shallow=False)
    return False
