"""Describe amounts of files and lists of paths for people."""

from __future__ import annotations

import os
from collections.abc import Collection
from pathlib import Path
from typing import Final

from actors.core.text.amounts import first_few
from actors.core.text.sizes import size_text

_NAMED: Final = 5


def files_text(files: int, size_bytes: int) -> str:
    """Return an amount such as `3 files (1.5 GiB)`."""
    return f"{files:,} {'file' if files == 1 else 'files'} ({size_text(size_bytes)})"


def some_of(paths: Collection[str]) -> str:
    """Return the first few paths, and the number of the others."""
    return first_few(sorted(paths), _NAMED)


def from_here(path: Path | str) -> str:
    """Name a real path from the current folder, if it is in that."""
    here = os.path.realpath(".")
    return str(Path(path).relative_to(here) if Path(path).is_relative_to(here) else path)
