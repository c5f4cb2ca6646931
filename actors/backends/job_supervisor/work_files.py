"""Read the `files` of an attempt from its node's chunk store, for a container or a pool."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

import msgspec

from actors.backends.chunk_store import ChunkReader
from actors.core.files.listing import FileEntry
from actors.core.files.work_port import ENTRIES
from actors.core.supervisor.supervisor_protocol import Work
from actors.folders.archives import tar_pieces


def entries_of(work: Work) -> list[FileEntry]:
    """Return the files that an attempt starts with. Raises OSError."""
    return msgspec.msgpack.decode(Path(work.directory, ENTRIES).read_bytes(), type=list[FileEntry])


def archive_of(
    work: Work, entries: Sequence[FileEntry], *, world_writable: bool = False
) -> Iterator[bytes]:
    """Yield a tar archive of these entries. Raises JobdError if a chunk can't be read."""
    return tar_pieces(entries, ChunkReader(Path(work.chunks)).read, world_writable=world_writable)
