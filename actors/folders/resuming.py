"""Find the parts of a file set that a directory has already, so that a download can resume."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from actors.core.files.listing import FileEntry, digest_of
from actors.errors import Conflict


class Present(NamedTuple):
    """The paths that are complete, and the number of good chunks in each partial file."""

    complete: set[str]
    started: dict[str, int]

    def missing_pieces(self, entry: FileEntry) -> list[tuple[str, int]]:
        """Return the digest and the size of each chunk of a file that is still needed."""
        if entry.path in self.complete:
            return []
        return list(entry.pieces())[self.started.get(entry.path, 0) :]


def partial_of(place: Path) -> Path:
    """Return the name under which a file is downloaded, and stays if the download is cut short."""
    return place.with_name(f".jobd-{digest_of(os.fsencode(place.name))[:16]}.part")


def survey(entries: Iterable[FileEntry], directory: Path, *, overwrite: bool) -> Present:
    """Compare a directory with entries. Without `overwrite`, raise Conflict if a file differs."""
    present = Present(set(), {})
    for entry in entries:
        place = directory / entry.path
        if entry.kind == "directory":
            continue
        if _is_complete(entry, place):
            present.complete.add(entry.path)
        elif not overwrite and os.path.lexists(place):
            raise Conflict(f"{place} already exists with different contents; nothing was written")
        elif len(entry.chunks) > 1:
            present.started[entry.path] = _good_chunks(entry, partial_of(place))
    return present


def _is_complete(entry: FileEntry, place: Path) -> bool:
    try:
        if entry.kind == "link":
            return os.readlink(place) == entry.target  # noqa: PTH115 - a Path would normalize it
        status = place.lstat()
    except (OSError, ValueError):
        return False
    is_alike = stat.S_ISREG(status.st_mode) and status.st_size == entry.size_bytes
    return is_alike and _good_chunks(entry, place) == len(entry.chunks)


def _good_chunks(entry: FileEntry, place: Path) -> int:
    """Return how many chunks at the start of a file match those of an entry."""
    good = 0
    with suppress(OSError, ValueError):
        if stat.S_ISREG(place.lstat().st_mode):
            with place.open("rb") as file:
                for digest, size_bytes in entry.pieces():
                    if digest_of(file.read(size_bytes)) != digest:
                        break
                    good += 1
    return good
