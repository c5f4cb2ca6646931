"""Locate, bind and connect to the socket of a data directory's job supervisors.

Each supervisor of a directory has a *seat*: its own socket, lock and journal. There is more than
one only while an outdated supervisor finishes its attempts.
"""

from __future__ import annotations

import os
import re
import socket
import struct
from pathlib import Path
from typing import Final

RUN_MODE: Final = 0o700
LOCKS: Final = "run/jobs*.lock"  # a glob pattern
SEAT_SUFFIX: Final = re.compile(r"\.seat(\d+)")


def pool_directory(data: Path, pool: str) -> Path:
    """Return the directory of a pool's job supervisor, inside its node's data directory."""
    return data / "pools" / pool


def run_directory(data: Path) -> Path:
    """Return the directory of sockets and locks; only the node's user may enter it."""
    return data / "run"


def seat_suffix(seat: int) -> str:
    """Return what the names of a seat's files and labels have in addition to those of seat 0."""
    return f".seat{seat}" if seat else ""


def seat_in(name: str) -> int:
    """Return the seat to which a file or label belongs."""
    return int(found[1]) if (found := SEAT_SUFFIX.search(name)) else 0


def socket_path(data: Path, seat: int) -> Path:
    """Return the socket of a seat. Its lock has the same name, but ends with `.lock`."""
    return run_directory(data) / f"jobs{seat_suffix(seat)}.sock"


def used_seats(data: Path) -> list[int]:
    """Return the seats where a supervisor runs or has died. Only an empty one frees its seat."""
    return sorted(seat_in(path.name) for path in run_directory(data).glob("jobs*.sock"))


def may_hold_attempts(data: Path) -> bool:
    """Return whether a supervisor runs or has died here."""
    return bool(used_seats(data))


def bind(data: Path, seat: int) -> socket.socket:
    """Return a socket bound in place of an earlier supervisor's; its lock must be held."""
    run = run_directory(data)
    socket_path(data, seat).unlink(missing_ok=True)
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    directory = os.open(run, os.O_PATH | os.O_DIRECTORY)
    try:
        # A socket's path has at most 107 bytes; through the descriptor any directory is short.
        listener.bind(f"/proc/self/fd/{directory}/{socket_path(data, seat).name}")
    finally:
        os.close(directory)
    return listener


def peer_of(connection: socket.socket) -> tuple[int, int]:
    """Return (pid, uid) of the process at the other end; 0 is one that can't be seen from here."""
    size = struct.calcsize("3i")
    credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, size)
    pid, uid, _ = struct.unpack("3i", credentials)
    return pid, uid


def connect(data: Path, seat: int = 0) -> socket.socket:
    """Return a connected, non-blocking socket. Raises OSError when nobody serves."""
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        directory = os.open(run_directory(data), os.O_PATH | os.O_DIRECTORY)
        try:
            connection.settimeout(1.0)
            connection.connect(f"/proc/self/fd/{directory}/{socket_path(data, seat).name}")
        finally:
            os.close(directory)
    except OSError:
        connection.close()
        raise
    connection.setblocking(False)
    return connection
