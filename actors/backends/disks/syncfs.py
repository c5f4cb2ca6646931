"""Sync a whole file system. Ray's workers get this module, so it imports no other part of JobD."""

from __future__ import annotations

import os
from pathlib import Path


def sync_file_system(path: Path) -> None:
    """Make everything on the file system of a path durable. For many files, this is far quicker."""
    import ctypes

    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        if ctypes.CDLL(None, use_errno=True).syncfs(fd):
            raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    finally:
        os.close(fd)
