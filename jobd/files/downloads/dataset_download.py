"""Download a dataset into a new folder, which gets its name only when it is complete.

Until then the folder is named NAME.SET.OWNER.part. A later download resumes by renaming it to its
own random OWNER, so two downloads never create files in the same folder.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from actors.core.files.listing import FileEntry, Read
from actors.core.files.packs import is_packed
from actors.errors import Conflict, InvalidInput, JobdError
from actors.folders.dataset_reading import local_members
from actors.folders.dataset_resuming import keep_sound_files, keep_sound_packs
from actors.folders.dataset_writing import PackPosition, pieces_from, write_packs
from actors.folders.unpacking import unpack, write_error
from actors.folders.walking import is_folder
from jobd.files.downloads.download import Piece, ReadChunks, fetch_chunks, fetch_listing, next_chunk
from jobd.files.transfer import Progress, counting


def download_dataset(
    read_chunks: ReadChunks, digest: str, folder: Path, progress: Progress | None = None
) -> None:
    """Raises Conflict if the folder exists, Corrupt, InvalidInput, and ReadOnly for a full disk."""
    if os.path.lexists(folder):
        raise Conflict(f"{folder} already exists")
    entries = fetch_listing(read_chunks, digest)
    unfinished = _unfinished(folder, digest)
    try:
        _take_over(folder, unfinished, digest)
        _complete(read_chunks, entries, unfinished, progress)
        unfinished.rename(folder)
    except OSError as error:
        raise write_error(folder, error) from error
    except JobdError as error:
        with suppress(OSError):
            unfinished.rmdir()
        if unfinished.exists():
            error.remedy = f"{error.remedy} The partial download is in {unfinished}.".strip()
        raise


def _unfinished(folder: Path, digest: str) -> Path:
    return folder.with_name(f"{folder.name}.{digest[-12:]}.{os.urandom(4).hex()}.part")


def _take_over(folder: Path, unfinished: Path, digest: str) -> None:
    """Create `unfinished` from this user's earlier download, and delete those of other contents."""
    name = re.compile(re.escape(folder.name) + r"\.([0-9a-f]{12})\.[0-9a-f]{8}\.part")
    unfinished.mkdir(parents=True)
    user = unfinished.stat().st_uid
    for earlier in sorted(folder.parent.glob("*.part")):
        if earlier == unfinished or not (match := name.fullmatch(earlier.name)):
            continue
        if not is_folder(status := earlier.lstat()) or status.st_uid != user:
            continue
        if digest.endswith(match[1]) and not any(unfinished.iterdir()) and _can_scan(earlier):
            unfinished.rmdir()
            earlier.rename(unfinished)
        else:  # renamed first, so that a download that still runs can't finish with missing files
            shutil.rmtree(earlier.rename(_unfinished(folder, match[1])))


def _can_scan(folder: Path) -> bool:
    special: list[str] = []
    try:
        for _ in local_members(str(folder), special.append):
            pass
    except InvalidInput:  # somebody has added a name or a link that no dataset can have
        return False
    return not special


def _complete(
    read_chunks: ReadChunks, entries: Sequence[FileEntry], folder: Path, progress: Progress | None
) -> None:
    checked = counting(progress, "reading", sum(entry.size_bytes for entry in entries))
    if not is_packed(entries):
        present = keep_sound_files(entries, folder, checked)
        missing = [piece for entry in entries for piece in present.missing_pieces(entry)]
        read = _reader(read_chunks, missing, progress)
        unpack(entries, folder, read, overwrite=True, present=present)
        return
    start = PackPosition()
    if any(folder.iterdir()):
        indexes = pieces_from(entries, PackPosition(len(entries)))
        start = keep_sound_packs(entries, folder, _reader(read_chunks, indexes, None), checked)
    write_packs(entries, folder, _reader(read_chunks, pieces_from(entries, start), progress), start)


def _reader(read_chunks: ReadChunks, pieces: Sequence[Piece], progress: Progress | None) -> Read:
    """Return a function that reads these chunks, in this order."""
    chunks = fetch_chunks(read_chunks, pieces)
    count = counting(progress, "receiving", sum(size_bytes for _, size_bytes in pieces))

    def read(wanted: str) -> bytes:
        data = next_chunk(chunks, wanted)
        count(len(data))
        return data

    return read
