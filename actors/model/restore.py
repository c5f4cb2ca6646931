"""`cluster/restore`: what a restored cluster knows about its restore."""

from __future__ import annotations

import msgspec


class Restore(msgspec.Struct, frozen=True, array_like=True, tag="restore"):
    """Every restore since release 0.5.0 writes it, while no other node is in the cluster."""

    revisions: dict[str, int]  # of the backup, by the id of each cluster that it descends from
    with_hold: bool = False
    awaited: tuple[str, ...] | None = None  # the workers that the hold waits for, until its release
    careful: tuple[str, ...] = ()  # adopted workers that must not follow if they are ahead
    ahead: dict[str, tuple[str, ...]] = {}  # by worker: what its adoption would undo, or has undone
