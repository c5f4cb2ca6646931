"""Write the files of a dataset into an empty directory or a tar archive, one pack at a time.

Every name is created exclusively, in a folder that was created just before. So nothing is written
through a link, and two names that the file system treats as the same are an error.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import asdict

from actors import limits
from actors.core.files.listing import FileEntry, Read
from actors.core.files.packs import Member, is_packed, read_packs
from actors.errors import Corrupt
from actors.folders.archives import TAR_END, tar_header, tar_padding, tar_pieces
from actors.folders.unpacking import (
    CONTINUE_FLAGS,
    CREATE_FLAGS,
    check_windows_names,
    make_link,
    unpack,
    write_error,
)


class PackPosition(NamedTuple):
    """The number of complete packs, and of the chunks of a large file that follows them."""

    packs: int = 0
    chunks: int = 0

    def chunks_done(self, number: int, contents: FileEntry) -> int:
        """Return how many chunks of a pack lie before this position."""
        if number < self.packs:
            return len(contents.chunks)
        return self.chunks if number == self.packs else 0


def write_dataset(entries: Sequence[FileEntry], directory: Path, read: Read) -> None:
    """Write a dataset, given the entries of its set.

    `read` must verify its chunks. It is called once for each, in the order of the entries. Raises
    InvalidInput, Conflict, Corrupt, and ReadOnly if the disk is full.
    """
    if is_packed(entries):
        write_packs(entries, directory, read, PackPosition())
    else:
        unpack(entries, directory, read)


def dataset_archive(entries: Sequence[FileEntry], read: Read) -> Iterator[bytes | memoryview]:
    """Yield a tar archive of a dataset, given the entries of its set. Raises JobdError."""
    if not is_packed(entries):
        yield from tar_pieces(entries, read)
        return
    for members, contents in read_packs(entries, read):
        pack = _PackWriter(map(read, contents.chunks), 0)
        for member in members:
            yield tar_header(FileEntry(**asdict(member)))
            yield from pack.take(member, member.size_bytes)
            yield tar_padding(member.size_bytes)
    yield TAR_END


def pieces_from(entries: Sequence[FileEntry], start: PackPosition) -> list[tuple[str, int]]:
    """Return the chunks that `write_packs` reads: all indexes, and the contents from `start` on."""
    pieces: list[tuple[str, int]] = []
    for number, (index, contents) in enumerate(zip(entries[1::2], entries[2::2], strict=False)):
        pieces += index.pieces()
        pieces += list(contents.pieces())[start.chunks_done(number, contents) :]
    return pieces


def write_packs(
    entries: Sequence[FileEntry], directory: Path, read: Read, start: PackPosition
) -> None:
    """Write a set of packs into a directory that has only the part before `start`."""
    for number, (members, contents) in enumerate(read_packs(entries, read)):
        if number < start.packs:
            continue
        if os.name == "nt":
            check_windows_names(FileEntry(each.path, target=each.target) for each in members)
        done = start.chunks_done(number, contents)
        writer = _PackWriter(map(read, contents.chunks[done:]), done * limits.FILE_CHUNK_BYTES)
        for member in members:
            try:
                writer.write(f"{directory}/{member.path}", member)
            except OSError as error:
                raise write_error(directory / member.path, error) from error


class _PackWriter:
    def __init__(self, chunks: Iterator[bytes], offset: int) -> None:
        self._offset = offset  # at which the pack's only file continues
        self._chunks = chunks
        self._rest = memoryview(b"")

    def write(self, place: str, member: Member) -> None:
        if member.kind == "directory":
            Path(place).mkdir()
        elif member.kind == "link":
            make_link(Path(place), member.target)
        else:
            flags = CONTINUE_FLAGS if self._offset else CREATE_FLAGS
            descriptor = os.open(place, flags, 0o777 if member.is_executable else 0o666)
            try:
                self._fill(descriptor, member)
            finally:
                os.close(descriptor)

    def _fill(self, descriptor: int, member: Member) -> None:
        left = member.size_bytes
        if self._offset:
            left -= os.lseek(descriptor, self._offset, os.SEEK_SET)
        for piece in self.take(member, left):
            while piece:
                piece = piece[os.write(descriptor, piece) :]

    def take(self, member: Member, left: int) -> Iterator[memoryview]:
        """Yield the next bytes of the pack, which belong to a member."""
        while left:
            self._rest = self._rest or memoryview(next(self._chunks, b""))
            if not self._rest:
                raise Corrupt(f"the pack of {member.path!r} ends too early")
            piece, self._rest = self._rest[:left], self._rest[left:]
            left -= len(piece)
            yield piece
