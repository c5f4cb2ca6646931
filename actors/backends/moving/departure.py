"""Read a whole job folder as a file set, without a second copy on the disk."""

from __future__ import annotations

import io
import os
import stat
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path, PurePosixPath

import msgspec
from msgspec.structs import replace

from actors.backends.engine_folders import Connect, unlock
from actors.backends.secret_files import delete_secret_files
from actors.backends.sent_files import SENT, read_sent, stamp_of
from actors.backends.work_directories import WorkDirectories
from actors.core.files.kept import Selection
from actors.core.files.listing import FileEntry, check_size
from actors.core.files.patterns import Patterns
from actors.core.files.saved_state import CHECKPOINT, MANIFEST, Row
from actors.core.files.work_port import FILES, Check
from actors.errors import InvalidInput, Unavailable
from actors.folders.in_place import ArchiveInPlace
from actors.folders.packing import Found, Packed, Progress, is_folder, pack, split, walk


def parts_of(work: WorkDirectories, folder: str) -> dict[str, Path]:
    """Return the existing parts of a job folder that make up its saved state."""
    top = work.path(folder)
    parts = {CHECKPOINT: work.checkpoint(folder), FILES: top / FILES, SENT: top / SENT}
    return {name: path for name, path in parts.items() if os.path.lexists(path)}


class Departure:
    """Implements `InPlace`. It raises JobdError or OSError rather than leave any data out."""

    def __init__(
        self, work: WorkDirectories, connect: Connect, selection: Selection, progress: Progress
    ) -> None:
        self._connect, self._progress = connect, progress
        self._parts = parts_of(work, selection.attempt)
        self._sent = read_sent(work.path(selection.attempt))
        self._in_memory: dict[str, bytes] = {}
        self._in_archive: dict[str, ArchiveInPlace] = {}
        delete_secret_files(work.path(selection.attempt))
        rows, files = self._describe(selection.patterns)
        entries = [self._held(MANIFEST, msgspec.msgpack.encode(rows))]
        readable, private = [], {}
        for name, found in files.items():
            if found.path == SENT:
                entries.append(self._held(name, msgspec.msgpack.encode(self._sent)))
            elif os.access(found.source, os.R_OK):
                readable.append(found._replace(path=name))
            else:
                private[found.path] = name
        entries += (*self._through_engine(private), *pack(readable, progress=progress).entries)
        self.packed = Packed(entries, [], {each.path: each.source for each in readable})

    def _check(self) -> None:
        self._progress(0)

    def _describe(self, datasets: Sequence[str]) -> tuple[list[Row], dict[str, Found]]:
        """Return the manifest, and the files by their names in the set."""
        rows: list[Row] = []
        files: dict[str, Found] = {}
        first_paths: dict[tuple[int, int], bytes] = {}
        for found in sorted(self._find(datasets), key=lambda each: each.path.split("/")):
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
            for found in walk(top, name):
                self._check()
                if name != FILES or not self._unsend(found, datasets):
                    entries.append(found)
                    check_size(len(entries), 0)
        return entries

    def _unsend(self, found: Found, datasets: Sequence[str]) -> bool:
        """Return whether an entry is part of a dataset, and if so, let the next node add it."""
        path = found.path.partition("/")[2]
        if is_folder(found.stat) or not any(map(PurePosixPath(path).is_relative_to, datasets)):
            return False
        if self._sent.find(path, stamp_of(found.stat)) is None:
            return False
        self._sent.files.pop(path, None)
        self._sent = replace(self._sent, sources="")
        return True

    def _link(self, row: Row, target: str) -> Row:
        for name, top in self._parts.items():
            for prefix in map(str, (top, top.resolve())):
                if f"{target}/".startswith(f"{prefix}/"):
                    inside = name + target.removeprefix(prefix)
                    return replace(row, target=os.fsencode(inside), is_rebased=True)
        return replace(row, target=os.fsencode(target))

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
