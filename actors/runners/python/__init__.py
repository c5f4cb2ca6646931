"""The code that runs in the interpreter of a Python job, and the installer of its environment.

A job's interpreter may have no other packages, so its modules import only the standard library.
"""

from __future__ import annotations

import os
import sys
from typing import Final

READY: Final = "ready"  # the file that marks an environment as complete


def hold_environment() -> None:
    """Keep this interpreter's environment from being deleted until the process has exited."""
    import fcntl

    try:
        mark = os.open(f"{sys.prefix}/{READY}", os.O_RDONLY)
        fcntl.flock(mark, fcntl.LOCK_SH)
    except OSError:
        return  # JobD hasn't installed this interpreter, or the file system has no locks
