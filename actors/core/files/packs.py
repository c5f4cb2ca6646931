"""The format of a pushed dataset: its files are joined into packs, which form an ordinary file set.

A pack is two files of that set: an index of consecutive members, and their concatenated contents.
The chunk store therefore does work for each megabyte instead of each file, and nobody needs more
than one index in memory.

Rules:
- Members come depth first: a folder, and then its contents in the order of their names. So no path
  appears twice, and nothing lies below a file or a link.
- Paths and links follow the rules of a new file set (`listing.py`).
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator, Sequence
from typing import Annotated, Final, TypeVar

import msgspec

from actors import limits
from actors.core.files.listing import FileEntry, Kind, Read, check_link, check_path
from actors.errors import InvalidInput, TooLarge

T = TypeVar("T")

MARKER: Final = FileEntry(".jobd-packs-1", "directory")  # the first entry of a set of packs
BLOCK_BYTES: Final = 4096  # the disk space that an unpacked member may need beyond its size
_MEAN_BYTES: Final = 1024 * 1024
_DOUBLE_EVERY: Final = 8_192  # packs
_INDEX_CHARS: Final = 200_000  # at up to four bytes each, an index fits into one chunk


class Member(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """A file, folder or symbolic link of a dataset."""

    path: str
    size_bytes: Annotated[int, msgspec.Meta(ge=0)] = 0
    is_executable: bool = False
    kind: Kind = "file"
    target: str = ""


_INDEX: Final = msgspec.msgpack.Decoder(list[Member])


def check_dataset_size(members: int, size_bytes: int) -> None:
    """Raise TooLarge if a dataset may not have this many members or bytes."""
    remedy = "Split it into several datasets."
    if members > limits.DATASET_ENTRIES:
        amount = f"{limits.DATASET_ENTRIES} files and folders (DATASET_ENTRIES)"
        raise TooLarge(f"the dataset has more than {amount}", remedy=remedy)
    if size_bytes > limits.FILE_SET_BYTES:
        amount = f"{limits.FILE_SET_BYTES} bytes (FILE_SET_BYTES)"
        raise TooLarge(f"the dataset has more than {amount}", remedy=remedy)


def cut(members: Iterable[tuple[Member, T]]) -> Iterator[list[tuple[Member, T]]]:
    """Divide members, each with a value of the caller's, into packs."""
    pack: list[tuple[Member, T]] = []
    count = chars = 0
    for pair in members:
        # Later packs are larger, so that the largest dataset fits into one set.
        member, mean_bytes = pair[0], _MEAN_BYTES << count // _DOUBLE_EVERY
        # A large file has a pack to itself, so its chunks survive renaming and changes to its
        # neighbors.
        if pack and member.size_bytes >= 2 * mean_bytes:
            yield pack
            pack, count, chars = [], count + 1, 0
        pack.append(pair)
        chars += len(member.path) + len(member.target) + 8
        # The member itself decides whether the pack ends, so a change rarely affects the next pack.
        draw = zlib.crc32(member.path.encode()) * mean_bytes >> 32
        if draw < member.size_bytes + BLOCK_BYTES or chars >= _INDEX_CHARS:
            yield pack
            pack, count, chars = [], count + 1, 0
    if pack:
        yield pack


def index_of(members: Sequence[Member]) -> bytes:
    """Return the index of a pack."""
    return msgspec.msgpack.encode(members)


def paths_of(number: int) -> tuple[str, str]:
    """Return the paths of a pack's index and contents. The index sorts first."""
    return f"{number:05}.index", f"{number:05}.pack"


def is_packed(entries: Sequence[FileEntry]) -> bool:
    """Return whether a set consists of packs. The artifacts of a job don't."""
    return bool(entries) and entries[0] == MARKER


def read_packs(
    entries: Sequence[FileEntry], read: Read
) -> Iterator[tuple[list[Member], FileEntry]]:
    """Yield the checked members of each pack, with its contents. Raises InvalidInput, TooLarge."""
    if not is_packed(entries) or len(entries) % 2 == 0:
        raise InvalidInput("the file set doesn't consist of the packs of a dataset")
    folders, count = [["", ""]], 0
    for index, contents in zip(entries[1::2], entries[2::2], strict=True):
        try:
            (chunk,) = index.chunks
            members = _INDEX.decode(read(chunk))
        except (ValueError, msgspec.DecodeError, RecursionError) as error:
            raise InvalidInput(f"{index.path!r} of the dataset is malformed: {error}") from None
        check_dataset_size(count := count + len(members), 0)
        if sum(member.size_bytes for member in members) != contents.size_bytes:
            raise InvalidInput(f"{contents.path!r} of the dataset doesn't match its index")
        for member in members:
            _check(member, folders)
        yield members, contents


def _check(member: Member, folders: list[list[str]]) -> None:
    """Check a member's path, its link, and its place in the depth-first order.

    `folders` has the path of each open folder, and the last name in it.
    """
    check_path(member.path)
    parent, _, name = member.path.rpartition("/")
    while folders and folders[-1][0] != parent:
        folders.pop()
    if not folders or name <= folders[-1][1]:
        raise InvalidInput(f"the path {member.path!r} is out of order, or isn't in a folder")
    folders[-1][1] = name
    if member.kind == "file":
        return
    if member.size_bytes:
        raise InvalidInput(f"{member.path!r} has contents, but isn't a file")
    if member.kind == "link":
        check_link(member.path, member.target)
    else:
        folders.append([member.path, ""])


def totals(entries: Sequence[FileEntry], read: Read) -> tuple[int, int]:
    """Return the number and the size of the files in packs. Raises InvalidInput, TooLarge."""
    files = size_bytes = 0
    for members, contents in read_packs(entries, read):
        files += sum(member.kind != "directory" for member in members)
        size_bytes += contents.size_bytes
    return files, size_bytes
