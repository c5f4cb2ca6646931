"""Tell whether your files differ from a stored copy. Every command decides that here."""

from __future__ import annotations

import stat
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path

from actors.core.files.listing import FileEntry
from actors.folders.packing import pack
from actors.folders.walking import Found
from jobd.files.downloads.received import Received
from jobd.files.sources import Source, select


def differences(stored: Iterable[FileEntry], local: Iterable[FileEntry]) -> dict[str, str]:
    """Return `added`, `changed` or `removed` for each file that differs between two sets."""
    old, new = _contents(stored), _contents(local)
    words = dict.fromkeys(old.keys() - new.keys(), "removed")
    words |= dict.fromkeys(new.keys() - old.keys(), "added")
    return words | {path: "changed" for path in old.keys() & new.keys() if old[path] != new[path]}


def _contents(entries: Iterable[FileEntry]) -> dict[str, object]:
    return {
        entry.path: (entry.chunks, entry.is_executable, entry.target)
        for entry in entries
        if entry.kind != "directory"
    }


def edits_in(source: Source, stored: Sequence[FileEntry]) -> set[Path]:
    """Return the local files in which a source differs from its stored set, apart from downloads.

    A file is read only if it has its old size, but a new time. Raises InvalidInput, TooLarge.
    """
    sizes = {entry.path: entry.size_bytes for entry in stored if entry.kind == "file"}

    def has_other_size(file: Found) -> bool:
        return stat.S_ISREG(file.stat.st_mode) and file.stat.st_size != sizes.get(file.path)

    found, digests = select(source).found, source.digests()
    read = pack((file for file in found if not has_other_size(file)), cache=digests, strict=False)
    digests.save()
    paths = {file.path for file in found if has_other_size(file)}
    paths.update(differences(stored, read.entries))
    if source.name:
        return {source.path} if paths else set()
    return _without_downloads({source.path / path for path in paths})


def _without_downloads(files: set[Path]) -> set[Path]:
    """A download is recorded for its destination, which may be any folder above the file."""
    received_in = cache(Received)

    def is_download(file: Path, folder: Path) -> bool:
        received, path = received_in(folder), "/".join(file.parts[len(folder.parts) :])
        return path in received and received.job_of(path) is not None

    return {file for file in files if not any(is_download(file, top) for top in file.parents)}
