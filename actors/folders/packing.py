"""Read files from disk into a file set. No link is followed, and special files are skipped."""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Collection, Iterable
from io import BufferedReader
from typing import Final, Protocol

from msgspec.structs import replace

from actors import limits
from actors.core.files.links import Links
from actors.core.files.listing import (
    FileEntry,
    build_listing,
    check_link,
    check_path,
    check_size,
    digest_of,
    is_private,
)
from actors.errors import InvalidInput
from actors.folders.walking import Found, Skipped, is_folder, link_text, read_error, reading, skip

Store = Callable[[str, bytes], object]  # receives the digest and the data of each chunk
Progress = Callable[[int], object]  # receives each number of bytes done; raise in it to cancel

_IS_WINDOWS: Final = os.name == "nt"
# Without O_NONBLOCK, opening would wait forever if a FIFO had taken the file's place.
READ_FLAGS: Final = os.O_RDONLY | sum(
    getattr(os, name, 0) for name in ("O_NOFOLLOW", "O_NONBLOCK", "O_BINARY")
)
SPECIAL: Final = "it isn't a regular file, a folder or a link"


class FileChanged(InvalidInput):
    """A file changed between the first and the last time that it was read."""

    def __init__(self, source: str) -> None:
        super().__init__(
            f"{source} changed while it was being read",
            remedy="Try again when nothing is writing to it, or leave it out.",
        )


class DigestCache(Protocol):
    """Remembers the chunks of files, so that unchanged files needn't be read again."""

    def get(self, found: Found) -> tuple[str, ...] | None:
        """Return the digests of a file's chunks, or None if the file is new or has changed."""

    def put(self, found: Found, chunks: tuple[str, ...]) -> None:
        """Remember the digests of a file's chunks."""


class Packed:
    """A file set that was made here. `sources` has the location on disk of each file, by path."""

    def __init__(
        self, entries: list[FileEntry], skipped: list[Skipped], sources: dict[str, str]
    ) -> None:
        self.summary, self.listing = build_listing(entries)
        self.entries = sorted(entries, key=lambda entry: entry.path)
        self.skipped = skipped
        self._sources = sources
        self._places = {
            digest: (sources[entry.path], index)
            for entry in entries
            if entry.path in sources
            for index, digest in enumerate(entry.chunks)
        }

    def overlaid(self, other: Packed) -> Packed:
        """Return the union of two sets whose chunks are stored. The other set's entries win."""
        entries = {entry.path: entry for entry in (*self.entries, *other.entries)}
        return Packed(list(entries.values()), self.skipped + other.skipped, {})

    def without(self, paths: Collection[str]) -> Packed:
        """Return the set without the files at some paths."""
        entries = [entry for entry in self.entries if entry.path not in paths]
        is_same = len(entries) == len(self.entries)
        return self if is_same else Packed(entries, self.skipped, self._sources)

    def without_privacy(self) -> Packed:
        """Return the set without its marks on private files."""
        if not any(entry.is_private for entry in self.entries):
            return self
        entries = [replace(entry, is_private=False) for entry in self.entries]
        return Packed(entries, self.skipped, self._sources)

    def read(self, digest: str) -> bytes:
        """Return a chunk of the listing, or read a chunk of a file again.

        Raises FileChanged, InvalidInput.
        """
        data = self.read_unverified(digest)
        self.verify(digest, data)
        return data

    def read_unverified(self, digest: str) -> bytes:
        """Like `read`, for a receiver that checks the digest itself. Raises InvalidInput."""
        if digest in self.listing:
            return self.listing[digest]
        if digest not in self._places:
            raise InvalidInput(f"the file set {self.summary.digest} has no chunk {digest}")
        source, index = self._places[digest]
        with reading(source), _open(source) as file:
            file.seek(index * limits.FILE_CHUNK_BYTES)
            return file.read(limits.FILE_CHUNK_BYTES)

    def verify(self, digest: str, data: bytes) -> None:
        """Raise FileChanged unless the result of `read_unverified` matches its digest."""
        if digest not in self.listing and digest_of(data) != digest:
            raise FileChanged(self._places[digest][0])


def pack(
    found: Iterable[Found],
    *,
    store: Store | None = None,
    cache: DigestCache | None = None,
    progress: Progress | None = None,
    strict: bool = True,
) -> Packed:
    """Read files and return their set. `store` receives the chunks of every file that is read.

    A name that isn't UTF-8, a link that leads outside, and a file that can't be read or is still
    changing are errors, or are skipped if `strict` is false. The limits are checked before any file
    is read. Raises InvalidInput, TooLarge.
    """
    entries: list[FileEntry] = []
    skipped: list[Skipped] = []
    files: list[Found] = []
    size_bytes = 0
    for each in found:
        try:  # `skipping` would take longer than the work for a small file
            check_path(each.path)
            if stat.S_ISREG(each.stat.st_mode):
                files.append(each)
                size_bytes += each.stat.st_size
            elif is_folder(each.stat):
                entries.append(FileEntry(each.path, "directory"))
            elif stat.S_ISLNK(each.stat.st_mode):
                entries.append(link_of(each))
            else:
                skipped.append(Skipped(each.path, SPECIAL))
        except InvalidInput as error:
            skip(each.path, error, skipped, strict=strict)
        check_size(len(entries) + len(files) + len(skipped), size_bytes)
    for each in files:
        if progress is not None:
            progress(0)  # so that the caller can cancel among empty files
        try:
            entries.append(_file(each, store, cache, progress))
        except OSError as error:
            skip(each.path, read_error(each.source, error), skipped, strict=strict)
        except InvalidInput as error:
            skip(each.path, error, skipped, strict=strict)
    return Packed(entries, skipped, {each.path: each.source for each in files})


def dangling_links(packed: Packed) -> list[Skipped]:
    """Return the links whose targets aren't among the artifacts."""
    return [
        Skipped(path, f"it is a link to {target!r}, which isn't among the artifacts")
        for path, target in Links(packed.entries).dangling().items()
    ]


def link_of(found: Found) -> FileEntry:
    """Return the entry of a link. Raises InvalidInput if a set can't contain it."""
    check_link(found.path, target := link_text(found))
    return FileEntry(found.path, "link", target=target)


def _file(
    found: Found, store: Store | None, cache: DigestCache | None, progress: Progress | None
) -> FileEntry:
    chunks = cache.get(found) if cache is not None else None
    if chunks is None:
        chunks = _read(found, store, progress)
        if cache is not None:
            cache.put(found, chunks)
    elif progress is not None:
        progress(found.stat.st_size)
    size_bytes, private = found.stat.st_size, is_private(found.stat.st_mode)
    return FileEntry(
        found.path, "file", size_bytes, chunks, is_executable(found), is_private=private
    )


def _read(found: Found, store: Store | None, progress: Progress | None) -> tuple[str, ...]:
    with _open(found.source) as file:
        if _version(os.fstat(file.fileno())) != _version(found.stat):
            raise FileChanged(found.source)
        chunks = split(file.read, found.stat.st_size, store, progress)
        if chunks is None or _version(os.fstat(file.fileno())) != _version(found.stat):
            raise FileChanged(found.source)
    return chunks


def split(
    read: Callable[[int], bytes], size_bytes: int, store: Store | None, progress: Progress | None
) -> tuple[str, ...] | None:
    """Read a file in chunks and return their digests, or None if the file ends too early."""
    digests = []
    for start in range(0, size_bytes, limits.FILE_CHUNK_BYTES):
        wanted = min(limits.FILE_CHUNK_BYTES, size_bytes - start)
        data = read(wanted)
        if len(data) != wanted:
            return None
        digests.append(digest_of(data))
        if store is not None:
            store(digests[-1], data)
        if progress is not None:
            progress(wanted)
    return tuple(digests)


def _version(status: os.stat_result) -> tuple[int, ...]:
    return status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns


def is_executable(found: Found) -> bool:
    """Return whether a file is executable. On Windows, scripts are."""
    if not _IS_WINDOWS:
        return bool(found.stat.st_mode & stat.S_IXUSR)
    with _open(found.source) as file:
        return file.read(2) == b"#!"


def _open(source: str) -> BufferedReader:
    return open(os.open(source, READ_FLAGS), "rb")  # noqa: PTH123 - it opens a descriptor
