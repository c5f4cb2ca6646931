"""The file in an attempt's spool that lets the next job supervisor continue the attempt.

The file records that the attempt may have been handed over, and a point at which the pool's log and
the spool's log agreed. A successor reads the pool's log from that point, and skips whatever the
spool has after it. So the log stays exact, at whichever moment a supervisor is killed.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import msgspec

from actors.system.replace_file import replace_file

_NAME: Final = "pool"


class Trail(msgspec.Struct, frozen=True):
    """`instance` is that of the pool which got the attempt, and empty if that proves nothing."""

    instance: str = ""
    position: int = 0  # in the pool's log
    seq: int = 0  # in the spool's log


def read_trail(directory: str) -> Trail | None:
    """Return an attempt's trail, or None if the attempt was never handed over from this spool."""
    try:
        return msgspec.json.decode(Path(directory, _NAME).read_bytes(), type=Trail)
    except FileNotFoundError:
        return None
    except (OSError, msgspec.DecodeError):
        return Trail()


def write_trail(directory: str, trail: Trail) -> None:
    """Replace an attempt's trail. Like the journal, it isn't synced. Raises OSError."""
    replace_file(Path(directory, _NAME), msgspec.json.encode(trail))
