"""Write the files of a dataset into an empty directory, one pack at a time.

Every name is created exclusively, in a folder that was created just before. So nothing is written
through a link, and two names that the file system treats as the same are an error.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from actors.core.files.listing import FileEntry, Read
from actors.core.files.packs import Member, is_packed, read_packs
from actors.errors import Corrupt
from actors.folders.unpacking import (
    CREATE_FLAGS,
    check_windows_names,
    make_link,
    unpack,
    write_error,
)


def write_dataset(entries: Sequence[FileEntry], directory: Path, read: Read) -> None:
    """Write a dataset, given the entries of its set.

    `read` must verify its chunks. It is called once for each, in the order of the entries. Raises
    InvalidInput, Conflict, Corrupt, and ReadOnly if the disk is full.
    """
    if not is_packed(entries):
        unpack(entries, directory, read)
        return
    for members, contents in read_packs(entries, read):
        if os.name == "nt":
            check_windows_names(FileEntry(each.path, target=each.target) for each in members)
        writer = _PackWriter(map(read, contents.chunks))
        for member in members:
            try:
                writer.write(f"{directory}/{member.path}", member)
            except OSError as error:
                raise write_error(directory / member.path, error) from error


class _PackWriter:
    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks = chunks
        self._rest = memoryview(b"")

    def write(self, place: str, member: Member) -> None:
        if member.kind == "directory":
            Path(place).mkdir()
        elif member.kind == "link":
            make_link(Path(place), member.target)
        else:
            descriptor = os.open(place, CREATE_FLAGS, 0o777 if member.is_executable else 0o666)
            try:
                self._fill(descriptor, member)
            finally:
                os.close(descriptor)

    def _fill(self, descriptor: int, member: Member) -> None:
        left = member.size_bytes
        while left:
            self._rest = self._rest or memoryview(next(self._chunks, b""))
            if not self._rest:
                raise Corrupt(f"the pack of {member.path!r} ends too early")
            written = os.write(descriptor, self._rest[:left])
            self._rest, left = self._rest[written:], left - written
