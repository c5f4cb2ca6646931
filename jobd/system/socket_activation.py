"""Receive the listening socket that systemd has opened for the service, as in sd_listen_fds(3)."""

from __future__ import annotations

import os
import socket
from typing import Final

_FIRST: Final = 3


def activated_descriptors(service_pid: int) -> range:
    """Return the file descriptors that systemd has passed to the process with this ID."""
    is_meant = os.environ.get("LISTEN_PID") == str(service_pid)
    return range(_FIRST, _FIRST + (int(os.environ.get("LISTEN_FDS", 0)) if is_meant else 0))


def take_activated_socket(service_pid: int) -> socket.socket | None:
    """Return the first socket, if any. Child processes inherit no socket and no variable."""
    descriptors = activated_descriptors(service_pid)
    for name in ("LISTEN_PID", "LISTEN_PIDFDID", "LISTEN_FDS", "LISTEN_FDNAMES"):
        os.environ.pop(name, None)
    try:
        for descriptor in descriptors:
            os.set_inheritable(descriptor, False)
        return socket.socket(fileno=_FIRST) if descriptors else None
    except OSError:  # the launcher of an earlier release passes on only the variables
        return None
