"""Set the title that `ps` shows for this process."""

from __future__ import annotations

import ctypes
from pathlib import Path

from actors.system.prctl import SET_NAME, prctl


def set_title(title: str, name: str) -> None:
    """Replace the command line, which is this process's own memory, and the name (15 bytes)."""
    prctl(SET_NAME, name.encode())
    fields = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()
    start, end = int(fields[45]), int(fields[46])  # arg_start and arg_end of proc(5)
    text = title.encode()
    if start and end - start > len(text):
        ctypes.memmove(start, text.ljust(end - start, b"\0"), end - start)
