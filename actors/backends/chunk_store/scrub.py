"""Compare every chunk of a store that no node is using with its digest."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Callable
from contextlib import closing, suppress
from pathlib import Path

from actors.backends.chunk_store.index import INDEX, open_index
from actors.backends.chunk_store.store import DiskChunks
from actors.backends.disk import refusing
from actors.errors import Corrupt, NotFound


def scrub(directory: Path, progress: Callable[[int], None] = lambda _: None) -> list[str]:
    """Delete the damaged chunks, and return the sets that lack one. Raises StorageFailed."""
    if not (directory / INDEX).exists():
        return []
    with refusing("the index of the file sets"), closing(open_index(directory)) as index:
        digests = [digest.hex() for (digest,) in index.execute("SELECT digest FROM chunk")]
    with closing(DiskChunks(directory)) as chunks:
        for digest in digests:
            with suppress(Corrupt, NotFound):
                progress(len(chunks.read(digest)))
        return chunks.damaged()


def damaged_sets(directory: Path, progress: Callable[[int], None]) -> list[str]:
    """Return the sets with a damaged chunk, and leave the store as it is. Raises StorageFailed."""
    if not (directory / INDEX).exists():
        return []
    with tempfile.TemporaryDirectory(prefix="jobd-scrub-") as temporary:
        copy = Path(temporary)
        shutil.copyfile(directory / INDEX, copy / INDEX)
        if (large := directory.absolute() / "chunks").exists():
            shutil.copytree(large, copy / "chunks", copy_function=os.symlink)
        return scrub(copy, progress)
