"""Find uv, with which clients read lock files and nodes install packages."""

from __future__ import annotations

import shutil
from contextlib import suppress


def find_uv() -> str | None:
    """Return the path of this environment's uv, or else of the uv on PATH."""
    with suppress(ImportError, FileNotFoundError):
        import uv

        return uv.find_uv_bin()
    return shutil.which("uv")
