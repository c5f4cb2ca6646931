"""Read a folder as the packs of a dataset, one pack at a time.

A dataset may have millions of files, so this module works with plain strings and descriptors.

Names are sorted one folder at a time, so memory grows with the largest folder.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Iterator
from pathlib import Path

import msgspec

from actors import limits
from actors.core.files.listing import check_path
from actors.core.files.packs import Member, cut
from actors.errors import InvalidInput
from actors.folders.packing import READ_FLAGS, FileChanged, is_executable, link_of
from actors.folders.walking import Found, is_folder, reading

Version = tuple[int, int, int]  # the modification time, the change time and the inode


class LocalPack(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True):
    """The members of a pack, and the version that each had when the folder `top` was scanned."""

    top: bytes
    members: list[Member]
    versions: list[Version]
    size_bytes: int
    follows_links: bool = False

    def read(self, start: int) -> bytes:
        """Return the chunk of the contents at an offset. Raises FileChanged, InvalidInput."""
        parts, left, top = [], limits.FILE_CHUNK_BYTES, os.fsdecode(self.top)
        with reading(top):
            for member, version in zip(self.members, self.versions, strict=True):
                if (size_bytes := min(left, member.size_bytes - start)) > 0:
                    expected = (member.size_bytes, version[0])
                    source = f"{top}/{member.path}"
                    source = os.path.realpath(source) if self.follows_links else source
                    parts.append(_read(source, expected, start, size_bytes))
                    if not (left := left - size_bytes):
                        break
                start = max(0, start - member.size_bytes)
        return b"".join(parts)


def _read(source: str, expected: tuple[int, int], start: int, size_bytes: int) -> bytes:
    descriptor = os.open(source, READ_FLAGS)
    try:
        if start:
            os.lseek(descriptor, start, os.SEEK_SET)
        data = b""
        while len(data) < size_bytes and (more := os.read(descriptor, size_bytes - len(data))):
            data += more
        status = os.fstat(descriptor)
    finally:
        os.close(descriptor)
    if len(data) != size_bytes or (status.st_size, _wrapped(status.st_mtime_ns)) != expected:
        raise FileChanged(source)
    return data


def scan(
    top: str, on_special: Callable[[str], object], *, follow_links: bool = False
) -> Iterator[LocalPack]:
    """Yield the packs of a folder, without reading its files. Raises InvalidInput.

    Sockets, devices and pipes are left out, and `on_special` gets their paths.
    """
    with reading(top):
        for pairs in cut(local_members(top, on_special, follow_links=follow_links)):
            members, versions = [pair[0] for pair in pairs], [pair[1] for pair in pairs]
            size_bytes = sum(member.size_bytes for member in members)
            yield LocalPack(os.fsencode(top), members, versions, size_bytes, follow_links)


def local_members(
    top: str, on_special: Callable[[str], object], *, follow_links: bool = False
) -> Iterator[tuple[Member, Version]]:
    """Yield everything in a folder, in the order of a dataset. Raises InvalidInput, OSError."""
    levels = [("", _names(top))]
    while levels:
        prefix, names = levels[-1]
        if not names:
            levels.pop()
            continue
        check_path(path := prefix + names.pop())
        status = os.lstat(source := f"{top}/{path}")
        if follow_links and stat.S_ISLNK(status.st_mode):
            status = _target_of(top, path)
        found = Found(source, path, status)
        if stat.S_ISREG(status.st_mode):
            times = _wrapped(status.st_mtime_ns), _wrapped(status.st_ctime_ns)
            member = Member(path, status.st_size, is_executable(found))
            yield member, (*times, _wrapped(status.st_ino))
        elif is_folder(status):
            yield Member(path, kind="directory"), (0, 0, 0)
            levels.append((f"{path}/", _names(source)))
        elif stat.S_ISLNK(status.st_mode):
            yield Member(path, kind="link", target=_kept_link(found)), (0, 0, 0)
        else:
            on_special(path)


def _target_of(top: str, path: str) -> os.stat_result:
    """Follow a link, unless it leads to a folder through which the scan has reached it."""
    status = Path(top, path).stat()
    if any(os.path.samestat(status, Path(top, above).stat()) for above in Path(path).parents):
        raise InvalidInput(f"the link {path!r} leads to a folder that contains it")
    return status


def _kept_link(found: Found) -> str:
    try:
        return link_of(found).target
    except InvalidInput as error:
        remedy = "To send the files to which links point, add --follow-links (`follow_links`)."
        raise InvalidInput(error.message, remedy=remedy) from None


def _names(folder: str) -> list[str]:
    return sorted(os.listdir(folder), reverse=True)  # noqa: PTH208 - a Path for each is too large


def _wrapped(number: int) -> int:
    """Make a number fit into msgpack."""
    return number & 0xFFFF_FFFF_FFFF_FFFF
