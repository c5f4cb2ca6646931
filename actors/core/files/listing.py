"""The format of a file set: a sorted list of entries, stored in chunks like the files themselves.

The list is cut into pages, and a root names the pages. The digest of the root is the name of the
set. Where a page ends depends on the paths in it, so a changed, added or removed file changes only
its own page and the root.

Rules:
- Paths are relative, have no empty, `.` or `..` segment, and are sorted and unique.
- No entry lies below a file or a link.
- A link's target is relative, and has `..` only at its start, at most once for each folder above
  the link. As no entry lies below a link, no chain of links can lead out of the set.
- Every chunk of a file but the last has `FILE_CHUNK_BYTES` bytes.
"""

from __future__ import annotations

import hashlib
import re
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import Annotated, Final, Literal, NamedTuple, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.files.links import stays_inside
from actors.errors import InvalidInput, TooLarge

T = TypeVar("T")
Kind = Literal["file", "directory", "link"]
Read = Callable[[str], bytes]  # returns the chunk that has this digest

_DIGEST: Final = re.compile(r"[0-9a-f]{64}")
_DIGEST_BYTES: Final = 32
_ROOT_MAGIC: Final = b"jobd-set-1\n"
_PAGE_MAGIC: Final = b"jobd-page-1\n"
_PAGE_LEAST_ROWS: Final = 32
_PAGE_END_EVERY: Final = 256  # rows, on average
_PAGE_BYTES: Final = 256 * 1024
_PRIVATE: Final = "private"  # in place of a target, so that earlier releases can read the row
_ROW_CHUNKS: Final = 4096  # a longer file continues in the next row


class FileEntry(msgspec.Struct, frozen=True, gc=False):
    """A file with the digests of its chunks, a folder, or a symbolic link with its `target`."""

    path: str
    kind: Kind = "file"
    size_bytes: int = 0
    chunks: tuple[str, ...] = ()
    is_executable: bool = False
    target: str = ""
    modified_ns: int | msgspec.UnsetType = msgspec.UNSET  # no part of a listing; see `times.py`
    is_private: bool = False  # only the file's owner could read it

    @property
    def widest_mode(self) -> int:
        """The mode of a file or a folder, before a umask is applied."""
        mode = 0o666 if self.kind == "file" and not self.is_executable else 0o777
        return mode & 0o700 if self.is_private else mode

    def pieces(self) -> Iterator[tuple[str, int]]:
        """Yield the digest and the size of each chunk. Only the last chunk may be short."""
        left = self.size_bytes
        for digest in self.chunks:
            yield digest, min(left, limits.FILE_CHUNK_BYTES)
            left -= limits.FILE_CHUNK_BYTES


class Summary(msgspec.Struct, frozen=True):
    """A set's digest, the number of its files and links, and the size of its files."""

    digest: str
    files: int
    size_bytes: int


class Listing(NamedTuple):
    """The root and the pages of a set, by their digests."""

    summary: Summary
    chunks: dict[str, bytes]


class Root(NamedTuple):
    """The decoded root of a set: its summary, and the digest and size of each page."""

    summary: Summary
    pages: list[tuple[str, int]]


_Count = Annotated[int, msgspec.Meta(ge=0)]
_Digest = Annotated[bytes, msgspec.Meta(min_length=_DIGEST_BYTES, max_length=_DIGEST_BYTES)]
_Row = tuple[str, Kind, _Count, bytes, bool, str]  # the fields of a FileEntry
_ROOT: Final = msgspec.msgpack.Decoder(tuple[_Count, _Count, list[tuple[_Digest, _Count]]])
_PAGE: Final = msgspec.msgpack.Decoder(list[_Row])


def is_private(mode: int) -> bool:
    """Return whether only its owner can read a file with this mode."""
    return not mode & 0o044


def digest_of(data: bytes) -> str:
    """Return the digest of a chunk."""
    return hashlib.sha256(data).hexdigest()


def is_digest(text: str) -> bool:
    """Return whether a text is a digest: 64 lower-case hexadecimal digits."""
    return _DIGEST.fullmatch(text) is not None


# -- rules


def check_path(path: str) -> None:
    """Raise InvalidInput unless a new set may contain this path."""
    _check_segments(path)
    _check_names(path)


def _check_names(path: str) -> None:
    raw, most = path.encode(), limits.FILE_NAME_BYTES
    if len(raw) > most and max(map(len, raw.split(b"/"))) > most:
        raise InvalidInput(
            f"{path!r} has a name that is longer than {limits.FILE_NAME_BYTES} bytes "
            "(FILE_NAME_BYTES)",
            remedy="Rename it, or leave it out.",
        )


def _check_segments(path: str) -> None:
    _check_text(path, path)
    segments = path.split("/")
    if "" in segments or "." in segments or ".." in segments:
        raise InvalidInput(
            f"the path {path!r} is absolute, or has an empty, `.` or `..` segment",
            remedy="Use paths that are relative to the top of the files, such as `data/a.csv`.",
        )


def check_link(path: str, target: str) -> None:
    """Raise InvalidInput unless the link at `path` stays inside its set."""
    _check_text(target, path)
    if not stays_inside(path, target):
        raise InvalidInput(
            f"the link {path!r} points to {target!r}, which may be outside of the files",
            remedy="Replace the link with a copy of its target, or leave it out.",
        )


def _check_text(text: str, path: str) -> None:
    if len(text.encode(errors="replace")) > limits.FILE_PATH_BYTES:
        raise InvalidInput(
            f"the path or link target of {path[:80]!r}… is longer than "
            f"{limits.FILE_PATH_BYTES} bytes (FILE_PATH_BYTES)"
        )
    try:
        text.encode()
    except UnicodeEncodeError:
        raise InvalidInput(
            f"{path!r} has a name that isn't valid UTF-8", remedy="Rename it, or leave it out."
        ) from None
    if "\0" in text:
        raise InvalidInput(f"{path!r} has a name with a NUL character")


def check_size(entries: int, size_bytes: int) -> None:
    """Raise TooLarge if a set may not have this many entries or bytes."""
    if entries > limits.FILE_SET_ENTRIES:
        raise TooLarge(
            f"there are more than {limits.FILE_SET_ENTRIES} files and folders (FILE_SET_ENTRIES)",
            remedy="Leave some out, or put many small files into one archive.",
        )
    if size_bytes > limits.FILE_SET_BYTES:
        raise TooLarge(
            f"the files are larger than {limits.FILE_SET_BYTES} bytes (FILE_SET_BYTES)",
            remedy="Leave some out, or let the job fetch large data itself.",
        )


def check_entries(entries: Sequence[FileEntry]) -> None:
    """Raise InvalidInput or TooLarge unless these entries make a valid set by all rules above."""
    check_size(len(entries), sum(entry.size_bytes for entry in entries))
    leaves: list[str] = []  # the files and links whose paths are prefixes of the last path
    last = ""
    for entry in entries:
        path = entry.path
        _check_segments(path)
        if path <= last:
            problem = "appears twice" if path == last else "is out of order"
            raise InvalidInput(f"the path {path!r} {problem}")
        last = path
        while leaves and not path.startswith(leaves[-1]):
            leaves.pop()
        if leaves and path[len(leaves[-1])] == "/":
            raise InvalidInput(f"{path!r} lies below {leaves[-1]!r}, which isn't a folder")
        if entry.kind != "directory":
            leaves.append(path)
        _check_content(entry)


def check_new(entries: Iterable[FileEntry]) -> None:
    """Raise InvalidInput or TooLarge unless a new set may have these valid entries.

    No name is longer than `FILE_NAME_BYTES`, and the folders that paths imply count as entries.
    Only new sets are held to this rule, because stored sets that break it must stay readable.
    """
    count, last = 0, ""
    paths = (f"{entry.path}/" if entry.kind == "directory" else entry.path for entry in entries)
    for path in sorted(paths):
        _check_names(path)
        count += not path.endswith("/")
        folder = path
        while (folder := folder.rpartition("/")[0]) and not last.startswith(f"{folder}/"):
            count += 1
        check_size(count, 0)
        last = path


def _check_content(entry: FileEntry) -> None:
    if entry.kind == "link":
        check_link(entry.path, entry.target)
    chunks = -(-entry.size_bytes // limits.FILE_CHUNK_BYTES)
    if len(entry.chunks) != chunks or (chunks and entry.kind != "file"):
        raise InvalidInput(f"the chunks of {entry.path!r} don't match its size")


def select(entries: Iterable[FileEntry], path: str, target: str | None = None) -> list[FileEntry]:
    """Return the file or folder at `path`, or all entries if it is empty.

    With a `target`, the file or folder moves there. An empty target is the top of the set, where a
    single file keeps its name.
    """
    path = path.strip("/")
    below = f"{path}/" if path else ""
    found = [each for each in entries if each.path == path or each.path.startswith(below)]
    if target is None or (target := target.strip("/")) == path:
        return found
    moved = []
    for entry in found:
        if entry.path != path:
            moved.append(replace(entry, path=f"{target}/{entry.path[len(below) :]}".lstrip("/")))
        elif target or entry.kind != "directory":
            moved.append(replace(entry, path=target or path.rpartition("/")[2]))
    return moved


# -- writing


def build_listing(entries: Iterable[FileEntry]) -> Listing:
    """Return the listing of these entries, in any order. Raises InvalidInput, TooLarge."""
    ordered = sorted(entries, key=attrgetter("path"))
    check_entries(ordered)
    check_new(ordered)
    pages = {digest_of(page): page for page in _pages(ordered)}
    check_listing_size(sum(map(len, pages.values())))
    files, size_bytes = _totals(ordered)
    named = [(bytes.fromhex(digest), len(page)) for digest, page in pages.items()]
    root = _ROOT_MAGIC + msgspec.msgpack.encode((files, size_bytes, named))
    digest = digest_of(root)
    return Listing(Summary(digest, files, size_bytes), {digest: root, **pages})


def pages_naming(listing: Mapping[str, bytes], chunks: Iterable[str]) -> list[str]:
    """Return the pages that name any of these chunks, without decoding them."""
    wanted = list(map(bytes.fromhex, chunks))
    return [page for page, data in listing.items() if any(chunk in data for chunk in wanted)]


def _pages(entries: Iterable[FileEntry]) -> Iterator[bytes]:
    rows: list[_Row] = []
    size_bytes = 0
    for entry in entries:
        for row in _rows(entry):
            rows.append(row)
            path = entry.path.encode()
            size_bytes += len(path) + len(row[3]) + len(entry.target.encode()) + 32
            is_boundary = len(rows) >= _PAGE_LEAST_ROWS and zlib.crc32(path) % _PAGE_END_EVERY == 0
            if is_boundary or size_bytes >= _PAGE_BYTES:
                yield _PAGE_MAGIC + msgspec.msgpack.encode(rows)
                rows, size_bytes = [], 0
    if rows:
        yield _PAGE_MAGIC + msgspec.msgpack.encode(rows)


def _rows(entry: FileEntry) -> Iterator[_Row]:
    """Yield the rows of an entry. Each has the size of the file from its own first chunk on."""
    for start in range(0, len(entry.chunks) or 1, _ROW_CHUNKS):
        digests = bytes.fromhex("".join(entry.chunks[start : start + _ROW_CHUNKS]))
        left = entry.size_bytes - start * limits.FILE_CHUNK_BYTES
        target = _PRIVATE if entry.is_private else entry.target
        yield entry.path, entry.kind, left, digests, entry.is_executable, target


def _totals(entries: Sequence[FileEntry]) -> tuple[int, int]:
    return sum(e.kind != "directory" for e in entries), sum(e.size_bytes for e in entries)


def check_listing_size(size_bytes: int) -> None:
    """Raise TooLarge if the pages of a set may not have this many bytes."""
    if size_bytes > limits.FILE_LISTING_BYTES:
        raise TooLarge(
            f"the list of the files is larger than {limits.FILE_LISTING_BYTES} bytes "
            "(FILE_LISTING_BYTES)",
            remedy="Leave some out, or put many small files into one archive.",
        )


# -- reading


def read_root(digest: str, data: bytes) -> Root:
    """Decode the root of a set. Raises InvalidInput, TooLarge."""
    files, size_bytes, pages = _decode(_ROOT, _ROOT_MAGIC, data)
    check_size(files, size_bytes)
    check_listing_size(sum(size for _, size in pages))
    if len(dict(pages)) < len(pages):
        raise InvalidInput(f"the file set {digest} names a page twice")
    return Root(Summary(digest, files, size_bytes), [(page.hex(), size) for page, size in pages])


def read_page(data: bytes) -> list[FileEntry]:
    """Decode a page, without checking the rules. A long file has several rows.

    Raises InvalidInput.
    """
    rows = []
    for path, kind, size_bytes, digests, is_executable, target in _decode(_PAGE, _PAGE_MAGIC, data):
        count, rest = divmod(len(digests), _DIGEST_BYTES)
        if rest or not (count - 1) * limits.FILE_CHUNK_BYTES < size_bytes <= limits.FILE_SET_BYTES:
            raise InvalidInput(f"the chunks of {path[:80]!r} are malformed")
        chunks = tuple(digests.hex(" ", _DIGEST_BYTES).split())
        if kind == "file" and target == _PRIVATE:
            rows.append(FileEntry(path, kind, size_bytes, chunks, is_executable, is_private=True))
        else:
            rows.append(FileEntry(path, kind, size_bytes, chunks, is_executable, target))
    return rows


def read_listing(digest: str, read: Read) -> list[FileEntry]:
    """Return the entries of a set, checked against all rules. Raises InvalidInput, TooLarge."""
    root = read_root(digest, _verified(digest, read))
    entries: list[FileEntry] = []
    for page, size_bytes in root.pages:
        data = _verified(page, read)
        check_page_size(len(data), size_bytes)
        append_rows(entries, read_page(data))
    check_entries(entries)
    if _totals(entries) != (root.summary.files, root.summary.size_bytes):
        raise InvalidInput(f"the totals of the file set {digest} don't match its entries")
    return entries


def check_page_size(size_bytes: int, declared_bytes: int) -> None:
    """Raise InvalidInput unless a page has the size that its root declares."""
    if size_bytes != declared_bytes:
        raise InvalidInput("a page of the file set has the wrong size")


def append_rows(entries: list[FileEntry], rows: Iterable[FileEntry]) -> None:
    """Append the rows of a page to the entries before it, and join long files. Raises TooLarge."""
    for row in rows:
        if entries and _continues(entries[-1], row):
            entries[-1] = replace(entries[-1], chunks=entries[-1].chunks + row.chunks)
        else:
            entries.append(row)
    check_size(len(entries), 0)


def _continues(entry: FileEntry, row: FileEntry) -> bool:
    if row.path != entry.path:
        return False
    left = entry.size_bytes - len(entry.chunks) * limits.FILE_CHUNK_BYTES
    is_cut = bool(entry.chunks and row.chunks) and len(entry.chunks) % _ROW_CHUNKS == 0
    return is_cut and row.size_bytes == left


def _verified(digest: str, read: Read) -> bytes:
    data = read(digest)
    if digest_of(data) != digest:
        raise InvalidInput(f"the chunk {digest} doesn't match its digest")
    return data


def _decode(decoder: msgspec.msgpack.Decoder[T], magic: bytes, data: bytes) -> T:
    if not data.startswith(magic):
        raise InvalidInput("the chunk isn't part of a file set's listing in a known format")
    try:
        return decoder.decode(data[len(magic) :])
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise InvalidInput(f"the listing of the file set is malformed: {error}") from None
