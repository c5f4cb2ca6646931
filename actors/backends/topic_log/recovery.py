"""Recover a node's topic directory at startup.

finding                                           action
there is no head and no segment                   start without replicas
an entry at or above the head's end is bad        end the journal at this torn write
one copy of the head, a frame or a commit is bad  use the other copy
an extent belongs to a segment still in use       write the extent again
the journal's bytes of that extent are bad        use the segment's; if bad, set the replica aside
a segment's file is missing or too short          set that replica aside
a file belongs to no replica                      remove the file
the head or a journal file is missing, or both    set all replicas aside, because the extent
copies of a part below the head's end are bad     of the loss is unknown

A replica that is set aside is moved to `damaged/`, so a node never presents a truncated replica as
complete. Damage inside a segment is detected when the segment is read.

Data beyond the head's end may exist only in the page cache, so it is rewritten and synced before it
is served. One combination of faults goes undetected: the power fails before the head's end reaches
the disk, and an entry beyond that point is later damaged. That entry passes for a torn write.
"""

from __future__ import annotations

import itertools
import logging
import os
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Final, NamedTuple

import google_crc32c

from actors.backends.disks.disk import Disk
from actors.backends.topic_log.catalog import (
    INDEX_ENTRY_BYTES,
    NO_COPY,
    Copy,
    Extent,
    applied,
)
from actors.backends.topic_log.journal import HEAD, Journal, Replayed
from actors.backends.topic_log.open_files import OpenFiles
from actors.errors import Corrupt

_log: Final = logging.getLogger(__name__)
_DAMAGED: Final = "damaged"


class Recovered(NamedTuple):
    """The journal still has the `lost` among its `copies`, and must record their removal.

    Files are named by their paths below the directory. The journal must keep the `unsynced`.
    """

    copies: dict[str, Copy]
    next_number: int
    lost: list[str]
    unsynced: set[str]
    garbage: list[str]


def recover(directory: Path, disk: Disk, journal: Journal) -> Recovered:
    """Replay the journal, if there is one. Raises DataDirectory (a newer format), OSError."""
    if not (directory / HEAD).exists() and not _partitions(directory):
        return Recovered({}, 1, [], set(), [])
    try:
        before, present = journal.replay()
    except Corrupt as error:  # the extent of the loss is unknown, so no replica can be trusted
        journal.close()
        journal_files = sorted(path.name for path in directory.glob("journal.*"))
        _set_aside(directory, disk, [*_partitions(directory), *journal_files], error.message)
        return Recovered({}, 1, [], set(), [])
    copies = _copies(present)
    wanted = dict(_file_sizes(copies))
    unsynced: set[str] = set()
    damage: dict[str, str] = {}
    with closing(OpenFiles(directory, disk)) as files:
        for extent, data in _extents([*before, *present], wanted):
            unsynced.add(extent.name)
            if why := _redo(files, extent, data):
                damage.setdefault(extent.name, why)
    found = dict(_found_sizes(directory))
    for name, size in wanted.items():
        if found.get(name, 0) < size:
            why = f"has {found[name]} of {size} bytes" if name in found else "is missing"
            damage.setdefault(name, why)
    lost = {name.partition("/")[0]: f"{name} {why}" for name, why in damage.items()}
    for partition, why in lost.items():  # a truncated replica must not pass as complete
        _set_aside(directory, disk, [partition], why)
    garbage = [name for name in found if name not in wanted]
    return Recovered(copies, present[-1].commit.next_number, list(lost), unsynced, garbage)


def _copies(entries: list[Replayed]) -> dict[str, Copy]:
    copies: dict[str, Copy] = {}
    for entry in entries:
        for change in entry.commit.changes:
            copy, _ = applied(copies.pop(change.partition, NO_COPY), change)
            if copy is not None:
                copies[change.partition] = copy
    return copies


def _file_sizes(copies: dict[str, Copy]) -> Iterator[tuple[str, int]]:
    for partition, copy in copies.items():
        for segment in copy.segments:
            log, index = segment.names(partition)
            yield log, segment.size
            yield index, segment.batches * INDEX_ENTRY_BYTES


def _found_sizes(directory: Path) -> Iterator[tuple[str, int]]:
    for partition in _partitions(directory):
        for file in os.scandir(directory / partition):
            if file.name.endswith((".log", ".index")):
                yield f"{partition}/{file.name}", file.stat().st_size


def _partitions(directory: Path) -> list[str]:
    if not directory.exists():
        return []
    return [each.name for each in os.scandir(directory) if each.is_dir() and each.name != _DAMAGED]


def _extents(entries: list[Replayed], wanted: dict[str, int]) -> Iterator[tuple[Extent, bytes]]:
    for commit, file, at in entries:
        for extent in commit.extents:
            if extent.at < wanted.get(extent.name, 0):
                yield extent, file.read_at(at, extent.size)
            at += extent.size


def _redo(files: OpenFiles, extent: Extent, data: bytes) -> str:
    """Write an extent again, or return why that can't be done."""
    try:
        file = files.get(extent.name, is_new=extent.at == 0)
    except FileNotFoundError:
        return "is missing"
    if file.size() < extent.at:
        return f"has {file.size()} of at least {extent.at} bytes"
    if google_crc32c.value(data) != extent.crc:
        # The journal's bytes are bad, but the segment may already have the right bytes.
        data = file.read_at(extent.at, extent.size)
        if google_crc32c.value(data) != extent.crc:
            return f"and the journal both have bad bytes from {extent.at} on"
    file.write_at(extent.at, data)
    return ""


def _set_aside(directory: Path, disk: Disk, names: list[str], why: str) -> None:
    places = (directory / _DAMAGED / str(number) for number in itertools.count(1))
    place = next(path for path in places if not path.exists())
    place.mkdir(mode=0o700, parents=True)
    disk.sync_dir(place.parent)
    for name in names:
        with suppress(FileNotFoundError):
            disk.rename(directory / name, place / name)
    disk.sync_dir(directory)
    _log.error(
        "topics are damaged: %s. This node has lost its replica of %s; the remaining files "
        "are in %s. The replica will be copied from other nodes. If no other node has it, "
        "restore a backup",
        why,
        names[0] if len(names) == 1 else "every partition",
        place,
    )
