"""Identify this machine, in the same way for a node and for the clients beside it."""

from __future__ import annotations

import os
import socket
from binascii import crc32  # every submission comes here, and hashlib is slow to import
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from jobd.system.user_folders import state_folder

MACHINE_HEADER: Final = "JobD-Machine"
NODE_HEADER: Final = "JobD-Node"  # the answer to `NodeNeeded`


@cache
def this_machine() -> str:
    """Return a checksum of the machine's id, or else of its host name, which may change."""
    return f"{crc32(_machine_id() or os.fsencode(socket.gethostname().partition('.')[0])):08x}"


def substitute_id() -> str:
    """Return a random id that the user keeps on a machine without an id, such as a Mac, or ""."""
    if _machine_id():
        return ""
    file = state_folder(os.environ) / "machine-id"
    with suppress(OSError):
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with file.open("x", encoding="ascii") as new:
            new.write(os.urandom(16).hex())
    with suppress(OSError, ValueError):
        return file.read_text("ascii").strip()
    return ""


def _machine_id() -> bytes:
    with suppress(OSError):
        return Path("/etc/machine-id").read_bytes().strip()
    return b""
