"""Convert between file sets and tar archives, as streams."""

from __future__ import annotations

import gzip
import io
import tarfile
import zlib
from collections.abc import Callable, Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.files.listing import (
    FileEntry,
    Read,
    check_link,
    check_listing_size,
    check_path,
    check_size,
    is_private,
)
from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import SPECIAL, Packed, Progress, Store, dangling_links, split
from actors.folders.tar_reader import Readable, TarReader
from actors.folders.walking import Skipped, skipping

TAR_END: Final = bytes(2 * tarfile.BLOCKSIZE)
_TYPES: Final = {"file": tarfile.REGTYPE, "directory": tarfile.DIRTYPE, "link": tarfile.SYMTYPE}
SET_MTIME_S: Final = 946_684_800  # for an entry without a time; zip can't store one before 1980
_PADDING_BYTES: Final = 4 * 1024 * 1024  # tar pads an archive to a multiple of its record size
_BUFFER_BYTES: Final = 64 * 1024
_NOT_COPIED: Final = "it couldn't be copied, or isn't a regular file, a folder or a link"
_MALFORMED: Final = (tarfile.TarError, gzip.BadGzipFile, zlib.error, EOFError)


# -- writing


def time_in_archive(entry: FileEntry) -> int:
    """Return the modification time that an entry has in a container or a pool, in seconds."""
    return entry.modified_ns // 10**9 if entry.modified_ns else SET_MTIME_S


def tar_header(entry: FileEntry, *, prefix: str = "", world_writable: bool = False) -> bytes:
    """Return the header of an entry. `prefix` goes before its path, and ends with a slash."""
    member = tarfile.TarInfo(prefix + entry.path)
    member.type, member.size, member.linkname = _TYPES[entry.kind], entry.size_bytes, entry.target
    # A container's user may not be the owner, so no file is private there.
    shared = replace(entry, is_private=False)
    member.mode = shared.widest_mode if world_writable else entry.widest_mode & ~0o022
    member.mtime = time_in_archive(entry)
    return member.tobuf(tarfile.PAX_FORMAT, "utf-8")


def tar_padding(size_bytes: int) -> bytes:
    """Return the bytes that follow the data of a file of this size."""
    return bytes(-size_bytes % tarfile.BLOCKSIZE)


def member_pieces(member: tarfile.TarInfo, data: Readable) -> Iterator[bytes]:
    """Yield a member of a tar archive. No piece is empty."""
    yield member.tobuf(tarfile.PAX_FORMAT)
    while piece := data.read(limits.FILE_CHUNK_BYTES):
        yield piece
    if padding := tar_padding(member.size):
        yield padding


def tar_size(entries: Iterable[FileEntry]) -> int:
    """Return the size of the archive of these entries."""
    return len(TAR_END) + sum(
        len(tar_header(entry)) + entry.size_bytes + len(tar_padding(entry.size_bytes))
        for entry in entries
    )


def tar_pieces(
    entries: Iterable[FileEntry], read: Read, *, world_writable: bool = False
) -> Iterator[bytes]:
    """Yield a tar archive of these entries. No piece is empty."""
    for entry in entries:
        yield tar_header(entry, world_writable=world_writable)
        yield from map(read, entry.chunks)
        if padding := tar_padding(entry.size_bytes):
            yield padding
    yield TAR_END


# -- reading


def pack_tar(
    stream: Readable,
    *,
    store: Store,
    rename: Callable[[str], str | None] | None = None,
    progress: Progress | None = None,
    strict: bool = True,
) -> Packed:
    """Read a tar archive, plain or compressed with gzip, and return its file set.

    `rename` returns the path in the set for the path of a member, or None to leave it out. For
    `strict`, see `packing.pack`. Raises InvalidInput, TooLarge.
    """
    reader = _Reader(store, rename or (lambda path: path), progress, strict)
    try:
        reader.read(_uncompressed(stream))
    except _MALFORMED as error:
        raise InvalidInput(
            f"the data isn't a complete tar archive: {error}",
            remedy="Send a tar archive, either uncompressed or compressed with gzip.",
        ) from None
    return Packed(list(reader.entries.values()), list(reader.skipped.values()), {})


def skipped_in_archive(packed: Packed) -> list[Skipped]:
    """Return the entries that are missing from the artifacts of a container or a pool."""
    return [
        each._replace(reason=_NOT_COPIED) if each.reason == SPECIAL else each
        for each in packed.skipped
    ] + dangling_links(packed)


class _Raw(io.RawIOBase):
    def __init__(self, stream: Readable) -> None:
        self._stream = stream

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: memoryview) -> int:  # type: ignore[override]
        data = self._stream.read(len(buffer))
        buffer[: len(data)] = data
        return len(data)


def _uncompressed(stream: Readable) -> Readable:
    buffered = io.BufferedReader(_Raw(stream), _BUFFER_BYTES)
    is_gzip = buffered.peek(2)[:2] in (b"\x1f\x8b", b"\x1f")
    return gzip.GzipFile(fileobj=buffered) if is_gzip else buffered


class _Reader:
    def __init__(
        self,
        store: Store,
        rename: Callable[[str], str | None],
        progress: Progress | None,
        strict: bool,
    ) -> None:
        self.entries: dict[str, FileEntry] = {}  # as in tar, the last member with a path counts
        self.skipped: dict[str, Skipped] = {}
        self._store = store
        self._rename = rename
        self._progress = progress
        self._strict = strict
        self._size_bytes = 0
        self._name_bytes = 0

    def read(self, source: Readable) -> None:
        archive = TarReader(source)
        for member in archive:
            if archive.records > limits.TAR_RECORDS:
                raise TooLarge(
                    f"the archive has more than {limits.TAR_RECORDS} header records (TAR_RECORDS)",
                    remedy="Create it without repeated members or extended attributes.",
                )
            self._add(archive, member)
        for _ in range(_PADDING_BYTES // _BUFFER_BYTES):  # gzip verifies its checksum at the end
            if not source.read(_BUFFER_BYTES):
                return
        raise tarfile.ReadError("the data after the end is too large")

    def _path(self, name: str) -> str | None:
        path = "/".join(each for each in name.split("/") if each not in ("", "."))
        return self._rename(f"/{path}" if name.startswith("/") else path) if path else None

    def _add(self, archive: TarReader, member: tarfile.TarInfo) -> None:
        entry = None
        if path := self._path(member.name):
            skipped: list[Skipped] = []
            with skipping(path, skipped, strict=self._strict):
                entry = self._entry(member, path)
            if entry is None:
                self.skipped[path] = skipped[0] if skipped else Skipped(path, SPECIAL)
            else:
                self.skipped.pop(path, None)
            if entry is None or path not in self.entries or member.issym():
                self._name_bytes += len(path) + len(entry.target if entry else member.linkname)
        self._size_bytes += entry.size_bytes if entry is not None else member.size
        check_size(len(self.entries) + len(self.skipped), self._size_bytes)
        check_listing_size(self._name_bytes)
        if entry is None:
            return
        if member.isreg():
            chunks = split(archive.read, member.size, self._store, self._progress)
            assert chunks is not None, "the reader raises if the data ends early"
            entry = replace(entry, chunks=chunks)
        self.entries[entry.path] = entry

    def _entry(self, member: tarfile.TarInfo, path: str) -> FileEntry | None:
        check_path(path)
        if member.isreg():
            is_executable, private = bool(member.mode & 0o100), is_private(member.mode)
            return FileEntry(path, "file", member.size, (), is_executable, is_private=private)
        if member.isdir():
            return FileEntry(path, "directory")
        if member.issym():
            check_link(path, member.linkname)
            return FileEntry(path, "link", target=member.linkname)
        if not member.islnk():
            return None
        original = self.entries.get(self._path(member.linkname) or "")
        if original is None or original.kind != "file":
            raise InvalidInput(
                f"{path!r} is a hard link to {member.linkname!r}, which isn't among the files"
            )
        return replace(original, path=path)
