"""Tell where a port can be reached, from the address that it is bound to."""

from __future__ import annotations

from typing import Final

_WILDCARDS: Final = ("", "*", "0.0.0.0", "::")  # noqa: S104 - where nobody can be told to dial


def is_wildcard(address: str) -> bool:
    """Return whether a HOST:PORT stands for all interfaces, so that nobody can connect to it."""
    return address.rpartition(":")[0].strip("[]") in _WILDCARDS


def from_this_machine(bound: str) -> str:
    """Return the HOST:PORT at which this machine reaches a port: loopback, if it is on all."""
    host, _, port = bound.rpartition(":")
    if not is_wildcard(bound):
        return bound
    return f"[::1]:{port}" if ":" in host else f"127.0.0.1:{port}"
