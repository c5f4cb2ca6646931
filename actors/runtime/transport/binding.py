"""Explains a failure to bind an address, and classifies it as temporary or permanent."""

from __future__ import annotations

import errno
import os
from typing import Final

from actors.errors import ConfigError, JobdError, Unavailable

# While a machine boots, its addresses and names come one by one. ENODEV is ZeroMQ's for both.
_NOT_YET: Final = (errno.EADDRNOTAVAIL, errno.ENODEV)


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
    return ConfigError(f"{where} can't be bound: {cause}")
