"""Bring `$JOBD_OUTPUT` from a container or a pool, so that an invalid output stays invalid.

A keeper on Ray uses this module, so it needs only the standard library.
"""

from __future__ import annotations

import os
import stat
from pathlib import Path
from typing import Final

NOT_A_FILE: Final = -1  # the size of an output that isn't a readable, regular file


def output_size(path: Path) -> int:
    """Return the size of an output, without following a link. A missing output is empty."""
    try:
        status = path.lstat()
    except FileNotFoundError:
        return 0
    except OSError:
        return NOT_A_FILE
    is_readable = stat.S_ISREG(status.st_mode) and os.access(path, os.R_OK)
    return status.st_size if is_readable else NOT_A_FILE


def stand_in_output(path: Path, size_bytes: int, most: int) -> bool:
    """Write a stand-in if an output is too large or no file, and return whether. Raises OSError."""
    if size_bytes > most:
        with path.open("wb") as file:
            file.truncate(most + 1)
    elif size_bytes == NOT_A_FILE and not path.is_dir():
        path.unlink(missing_ok=True)
        path.mkdir()
    return not 0 <= size_bytes <= most
