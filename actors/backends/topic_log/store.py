"""Change the catalog of replicas through the journal, and track files to be synced or removed.

- Batches are written to their segment first, where a full disk rejects them, and then to the
  journal. Readers see them once they are durable in the journal.
- The journal switches files when it is full or old. A switch first syncs the previous generation's
  segments, which background upkeep has usually done already. The journal therefore stays bounded
  however busy upkeep is.
- A file is removed only when the commit that drops it is durable and no reader is using it.
- After a failed sync, or any error other than a full disk, no further change is made.

Locks are taken in this order: `freeing`, `writing`, then `reading` or `_syncing`.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Final

import google_crc32c

from actors import limits
from actors.backends.disks.disk import NO_ROOM, Disk, refusal
from actors.backends.topic_log.catalog import (
    NO_COPY,
    Change,
    Commit,
    Copy,
    Extent,
    Segment,
    applied,
    snapshot,
)
from actors.backends.topic_log.journal import Entry, Journal, encode_entry, fatal
from actors.backends.topic_log.open_files import OpenFiles
from actors.backends.topic_log.recovery import recover
from actors.backends.topic_log.segments import Piece
from actors.errors import StorageFailed

_TURN_SHARE: Final = 8  # upkeep turns a journal that has this part of its bound
_TURN_TIDIES: Final = 10  # or has had an entry for this many calls


class Draft:
    """Changes that are not durable yet. Each sees those before it."""

    def __init__(self, copies: dict[str, Copy], files: OpenFiles) -> None:
        self.files = files
        self.changes: list[Change] = []
        self.pieces: list[Piece] = []
        self.changed: dict[str, Copy | None] = {}
        self.dropped: list[str] = []
        self._copies = copies

    def copy(self, partition: str) -> Copy:
        """Return a copy as it will be."""
        return self.changed.get(partition, self._copies.get(partition)) or NO_COPY

    def change(self, change: Change) -> None:
        """Add a change."""
        partition = change.partition
        self.changed[partition], dropped = applied(self.copy(partition), change)
        self.dropped += [name for segment in dropped for name in segment.names(partition)]
        self.changes.append(change)

    def write(self, piece: Piece) -> None:
        """Write to a segment before the journal, so a full disk shows here. Raises OSError."""
        self.pieces.append(piece)
        self.files.get(piece.name, is_new=piece.at == 0).write_at(piece.at, piece.data)


class Store:
    """Any thread may look a copy up in `copies`; with `writing` it may go through them."""

    def __init__(self, directory: Path, disk: Disk, journal_bytes: int) -> None:
        self.directory = directory
        self.disk = disk
        self.copies: dict[str, Copy] = {}
        self.freeing = threading.Lock()
        self.writing = threading.RLock()
        self.reading = threading.Lock()
        self.read_files = OpenFiles(directory, disk)
        self._syncing = threading.Lock()
        self._write_files = OpenFiles(directory, disk)
        self._journal = Journal(directory, disk)
        self._journal_bytes = journal_bytes
        self.next_number = 1
        self._unsynced: set[str] = set()  # files with extents in this turn of the journal
        self._behind: set[str] = set()  # and in the turn before
        self._garbage: list[str] = []
        self._tidies = 0
        self._failed: StorageFailed | None = None

    def open(self) -> None:
        """Recover. Raises DataDirectory, ReadOnly, StorageFailed."""
        with self.guarded():
            found = recover(self.directory, self.disk, self._journal)
        self.copies, self.next_number = found.copies, found.next_number
        self._unsynced, self._behind = found.unsynced, set(found.unsynced)
        self._garbage = found.garbage
        if found.lost:
            with self.drafting() as draft:
                for partition in found.lost:
                    draft.change(Change(partition, None))
        self.free()  # before a number that a write which was cut short has used is used again

    @property
    def is_used(self) -> bool:
        """Whether this node has ever had a copy."""
        return self._journal.exists

    def disk_bytes(self) -> int:
        """Return the size of all copies."""
        copies = list(self.copies.values())
        return sum(segment.disk_bytes for copy in copies for segment in copy.segments)

    def _snapshot(self) -> Entry:
        return encode_entry(snapshot(self.copies, self.next_number))

    @contextmanager
    def guarded(self) -> Iterator[None]:
        """Raise ReadOnly for a full disk. After any other error, always raise StorageFailed."""
        if self._failed is not None:
            raise self._failed
        try:
            yield
        except OSError as error:
            failure = refusal(f"topics in {self.directory}", error)
            if isinstance(failure, StorageFailed):
                self._failed = failure
            raise failure from error

    # -- changes

    def new_segment(self) -> Segment:
        """Return an empty segment with a number of its own."""
        with self.writing:
            self.next_number += 1
            return Segment(self.next_number - 1)

    @contextmanager
    def drafting(self) -> Iterator[Draft]:
        """Make all changes of a draft durable, or none. Raises ReadOnly, StorageFailed."""
        with self.writing, self.guarded():
            if not self._journal.exists:
                self._journal.create(self._snapshot())
            draft = Draft(self.copies, self._write_files)
            try:
                yield draft
                if draft.changes:
                    self._commit(draft)
            except OSError as error:
                if error.errno in NO_ROOM:
                    self.discard([piece.name for piece in draft.pieces if piece.at == 0])
                raise

    def discard(self, names: Sequence[str]) -> None:
        """Have files that no copy has removed by the next upkeep."""
        with self.writing:
            self._garbage += names

    def _commit(self, draft: Draft) -> None:
        pieces = draft.pieces
        extents = [Extent(n, at, len(data), google_crc32c.value(data)) for n, at, data in pieces]
        commit = Commit(self.next_number, draft.changes, extents)
        entry = encode_entry(commit, [piece.data for piece in pieces])
        self._make_room(entry)
        self._journal.append(entry)
        self._unsynced.update(piece.name for piece in pieces)
        self._garbage += draft.dropped
        for partition, copy in draft.changed.items():
            if copy is None:
                self.copies.pop(partition, None)
            else:
                self.copies[partition] = copy

    def _make_room(self, entry: Entry) -> None:
        """Grow or turn the journal. Only an entry without records may use its spare room."""
        journal, spare = self._journal, limits.TOPIC_JOURNAL_SPARE_BYTES
        if journal.used_bytes and journal.used_bytes + entry.size > self._journal_bytes:
            self._turn()
        if journal.has_room(entry.size + spare):
            return
        try:
            journal.reserve(entry.size + 2 * spare)
        except OSError as error:
            if error.errno not in NO_ROOM:
                raise
            needed = entry.size + (spare if entry.extents else 0)
            if not journal.has_room(needed) and journal.used_bytes:
                self._turn()
            if not journal.has_room(needed):
                raise

    # -- upkeep

    def settle(self, *, at_once: bool = False) -> None:
        """Turn the journal if that is due, and sync the segments of its last turn."""
        journal = self._journal
        self._sync_behind()
        with self.writing, self.guarded():
            self._tidies = self._tidies + 1 if journal.used_bytes else 0
            is_large = journal.used_bytes * _TURN_SHARE >= self._journal_bytes
            if journal.used_bytes and (at_once or is_large or self._tidies >= _TURN_TIDIES):
                self._turn()
        self._sync_behind()
        with self.writing, self.guarded():
            if not self._behind:
                journal.release()

    def _turn(self) -> None:
        self._sync_behind()
        self._journal.turn(self._snapshot())
        with self._syncing:
            self._behind, self._unsynced, self._tidies = self._unsynced, set(), 0

    def _sync_behind(self) -> None:
        with self._syncing, self.guarded():
            self.sync(sorted(self._behind))
            self._behind = set()

    def sync(self, names: Sequence[str]) -> None:
        """Make files and their names durable, but for those that were removed. Raises OSError."""
        paths = [self.directory / name for name in names]
        with fatal("fdatasync"):
            for path in paths:
                with suppress(FileNotFoundError), closing(self.disk.open(path)) as file:
                    file.sync()
            for directory in sorted({parent for path in paths for parent in path.parents[:2]}):
                with suppress(FileNotFoundError):
                    self.disk.sync_dir(directory)

    def free(self) -> None:
        """Remove the files that no copy has any more, and directories without a file."""
        with self.freeing, self.guarded():
            with self.writing:
                names, self._garbage = self._garbage, []
                self._write_files.forget(names)
            if names:
                with self.reading:
                    self.read_files.forget(names)
            for name in names:
                (self.directory / name).unlink(missing_ok=True)
            for partition in {name.partition("/")[0] for name in names}:
                with self.writing, suppress(OSError):
                    (self.directory / partition).rmdir()

    def close(self) -> None:
        """Release the files; nothing can be changed from now on."""
        with self.writing, self.reading:
            self._failed = self._failed or StorageFailed(f"{self.directory} is closed")
            self._journal.close()
            self._write_files.close()
            self.read_files.close()
