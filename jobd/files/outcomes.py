"""The results of transfers, as the client library returns them."""

from __future__ import annotations

from typing import NamedTuple


class Downloaded(NamedTuple):
    """The files that are now in the folder, and the requested paths that matched nothing."""

    files: int
    size_bytes: int
    received_bytes: int
    unmatched: tuple[str, ...]


class Pushed(NamedTuple):
    """A finished push. `left_out` has the first sockets, devices and pipes in the folder."""

    set: str
    node: str
    files: int
    size_bytes: int
    sent_bytes: int
    left_out: list[str]
