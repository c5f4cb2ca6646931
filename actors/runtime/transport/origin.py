"""The origin of a message according to its connection, regardless of what the message claims."""

from __future__ import annotations

import os
import socket
import stat
import sys
from typing import Final, NamedTuple

import zmq
from zmq.utils import z85

Socket = tuple[str, int]  # host and port
# A duplicate shares its blocking mode. Without Linux's flag, a default timeout would change it.
_KEEPING_MODE: Final = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)


class Origin(NamedTuple):
    """One connection: the public CURVE key that it proved, empty without encryption; its ends.

    `descriptor` is the socket's, -1 when it is not known; it may be another's by now.
    """

    key: bytes = b""
    local: Socket = ("", 0)
    remote: Socket = ("", 0)
    descriptor: int = -1


UNKNOWN: Final = Origin()


def origin_of(frame: zmq.Frame) -> Origin:
    """Return where a frame came from."""
    try:
        key = bytes(z85.decode(str(frame.get("User-Id"))))
    except zmq.ZMQError:
        key = b""
    descriptor = frame.get(zmq.SRCFD)
    ends = ends_of(descriptor) if isinstance(descriptor, int) else None
    if ends is None or not isinstance(descriptor, int):
        return Origin(key)
    return Origin(key, *ends, descriptor)


def socket_of(descriptor: int) -> socket.socket:
    """Return a duplicate of one of ZeroMQ's sockets. Raises OSError if it is no socket any more."""
    # The number may now be a file's, and closing a duplicate would release that file's locks.
    if sys.platform != "win32" and not stat.S_ISSOCK(os.fstat(descriptor).st_mode):
        raise OSError(f"descriptor {descriptor} is not a socket")
    duplicate = socket.dup(descriptor)
    try:
        return socket.socket(type=_KEEPING_MODE, fileno=duplicate)
    except OSError:
        socket.close(duplicate)
        raise


def ends_of(descriptor: int) -> tuple[Socket, Socket] | None:
    """Return both ends of a TCP connection, None when the descriptor is not one's any more."""
    try:
        with socket_of(descriptor) as held:
            if held.family not in (socket.AF_INET, socket.AF_INET6):
                return None
            here, there = held.getsockname(), held.getpeername()
    except OSError:
        return None
    return (str(here[0]), int(here[1])), (str(there[0]), int(there[1]))
