"""Unpack a job's files from its connection, and pack its artifacts into that connection.

`tarfile` blocks, so it runs in a thread, which calls back into the event loop for each piece.
"""

from __future__ import annotations

import asyncio
import io
import os
import posixpath
import tarfile
from collections.abc import Callable, Coroutine, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, TypeVar

from actors.core.files.patterns import Patterns
from actors.folders.state_archive import CHECKPOINT, WORK, local_target, path_inside
from actors.runners.ray_gateway.wire import PIECE_BYTES, Channel

T = TypeVar("T")
Unpack = Callable[[tarfile.TarFile, int], None]  # gets an archive and its size
_READ_BYTES: Final = 16 * 1024  # as much as `tarfile` copies at once


class _Stream(io.RawIOBase):
    """A connection as a file, for another thread."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel
        self._loop = asyncio.get_running_loop()
        self._pieces = channel.pieces()
        self._piece = io.BytesIO()

    def _wait(self, step: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(step, self._loop).result()

    async def _next_piece(self) -> bytes:
        return await anext(self._pieces, b"")

    def read(self, size: int = -1, /) -> bytes:
        if not (data := self._piece.read(size)):
            self._piece = io.BytesIO(self._wait(self._next_piece()))
        return data or self._piece.read(size)

    def write(self, data: Any, /) -> int:
        self._wait(self._channel.send("artifacts", bytes(data)))
        return len(data)


async def receive_archive(channel: Channel, digest: str, unpack: Unpack) -> None:
    """Get an archive from the gateway, and unpack it in a thread. Raises OSError and TarError."""
    channel.post("want", digest=digest)
    size_bytes, stream = (await channel.receive())[0]["size_bytes"], _Stream(channel)

    def receive() -> None:
        try:
            with tarfile.open(fileobj=stream, mode="r|", bufsize=_READ_BYTES) as archive:
                unpack(archive, size_bytes)
        finally:
            while stream.read():  # the gateway listens again only after the whole transfer
                pass

    await asyncio.to_thread(receive)


def extract(
    archive: tarfile.TarFile, top: Path, *, is_state: bool = False, has_times: bool = True
) -> None:
    """Write an archive of the node, in which nothing lies below a link."""
    archive.extraction_filter = lambda member, _: member
    stamped, folders = [], {name: top / name for name in (CHECKPOINT, WORK)}
    while (member := archive.next()) is not None:
        if is_state and member.issym():
            member.linkname = local_target(member.linkname, folders)
        archive.extract(member, top, set_attrs=False)
        if member.isreg():
            (top / member.name).chmod(member.mode)
        if has_times:
            stamped.append(member)
        archive.members.clear()  # type: ignore[attr-defined]  # a dataset may have millions
    for member in stamped:
        os.utime(top / member.name, (member.mtime, member.mtime), follow_symlinks=False)
        if member.isdir():
            (top / member.name).chmod(member.mode | 0o700)


async def send_matches(channel: Channel, wanted: Mapping[Path, Sequence[str]]) -> list[str]:
    """Send the matches in each folder, and return the files' paths. Raises OSError, TarError."""
    return await asyncio.to_thread(_pack, _Stream(channel), wanted)


def _pack(stream: _Stream, wanted: Mapping[Path, Sequence[str]]) -> list[str]:
    with tarfile.open(fileobj=stream, mode="w|", bufsize=PIECE_BYTES) as archive:
        for top, patterns in wanted.items():
            _add_matches(archive, top, Patterns(patterns))
        return [member.name for member in archive.getmembers() if not member.isdir()]


def _add_matches(archive: tarfile.TarFile, top: Path, patterns: Patterns) -> None:
    paths = _inside(top, "")
    while paths:
        path = paths.pop()
        try:
            if patterns.covers(path):
                _add(archive, top, path, patterns)
            if patterns.may_cover_inside(path):
                paths += _inside(top, path)
        except PermissionError:
            member = tarfile.TarInfo(path)
            member.type = tarfile.FIFOTYPE  # the node skips a pipe, and reports its name
            archive.addfile(member)


def _inside(top: Path, path: str) -> list[str]:
    """Return a folder's entries, the first one last. The job may have removed its own directory."""
    is_folder = os.path.isdir(top / path) and not os.path.islink(top / path)  # noqa: PTH112, PTH114
    entries = (top / path).iterdir() if is_folder else ()
    return sorted((posixpath.join(path, entry.name) for entry in entries), reverse=True)


def _add(archive: tarfile.TarFile, top: Path, path: str, patterns: Patterns) -> None:
    """Add an artifact. A link to a file that isn't an artifact itself is replaced by that file."""
    place = top / path
    if place.is_symlink():
        link, target = archive.gettarinfo(place, path), Path(os.path.realpath(place))
        if inside := path_inside(link.linkname, {f"/{WORK}": top}):
            link.linkname = posixpath.relpath(inside, posixpath.dirname(f"/{WORK}/{path}"))
        is_own_file = target.is_relative_to(top.resolve()) and os.path.isfile(target)  # noqa: PTH113
        if not (is_own_file and patterns.missed_target(path, link.linkname)):
            return archive.addfile(link)
        place = target
    return archive.add(place, path, recursive=False)
