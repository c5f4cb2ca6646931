"""The on-disk state in RocksDB, an optional engine for nodes with many writes.

A row maps `k<key>` to its revision, checksum and value. The key `m` holds the watermark. Each batch
is one unsynced `WriteBatch`: after a power loss, RocksDB has a prefix of the batches and the log
has the rest.

RocksDB recovers its WAL only up to the first damaged record. If that discards flushed data, the
state is older than the log's oldest record, and the node reports an error instead of serving it.
"""

from __future__ import annotations

import errno
import os
import struct
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from itertools import islice
from pathlib import Path
from typing import Any, Final, Self

from actors.core.disk import image
from actors.core.disk.ports import Row
from actors.errors import ConfigError, Corrupt, DataDirectory, JobdError, ReadOnly, StorageFailed
from actors.model.extras import ROCKSDB

_MARK: Final = b"m"
_ROW: Final = b"k"
_ROWS_END: Final = b"l"
_HEAD: Final = struct.Struct(">QI")


class RocksdbStateStore(image.Engine):
    """A StateStore in a RocksDB directory. Any one thread at a time."""

    def __init__(self, library: Any, path: Path) -> None:
        super().__init__()
        self._library = library  # the module rocksdict: an extra, loaded by who opens a store
        self._db = library.Rdict(str(path), _options(library))
        self._path = path

    @classmethod
    def open(cls, path: Path) -> Self:
        """Open or create. Raises ConfigError (extra missing), Corrupt, DataDirectory, ReadOnly."""
        try:
            import rocksdict
        except ImportError as error:
            raise ConfigError(
                "the storage engine rocksdb is not installed",
                remedy=f"To add it, {ROCKSDB.remedy}.",
            ) from error
        with _errors(path):
            path.parent.mkdir(parents=True, exist_ok=True)
            store = cls(rocksdict, path)
            stored = store._db.get(_MARK)
        if stored is not None:
            try:
                store._mark = image.decode_mark(stored)
            except JobdError:
                store.close()
                raise
        return store

    def _stored(self, start: bytes, end: bytes | None) -> Iterator[tuple[bytes, int, bytes, int]]:
        last = _ROWS_END if end is None else _ROW + end
        with _errors(self._path):
            cursor = self._db.iter()
            cursor.seek(_ROW + start)
            while cursor.valid() and (key := cursor.key()) < last:
                yield _unpack(key[len(_ROW) :], cursor.value())
                cursor.next()
            cursor.status()  # raises when it ended on an error and not at the end

    def _all(self) -> Iterator[tuple[bytes, int, bytes, int]]:
        return self._stored(b"", None)

    def _writing(self) -> AbstractContextManager[None]:
        return _errors(self._path)

    def _store(
        self, puts: dict[bytes, image.Stored], deletes: list[bytes], mark: image.Mark
    ) -> None:
        batch = self._library.WriteBatch(raw_mode=True)
        for key, (revision, value, check) in puts.items():
            batch.put(_ROW + key, _HEAD.pack(revision, check) + value)
        for key in deletes:
            batch.delete(_ROW + key)
        batch.put(_MARK, image.encode_mark(mark))
        self._db.write(batch)

    def _places(self, keys: list[bytes]) -> dict[bytes, tuple[int, int]]:
        if not keys:
            return {}
        values = self._db.get([_ROW + key for key in keys])
        return {
            key: _HEAD.unpack_from(value)
            for key, value in zip(keys, values, strict=True)
            if value is not None
        }

    def flush(self) -> None:
        """Return when everything written survives a power loss: the WAL is synced."""
        with _errors(self._path):
            self._db.flush_wal(sync=True)

    def get(self, key: str) -> Row | None:
        """Return one row, checked. Raises Corrupt."""
        stored = key.encode()
        with _errors(self._path):
            value = self._db.get(_ROW + stored)
        return None if value is None else image.checked_row(*_unpack(stored, value))

    def scan(self, start: str, end: str | None = None, *, limit: int | None = None) -> list[Row]:
        """Return rows of [start, end) in key order, checked. Raises Corrupt."""
        found = self._stored(start.encode(), None if end is None else end.encode())
        return [image.checked_row(*row) for row in islice(found, limit)]

    def checkpoint(self, dest: Path) -> None:
        """Write a consistent, durable copy (hard links) that opens as a store of this engine."""
        with _errors(dest):
            dest.parent.mkdir(parents=True, exist_ok=True)
            self._db.flush_wal(sync=True)
            self._library.Checkpoint(self._db).create_checkpoint(str(dest))

    def stats(self) -> dict[str, int]:
        """Return `keys`, `bytes` on disk and `stalled` (1 while RocksDB holds writes back)."""
        stalled = self._db.property_int_value("rocksdb.is-write-stopped")
        return {
            "keys": self._mark.keys,
            "bytes": sum(f.stat().st_size for f in self._path.iterdir() if f.is_file()),
            "stalled": int(stalled or 0),
        }

    def close(self) -> None:
        """Release the files."""
        with _errors(self._path):
            self._db.close()


def _options(library: Any) -> Any:
    options = library.Options(raw_mode=True)
    options.create_if_missing(True)
    options.set_max_background_jobs(1)  # the node has few cores and other work for them
    options.set_keep_log_file_num(2)
    options.set_paranoid_checks(True)
    return options


def _unpack(key: bytes, stored: bytes) -> tuple[bytes, int, bytes, int]:
    if len(stored) < _HEAD.size:
        raise Corrupt(
            f"the on-disk state is damaged: the row {key!r} is truncated", remedy=image.REMEDY
        )
    revision, check = _HEAD.unpack_from(stored)
    return key, revision, stored[_HEAD.size :], check


@contextmanager
def _errors(path: Path) -> Iterator[None]:
    """Turn RocksDB's errors, which are told apart by their text, into JobD's."""
    try:
        yield
    except (JobdError, OSError):
        raise
    except Exception as error:  # rocksdict raises bare Exception
        text = str(error)
        what = f"on-disk state {path}: {text}"
        if os.strerror(errno.ENOSPC) in text or os.strerror(errno.EDQUOT) in text:
            raise ReadOnly(what, remedy="Free space on the disk of the data directory.") from error
        if "LOCK" in text or "lock" in text:
            raise DataDirectory(what, remedy="Stop the process that has the state open.") from error
        if text.startswith("IO error"):
            raise StorageFailed(what) from error
        raise Corrupt(what, remedy=image.REMEDY) from error
