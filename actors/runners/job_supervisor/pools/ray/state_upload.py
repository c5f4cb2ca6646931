"""Write the archive with which an attempt that has a checkpoint starts on Ray.

It has the saved state and the sent files. `ray_gateway/shared_files.py` says how attempts share the
latter. Everything here blocks, and raises OSError and JobdError.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.chunk_store import ChunkReader
from actors.backends.job_folders.sent_files import SentFiles, read_sent, stamp_of
from actors.core.files.listing import FileEntry, Read
from actors.folders.archives import TAR_END, tar_header, tar_padding
from actors.folders.state_archive import WORK, StateFile, state_pieces
from actors.runners.job_supervisor.pools.held_state import HeldState
from actors.runners.job_supervisor.pools.port import Handover
from actors.runners.ray_gateway.shared_files import Outline

SHARED: Final = "shared "  # begins the digest of the sent files


class _Member(NamedTuple):
    header: bytes
    size_bytes: int  # with its padding
    body: Iterable[bytes]  # which is read only when it is needed
    version: str  # identifies the body of a sent file; empty for all other members


class StateUpload:
    """`entries` are the files that the attempt gets from the chunk store."""

    def __init__(self, handover: Handover, entries: Sequence[FileEntry]) -> None:
        launch = handover.launch
        sent = read_sent(Path(launch.folder).parent) if launch.folder else SentFiles()
        was_used = launch.pool is not None and launch.pool.continues
        files = sorted(HeldState(handover).files(), key=lambda file: file.member.name)
        self._members = [_of_state(file, _version(file, sent, was_used)) for file in files]
        if launch.work is not None:
            read = ChunkReader(Path(launch.work.chunks)).read
            self._members += [_of_entry(entry, read) for entry in entries]
        self._shared = [member for member in self._members if member.version]
        versions = " ".join(member.version for member in self._shared)
        self._digest = SHARED + hashlib.sha256(versions.encode()).hexdigest()

    def own_part(self) -> Iterator[bytes]:
        """Yield the archive, without the contents of the sent files."""
        if self._shared:
            yield Outline(self._digest, list(self._holes())).encoded()
        for member in self._members:
            yield member.header
            if not member.version:
                yield from member.body
        yield TAR_END

    def _holes(self) -> Iterator[tuple[int, int]]:
        before = 0
        for member in self._members:
            before += len(member.header)
            if member.version:
                yield before, member.size_bytes
            before = 0 if member.version else before + member.size_bytes

    def shared_part(self, digest: str) -> Iterator[bytes]:
        """Yield the contents of the sent files."""
        if digest != self._digest:
            raise OSError("they have changed on the node since the attempt was handed over")
        for member in self._shared:
            yield from member.body


def _version(file: StateFile, sent: SentFiles, was_used: bool) -> str:
    """Identify the contents of a file that is as it was sent. Return "" for any other file."""
    top, _, path = file.member.name.partition("/")
    if top != WORK or not file.member.size:
        return ""
    if (stamp := sent.find(path, stamp_of(file.source.lstat()))) is None:
        return ""
    if not was_used:
        return stamp.version
    with file.source.open("rb") as source:  # a job can change a file and restore its time
        return hashlib.file_digest(source, "sha256").hexdigest()


def _of_state(file: StateFile, version: str) -> _Member:
    size_bytes = file.member.size + len(tar_padding(file.member.size))
    return _Member(file.header, size_bytes, islice(state_pieces([file]), 1, None), version)


def _of_entry(entry: FileEntry, read: Read) -> _Member:
    padding = tar_padding(entry.size_bytes)
    header, body = tar_header(entry, prefix=f"{WORK}/"), chain(map(read, entry.chunks), [padding])
    return _Member(header, entry.size_bytes + len(padding), body, "+".join(entry.chunks))
