"""Let the job folders on a pool's holder share their sent files, as hard links.

That is safe because no job works in these folders, and the holder only ever replaces their files.
Each folder stays complete, so it depends neither on the other folders nor on a file set.

Invariant: a folder that may share a file has the marker `LINKED`, which only `unlink_sent` removes.
Everything here blocks.
"""

from __future__ import annotations

import filecmp
import os
import shutil
import stat
import threading
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from actors.backends.disks.disk import check_room
from actors.backends.disks.syncfs import sync_file_system
from actors.backends.job_folders.sent_files import FOLDER, SentFiles, read_sent, stamp_at
from actors.core.files.listing import FileEntry, digest_of
from actors.core.files.work_port import FILES, Check
from actors.folders.unpacking import Supply

LINKED: Final = "linked"
_UNLINKING: Final = "unlinking"  # the marker's name while the folder gets its own copies
_REMEMBERED: Final = 64  # sweeps


class Layout(NamedTuple):
    """A job folder that got its files at a time, from which their own times follow."""

    folder: Path
    now_ns: int

    def linker(self, check: Check) -> Supply:
        """Return a function that links one of these files to a place, if it is still as sent."""
        sent = read_sent(self.folder)

        def link(entry: FileEntry, place: Path) -> bool:
            is_linked = False
            with suppress(OSError):  # the folder may be gone, or the file system has no links
                if _is_as_sent(self.folder, sent, entry.path):
                    os.link(self.folder / FILES / entry.path, place, follow_symlinks=False)
                    is_linked = True
                    if self._matches(place, entry, check):
                        return True
            if is_linked:
                place.unlink()
            return False

        return link

    def _matches(self, link: Path, entry: FileEntry, check: Check) -> bool:
        # Without the marker, a job on this node may be about to write through the new link.
        new_mode = (self.folder / LINKED).stat().st_mode & (~0 if entry.is_executable else ~0o111)
        status = link.lstat()
        if (status.st_mode, status.st_size) != (new_mode, entry.size_bytes):
            return False
        if entry.modified_ns and entry.modified_ns != status.st_mtime_ns:
            return False
        with link.open("rb") as file:  # a job can change a file and restore its time
            for digest, size_bytes in entry.pieces():
                check()
                if digest_of(file.read(size_bytes)) != digest:
                    return False
        return True


class Layouts:
    """The latest layout of each list of files. After a restart, a list is written once more."""

    def __init__(self) -> None:
        self._latest: dict[str, Layout] = {}
        self._lock = threading.Lock()

    def find(self, entries: Sequence[FileEntry]) -> Layout | None:
        """Return the layout from which a new folder can take these files."""
        return self._latest.get(_key(entries))

    def add(self, entries: Sequence[FileEntry], layout: Layout) -> None:
        """Offer the files of a new folder to later folders."""
        key = _key(entries)
        with self._lock:
            self._latest.pop(key, None)
            self._latest[key] = layout
            if len(self._latest) > _REMEMBERED:
                del self._latest[next(iter(self._latest))]


def _key(entries: Sequence[FileEntry]) -> str:
    return digest_of(msgspec.msgpack.encode(entries))


def _is_as_sent(folder: Path, sent: SentFiles, path: str) -> bool:
    stamp = stamp_at(folder / FILES, path)
    return stamp is not None and stamp != FOLDER and sent.find(path, stamp) is not None


def mark_linked(folder: Path) -> None:
    """Allow a folder to share files. The marker gets the mode of a new executable file."""
    (folder / LINKED).touch(0o777)


def keep_links(folder: Path, returned: Path, paths: Iterable[str]) -> None:
    """Replace the files that a pool has returned unchanged with links to those in the folder."""
    if not (folder / LINKED).exists():
        return
    sent, link = read_sent(folder), returned.with_name(LINKED)
    for path in paths:
        old, new = folder / FILES / path, returned / path
        with suppress(OSError):  # the copy then stays
            if _is_as_sent(folder, sent, path) and _is_copy_of(old, new):
                os.link(old, link, follow_symlinks=False)
                _put(link, new)


def _is_copy_of(old: Path, new: Path) -> bool:
    before, now = old.lstat(), new.lstat()
    if not stat.S_ISREG(now.st_mode) or now.st_nlink > 1:  # the job has given it another name
        return False
    is_alike = (before.st_mode, before.st_mtime_ns) == (now.st_mode, now.st_mtime_ns)
    filecmp.clear_cache()  # which trusts sizes and times
    return is_alike and filecmp.cmp(old, new, shallow=False)


def unlink_sent(folder: Path, scratch: Path, check: Check) -> None:
    """Give a folder its own copies, before a job writes to it on this node. Raises OSError.

    `scratch` is an empty directory, and is empty again afterwards.
    """
    with suppress(FileNotFoundError):
        (folder / LINKED).replace(folder / _UNLINKING)
    if not (folder / _UNLINKING).exists():
        return
    sent, copies = read_sent(folder), dict[Path, Path]()
    for path in {*sent.files, *sent.arriving}:
        check()
        file = folder / FILES / path
        if _is_as_sent(folder, sent, path) and (status := file.lstat()).st_nlink > 1:
            check_room(scratch, status.st_size)
            copies[file] = scratch / str(len(copies))
            shutil.copy2(file, copies[file], follow_symlinks=False)
    sync_file_system(folder)
    for file, copy in copies.items():
        _put(copy, file)
    sync_file_system(folder)
    (folder / _UNLINKING).unlink()


def _put(same: Path, file: Path) -> None:
    """Replace a file with an equal file, and leave the time of its directory as it is."""
    status = file.parent.stat()
    same.replace(file)
    os.utime(file.parent, ns=(status.st_atime_ns, status.st_mtime_ns))
