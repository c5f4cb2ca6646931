"""Fill a small file system."""

from __future__ import annotations

import os
from pathlib import Path

_MIB = 1 << 20


def fill(place: Path) -> Path:
    """Take all the room that is left."""
    filler = place / "filler"
    with filler.open("wb", buffering=0) as file:
        for size in (_MIB, 4096, 1):
            try:
                while True:
                    file.write(bytes(size))
            except OSError:
                continue
    return filler


def fill_to(place: Path, percent: float) -> Path:
    """Have this much of the file system in use."""
    found = os.statvfs(place)
    taken = int(found.f_blocks * percent / 100) - (found.f_blocks - found.f_bfree)
    assert taken > 0, f"{percent} % are in use already"
    filler = place / f"filler-{percent}"
    with filler.open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, taken * found.f_frsize)
    return filler
