"""Write, keep and delete chunks.

Rules:
- The index lists a chunk only once its data is durable. Large chunks are synced in groups, and
  until then only this process knows them. The first sweep deletes the files that a crash left.
- Pinning, finding the missing chunks and deleting take turns under one lock, and a chunk gets its
  edge before it is reported as present. So a sweep never deletes a chunk that a sender was told not
  to send.
- A chunk leaves the index before its file is deleted.
- The directory is created on first use, so a node without files has no index.
- Listings are parsed without the lock, so that a large upload delays no other.
- Every commit is synced. Otherwise a failed sync could leave a gap in SQLite's log, and a power
  failure would then lose all later commits.
- The edges of a temporary name wait in memory until chunks are listed or swept. If a crash or a
  failed commit loses an edge, `mark` notices any chunk that was swept.

Small chunks are in the index, so a bundle of them costs one sync. A crash loses at most the last
two groups of large chunks, which are then sent again.
"""

from __future__ import annotations

import json
import logging
import os
import sqlite3
import threading
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from itertools import islice
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.chunk_store import index
from actors.backends.chunk_store.reader import ChunkReader, chunk_path
from actors.backends.disks.disk import disk_usage, refusing, sync_path
from actors.backends.disks.file_copy import link
from actors.core.disk.usage import DiskUsage
from actors.core.files.bundle import Chunk
from actors.core.files.listing import (
    FileEntry,
    Summary,
    append_rows,
    check_page_size,
    is_digest,
    read_listing,
    read_page,
    read_root,
)
from actors.core.files.port import ChunkUsage, Missing
from actors.errors import Busy, Conflict, Corrupt, InvalidInput, NotFound

_log: Final = logging.getLogger(__name__)
_SMALL_BYTES: Final = 64 * 1024  # a chunk up to this size is stored in the index
_UNSYNCED_BYTES: Final = 64 * 1024 * 1024
_PIN_PRECISION_MS: Final = 10_000  # a pin that is used again sooner isn't rewritten
_SWEPT_AT_ONCE: Final = 1_000
_ASKED_AT_ONCE: Final = 500  # an old SQLite allows 999 parameters
_EDGES_AT_ONCE: Final = 20_000
_WAITING_EDGES: Final = 1_000
_FAILED: Final = "the node can't store files"

_Edge = tuple[str, int]  # a child's digest and size


class DiskChunks:
    """The `ChunkStore` of a data directory. `disk` measures its file system.

    The chunks may take `max_percent` of that file system.
    """

    def __init__(
        self,
        directory: Path,
        disk: Callable[[Path], DiskUsage] = disk_usage,
        max_percent: int = limits.FILES_DISK_PERCENT,
    ) -> None:
        self._max_percent = max_percent
        self._directory = directory
        self._disk = disk
        self._reader = ChunkReader(directory)
        self._lock = threading.RLock()
        self._syncing = threading.RLock()  # taken before `_lock`
        self._index: sqlite3.Connection | None = None
        self._unsynced: dict[str, int] = {}
        self._waiting_edges: list[tuple[str, _Edge]] = []
        self._used_bytes = 0
        self._has_garbage = True
        self._has_leftovers = True
        self._has_damage = True

    def close(self) -> None:
        """Sync what has arrived, so that a transfer can resume, and close the index."""
        with self._syncing, self._lock:
            self._sync()
            self._reader.close()
            if self._index is not None:
                self._index.close()
                self._index = None

    @property
    def _exists(self) -> bool:
        return self._index is not None or (self._directory / index.INDEX).exists()

    @contextmanager
    def _locked(self) -> Iterator[sqlite3.Connection]:
        with self._lock, refusing(_FAILED):
            if self._index is None:
                self._index = self._open()
            yield self._index

    def _open(self) -> sqlite3.Connection:
        self._directory.mkdir(mode=0o700, exist_ok=True)
        (self._directory / "chunks").mkdir(mode=0o700, exist_ok=True)
        db = index.open_index(self._directory)
        sync_path(self._directory)
        sync_path(self._directory.parent)
        self._used_bytes = int(db.execute("SELECT total(size_bytes) FROM chunk").fetchone()[0])
        return db

    # -- pins and marks

    def pin(self, digest: str, now_ms: int) -> None:
        """Keep the chunks of a set, durably, and note the time of its last use. Raises Busy."""
        with self._locked() as db, db:
            _pin(db, digest, now_ms)

    def unpin(self, name: str) -> None:
        """Remove a pin, unless the set is marked."""
        with self._locked() as db, db:
            db.execute("DELETE FROM pin WHERE digest = ? AND NOT is_marked", (bytes.fromhex(name),))
            self._has_garbage = True

    def mark(self, digest: str) -> Summary | None:
        """Check and sync a pinned set, and keep it until `unmark`. Return None if it is incomplete.

        Raises InvalidInput or TooLarge for a listing that breaks a rule.
        """
        missing = self.missing(digest, 1)  # adds the edges that keep the set's chunks
        if missing.digests or not self._has_valid_chunks(digest):
            return None
        self._sync()
        with self._locked() as db, db:
            return missing.summary if _mark_if_complete(db, digest) else None

    def _has_valid_chunks(self, digest: str) -> bool:
        """Return whether all chunks of a set are here. Raises InvalidInput, TooLarge."""
        try:
            entries = read_listing(digest, self.read)
        except (NotFound, Corrupt):
            return False
        pieces = ((entry.path, *piece) for entry in entries for piece in entry.pieces())
        while some := list(islice(pieces, _ASKED_AT_ONCE)):
            sizes = self._sizes([chunk for _, chunk, _ in some])
            for path, chunk, size_bytes in some:
                if chunk not in sizes:
                    return False
                if sizes[chunk] != size_bytes:
                    raise InvalidInput(f"the chunks of {path!r} don't match its size")
        return True

    def _sizes(self, digests: Sequence[str]) -> dict[str, int]:
        """Return the sizes of those of these chunks that are here."""
        marks = ", ".join("?" * len(digests))
        query = f"SELECT digest, size_bytes FROM chunk WHERE digest IN ({marks})"  # noqa: S608
        with self._locked() as db:
            rows = db.execute(query, list(map(bytes.fromhex, digests)))
            return self._unsynced | {digest.hex(): size_bytes for digest, size_bytes in rows}

    def unmark(self, digest: str) -> None:
        """Leave only a pin in place of a set's mark. It doesn't count towards `FILE_PINS`."""
        key = bytes.fromhex(digest)
        with self._locked() as db, db:
            db.execute("UPDATE pin SET is_marked = 0 WHERE digest = ?", (key,))
            db.execute("INSERT OR IGNORE INTO released VALUES (?)", (key,))

    def marked(self) -> dict[str, int]:
        """Return the time of the last use of each marked set, the oldest first."""
        if not self._exists:
            return {}
        with self._locked() as db:
            rows = db.execute("SELECT digest, used_ms FROM pin WHERE is_marked ORDER BY used_ms")
            return {digest.hex(): used_ms for digest, used_ms in rows}

    # -- what is missing

    def missing(self, digest: str, limit: int) -> Missing:
        """Return what a pinned set lacks: its root, else its pages, else the chunks of its files.

        Raises InvalidInput or TooLarge for a malformed listing.
        """
        missing = self._missing(digest, limit)
        may_be_unsynced = self._unsynced and not missing.digests
        if may_be_unsynced and self._is_marked(digest) and digest in self.damaged():
            self._sync()  # another upload has brought the lost chunks, and no `mark` follows
            return self._missing(digest, limit)
        return missing

    def _is_marked(self, digest: str) -> bool:
        with self._locked() as db:
            return db.execute(index.IS_MARKED, (bytes.fromhex(digest),)).fetchone() is not None

    def _missing(self, digest: str, limit: int) -> Missing:
        data = self._listing(digest)
        if data is None:
            return Missing([digest], 0, None)
        summary, pages = read_root(digest, data)
        self._link({digest: pages})
        lacking = self._follow(pages)
        has_listing = not lacking
        for page, _ in pages if has_listing else ():
            with self._locked() as db:
                rows = db.execute(index.MISSING_CHILDREN, (bytes.fromhex(page),))
                children = ((child.hex(), size) for child, size in rows)
                lacking.update(each for each in children if each[0] not in self._unsynced)
        return Missing(list(lacking)[:limit], sum(lacking.values()), summary, has_listing)

    def _follow(self, pages: list[_Edge]) -> dict[str, int]:
        """Add the edges of the pages that have none. Return the sizes of the missing pages."""
        lacking: dict[str, int] = {}
        entries: list[FileEntry] = []  # only to stop at their limit
        edges: dict[str, list[_Edge]] = {}
        count = 0
        for page, size_bytes in pages:
            with self._locked() as db:
                if _has_edges(db, page) and (found_bytes := self._size(db, page)) is not None:
                    check_page_size(found_bytes, size_bytes)
                    continue
            if (data := self._listing(page)) is None:
                lacking[page] = size_bytes
                continue
            check_page_size(len(data), size_bytes)
            append_rows(entries, rows := read_page(data))
            edges[page] = _pieces_of(rows)
            if (count := count + len(edges[page])) >= _EDGES_AT_ONCE:
                self._link(edges)
                edges, count = {}, 0
        self._link(edges)
        return lacking

    def _link(self, edges: dict[str, list[_Edge]]) -> None:
        with self._locked() as db, db:
            _add_new_edges(db, edges)

    def _listing(self, digest: str) -> bytes | None:
        with self._locked() as db, suppress(NotFound, Corrupt):
            return self.read(digest) if self._size(db, digest) is not None else None
        return None

    def _size(self, db: sqlite3.Connection, digest: str) -> int | None:
        query = "SELECT size_bytes FROM chunk WHERE digest = ?"
        row = db.execute(query, (bytes.fromhex(digest),)).fetchone()
        return row[0] if row is not None else self._unsynced.get(digest)

    # -- writing

    def add(self, digest: str, chunks: Sequence[Chunk]) -> None:
        """Store verified chunks that `missing` has named. Raises Conflict for any other."""
        query = "SELECT 1 FROM edge WHERE child = ?"
        with self._locked() as db:
            for chunk, _ in chunks:
                if chunk != digest and not db.execute(query, (bytes.fromhex(chunk),)).fetchone():
                    raise Conflict(
                        f"this node hasn't asked for the chunk {chunk}, or the upload has expired",
                        remedy=f"Send PUT /filesets/{digest} to learn which chunks are missing.",
                    )
            is_repair = self._is_marked(digest)
        self._write(chunks)
        if is_repair:  # no `mark` follows, which would sync the chunks
            self._sync()

    def collect(self, name: str, chunks: Sequence[Chunk]) -> None:
        """Store chunks under a pinned temporary name, while their set has no digest yet."""
        self._keep(name, ((digest, len(data)) for digest, data in chunks))
        self._write(chunks)

    def put(self, digest: str, chunks: Mapping[str, bytes], now_ms: int) -> Summary | None:
        """Pin, store and `mark` a small set that this node has packed. Raises Busy.

        The chunks include its whole listing. If they all fit into the index, one synced commit does
        everything. A result depends only on the mark, and a crash keeps all of a commit or none.
        """
        summary, pages = read_root(digest, chunks[digest])
        edges = {digest: pages} | {page: _pieces_of(read_page(chunks[page])) for page, _ in pages}
        named = {digest, *(child for children in edges.values() for child, _ in children)}
        with self._locked() as db:
            new = self._new(db, (chunk for chunk in chunks.items() if chunk[0] in named))
            with db:
                _pin(db, digest, now_ms)
                _add_new_edges(db, edges)
                added_bytes = self._add_small(db, new)
                # A listing that was already here may be damaged, so `mark` has to read it.
                is_marked = new.keys() >= edges.keys() and _mark_if_complete(db, digest)
            self._used_bytes += added_bytes
        if is_marked:
            return summary
        self._add_large(new)
        return self.mark(digest)

    def offer(self, name: str, digests: Sequence[str]) -> list[str]:
        """Keep those of these chunks that are here under a pinned name, and return the others."""
        with self._locked() as db:
            sizes = {digest: self._size(db, digest) for digest in digests}
            self._keep(name, ((digest, size) for digest, size in sizes.items() if size))
        return [digest for digest, size_bytes in sizes.items() if not size_bytes]

    def _keep(self, name: str, edges: Iterable[_Edge]) -> None:
        with self._locked() as db, db:
            self._waiting_edges += ((name, edge) for edge in edges)
            if len(self._waiting_edges) >= _WAITING_EDGES:
                self._add_waiting_edges(db)

    def _add_waiting_edges(self, db: sqlite3.Connection) -> None:
        """Add the edges of temporary names to the current transaction."""
        waiting, self._waiting_edges = self._waiting_edges, []
        for name, edge in waiting:
            _add_edges(db, name, [edge])

    def collected(self, prefix: str) -> dict[str, tuple[int, int]]:
        """Return the kept bytes and the last use of each pinned name with this prefix."""
        if not self._exists:
            return {}
        with self._locked() as db, db:
            self._add_waiting_edges(db)
            rows = db.execute(index.COLLECTED, {"prefix": bytes.fromhex(prefix)})
            return {name.hex(): (int(size), used_ms) for name, used_ms, size in rows}

    def _write(self, chunks: Sequence[Chunk]) -> None:
        with self._locked() as db:
            new = self._new(db, chunks)
            with db:
                added_bytes = self._add_small(db, new)
            self._used_bytes += added_bytes
        self._add_large(new)

    def _new(self, db: sqlite3.Connection, chunks: Iterable[Chunk]) -> dict[str, bytes]:
        return {digest: data for digest, data in chunks if self._size(db, digest) is None}

    def _add_small(self, db: sqlite3.Connection, new: Mapping[str, bytes]) -> int:
        """Add the small ones of these chunks to the current transaction, and return their size."""
        small = [(bytes.fromhex(d), data) for d, data in new.items() if _is_small(len(data))]
        if small:
            self._add_waiting_edges(db)
        db.executemany("INSERT INTO small VALUES (?, ?)", small)
        db.executemany("INSERT INTO chunk VALUES (?, ?)", [(d, len(v)) for d, v in small])
        return sum(len(data) for _, data in small)

    def _add_large(self, new: Mapping[str, bytes]) -> None:
        for digest, data in new.items():
            if not _is_small(len(data)):
                self._write_large(digest, data)
        self._sync_if_due()

    def _sync_if_due(self) -> None:
        """Sync a full group. Other writers continue meanwhile, until they have filled the next."""
        groups = self._full_groups()
        if groups and self._syncing.acquire(blocking=groups > 1):
            try:
                if self._full_groups():
                    self._sync()
            finally:
                self._syncing.release()

    def _full_groups(self) -> int:
        with self._lock:
            return sum(self._unsynced.values()) // _UNSYNCED_BYTES

    @refusing(_FAILED)
    def _write_large(self, digest: str, data: bytes) -> None:
        path = chunk_path(self._directory, digest)
        partial = path.with_name(f"{threading.get_ident()}.{os.getpid()}.part")
        path.parent.mkdir(mode=0o700, exist_ok=True)
        try:
            with partial.open("wb") as file:
                file.write(data)
                file.flush()
                # This starts the write to the disk, so that the sync finds little left to do.
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            with self._locked() as db:
                if self._size(db, digest) is None:
                    partial.replace(path)
                    self._unsynced[digest] = len(data)
                    self._used_bytes += len(data)
        finally:
            partial.unlink(missing_ok=True)

    def _sync(self) -> None:
        """Make the large chunks durable, and then list them. After a failure they are missing."""
        with self._syncing:
            with self._lock:
                group = dict(self._unsynced)
            if not group and not self._waiting_edges:
                return
            paths = [chunk_path(self._directory, digest) for digest in group]
            try:
                with refusing(_FAILED):
                    for path in (*paths, *{p.parent for p in paths}, self._directory / "chunks"):
                        sync_path(path)
                with self._locked() as db, db:
                    self._add_waiting_edges(db)
                    rows = [(bytes.fromhex(digest), size) for digest, size in group.items()]
                    db.executemany("INSERT INTO chunk VALUES (?, ?)", rows)
            except BaseException:
                with self._lock:
                    self._used_bytes -= sum(group.values())
                    self._has_leftovers = True
                raise
            finally:
                with self._lock:
                    for digest in group:
                        del self._unsynced[digest]

    # -- reading

    def read(self, digest: str) -> bytes:
        """Return a verified chunk. A damaged chunk is deleted. Raises NotFound, Corrupt."""
        try:
            return self._reader.read(digest)
        except (NotFound, Corrupt):
            if not is_digest(digest) or not self._exists:
                raise
        with self._locked() as db:  # the chunk may have arrived or been swept meanwhile
            try:
                return self._reader.read(digest)
            except (NotFound, Corrupt) as error:
                size_bytes = self._size(db, digest)
                if size_bytes is not None and digest not in self._unsynced:
                    _log.error("the chunk %s is damaged or lost: %s", digest, error.message)
                    self._delete(db, [(bytes.fromhex(digest), size_bytes)])
                    self._has_damage = True
                raise

    def damaged(self) -> list[str]:
        """Return the marked sets that lack a chunk, because a read found it damaged."""
        if not self._has_damage or not self._exists:
            return []
        with self._locked() as db:
            found = [digest.hex() for (digest,) in db.execute(index.DAMAGED_SETS)]
            self._has_damage = bool(found)
        return found

    def usage(self) -> ChunkUsage:
        """Return how much space the chunks take, and how much they may take."""
        with refusing(_FAILED):
            disk = self._disk(self._directory.parent)
        budget_bytes = disk.total * self._max_percent // 100
        return ChunkUsage(self._used_bytes, budget_bytes, disk.spare_bytes, disk.is_windows_drive)

    # -- deleting

    def freed_by(self, digests: Collection[str]) -> int:
        """Return the size of the chunks that nothing but these sets keeps."""
        if not digests:
            return 0
        with self._locked() as db:
            return int(db.execute(index.FREED_BY, (json.dumps(list(digests)),)).fetchone()[0])

    def sweep(self, before_ms: int, keep: Collection[str]) -> None:
        """Remove pins last used before a time, and then all chunks that nothing keeps."""
        if not self._exists:
            return
        with self._locked() as db, db:
            query = "SELECT digest FROM pin WHERE NOT is_marked AND used_ms < ?"
            old = [row for row in db.execute(query, (before_ms,)) if row[0].hex() not in keep]
            db.executemany("DELETE FROM pin WHERE digest = ?", old)
            db.execute("DELETE FROM released WHERE digest NOT IN (SELECT digest FROM pin)")
            has_garbage, self._has_garbage = self._has_garbage or bool(old), False
        try:
            self._sync()  # lists the chunks of every pin that has been removed so far
            if has_garbage:
                self._delete_garbage()
            if self._has_leftovers:
                self._delete_leftovers()
        except BaseException:
            self._has_garbage = True
            raise

    def _delete_garbage(self) -> None:
        with self._locked() as db, db:
            self._add_waiting_edges(db)
            while db.execute(index.DELETE_LOOSE_EDGES).rowcount:
                pass
        after = b""
        while True:
            with self._locked() as db:
                with db:
                    self._add_waiting_edges(db)  # a sender may have been told to skip their chunks
                rows = db.execute(index.LOOSE_CHUNKS, (after, _SWEPT_AT_ONCE)).fetchall()
                if not rows:
                    return
                self._delete(db, rows)
            after = rows[-1][0]

    def _delete(self, db: sqlite3.Connection, chunks: list[tuple[bytes, int]]) -> None:
        digests = [(digest,) for digest, _ in chunks]
        with db:
            db.executemany("DELETE FROM chunk WHERE digest = ?", digests)
            db.executemany("DELETE FROM small WHERE digest = ?", digests)
        for digest, size_bytes in chunks:
            self._used_bytes -= size_bytes
            if not _is_small(size_bytes):
                chunk_path(self._directory, digest.hex()).unlink(missing_ok=True)

    @refusing(_FAILED)
    def _delete_leftovers(self) -> None:
        for folder in (self._directory / "chunks").iterdir():
            with self._locked() as db:
                for path in folder.iterdir():
                    is_listed = is_digest(path.name) and self._size(db, path.name) is not None
                    if not is_listed and not path.name.endswith(f".{os.getpid()}.part"):
                        path.unlink()
        self._has_leftovers = False

    # -- backups

    def checkpoint(self, dest: Path, only: Collection[str] | None = None) -> None:
        """Copy the store or some sets into a new directory, with hard links if possible."""
        if not self._exists or (only is not None and not only):
            return
        self._sync()
        with self._locked() as db:
            dest.mkdir(mode=0o700)
            with closing(sqlite3.connect(dest / index.INDEX)) as copy:
                db.backup(copy)
                if only is not None:
                    index.keep_only(copy, only)
                query = "SELECT digest FROM chunk WHERE size_bytes > ?"
                for (key,) in copy.execute(query, (_SMALL_BYTES,)):
                    link(chunk_path(self._directory, key.hex()), chunk_path(dest, key.hex()))


def _is_small(size_bytes: int) -> bool:
    return size_bytes <= _SMALL_BYTES


def _pin(db: sqlite3.Connection, digest: str, now_ms: int) -> None:
    key = bytes.fromhex(digest)
    known = db.execute("SELECT used_ms FROM pin WHERE digest = ?", (key,)).fetchone()
    if known is None:
        (pins,) = db.execute(index.TRANSFERS).fetchone()
        if pins >= limits.FILE_PINS:
            raise Busy(
                f"this node already has {pins} unfinished transfers (FILE_PINS)",
                remedy="try again when some of them have finished or expired",
            )
        db.execute("INSERT INTO pin (digest, used_ms) VALUES (?, ?)", (key, now_ms))
    elif abs(now_ms - known[0]) >= _PIN_PRECISION_MS:
        db.execute("UPDATE pin SET used_ms = ? WHERE digest = ?", (now_ms, key))
    db.execute("DELETE FROM released WHERE digest = ?", (key,))


def _mark_if_complete(db: sqlite3.Connection, digest: str) -> bool:
    return db.execute(index.MARK_IF_COMPLETE, {"set": bytes.fromhex(digest)}).rowcount > 0


def _pieces_of(rows: Iterable[FileEntry]) -> list[_Edge]:
    return [piece for row in rows for piece in row.pieces()]


def _add_new_edges(db: sqlite3.Connection, edges: Mapping[str, list[_Edge]]) -> None:
    for parent, children in edges.items():
        if not _has_edges(db, parent):
            _add_edges(db, parent, children)


def _has_edges(db: sqlite3.Connection, parent: str) -> bool:
    query = "SELECT 1 FROM edge WHERE parent = ?"
    return db.execute(query, (bytes.fromhex(parent),)).fetchone() is not None


def _add_edges(db: sqlite3.Connection, parent: str, children: Iterable[_Edge]) -> None:
    key = bytes.fromhex(parent)
    rows = [(key, bytes.fromhex(child), size_bytes) for child, size_bytes in children]
    db.executemany("INSERT OR IGNORE INTO edge VALUES (?, ?, ?)", rows)
