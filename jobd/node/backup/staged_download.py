"""Serve a staged backup to another machine, as the bytes of all its files in a row."""

from __future__ import annotations

import bisect
import itertools
from pathlib import Path

import msgspec

from actors import limits
from jobd.api.views.backup_views import BackupListing
from jobd.node.backup.backup_files import ORIGIN, files_below


class StagedDownload:
    """The files of a staged backup. Creating it and reading from it block, and raise OSError."""

    def __init__(self, backup_id: str, path: Path) -> None:
        names = [name for name in map(str, files_below(path)) if name != ORIGIN]
        sizes = {name: (path / name).stat().st_size for name in names}
        origin = msgspec.json.decode((path / ORIGIN).read_bytes())
        self.listing = BackupListing(backup_id, origin, sizes)
        self._paths = [path / name for name in names]
        self._starts = [0, *itertools.accumulate(sizes.values())]

    def read(self, offset: int) -> bytes:
        """Return up to BACKUP_PIECE_BYTES from an offset."""
        end, parts = min(offset + limits.BACKUP_PIECE_BYTES, self._starts[-1]), []
        while offset < end:
            index = bisect.bisect_right(self._starts, offset) - 1
            length = min(end, self._starts[index + 1]) - offset
            with self._paths[index].open("rb") as file:
                file.seek(offset - self._starts[index])
                parts.append(file.read(length))
            if len(parts[-1]) != length:
                raise OSError(f"{file.name} has shrunk")
            offset += length
        return b"".join(parts)
