"""Stop the job supervisors that still run from a data directory that has been emptied.

Their sockets and locks are gone, but each of them still has its deleted spool open.
"""

from __future__ import annotations

import os
import signal
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.proc import read_proc

# Supervisors up to release 0.3.0 ignore it, and stop their jobs only after `ABANDONED_S`.
MAKE_WAY: Final = signal.SIGURG


def stop_predecessors(data: Path) -> list[int]:
    """Ask the abandoned supervisors in and below a directory to stop. Return their process ids."""
    found, data = [], data.resolve()
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # it has ended, or belongs to another user
            if read_proc(f"{process}/comm").startswith(b"jobd: ") and _is_abandoned(process, data):
                os.kill(int(process.name), MAKE_WAY)
                found.append(int(process.name))
    return found


def _is_abandoned(process: Path, data: Path) -> bool:
    for descriptor in (process / "fd").iterdir():
        with suppress(FileNotFoundError):
            target = descriptor.readlink()
            if target.name == "spool (deleted)" and data in target.parents[:2]:
                return True
    return False
