"""Replace a file in one step."""

from __future__ import annotations

import os
from functools import partial
from pathlib import Path

from actors.errors import DataDirectory


def write_atomically(path: Path, content: bytes, *, sync: bool = False, mode: int = 0o600) -> None:
    """Replace a file as a whole: readers see the old content or the new one.

    Raises DataDirectory when it can't be written; the old content then stands.
    """
    try:
        _replace(path, content, sync, mode)
    except OSError as error:
        raise DataDirectory(
            f"{path} can't be written: {error.strerror}",
            remedy="free up space on its disk, or fix its owner and permissions",
        ) from None


def _replace(path: Path, content: bytes, sync: bool, mode: int) -> None:
    temporary = path.with_name(f".{path.name}.new")
    with open(temporary, "wb", opener=partial(os.open, mode=mode)) as file:
        file.write(content)  # all of it, or it raises
        file.flush()
        if sync:
            os.fsync(file.fileno())
    temporary.replace(path)
    if sync:
        directory = os.open(path.parent, os.O_RDONLY | os.O_DIRECTORY)
        try:
            os.fsync(directory)
        finally:
            os.close(directory)
