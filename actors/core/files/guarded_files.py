"""Tell a function's process which of its sent files must keep their contents.

The node adds a list to the files of a call or of its reused worker. The list has the digests of
each file's chunks, so the process needn't read a file unless a call has touched it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import msgspec

from actors.core.files.listing import FileEntry, Read, digest_of
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import is_bytecode_or_metadata
from actors.core.python.variables import ARGUMENT_FILES, GUARDED_FILES
from actors.core.python.worker_settings import guards_files
from actors.limits import FILE_CHUNK_BYTES
from actors.model.spec import JobSpec

_SQLITE_LOGS: Final = ("-wal", "-journal")
_SQLITE_HELPERS: Final = (*_SQLITE_LOGS, "-shm")


def guarded_files(spec: JobSpec, entries: Sequence[FileEntry]) -> list[FileEntry]:
    """Return the sent files whose change fails a call."""
    if not guards_files(spec):
        return []
    returning = Patterns((ARGUMENT_FILES, *(spec.artifacts.paths if spec.artifacts else ())))
    changed_by_reading = _changed_by_reading(entries)
    return [
        entry
        for entry in entries
        if entry.kind == "file" and entry.path not in changed_by_reading
        if not (returning.covers(entry.path) or is_bytecode_or_metadata(entry.path))
    ]


def _changed_by_reading(entries: Sequence[FileEntry]) -> set[str]:
    """Even a reader uses SQLite's helper files, and moves their contents into the database."""
    paths = set()
    for entry in entries:
        if entry.path.endswith(_SQLITE_HELPERS):
            paths.add(entry.path)
        if entry.path.endswith(_SQLITE_LOGS) and entry.size_bytes:
            paths.add(entry.path.rpartition("-")[0])
    return paths


def with_guard_list(
    spec: JobSpec, entries: Sequence[FileEntry], read: Read
) -> tuple[Sequence[FileEntry], Read]:
    """Return the files of a working directory with the list, and the function that reads them."""
    if not (guarded := guarded_files(spec, entries)):
        return entries, read
    text = msgspec.json.encode({entry.path: entry.chunks for entry in guarded})
    pieces = [text[at : at + FILE_CHUNK_BYTES] for at in range(0, len(text), FILE_CHUNK_BYTES)]
    chunks = {digest_of(piece): piece for piece in pieces}
    listed = FileEntry(GUARDED_FILES, size_bytes=len(text), chunks=tuple(chunks))
    return [listed, *entries], lambda digest: chunks.get(digest) or read(digest)
