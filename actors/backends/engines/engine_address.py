"""The address of a container engine: its socket, and the protocol that the engine speaks there."""

from __future__ import annotations

from typing import Final

DOCKER: Final = "unix://"
CRI: Final = "cri+unix://"


def is_cri(address: str) -> bool:
    """Return whether an engine serves the Container Runtime Interface rather than Docker's API."""
    return address.startswith(CRI)


def socket_of(address: str) -> str:
    """Return the path at which an engine listens."""
    return address.removeprefix(CRI).removeprefix(DOCKER)
