"""Find the local user at the other end of a loopback TCP connection.

Any user can connect to a loopback port. The kernel lists each socket's owner in /proc/net, which
gives the same information as the peer credentials of a Unix socket.
"""

from __future__ import annotations

import socket
import struct
from pathlib import Path
from typing import Final

_TABLES: Final = {
    socket.AF_INET: Path("/proc/net/tcp"),
    socket.AF_INET6: Path("/proc/net/tcp6"),
}
_LOCAL, _REMOTE, _USER, _INODE = 1, 2, 7, 9  # columns


def user_at(remote: tuple[str, int], local: tuple[str, int]) -> int | None:
    """Return the user id of the remote socket, or None if it is closed or on another machine."""
    for family, table in _TABLES.items():
        try:
            there, here = _hex(family, remote), _hex(family, local)
            lines = table.read_text().splitlines()[1:]
        except OSError:
            continue
        for line in lines:
            columns = line.split()
            if columns[_LOCAL] == there and columns[_REMOTE] == here:
                is_open = columns[_INODE] != "0"  # a closed socket looks like root's
                return int(columns[_USER]) if is_open else None
    return None


def _hex(family: socket.AddressFamily, address: tuple[str, int]) -> str:
    """Return an address as the tables have it. Raises OSError for one of another family."""
    packed = socket.inet_pton(family, address[0])
    words = struct.unpack(f"={len(packed) // 4}I", packed)
    return "".join(f"{word:08X}" for word in words) + f":{address[1]:04X}"
