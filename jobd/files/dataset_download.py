"""Download a dataset into a new folder, which gets its name only when it is complete."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from actors.errors import Conflict
from actors.folders.dataset_writing import write_dataset
from actors.folders.unpacking import write_error
from jobd.files.download import ReadChunks, fetch_chunks, fetch_listing, next_chunk
from jobd.files.transfer import Progress, counting


def download_dataset(
    read_chunks: ReadChunks, digest: str, folder: Path, progress: Progress | None = None
) -> None:
    """Raises Conflict if the folder exists, Corrupt, InvalidInput, and ReadOnly for a full disk."""
    if os.path.lexists(folder):
        raise Conflict(f"{folder} already exists", remedy="Name a new folder for the dataset.")
    entries = fetch_listing(read_chunks, digest)
    chunks = fetch_chunks(read_chunks, [piece for entry in entries for piece in entry.pieces()])
    count = counting(progress, "receiving", sum(entry.size_bytes for entry in entries))

    def read(wanted: str) -> bytes:
        data = next_chunk(chunks, wanted)
        count(len(data))
        return data

    partial = folder.with_name(f"{folder.name}.{os.urandom(4).hex()}.part")
    try:
        partial.mkdir(parents=True)
        write_dataset(entries, partial, read)
        partial.rename(folder)
    except OSError as error:
        raise write_error(folder, error) from error
    finally:
        shutil.rmtree(partial, ignore_errors=True)
