"""Read chunks without taking the store's lock, from any thread or process of the node."""

from __future__ import annotations

import sqlite3
import threading
from pathlib import Path

from actors.backends.chunk_store.index import INDEX
from actors.backends.disks.disk import refusing
from actors.core.files.listing import digest_of, is_digest
from actors.errors import Corrupt, NotFound


def chunk_path(directory: Path, digest: str) -> Path:
    """Return the file of a large chunk."""
    return directory / f"chunks/{digest[:2]}/{digest}"


class ChunkReader:
    """Reads the chunks of the store in `directory`. It opens the `index` unless it is given one."""

    def __init__(self, directory: Path, index: sqlite3.Connection | None = None) -> None:
        self._directory = directory
        self._lock = threading.Lock()
        self._index = index

    def read(self, digest: str) -> bytes:
        """Return a chunk. Raises NotFound, Corrupt, StorageFailed."""
        with refusing(f"the chunk {digest} can't be read"):
            data = self._small(digest) or self._large(digest) if is_digest(digest) else None
        if data is None:
            raise NotFound(f"this node doesn't have the chunk {digest}")
        if digest_of(data) != digest:
            raise Corrupt(
                f"the chunk {digest} is damaged on this node's disk",
                remedy="Try again: the node replaces the chunk if another node has a copy.",
            )
        return data

    def close(self) -> None:
        """Close the index. A later read opens it again."""
        with self._lock:
            if self._index is not None:
                self._index.close()
                self._index = None

    def _small(self, digest: str) -> bytes | None:
        with self._lock:
            if self._index is None:
                if not (self._directory / INDEX).exists():
                    return None
                self._index = sqlite3.connect(self._directory / INDEX, check_same_thread=False)
            query = "SELECT data FROM small WHERE digest = ?"
            rows = self._index.execute(query, (bytes.fromhex(digest),)).fetchall()
        return rows[0][0] if rows else None

    def _large(self, digest: str) -> bytes | None:
        try:
            return chunk_path(self._directory, digest).read_bytes()
        except FileNotFoundError:
            return None
