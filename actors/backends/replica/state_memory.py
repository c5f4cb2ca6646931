"""An in-memory state store for tests and interactive use, which is lost when its process exits.

Only a checkpoint is written to disk, in the engine-neutral format of
`actors.backends.replica.state_copy`. Opening a checkpoint's path loads it.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Self

from sortedcontainers import SortedDict

from actors.backends.replica.state_copy import export_ndjson, import_ndjson
from actors.core.disk import image
from actors.core.disk.ports import Row


class MemoryStateStore(image.Engine):
    """A StateStore in a sorted dict of key -> (revision, value, check)."""

    def __init__(self) -> None:
        super().__init__()
        self._rows: SortedDict = SortedDict()

    @classmethod
    def open(cls, path: Path | None = None) -> Self:
        """Return an empty store, or the one whose checkpoint is at this path."""
        store = cls()
        if path is not None and path.is_file():
            with path.open("rb") as file:
                import_ndjson(file, store)
        return store

    def _all(self) -> Iterator[tuple[bytes, int, bytes, int]]:
        return ((key, *row) for key, row in self._rows.items())

    def _places(self, keys: list[bytes]) -> dict[bytes, tuple[int, int]]:
        return {key: (row[0], row[2]) for key in keys if (row := self._rows.get(key))}

    def _store(
        self, puts: dict[bytes, image.Stored], deletes: list[bytes], mark: image.Mark
    ) -> None:
        for key in deletes:
            del self._rows[key]
        self._rows.update(puts)

    def flush(self) -> None:
        """There is nothing that could survive."""

    def get(self, key: str) -> Row | None:
        """Return one row, checked."""
        stored = self._rows.get(key.encode())
        return None if stored is None else image.checked_row(key.encode(), *stored)

    def scan(self, start: str, end: str | None = None, *, limit: int | None = None) -> list[Row]:
        """Return rows of [start, end) in key order."""
        last = None if end is None else end.encode()
        keys = self._rows.irange(start.encode(), last, inclusive=(True, False))
        return [image.checked_row(key, *self._rows[key]) for key in islice(keys, limit)]

    def checkpoint(self, dest: Path) -> None:
        """Write a consistent copy that opens as a store of the same engine."""
        with dest.open("wb") as file:
            export_ndjson(self, file)

    def stats(self) -> dict[str, int]:
        """Return `keys` and the `bytes` of their values."""
        return {"keys": len(self._rows), "bytes": sum(len(v) for _, v, _ in self._rows.values())}

    def close(self) -> None:
        """Forget everything."""
        self._rows.clear()
