"""A node's session, (node, incarnation), which lasts from boot until the node is lost or leaves."""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.model.node import NodeRecord


class Former(msgspec.Struct, frozen=True, array_like=True):
    """A node's record before a restore, and the clusters to which it may still belong.

    There are no such clusters if the restored node has taken its place.
    """

    record: NodeRecord
    clusters: tuple[str, ...]
    is_adopted: bool = False

    @property
    def is_awaited(self) -> bool:
        """Whether the node is a worker that the restored cluster expects back."""
        return bool(self.clusters) and self.record.worker


class Session(msgspec.Struct, frozen=True, array_like=True):
    """session/<node>; the revision of this key is the session's number."""

    state: Literal["up", "lost", "left"]
    incarnation: int
    since_ms: int
    name: str = ""
    former: Former | None = None  # from a restore until the node's next session
