"""Add a remedy to the error that is raised when a node can't listen on an address."""

from __future__ import annotations

from typing import Final

from actors.errors import ConfigError, JobdError, Unavailable
from actors.runtime.transport.binding import AddressTaken

_PORTS: Final = ("--http", "--cluster", "--metrics")


def with_remedy(error: ConfigError | Unavailable, flag: str) -> JobdError:
    """Return the error with the flag that gives another address.

    Where a port is taken, that is mostly by a node: a second one needs three free ports, and is not
    to find them out one by one.
    """
    remedy = f"{error.remedy or 'choose another address'} with {flag}"
    if isinstance(error, AddressTaken):
        free = " ".join(f"{each} 127.0.0.1:0" for each in _PORTS)
        remedy += f"; for a second node on this machine, use {free} to pick free ports"
        return ConfigError(error.message, remedy=remedy)
    return type(error)(error.message, remedy=remedy)
