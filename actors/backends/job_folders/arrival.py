"""Write a job folder that arrives from another node.

It is built in `<data>/work/.arriving/`, and replaces nothing until it is complete and durable.
"""

from __future__ import annotations

import os
import re
import stat
import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.backends.disks.disk import check_room, refusing, sync_path
from actors.backends.disks.syncfs import sync_file_system
from actors.backends.job_folders.departure import parts_of
from actors.backends.job_folders.sent_files import SENT, read_sent
from actors.backends.job_folders.work_directories import WorkDirectories, hand_over
from actors.core.files.bundle import Chunk
from actors.core.files.kept import is_workspace
from actors.core.files.listing import FileEntry, Read
from actors.core.files.saved_state import ASIDE, CHECKPOINT, Recipient, Row
from actors.core.files.work_port import FILES, FROM_IMAGE, GENERATION, Check
from actors.errors import Corrupt, JobdError
from actors.folders.access_lists import keep_deletable
from actors.folders.removing import remove_tree

_WHAT: Final = "the job's saved state"
_ARRIVING: Final = ".arriving"
_PART: Final = re.compile("|".join((CHECKPOINT, FILES, SENT, FROM_IMAGE, rf"{ASIDE}\d+")))
_KEPT_BITS: Final = 0o1777  # a file may get another owner, so it loses set-user-ID


def drop_arrivals(work: WorkDirectories) -> None:
    """Leave the moves that a crash has interrupted to the next sweep."""
    with suppress(OSError):
        if (arriving := work.trash.with_name(_ARRIVING)).exists():
            _to_trash(work, arriving)


def fill_copy(
    work: WorkDirectories, attempt: str, entries: Sequence[FileEntry], read: Read, check: Check
) -> None:
    """Write a durable copy of the folder of another node's attempt. Raises JobdError."""
    if work.stage(attempt) != "new":
        return
    try:
        work.fill(attempt, entries, None, read, check, add=sync_file_system)
    except JobdError:
        work.discard(attempt)
        raise


def _to_trash(work: WorkDirectories, path: Path) -> None:
    work.trash.mkdir(0o700, exist_ok=True)
    path.rename(work.trash / os.urandom(8).hex())


class ArrivingFolder:
    """Implements `Arrival`."""

    def __init__(self, work: WorkDirectories, folder: str, recipient: Recipient) -> None:
        self._work, self._folder, self._recipient = work, folder, recipient
        self._top = work.trash.with_name(_ARRIVING) / os.urandom(8).hex()
        self._rows: list[Row] = []
        self._places: dict[str, list[tuple[Row, int]]] = defaultdict(list)

    def _path(self, path: bytes) -> Path:
        return self._top / os.fsdecode(path)

    @refusing(_WHAT)
    def begin(self, manifest: bytes, files: Sequence[FileEntry], check: Check) -> dict[str, int]:
        """Create all entries without their contents, and return the size of each needed chunk."""
        self._rows = _rows_of(manifest)
        self._top.mkdir(0o700, parents=True)
        check_room(self._top, sum(each.size_bytes for each in files))
        by_name, sizes = {each.path: each for each in files}, {}
        for number, row in enumerate(self._rows):
            check()
            self._create(row)
            if stat.S_ISREG(row.mode) and not row.target:
                for index, (digest, size_bytes) in enumerate(by_name[str(number)].pieces()):
                    self._places[digest].append((row, index * limits.FILE_CHUNK_BYTES))
                    sizes[digest] = size_bytes
        return sizes

    def _create(self, row: Row) -> None:
        path = self._path(row.path)
        if stat.S_ISDIR(row.mode):
            path.mkdir(0o700)
            if self._recipient.is_container and path.parent == self._top:
                keep_deletable(str(path), is_shared=True)
        elif stat.S_ISLNK(row.mode):
            base = bytes(self._work.running_path(self._folder).absolute()) + b"/"
            path.symlink_to(base + row.target if row.is_rebased else row.target)
        elif row.target:
            path.hardlink_to(self._path(row.target))
        elif stat.S_ISREG(row.mode):
            path.touch(0o600, exist_ok=False)
        else:
            os.mknod(path, stat.S_IFIFO if stat.S_ISFIFO(row.mode) else stat.S_IFSOCK)

    @refusing(_WHAT)
    def write(self, chunks: Iterable[Chunk], check: Check) -> None:
        """Write chunks wherever they occur. Several threads may do that at once."""
        for digest, data in chunks:
            for row, offset in self._places[digest]:
                check()
                check_room(self._top, len(data))
                with self._path(row.path).open("r+b") as file:
                    file.seek(offset)
                    file.write(data)
                    if offset:  # this starts the writeback, which shortens the final sync
                        os.posix_fadvise(file.fileno(), offset, len(data), os.POSIX_FADV_DONTNEED)

    @refusing(_WHAT)
    def complete(self, check: Check) -> None:
        """Restore the owners, modes and times, and make everything durable."""
        if is_workspace(self._folder) and read_sent(self._top).first_user:  # until its next run
            self._recipient = Recipient(is_container=True, user=None)
        is_container, user = self._recipient
        for part in (self._top / CHECKPOINT, self._top / FILES):
            if user is not None and not is_container and part.exists():
                hand_over(part, user, check)
        for row in reversed(self._rows):
            check()
            path, mode = self._path(row.path), row.mode & _KEPT_BITS
            if is_container and not _give(path, row):
                mode |= (mode >> 6 & 0o7) * 0o011
            if not stat.S_ISLNK(row.mode):
                path.chmod(mode)
            os.utime(path, ns=(row.modified_ns,) * 2, follow_symlinks=False)
        sync_file_system(self._top)

    @refusing(_WHAT)
    def install(self, keeps_old: bool) -> None:
        """Replace the state in the job folder, unless the source had none."""
        if not (new := list(self._top.iterdir())):
            return
        directory = self._directory()
        (directory / GENERATION).unlink(missing_ok=True)  # it would make the new files look old
        aside = (directory if keeps_old else self._top) / f"{ASIDE}{time.time_ns()}"
        for name, old in parts_of(self._work, self._folder).items():
            aside.mkdir(0o700, exist_ok=True)
            old.rename(aside / name)
        for part in new:
            part.rename(directory / part.name)
        _sync(aside, directory)

    @refusing(_WHAT)
    def set_aside(self) -> None:
        """Add earlier states to the job folder, in which an attempt may be running."""
        directory = self._directory()
        aside = directory / f"{ASIDE}{time.time_ns()}"
        for part in list(self._top.iterdir()):
            if not part.name.startswith(ASIDE):
                aside.mkdir(0o700, exist_ok=True)
                part.rename(aside / part.name)
            elif not (directory / part.name).exists():  # else it has been here before
                part.rename(directory / part.name)
        _sync(aside, directory)

    def _directory(self) -> Path:
        directory = self._work.create(self._folder)
        if self._recipient.is_container:  # its files may be open to all users
            directory.chmod(0o700)
        return directory

    @refusing(_WHAT)
    def discard(self) -> None:
        """Delete the incomplete or the replaced state."""
        try:
            remove_tree(self._top)
        except OSError:  # a sweep also reaches the folders of a container's user
            _to_trash(self._work, self._top)


def _sync(aside: Path, directory: Path) -> None:
    for each in filter(Path.exists, (aside, directory, *directory.parents[:2])):
        sync_path(each)


def _give(path: Path, row: Row) -> bool:
    """Try to restore an entry's owner, and return whether that user has an owner's access."""
    try:
        os.lchown(path, *row.owner)
    except OSError:
        return row.owner[0] in (0, os.geteuid())
    return True


def _rows_of(manifest: bytes) -> list[Row]:
    """Decode a manifest, and check that only its own folders lead to each entry."""
    rows = msgspec.msgpack.decode(manifest, type=list[Row])
    kinds: dict[bytes, int] = {}
    for row in rows:
        parent, _, name = row.path.rpartition(b"/")
        is_part = _PART.fullmatch(os.fsdecode(row.path)) and not stat.S_ISLNK(row.mode)
        is_inside = kinds.get(parent) == stat.S_IFDIR and name not in (b"", b".", b"..")
        is_hard_link = row.target and not stat.S_ISLNK(row.mode)
        if not (is_part or is_inside) or (is_hard_link and kinds.get(row.target) != stat.S_IFREG):
            raise Corrupt(f"the entry {os.fsdecode(row.path)!r} lies outside of the job's folder")
        kinds[row.path] = stat.S_IFMT(row.mode)
    return rows
