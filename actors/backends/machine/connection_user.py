"""Find the local user at the other end of a loopback TCP connection.

Any user can connect to a loopback port. The kernel lists each socket's owner in /proc/net, which
gives the same information as the peer credentials of a Unix socket.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from actors.system.tcp_table import TABLES, TcpSocket, as_listed, tcp_sockets


def user_at(remote: tuple[str, int], local: tuple[str, int]) -> int | None:
    """Return the user id of the remote socket, or None if it is closed or on another machine."""
    found = _socket_at(remote, local)
    return None if found is None else found.user


def may_be_isolated(remote: tuple[str, int], local: tuple[str, int]) -> bool:
    """Return True unless a process in this user namespace, unlike an isolated job, has the socket.

    The owner of a socket says nothing about that, because isolated jobs run as the node's user.
    """
    if (found := _socket_at(remote, local)) is None:
        return True
    own = Path("/proc/self/ns/user")
    for process in reversed(list(Path("/proc").glob("[0-9]*"))):
        with suppress(OSError):
            if own.samefile(process / "ns/user") and _holds(process, f"socket:[{found.inode}]"):
                return False
    return True


def _holds(process: Path, name: str) -> bool:
    for fd in (process / "fd").iterdir():
        with suppress(OSError):
            if fd.readlink().name == name:
                return True
    return False


def _socket_at(remote: tuple[str, int], local: tuple[str, int]) -> TcpSocket | None:
    for family in TABLES:
        try:
            ends = as_listed(family, remote), as_listed(family, local)
        except OSError:
            continue
        for each in tcp_sockets(family):
            if (each.local, each.remote) == ends:
                return each if each.inode else None
    return None
