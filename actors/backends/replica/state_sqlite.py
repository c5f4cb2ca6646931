"""The on-disk state in SQLite, which is the default engine.

The table `kv` has one row per key, with a checksum. The single row of `meta` holds the watermark.
In WAL mode with synchronous=NORMAL, a prefix of the batches survives a power loss. The log has the
rest, so only `flush` syncs. A single connection holds the file exclusively, so no other can commit
during a checkpoint (sqlite.org/wal.html#walresetbug, fixed in 3.51.3) and no shared-memory file is
needed.

A batch uses a few multi-row statements instead of `executemany`, which reacquires the GIL for each
row. Next to a busy event loop, each acquisition can take a whole switch interval.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import islice
from pathlib import Path
from typing import Any, Final, Self

from actors.backends.disks.disk import sync_path
from actors.core.disk import image
from actors.core.disk.ports import Row
from actors.errors import ConfigError, Corrupt, DataDirectory, ReadOnly, StorageFailed

_ROWS: Final = 2_000  # of one statement; four parameters each, SQLite takes 32,766
_SCHEMA: Final = """
CREATE TABLE kv (
    key BLOB PRIMARY KEY, revision INTEGER NOT NULL, value BLOB NOT NULL, crc INTEGER NOT NULL
) WITHOUT ROWID;
CREATE TABLE meta (id INTEGER PRIMARY KEY CHECK (id = 0), mark BLOB NOT NULL);
"""
# Images had STRICT tables. Their rows are the same, but SQLite before 3.37 parses no such schema.
_LOOSEN: Final = """
UPDATE sqlite_schema
SET sql = replace(replace(sql, ') STRICT, WITHOUT ROWID', ') WITHOUT ROWID'), ') STRICT', ')')
WHERE sql LIKE '%) STRICT%'
"""
_OLDEST: Final = (3, 33)  # before: 999 parameters of a statement, no sqlite_schema
_PRIMARY: Final = 0xFF  # the low byte of an extended result code


class SqliteStateStore(image.Engine):
    """A StateStore in one SQLite file (and its `-wal`). Any one thread at a time."""

    def __init__(self, connection: sqlite3.Connection, path: Path) -> None:
        super().__init__()
        self._connection = connection
        self._path = path

    @classmethod
    def open(cls, path: Path) -> Self:
        """Open or create. Raises ConfigError, Corrupt, DataDirectory, ReadOnly, StorageFailed."""
        if sqlite3.sqlite_version_info < _OLDEST:
            raise ConfigError(
                f"this Python has SQLite {sqlite3.sqlite_version}, which is too old for JobD",
                remedy="use a Python with SQLite 3.33 or later, or storage.engine: rocksdb",
            )
        with _errors(path):
            path.parent.mkdir(parents=True, exist_ok=True)
            connection = _connect(path)
            try:
                if _has_loosened(connection):  # what it has parsed is the schema of before
                    connection.close()
                    connection = _connect(path)
                store = cls(connection, path)
                store._begin()
            except BaseException:
                connection.close()
                raise
        return store

    def _begin(self) -> None:
        execute = self._connection.execute
        (mode,) = execute("PRAGMA journal_mode=WAL").fetchone()
        if mode != "wal":
            raise DataDirectory(f"{self._path}: the file system doesn't support SQLite's WAL mode")
        execute("PRAGMA synchronous=NORMAL")
        execute("PRAGMA cell_size_check=ON")
        if not execute("SELECT 1 FROM sqlite_schema").fetchone():
            execute("BEGIN IMMEDIATE")
            for statement in filter(None, map(str.strip, _SCHEMA.split(";"))):
                execute(statement)
            execute("INSERT INTO meta VALUES (0, ?)", (image.encode_mark(image.EMPTY),))
            execute("COMMIT")
        self._mark = self._read_mark()

    def _read_mark(self) -> image.Mark:
        found = self._connection.execute("SELECT mark FROM meta").fetchall()
        if len(found) != 1:
            raise Corrupt(
                f"{self._path}: the record of the last applied log entry is missing",
                remedy=image.REMEDY,
            )
        return image.decode_mark(found[0][0])

    def _all(self) -> Iterator[tuple[bytes, int, bytes, int]]:
        with _errors(self._path):
            yield from self._select("ORDER BY key", ())

    def _select(self, where: str, values: tuple[Any, ...]) -> sqlite3.Cursor:
        return self._connection.execute(
            f"SELECT key, revision, value, crc FROM kv {where}",  # noqa: S608 (constants only)
            values,
        )

    def _places(self, keys: list[bytes]) -> dict[bytes, tuple[int, int]]:
        found: dict[bytes, tuple[int, int]] = {}
        for part in _parts(keys):
            marks = ",".join("?" * len(part))
            query = f"SELECT key, revision, crc FROM kv WHERE key IN ({marks})"  # noqa: S608
            for key, revision, crc in self._connection.execute(query, part):
                found[key] = (revision, crc)
        return found

    def _store(
        self, puts: dict[bytes, image.Stored], deletes: list[bytes], mark: image.Mark
    ) -> None:
        for part in _parts([(key, *row) for key, row in puts.items()]):
            marks = ",".join(["(?,?,?,?)"] * len(part))
            values = [value for row in part for value in row]
            self._connection.execute(f"REPLACE INTO kv VALUES {marks}", values)  # noqa: S608
        for part in _parts(deletes):
            marks = ",".join("?" * len(part))
            self._connection.execute(f"DELETE FROM kv WHERE key IN ({marks})", part)  # noqa: S608
        self._connection.execute("UPDATE meta SET mark = ?", (image.encode_mark(mark),))

    @contextmanager
    def _writing(self) -> Iterator[None]:
        with _errors(self._path):
            self._connection.execute("BEGIN IMMEDIATE")
            try:
                yield
                self._connection.execute("COMMIT")
            except BaseException:
                if self._connection.in_transaction:  # SQLite rolls some errors back by itself
                    self._connection.execute("ROLLBACK")
                raise

    def flush(self) -> None:
        """Return when everything written survives a power loss: the WAL is synced and applied."""
        with _errors(self._path):
            # TRUNCATE leaves no old frames that a flipped bit could bring back.
            busy, _, _ = self._connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
        if busy:
            raise StorageFailed(f"{self._path}: another process blocks the checkpoint")

    def get(self, key: str) -> Row | None:
        """Return one row, checked. Raises Corrupt."""
        with _errors(self._path):
            found = self._select("WHERE key = ?", (key.encode(),)).fetchone()
        return None if found is None else image.checked_row(*found)

    def scan(self, start: str, end: str | None = None, *, limit: int | None = None) -> list[Row]:
        """Return rows of [start, end) in key order, checked. Raises Corrupt."""
        where, values = "WHERE key >= ?", [start.encode()]
        if end is not None:
            where, values = where + " AND key < ?", [*values, end.encode()]
        with _errors(self._path):
            found = self._select(where + " ORDER BY key", tuple(values))
            return [image.checked_row(*row) for row in islice(found, limit)]

    def checkpoint(self, dest: Path) -> None:
        """Write a consistent, durable copy that opens as a store of the same engine."""
        part = dest.with_name(dest.name + ".part")
        with _errors(dest):
            dest.parent.mkdir(parents=True, exist_ok=True)
            part.unlink(missing_ok=True)
            self._connection.execute("VACUUM INTO ?", (str(part),))
            sync_path(part)
            part.replace(dest)
            sync_path(dest.parent)

    def stats(self) -> dict[str, int]:
        """Return `keys`, `bytes` on disk and `wal_bytes` among them."""
        wal = self._path.with_name(self._path.name + "-wal")
        wal_bytes = wal.stat().st_size if wal.exists() else 0
        return {
            "keys": self._mark.keys,
            "bytes": self._path.stat().st_size + wal_bytes,
            "wal_bytes": wal_bytes,
        }

    def close(self) -> None:
        """Release the files."""
        with _errors(self._path):
            self._connection.close()


def _connect(path: Path) -> sqlite3.Connection:
    connection = sqlite3.connect(path, timeout=0.5, isolation_level=None, check_same_thread=False)
    connection.execute("PRAGMA locking_mode=EXCLUSIVE")
    return connection


def _has_loosened(connection: sqlite3.Connection) -> bool:
    """Have every SQLite go on from an older image; return whether its schema had to change."""
    connection.execute("PRAGMA writable_schema=ON")  # which also reads on behind what is not parsed
    changed = connection.execute(_LOOSEN).rowcount > 0
    connection.execute("PRAGMA writable_schema=OFF")
    return changed


def _parts(items: list[Any]) -> Iterator[list[Any]]:
    for at in range(0, len(items), _ROWS):
        yield items[at : at + _ROWS]


@contextmanager
def _errors(path: Path) -> Iterator[None]:
    """Turn SQLite's errors into JobD's."""
    try:
        yield
    except sqlite3.Error as error:
        raise _translated(path, error) from error
    except UnicodeDecodeError as error:  # a message that quotes damaged bytes
        raise Corrupt(f"on-disk state {path} is damaged", remedy=image.REMEDY) from error


def _translated(path: Path, error: sqlite3.Error) -> Exception:
    code = getattr(error, "sqlite_errorcode", None)
    primary = code & _PRIMARY if code is not None else None
    what = f"on-disk state {path}: {error}"
    if primary == sqlite3.SQLITE_FULL:
        return ReadOnly(what, remedy="Free space on the disk of the data directory.")
    if primary in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
        return DataDirectory(
            what, remedy="Another process has the state open. Stop that process first."
        )
    if primary in (sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_PERM, sqlite3.SQLITE_READONLY):
        return DataDirectory(what, remedy="The data directory must be writable for this user.")
    if primary == sqlite3.SQLITE_IOERR:
        return StorageFailed(what)
    if isinstance(error, sqlite3.DatabaseError):
        return Corrupt(what, remedy=image.REMEDY)
    return error
