"""Compare every chunk of a store that no node is using with its digest."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Final

from actors.backends.chunk_store.index import DAMAGED_SETS, INDEX, open_index
from actors.backends.chunk_store.reader import ChunkReader
from actors.backends.chunk_store.store import DiskChunks
from actors.backends.disks.disk import refusing
from actors.core.files.listing import Read
from actors.errors import Corrupt, NotFound

_WHAT: Final = "the index of the file sets"
# A temporary view hides the table of the same name, so queries take the damaged chunks for deleted.
_HIDE_DAMAGED: Final = """
PRAGMA temp_store = MEMORY;
CREATE TEMP TABLE damaged (digest BLOB PRIMARY KEY);
CREATE TEMP VIEW chunk AS SELECT digest FROM main.chunk WHERE digest NOT IN damaged;
"""


def scrub(directory: Path) -> list[str]:
    """Delete the damaged chunks, and return the sets that lack one. Raises StorageFailed."""
    if not (directory / INDEX).exists():
        return []
    with closing(DiskChunks(directory)) as chunks:
        with refusing(_WHAT), closing(open_index(directory)) as index:
            _damaged_chunks(index, chunks.read, lambda _: None)  # the store deletes them
        return chunks.damaged()


def damaged_sets(directory: Path, progress: Callable[[int], None]) -> list[str]:
    """Return the sets with a damaged chunk, without writing to any disk. Raises StorageFailed."""
    if not (directory / INDEX).exists():
        return []
    uri = f"{(directory / INDEX).absolute().as_uri()}?immutable=1"
    with refusing(_WHAT), closing(sqlite3.connect(uri, uri=True)) as index:
        damaged = _damaged_chunks(index, ChunkReader(directory, index).read, progress)
        index.executescript(_HIDE_DAMAGED)
        index.executemany("INSERT INTO damaged VALUES (?)", zip(damaged))
        return [digest.hex() for (digest,) in index.execute(DAMAGED_SETS)]


def _damaged_chunks(
    index: sqlite3.Connection, read: Read, progress: Callable[[int], None]
) -> list[bytes]:
    damaged = []
    for (digest,) in index.execute("SELECT digest FROM chunk").fetchall():
        try:
            progress(len(read(digest.hex())))
        except (Corrupt, NotFound):
            damaged.append(digest)
    return damaged
