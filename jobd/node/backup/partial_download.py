"""Receive a backup from another machine, in a way that survives an interruption.

    download.part/listing.json   the node's list of files
    download.part/files/         the files so far

Each piece is synced before the next is written, so a power cut can damage only the last piece. A
download therefore resumes one piece before the first missing byte.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import msgspec

from actors import limits
from actors.errors import Conflict, Corrupt
from jobd.api.views.backup_views import BackupListing
from jobd.node.backup import backup_files
from jobd.node.backup.backup_files import Origin, Progress


class PartialDownload:
    """The unfinished download in a directory of backups. Its methods raise OSError."""

    def __init__(self, directory: Path, *, without_files: bool = False) -> None:
        self._without_files = without_files
        self._directory = directory
        self._part = directory / ("download-state.part" if without_files else "download.part")
        self._note = self._part / "listing.json"
        self._files = self._part / "files"

    def interrupted(self) -> BackupListing | None:
        """Return the backup whose download was interrupted, if there is one."""
        with suppress(FileNotFoundError, msgspec.MsgspecError):
            return msgspec.json.decode(self._note.read_bytes(), type=BackupListing)
        return None

    def fetch(
        self, listing: BackupListing, read: Callable[[int], bytes], progress: Progress
    ) -> Path:
        """Download the missing bytes, and return the backup's path. Raises JobdError."""
        self._directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            with backup_files.locked_directory(self._directory, is_shared=False):
                return self._fetch(listing, read, progress)
        except BlockingIOError:
            cause = f"another download into {self._directory} is in progress"
            raise Conflict(cause, remedy="Try again when it is done.") from None

    def _fetch(
        self, listing: BackupListing, read: Callable[[int], bytes], progress: Progress
    ) -> Path:
        backup_files.check_inside("the node", listing.files)
        origin = msgspec.convert(listing.origin, Origin)
        if self.interrupted() != listing:
            with suppress(FileNotFoundError):
                shutil.rmtree(self._part)
            self._part.mkdir(mode=0o700, parents=True)
            self._note.write_bytes(msgspec.json.encode(listing))
        offset = max(0, self._received(listing) - limits.BACKUP_PIECE_BYTES)
        backup_files.need_room(self._part, sum(listing.files.values()) - offset)
        progress(offset)
        self._receive(listing, offset, read, progress)
        dest = backup_files.name_of(
            self._directory, origin, is_new=True, without_files=self._without_files
        )
        files = tuple(backup_files.measure(self._files, name) for name in listing.files)
        if {file.path: file.bytes for file in files} != listing.files:
            raise Corrupt(f"another program has changed {self._part}", remedy="Delete it.")
        backup_files.complete(self._files, dest, origin, files)
        shutil.rmtree(self._part)
        return dest

    def _received(self, listing: BackupListing) -> int:
        total = 0
        for name, size in listing.files.items():
            path = self._files / name
            present = path.stat().st_size if path.exists() else 0
            total += min(present, size)
            if present < size:
                break
        return total

    def _receive(
        self, listing: BackupListing, offset: int, read: Callable[[int], bytes], progress: Progress
    ) -> None:
        piece, end = memoryview(b""), 0
        for name, size in listing.files.items():
            start, end, path = end, end + size, self._files / name
            path.parent.mkdir(parents=True, exist_ok=True)
            with path.open("ab") as file:
                file.truncate(min(offset - start, size))
                while offset < end:
                    piece = piece or memoryview(read(offset))
                    if not piece:
                        raise Corrupt(f"the node sent only a part of {name}", remedy="Try again.")
                    count = file.write(piece[: end - offset])
                    file.flush()
                    os.fsync(file.fileno())
                    piece, offset = piece[count:], offset + count
                    progress(count)
