"""Unpack a job's files from its connection, and pack its artifacts into that connection.

`tarfile` blocks, so it runs in a thread, which calls back into the event loop for each piece.
"""

from __future__ import annotations

import asyncio
import io
import os
import tarfile
from collections.abc import Callable, Coroutine, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, TypeVar

from actors.core.files.patterns import Patterns
from actors.folders.collecting import add_artifacts
from actors.folders.state_archive import CHECKPOINT, WORK, local_target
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
    """Send the artifacts in each folder. Returns and raises as `add_artifacts` does."""
    return await asyncio.to_thread(_pack, _Stream(channel), wanted)


def _pack(stream: _Stream, wanted: Mapping[Path, Sequence[str]]) -> list[str]:
    with tarfile.open(fileobj=stream, mode="w|", bufsize=PIECE_BYTES) as archive:
        found = [add_artifacts(archive, top, Patterns(own)) for top, own in wanted.items()]
    return [path for paths in found for path in paths]
