"""Read the `files` of an attempt from its node's chunk store into a directory or an archive."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import msgspec

from actors import limits
from actors.backends.chunk_store import ChunkReader
from actors.backends.disks.disk import check_room
from actors.backends.job_folders.sent_files import read_sent
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry, Read
from actors.core.files.work_port import ENTRIES, Check
from actors.core.supervisor.launch import Work
from actors.folders.archives import tar_pieces
from actors.folders.unpacking import Supply, unpack_new

_BLOCK_BYTES: Final = 4096  # the least that a file takes on a disk
_TICK_NS: Final = 10_000_000  # the clock for the times of files lags by up to this much


def entries_of(work: Work) -> list[FileEntry]:
    """Return the files that an attempt starts with. Raises OSError."""
    return msgspec.msgpack.decode(Path(work.directory, ENTRIES).read_bytes(), type=list[FileEntry])


def listed_in(file: Path) -> list[FileEntry]:
    """Return the entries in a list of the node. Without that list, all files count as written."""
    try:
        return msgspec.msgpack.decode(file.read_bytes(), type=list[FileEntry])
    except (OSError, msgspec.DecodeError):
        return []


def folder_stamps(job_folder: str) -> dict[str, tuple[int, int]]:
    """Return the sizes and times of a resumable job's sent files, by their paths in a container."""
    return {
        f"/{CONTAINER_WORK}/{path}": (stamp.size_bytes, stamp.modified_ns // 10**9)
        for path, stamp in read_sent(Path(job_folder).parent).files.items()
    }


def write_files(
    entries: Sequence[FileEntry], top: Path, read: Read, check: Check, supply: Supply | None = None
) -> None:
    """Write a job's files into a new directory, and leave the disk's reserve alone.

    Raises JobdError or OSError, after which the directory may have a partial file.
    """
    unchecked_bytes = 0

    def progress(size_bytes: int) -> None:
        nonlocal unchecked_bytes
        check()
        unchecked_bytes += size_bytes + _BLOCK_BYTES
        if size_bytes and unchecked_bytes >= limits.FILE_CHUNK_BYTES:
            check_room(top.parent, size_bytes)  # others use the disk meanwhile
            unchecked_bytes = 0

    check_room(top.parent, sum(entry.size_bytes for entry in entries))
    unpack_new(entries, top, read, progress, supply)
    for entry in entries:
        if entry.modified_ns:
            check()
            os.utime(f"{top}/{entry.path}", ns=(entry.modified_ns,) * 2, follow_symlinks=False)


def file_clock_ns() -> int:
    """Return a present time that no file written from now on can precede."""
    return time.time_ns() - _TICK_NS


def archive_of(
    work: Work, entries: Sequence[FileEntry], *, world_writable: bool = False
) -> Iterator[bytes]:
    """Yield a tar archive of these entries. Raises JobdError if a chunk can't be read."""
    return tar_pieces(entries, ChunkReader(Path(work.chunks)).read, world_writable=world_writable)
