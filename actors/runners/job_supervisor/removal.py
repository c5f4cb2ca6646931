"""Delete a directory in a separate process, so that the job supervisor's loop doesn't block."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Final

# `rm` starts much faster than Python. But it would empty a folder that a job has left mounted, and
# it gives up at read-only folders, such as those in Go's module cache.
_REMOVE: Final = (
    'grep -qF "/${1##*/}/" /proc/self/mounts; [ $? = 1 ] && rm -rf -- "$1" 2>/dev/null '
    '|| exec "$0" -I -m actors.folders.removing "$1"'
)


def spawn_removal(directory: Path) -> int:
    """Start the process, and return its pid. Raises OSError."""
    return os.posix_spawn("/bin/sh", ("sh", "-c", _REMOVE, sys.executable, str(directory)), {})
