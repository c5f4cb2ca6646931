"""Read a folder or a tar archive as a file set, without storing any chunk.

A first pass builds the listing. Each chunk is read again when it is asked for, and is checked
against its digest, so no later change on the disk can expose other data.
"""

from __future__ import annotations

import os
import tarfile
from collections import OrderedDict
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import Final, Protocol

from actors import limits
from actors.core.files.listing import digest_of
from actors.core.files.patterns import Patterns, names_of
from actors.core.files.work_port import Check
from actors.errors import Corrupt, NotFound
from actors.folders.archives import pack_tar, skipped_in_archive
from actors.folders.collecting import artifacts_in
from actors.folders.packing import Packed, Progress, dangling_links, pack
from actors.folders.tar_reader import Readable, TarReader
from actors.folders.walking import Found, Skipped

OpenArchive = Callable[[], AbstractContextManager[Readable]]

_RECENT_BYTES: Final = 32 * 1024 * 1024  # well above the requests that a client has under way


class InPlace(Protocol):
    """A set whose files stay where they are. Its methods block, in one thread at a time."""

    packed: Packed

    def read(self, digest: str, check: Check) -> bytes:
        """Return a chunk. If `check` raises, the next call continues. Raises JobdError."""

    def rest(self) -> None:
        """Release everything that a later read can open again."""


class FolderInPlace:
    """Implements `InPlace` for the matches in a folder. This works only on Unix."""

    def __init__(self, top: Path, patterns: Patterns, progress: Progress) -> None:
        def check() -> None:
            progress(0)

        top = top.parent.resolve() / top.name
        skipped: list[Skipped] = []
        found = artifacts_in(top, patterns, skipped, check)
        inside = (each for each in found if _is_kept(top, each, skipped))
        self.packed = pack(inside, progress=progress, strict=False)
        self.packed.skipped += skipped + dangling_links(self.packed)

    def read(self, digest: str, check: Check) -> bytes:
        """Return a chunk."""
        return self.packed.read(digest)

    def rest(self) -> None:
        """Do nothing, because no file stays open."""


def is_inside(top: Path, found: Found) -> bool:
    """Return whether real folders lead to an entry. A link may have replaced one during a walk."""
    *folders, name = Path(found.source).relative_to(top.parent).parts
    with ExitStack() as opened:
        try:
            parent = None
            for folder in (str(top.parent), *folders):
                parent = os.open(folder, os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)
                opened.close()
                opened.callback(os.close, parent)
            return os.path.samestat(os.lstat(name, dir_fd=parent), found.stat)
        except OSError:
            return False


def _is_kept(top: Path, found: Found, skipped: list[Skipped]) -> bool:
    if is_inside(top, found):
        return True
    path = found.path.encode(errors="replace").decode()
    skipped.append(Skipped(path, "it changed while it was being read"))
    return False


class ArchiveInPlace:
    """Implements `InPlace` for the matches in an archive that can only be read from its start.

    A download asks for chunks in nearly the archive's order. The archive therefore stays open and
    its recent chunks are cached; only a request for an older chunk reads it from the start again.
    """

    def __init__(self, open_archive: OpenArchive, patterns: Patterns, progress: Progress) -> None:
        self._open_archive = open_archive

        def rename(name: str) -> str | None:
            path = _path_of(name)
            return path if patterns.covers(path) else None

        with open_archive() as archive:
            counted = _Counted(archive, progress)
            self.packed = pack_tar(counted, store=lambda *_: None, rename=rename, strict=False)
        self.packed.skipped = skipped_in_archive(self.packed)
        self._chunks = {entry.path: entry.chunks for entry in self.packed.entries}
        self._known = {digest for chunks in self._chunks.values() for digest in chunks}
        self._recent: OrderedDict[str, bytes] = OrderedDict()
        self._recent_bytes = 0
        self._ahead = self._pass()

    def read(self, digest: str, check: Check) -> bytes:
        """Return a chunk."""
        if digest in self.packed.listing:
            return self.packed.listing[digest]
        if digest not in self._known:
            raise NotFound(f"the folder has no chunk {digest}")
        while digest not in self._recent:
            check()
            if not next(self._ahead, False):
                self._ahead = self._pass()
        self._recent.move_to_end(digest)
        if digest_of(self._recent[digest]) != digest:
            raise _changed()
        return self._recent[digest]

    def _pass(self) -> Generator[bool, None, None]:
        """Read the archive into the cache of recent chunks, and yield after each piece."""
        unseen = set(self._known)
        try:
            with self._open_archive() as stream:
                archive = TarReader(stream)
                for member in archive:
                    digests = iter(self._chunks.get(_path_of(member.name), ()))
                    while data := archive.read(limits.FILE_CHUNK_BYTES):
                        if digest := next(digests, None):
                            unseen.discard(digest)
                            self._remember(digest, data)
                        if not unseen:  # the engine locks a container while it sends its archive
                            return
                        yield True
        except tarfile.TarError as error:
            raise _changed() from error
        raise _changed()

    def _remember(self, digest: str, data: bytes) -> None:
        self._recent_bytes += len(data) - len(self._recent.pop(digest, b""))
        self._recent[digest] = data
        while self._recent_bytes > _RECENT_BYTES:
            self._recent_bytes -= len(self._recent.popitem(last=False)[1])

    def rest(self) -> None:
        """Close the archive, and drop the cached chunks."""
        self._ahead.close()
        self._recent.clear()
        self._recent_bytes = 0


class _Counted:
    def __init__(self, stream: Readable, progress: Progress) -> None:
        self._stream = stream
        self._progress = progress

    def read(self, size: int, /) -> bytes:
        data = self._stream.read(size)
        self._progress(len(data))
        return data


def _path_of(name: str) -> str:
    return "/".join(names_of(name))


def _changed() -> Corrupt:
    return Corrupt("the folder changed while it was being read", remedy="Repeat the download.")
