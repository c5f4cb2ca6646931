"""Locate, bind and connect to the socket of a data directory's job supervisor."""

from __future__ import annotations

import os
import socket
import struct
from pathlib import Path
from typing import Final

RUN_MODE: Final = 0o700
_SOCKET: Final = "jobs.sock"


def pool_directory(data: Path, pool: str) -> Path:
    """Return the directory of a pool's job supervisor, inside its node's data directory."""
    return data / "pools" / pool


def run_directory(data: Path) -> Path:
    """Return the directory of sockets and locks; only the node's user may enter it."""
    return data / "run"


def may_hold_attempts(data: Path) -> bool:
    """Return whether a supervisor runs or has died here. Only an empty one removes its socket."""
    return (run_directory(data) / _SOCKET).exists()


def bind(data: Path) -> socket.socket:
    """Return a socket bound in place of an earlier supervisor's; its lock must be held."""
    run = run_directory(data)
    (run / _SOCKET).unlink(missing_ok=True)
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
    directory = os.open(run, os.O_PATH | os.O_DIRECTORY)
    try:
        # A socket's path has at most 107 bytes; through the descriptor any directory is short.
        listener.bind(f"/proc/self/fd/{directory}/{_SOCKET}")
    finally:
        os.close(directory)
    return listener


def peer_of(connection: socket.socket) -> tuple[int, int]:
    """Return (pid, uid) of the process at the other end; 0 is one that can't be seen from here."""
    size = struct.calcsize("3i")
    credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, size)
    pid, uid, _ = struct.unpack("3i", credentials)
    return pid, uid


def connect(data: Path) -> socket.socket:
    """Return a connected, non-blocking socket. Raises OSError when nobody serves."""
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        directory = os.open(run_directory(data), os.O_PATH | os.O_DIRECTORY)
        try:
            connection.settimeout(1.0)
            connection.connect(f"/proc/self/fd/{directory}/{_SOCKET}")
        finally:
            os.close(directory)
    except OSError:
        connection.close()
        raise
    connection.setblocking(False)
    return connection
