"""Explains a failure to bind an address, and classifies it as temporary or permanent."""

from __future__ import annotations

import errno
import os
from typing import Final

from actors.errors import ConfigError, JobdError, Unavailable

# While a machine boots, its addresses and names come one by one. ENODEV is ZeroMQ's for both.
_NOT_YET: Final = (errno.EADDRNOTAVAIL, errno.ENODEV)
_FIRST_FREE_PORT: Final = 1024  # the default of net.ipv4.ip_unprivileged_port_start


class AddressTaken(ConfigError):
    """Another process listens there."""


def not_bound(where: str, error: OSError) -> JobdError:
    """Return what to raise: Unavailable where the address or its name may yet come."""
    number = error.errno or 0
    if number == errno.EADDRINUSE:
        return AddressTaken(f"{where} is in use by another process")
    # asyncio's own text repeats the address and hides the cause; a resolver's error has no errno.
    cause = os.strerror(number) if number > 0 else error.strerror
    if number in _NOT_YET or number < 0:
        return Unavailable(f"{where} can't be bound yet: {cause}")
    remedy = "only root may listen on this port, so choose a port from 1024 upward"
    return ConfigError(
        f"{where} can't be bound: {cause}", remedy=remedy if needs_root(where, error) else ""
    )


def needs_root(address: str, error: Exception) -> bool:
    """Return whether binding HOST:PORT has failed because its port is reserved for root."""
    port = address.rpartition(":")[2]
    return isinstance(error, PermissionError) and port.isdecimal() and int(port) < _FIRST_FREE_PORT
