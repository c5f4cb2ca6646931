"""Read a whole job folder as a file set, without a second copy on the disk."""

from __future__ import annotations

import io
import os
import stat
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path, PurePosixPath
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors.backends.engines.engine_files import Connect, unlock
from actors.backends.job_folders.secret_files import secret_paths
from actors.backends.job_folders.sent_files import SENT, read_sent, stamp_of
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.files.kept import Selection, is_workspace
from actors.core.files.listing import FileEntry, check_size
from actors.core.files.patterns import Patterns
from actors.core.files.saved_state import ASIDE, CHECKPOINT, MANIFEST, EarlierCopy, Row
from actors.core.files.settling import Cut, Stamps, folders_of, is_log
from actors.core.files.work_port import FILES, FROM_IMAGE, Check
from actors.errors import InvalidInput, NotFound, Unavailable
from actors.folders.collecting import as_seen_by_job
from actors.folders.in_place import ArchiveInPlace, is_inside
from actors.folders.packing import READ_FLAGS, FileChanged, Packed, Progress, Store, split
from actors.folders.state_archive import path_inside
from actors.folders.walking import Found, Skipped, is_folder, reading, walk


def parts_of(work: WorkDirectories, folder: str) -> dict[str, Path]:
    """Return the existing parts of a job folder that make up its saved state."""
    top = work.path(folder)
    parts = {CHECKPOINT: work.checkpoint(folder)} | {e: top / e for e in (FILES, SENT, FROM_IMAGE)}
    return {name: path for name, path in parts.items() if os.path.lexists(path)}


def stamps_of(work: WorkDirectories, connect: Connect, folder: str, check: Check) -> Stamps:
    """Return the size and the time of each file in the saved state of a running job."""
    stamps: dict[str, tuple[int, float]] = {}
    for name, top in parts_of(work, folder).items():
        unlock(top, connect, check)
        for found in walk(top, name, skipped=[]):
            check()
            check_size(len(stamps), 0)
            if not is_folder(found.stat) and name != SENT:
                stamps[found.path] = found.stat.st_size, found.stat.st_mtime
    return stamps


def _entry(found: Found, size_bytes: int, store: Store | None, progress: Progress) -> FileEntry:
    """Read the first bytes of a file."""
    with reading(found.source), os.fdopen(os.open(found.source, READ_FLAGS), "rb") as file:
        is_same = os.path.samestat(os.fstat(file.fileno()), found.stat)
        chunks = split(file.read, size_bytes, store, progress) if is_same else None
    if chunks is None:
        raise FileChanged(found.source)
    return FileEntry(found.path, "file", size_bytes, chunks)


class Snapshot(NamedTuple):
    """The files to take from a running job and from its `earlier` copy. `store` gets all chunks."""

    cut: Cut
    earlier: EarlierCopy | None
    store: Store


class Departure:
    """Implements `InPlace`. It raises JobdError or OSError rather than leave any data out.

    For a `snapshot`, the job may be running. The caller must then check that the files of its cut
    haven't changed meanwhile.
    """

    def __init__(
        self,
        work: WorkDirectories,
        connect: Connect,
        selection: Selection,
        progress: Progress,
        snapshot: Snapshot | None = None,
    ) -> None:
        self._connect, self._progress = connect, progress
        self._snapshot, store = snapshot, snapshot.store if snapshot else None
        self._directory = work.path(selection.attempt)
        self._parts = parts_of(work, selection.attempt)
        if is_workspace(selection.attempt) and FILES not in self._parts:
            raise NotFound("the workspace's folder is missing on its node")
        if selection.is_aside:
            self._parts = {each.name: each for each in self._directory.glob(f"{ASIDE}*")}
        self._sent = read_sent(self._directory)
        self._in_memory: dict[str, bytes] = {}
        self._in_archive: dict[str, ArchiveInPlace] = {}
        found_now = self._find(selection.patterns)
        found_now, kept = self._with_earlier(found_now, snapshot) if snapshot else (found_now, {})
        rows, files = self._describe(found_now)
        entries = []
        for row, entry in kept.values():
            entries += [replace(entry, path=str(len(rows)))] if entry else []
            rows.append(row)
        entries.append(self._held(MANIFEST, msgspec.msgpack.encode(rows)))
        readable, private, lengths = [], {}, dict(snapshot.cut.lengths if snapshot else ())
        for name, found in sorted(files.items(), key=lambda each: not is_log(each[1].path)):
            if found.path == SENT:
                entries.append(self._held(name, msgspec.msgpack.encode(self._sent)))
            elif os.access(found.source, os.R_OK):
                size_bytes = min(found.stat.st_size, lengths.get(found.path, found.stat.st_size))
                readable.append((found._replace(path=name), size_bytes))
            else:
                private[found.path] = name
        check_size(0, sum(each.stat.st_size for each in files.values()))
        entries += [_entry(*each, store, progress) for each in readable]
        entries += self._through_engine(private)
        if store is not None:
            try:
                for digest in (*self._in_memory, *self._in_archive):
                    store(digest, self.read(digest, self._check))
            finally:
                self.rest()
        self.packed = Packed(entries, [], {each.path: each.source for each, _ in readable})

    def _check(self) -> None:
        self._progress(0)

    def _with_earlier(
        self, found: list[Found], snapshot: Snapshot
    ) -> tuple[list[Found], dict[str, tuple[Row, FileEntry | None]]]:
        """Return what a snapshot reads from the disk, and store what it keeps of the last copy."""
        cut, earlier, store = snapshot
        earlier_rows = earlier.rows() if earlier else {}
        rows = {os.fsdecode(path): row for path, row in earlier_rows.items()}
        earlier_files = [path for path, (row, _) in rows.items() if not stat.S_ISDIR(row.mode)]
        kept = cut.kept(earlier_files) - {SENT}
        for held in cut.held - kept:
            top, _, path = held.partition("/")
            if top == FILES and path in self._sent.files:  # its previous version is the sent one
                self._send_again(path)
        for file in found:
            if file.path not in kept:
                continue
            is_same = rows[file.path][0].modified_ns == file.stat.st_mtime_ns
            if is_same or is_folder(file.stat):  # reading the disk is cheaper than a download
                kept.remove(file.path)
        unread = {*kept, *cut.emptied({*cut.taken, *kept})}
        found = [file for file in found if file.path not in unread]
        kept |= folders_of(kept) - {file.path for file in found if is_folder(file.stat)}
        kept_rows = {path: rows[path] for path in sorted(kept)}
        entries = [entry for _, entry in kept_rows.values() if entry]
        for digest in {chunk for entry in entries for chunk in entry.chunks}:
            assert earlier is not None, "it has these rows"
            store(digest, earlier.read(digest))
        return [file for file in found if file.path not in kept], kept_rows

    def _describe(self, entries: list[Found]) -> tuple[list[Row], dict[str, Found]]:
        """Return the manifest, and the files by their names in the set."""
        rows: list[Row] = []
        files: dict[str, Found] = {}
        first_paths: dict[tuple[int, int], bytes] = {}
        for found in sorted(entries, key=lambda each: each.path.split("/")):
            status, path = found.stat, os.fsencode(found.path)
            row = Row(path, status.st_mode, status.st_mtime_ns, (status.st_uid, status.st_gid))
            if stat.S_ISLNK(row.mode):
                row = self._link(row, os.readlink(found.source))  # noqa: PTH115 - as it is written
            elif stat.S_ISREG(row.mode):
                if (first := first_paths.setdefault((status.st_dev, status.st_ino), path)) == path:
                    files[str(len(rows))] = found
                else:
                    row = replace(row, target=first)
            elif stat.S_ISBLK(row.mode) or stat.S_ISCHR(row.mode):
                raise InvalidInput(f"{found.path!r} is a device")
            rows.append(row)
        return rows, files

    def _find(self, datasets: Sequence[str]) -> list[Found]:
        entries: list[Found] = []
        for name, top in self._parts.items():
            if top.is_symlink():
                raise InvalidInput(f"the job has replaced {top} with a link")
            unlock(top, self._connect, self._check)
            real = top.parent.resolve() / top.name
            skipped: list[Skipped] = []
            for found in walk(top, name, self._is_taken, skipped if self._snapshot else None):
                self._check()
                at_real = found._replace(source=f"{real}{found.source.removeprefix(str(top))}")
                if self._snapshot and not is_inside(real, at_real):
                    raise FileChanged(found.source)
                if name != FILES or not self._unsend(found, datasets):
                    entries.append(found)
                    check_size(len(entries), 0)
            for path, reason in skipped:  # a file that has just been deleted doesn't count
                if os.path.lexists(top / path.partition("/")[2]):
                    raise InvalidInput(f"{path}: {reason}")
        secrets = {f"{FILES}/{path}" for path in secret_paths(self._directory)}
        return [each for each in entries if each.path not in secrets]

    def _is_taken(self, path: str, is_a_folder: bool) -> bool:
        return is_a_folder or self._snapshot is None or path in self._snapshot.cut.taken

    def _unsend(self, found: Found, datasets: Sequence[str]) -> bool:
        """Return whether an entry is part of a dataset, and if so, let the next node add it."""
        path = found.path.partition("/")[2]
        if is_folder(found.stat) or not any(map(PurePosixPath(path).is_relative_to, datasets)):
            return False
        if self._sent.find(path, stamp_of(found.stat)) is None:
            return False
        self._send_again(path)
        return True

    def _send_again(self, path: str) -> None:
        self._sent.files.pop(path, None)
        self._sent = replace(self._sent, sources="")

    def _link(self, row: Row, target: str) -> Row:
        parts = {name: as_seen_by_job(top) for name, top in self._parts.items()}
        inside = path_inside(target, parts)
        return replace(row, target=os.fsencode(inside or target), is_rebased=bool(inside))

    def _held(self, name: str, data: bytes) -> FileEntry:
        chunks = split(io.BytesIO(data).read, len(data), self._in_memory.__setitem__, None)
        return FileEntry(name, "file", len(data), chunks or ())

    def _through_engine(self, names: Mapping[str, str]) -> Iterator[FileEntry]:
        """Yield the files that only a container's user can read, given their names by path."""
        lacking = dict(names)
        for part in sorted({path.partition("/")[0] for path in names}):
            try:
                open_archive = partial(self._connect().directory_archive, self._parts[part])
            except Unavailable:
                break
            archive = ArchiveInPlace(open_archive, Patterns(["."]), self._progress)
            for entry in archive.packed.entries:
                if name := lacking.pop(f"{part}/{entry.path}", ""):
                    self._in_archive |= dict.fromkeys(entry.chunks, archive)
                    yield replace(entry, path=name)
        if lacking:
            raise InvalidInput(f"the node's user can't read {min(lacking)!r}")

    def read(self, digest: str, check: Check) -> bytes:
        """Return a chunk. The receiving node checks its digest."""
        if digest in self._in_archive:
            return self._in_archive[digest].read(digest, check)
        return self._in_memory.get(digest) or self.packed.read_unverified(digest)

    def rest(self) -> None:
        """Close the engine's archives."""
        for archive in set(self._in_archive.values()):
            archive.rest()
