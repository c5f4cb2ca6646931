"""Identify this machine, in the same way for a node and for the clients beside it."""

from __future__ import annotations

import os
import socket
from binascii import crc32  # every submission comes here, and hashlib is slow to import
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

MACHINE_HEADER: Final = "JobD-Machine"


@cache
def this_machine() -> str:
    """Return a checksum of the machine's id, or else of its host name, which may change."""
    machine_id = b""
    with suppress(OSError):
        machine_id = Path("/etc/machine-id").read_bytes().strip()
    return f"{crc32(machine_id or os.fsencode(socket.gethostname().partition('.')[0])):08x}"
